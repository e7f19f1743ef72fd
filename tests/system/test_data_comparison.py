"""The consistency check finds a changed value in each service, and nothing in a healthy cluster."""

import contextlib
import shutil

import pytest

from etcd_client import Client, pb
from processes import Cluster, wait_until
from ranges import RangeCluster, RawAndTxnNode
from raw_client import RawClient, TxnClient
from stored_records import change_records
from test_auth import PASSWORD, add_user, enable
from test_range_command import STILL, findings, quorate
from zookeeper_tree import Tree

RAW_RANGE_TABLE = (850_000).to_bytes(8, "big")


def compare(cluster, *flags):
    return quorate("replica", "compare", f"--endpoints={cluster.endpoints}", *flags)


def wait_until_equal(cluster, *flags):
    return wait_until(lambda: (ended := compare(cluster, *flags)).returncode == 0 and ended.stdout, "all replicas are equal")


def wait_for_difference(cluster):
    ended = wait_until(lambda: " 1 different" in (ended := compare(cluster)).stdout and ended, "a difference")
    assert ended.returncode == 1
    return ended.stdout


def alarms(node):
    with contextlib.closing(Client(node.endpoint)) as client:
        return client.call("Maintenance", "Alarm", pb.AlarmRequest(), pb.AlarmResponse).alarms


def spoil(service, word=b"wrong"):
    return lambda key, value: value.replace(b"right " + service, word + b" " + service)


def spoil_next_range_id(key, value):
    return value[:-1] + bytes([value[-1] + 1]) if key.startswith(RAW_RANGE_TABLE) and key[16:17] == b"i" else value


@pytest.fixture(scope="module")
def filled(tmp_path_factory):
    """A stopped cluster with a value in each service, and a copy of its data directories."""
    with RangeCluster(tmp_path_factory.mktemp("filled"), 3, [*STILL, "--log-segment-bytes=8388608"], node_type=RawAndTxnNode) as cluster:
        tree = Tree(cluster)
        RawClient(cluster.start()).put(b"k\xff", b"right raw")
        TxnClient(cluster).put(b"k", b"right txn")
        with contextlib.closing(Client(cluster.nodes[0].endpoint)) as client:
            for number in range(3):  # the difference is not in the first slice
                client.put(b"large%d" % number, bytes(600_000))
            client.put(b"k", b"right etcd")
        with tree.client() as client:
            client.create("/k", b"right tree")
            client.create("/zookeeper/quota/k/zookeeper_limits", b"count=9,bytes=-1", makepath=True)
            client.create("/zookeeper/quota/k/zookeeper_stats", b"count=0,bytes=0")
        assert "groups: 6 equal, 0 different, 0 incomplete" in wait_until_equal(cluster)
        for node in cluster.nodes:
            node.stop()
            shutil.copytree(node.data_dir, node.data_dir.with_suffix(".copy"))
        yield cluster


@pytest.fixture
def stopped(filled):
    flags = list(filled.extra_flags)
    yield filled
    filled.kill_all()
    filled.extra_flags = flags
    for node in filled.nodes:
        shutil.rmtree(node.data_dir)
        shutil.copytree(node.data_dir.with_suffix(".copy"), node.data_dir)


@pytest.mark.parametrize("group, change, record", [
    ("etcd", spoil(b"etcd"), "key k at revision 5"),
    ("zookeeper", spoil(b"tree"), "znode /k"),
    ("range ", spoil(b"raw"), r"key k\xff"),
    ("range ", spoil(b"txn"), "transactional key k"),
    ("ranges", spoil_next_range_id, "the next range id")], ids=["etcd", "zookeeper", "raw", "txn", "range_table"])
def test_the_command_finds_a_changed_value(stopped, group, change, record):
    victim = stopped.nodes[0]  # the command asks it first
    assert change_records(victim.data_dir, change)
    (line,) = (line for line in wait_for_difference(stopped.start()).splitlines() if "at log index" in line)
    assert line.startswith(group) and ": n1 differs from n" in line and line.endswith(f" in {record}")
    finding = wait_until(lambda: findings(stopped).get("member_quarantined"), "a finding")
    assert "member n1 is quarantined: its data differs from the majority's" in str(finding) and record not in str(finding)
    wait_until(lambda: victim.metric("quorate_quarantined") and stopped.nodes[1].metric("quorate_replica_mismatches_total"), "the metrics")
    if group == "etcd":
        assert quorate("member", "rejoin", f"--data-dir={victim.data_dir}").returncode == 0
        wait_until_equal(stopped)


def test_the_stored_usage_of_a_quota_may_differ(stopped):
    assert change_records(stopped.nodes[0].data_dir, lambda key, value: value.replace(b"count=1,", b"count=2,"))
    wait_until_equal(stopped.start())


def test_without_a_majority_the_background_check_blames_nobody(stopped):
    for node, word in zip(stopped.nodes, (b"wrong", b"false")):
        assert change_records(node.data_dir, spoil(b"etcd", word))
    stopped.extra_flags.append("--compare-interval=200ms")
    stopped.start()
    assert "no majority agrees" in str(wait_until(lambda: findings(stopped).get("replicas_differ"), "a finding"))
    stopped.wait_healthy()
    assert not alarms(stopped.nodes[0])


def test_etcds_periodic_check_raises_the_alarm(stopped):
    """K-10: the altered member is found and named."""
    assert change_records(stopped.nodes[0].data_dir, spoil(b"etcd"))
    stopped.extra_flags.append("--corrupt-check-time=200ms")
    for node in stopped.nodes:
        node.start()
    wait_until(lambda: "alarm CORRUPT, raised by member n1" in quorate("status", f"--endpoints={stopped.endpoints}").stdout, "the alarm")


def test_etcds_initial_check_stops_the_member(stopped):
    victim, *others = stopped.nodes
    assert change_records(victim.data_dir, spoil(b"etcd"))
    for node in others:
        node.start()
    wait_until(lambda: all(node.healthy() for node in others), "the others serve")
    ended = compare(stopped)
    assert ended.returncode == 1 and "groups: 0 equal, 0 different, 6 incomplete" in ended.stdout
    stopped.extra_flags.append("--feature-gates=InitialCorruptCheck=true")
    victim.start()
    wait_until(lambda: not victim.alive, "the member exits")
    assert "this member's data differs" in victim.log()[victim.log_start:]


def test_equal_members_raise_no_alarm_and_only_root_compares(tmp_path):
    flags = ["--feature-gates=InitialCorruptCheck=true,CompactHashCheck=true", "--compact-hash-check-time=50ms", "--bcrypt-cost=4"]
    with Cluster(tmp_path / "c", extra_flags=flags) as cluster:
        first = cluster.start().nodes[0]
        with contextlib.closing(Client(first.endpoint)) as client:
            def write_and_compact():
                for number in range(50):
                    revision = client.put(b"key%d" % (number % 7), b"x" * number).header.revision
                client.delete(b"key3")
                client.compact(revision - 20)
                return first.metric("quorate_replica_comparisons_total") >= 8

            wait_until(write_and_compact, "comparisons between writes and compactions")
        first.kill()
        wait_until(first.start().ready, "ready after the initial check")
        assert not alarms(first) and not any("data inconsistency" in node.log() for node in cluster.nodes)

        add_user(enable(cluster), "guest", "guests")
        wait_until_equal(cluster, "--user", f"root:{PASSWORD}")
        assert "needs the root role" in compare(cluster, "--user", f"guest:{PASSWORD}").stdout
