package shop;

import jakarta.ws.rs.CookieParam;
import jakarta.ws.rs.POST;
import jakarta.ws.rs.Path;
import jakarta.ws.rs.core.Response;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;

@Path("/visit")
public class Shop {
    static final Map<String, Integer> sessions = new ConcurrentHashMap<>();

    /** Returns the worker's name and the number of requests in this session. */
    @POST
    public Response visit(@CookieParam("SESSION") String cookie) throws InterruptedException {
        String id = cookie != null && sessions.containsKey(cookie) ? cookie : UUID.randomUUID().toString();
        int visits = sessions.merge(id, 1, Integer::sum);
        Thread.sleep(20);
        return Response.ok(System.getenv("QUORATE_AGENT_NAME") + " " + visits)
            .header("Set-Cookie", "SESSION=" + id + "; Path=/shop").build();
    }
}
