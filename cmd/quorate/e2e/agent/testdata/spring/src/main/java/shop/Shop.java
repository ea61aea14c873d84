package shop;

import jakarta.servlet.http.HttpSession;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.session.MapSessionRepository;
import org.springframework.session.config.annotation.web.http.EnableSpringHttpSession;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RestController;

/** Keeps its sessions in memory with Spring Session, whose IDs contain no route. */
@SpringBootApplication
@EnableSpringHttpSession
@RestController
public class Shop {
    public static void main(String[] args) {
        SpringApplication.run(Shop.class, args);
    }

    @Bean
    MapSessionRepository sessions() {
        return new MapSessionRepository(new ConcurrentHashMap<>());
    }

    /** Returns the worker's name and the number of requests in this session. */
    @RequestMapping("/visit")
    String visit(HttpSession session) throws InterruptedException {
        return System.getenv("QUORATE_AGENT_NAME") + " " + countVisit(session);
    }

    /** The page that package releasetest describes. */
    @RequestMapping("/release")
    String release(HttpSession session) throws InterruptedException {
        if (Boolean.getBoolean("hangs")) {
            Thread.sleep(Long.MAX_VALUE);
        }
        return System.getProperty("release") + " " + countVisit(session);
    }

    private static int countVisit(HttpSession session) throws InterruptedException {
        // Spring Session saves its copy again after the response, which could undo the next request's value.
        AtomicInteger visits = session.getAttribute("visits") instanceof AtomicInteger known ? known : new AtomicInteger();
        session.setAttribute("visits", visits);
        Thread.sleep(20);
        return visits.incrementAndGet();
    }
}
