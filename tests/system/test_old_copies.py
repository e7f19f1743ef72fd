"""A member forgets its promises if its data directory is lost. Members that have met it
before refuse its messages, and both sides log why. A copy that runs beside the original never takes its place."""

import shutil
import subprocess

from etcd_client import Client
from processes import BINARY, HANG_SECONDS, Cluster, consensus, wait_until
from test_members import etcdctl, grow, id_of
from test_snapshot import wait_equal


def without_a_majority(node, other):
    """True if both run but do not accept each other as a majority."""
    return not node.is_leader() and not other.is_leader() and node.get("/health")[0] == 503


def test_a_member_that_lost_its_directory_is_refused_under_its_old_id(cluster):
    """C-12, F-D11: two members have an acknowledged write. One of them is dead, the other has lost its disk. The third member
    has met an earlier incarnation of the one without a disk. So it refuses it, and waits until a majority has the write."""
    leader = cluster.wait_linked().leader()
    behind, lost = (node for node in cluster.nodes if node is not leader)
    behind.kill()
    Client(leader.endpoint).put(b"x", b"acknowledged")
    lost.kill()
    shutil.rmtree(lost.data_dir)
    leader.kill()
    for _ in range(3):  # until it has more incarnations than the others have met. Beside one of them, it would refuse to start
        lost.start()
        wait_until(lambda: lost.get("/health")[0] == 503, f"{lost.name} answers")
        lost.kill()
    lost.start()
    wait_until(lambda: lost.get("/health")[0] == 503, f"{lost.name} answers")
    behind.start()
    for node in (behind, lost):
        wait_until(lambda node=node: "lost data: node" in node.log(), f"{node.name} says that a directory was lost")
    assert without_a_majority(behind, lost)
    leader.start()
    wait_until(lambda: any(node.is_leader() for node in (behind, leader)), "the two that have their disks go on")
    assert Client(behind.endpoint).range(b"x").kvs[0].value == b"acknowledged"
    assert not lost.is_leader() and lost.get("/health")[0] == 503
    # As its log and docs/operating/membership.md#replacing-a-member say: remove the member, add a new one.
    lost_id = id_of(cluster, lost)
    cluster.nodes.remove(lost)
    etcdctl(cluster, "member", "remove", lost_id)
    lost.kill()
    new = grow(cluster)
    wait_equal(cluster)
    assert Client(new.endpoint).range(b"x").kvs[0].value == b"acknowledged"


def copy_disk(node, target):
    """Like a snapshot of the volume. The pause is much shorter than the time-out of a link."""
    node.pause()
    try:
        subprocess.run(["cp", "-a", "--sparse=always", node.data_dir, target], check=True)
    finally:
        node.resume()


def cluster_id(node):
    return Client(node.endpoint).status().header.cluster_id


def test_a_cloned_machine_stops_and_can_become_a_separate_cluster(tmp_path):
    """The clone has the flags of the original, and listens elsewhere. A supervisor starts it again while the original is down."""
    with Cluster(tmp_path / "c", extra_flags=["--election-timeout=2000"]) as cluster, Cluster(tmp_path / "test", 1) as test:
        cluster.start().wait_linked()
        original, clone = cluster.nodes[0], test.nodes[0]
        Client(original.endpoint).put(b"x", b"before")
        copy_disk(original, clone.data_dir)
        cluster.wait_linked()
        test.token, test.initial_cluster = cluster.token, cluster.initial_cluster
        clone.extra_flags = [f"--initial-advertise-peer-urls={original.peer_url}"]
        assert clone.start().process.wait(timeout=HANG_SECONDS) == 1
        assert "is already running in another process" in clone.log() and "--force-new-cluster" in clone.log()
        original.kill()
        assert clone.start().process.wait(timeout=HANG_SECONDS) == 1
        assert "an earlier start was refused" in clone.log() and "`refused_copy`" in clone.log()
        if consensus() != "multipaxos":
            clone.extra_flags.append("--force-new-cluster")
            wait_until(clone.start().ready, "the clone serves alone")
            Client(clone.endpoint).put(b"x", b"test")
            separate = cluster_id(clone)
            # Now the others connect to it, and it has removed them.
            clone.stop()
            clone.extra_flags[-1] = f"--listen-peer-urls={original.peer_url}"
            wait_until(clone.start().ready, "the clone serves at the address of the original")
            for other in cluster.nodes[1:]:
                wait_until(lambda: "wrong cluster" in other.log(), f"{other.name} refuses the clone")
            assert cluster_id(clone) == separate != cluster_id(cluster.nodes[1])
            assert Client(clone.endpoint).range(b"x").kvs[0].value == b"test"
            clone.kill()
        cluster.start().wait_linked()
        assert Client(original.endpoint).range(b"x").kvs[0].value == b"before"


def test_a_restored_backup_does_not_mix_with_the_original(cluster):
    """It has the names, addresses and token of the original, and so its member ids."""
    node, *others = cluster.wait_linked().nodes
    backup = cluster.directory / "backup.db"
    subprocess.run([BINARY, "snapshot", "save", f"--endpoints={node.endpoint}", backup], check=True, capture_output=True)
    node.stop()
    right, node.data_dir = node.data_dir, cluster.directory / "restored"
    subprocess.run([BINARY, "snapshot", "restore", backup, f"--name={node.name}", f"--data-dir={node.data_dir}",
                    f"--initial-cluster={cluster.initial_cluster()}", f"--initial-cluster-token={cluster.token}",
                    f"--initial-advertise-peer-urls={node.peer_url}", f"--consensus={consensus()}"], check=True, capture_output=True)
    node.start()
    for other in others:
        wait_until(lambda: "wrong cluster" in other.log(), f"{other.name} refuses the restored member")
    node.kill()
    node.data_dir = right
    cluster.start().wait_linked()
