import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.Socket;
import java.net.URLDecoder;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Runs the script of one request. test/bystander/doc.go describes the steps. */
abstract class Script {
    private static final String WORKER = System.getProperty("worker");
    private static final Pattern USER = Pattern.compile("user=([\\w-]+)");
    private static final Map<Integer, Queue<Socket>> IDLE_SOCKETS = new ConcurrentHashMap<>();

    abstract byte[] read() throws IOException;
    abstract void setStatus(int code);
    abstract void addHeader(String name, String value);
    abstract void addTrailer(String name, String value);
    abstract void write(byte[] data) throws IOException;
    abstract void flush() throws IOException;

    final void run(String script, String cookies) {
        Matcher cookie = USER.matcher(cookies);
        String user = cookie.find() ? cookie.group(1) : "";
        addHeader("set-cookie", "user=" + user);
        String body = "";
        for (String step : (script == null ? "read;echo" : script).split(";")) {
            String[] words = step.split(" ");
            try {
                switch (words[0]) {
                    case "wait" -> awaitGate(Integer.parseInt(words[1]), words[2]);
                    case "read" -> body = new String(read(), ISO_8859_1);
                    case "status" -> setStatus(Integer.parseInt(words[1]));
                    case "header" -> addHeader(decode(words[1]), decode(words[2]).repeat(Integer.parseInt(words[3])));
                    case "trailer" -> addTrailer(decode(words[1]), decode(words[2]).repeat(Integer.parseInt(words[3])));
                    case "echo" -> write((WORKER + " " + user + " " + body).getBytes(ISO_8859_1));
                    case "write" -> write(".".repeat(Integer.parseInt(words[1])).getBytes(ISO_8859_1));
                    case "flush" -> flush();
                    case "abort" -> throw new RuntimeException("aborted by the script");
                    default -> throw new IllegalArgumentException("unknown step: " + step);
                }
            } catch (IOException | IllegalStateException e) {
                // The client has left. The test may still wait for a later step.
            }
        }
    }

    private static String decode(String text) {
        return URLDecoder.decode(text, UTF_8);
    }

    private static void awaitGate(int port, String name) throws IOException {
        Queue<Socket> idle = IDLE_SOCKETS.computeIfAbsent(port, p -> new ConcurrentLinkedQueue<>());
        Socket socket = idle.poll();
        if (socket == null) {
            socket = new Socket("127.0.0.1", port);
        }
        socket.getOutputStream().write((name + "\n").getBytes(UTF_8));
        socket.getInputStream().read();
        idle.add(socket);
    }
}
