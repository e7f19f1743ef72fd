"""`quorate usage` on each service, with the caller's rights, and the prefix that `quorate doctor` names for NOSPACE."""

import contextlib
import json
import subprocess

import grpc
import pytest

from etcd_client import Client, pb
from processes import BINARY, Cluster, wait_until
from ranges import RangeCluster, RawAndTxnNode
from raw_client import RawClient, TxnClient, encode
from test_auth import PASSWORD, add_user, enable, login, permit
from zookeeper_tree import Tree

FOR_EVERY_PROTOCOL = False


def run(cluster, *words):
    return subprocess.run([BINARY, *words, f"--endpoints={cluster.endpoints}"], capture_output=True, text=True, timeout=120)


def usage(cluster, service, *words):
    """The rows by name. The total has the name ""."""
    done = run(cluster, "usage", "--json", f"--service={service}", *words)
    assert done.returncode == 0, done.stderr
    [report] = json.loads(done.stdout)["services"]
    return {"": report["total"], **{row.get("key") or row["prefix"]: row for row in report["rows"]}}


def put_many(client, prefix, count, size):
    for first in range(0, count, 100):
        puts = [pb.PutRequest(key=prefix + b"%d" % i, value=bytes(size)) for i in range(first, min(count, first + 100))]
        client.txn(pb.TxnRequest(success=[pb.RequestOp(request_put=put) for put in puts]), timeout=60)


def test_the_keys_of_etcd_add_up_to_what_the_quota_counts(tmp_path):
    with Cluster(tmp_path, 1) as cluster:
        [node] = cluster.start().nodes
        client = Client(node.endpoint)
        assert not any(usage(cluster, "etcd")[""].values())
        empty_bytes = client.status().dbSizeInUse
        put_many(client, b"/app/old/", 2000, 100)
        put_many(client, b"/app/gone/", 300, 100)
        client.delete(b"/app/gone/", range_end=b"/app/gone0")
        node.stop()
        cluster.start()
        client = Client(node.endpoint)
        put_many(client, b"\xff\x1b:", 50, 1000)
        for _ in range(600):  # more versions than one slice counts
            revision = client.put(b"/app/hot", bytes(100)).header.revision

        rows = usage(cluster, "etcd")
        assert rows[""]["live_bytes"] + rows[""]["history_bytes"] == client.status().dbSizeInUse - empty_bytes
        assert {name: (row["keys"], row["old_versions"]) for name, row in rows.items()} == {
            "": (2051, 1199), "/app/": (2001, 1199), "/app/old/": (2000, 0), "/app/gone/": (0, 600), "/app/hot": (1, 599), r"\xff\x1b:": (50, 0)}
        assert rows["/app/old/"]["recent_bytes"] == 0
        assert list(usage(cluster, "etcd", "--sort=recent", "--limit=3")) == ["", "/app/", "/app/hot", r"\xff\x1b:"]
        assert usage(cluster, "etcd", r"\xff")[""]["keys"] == 50
        assert usage(cluster, "etcd", "/app/old/19")[""]["keys"] == 111
        assert "the largest part is /app/hot" in run(cluster, "usage", "/app/").stdout

        client.compact(revision, physical=True)
        assert usage(cluster, "etcd")[""]["history_bytes"] == 0
        for words, error in ((["a\\b"], "backslash"), (["k" * 2000], "the limit is 1024"), (["--service=ranges"], "runs this service")):
            done = run(cluster, "usage", *words)
            assert done.returncode == 1 and error in done.stderr, done


def test_a_user_learns_nothing_of_keys_that_it_may_not_read(tmp_path):
    with RangeCluster(tmp_path, 1, ["--bcrypt-cost=4"]) as cluster:
        root = enable(cluster.start())
        for prefix in (b"/a-secret/", b"/mine/", b"/private/", b"/z-secret/"):
            put_many(root, prefix, 600, 10)
        add_user(root, "alice", "reader")
        add_user(root, "bob", "nothing")
        permit(root, "reader", b"/mine/", b"/mine0")
        permit(root, "reader", b"/private/7")

        assert run(cluster, "usage").returncode == 1
        assert usage(cluster, "etcd", f"--user=root:{PASSWORD}")[""]["keys"] == 2400
        assert usage(cluster, "etcd", f"--user=bob:{PASSWORD}")[""]["keys"] == 0
        alice = f"--user=alice:{PASSWORD}"
        assert {name: row["keys"] for name, row in usage(cluster, "etcd", alice).items()} == {"": 601, "/mine/": 600}
        assert usage(cluster, "etcd", alice, "/z-secret/")[""]["keys"] == 0
        done = run(cluster, "usage", alice)
        assert done.returncode == 0 and "this user may read" in done.stdout and "ranges is left out" in done.stderr, done

        with grpc.insecure_channel(cluster.endpoints) as channel:
            def inspect(name):
                metadata = login(cluster.endpoints, "alice").metadata
                return channel.unary_unary("/quorate.v1.Operator/Inspect")(encode([(1, name)]), timeout=60, metadata=metadata)

            assert b"/mine/" in inspect(b"usage/etcd") and b"secret" not in inspect(b"usage/etcd")
            assert b"permission denied" in inspect(b"usage/ranges")


def test_znodes_need_the_right_to_a_backup(tmp_path):
    (logins := tmp_path / "logins").write_text("backup:one\n")
    with Cluster(tmp_path / "c", 1) as cluster:
        tree = Tree(cluster, f"file:{logins}")
        cluster.start()
        with tree.client(timeout=40) as client:
            client.create("/queue")
            for created in [client.create_async("/queue/item-", bytes(1000), sequence=True) for _ in range(500)]:
                created.get(60)
            client.create("/large", bytes(300_000))
        operator = f"--zookeeper-login-file={logins}"
        rows = usage(cluster, "zookeeper", operator)
        assert (rows["/queue/"]["keys"], rows["/large"]["keys"]) == (500, 1)
        assert 500_000 < rows["/queue/"]["live_bytes"] == rows["/queue/"]["recent_bytes"] < 550_000
        assert usage(cluster, "zookeeper", operator, "/queue/item-00000001")[""]["keys"] == 100
        done = run(cluster, "usage", "--service=zookeeper")
        assert done.returncode == 1 and "permission denied" in done.stderr and not done.stdout, done


def test_ranges_are_counted_once_across_members_and_without_one(tmp_path):
    with RangeCluster(tmp_path, 4, node_type=RawAndTxnNode) as cluster:
        cluster.start()
        for key_space in ("raw", "txn"):
            cluster.split_at([b"a/1", b"a/2", b"a/5", b"b", b"c"], key_space=key_space)
        raw, txn = RawClient(cluster), TxnClient(cluster)
        for i in range(400):
            raw.put(b"a/%d" % (i + 100), bytes(95))
        raw.put(b"z", bytes(9999))
        for i in range(10):
            txn.put(b"a/%d" % i, bytes(997))
        for _ in range(300):  # more records than one slice counts
            txn.put(b"b/hot", bytes(1995))

        def check():
            rows = usage(cluster, "ranges")
            sizes = {name: (row["keys"], row["live_bytes"]) for name, row in rows.items()}
            assert sizes == {"": (401, 50_000), "a/": (400, 40_000), "z": (1, 10_000)}
            assert usage(cluster, "ranges", "a/2")[""]["keys"] == 100
            rows = usage(cluster, "transactions")
            assert (rows["a/"]["keys"], rows["a/"]["live_bytes"]) == (10, 10_000)
            assert (rows["b/hot"]["old_versions"], rows["b/hot"]["history_bytes"], rows["b/hot"]["recent_bytes"]) == (299, 598_000, 600_000)
            assert usage(cluster, "transactions", "a/")[""]["keys"] == 10

        check()
        assert usage(cluster, "ranges")[""]["recent_bytes"] > 0
        next(node for node in cluster.nodes if not node.is_leader()).kill()
        check()


@pytest.mark.parametrize(("key_of", "expected"), [
    (lambda _: b"/app/leader", ["the key /app/leader takes", "old versions that a compaction removes"]),
    (lambda i: b"/app/blobs/%d" % i, ["the prefix /app/blobs/ takes", "live keys that a compaction keeps"]),
    (lambda i: b"/app/blobs/%d" % i if i % 4 else b"/lock", ["the prefix /app/blobs/ takes", "the key /lock has"]),
], ids=["overwritten", "many", "both"])
def test_doctor_names_what_has_filled_the_quota(tmp_path, key_of, expected):
    with Cluster(tmp_path, 1, ["--quota-backend-bytes=300000"]) as cluster:
        client = Client(cluster.start().endpoints)
        put_many(client, b"/app/config/", 500, 100)
        with contextlib.suppress(grpc.RpcError):
            for i in range(1000):
                client.put(key_of(i), bytes(2000))
        said = wait_until(lambda: "NOSPACE" in (text := run(cluster, "doctor").stdout) and text, "the alarm")
        assert all(part in " ".join(said.split()) for part in expected), said
        assert "room again" not in said
        bundle = run(cluster, "doctor", "--bundle", "-").stdout
        assert "alarm_no_space" in bundle and "/app/" not in bundle and "/lock" not in bundle

        client.compact(client.delete(b"/", range_end=b"0").header.revision, physical=True)
        said = wait_until(lambda: "there is room again" in (text := run(cluster, "doctor").stdout) and text, "only the alarm is left")
        assert "takes" not in said
