"""Greedy clients. Each is a context manager, and sends as fast as the server allows, or never reads."""

import collections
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


def _header_block(method, path, headers):
    fields = [(":method", method), (":scheme", "http"), (":path", path), (":authority", "localhost"), *headers]
    return b"".join(b"\0%c%s%c%s" % (len(name), name.encode(), len(value), value.encode()) for name, value in fields)


def _preface(window):
    settings = frame(4, 0, 0, struct.pack(">HI", 4, window)) + frame(4, 1, 0)  # the server's windows apply once they are acknowledged
    settings += frame(8, 0, 0, struct.pack(">I", window)) if window else b""
    return b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + settings


def http2_requests(method, path, headers, content, ends, count, window):
    """They ignore the server's flow control."""
    head = _header_block(method, path, headers)

    def call(stream):
        body = b"".join(frame(0, 0, stream, content[at:at + 16384]) for at in range(0, len(content), 16384))
        return frame(1, 4, stream, head) + body + frame(0, 1, stream) * ends

    return _preface(window) + b"".join(call(2 * i + 1) for i in range(count))


class FixedSender:
    """The client's side of a connection in raw_flood(). This one sends `content`, whatever it receives."""

    def __init__(self, content, manner):
        self.output = memoryview(content)
        self.reads = manner != "unread"

    def on_sent(self, count):
        self.output = self.output[count:]

    def on_received(self, content):
        pass


class Http2Sender:
    """Sends a request for each of `bodies` at once, as far as flow control allows. If "unread", it gives no window for responses."""

    reads = True

    def __init__(self, method, path, headers, bodies, ends, manner):
        head = _header_block(method, path, headers)
        self.bodies = {2 * i + 1: memoryview(body) for i, body in enumerate(bodies)}
        self.ends = ends
        self.output = bytearray(_preface(0 if manner == "unread" else 1 << 30) + b"".join(frame(1, 4, stream, head) for stream in self.bodies))
        self.input = bytearray()
        self.first_window = 0  # of a stream; the server's settings give it
        self.credit = collections.Counter({0: 65535})  # window updates minus sent bytes. Stream 0 is the connection
        self.is_blocked = False

    def on_sent(self, count):
        del self.output[:count]
        if not self.output and not self.is_blocked:
            self._add_frames()
            self.is_blocked = not self.output

    def _add_frames(self):
        for stream, body in list(self.bodies.items()):
            size = min(len(body), 16384, self.credit[0], self.first_window + self.credit[stream])
            if size > 0 or not body:
                self.output += frame(0, self.ends and size == len(body), stream, body[:size])
                self.credit.subtract({0: size, stream: size})
                self.bodies[stream] = body[size:]
                if size == len(body):
                    del self.bodies[stream]

    def on_received(self, content):
        self.input += content
        while self.bodies and len(self.input) >= 9 and len(self.input) >= (end := 9 + int.from_bytes(self.input[:3], "big")):
            kind, flags, stream = struct.unpack_from(">BBI", self.input, 3)
            if kind == 3:
                self.bodies.pop(stream, None)
            elif kind == 4 and not flags:
                self.first_window = dict(struct.iter_unpack(">HI", self.input[9:end])).get(4, self.first_window or 65535)
            elif kind == 8:
                self.credit[stream] += int.from_bytes(self.input[9:end], "big")
            self.is_blocked &= kind not in (4, 8)
            del self.input[:end]
        if not self.bodies:
            self.input.clear()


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
    """`attacks`: a port, a function from the manner to a new sender, and a manner for each connection.

    A connection that the server closes is opened again.
    "pipelined" reads all responses, and begins again after a second. "unread" never reads. "slow" sends and reads a trickle.
    """
    stop = threading.Event()

    def connection(port, make_sender, manner):
        """Yields after each step."""
        step_bytes = 200 if manner == "slow" else 1 << 20
        while True:
            with contextlib.suppress(OSError), stranger(port, address) as link:
                link.setblocking(False)
                sender, end = make_sender(manner), time.monotonic() + 1
                while manner != "pipelined" or time.monotonic() < end:
                    with contextlib.suppress(BlockingIOError):
                        sender.on_sent(link.send(sender.output[:step_bytes]))
                    with contextlib.suppress(BlockingIOError):
                        if sender.reads:
                            if not (content := link.recv(step_bytes)):
                                break
                            sender.on_received(content)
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
