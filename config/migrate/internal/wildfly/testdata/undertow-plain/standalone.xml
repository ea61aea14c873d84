<server xmlns="urn:jboss:domain:10.0">
    <profile>
        <subsystem xmlns="urn:jboss:domain:undertow:8.0">
            <server name="default-server">
                <http-listener name="default" socket-binding="http"/>
                <ajp-listener name="ajp" socket-binding="ajp"/>
                <host name="default-host">
                    <filter-ref name="modcluster" predicate="path-prefix[/shop]"/>
                </host>
            </server>
            <filters>
                <mod-cluster name="modcluster" management-socket-binding="http" advertise-socket-binding="nowhere" advertise-frequency="0"
                    management-access-predicate="method[GET]" connections-per-thread="30" cached-connections-per-thread="10" security-realm="ApplicationRealm" surprise="1">
                    <no-affinity/>
                </mod-cluster>
            </filters>
        </subsystem>
    </profile>
    <interfaces>
        <interface name="public"><loopback/></interface>
    </interfaces>
    <socket-binding-group name="s" default-interface="public">
        <socket-binding name="http" port="8080"/>
        <socket-binding name="ajp" port="8009"/>
    </socket-binding-group>
</server>
