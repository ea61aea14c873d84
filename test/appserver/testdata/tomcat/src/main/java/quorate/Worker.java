package quorate;

import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpSession;

import org.apache.catalina.Context;
import org.apache.catalina.Lifecycle;
import org.apache.catalina.LifecycleListener;
import org.apache.catalina.connector.Connector;
import org.apache.catalina.core.StandardContext;
import org.apache.catalina.core.StandardHost;
import org.apache.catalina.startup.Tomcat;
import org.apache.catalina.valves.LoadBalancerDrainingValve;
import org.jboss.modcluster.ModClusterService;
import org.jboss.modcluster.config.impl.ModClusterConfig;
import org.jboss.modcluster.load.impl.SimpleLoadBalanceFactorProvider;

/**
 * One Tomcat worker. Arguments: ROUTE PERIOD_MS PROXY,PROXY,… CONTEXT,CONTEXT,…
 * In place of the proxies, KEY@GROUP:PORT: those that advertise there, on the loopback interface.
 * System properties that may be set: address, port, protocol (AJP/1.3), keepAliveTimeout in ms, aliases of its host,
 * domain, failEvery (respond to every Nth request with 500), drainingValve, release and hangs (see package releasetest).
 * The property virtualHosts, such as a.example,www.a.example;b.example, adds hosts that have a root context.
 * Each response then names its host and context in X-Application.
 * The property script names the only script of each application, which its page /script-name prints.
 * The property brokenPage names a page of each application, such as /session, that responds with 500.
 * The properties ping, maxAttempts, balancer and proxyURL set the mod_cluster settings of the same names.
 * The property registrationDelay is the time in ms between opening the connector and registering.
 * With the property opensLate, it prints "started", and opens the connector only after a line on stdin.
 * With the property rootStartsSession, the root page of each application starts a session, as an index.jsp does.
 * The property reloadTime is the time in ms that an application needs to start during a reload.
 * With the property hostName, it registers that name and listens on all addresses.
 * The property faults names a directory in which the files shop.hangs and shop.throws break the page /shop/fragile.
 * It prints "listening PORT" once, then obeys lines on stdin: "undeploy /shop",
 * "deploy /shop", "reload /shop", "fail-reload /shop", "load 50", "stop", "break /shop" (respond with 500),
 * "repair /shop", "hang" (occupy all request threads), "resume", "await-status" (wait until the next STATUS has been sent).
 * The answer to each is "done LINE".
 * For parallel deployment, there are "start-version /shop##2", "fail-version /shop##2" and "stop-version /shop##2".
 */
public final class Worker {
    static final String ADDRESS = System.getProperty("address", "127.0.0.1");
    static final String HOST_NAME = System.getProperty("hostName");

    private static final String VIRTUAL_HOSTS = System.getProperty("virtualHosts");
    private static final Set<String> broken = ConcurrentHashMap.newKeySet();
    private static final long failEvery = Long.getLong("failEvery", Long.MAX_VALUE);
    private static final AtomicLong requests = new AtomicLong();
    private static final String brokenPage = System.getProperty("brokenPage");
    private static final Semaphore resumed = new Semaphore(0);
    private static final Semaphore statusSent = new Semaphore(0);
    /** Holds the requests for /together until 100 of them have arrived. */
    private static final CountDownLatch together = new CountDownLatch(100);

    public static void main(String[] args) throws Exception {
        String route = args[0];
        long period = Long.parseLong(args[1]);

        Tomcat tomcat = new Tomcat();
        tomcat.setBaseDir(Files.createTempDirectory("quorate-tomcat").toString());
        Connector connector = new Connector(System.getProperty("protocol", "HTTP/1.1"));
        connector.setPort(Integer.getInteger("port", 0));
        connector.setProperty("address", HOST_NAME == null ? ADDRESS : "0.0.0.0");
        if (connector.getProtocol().startsWith("AJP")) {
            connector.setProperty("secretRequired", "false");
        }
        if (System.getProperty("keepAliveTimeout") != null) {
            connector.setProperty("keepAliveTimeout", System.getProperty("keepAliveTimeout"));
        }
        tomcat.setConnector(connector);
        tomcat.getEngine().setJvmRoute(route);
        tomcat.getHost();
        if (Boolean.getBoolean("drainingValve")) {
            tomcat.getHost().getPipeline().addValve(new LoadBalancerDrainingValve());
        }
        if (System.getProperty("aliases") != null) {
            for (String alias : System.getProperty("aliases").split(",")) {
                tomcat.getHost().addAlias(alias);
            }
        }

        ModClusterConfig config = new ModClusterConfig();
        config.setLoadBalancingGroup(System.getProperty("domain"));
        config.setPing(Integer.getInteger("ping", config.getPing()));
        config.setMaxAttempts(Integer.getInteger("maxAttempts", config.getMaxAttempts()));
        config.setBalancer(System.getProperty("balancer", config.getBalancer()));
        config.setProxyURL(System.getProperty("proxyURL", config.getProxyURL()));
        int at = args[2].lastIndexOf('@');
        config.setAdvertise(at >= 0);
        if (at >= 0) {
            config.setAdvertiseSecurityKey(args[2].substring(0, at));
            config.setAdvertiseSocketAddress(address(args[2].substring(at + 1)));
            config.setAdvertiseInterface(NetworkInterface.getByInetAddress(InetAddress.getLoopbackAddress()));
        } else if (!args[2].isEmpty()) { // otherwise an agent registers this server
            List<InetSocketAddress> proxies = new ArrayList<>();
            for (String proxy : args[2].split(",")) {
                proxies.add(address(proxy));
            }
            config.setProxies(proxies);
        }
        SimpleLoadBalanceFactorProvider load = new SimpleLoadBalanceFactorProvider();
        load.setLoadBalanceFactor(100);
        ModClusterService service = new ModClusterService(config, load);

        for (String path : args[3].split(",")) {
            add(tomcat, path);
        }
        if (VIRTUAL_HOSTS != null) {
            for (String aliases : VIRTUAL_HOSTS.split(";")) {
                addHost(tomcat, aliases.split(","));
            }
        }
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        if (Boolean.getBoolean("opensLate")) {
            tomcat.getService().removeConnector(connector);
            tomcat.start();
            System.out.println("started");
            String line = in.readLine();
            tomcat.getService().addConnector(connector);
            System.out.println("done " + line);
        } else {
            tomcat.start();
        }
        Container server = new Container(tomcat);
        TimeUnit.MILLISECONDS.sleep(Long.getLong("registrationDelay", 0));
        service.init(server);
        service.start(server);
        System.out.println("listening " + connector.getLocalPort());

        Thread status = new Thread(() -> cycle(service, server, period));
        status.setDaemon(true);
        status.start();

        for (String line = in.readLine(); line != null && !line.equals("stop"); line = in.readLine()) {
            String[] words = line.split(" ");
            switch (words[0]) {
                case "deploy" -> {
                    add(tomcat, words[1]);
                    service.add(server.context(words[1]));
                    service.start(server.context(words[1]));
                }
                case "undeploy" -> {
                    Container.AppContext context = server.context(words[1]);
                    service.stop(context);
                    tomcat.getHost().removeChild(context.tomcat);
                    service.remove(context);
                    server.forget(words[1]);
                }
                case "start-version" -> {
                    addVersion(tomcat, words[1], true);
                    service.start(server.context(words[1]));
                }
                case "fail-version" -> addVersion(tomcat, words[1], false);
                case "stop-version" -> {
                    service.stop(server.context(words[1]));
                    server.context(words[1]).tomcat.stop();
                }
                case "reload" -> reload(service, server.context(words[1]), route, true);
                case "fail-reload" -> reload(service, server.context(words[1]), route, false);
                case "break" -> broken.add(server.context(words[1]).getPath());
                case "repair" -> broken.remove(server.context(words[1]).getPath());
                case "hang" -> occupyThreads(connector);
                case "resume" -> resumed.release(maxThreads(connector));
                case "await-status" -> {
                    statusSent.drainPermits();
                    statusSent.acquire();
                }
                case "load" -> load.setLoadBalanceFactor(Integer.parseInt(words[1]));
                default -> throw new IOException("no such command: " + line);
            }
            System.out.println("done " + line);
        }
        // The order of a graceful stop: STATUS ends, contexts stop and go, then the node, then the connector.
        status.interrupt();
        status.join();
        service.stop(server);
        service.shutdown();
        System.out.println("done stop");
        tomcat.stop();
        System.exit(0);
    }

    private static int maxThreads(Connector connector) {
        return (Integer) connector.getProperty("maxThreads");
    }

    private static void occupyThreads(Connector connector) {
        for (int i = 0; i < maxThreads(connector); i++) {
            connector.getProtocolHandler().getExecutor().execute(resumed::acquireUninterruptibly);
        }
    }

    private static InetSocketAddress address(String hostAndPort) {
        int colon = hostAndPort.lastIndexOf(':');
        return new InetSocketAddress(hostAndPort.substring(0, colon), Integer.parseInt(hostAndPort.substring(colon + 1)));
    }

    private static void cycle(ModClusterService service, Container server, long period) {
        while (true) {
            service.status(server.engine);
            statusSent.release();
            try {
                TimeUnit.MILLISECONDS.sleep(period);
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private static void add(Tomcat tomcat, String path) {
        Context context = tomcat.addContext(path.equals("/") ? "" : path, new File(".").getAbsolutePath());
        addApp(context, tomcat.getEngine().getJvmRoute());
    }

    private static void addHost(Tomcat tomcat, String[] names) {
        StandardHost host = new StandardHost();
        host.setName(names[0]);
        for (int i = 1; i < names.length; i++) {
            host.addAlias(names[i]);
        }
        tomcat.getEngine().addChild(host);
        addApp(tomcat.addContext(host, "", new File(".").getAbsolutePath()), tomcat.getEngine().getJvmRoute());
    }

    private static void addVersion(Tomcat tomcat, String name, boolean starts) {
        Context context = new StandardContext();
        context.setName(name);
        context.setPath(name.split("##")[0]);
        context.setWebappVersion(name.split("##")[1]);
        context.setDocBase(new File(".").getAbsolutePath());
        if (starts) {
            context.addLifecycleListener(new Tomcat.FixContextListener()); // an unconfigured context fails
        }
        addApp(context, tomcat.getEngine().getJvmRoute());
        tomcat.getHost().addChild(context);
    }

    private static void addApp(Context context, String route) {
        Tomcat.addServlet(context, "app", new App(route));
        context.addServletMappingDecoded("/*", "app");
    }

    /** Tells the balancer of a reload while it happens, as the listener in a server.xml does. */
    private static void reload(ModClusterService service, Container.AppContext context, String route, boolean succeeds) {
        LifecycleListener listener = event -> {
            switch (event.getType()) {
                case Lifecycle.BEFORE_STOP_EVENT -> service.stop(context);
                case Lifecycle.CONFIGURE_START_EVENT -> {
                    addApp(context.tomcat, route); // a reload forgets all servlets
                    context.tomcat.setConfigured(succeeds);
                    try {
                        TimeUnit.MILLISECONDS.sleep(Long.getLong("reloadTime", 0));
                    } catch (InterruptedException e) {
                        throw new IllegalStateException(e);
                    }
                }
                case Lifecycle.AFTER_START_EVENT -> service.start(context);
                default -> { }
            }
        };
        context.tomcat.addLifecycleListener(listener);
        context.tomcat.reload();
        context.tomcat.removeLifecycleListener(listener);
    }

    /** Answers with what it saw: session, release, slow, drip, fragile, echo, once, effect, effects, socket, addresses, headers. */
    private static final class App extends HttpServlet {
        private final String route;
        private final ConcurrentHashMap<String, Integer> arrived = new ConcurrentHashMap<>();
        /** The local address of each replica's last health check, by the replica's address. */
        private final ConcurrentHashMap<String, String> checkedAt = new ConcurrentHashMap<>();

        App(String route) {
            this.route = route;
        }

        @Override
        protected void service(HttpServletRequest request, HttpServletResponse response) throws IOException, ServletException {
            String path = request.getPathInfo() == null ? "/" : request.getPathInfo();
            response.setContentType("text/plain;charset=UTF-8");
            response.setHeader("X-Worker", route);
            if (VIRTUAL_HOSTS != null) {
                String host = request.getServletContext().getVirtualServerName().replaceFirst(".*/", "");
                response.setHeader("X-Application", host + (request.getContextPath().isEmpty() ? "/" : request.getContextPath()));
            }
            if (broken.contains(request.getContextPath()) || path.equals(brokenPage) || requests.incrementAndGet() % failEvery == 0) {
                response.setStatus(500);
            } else if (path.startsWith("/session") || (path.equals("/") && Boolean.getBoolean("rootStartsSession"))) {
                HttpSession session = request.getSession(true);
                Integer count = (Integer) session.getAttribute("count");
                session.setAttribute("count", count == null ? 1 : count + 1);
                response.getWriter().printf("session %s count %s%n", session.getId(), session.getAttribute("count"));
            } else if (path.startsWith("/release")) {
                while (Boolean.getBoolean("hangs") && !Thread.interrupted()) {
                    LockSupport.park();
                }
                HttpSession session = request.getSession(true);
                int visits = session.getAttribute("visits") instanceof Integer earlier ? earlier + 1 : 1;
                session.setAttribute("visits", visits);
                response.getWriter().print(System.getProperty("release") + " " + visits);
            } else if (path.equals("/script-name")) {
                response.getWriter().print(System.getProperty("script"));
            } else if (path.endsWith(".js") && System.getProperty("script") != null) {
                if (path.equals("/" + System.getProperty("script"))) {
                    response.setContentType("text/javascript");
                    response.getWriter().print("// " + System.getProperty("script"));
                } else {
                    response.sendError(404);
                }
            } else if (path.startsWith("/slow")) {
                try {
                    TimeUnit.MILLISECONDS.sleep(Long.parseLong(request.getParameter("ms")));
                } catch (InterruptedException e) {
                    throw new IOException(e);
                }
                response.getWriter().println("slow");
            } else if (path.startsWith("/together")) {
                together.countDown();
                try {
                    response.getWriter().println(together.await(20, TimeUnit.SECONDS) ? "together" : together.getCount() + " missing");
                } catch (InterruptedException e) {
                    throw new IOException(e);
                }
            } else if (path.startsWith("/drip")) {
                try {
                    for (int i = 0; i < 10; i++) {
                        response.getWriter().println("drip");
                        response.flushBuffer();
                        TimeUnit.MILLISECONDS.sleep(Long.parseLong(request.getParameter("ms")) / 10);
                    }
                } catch (InterruptedException e) {
                    throw new IOException(e);
                }
            } else if (path.startsWith("/fragile")) {
                String marker = System.getProperty("faults") + request.getContextPath();
                while (new File(marker + ".hangs").exists()) {
                    LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(1));
                }
                response.getWriter().println("first part");
                response.flushBuffer();
                if (new File(marker + ".throws").exists()) {
                    throw new IllegalStateException("the page has failed after its first flush");
                }
            } else if (path.startsWith("/echo")) {
                long length = request.getInputStream().transferTo(java.io.OutputStream.nullOutputStream());
                response.getWriter().println("bytes " + length);
            } else if (path.startsWith("/once")) {
                String body = new String(request.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
                String id = request.getHeader("X-Id");
                response.getWriter().print(id + " " + arrived.merge(id, 1, Integer::sum) + " " + body);
            } else if (path.equals("/effect")) {
                arrived.merge(request.getParameter("id"), 1, Integer::sum);
                if (request.getParameter("ms") == null) {
                    throw new IllegalStateException("the page has failed after its effect");
                }
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(Long.parseLong(request.getParameter("ms"))));
            } else if (path.equals("/effects")) {
                response.getWriter().print(arrived.getOrDefault(request.getParameter("id"), 0));
            } else if (path.startsWith("/socket")) {
                EchoSocket.accept(request, response);
            } else if (path.equals("/health") && "quorate".equals(request.getHeader("User-Agent"))) {
                checkedAt.put(request.getRemoteAddr(), request.getLocalAddr());
            } else if (path.startsWith("/addresses")) {
                response.getWriter().print(request.getLocalAddr() + " " + checkedAt.get(request.getRemoteAddr()));
            } else if (path.startsWith("/sum")) {
                response.getWriter().print(arrived.size() + " " + arrived.values().stream().mapToInt(Integer::intValue).sum());
            } else {
                response.getWriter().printf("uri %s%nremote %s%nproto %s%nhost %s%n", request.getRequestURI(),
                        request.getHeader("X-Forwarded-For"), request.getHeader("X-Forwarded-Proto"), request.getHeader("Host"));
            }
        }
    }
}
