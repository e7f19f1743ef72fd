"""No replica is erased without proof, no move races with the removal of a member, and no restore tears transactions silently."""

import concurrent.futures
import time

import pytest

from processes import wait_until
from ranges import RangeCluster, RawAndTxnNode, TxnNode
from raw_client import RawClient, TxnClient
from test_rolled_back_disks import copy, roll_back, says, start, wait_until_repaired

FOR_EVERY_PROTOCOL = False
FLAGS = ["--range-balance=false", "--election-timeout=300", "--heartbeat-interval=30"]
TORN = "transactional ranges may have gone back to different moments"
NOTHING_ASIDE = "the nodes that have responded have set no replica aside\n"


def copy_at_one_moment(nodes):
    for node in nodes:
        node.pause()
    for node in nodes:
        copy(node.data_dir)
    for node in nodes:
        node.resume()


def wait_until_well(cluster):
    wait_until(lambda: "cluster is healthy" in says("status", f"--endpoints={cluster.endpoints}"), "no finding")


def count_saves(node):
    """How often the node has stored what it knows of the other members' disks: docs/internals/formats/known_incarnations.md."""
    return int.from_bytes((node.data_dir / "met_lives").read_bytes()[16:24], "little")


def count_flushes(node):
    return node.metric('quorate_trace_total{trace_point="group.engine_flushed"}')


def wait_until_writes_are_noted(observers, write):
    """Each observer then has proof of earlier writes on the others' disks. `write` gives it something more to store."""
    for _ in range(2):  # the first save may have begun before those writes
        before = {node: count_saves(node) for node in observers}
        write()
        wait_until(lambda: all(count_saves(node) > count for node, count in before.items()), "the progress of the disks is stored")


def fork(cluster, prover, keys):
    """Only `prover` keeps these keys. It is down, and the other nodes go on without those writes."""
    others = [node for node in cluster.nodes if node is not prover]
    wait_until_well(cluster)
    copy_at_one_moment(others)
    store = RawClient(cluster)
    for key in keys:
        store.put(key, b"x")
    store.wait_until_applied([prover])
    flushes = count_flushes(prover)
    wait_until_writes_are_noted([prover], lambda: store.put(keys[0], b"x"))
    wait_until(lambda: count_flushes(prover) > flushes, "a flush, which stores the range's commit index")
    prover.kill()
    roll_back(*others)
    start(*others)
    wait_until_repaired(*others)


def test_a_forked_replica_is_kept_after_its_range_has_left_all_its_voters(tmp_path):
    with RangeCluster(tmp_path / "c", 6, FLAGS) as cluster:
        cluster.start().wait_linked().range("move", 1, "--voters", "n1,n2,n3")
        n3, lost = cluster.node("n3"), [b"lost%03d" % number for number in range(100)]
        fork(cluster, n3, lost)
        store = RawClient(cluster)
        for number in range(150):
            store.put(b"new%d" % number, b"x")
        cluster.range("move", 1, "--voters", "n4,n5,n6")
        n3.start()
        findings = ("node n3 has set aside its replica of range 1", "member n3 is quarantined")
        wait_until(lambda: any(one in says("doctor", f"--endpoints={cluster.endpoints}") for one in findings), "a finding")
        assert "cluster is healthy" not in says("status", f"--endpoints={cluster.endpoints}")
        assert not n3.metric('quorate_trace_total{trace_point="ranges.replica_left"}')


def test_an_operator_reads_and_deletes_the_replicas_that_a_recovery_has_missed(tmp_path):
    with RangeCluster(tmp_path / "c", 3, [*FLAGS, "--range-replicas=1"], node_type=RawAndTxnNode) as cluster:
        n1, _, n3 = cluster.start().wait_linked().nodes
        sources = [one["id"] for one in cluster.ranges()]
        for source in sources:
            cluster.range("move", source, "--voters", "n3")
        assert cluster.range("list-set-aside") == NOTHING_ASIDE
        for client in (RawClient(cluster), TxnClient(cluster)):
            client.put(b"y", b"old")
            client.put(b"z z", b"\0lost")
        n3.kill()
        wait_until(lambda: cluster.run_range("recover", "--lost", "n3").stdout.count("will be empty") == 2, "the plan")
        for source in sources:  # a recovery of selected ranges does not remove the node
            cluster.range("recover", source, "--lost", "n3", "--accept-data-loss")
        n3.start()
        wait_until(lambda: len(cluster.ask("list-set-aside", at=[n1])["replicas"]) == 2, "two replicas that are set aside")
        assert f"quorate range read-set-aside {sources[0]} --node n3" in says("doctor", f"--endpoints={n1.endpoint}")
        copy_at_one_moment([n3])
        n3.kill()
        wait_until(n3.start().ready, "the restart")
        roll_back(n3)
        start(n3)
        wait_until_repaired(n3)  # the repair does not wait for those replicas
        for source in sources:
            assert cluster.range("read-set-aside", source, "--node", "n3", at=[n1]) == "y old\nz\\x20z \\x00lost\n"
            assert "has set no replica" in cluster.run_range("delete-set-aside", source, "--node", "n1").stderr
            cluster.range("delete-set-aside", source, "--node", "n3", at=[n1])
        wait_until(lambda: cluster.range("list-set-aside") == NOTHING_ASIDE, "the deletion")
        wait_until(lambda: TORN in says("doctor", f"--endpoints={n1.endpoint}"), "the finding about transactions")


@pytest.mark.parametrize("delay_s", [0, 0.05])
def test_a_move_and_the_removal_of_its_target_leave_the_range_a_quorum(tmp_path, delay_s):
    with RangeCluster(tmp_path / "c", 5, ["--range-balance=false"]) as cluster:
        cluster.start().wait_linked().range("move", 1, "--voters", "n1,n2,n3")
        target = cluster.add_node().start()
        wait_until_well(cluster)
        cluster.node("n3").kill()
        wait_until(lambda: cluster.ranges()[0]["leader"] in ("n1", "n2"), "a leader")
        slow = [cluster.node(name) for name in ("n4", "n5")]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for node in slow:
                node.pause()  # the removal is checked now, and committed together with the range's new learner
            removed = pool.submit(cluster.member, "remove", target.name)
            time.sleep(delay_s)
            moved = pool.submit(cluster.run_range, "move", 1, "--from", "n2", "--to", target.name, "--wait", 10)
            time.sleep(0.5)
            for node in slow:
                node.resume()
        assert moved.result().returncode != 0 or removed.result().returncode != 0
        RawClient(cluster).put(b"key", b"value")


def test_restored_volumes_are_a_finding_until_an_operator_acknowledges_it(tmp_path):
    with RangeCluster(tmp_path / "c", 5, FLAGS, node_type=TxnNode) as cluster:
        cluster.start().wait_linked().range("split", "m")
        store = TxnClient(cluster)
        for node in cluster.nodes:
            copy_at_one_moment([node])
            others = [other for other in cluster.nodes if other is not node]
            wait_until_writes_are_noted(others, lambda: [store.put(key, node.name.encode()) for key in (b"a", b"z")])
        roll_back(*cluster.nodes)
        start(*cluster.nodes)
        wait_until(lambda: TORN in says("doctor", f"--endpoints={cluster.endpoints}"), "the finding")
        wait_until_repaired(*cluster.nodes)
        cluster.kill_all()
        start(*cluster.nodes)
        wait_until_repaired(*cluster.nodes)
        assert TORN in says("status", f"--endpoints={cluster.endpoints}")
        assert "quorate backup" in says("doctor", f"--endpoints={cluster.endpoints}")
        cluster.range("acknowledge-rollback")
        wait_until_well(cluster)
