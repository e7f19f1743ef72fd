"""ZooKeeper's and TiKV's clients wait for memory, and keep their connections."""

import concurrent.futures
import struct

import grpc
import pytest

from ranges import RangeCluster
from raw_client import decode
from test_client_memory import NodeWithTree, cut_offs
from test_tikv_port import call, context_of, field
from zookeeper_wire import OPEN_ACL, Link, acl, data, text, transaction

FOR_EVERY_PROTOCOL = False

CLIENTS = 20
VALUE = bytes(1_000_000)
ANY_VERSION = struct.pack(">i", -1)
QUOTA_EXCEEDED = -125


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with RangeCluster(tmp_path_factory.mktemp("pressure") / "cluster", 1, [f"--max-client-memory-bytes={8 << 20}"],
                      node_type=NodeWithTree) as made:
        yield made.start()


def at_once(cluster, client):
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(client, range(CLIENTS)))
    assert cut_offs(cluster.nodes[0]) == 0


def session(cluster):
    return Link(cluster.nodes[0].tree_port, 40_000)


def creation(path, value=b"", mode=0):
    return 1, text(path) + data(value) + acl(OPEN_ACL) + struct.pack(">i", mode), ""


def test_sessions_set_get_and_list_at_once(cluster):
    first = session(cluster)
    first.ask(*creation("/large", VALUE))
    for number in range(30):
        first.ask(*creation(f"/large/{number}" + "n" * 100_000))
    links = [session(cluster) for _ in range(CLIENTS)]

    def client(number):
        assert links[number].ask(5, text("/large") + data(VALUE) + ANY_VERSION, "")[2] == 0
        assert links[number].ask(4, text("/large") + b"\0", "b")[3] == [VALUE]
        assert links[number].ask(8, text("/large") + b"\0", "i")[3] == [30]
        links[number].close()

    at_once(cluster, client)


def test_tikv_clients_put_get_and_scan_at_once(cluster):
    node, context = cluster.nodes[0], context_of(cluster.ranges()[0])
    for key in (b"a", b"b", b"c"):
        call(node, "RawPut", context + field(2, key) + field(3, VALUE))
    commands = [field(15, context + field(2, b"a") + field(3, VALUE)), field(13, context + field(2, b"a")),
                field(19, context + field(2, b"a") + field(3, 10))]

    def client(_):
        options = [("grpc.max_receive_message_length", -1), ("grpc.use_local_subchannel_pool", 1)]
        with grpc.insecure_channel(node.tikv_address, options) as channel:
            batches = (field(1, command) + field(2, number) for number, command in enumerate(commands))
            stream = channel.stream_stream("/tikvpb.Tikv/BatchCommands")(batches, timeout=100)
            put, get, scan = sorted(len(response) for batch in stream for response in decode(batch)[1])
        assert (put, get // len(VALUE), scan // len(VALUE)) == (2, 1, 3)

    at_once(cluster, client)


def test_a_watch_that_does_not_fit_is_refused(cluster):
    link = session(cluster)
    errors = [link.ask(3, text(f"/{number}" + "w" * 100_000) + b"\1", "")[2] for number in range(100)]
    assert 40 < errors.index(QUOTA_EXCEEDED) < 64
    assert session(cluster).ask(3, text("/") + b"\1", "")[2] == 0, "a modest client still gets one"
    assert "no memory for further ZooKeeper watches" in cluster.nodes[0].log()
    link.close()


def test_a_full_tree_accepts_writes_that_add_nothing(tmp_path):
    with RangeCluster(tmp_path / "cluster", 1, [f"--memory-limit-bytes={32 << 20}"], node_type=NodeWithTree) as small:
        link = session(small.start())
        value = bytes(100_000)
        assert any(link.ask(*creation(f"/{number}", value))[2] == QUOTA_EXCEEDED for number in range(400))
        assert link.ask(5, text("/0") + data(value) + ANY_VERSION, "")[2] == 0
        assert link.ask(5, text("/0") + data(value + b"x") + ANY_VERSION, "")[2] == QUOTA_EXCEEDED
        assert link.ask(5, text("/0") + data(b"") + ANY_VERSION, "")[2] == 0
        assert link.ask(*transaction(14, [(2, text("/1") + ANY_VERSION, ""), creation("/new", b"x")])[:2], "")[2] == 0
        assert link.ask(4, text("/new") + b"\0", "b")[3] == [b"x"]
