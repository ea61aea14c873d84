import org.apache.catalina.LifecycleListener;
import org.apache.catalina.LifecycleState;
import org.jboss.modcluster.container.Connector;
import org.jboss.modcluster.container.ContainerEventHandler;
import org.jboss.modcluster.container.Context;
import org.jboss.modcluster.container.Host;
import org.jboss.modcluster.container.catalina.CatalinaConnector;
import org.jboss.modcluster.container.catalina.CatalinaContext;
import org.jboss.modcluster.container.catalina.CatalinaEventHandlerAdapter;
import org.jboss.modcluster.container.catalina.ConnectorFactory;
import org.jboss.modcluster.container.catalina.ContextFactory;
import org.jboss.modcluster.container.catalina.LifecycleListenerFactory;

/** Connects the published listener of mod_cluster 1.3 to the API of Tomcat 8.0. */
public final class Adapter implements LifecycleListenerFactory, ConnectorFactory, ContextFactory {
    @Override
    public LifecycleListener createListener(ContainerEventHandler handler) {
        return new CatalinaEventHandlerAdapter(handler);
    }

    @Override
    public Connector createConnector(org.apache.catalina.connector.Connector tomcat) {
        return new CatalinaConnector(tomcat) {
            @Override public boolean isAvailable() { return tomcat.getState() == LifecycleState.STARTED; }
        };
    }

    @Override
    public Context createContext(org.apache.catalina.Context tomcat, Host host) {
        return new CatalinaContext(tomcat, host, RequestValve::new) {
            @Override public boolean isStarted() { return tomcat.getState() == LifecycleState.STARTED; }
            @Override public boolean isDistributable() { return tomcat.getDistributable(); }
        };
    }
}
