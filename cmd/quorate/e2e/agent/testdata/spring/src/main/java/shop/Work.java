package shop;

import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RestController;

/** Simulates queries to a database, and records how many run at the same time. */
@RestController
public class Work {
    private final AtomicInteger running = new AtomicInteger(), peak = new AtomicInteger(), completed = new AtomicInteger();

    /** Takes 200 ms on average. */
    @RequestMapping("/work")
    String work() throws InterruptedException {
        peak.accumulateAndGet(running.incrementAndGet(), Math::max);
        Thread.sleep(ThreadLocalRandom.current().nextInt(150, 251));
        running.decrementAndGet();
        completed.incrementAndGet();
        return "done";
    }

    @RequestMapping("/other/work")
    String other() throws InterruptedException {
        Thread.sleep(100);
        return "done";
    }

    /** Returns and resets the peak and the number of completed queries, followed by the kind of thread. */
    @RequestMapping("/figures")
    String figures() {
        return peak.getAndSet(running.get()) + " " + completed.getAndSet(0) + " " + Thread.currentThread().getClass().getSimpleName();
    }
}
