/** The remote interface of CounterBean. */
public interface Counter {
    int next();
}
