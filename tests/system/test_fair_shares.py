"""A greedy client does not starve the others, and an operator finds it."""

import contextlib
import json
import queue
import socket
import subprocess
import threading

import grpc
import pytest

from etcd_client import Client, pb
from floods import frame, framed, grpc_call, grpc_flood, hung_grpc, sent
from processes import BINARY, CALL_SECONDS, Cluster, wait_until
from ranges import RangeCluster
from raw_client import RawClient
from test_client_memory import NodeWithTree
from test_costly_requests import connect
from zookeeper_tree import Tree
from zookeeper_wire import OPEN_ACL, Link, acl, data, text

FOR_EVERY_PROTOCOL = False

LIST = {"key": b"/list/", "range_end": b"/list0"}
QUOTA_EXCEEDED = -125


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    flags = [f"--max-client-memory-bytes={1 << 30}", "--warning-apply-duration=1us", "--zookeeper-backup-users=everyone"]
    with RangeCluster(tmp_path_factory.mktemp("fair") / "cluster", 1, flags, node_type=NodeWithTree) as cluster:
        client = Client(cluster.start().nodes[0].endpoint)
        for i in range(40):
            client.put(b"/list/%02d" % i, bytes(100_000))
        yield cluster.nodes[0]


def run(node, *words, program=BINARY):
    return subprocess.run([program, *words, f"--endpoints={node.endpoint}"], capture_output=True, text=True, timeout=60)


def discard_all(link):
    with contextlib.suppress(OSError):
        while link.recv(1 << 20):
            pass


def top_rows(node, *flags):
    tables = json.loads(run(node, "top", "-w", "json", "--limit=1000", *flags).stdout)
    return {(row["service"], row["name"]): row for row in tables["users"] + tables["prefixes"]}


@pytest.mark.parametrize("flood", [
    lambda port: hung_grpc(port, "/etcdserverpb.KV/Range", pb.RangeRequest(**LIST).SerializeToString(), 100, 256),
    lambda port: grpc_flood(port, "/etcdserverpb.KV/Put", pb.PutRequest(key=b"/flood/key").SerializeToString(), 100, 256),
], ids=["hung readers", "writers"])
def test_a_modest_client_is_served_beside_a_flood(node, flood):
    client = Client(node.endpoint)
    lease = client.lease_grant(300).ID
    with flood(node.client_port):
        wait_until(lambda: node.metric("quorate_client_queued_requests") > 5_000, "a backlog")
        for _ in range(5):
            client.put(b"modest", b"", timeout=CALL_SECONDS)
            assert client.lease_keep_alive(lease, timeout=CALL_SECONDS).TTL == 300
            assert len(client.range(**LIST, timeout=CALL_SECONDS).kvs) == 40
    wait_until(lambda: node.metric("quorate_client_queued_requests") == 0, "the end of the backlog")


def test_progress_requests_of_a_stream_with_many_watchers_do_not_block_the_node(node):
    """Each of them visits all watchers. The client reads its responses, so flow control does not stop it."""
    def send(count, **request):
        """At most half of the stream's window."""
        content = framed(pb.WatchRequest(**request).SerializeToString()) * count
        link.sendall(b"".join(frame(0, 0, 1, content[at:at + 16384]) for at in range(0, len(content), 16384)))

    def await_watchers(count):
        wait_until(lambda: node.metric("etcd_debugging_mvcc_watcher_total") == count, f"{count} watchers")

    client = Client(node.endpoint)
    with sent(node.client_port, grpc_call("/etcdserverpb.Watch/Watch", b"", False, window=1 << 30)) as link:
        threading.Thread(target=discard_all, args=[link], daemon=True).start()
        for batch in range(1, 11):
            send(10_000, create_request=pb.WatchCreateRequest(key=b"k"))
            await_watchers(batch * 10_000)
        send(17_000, progress_request=pb.WatchProgressRequest())
        for _ in range(10):
            before = node.cpu_seconds()
            client.put(b"modest", b"")
            assert node.cpu_seconds() - before < 5, "the put has waited for the progress requests"
        await_watchers(100_000)
        link.shutdown(socket.SHUT_RDWR)
    await_watchers(0)


def test_a_session_keeps_its_order_in_the_queue(node):
    link = Link(node.tree_port, 40_000)
    link.ask(1, text("/order") + data(b"") + acl(OPEN_ACL) + bytes(4), "")
    with grpc_flood(node.client_port, "/etcdserverpb.KV/Put", pb.PutRequest(key=b"/flood/key").SerializeToString(), 8, 256):
        assert set(link.set_at_once("/order", range(5000))) == {0}


def test_top_shows_each_service_to_those_who_may_back_it_up(node):
    client, link, raw = Client(node.endpoint), Link(node.tree_port, 40_000), RawClient(node.cluster)
    link.ask(100, bytes(4) + text("digest") + data(b"alice:secret"), "")
    requests = queue.SimpleQueue()
    watch = client.watch(iter(requests.get, None))
    for i in range(3):
        link.ask(3, text(f"/watched/znodes/{i}") + b"\1", "")
        requests.put(pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"/watched/keys/%d" % i)))
        next(watch)

    def rows_under_load():
        client.range(**LIST)
        raw.put(b"raw/key", bytes(100_000))
        rows = top_rows(node)
        return ("ranges", "raw/") in rows and ("etcd", "/list/") in rows and rows

    rows = wait_until(rows_under_load, "the load of both services")
    assert rows["etcd", "/list/"]["bytes_per_second"] >= 400_000
    for row in ("etcd", "/watched/keys/"), ("zookeeper", "/watched/znodes/"), ("zookeeper", "alice"):
        assert rows[row]["watches"] == 3
    assert "alice@127.0.0.1:" in run(node, "top", "--sort=watches").stdout
    requests.put(None)

    for words in "user add root:pw", "user grant-role root root", "user add guest:pw", "auth enable":
        assert run(node, *words.split(), program="etcdctl").returncode == 0
    assert {service for service, _ in top_rows(node, "--user=guest:pw")} <= {"zookeeper"}

    def is_named():
        run(node, "get", "--prefix", "/list/", "--user=root:pw", program="etcdctl")
        return ("etcd", "root") in top_rows(node, "--user=root:pw") and any(
            "root" in line and "size:400" in line for line in node.log().splitlines())

    wait_until(is_named, "the user, in `quorate top` and in the log of slow requests")


def test_watches_are_client_memory(tmp_path):
    with Cluster(tmp_path / "cluster", 1, [f"--max-client-memory-bytes={16 << 20}"]) as cluster:
        tree = Tree(cluster)
        client, requests = Client(cluster.start().nodes[0].endpoint), queue.SimpleQueue()
        watch = client.watch(iter(requests.get, None))
        for i in range(40):
            requests.put(pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"%d" % i + bytes(500_000))))
            response = next(watch)
        assert response.canceled and "--max-client-memory-bytes" in response.cancel_reason
        requests.put(None)
        link = connect(tree)
        assert any(link.ask(3, text(f"/{i}" + "x" * 500_000) + b"\1", "")[2] == QUOTA_EXCEEDED for i in range(40))


def test_data_that_would_exceed_the_memory_is_refused(tmp_path):
    with Cluster(tmp_path / "cluster", 1, [f"--memory-limit-bytes={32 << 20}"]) as cluster:
        tree = Tree(cluster)
        node = cluster.start().nodes[0]
        link, client = connect(tree), Client(node.endpoint)

        def create(i):
            return link.ask(1, text(f"/{i}") + data(bytes(1_000_000)) + acl(OPEN_ACL) + bytes(4), "")[2]

        def put(i):
            try:
                return client.put(b"k%02d" % i + bytes(1_000_000), b"")
            except grpc.RpcError as error:
                assert "database space exceeded" in error.details()

        assert 12 <= [create(i) for i in range(20)].index(QUOTA_EXCEEDED) <= 15
        wait_until(lambda: "share of the memory limit" in run(node, "doctor").stdout, "a finding")
        for i in range(20):
            link.ask(2, text(f"/{i}") + bytes(4), "")
        wait_until(lambda: put(0), "a write after the deletions")
        assert 12 <= [bool(put(i)) for i in range(20)].index(False) <= 15
        client.delete(b"k", range_end=b"l")
        client.compact(client.status().header.revision)
        client.compact(wait_until(lambda: put(0), "a write after the compaction").header.revision, physical=True)
        for i in range(5):
            wait_until(lambda: create(i) == 0, "a write after the second compaction")
