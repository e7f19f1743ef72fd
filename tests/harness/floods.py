"""Greedy clients. Each is a context manager, and sends as fast as the server allows, or never reads."""

import contextlib
import selectors
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

from zookeeper_wire import Link, data


def sent(port, content):
    link = socket.create_connection(("127.0.0.1", port))
    with contextlib.suppress(ConnectionError):
        link.sendall(content)
    return link


def frame(kind, flags, stream, content=b""):
    return len(content).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + content


def grpc_call(path, content, ends, count=1, window=0):
    """`count` calls. With a window of 0, the client takes no answer."""
    return http2_requests("POST", path, [("content-type", "application/grpc")], content, ends, count, window)


def http2_requests(method, path, headers, content, ends, count, window):
    fields = [(":method", method), (":scheme", "http"), (":path", path), (":authority", "localhost"), *headers]
    head = b"".join(b"\0%c%s%c%s" % (len(name), name.encode(), len(value), value.encode()) for name, value in fields)

    def call(stream):
        body = b"".join(frame(0, 0, stream, content[at:at + 16384]) for at in range(0, len(content), 16384))
        return frame(1, 4, stream, head) + body + frame(0, 1, stream) * ends

    settings = frame(4, 0, 0, struct.pack(">HI", 4, window)) + frame(4, 1, 0)  # the server's windows apply once they are acknowledged
    settings += frame(8, 0, 0, struct.pack(">I", window)) if window else b""
    return b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + settings + b"".join(call(2 * i + 1) for i in range(count))


def framed(message):
    return struct.pack(">BI", 0, len(message)) + message


@contextlib.contextmanager
def hung_grpc(port, path, message, connections, calls):
    with contextlib.ExitStack() as links:
        content = grpc_call(path, framed(message), True, calls)
        for _ in range(connections):
            links.enter_context(sent(port, content))
        yield


@contextlib.contextmanager
def _running(*words):
    with subprocess.Popen(words, stdout=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.kill()


@contextlib.contextmanager
def grpc_flood(port, path, message, connections, calls):
    """Keeps `calls` calls in progress on each connection."""
    with tempfile.NamedTemporaryFile() as body:
        body.write(framed(message))
        body.flush()
        with _running("h2load", "--duration=86400", f"-c{connections}", f"-m{calls}", "-d", body.name,
                      "-H", "content-type: application/grpc", "-H", "te: trailers", f"http://127.0.0.1:{port}{path}"):
            yield


def http1_requests(method, path, headers=(), body=b"", count=1):
    lines = [f"{method} {path} HTTP/1.1", *(f"{name}: {value}" for name, value in [("host", "localhost"), *headers])]
    return ("\r\n".join([*lines, *[f"content-length: {len(body)}"] * bool(body), "", ""]).encode() + body) * count


def stranger(port, address="127.0.0.2"):
    """A connection from another address than that of the other clients. Its kernel accepts few bytes."""
    link = socket.socket()
    link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
    link.bind((address, 0))
    link.connect(("127.0.0.1", port))
    return link


@contextlib.contextmanager
def raw_flood(attacks, address="127.0.0.2"):
    """`attacks`: a port, the bytes to send and a manner for each connection. A connection that the server closes is opened again.

    "pipelined" reads all responses, and begins again after a second. "unread" never reads. "slow" sends and reads a trickle.
    """
    stop = threading.Event()

    def connection(port, content, manner):
        """Yields after each step."""
        while True:
            with contextlib.suppress(OSError), stranger(port, address) as link:
                link.setblocking(False)
                rest, end = memoryview(content), time.monotonic() + 1
                while manner != "pipelined" or time.monotonic() < end:
                    with contextlib.suppress(BlockingIOError):
                        rest = rest[link.send(rest[:200] if manner == "slow" else rest):]
                    with contextlib.suppress(BlockingIOError):
                        if manner != "unread" and not link.recv(200 if manner == "slow" else 1 << 16):
                            break
                    yield
            yield

    connections = [connection(*attack) for attack in attacks]

    def step():
        for one in connections:
            next(one)

    def run():
        while not stop.wait(0.01):  # the servers share the machine
            step()

    step()
    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
        for one in connections:
            one.close()


def _pipeline(port, request, connections, reads):
    batch, scratch = memoryview(request * (1 + 32768 // len(request))), bytearray(1 << 20)
    links, offsets = selectors.DefaultSelector(), {}
    for _ in range(connections):
        link = Link(port, 40_000).socket
        link.setblocking(False)
        offsets[link] = 0
        links.register(link, selectors.EVENT_WRITE | selectors.EVENT_READ * reads)
    while offsets:
        for key, events in links.select():
            link = key.fileobj
            try:
                if events & selectors.EVENT_READ and not link.recv_into(scratch):
                    raise ConnectionResetError
                if events & selectors.EVENT_WRITE:
                    offsets[link] = (offsets[link] + link.send(batch[offsets[link]:])) % len(batch)
            except ConnectionError:
                links.unregister(link)
                del offsets[link]
        time.sleep(0.002)  # the servers share the machine


@contextlib.contextmanager
def zookeeper_flood(port, kind, body, connections, reads=True):
    """Repeats one request without waiting for responses."""
    request = data(struct.pack(">ii", 1, kind) + body)
    with _running(sys.executable, "-B", __file__, str(port), request.hex(), str(connections), str(int(reads))):
        yield


if __name__ == "__main__":
    _pipeline(int(sys.argv[1]), bytes.fromhex(sys.argv[2]), int(sys.argv[3]), int(sys.argv[4]))
