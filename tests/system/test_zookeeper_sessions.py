"""Only a ZooKeeper client keeps its session alive, and it gets only the responses that it has asked for."""

import contextlib
import socket
import ssl
import struct
import time

import pytest

from certificates import Authority
from processes import CALL_SECONDS, Cluster, free_ports, wait_until
from test_back_pressure import creation
from test_serving import TreeNode
from zookeeper_wire import Link, data, text

FOR_EVERY_PROTOCOL = False

EPHEMERAL = 1
PING = data(struct.pack(">ii", -2, 11))
TIMEOUT_MS = 4000


def reads(path, count):
    return data(struct.pack(">ii", 1, 4) + text(path) + b"\0") * count


def exists(link, path):
    return link.ask(3, text(path) + b"\0", "")[2] == 0


def fill_window(link, requests):
    """Sends until the kernels on both sides take no more."""
    link.socket.settimeout(0.2)
    with contextlib.suppress(socket.timeout):
        while True:
            link.socket.sendall(requests)
    link.socket.settimeout(CALL_SECONDS)


@pytest.mark.parametrize("threads", [0, 1])
@pytest.mark.parametrize("transport", ["plaintext", "tls"])
def test_frozen_clients_lose_their_locks_and_live_ones_keep_them(tmp_path, transport, threads):
    authority, (secure_port,) = Authority(tmp_path), free_ports(1)
    authority.issue("server", "server")
    flags = [f"--client-threads={threads}", f"--zookeeper-secure-listen=127.0.0.1:{secure_port}",
             f"--cert-file={authority.path('server')}", f"--key-file={authority.path('server-key')}"]
    tls = ssl.create_default_context(cafile=authority.path("ca")) if transport == "tls" else None
    with Cluster(tmp_path / "cluster", 1, flags, node_type=TreeNode) as cluster:
        port = cluster.start().nodes[0].port
        observer = Link(port, 40_000)
        observer.ask(*creation("/value", bytes(10_000)))

        def stalled(name, fills_window):
            link = Link(secure_port if tls else port, TIMEOUT_MS, tls)
            assert link.ask(*creation(name, mode=EPHEMERAL))[2] == 0
            link.socket.sendall(reads("/value", 4000))
            if fills_window:
                fill_window(link, reads("/value", 10_000))
            return link

        _frozen = [stalled("/frozen_flood", True), stalled("/frozen", False)]
        reading, pinging = stalled("/reading", True), stalled("/pinging", False)

        def step():
            time.sleep(0.2)
            pinging.socket.sendall(PING)
            for _ in range(10):
                reading.receive()
            return not exists(observer, "/frozen") and not exists(observer, "/frozen_flood")

        wait_until(step, "the sessions of the frozen clients expire")
        for _ in range(15):  # the live clients stalled a little later
            step()
        assert exists(observer, "/pinging") and exists(observer, "/reading")


def test_a_reader_among_stalled_clients_gets_its_own_responses_and_no_others(tmp_path):
    flags = [f"--max-client-memory-bytes={32 << 20}"]
    with Cluster(tmp_path / "cluster", 1, flags, node_type=TreeNode) as cluster, contextlib.ExitStack() as stack:
        node = cluster.start().nodes[0]
        writer = Link(node.port, 40_000)
        values = {"/a": b"a" * 5000, "/b": b"b" * 5000, "/large": bytes(1_000_000)}
        for path, value in values.items():
            assert writer.ask(*creation(path, value))[2] == 0
        stalled = [Link(node.port, 40_000) for _ in range(50)]
        reader = Link(node.port, 10_000)
        for link in stalled:
            stack.enter_context(link.socket).sendall(reads("/large", 30))

        def reads_all():
            for path, value in values.items():
                assert reader.ask(4, text(path) + b"\0", "b")[3] == [value]  # it also checks the xid
            return node.metric("quorate_client_memory_cut_offs_total")

        wait_until(reads_all, "the stalled clients lose their memory")
