"""The space of deleted and expired data returns, also on full disks. QUORATE_FULL_SIZE=1 runs larger inputs with the default timing."""

import contextlib
import itertools
import json
import os
import shutil
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest

from etcd_client import Client, pb
from processes import Cluster, wait_until
from ranges import RangeCluster, RawAndTxnNode, TxnNode
from raw_client import DiskFull, RawClient, TxnClient, encode
from small_disks import small_disks
from test_costly_requests import assert_within_memory, connect, started
from test_lasting_faults import needs_root
from test_members import grow
from test_snapshot import DISCARDS
from zookeeper_tree import Tree
from zookeeper_wire import OPEN_ACL, acl, data, text

FOR_EVERY_PROTOCOL = False  # ranges always use Raft
FULL_SIZE = bool(os.environ.get("QUORATE_FULL_SIZE"))
TIMING = [] if FULL_SIZE else ["--election-timeout=500", "--heartbeat-interval=50"]
FLAGS = ["--range-max-bytes=1000000000", "--range-split-load=0", *TIMING]
PUT, DELETE, LOCK = 0, 1, 5


def engine_bytes(node):
    total = 0
    for path in (*node.data_dir.glob("engine/*.sst"), *node.data_dir.glob("engine/*.blob")):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_size
    return total


def defragment(node):
    Client(node.endpoint).call("Maintenance", "Defragment", pb.DefragmentRequest(), pb.DefragmentResponse, timeout=120)


def put_raw(client, keys, size, ttl=0):
    assert not client.send("RawBatchPut", keys[0], *((2, encode([(2, key), (3, os.urandom(size))])) for key in keys), (4, ttl))


def prewrite(client, keys, operation, size=0):
    mutations = ((2, encode([(1, operation), (2, key), (3, os.urandom(size))])) for key in keys)
    assert not client.send("KvPrewrite", keys[0], *mutations, (3, keys[0]), (4, start := client.timestamp()), (5, 600_000))
    return start


def commit(client, keys, start):
    assert not client.send("KvCommit", keys[0], (2, start), *((3, key) for key in keys), (4, client.timestamp()))


def batch(number, count=500):
    return [b"k%04d.%04d" % (number, i) for i in range(count)]


def test_deleted_space_returns_by_itself_even_after_a_restart(tmp_path):
    with RangeCluster(tmp_path / "c", 1, FLAGS if FULL_SIZE else [*FLAGS, "--election-timeout=150", "--heartbeat-interval=15"]) as cluster:
        client, node = RawClient(cluster.start()), cluster.nodes[0]
        for number in range(20):
            for part in range(10 if FULL_SIZE else 1):
                put_raw(client, batch(10 * number + part, 200), 10_000)
        defragment(node)
        before = engine_bytes(node)
        assert not client.send("RawDeleteRange", b"k", (2, b"k"), (3, b"k0190"))
        node.stop()
        cluster.start()
        wait_until(lambda: engine_bytes(node) < before / 10, "the space")
        assert len(client.everything()) == (2000 if FULL_SIZE else 200)


def test_defragment_frees_the_space_of_all_services(tmp_path):
    """The garbage is too small to be collected without the call."""
    with RangeCluster(tmp_path / "c", 1, FLAGS, node_type=RawAndTxnNode) as cluster:
        tree, node = Tree(cluster), cluster.nodes[0]
        raw, txn, etcd, link = RawClient(cluster.start()), TxnClient(cluster), Client(node.endpoint), connect(tree)
        raw.put(b"k", os.urandom(900_000))
        txn.put(b"k", os.urandom(900_000))
        etcd.put(b"k", os.urandom(900_000))
        link.ask(1, text("/k") + data(os.urandom(900_000)) + acl(OPEN_ACL) + bytes(4), "")
        wait_until(lambda: defragment(node) or engine_bytes(node) > 3_600_000, "all values are in files")
        raw.put(b"k", b"short")
        assert not txn.send("UnsafeDestroyRange", b"k", (2, b"k"), (3, b"l"))
        etcd.compact(etcd.delete(b"k").header.revision)
        link.ask(2, text("/k") + bytes(4), "")
        wait_until(lambda: defragment(node) or engine_bytes(node) < 500_000, "the space")


def test_large_values_go_to_blob_files_and_their_space_returns(tmp_path):
    with Cluster(tmp_path / "c", 1) as cluster:
        cluster.start()
        node = cluster.nodes[0]
        etcd, kept = Client(node.endpoint), os.urandom(10_000)

        def has_blob_files():  # they need the cluster version, which rises soon after the start
            etcd.put(b"deleted", os.urandom(900_000))
            etcd.put(b"kept", kept)
            defragment(node)
            return any(node.data_dir.glob("engine/*.blob"))

        wait_until(has_blob_files, "a blob file")
        etcd.compact(etcd.delete(b"deleted").header.revision)
        wait_until(lambda: defragment(node) or engine_bytes(node) < 100_000, "the space")
        node.kill()
        cluster.start()
        assert Client(node.endpoint).range(b"kept").kvs[0].value == kept


def test_similar_values_share_a_dictionary_also_on_a_new_member(tmp_path):
    common = os.urandom(4500) + bytes(5000)
    values = {b"k%03d" % number: common + os.urandom(500) for number in range(500)}
    with Cluster(tmp_path / "c", 1, ["--wal-retention=1s", "--snapshot-catchup-entries=10"]) as cluster:
        cluster.start()
        first = cluster.nodes[0]
        wait_until(lambda: first.cluster_version() >= 5, "a cluster version with dictionaries")
        etcd = Client(first.endpoint)
        for key, value in values.items():
            etcd.put(key, value)
        wait_until(lambda: first.metric(DISCARDS), "a new member needs a snapshot")
        assert grow(cluster, learner=True).metric('quorate_trace_total{trace_point="group.snapshot_installed"}')
        for node in cluster.nodes:
            defragment(node)  # converts the first values too, but only if the member has a dictionary
            wait_until(lambda: engine_bytes(node) < 1_000_000, "a fifth of the values' size")
            node.kill()
        cluster.start()
        for node in cluster.nodes:
            etcd = Client(node.endpoint)
            assert all(etcd.range(key).kvs[0].value == value for key, value in values.items())


@needs_root
def test_blob_files_are_reclaimed_on_a_full_disk(tmp_path):
    with small_disks(tmp_path, [64]) as disks, Cluster(tmp_path / "c", 1, TIMING, data_dirs=disks) as cluster:
        cluster.start()
        node = cluster.nodes[0]
        etcd = Client(node.endpoint)
        with pytest.raises(grpc.RpcError, match="space"):
            for written in itertools.count():
                etcd.put(b"%d.%d" % (written % 4, written), os.urandom(50_000))
        etcd.compact(etcd.delete(b"1", range_end=b"4").header.revision)  # each file keeps some values
        wait_until(lambda: engine_bytes(node) < written * 50_000 * 0.7, "the space")
        assert node.alive


def test_a_backlog_of_expired_keys_is_visible_and_is_erased_without_pauses(tmp_path):
    with RangeCluster(tmp_path / "c", 1, [*FLAGS, "--range-merge-after=1h"]) as cluster:
        client = RawClient(cluster.start())
        if FULL_SIZE:
            for number in range(30):
                put_raw(client, batch(number, 10_000), 10, ttl=5)
        else:  # one command lists a third of these keys
            put_raw(client, [key + bytes(7000) for key in batch(0, 900)], 1, ttl=2)

        def backlog():
            return cluster.nodes[0].metric('quorate_ranges_expiry_backlog_seconds{key_space="raw"}')

        wait_until(lambda: not client.everything() and backlog() == 0 and cluster.ranges()[0]["size_bytes"] == 0, "all keys are erased")
        keys = (b"%d" % number for number in itertools.count())  # while writes go on, a few keys wait for the periodic scan
        wait_until(lambda: client.put(next(keys), b"", ttl=1) or backlog() > 0, "the metric shows a backlog")


def fill_with_transactions(client, count):
    """Writes until the disks are full. Returns the keys of each transaction."""
    batches = []
    client.raises_if_full = True
    with pytest.raises(DiskFull):
        for number in itertools.count():
            keys = batch(number, count)
            commit(client, keys, prewrite(client, keys, PUT, 1000))
            batches.append(keys)
    return batches


def delete_with_transactions(client, batches):
    client.raises_if_full = False  # like client-go, it retries
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda keys: commit(client, keys, prewrite(client, keys, DELETE)), batches))


@needs_root
def test_transactions_delete_their_way_out_of_full_disks(tmp_path):
    megabytes, count = (200, 500) if FULL_SIZE else (32, 250)
    with small_disks(tmp_path, [megabytes] * 3) as disks, \
            RangeCluster(tmp_path / "c", 3, FLAGS, node_type=TxnNode, data_dirs=disks) as cluster:
        client = TxnClient(started(cluster))
        to_commit, to_roll_back = prewrite(client, [b"a"], PUT, 1000), prewrite(client, [b"b"], PUT, 1000)
        batches = fill_with_transactions(client, count)
        commit(client, [b"a"], to_commit)
        assert not client.send("KvBatchRollback", b"b", (2, to_roll_back), (3, b"b"))

        delete_with_transactions(client, batches)
        state = json.loads(cluster.range("gc", "--keep=0", "--wait=300", "-w", "json"))
        assert (state["gc_backlog_ranges"], state["standstill"]) == (0, ""), "the retention still applies"
        wait_until(lambda: all(shutil.disk_usage(disk).free > megabytes << 19 for disk in disks), "half of each disk is free")
        client.put(b"again", b"")
        assert set(client.everything()) == {b"a", b"again"}
        assert cluster.running == cluster.nodes


@needs_root
def test_a_member_catches_up_with_deletions_on_a_full_disk(tmp_path):
    """Each short entry makes the engine store 250 values again. No leader slows these entries down, because they are committed."""
    with small_disks(tmp_path, [32] * 3) as disks, \
            RangeCluster(tmp_path / "c", 3, FLAGS, node_type=TxnNode, data_dirs=disks) as cluster:
        client = TxnClient(started(cluster))
        batches = fill_with_transactions(client, 250)
        absent = cluster.nodes[2]
        absent.stop()
        delete_with_transactions(client, batches[:30])
        absent.start()

        cluster.nodes[0].stop()  # now no write succeeds until the member has taken all entries
        delete_with_transactions(client, batches[30:31])
        cluster.nodes[0].start()
        delete_with_transactions(client, batches[31:])
        cluster.range("gc", "--keep=0", "--wait=300")
        wait_until(lambda: all(shutil.disk_usage(disk).free > 16 << 20 for disk in disks), "half of each disk is free")
        assert cluster.running == cluster.nodes


def test_a_write_gets_the_budget_that_it_needs_up_to_the_flag(tmp_path):
    with RangeCluster(tmp_path / "c", 1, [*FLAGS, f"--memory-limit-bytes={512 << 20}"], node_type=TxnNode) as cluster:
        client = TxnClient(started(cluster))
        client.put(b"k", bytes(1_000_000))

        def lock(times):
            start = client.timestamp()
            return client.send("KvPessimisticLock", b"k", *[(2, encode([(1, LOCK), (2, b"k")]))] * times, (3, b"k"), (4, start), (6, start), (10, 1))

        assert b"--max-command-bytes" in lock(1000)[0]
        assert not lock(2)
        assert_within_memory(cluster.nodes[0])
