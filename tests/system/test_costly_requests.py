"""Legal requests that cost far more than their size. A member with little memory answers each, and stays within that memory."""

import contextlib
import os
import pathlib
import re
import resource
import signal
import socket
import struct
import subprocess
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest

from etcd_client import Client, pb
from floods import grpc_call, sent
from large_work import put_many
from processes import BINARY, Cluster, Node, wait_until
from zookeeper_tree import Tree
from zookeeper_wire import OPEN_ACL, Link, acl, data, text, transaction

FOR_EVERY_PROTOCOL = False

MEMORY = 512 << 20
SMALL = {"key": b"k", "range_end": b"l"}  # 20,000 keys
LARGE = {"key": b"v", "range_end": b"w"}  # 80 values of 1 MB
ALL_EXIST = pb.Compare(target="MOD", result="GREATER", mod_revision=0, **SMALL)
MARK = pb.RequestOp(request_put=pb.PutRequest(key=b"mark"))
IS_SANITIZED = b"san_init" in BINARY.read_bytes()


def started(cluster):
    cluster.start()
    wait_until(lambda: all(node.cluster_version() >= 4 for node in cluster.nodes), "a cluster version with budgets")
    return cluster


def connect(tree):
    wait_until(lambda: "Mode: " in tree.ask(0, "srvr"), "a server that accepts sessions")
    return Link(tree.ports[0], 40_000)


def assert_within_memory(node):
    peak = 1024 * int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[1])
    print(f"{node.name}: peak of {peak >> 20} MiB")
    assert peak < MEMORY or IS_SANITIZED


def nested(*counts, **fields):
    operations = [pb.RequestOp(request_txn=pb.TxnRequest(**fields))] * counts[-1]
    return nested(*counts[:-1], success=operations) if counts[:-1] else operations


def read(**fields):
    return pb.RequestOp(request_range=pb.RangeRequest(**fields))


def rewrite(count, **fields):
    return [pb.RequestOp(request_put=pb.PutRequest(key=b"v%02d" % i, **fields)) for i in range(count)]


def error_of(client, operations):
    try:
        client.txn(pb.TxnRequest(success=operations), timeout=120)
    except grpc.RpcError as error:
        return error.details()
    return ""


@pytest.fixture(scope="module")
def filled(tmp_path_factory):
    flags = [f"--memory-limit-bytes={MEMORY}", f"--max-client-memory-bytes={MEMORY // 4}", "--max-command-work=2000000",
             "--election-timeout=30000"]  # also raises the request timeout
    with Cluster(tmp_path_factory.mktemp("costly") / "cluster", 1, flags) as cluster:
        node = started(cluster).nodes[0]
        client = Client(node.endpoint)
        put_many(client, [b"k%05d" % i for i in range(20_000)], b"x")
        for i in range(80):
            client.put(b"v%02d" % i, bytes(1_000_000))
        client.put(b"long" + bytes(1_000_000), b"")
        yield node, client


DROPPED, TOO_LARGE = "the write has taken effect", "needs more memory"
#: The operations, their error beside a put, and their error alone (None: not tried).
SHAPES = {
    "compares": (nested(39, 40, compare=[ALL_EXIST] * 48), "--max-command-work", None),
    "few compares": (nested(4, compare=[ALL_EXIST] * 48), "--max-command-work", ""),
    "value compares": (nested(40, 40, compare=[pb.Compare(target="VALUE", result="NOT_EQUAL", **LARGE)]), "--max-command-work", None),
    "copies": (rewrite(80, ignore_value=True), "--max-command-bytes", None),
    "values": (nested(60, success=[read(key=b"v00")] * 42), DROPPED, "larger than 2147483647"),
    "long keys": (nested(60, success=[read(key=b"long", range_end=b"m", keys_only=True)] * 42), DROPPED, "larger than 2147483647"),
    "many lists": (nested(40, success=[read(**SMALL)] * 42), DROPPED, TOO_LARGE),
    "many sorts": (nested(40, success=[read(limit=1, sort_order="DESCEND", sort_target="MOD", **SMALL)] * 42), DROPPED, None),
    "sort by value": ([read(limit=1, sort_order="DESCEND", sort_target="VALUE", **LARGE)], DROPPED, TOO_LARGE),
}


@pytest.mark.parametrize("shape", SHAPES)
def test_costly_transactions(filled, shape):
    node, client = filled
    operations, as_write, as_read = SHAPES[shape]
    revision = client.put(b"mark", b"").header.revision
    assert as_write in error_of(client, [*operations, MARK])
    assert client.range(b"mark").kvs[0].mod_revision == revision + (as_write == DROPPED)
    if as_read is not None:
        error = error_of(client, operations)
        assert as_read in error if as_read else not error
    assert_within_memory(node)


def test_a_deletion_returns_more_than_fits_into_memory(filled):
    node, client = filled
    for i in range(70):
        client.put(b"d%02d" % i, bytes(1_000_000))
    assert len(client.delete(b"d", range_end=b"e", prev_kv=True, timeout=60).prev_kvs) == 70
    assert client.range(b"d", range_end=b"e", count_only=True).count == 0
    assert_within_memory(node)


def test_concurrent_copies_stop_at_the_quota(tmp_path):
    with Cluster(tmp_path / "cluster", 3, [f"--memory-limit-bytes={MEMORY}", "--quota-backend-bytes=40000000"]) as cluster:
        clients = [Client(node.endpoint) for node in started(cluster).nodes]
        for i in range(5):
            clients[0].put(b"v%02d" % i, os.urandom(1_000_000))
        with ThreadPoolExecutor(100) as pool:
            errors = list(pool.map(lambda i: error_of(clients[i % 3], rewrite(5, ignore_value=True)), range(100)))
        assert "etcdserver: mvcc: database space exceeded" in errors
        assert 1 < clients[0].range(b"v00").kvs[0].version <= 8
        for node in cluster.nodes:
            assert_within_memory(node)


def test_znodes_share_a_long_acl(tmp_path):
    with Cluster(tmp_path / "cluster", 1, [f"--memory-limit-bytes={MEMORY}"]) as cluster:
        tree = Tree(cluster)
        node = started(cluster).nodes[0]

        def log_in():
            link = connect(tree)
            link.ask(100, bytes(4) + text("digest") + data(b"u" * 970 + b":password"), "")
            return link

        link = log_in()
        paths = [text(f"/{i:x}") for i in range(12_000)]
        rest = data(b"") + acl([(bits, "auth", "") for bits in range(1, 32)]) + bytes(4)
        for begin in range(0, len(paths), 500):
            link.ask(*transaction(14, [(1, path + rest, "") for path in paths[begin:begin + 500]])[:2], "")
        link.ask(*transaction(14, [(5, path + data(b"x") + bytes(4), "") for path in paths])[:2], "")
        link.ask(3, paths[0] + b"\0", "")
        assert_within_memory(node)
        node.stop()
        subprocess.run([BINARY, "export", "zookeeper", node.data_dir, "--to", tmp_path / "export"], check=True)
        cluster.start()
        link = log_in()
        assert link.ask(4, paths[-1] + b"\0", "b")[3] == [b"x"]
        assert len(link.ask(6, paths[-1], "a")[3][0]) == 31
        assert_within_memory(node)


def test_only_the_multi_read_of_clickhouse_may_exceed_jute_maxbuffer(tmp_path):
    with Cluster(tmp_path / "cluster", 1) as cluster:
        tree = Tree(cluster)
        node = cluster.start().nodes[0]
        link = connect(tree)
        path = text("/" + "p" * 33)
        link.ask(1, path + data(b"value") + acl(OPEN_ACL) + bytes(4), "")
        link.ask(4, text("/keeper/feature_flags") + b"\0", "")
        assert link.ask(*transaction(22, [(4, path + b"\0", "")] * 50_000)[:2], "")[4].count(b"value") == 50_000
        link.send(struct.pack(">ii", 9, 5) + path + data(bytes(2 << 20)) + bytes(4))
        wait_until(lambda: "a request is too long" in node.log(), "the refusal of a long write")


class NodeWithFewDescriptors(Node):
    def arguments(self):
        return ["prlimit", "--nofile=128:256", *super().arguments()]


def test_idle_connections_leave_descriptors_for_storage(tmp_path):
    with Cluster(tmp_path / "cluster", 1, ["--log-segment-bytes=8388608"], node_type=NodeWithFewDescriptors) as cluster, \
            contextlib.ExitStack() as links:
        node = cluster.start().nodes[0]
        client = Client(node.endpoint)
        client.put(b"key", b"")
        for _ in range(280):
            links.enter_context(sent(node.client_port, grpc_call("", b"", True, count=0)))
        for _ in range(80):
            links.enter_context(socket.create_connection(("127.0.0.1", node.peer_port)))
        for _ in range(50):
            client.put(b"key", os.urandom(1_000_000))
        assert resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE) == (256, 256)
        links.close()
        cluster.wait_healthy()


@pytest.mark.skipif(IS_SANITIZED, reason="the sanitizer reports crashes")
def test_a_crash_logs_a_stack_trace(tmp_path):
    with Cluster(tmp_path / "cluster", 1) as cluster:
        node = cluster.start().nodes[0]
        resource.prlimit(node.process.pid, resource.RLIMIT_CORE, (0, 0))
        node.process.send_signal(signal.SIGSEGV)
        assert node.process.wait(60) == -signal.SIGSEGV
        assert re.search(r"crashed with signal 11.*stack trace:\n(.*\[0x\w+\]\n){3}", node.log())
