import jakarta.servlet.annotation.WebServlet;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;

/** The application for Tomcat and WildFly. It also serves gRPC calls with one request message. */
@WebServlet("/*")
public final class ScriptServlet extends HttpServlet {
    private static final int PREFIX_BYTES = 5;

    @Override
    protected void service(HttpServletRequest request, HttpServletResponse response) {
        boolean isCall = "application/grpc".equals(request.getContentType()) && request.getProtocol().equals("HTTP/2.0");
        Map<String, String> trailers = new HashMap<>();
        Script script = new Script() {
            byte[] read() throws IOException {
                byte[] body = request.getInputStream().readAllBytes();
                return isCall ? Arrays.copyOfRange(body, Math.min(PREFIX_BYTES, body.length), body.length) : body;
            }

            void setStatus(int code) {
                response.setStatus(code);
            }

            void addHeader(String name, String value) {
                response.addHeader(name, value);
            }

            void addTrailer(String name, String value) {
                trailers.put(name, value);
                response.setTrailerFields(() -> trailers);
            }

            void write(byte[] data) throws IOException {
                if (isCall) {
                    response.getOutputStream().write(ByteBuffer.allocate(PREFIX_BYTES).putInt(1, data.length).array());
                }
                response.getOutputStream().write(data);
            }

            void flush() throws IOException {
                response.flushBuffer();
            }
        };
        if (isCall) {
            response.setContentType("application/grpc");
            script.addTrailer("grpc-status", "0");
        }
        script.run(request.getHeader("x-script"), String.join("; ", Collections.list(request.getHeaders("cookie"))));
    }
}
