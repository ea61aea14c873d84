import jakarta.servlet.annotation.WebServlet;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpSession;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Responds like the embedded Tomcat worker. The servlet also runs on the oldest servers, so it uses
 * only Java 7 and, apart from the annotation, Servlet 2.5.
 */
@WebServlet("/*")
public class Shop extends HttpServlet {
    /** Holds the requests for /together until 100 of them have arrived. */
    private static final CountDownLatch together = new CountDownLatch(100);

    @Override
    protected void service(HttpServletRequest request, HttpServletResponse response) throws IOException {
        response.setContentType("text/plain");
        response.setHeader("X-Worker", System.getProperty("jboss.node.name"));
        String text = "shop";
        switch (String.valueOf(request.getPathInfo())) {
            case "/session":
                HttpSession session = request.getSession();
                Integer count = (Integer) session.getAttribute("count");
                session.setAttribute("count", count == null ? 1 : count + 1);
                text = "session " + session.getId() + " count " + session.getAttribute("count");
                break;
            case "/slow":
                try {
                    TimeUnit.MILLISECONDS.sleep(Long.parseLong(request.getParameter("ms")));
                } catch (InterruptedException e) {
                    throw new IOException(e);
                }
                text = "slow";
                break;
            case "/together":
                together.countDown();
                try {
                    text = together.await(20, TimeUnit.SECONDS) ? "together" : together.getCount() + " missing";
                } catch (InterruptedException e) {
                    throw new IOException(e);
                }
                break;
            case "/fragile":
                String marker = System.getProperty("faults") + request.getContextPath();
                while (new File(marker + ".hangs").exists()) {
                    LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(1));
                }
                // Without a length, WildFly ends the response normally after an exception, which hides it from any proxy.
                response.setContentLength("first part\r\nshop\r\n".length());
                response.getWriter().println("first part");
                response.flushBuffer();
                if (new File(marker + ".throws").exists()) {
                    throw new IllegalStateException("the page has failed after its first flush");
                }
                break;
            case "/echo":
                int length = 0;
                for (InputStream body = request.getInputStream(); body.read() >= 0; ) {
                    length++;
                }
                text = "bytes " + length;
                break;
            default:
        }
        response.getWriter().println(text);
    }
}
