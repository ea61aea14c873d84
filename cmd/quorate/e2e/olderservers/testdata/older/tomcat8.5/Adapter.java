import java.util.Collections;
import org.apache.catalina.Container;
import org.apache.catalina.LifecycleListener;
import org.jboss.modcluster.container.ContainerEventHandler;
import org.jboss.modcluster.container.Context;
import org.jboss.modcluster.container.Engine;
import org.jboss.modcluster.container.Host;
import org.jboss.modcluster.container.Server;
import org.jboss.modcluster.container.tomcat.ContextFactory;
import org.jboss.modcluster.container.tomcat.LifecycleListenerFactory;
import org.jboss.modcluster.container.tomcat.ServerFactory;
import org.jboss.modcluster.container.tomcat.TomcatConnectorConfiguration;
import org.jboss.modcluster.container.tomcat.TomcatContext;
import org.jboss.modcluster.container.tomcat.TomcatEventHandlerAdapter;
import org.jboss.modcluster.container.tomcat.TomcatFactoryRegistry;
import org.jboss.modcluster.container.tomcat.TomcatServer;

/**
 * Connects the published listener of mod_cluster 1.4 to the API of Tomcat 8.5, which has no Comet
 * support and a new return type for Service.getContainer. It assumes one service.
 */
public final class Adapter implements LifecycleListenerFactory, ServerFactory, ContextFactory {
    private static org.apache.catalina.Engine engineOf(org.apache.catalina.Server server) {
        return server.findServices()[0].getContainer();
    }

    @Override
    public LifecycleListener createListener(ContainerEventHandler handler, TomcatConnectorConfiguration connector) {
        return new TomcatEventHandlerAdapter(handler, connector) {
            // No application is deployed yet. The superclass subscribes to each one as its host adds it.
            @Override
            protected void addListeners(org.apache.catalina.Server server) {
                engineOf(server).addLifecycleListener(this);
                for (Container host : engineOf(server).findChildren()) {
                    host.addContainerListener(this);
                }
            }

            @Override
            protected void removeListeners(org.apache.catalina.Server server) {
                engineOf(server).removeLifecycleListener(this);
                for (Container host : engineOf(server).findChildren()) {
                    host.removeContainerListener(this);
                }
            }
        };
    }

    @Override
    public Server createServer(TomcatFactoryRegistry factories, org.apache.catalina.Server tomcat) {
        return new TomcatServer(factories, tomcat) {
            @Override
            public Iterable<Engine> getEngines() {
                return Collections.singleton(factories.getEngineFactory().createEngine(factories, engineOf(tomcat), this));
            }
        };
    }

    @Override
    public Context createContext(org.apache.catalina.Context tomcat, Host host) {
        return new TomcatContext(tomcat, host, RequestValve::new);
    }
}
