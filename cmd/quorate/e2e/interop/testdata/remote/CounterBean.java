import jakarta.ejb.Remote;
import jakarta.ejb.Stateful;

/** A stateful session bean that counts its invocations. */
@Stateful
@Remote(Counter.class)
public class CounterBean implements Counter {
    private int count;

    @Override
    public int next() {
        return ++count;
    }
}
