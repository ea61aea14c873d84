package quorate;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.cert.X509Certificate;
import java.util.HexFormat;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

import jakarta.servlet.annotation.WebServlet;
import jakarta.servlet.http.Cookie;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpSession;

/** What the suite of connector_cases_test.go asks for. It runs in every container. */
@WebServlet("/*")
public final class App extends HttpServlet {
    /** The acknowledgements of each open event stream, by the name that its client has chosen. */
    private static final Map<String, Semaphore> STREAMS = new ConcurrentHashMap<>();

    @Override
    protected void service(HttpServletRequest request, HttpServletResponse response) throws IOException {
        String[] path = (request.getPathInfo() == null ? "/" : request.getPathInfo()).split("/");
        switch (path.length > 1 ? path[1] : "") {
            case "session" -> {
                HttpSession session = request.getSession(true);
                Integer count = (Integer) session.getAttribute("count");
                session.setAttribute("count", count == null ? 1 : count + 1);
                text(response, session.getId() + " " + session.getAttribute("count"));
            }
            case "certificate" -> {
                X509Certificate[] chain = (X509Certificate[]) request.getAttribute("jakarta.servlet.request.X509Certificate");
                text(response, chain == null || chain.length == 0 ? "none" : chain[0].getSubjectX500Principal().getName());
            }
            case "upload" -> text(response, digest(request.getInputStream()));
            case "download" -> download(request, response);
            case "cached" -> {
                response.setHeader("ETag", "\"1\"");
                if ("\"1\"".equals(request.getHeader("If-None-Match"))) {
                    response.setStatus(304);
                } else {
                    text(response, "new");
                }
            }
            case "slow" -> {
                rest(Integer.parseInt(request.getParameter("ms")));
                text(response, "slow");
            }
            case "events" -> events(request.getParameter("stream"), response);
            case "acknowledge" -> {
                Semaphore acknowledged = STREAMS.get(request.getParameter("stream"));
                if (acknowledged != null) {
                    acknowledged.release();
                }
                text(response, acknowledged == null ? "the stream has ended" : "acknowledged");
            }
            case "broken" -> {
                response.setContentLength(20000);
                response.getOutputStream().write(new byte[10000]);
                response.flushBuffer();
                throw new IllegalStateException("broken on purpose");
            }
            case "header" -> {
                response.setHeader("X-Long", "v".repeat(Integer.parseInt(request.getParameter("n"))));
                text(response, Integer.toString(request.getHeader("X-Long").length()));
            }
            case "cookies" -> {
                StringBuilder all = new StringBuilder();
                for (Cookie cookie : request.getCookies()) {
                    all.append(cookie.getName()).append('=').append(cookie.getValue()).append(' ');
                }
                response.addCookie(new Cookie("first", "1"));
                response.addCookie(new Cookie("second", "2"));
                text(response, all.toString().trim());
            }
            case "status" -> {
                response.setStatus(Integer.parseInt(path[2]));
                text(response, path[2]);
            }
            default -> text(response, String.join("\n", request.getMethod(), request.getRequestURI(), String.valueOf(request.getPathInfo()),
                    String.valueOf(request.getQueryString()), request.getScheme() + " " + request.isSecure(), request.getRemoteAddr(),
                    request.getServerName() + " " + request.getServerPort(), String.valueOf(request.getContentLengthLong())));
        }
    }

    private static void download(HttpServletRequest request, HttpServletResponse response) throws IOException {
        int n = Integer.parseInt(request.getParameter("n"));
        if (request.getParameter("length") != null) {
            response.setContentLength(n);
        }
        byte[] block = new byte[10000];
        OutputStream out = response.getOutputStream();
        for (int sent = 0; sent < n; sent += block.length) {
            for (int i = 0; i < block.length; i++) {
                block[i] = (byte) ((sent + i) % 251);
            }
            out.write(block, 0, Math.min(block.length, n - sent));
        }
    }

    /** Sends five events, and waits for the acknowledgement of each. Without one, the stream ends early. */
    private static void events(String stream, HttpServletResponse response) throws IOException {
        Semaphore acknowledged = new Semaphore(0);
        STREAMS.put(stream, acknowledged);
        response.setContentType("text/event-stream");
        try {
            for (int i = 1; i <= 5; i++) {
                response.getOutputStream().print("data: " + i + "\n\n");
                response.flushBuffer();
                if (!acknowledged.tryAcquire(1, TimeUnit.MINUTES)) {
                    return;
                }
            }
        } catch (InterruptedException e) {
            throw new IOException(e);
        } finally {
            STREAMS.remove(stream);
        }
    }

    private static void rest(long ms) throws IOException {
        try {
            Thread.sleep(ms);
        } catch (InterruptedException e) {
            throw new IOException(e);
        }
    }

    private static void text(HttpServletResponse response, String text) throws IOException {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        response.setContentType("text/plain;charset=UTF-8");
        response.setContentLength(bytes.length);
        response.getOutputStream().write(bytes);
    }

    private static String digest(InputStream in) throws IOException {
        try {
            MessageDigest sha = MessageDigest.getInstance("SHA-256");
            byte[] block = new byte[8192];
            long length = 0;
            for (int n = in.read(block); n >= 0; n = in.read(block)) {
                sha.update(block, 0, n);
                length += n;
            }
            return length + " " + HexFormat.of().formatHex(sha.digest());
        } catch (NoSuchAlgorithmException e) {
            throw new IOException(e);
        }
    }
}
