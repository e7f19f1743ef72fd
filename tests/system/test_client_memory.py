"""One limit for the requests and unread answers of all clients of a node. Clients wait for it, and only stalled ones are cut off."""

import base64
import concurrent.futures
import contextlib
import pathlib
import re
import struct

import pytest

from etcd_client import Client, pb
from floods import framed, grpc_call, hung_grpc, sent, stranger
from processes import CALL_SECONDS, free_ports, wait_until
from ranges import RangeCluster, RangeNode
from zookeeper_wire import OPEN_ACL, Link, acl, data, text

FOR_EVERY_PROTOCOL = False

LIMIT = 4 << 20
PART = 900_000
FIRST_WINDOW = 60_000  # an HTTP/2 client may send this much before the server has reserved its message
HOLDERS = 6  # each is within the limits of a connection; together they are above LIMIT


class NodeWithTree(RangeNode):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.tree_port = free_ports(1)[0]

    def arguments(self):
        return [*super().arguments(), f"--zookeeper-listen=127.0.0.1:{self.tree_port}"]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with RangeCluster(tmp_path_factory.mktemp("memory") / "cluster", 1, [f"--max-client-memory-bytes={LIMIT}"],
                      node_type=NodeWithTree) as cluster:
        yield cluster.start().nodes[0]


def incomplete_grpc(node):
    return sent(node.client_port, grpc_call("/etcdserverpb.KV/Put", struct.pack(">BI", 0, PART + 1) + bytes(FIRST_WINDOW), False))


def incomplete_tikv(node):
    return sent(node.tikv_port, grpc_call("/tikvpb.Tikv/RawPut", struct.pack(">BI", 0, PART + 1) + bytes(FIRST_WINDOW), False))


def unread_grpc(node):
    request = pb.RangeRequest(key=b"large").SerializeToString()
    return sent(node.client_port, grpc_call("/etcdserverpb.KV/Range", struct.pack(">BI", 0, len(request)) + request, True))


def incomplete_http(node):
    return sent(node.client_port, b"POST /v3/kv/put HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: %d\r\n\r\n" % (PART + 1) + bytes(PART))


def incomplete_websocket(node):
    return sent(node.client_port, b"GET /v3/watch HTTP/1.1\r\nHost: 127.0.0.1\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: " + base64.b64encode(bytes(16)) + b"\r\n\r\n" +
                b"\x81\xff" + struct.pack(">QI", PART + 1, 0) + bytes(PART))


def incomplete_zookeeper(node):
    link = Link(node.tree_port).socket
    with contextlib.suppress(ConnectionError):
        link.sendall(struct.pack(">i", PART + 1) + bytes(PART))
    return link


KINDS = [incomplete_grpc, incomplete_tikv, unread_grpc, incomplete_http, incomplete_websocket, incomplete_zookeeper]


def cut_offs(node):
    return node.metric("quorate_client_memory_cut_offs_total")


def await_release(node, links):
    for link in links:
        link.close()
    wait_until(lambda: node.metric("quorate_client_memory_bytes") < PART / 2, "the release of the memory")


@pytest.mark.parametrize("kind", KINDS)
def test_stalled_clients_make_way_and_a_small_client_stays(node, kind):
    small = Link(node.tree_port, 40_000)
    client = Client(node.endpoint)
    client.put(b"large", bytes(PART))
    before = cut_offs(node)
    links = [kind(node) for _ in range(4)]
    wait_until(lambda: client.put(b"large", bytes(PART), timeout=CALL_SECONDS) and cut_offs(node) > before, "a cut-off")
    assert small.ask(3, text("/") + b"\0", "")[2] == 0
    await_release(node, links)
    assert "--max-client-memory-bytes" in node.log()
    assert node.metric('quorate_client_connections_ended_total{reason="client_memory_limit"}') > 0


def test_a_burst_of_large_requests_waits(node):
    def put_and_get(number):
        key = b"burst/%d" % number
        client.put(key, bytes(PART), timeout=60)
        return len(client.range(key, timeout=60).kvs[0].value)

    before = cut_offs(node)
    client = Client(node.endpoint)
    with concurrent.futures.ThreadPoolExecutor(20) as pool:
        assert set(pool.map(put_and_get, range(40))) == {PART}
    assert cut_offs(node) == before


def test_a_client_of_zookeeper_that_reads_nothing_is_cut_off(node):
    Link(node.tree_port).ask(1, text("/large") + data(bytes(PART)) + acl(OPEN_ACL) + bytes(4), "b")
    before = cut_offs(node)
    links = [Link(node.tree_port, 40_000).socket for _ in range(2 * HOLDERS)]
    for link in links:
        link.sendall(data(struct.pack(">ii", 1, 4) + text("/large") + b"\0") * 30)
    wait_until(lambda: cut_offs(node) > before, "a cut-off")
    await_release(node, links)


@pytest.mark.parametrize("is_serializable", [False, True])
def test_responses_are_not_built_for_a_client_that_reads_nothing(node, is_serializable):
    def peak_bytes():
        return 1024 * int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[1])

    Client(node.endpoint).put(b"large", bytes(PART))
    before, peak_before = cut_offs(node), peak_bytes()
    request = pb.RangeRequest(key=b"large", serializable=is_serializable).SerializeToString()
    calls = grpc_call("/etcdserverpb.KV/Range", struct.pack(">BI", 0, len(request)) + request, True, count=250)
    links = [sent(node.client_port, calls) for _ in range(HOLDERS)]
    wait_until(lambda: cut_offs(node) > before, "a cut-off")
    await_release(node, links)
    assert peak_bytes() - peak_before < 250 * PART  # less than the responses of one connection


def test_a_small_read_passes_those_of_stalled_clients(tmp_path):
    with RangeCluster(tmp_path / "cluster", 1, [f"--max-client-memory-bytes={32 << 20}"]) as cluster:
        node = cluster.start().nodes[0]
        client = Client(node.endpoint)
        client.put(b"large", bytes(PART))
        client.put(b"small", bytes(5000))
        # Each connection fills the memory for responses, until it is cut off after some seconds.
        with hung_grpc(node.client_port, "/etcdserverpb.KV/Range", pb.RangeRequest(key=b"large").SerializeToString(), 30, 30):
            wait_until(lambda: node.metric("quorate_client_memory_waiters") > 0, "reads that wait for memory")
            for _ in range(5):
                assert len(client.range(b"small", timeout=CALL_SECONDS).kvs[0].value) == 5000
            assert len(client.put(b"small", b"", prev_kv=True, timeout=CALL_SECONDS).prev_kv.value) == 5000
            assert node.metric("quorate_client_memory_waiters") > 0


def test_the_watchers_of_several_addresses_give_way_to_a_modest_client(tmp_path):
    watchers = framed(pb.WatchRequest(create_request=pb.WatchCreateRequest(key=bytes(3000))).SerializeToString()) * 20
    streams = grpc_call("/etcdserverpb.Watch/Watch", watchers, False, count=10, window=1 << 30)
    with RangeCluster(tmp_path / "cluster", 1, [f"--max-client-memory-bytes={LIMIT}"]) as cluster, contextlib.ExitStack() as links:
        node = cluster.start().nodes[0]
        for host in range(2, 6):
            links.enter_context(stranger(node.client_port, f"127.0.0.{host}")).sendall(streams)
        wait_until(lambda: node.metric('quorate_resource_nearly_full{resource="client_memory"}'), "full memory")
        requests = [pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"k"))] * 20
        responses = Client(node.endpoint).watch(iter(requests))
        assert not any(next(responses).canceled for _ in requests)


def test_answered_requests_hold_nothing(node):
    before = cut_offs(node)
    client = Client(node.endpoint)
    for _ in range(2 * HOLDERS):
        client.put(b"large", bytes(PART))
        assert len(client.range(b"large").kvs[0].value) == PART
    await_release(node, [])
    assert cut_offs(node) == before
