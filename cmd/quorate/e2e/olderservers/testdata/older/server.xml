<?xml version="1.0" encoding="UTF-8"?>
<!-- The test passes the values as system properties. backgroundProcessorDelay is the STATUS interval. -->
<Server port="-1">
  <Listener className="${test.listener}" advertise="false" proxyList="${test.proxies}"
            stickySessionForce="false" stopContextTimeout="3" connectorPort="${test.port}"/>
  <Service name="Catalina">
    <Connector protocol="${test.protocol}" address="127.0.0.1" port="${test.port}" secretRequired="false"/>
    <Engine name="Catalina" defaultHost="localhost" jvmRoute="${jboss.node.name}" backgroundProcessorDelay="1">
      <Host name="localhost" appBase="webapps"/>
    </Engine>
  </Service>
</Server>
