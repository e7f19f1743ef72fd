"""L-07, F-T1: jumps of the wall clock change only the times that clients see."""

import mmap
import pathlib
import struct
import subprocess
import time

import pytest

from etcd_client import Client, pb
from processes import Cluster, wait_until
from ranges import RangeCluster
from raw_client import RawClient
from zookeeper_tree import Tree

pytestmark = pytest.mark.fixed_timeout

CLOCK_SOURCE = pathlib.Path(__file__).resolve().parent / "nemesis" / "clock_step.c"
TEN_YEARS = 10 * 365 * 86400


class WallClock:
    """The wall clock of one node; the seconds by which it is wrong."""

    def __init__(self, path):
        path.write_bytes(bytes(8))
        with open(path, "r+b") as file:
            self.offset = mmap.mmap(file.fileno(), 8)

    def set(self, seconds):
        self.offset[:] = struct.pack("<q", seconds)


def clocks_of(cluster, folder):
    """{node: its clock}, for nodes that have not started yet."""
    library = folder / "clock_step.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-O2", "-o", library, CLOCK_SOURCE, "-ldl"], check=True)
    for node in cluster.nodes:
        node.environment = {"LD_PRELOAD": str(library), "QUORATE_TEST_CLOCK": str(folder / f"{node.name}.clock")}
    return {node: WallClock(folder / f"{node.name}.clock") for node in cluster.nodes}


@pytest.fixture
def clocks(tmp_path):
    """(running cluster, {node: its clock})"""
    with Cluster(tmp_path / "cluster") as cluster:
        made = clocks_of(cluster, tmp_path)
        yield cluster.start(), made


def time_to_live(client, lease):
    return client.call("Lease", "LeaseTimeToLive", pb.LeaseTimeToLiveRequest(ID=lease), pb.LeaseTimeToLiveResponse).TTL


def test_a_jump_of_the_wall_clock_has_no_influence(clocks):
    cluster, clock_of = clocks
    leader = cluster.leader()
    follower = next(node for node in cluster.nodes if node is not leader)
    client = Client(leader.endpoint)
    term = client.status().raftTerm
    granted = time.monotonic()  # not after the response: the lease begins before it
    client.lease_grant(3600, lease=3600)
    client.lease_grant(12, lease=12)
    client.put(b"long", b"1", lease=3600)
    client.put(b"short", b"1", lease=12)
    for node, seconds in ((leader, TEN_YEARS), (follower, -TEN_YEARS), (leader, -TEN_YEARS), (leader, 5)):
        clock_of[node].set(seconds)
        for each in cluster.nodes:
            reader = Client(each.endpoint)
            assert reader.range(b"long").count == 1, f"{node.name} by {seconds} s"
            client.put(b"x", str(seconds).encode())
            assert reader.range(b"x").kvs[0].value == str(seconds).encode()
            reader.close()
        time.sleep(0.3)
    wait_until(lambda: client.range(b"short").count == 0, "a lease ends after its time")
    assert time.monotonic() - granted >= 12, "and not before"
    assert 3600 >= time_to_live(client, 3600) > 3598 - (time.monotonic() - granted)
    assert client.status().raftTerm == term and cluster.leader() is leader
    assert client.lease_keep_alive(12).TTL == 0


def test_only_a_majority_of_the_clocks_expires_raw_keys(tmp_path):
    with RangeCluster(tmp_path / "cluster", 3, ["--range-balance=false"], consensus="") as cluster:
        clock_of = clocks_of(cluster, tmp_path)
        client = RawClient(cluster.start().wait_linked())
        leader = cluster.node(cluster.ranges()[0]["leader"])
        pairs = {}
        for seconds in (0, TEN_YEARS, -TEN_YEARS, 1):
            clock_of[leader].set(seconds)
            pairs[b"%d" % seconds] = b"x"
            client.put(b"%d" % seconds, b"x", ttl=3600)
            assert client.everything() == pairs
        for node in set(cluster.nodes) - {leader}:
            clock_of[node].set(2 * TEN_YEARS)
        wait_until(lambda: not client.everything(), "the keys expire")


def test_a_leader_with_a_slow_clock_does_not_backdate_znodes(tmp_path):
    """The TTL of a znode counts from its mtime."""
    with Cluster(tmp_path / "cluster") as cluster:
        tree, clock_of = Tree(cluster), clocks_of(cluster, tmp_path)
        cluster.start()
        clock_of[cluster.nodes[tree.leader()]].set(-TEN_YEARS)
        with tree.client() as client:
            client.retry(client.ensure_path, "/a")
            assert client.retry(client.exists, "/a").last_modified > time.time() - TEN_YEARS / 2
