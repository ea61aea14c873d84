import jakarta.servlet.annotation.WebServlet;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpSession;
import java.io.IOException;
import java.io.OutputStream;
import java.util.concurrent.TimeUnit;

/** Says what the Tomcat worker says at the same path. */
@WebServlet("/*")
public class Shop extends HttpServlet {
    @Override
    protected void service(HttpServletRequest request, HttpServletResponse response) throws IOException {
        response.setContentType("text/plain");
        response.setHeader("X-Worker", System.getProperty("jboss.node.name"));
        String text = "shop";
        switch (String.valueOf(request.getPathInfo())) {
            case "/session" -> {
                HttpSession session = request.getSession();
                Integer count = (Integer) session.getAttribute("count");
                session.setAttribute("count", count == null ? 1 : count + 1);
                text = "session " + session.getId() + " count " + session.getAttribute("count");
            }
            case "/slow" -> {
                try {
                    TimeUnit.MILLISECONDS.sleep(Long.parseLong(request.getParameter("ms")));
                } catch (InterruptedException e) {
                    throw new IOException(e);
                }
                text = "slow";
            }
            case "/echo" -> text = "bytes " + request.getInputStream().transferTo(OutputStream.nullOutputStream());
            default -> { }
        }
        response.getWriter().println(text);
    }
}
