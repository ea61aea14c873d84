<?xml version="1.0"?>
<server xmlns="urn:jboss:domain:7.0">
    <profile>
        <subsystem xmlns="urn:jboss:domain:undertow:6.0">
            <server name="default-server">
                <http-listener name="default" socket-binding="http"/>
                <http-listener name="management" socket-binding="mcmp"/>
                <host name="default-host"><filter-ref name="modcluster"/></host>
            </server>
            <filters>
                <mod-cluster name="modcluster" management-socket-binding="mcmp" advertise-socket-binding="modcluster">
                    <single-affinity/>
                </mod-cluster>
            </filters>
        </subsystem>
    </profile>
    <interfaces>
        <interface name="public"><any-address/></interface>
    </interfaces>
    <socket-binding-group name="s" default-interface="public">
        <socket-binding name="http" port="8080"/>
        <socket-binding name="mcmp" port="8090"/>
        <socket-binding name="modcluster" multicast-address="224.0.1.105" multicast-port="23364"/>
    </socket-binding-group>
</server>
