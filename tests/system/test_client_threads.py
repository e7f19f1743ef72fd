"""Client threads behave like the loop alone when the loop stands still, and when a client closes its side at once."""

import contextlib
import ctypes
import os
import select
import socket
import ssl
import struct
import subprocess
import time

import pytest

from certificates import Authority
from processes import BINARY, CALL_SECONDS, Cluster, free_ports
from zookeeper_wire import Link

FOR_EVERY_PROTOCOL = False
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
ZOOKEEPER_PING = struct.pack(">ii", -2, 11)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("threads")
    authority = Authority(folder)
    authority.issue("server", "server")
    plain, secure = free_ports(2)
    flags = [f"--zookeeper-listen=127.0.0.1:{plain}", f"--zookeeper-secure-listen=127.0.0.1:{secure}", "--zookeeper-4lw-whitelist=ruok",
             f"--cert-file={authority.path('server')}", f"--key-file={authority.path('server-key')}"]
    with Cluster(folder / "cluster", 1, flags, environment={"ETCD_CLIENT_THREADS": "2"}) as cluster:
        started = cluster.start().nodes[0]
        started.tree_port, started.secure_port = plain, secure
        yield started


@contextlib.contextmanager
def stopped_loop(node):
    """Stops only the first thread of the process."""
    ptrace = ctypes.CDLL(None).ptrace
    if ptrace(PTRACE_SEIZE, node.process.pid, None, None) != 0:
        pytest.skip("ptrace is not allowed")
    ptrace(PTRACE_INTERRUPT, node.process.pid, None, None)
    os.waitpid(node.process.pid, 0)
    try:
        yield
    finally:
        ptrace(PTRACE_DETACH, node.process.pid, None, None)


def read_all(link):
    return b"".join(iter(lambda: link.recv(65536), b""))


def test_sessions_that_ping_survive_a_stall_of_the_loop(node):
    links = [Link(node.tree_port, timeout_ms=10_000) for _ in range(20)]
    with stopped_loop(node):
        for link in 5 * links:
            link.send(ZOOKEEPER_PING)
            time.sleep(0.125)
    for link in links:
        link.send(ZOOKEEPER_PING)
        assert [struct.unpack(">iqi", link.receive())[2] for _ in range(6)] == 6 * [0]


def test_a_loop_that_hangs_silences_livez_and_pings(node):
    def frame(kind, flags, payload):
        return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + bytes(4) + payload

    def is_answered(number):
        payload = number.to_bytes(8, "big")
        link.sendall(frame(6, 0, payload))
        received = b""
        with contextlib.suppress(TimeoutError):
            while frame(6, 1, payload) not in received and (more := link.recv(65536)):
                received += more
        return frame(6, 1, payload) in received

    address = ("127.0.0.1", node.client_port)
    with socket.create_connection(address, timeout=CALL_SECONDS) as probe, socket.create_connection(address, timeout=CALL_SECONDS) as link:
        link.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, b""))
        assert link.recv(65536)
        with stopped_loop(node):
            probe.sendall(b"GET /livez HTTP/1.0\r\n\r\n")
            link.sendall(frame(6, 0, bytes(8)))  # the thread may answer this one, and then notices
            assert select.select([probe], [], [], 2)[0] == []
            link.settimeout(0.5)
            assert not is_answered(1)
        assert b" 200 " in read_all(probe)


def test_a_word_is_answered_after_a_half_close(node):
    for _ in range(10):
        with socket.create_connection(("127.0.0.1", node.tree_port), timeout=CALL_SECONDS) as link:
            link.sendall(b"ruok")
            link.shutdown(socket.SHUT_WR)
            assert read_all(link) == b"imok"


def test_a_word_is_answered_if_close_notify_is_in_the_same_packet(node):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    session = context.wrap_bio(incoming, outgoing)
    with socket.create_connection(("127.0.0.1", node.secure_port), timeout=CALL_SECONDS) as link:
        while session.version() is None:
            try:
                session.do_handshake()
            except ssl.SSLWantReadError:
                link.sendall(outgoing.read())
                incoming.write(link.recv(65536))
        session.write(b"ruok")
        with contextlib.suppress(ssl.SSLWantReadError):
            session.unwrap()
        link.sendall(outgoing.read())
        incoming.write(read_all(link))
    assert session.read() == b"imok"


def test_a_bad_number_of_threads_is_refused(tmp_path):
    ended = subprocess.run([BINARY, "serve", f"--data-dir={tmp_path}/data", "--client-threads=65"], capture_output=True, text=True)
    assert ended.returncode != 0 and "client-threads" in ended.stderr and "from 0 to 64" in ended.stderr
