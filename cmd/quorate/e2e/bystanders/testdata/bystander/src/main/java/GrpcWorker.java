import io.grpc.*;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import java.io.*;
import java.net.InetSocketAddress;
import java.util.concurrent.*;

/** A grpc-java server with default limits. It prints "listening PORT", and exits when its input ends. */
public final class GrpcWorker {
    private static final Executor THREADS = Executors.newCachedThreadPool();

    public static void main(String[] args) throws Exception {
        HandlerRegistry everyMethod = new HandlerRegistry() {
            public ServerMethodDefinition<?, ?> lookupMethod(String name, String authority) {
                var method = MethodDescriptor.newBuilder(new Bytes(), new Bytes()).setFullMethodName(name)
                        .setType(MethodDescriptor.MethodType.BIDI_STREAMING).build();
                return ServerMethodDefinition.create(method, (call, metadata) -> new CallScript(call).start(metadata));
            }
        };
        Server server = NettyServerBuilder.forAddress(new InetSocketAddress("127.0.0.1", 0))
                .fallbackHandlerRegistry(everyMethod).build().start();
        System.out.println("listening " + server.getPort());
        System.in.transferTo(OutputStream.nullOutputStream());
        System.exit(0);
    }

    private static Metadata.Key<String> key(String name) {
        return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
    }

    private static final class Bytes implements MethodDescriptor.Marshaller<byte[]> {
        public InputStream stream(byte[] message) {
            return new ByteArrayInputStream(message);
        }

        public byte[] parse(InputStream in) {
            try {
                return in.readAllBytes();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    private static final class CallScript extends Script {
        private final ServerCall<byte[], byte[]> call;
        private final Metadata headers = new Metadata();
        private final Metadata trailers = new Metadata();
        private final ByteArrayOutputStream body = new ByteArrayOutputStream();
        private final Semaphore bodyEnded = new Semaphore(0);
        private final Semaphore readinessChanged = new Semaphore(0);
        private Status status = Status.OK;
        private boolean headersSent;

        CallScript(ServerCall<byte[], byte[]> call) {
            this.call = call;
        }

        ServerCall.Listener<byte[]> start(Metadata request) {
            THREADS.execute(() -> {
                try {
                    Iterable<String> cookies = request.getAll(key("cookie"));
                    run(request.get(key("x-script")), cookies == null ? "" : String.join("; ", cookies));
                } catch (RuntimeException e) {
                    status = Status.fromThrowable(e);
                }
                call.close(status, trailers);
            });
            return new ServerCall.Listener<>() {
                public void onMessage(byte[] message) {
                    body.writeBytes(message);
                }

                public void onHalfClose() {
                    bodyEnded.release();
                }

                public void onReady() {
                    readinessChanged.release();
                }

                public void onCancel() {
                    bodyEnded.release();
                    readinessChanged.release();
                }
            };
        }

        byte[] read() {
            call.request(Integer.MAX_VALUE);
            bodyEnded.acquireUninterruptibly();
            return body.toByteArray();
        }

        void setStatus(int code) {
            status = Status.UNAVAILABLE; // a service cannot set the HTTP status
        }

        void addHeader(String name, String value) {
            headers.put(key(name), value);
        }

        void addTrailer(String name, String value) {
            trailers.put(key(name), value);
        }

        void write(byte[] data) {
            flush();
            while (!call.isReady() && !call.isCancelled()) {
                readinessChanged.acquireUninterruptibly();
            }
            call.sendMessage(data);
        }

        void flush() {
            if (!headersSent) {
                headersSent = true;
                call.sendHeaders(headers);
            }
        }
    }
}
