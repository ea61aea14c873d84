import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.StringValue;
import io.grpc.*;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.ProtoFileDescriptorSupplier;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.protobuf.services.*;
import io.grpc.reflection.v1alpha.*;
import java.io.*;
import java.net.InetSocketAddress;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** The grpc-java server and client. peers_linux_test.go describes their commands. */
public final class Peer {
    static final int MAX_MESSAGE = 64 << 20;
    static final Metadata.Key<String> TEXT = Metadata.Key.of("x-text", Metadata.ASCII_STRING_MARSHALLER);
    static final Metadata.Key<byte[]> DATA = binary("x-data-bin");
    static final Map<String, MethodDescriptor.MethodType> TYPES = Map.of(
            "Unary", MethodDescriptor.MethodType.UNARY, "Upload", MethodDescriptor.MethodType.CLIENT_STREAMING,
            "Download", MethodDescriptor.MethodType.SERVER_STREAMING, "Chat", MethodDescriptor.MethodType.BIDI_STREAMING);

    public static void main(String[] args) throws Exception {
        if (args[0].equals("server")) {
            serve(args);
        } else {
            runClient(new File(args[1]));
        }
    }

    static Metadata.Key<byte[]> binary(String name) {
        return Metadata.Key.of(name, Metadata.BINARY_BYTE_MARSHALLER);
    }

    static MethodDescriptor<StringValue, StringValue> method(String name) {
        var marshaller = ProtoUtils.marshaller(StringValue.getDefaultInstance());
        return MethodDescriptor.newBuilder(marshaller, marshaller).setFullMethodName("test.Echo/" + name)
                .setType(TYPES.getOrDefault(name, MethodDescriptor.MethodType.UNARY)).build();
    }

    static void serve(String[] args) throws Exception {
        var proto = FileDescriptorProto.newBuilder().setName("echo.proto").setPackage("test").addDependency("google/protobuf/wrappers.proto");
        var echo = proto.addServiceBuilder().setName("Echo");
        var methods = new TreeSet<>(TYPES.keySet()).stream().map(Peer::method).toList();
        for (var m : methods) {
            echo.addMethodBuilder().setName(m.getBareMethodName())
                    .setInputType(".google.protobuf.StringValue").setClientStreaming(!m.getType().clientSendsOneMessage())
                    .setOutputType(".google.protobuf.StringValue").setServerStreaming(!m.getType().serverSendsOneMessage());
        }
        var file = FileDescriptor.buildFrom(proto.build(), new FileDescriptor[] {StringValue.getDescriptor().getFile()});
        var descriptor = ServiceDescriptor.newBuilder("test.Echo").setSchemaDescriptor((ProtoFileDescriptorSupplier) () -> file);
        methods.forEach(descriptor::addMethod);
        var service = ServerServiceDefinition.builder(descriptor.build());
        methods.forEach(m -> service.addMethod(m, (call, metadata) -> new Handler(args[1], call, metadata)));
        var credentials = args.length > 4 ? TlsServerCredentials.create(new File(args[4]), new File(args[5])) : InsecureServerCredentials.create();
        Server server = NettyServerBuilder.forAddress(new InetSocketAddress(args[2], Integer.parseInt(args[3])), credentials)
                .maxInboundMessageSize(MAX_MESSAGE).addService(service.build())
                .addService(ProtoReflectionServiceV1.newInstance()).addService(ProtoReflectionService.newInstance()).build().start();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            try {
                server.shutdown().awaitTermination();
                Runtime.getRuntime().halt(0);
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        }));
        System.out.println("listening");
        server.awaitTermination();
    }

    static final class Handler extends ServerCall.Listener<StringValue> {
        final String name;
        final ServerCall<StringValue, StringValue> call;
        final Metadata request;
        final List<String> replies = new ArrayList<>();
        boolean started, ended;
        String hanging;

        Handler(String name, ServerCall<StringValue, StringValue> call, Metadata request) {
            this.name = name;
            this.call = call;
            this.request = request;
            call.request(Integer.MAX_VALUE);
        }

        Metadata echoed() {
            Metadata m = new Metadata();
            m.merge(request, Set.of(TEXT, DATA));
            return m;
        }

        void sendHeaders() {
            if (!started) {
                started = true;
                call.sendHeaders(echoed());
            }
        }

        void send(String text) {
            sendHeaders();
            call.sendMessage(StringValue.of(text));
        }

        void close(Status status, Metadata trailers) {
            ended = true;
            call.close(status, trailers);
        }

        @Override
        public void onMessage(StringValue message) {
            for (String step : message.getValue().split(";")) {
                String[] words = step.split(":");
                switch (ended ? "" : words[0]) {
                    case "" -> { }
                    case "headers" -> sendHeaders();
                    case "sleep" -> LockSupport.parkNanos(Long.parseLong(words[1]) * 1_000_000);
                    case "hang" -> {
                        ended = true;
                        hanging = words[1];
                        System.out.println("hanging " + hanging + ".");
                    }
                    case "fail" -> {
                        Metadata trailers = echoed();
                        trailers.put(binary("grpc-status-details-bin"), HexFormat.of().parseHex(words[1]));
                        close(Status.FAILED_PRECONDITION.withDescription("100% sold out \u2639"), trailers);
                    }
                    case "unavailable" -> {
                        if (name.equals(words[1])) {
                            close(Status.UNAVAILABLE.withDescription("no database"), echoed());
                        }
                    }
                    case "name" -> reply(name);
                    case "deadline" -> {
                        Deadline d = Context.current().getDeadline();
                        reply("minutes=" + (d == null ? 0 : Math.round(d.timeRemaining(TimeUnit.SECONDS) / 60.0)));
                    }
                    default -> reply(step);
                }
            }
        }

        void reply(String text) {
            if (call.getMethodDescriptor().getType().serverSendsOneMessage()) {
                replies.add(text);
            } else {
                send(text);
            }
        }

        @Override
        public void onHalfClose() {
            if (!ended) {
                if (call.getMethodDescriptor().getType().serverSendsOneMessage()) {
                    send(String.join("+", replies));
                }
                close(Status.OK, echoed());
            }
        }

        @Override
        public void onCancel() {
            System.out.println("cancelled " + hanging + ".");
        }
    }

    static void runClient(File authority) throws Exception {
        Map<String, ManagedChannel> channels = new HashMap<>();
        Map<String, ClientCall<StringValue, StringValue>> calls = new ConcurrentHashMap<>();
        var secure = TlsChannelCredentials.newBuilder().trustManager(authority).build();
        var in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            String[] words = line.split(" ");
            String id = words[0];
            var call = calls.get(id);
            if (words[1].equals("start")) {
                var channel = channels.computeIfAbsent(words[2], url -> Grpc.newChannelBuilder(url.split("//")[1],
                        url.startsWith("https") ? secure : InsecureChannelCredentials.create()).maxInboundMessageSize(MAX_MESSAGE).build());
                if (words[3].equals("reflect")) {
                    reflect(id, channel);
                    continue;
                }
                long seconds = Long.parseLong(words[4]);
                call = channel.newCall(method(words[3]), seconds > 0 ? CallOptions.DEFAULT.withDeadlineAfter(seconds, TimeUnit.SECONDS) : CallOptions.DEFAULT);
                calls.put(id, call);
                Metadata metadata = new Metadata();
                metadata.put(TEXT, "one");
                metadata.put(TEXT, "two, three");
                metadata.put(DATA, new byte[] {0, -1, 10, 13});
                call.start(new Printer<>(id, StringValue::getValue, () -> calls.remove(id)), metadata);
                call.request(Integer.MAX_VALUE);
            } else if (call != null) {
                switch (words[1]) {
                    case "send" -> call.sendMessage(StringValue.of(words[2]));
                    case "close" -> call.halfClose();
                    default -> call.cancel("by the test", null);
                }
            }
        }
    }

    static void reflect(String id, Channel channel) {
        var call = channel.newCall(ServerReflectionGrpc.getServerReflectionInfoMethod(), CallOptions.DEFAULT);
        call.start(new Printer<>(id, response -> response.toString().replace('\n', ' '), () -> { }), new Metadata());
        call.request(Integer.MAX_VALUE);
        call.sendMessage(ServerReflectionRequest.newBuilder().setFileContainingSymbol("test.Echo").build());
        call.halfClose();
    }

    static final class Printer<T> extends ClientCall.Listener<T> {
        final String id;
        final java.util.function.Function<T, String> format;
        final Runnable ended;

        Printer(String id, java.util.function.Function<T, String> format, Runnable ended) {
            this.id = id;
            this.format = format;
            this.ended = ended;
        }

        void print(String kind, Metadata m) {
            for (String key : new TreeSet<>(m.keys())) {
                if (key.endsWith("-bin")) {
                    m.getAll(binary(key)).forEach(v -> System.out.println(id + kind + key + ": " + Base64.getEncoder().encodeToString(v)));
                } else {
                    m.getAll(Metadata.Key.of(key, Metadata.ASCII_STRING_MARSHALLER)).forEach(v -> System.out.println(id + kind + key + ": " + v));
                }
            }
        }

        @Override public void onHeaders(Metadata headers) { print(" header ", headers); }
        @Override public void onMessage(T message) { System.out.println(id + " \"" + format.apply(message) + "\""); }

        @Override
        public void onClose(Status status, Metadata trailers) {
            ended.run();
            print(" trailer ", trailers);
            System.out.println(id + " status " + status.getCode() + " " + String.valueOf(status.getDescription()).replace('\n', ' ')
                    + (status.getCause() == null ? "" : " " + status.getCause()));
        }
    }
}
