"""Syncs that hang: on a follower, on the leader, and on all members. A stall lasts until the test ends it."""

import concurrent.futures
import contextlib
import os
import shutil
import subprocess
import time

import pytest

from etcd_client import Client
from processes import Cluster, is_traced, wait_until
from test_serving import TreeNode, serving
from zookeeper_servers import client

pytestmark = [pytest.mark.fixed_timeout, pytest.mark.skipif(shutil.which("strace") is None, reason="strace is not installed")]

#: More than a leader sends to a follower without an acknowledgement.
WRITES = 200
SYNCS = "etcd_disk_wal_fsync_duration_seconds_count"


@contextlib.contextmanager
def stalled(*nodes):
    """One tracer holds the syncs of all these nodes, so that their stalls begin and end together."""
    processes = [word for node in nodes for word in ("-p", str(node.process.pid))]
    words = ["strace", "-f", "-qqq", "-o", os.devnull, "-e", "trace=fdatasync,fsync", "-e", "inject=fdatasync,fsync:delay_enter=600s"]
    with subprocess.Popen([*words, *processes]) as tracer:
        try:
            wait_until(lambda: all(is_traced(node.process) for node in nodes), "strace has attached")
            yield
        finally:
            tracer.kill()  # the kernel then lets all held calls go on


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "c", node_type=TreeNode) as made:
        made.start()
        wait_until(lambda: all(serving(node) == [1, 1] for node in made.nodes), "all members serve")
        yield made


def write_and_read(store, tree):
    for number in range(WRITES):
        value = b"%d" % number
        store.put(b"key", value, timeout=60)
        assert store.range(b"key", timeout=60).kvs[0].value == value
        tree.set_async("/", value).get(timeout=60)
        assert tree.get_async("/").get(timeout=60)[0] == value


def term_of(cluster):
    return max(Client(node.endpoint).status(timeout=60).raftTerm for node in cluster.nodes)


def test_a_follower_serves_through_a_stall_of_its_disk(cluster):
    follower = next(node for node in cluster.nodes if node is not cluster.leader())
    store = Client(follower.endpoint)
    with client(follower, timeout=30) as tree:
        write_and_read(store, tree)
        with stalled(follower):
            syncs = follower.metric(SYNCS)
            write_and_read(store, tree)
            assert follower.metric(SYNCS) <= syncs + 1, "only a sync that had begun may end"
            assert serving(follower) == [1, 1]


def test_a_leader_whose_disk_stalls_gives_way_without_a_failed_write(cluster):
    leader = cluster.leader()
    store = Client(leader.endpoint)
    with client(leader, timeout=30) as tree, stalled(leader):
        wait_until(lambda: store.put(b"key", b"", timeout=60) and not leader.is_leader(), "another member leads")
        write_and_read(store, tree)


@pytest.mark.parametrize("seconds", [1.5, 3, 8])
def test_a_stall_of_all_disks_moves_no_leader(cluster, seconds):
    store = Client(cluster.leader().endpoint)
    store.put(b"key", b"", timeout=60)
    term = term_of(cluster)
    with concurrent.futures.ThreadPoolExecutor(max_workers=100) as pool, stalled(*cluster.nodes):
        for _ in range(int(4 * seconds)):
            pool.submit(store.put, b"key", b"")  # it may time out
            time.sleep(0.25)
    for _ in range(20):  # a transfer for a slow disk would begin in these seconds
        store.put(b"key", b"", timeout=60)
        time.sleep(0.25)
    assert term_of(cluster) == term
    assert not any("transferring leadership" in node.log() for node in cluster.nodes)
