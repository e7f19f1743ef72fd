"""A member that was away for a long time gets the state from the others in chunks. Meanwhile their logs stay bounded.

Real processes, real disks. The transfer is slow where something happens in the middle of it: the receiver or the sender is
killed, or the receiver's disk loses power.
"""

import hashlib
import re
import threading

import pytest

from etcd_client import Client, pb
from processes import CALL_SECONDS, Cluster, file_sizes, wait_until
from test_power_loss import power  # noqa: F401: a fixture

pytestmark = pytest.mark.fixed_timeout

FLAGS = ["--log-segment-bytes=8388608", "--snapshot-catchup-entries=200"]
PUTS_A_TXN = 100
VALUE_BYTES = 1000
#: Limit for segments of 8 MiB: four segments between two flushes of the engine, the tail, and spare files.
LOG_LIMIT = 96 << 20
DISCARDS = 'quorate_trace_total{trace_point="group.discards"}'


def write(endpoint, txns, prefix, in_flight=16):
    """`txns` transactions of a hundred new keys each, a few at a time."""
    client = Client(endpoint)
    call = client.channel.unary_unary("/etcdserverpb.KV/Txn", request_serializer=lambda m: m.SerializeToString(),
                                      response_deserializer=pb.TxnResponse.FromString)
    room = threading.Semaphore(in_flight)
    futures = []
    for i in range(txns):
        txn = pb.TxnRequest()
        for j in range(PUTS_A_TXN):
            put = txn.success.add().request_put
            put.key = f"{prefix}{i:06}/{j:03}".encode()
            put.value = f"{i}/{j} ".encode().ljust(VALUE_BYTES, b".")
        room.acquire()
        future = call.future(txn, timeout=CALL_SECONDS)
        future.add_done_callback(lambda _: room.release())
        futures.append(future)
    for future in futures:
        future.result()
    client.close()


def log_bytes(node):
    return sum(file_sizes(node.data_dir / "log").values())


def said(node, message):
    """How often the node has logged this message since its last start."""
    return node.log()[node.log_start:].count(message)


def wire_ratio(node):
    """The bytes that arrived for each byte of the last installed snapshot."""
    plain, wire = re.findall(r"snapshot installed.*\bbytes\W+(\d+).*wire_bytes\W+(\d+)", node.log())[-1]
    return int(wire) / int(plain)


def hash_of(client, revision):
    """Hash of every key and value at the revision, read from this node only."""
    digest = hashlib.sha256()
    key = b"\0"
    while True:
        page = client.range(key, range_end=b"\0", limit=5000, revision=revision, serializable=True, timeout=CALL_SECONDS)
        for kv in page.kvs:
            digest.update(kv.SerializeToString())
        if not page.more:
            return digest.hexdigest()
        key = page.kvs[-1].key + b"\0"


def wait_equal(cluster):
    """Waits until all members have the same revision, and checks that they have the same data."""
    clients = [Client(node.endpoint) for node in cluster.nodes]
    try:
        revision = max(client.status().header.revision for client in clients)
        wait_until(lambda: all(client.status().header.revision >= revision for client in clients),
                   f"every member at revision {revision}")
        hashes = {hash_of(client, revision) for client in clients}
        assert len(hashes) == 1, f"the members' data differs at revision {revision}: {hashes}"
        return revision
    finally:
        for client in clients:
            client.close()


def leave_behind(cluster, txns, prefix, away=None):
    """Stops `away` or a follower, and writes until the logs of the others no longer have what it needs."""
    leader = cluster.leader()
    away = away or next(node for node in cluster.nodes if node is not leader)
    away.kill()
    largest = 0
    for part in range(10):
        if part == 6:  # any later discard passes the end of the follower's log
            discards = {node: node.metric(DISCARDS) for node in cluster.nodes if node is not away}
        write(cluster.leader().endpoint, txns // 10, f"{prefix}{part}/")
        largest = max(largest, *(log_bytes(node) for node in cluster.nodes if node is not away))
    assert largest < LOG_LIMIT, f"a log took {largest >> 20} MiB while a member was away"
    wait_until(lambda: all(node.metric(DISCARDS) > count for node, count in discards.items()), "the logs are discarded")
    return away


# I-55, N-01, R-11, I-04: the member is more than 200,000 writes of 1 kB behind.
def test_logs_stay_bounded_and_the_member_comes_back(tmp_path):
    with Cluster(tmp_path / "cluster", extra_flags=FLAGS) as cluster:
        cluster.start()
        wait_until(lambda: all(node.cluster_version() >= 5 for node in cluster.nodes), "a cluster version with compression")
        away = leave_behind(cluster, 2100, "a/")
        away.start()
        wait_until(lambda: said(away, "snapshot installed"), f"a snapshot installed; {away.log()[-2000:]}")
        revision = wait_equal(cluster)
        assert revision > 2100
        assert wire_ratio(away) < 0.1
        assert any(said(node, "snapshot sent") for node in cluster.nodes if node is not away)
        # It now has its own copy: it can restart from it, and continues with the others.
        away.kill()
        away.start()
        cluster.wait_healthy()
        write(away.endpoint, 20, "after/")
        wait_equal(cluster)
        assert not said(away, "receiving a snapshot")


def test_a_client_of_all_members_does_not_notice_a_long_catch_up(tmp_path):
    """Like etcd's Go client, it sends to each connected member in turn, and repeats no write."""
    with Cluster(tmp_path / "cluster", extra_flags=[*FLAGS, "--snapshot-bytes-per-second=4000000"]) as cluster:
        cluster.start()
        away = leave_behind(cluster, 400, "a/")
        client = Client(f"ipv4:{cluster.endpoints}", options=[("grpc.lb_policy_name", "round_robin")])
        away.start()
        members = set()

        def all_have_served():
            members.add(client.put(b"k", b"v").header.member_id)
            return len(members) == 3
        wait_until(all_have_served, "the client uses the member again")
        assert said(away, "snapshot installed")


@pytest.mark.parametrize("victim", ["receiver", "sender"])  # N-05, F-P1
def test_killed_in_the_middle(tmp_path, victim):
    flags = [*FLAGS, "--snapshot-bytes-per-second=8000000"]
    with Cluster(tmp_path / "cluster", extra_flags=flags) as cluster:
        cluster.start()
        away = leave_behind(cluster, 400, "a/")
        away.start()
        for _ in range(3):
            wait_until(lambda: said(away, "receiving a snapshot"), f"a snapshot begun; {away.log()[-2000:]}")
            assert not said(away, "snapshot installed"), "the transfer was over before anything could happen"
            hit = away if victim == "receiver" else cluster.leader()
            hit.kill()
            if hit is not away:
                wait_until(lambda: said(away, "snapshot not installed") or said(away, "snapshot installed"),
                           f"the end of a transfer; {away.log()[-2000:]}")
            hit.start()
            if hit is not away:
                break
        wait_until(lambda: said(away, "snapshot installed"), f"a snapshot installed; {away.log()[-2000:]}")
        cluster.wait_healthy()
        wait_equal(cluster)


# F-D1: what was not synced is gone, in the middle of the transfer and right after it.
def test_the_receiver_loses_power(tmp_path, power):  # noqa: F811
    data_dirs = [domain.mount_point / "data" for domain in power]
    flags = [*FLAGS, "--snapshot-bytes-per-second=8000000"]
    with Cluster(tmp_path / "cluster", extra_flags=flags, data_dirs=data_dirs) as cluster:
        cluster.start()
        away = leave_behind(cluster, 400, "a/")
        domain = power[cluster.nodes.index(away)]
        for moment in ("receiving a snapshot", "snapshot installed"):
            away.start()
            wait_until(lambda: said(away, moment), f"'{moment}'; {away.log()[-2000:]}")
            domain.lose_power()
            away.kill()
            domain.unmount()
            domain.mount()
        away.start()
        cluster.wait_healthy()
        wait_equal(cluster)
        cluster.kill_all()


def write_large(endpoint, count):
    """Values of 1 MB, a few at a time."""
    client = Client(endpoint)
    call = client.channel.unary_unary("/etcdserverpb.KV/Put", request_serializer=lambda m: m.SerializeToString(),
                                      response_deserializer=pb.PutResponse.FromString)
    for _ in range(count // 10):
        futures = [call.future(pb.PutRequest(key=b"large%d" % i, value=b"." * 1_000_000), timeout=CALL_SECONDS) for i in range(10)]
        for future in futures:
            future.result()
    client.close()


# A restart needs no snapshot, although more was written meanwhile than is kept for members that are away for a long time.
def test_a_restart_under_large_writes_needs_no_snapshot(tmp_path):
    with Cluster(tmp_path / "cluster", extra_flags=["--log-segment-bytes=8388608"]) as cluster:
        cluster.start()
        leader = cluster.leader()
        away = next(node for node in cluster.nodes if node is not leader)
        away.kill()
        write_large(leader.endpoint, 150)
        away.start()
        cluster.wait_healthy()
        wait_equal(cluster)
        assert not said(away, "receiving a snapshot")
