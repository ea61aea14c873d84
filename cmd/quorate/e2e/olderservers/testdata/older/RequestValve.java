import java.io.IOException;
import javax.servlet.ServletException;
import javax.servlet.ServletRequestEvent;
import javax.servlet.ServletRequestListener;
import org.apache.catalina.connector.Request;
import org.apache.catalina.connector.Response;
import org.apache.catalina.valves.ValveBase;

/** Reports requests to the mod_cluster client, which waits for them before it stops an application. */
final class RequestValve extends ValveBase {
    private final ServletRequestListener listener;

    RequestValve(ServletRequestListener listener) {
        this.listener = listener;
    }

    @Override
    public void invoke(Request request, Response response) throws IOException, ServletException {
        ServletRequestEvent event = new ServletRequestEvent(request.getServletContext(), request);
        listener.requestInitialized(event);
        try {
            getNext().invoke(request, response);
        } finally {
            listener.requestDestroyed(event);
        }
    }

    // The client finds the valve that it wants to remove by comparing it with a new one.
    @Override public boolean equals(Object other) { return other instanceof RequestValve && ((RequestValve) other).listener == listener; }
    @Override public int hashCode() { return listener.hashCode(); }
}
