<?xml version="1.0" encoding="UTF-8"?>
<!-- The shipped load-balancer profile, tuned. -->
<server xmlns="urn:jboss:domain:20.0">
    <profile>
        <subsystem xmlns="urn:jboss:domain:io:3.0">
            <worker name="default" io-threads="8"/>
        </subsystem>
        <subsystem xmlns="urn:jboss:domain:logging:8.0"/>
        <subsystem xmlns="urn:jboss:domain:undertow:14.0" default-server="default-server">
            <server name="default-server">
                <http-listener name="default" socket-binding="http" redirect-socket="https" enable-http2="true"
                    max-header-size="1048576" max-headers="150" max-post-size="10485760" no-request-timeout="60000"
                    read-timeout="90000" write-timeout="90000" request-parse-timeout="15000" max-connections="10000"
                    tcp-backlog="10000" tcp-keep-alive="true" max-parameters="1000" max-cookies="200" decode-url="true" url-charset="UTF-8" disallowed-methods="TRACE CONNECT" allow-encoded-slash="true" proxy-protocol="true"
                    proxy-address-forwarding="true" certificate-forwarding="false"/>
                <https-listener name="https" socket-binding="https" ssl-context="applicationSSC" enable-http2="true" verify-client="REQUESTED"/>
                <http-listener name="management" socket-binding="mcmp-management" enable-http2="true"/>
                <host name="default-host" alias="localhost">
                    <filter-ref name="load-balancer"/>
                    <filter-ref name="limit"/>
                    <location name="/" handler="welcome-content"/>
                    <access-log pattern="common"/>
                </host>
            </server>
            <handlers>
                <file name="welcome-content" path="${jboss.home.dir}/welcome-content"/>
            </handlers>
            <filters>
                <mod-cluster name="load-balancer" management-socket-binding="mcmp-management" advertise-socket-binding="modcluster"
                    advertise-frequency="5000" advertise-path="/" advertise-protocol="http" security-key="${modcluster.key:topsecret}"
                    management-access-predicate="ip-access-control(default-allow=false, acl={'10.0.0.0/8 allow', '127.0.0.1 allow'})"
                    health-check-interval="10000" broken-node-timeout="60000" max-request-time="-1" max-retries="3"
                    failover-strategy="DETERMINISTIC" connections-per-thread="40" cached-connections-per-thread="20"
                    connection-idle-timeout="60" request-queue-size="1000" use-alias="true" ssl-context="clientSSC"
                    max-ajp-packet-size="16384" enable-http2="true" http2-enable-push="true" http2-header-table-size="4096" http2-initial-window-size="65535"
                    http2-max-frame-size="16384" http2-max-concurrent-streams="100" http2-max-header-list-size="8192" worker="default">
                    <ranked-affinity delimiter=":"/>
                </mod-cluster>
                <request-limit name="limit" max-concurrent-requests="100"/>
            </filters>
        </subsystem>
    </profile>
    <interfaces>
        <interface name="private"><inet-address value="${jboss.bind.address.private:192.0.2.20}"/></interface>
        <interface name="public"><inet-address value="${jboss.bind.address:0.0.0.0}"/></interface>
    </interfaces>
    <socket-binding-group name="standard-sockets" default-interface="public" port-offset="${jboss.socket.binding.port-offset:100}">
        <socket-binding name="http" port="${jboss.http.port:8080}"/>
        <socket-binding name="https" port="${jboss.https.port:8443}"/>
        <socket-binding name="mcmp-management" interface="private" port="${jboss.mcmp.port:8090}"/>
        <socket-binding name="modcluster" interface="private" multicast-address="${jboss.modcluster.multicast.address:224.0.1.105}" multicast-port="23364"/>
    </socket-binding-group>
</server>
