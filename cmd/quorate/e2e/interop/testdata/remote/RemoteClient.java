import jakarta.jms.ConnectionFactory;
import jakarta.jms.JMSContext;
import jakarta.jms.Queue;
import java.util.Properties;
import java.util.UUID;
import javax.naming.Context;
import javax.naming.InitialContext;

/**
 * Uses WildFly's remote services with WildFly's client library. Arguments: USER PASSWORD, then one
 * "ejb URL", "jndi URL" or "jms URL FACTORY" for each operation. The URL is the JNDI provider URL. It
 * prints "result ok" or "result failed REASON" for each operation.
 */
public final class RemoteClient {
    private static String user, password;

    public static void main(String[] args) {
        user = args[0];
        password = args[1];
        for (int i = 2; i < args.length; i++) {
            try {
                run(args[i].split(" "));
                System.out.println("result ok");
            } catch (Exception e) {
                e.printStackTrace();
                System.out.println("result failed " + e.toString().replace('\n', ' '));
            }
        }
        System.exit(0);
    }

    private static void run(String[] words) throws Exception {
        Properties settings = new Properties();
        settings.put(Context.INITIAL_CONTEXT_FACTORY, "org.wildfly.naming.client.WildFlyInitialContextFactory");
        settings.put(Context.PROVIDER_URL, words[1]);
        settings.put(Context.SECURITY_PRINCIPAL, user);
        settings.put(Context.SECURITY_CREDENTIALS, password);
        Context names = new InitialContext(settings);
        switch (words[0]) {
            case "ejb" -> {
                Counter counter = (Counter) names.lookup("ejb:/remote/CounterBean!Counter?stateful");
                for (int i = 1; i <= 5; i++) {
                    expect(i, counter.next());
                }
            }
            case "jndi" -> expect("orders", ((Queue) names.lookup("jms/orders")).getQueueName().replace("jms.queue.", ""));
            case "jms" -> {
                Queue queue = (Queue) names.lookup("jms/orders");
                try (JMSContext jms = ((ConnectionFactory) names.lookup(words[2])).createContext(user, password)) {
                    String text = UUID.randomUUID().toString();
                    jms.createProducer().send(queue, text);
                    expect(text, jms.createConsumer(queue).receiveBody(String.class, 60_000));
                }
            }
            default -> throw new IllegalArgumentException("unknown operation " + words[0]);
        }
    }

    private static void expect(Object want, Object got) {
        if (!want.equals(got)) {
            throw new IllegalStateException("got " + got + ", want " + want);
        }
    }
}
