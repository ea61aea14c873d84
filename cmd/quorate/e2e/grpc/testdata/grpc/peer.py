"""The grpcio server and client. peers_linux_test.go describes their commands."""

import base64
import queue
import signal
import sys
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool
from google.protobuf.wrappers_pb2 import StringValue
from grpc_reflection.v1alpha import reflection, reflection_pb2, reflection_pb2_grpc

TYPES = {"Unary": "unary_unary", "Upload": "stream_unary", "Download": "unary_stream", "Chat": "stream_stream"}
OPTIONS = [("grpc.max_receive_message_length", 64 << 20)]
METADATA = [("x-text", "one"), ("x-text", "two, three"), ("x-data-bin", b"\0\xff\n\r")]
output = threading.Lock()


def say(*words):
    with output:
        print(*words, flush=True)


def encode(text):
    return StringValue(value=text).SerializeToString()


def decode(data):
    return StringValue.FromString(data).value


def read(file):
    with open(file, "rb") as f:
        return f.read()


def replies(name, requests, context, send_headers):
    for step in (step for request in requests for step in request.split(";")):
        word, _, argument = step.partition(":")
        if word == "headers":
            send_headers()
        elif word == "sleep":
            time.sleep(int(argument) / 1000)
        elif word == "hang":
            ended = threading.Event()
            context.add_callback(ended.set)
            say(f"hanging {argument}.")
            ended.wait()
            say(f"cancelled {argument}.")
            return
        elif word == "fail":
            context.set_trailing_metadata([*context.trailing_metadata(), ("grpc-status-details-bin", bytes.fromhex(argument))])
            context.abort(grpc.StatusCode.FAILED_PRECONDITION, "100% sold out \u2639")
        elif word == "unavailable":
            if name == argument:
                context.abort(grpc.StatusCode.UNAVAILABLE, "no database")
        elif word == "deadline":
            yield f"minutes={round(context.time_remaining() / 60)}"
        else:
            yield name if word == "name" else step


def handler(name, kind):
    def stream(request, context):
        echoed = [m for m in context.invocation_metadata() if m.key in ("x-text", "x-data-bin")]
        context.set_trailing_metadata(echoed)
        unsent = [echoed]

        def send_headers():
            if unsent:
                context.send_initial_metadata(unsent.pop())

        texts = replies(name, request if kind.startswith("stream") else [request], context, send_headers)
        for text in texts if kind.endswith("stream") else ["+".join(texts)]:
            send_headers()
            yield text

    behavior = stream if kind.endswith("stream") else lambda *args: next(stream(*args))
    return getattr(grpc, kind + "_rpc_method_handler")(behavior, decode, encode)


def serve(name, host, port, cert=None, key=None):
    file = descriptor_pb2.FileDescriptorProto(name="echo.proto", package="test", dependency=["google/protobuf/wrappers.proto"])
    service, message = file.service.add(name="Echo"), ".google.protobuf.StringValue"
    for method, kind in TYPES.items():
        service.method.add(name=method, input_type=message, output_type=message,
                           client_streaming=kind.startswith("stream"), server_streaming=kind.endswith("stream"))
    descriptor_pool.Default().Add(file)
    echo = grpc.method_handlers_generic_handler("test.Echo", {method: handler(name, kind) for method, kind in TYPES.items()})
    server = grpc.server(ThreadPoolExecutor(200), [echo], options=OPTIONS)
    reflection.enable_server_reflection(["test.Echo"], server)
    if cert:
        server.add_secure_port(f"{host}:{port}", grpc.ssl_server_credentials([(read(key), read(cert))]))
    else:
        server.add_insecure_port(f"{host}:{port}")
    server.start()
    signal.signal(signal.SIGTERM, lambda *_: server.stop(30))
    say("listening")
    server.wait_for_termination()


def say_metadata(id, kind, metadata):
    for key, value in sorted(metadata or [], key=lambda m: m[0]):
        say(id, kind, key + ":", base64.b64encode(value).decode() if key.endswith("-bin") else value)


def run_call(id, channel, method, seconds, messages, calls):
    kind, requests = TYPES.get(method, "unary_unary"), iter(messages.get, None)
    if method == "reflect":
        kind, request = "stream_stream", reflection_pb2.ServerReflectionRequest(file_containing_symbol="test.Echo")
        call = reflection_pb2_grpc.ServerReflectionStub(channel).ServerReflectionInfo(iter([request]))
    else:
        stub = getattr(channel, kind)("/test.Echo/" + method, encode, decode)
        start = stub if kind.endswith("stream") else stub.future
        call = start(requests if kind.startswith("stream") else next(requests), timeout=int(seconds) or None, metadata=METADATA)
    calls[id].set_result(call)
    say_metadata(id, "header", call.initial_metadata())
    try:
        for response in call if kind.endswith("stream") else [call.result()]:
            say(id, '"' + str(response).replace("\n", " ") + '"')
    except (grpc.RpcError, grpc.FutureCancelledError):
        pass  # the status follows
    say_metadata(id, "trailer", call.trailing_metadata())
    say(id, "status", call.code().name, call.details())


def run_client(authority):
    channels, queues, calls = {}, {}, {}
    for line in sys.stdin:
        id, command, *args = line.split()
        if command == "start":
            scheme, target = args[0].split("://")
            if target not in channels:
                channels[target] = (grpc.insecure_channel(target, OPTIONS) if scheme == "http" else
                                    grpc.secure_channel(target, grpc.ssl_channel_credentials(read(authority)), OPTIONS))
            queues[id], calls[id] = queue.SimpleQueue(), Future()
            threading.Thread(target=run_call, args=(id, channels[target], *args[1:], queues[id], calls), daemon=True).start()
        elif command == "cancel":
            calls[id].result().cancel()  # the server can have the call before its thread has stored it
        else:
            queues[id].put(args[0] if command == "send" else None)


{"server": serve, "client": run_client}[sys.argv[1]](*sys.argv[2:])
