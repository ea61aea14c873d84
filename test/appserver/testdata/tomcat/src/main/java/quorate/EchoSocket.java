package quorate;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;

import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpUpgradeHandler;
import jakarta.servlet.http.WebConnection;

/** A WebSocket that echoes text messages of one byte, and closes after any other frame. */
public final class EchoSocket implements HttpUpgradeHandler {
    /** From RFC 6455, section 1.3. */
    private static final String KEY_SUFFIX = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
    private static final byte TEXT_FRAME = (byte) 0x81;
    /** The opcode, the length, four bytes of mask and the payload. */
    private static final int FRAME_BYTES = 7;

    static void accept(HttpServletRequest request, HttpServletResponse response) throws IOException, ServletException {
        byte[] key = (request.getHeader("Sec-WebSocket-Key") + KEY_SUFFIX).getBytes(StandardCharsets.US_ASCII);
        try {
            response.setHeader("Sec-WebSocket-Accept", Base64.getEncoder().encodeToString(MessageDigest.getInstance("SHA-1").digest(key)));
        } catch (NoSuchAlgorithmException e) {
            throw new ServletException(e);
        }
        response.setHeader("Upgrade", "websocket");
        response.setHeader("Connection", "Upgrade");
        response.setStatus(HttpServletResponse.SC_SWITCHING_PROTOCOLS);
        request.upgrade(EchoSocket.class);
    }

    @Override
    public void init(WebConnection connection) {
        try (connection) {
            while (true) {
                byte[] frame = connection.getInputStream().readNBytes(FRAME_BYTES);
                if (frame.length < FRAME_BYTES || frame[0] != TEXT_FRAME) {
                    return;
                }
                connection.getOutputStream().write(new byte[] {TEXT_FRAME, 1, (byte) (frame[6] ^ frame[2])});
                connection.getOutputStream().flush();
            }
        } catch (Exception e) {
            // The client has gone.
        }
    }

    @Override
    public void destroy() {
    }
}
