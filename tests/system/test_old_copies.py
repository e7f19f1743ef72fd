"""A member forgets its promises if its data directory is lost, or if an older copy is put back. Members that have met it
before refuse its messages, and both sides log why."""

import shutil

import pytest

from etcd_client import Client
from processes import wait_for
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
    behind.start()
    lost.start()
    for node in (behind, lost):
        wait_for(lambda node=node: "lost data: node" in node.log(), 20, f"{node.name} says that a directory was lost")
    assert without_a_majority(behind, lost)
    lost.kill()
    for _ in range(3):  # until it has more incarnations than the others have met
        lost.start()
        wait_for(lambda: lost.get("/health")[0] == 503, 20, f"{lost.name} answers")
        lost.kill()
    lost.start()
    leader.start()
    wait_for(lambda: any(node.is_leader() for node in (behind, leader)), 20, "the two that have their disks go on")
    assert Client(behind.endpoint).range(b"x").kvs[0].value == b"acknowledged"
    assert not lost.is_leader() and lost.get("/health")[0] == 503
    # As its log and docs/operating/operations.md say: remove the member, add a new one.
    lost_id = id_of(cluster, lost)
    cluster.nodes.remove(lost)
    etcdctl(cluster, "member", "remove", lost_id)
    lost.kill()
    new = grow(cluster)
    wait_equal(cluster)
    assert Client(new.endpoint).range(b"x").kvs[0].value == b"acknowledged"


@pytest.mark.parametrize("starts_since", [1, 2])
def test_members_that_met_a_later_incarnation_refuse_an_old_copy_of_a_directory(cluster, starts_since):
    """C-13, F-D12: a member on an old copy cannot vote or acknowledge, even if the copy was started as often as the original, and
    even if the others have restarted since. All logs say what is wrong. With the right directory the member works again."""
    old = next(node for node in cluster.nodes if node is not cluster.leader())
    others = [node for node in cluster.nodes if node is not old]
    Client(cluster.leader().endpoint).put(b"x", b"old")
    old.stop()
    copy = old.data_dir.with_name("copy")
    shutil.copytree(old.data_dir, copy)
    for _ in range(starts_since):  # the others meet later incarnations
        old.start()
        cluster.wait_healthy().wait_linked()
        old.kill()
    Client(cluster.leader().endpoint).put(b"x", b"acknowledged without it")
    right = old.data_dir.rename(old.data_dir.with_name("right"))
    copy.rename(old.data_dir)
    for node in others:
        node.kill()
    for node in cluster.nodes:
        node.start()
    for node in cluster.nodes:
        wait_for(lambda node=node: "an old copy of its data" in node.log(), 20, f"{node.name} says so")
    # It counts for nobody: the leader and it would be two of three.
    leader = cluster.leader()
    other = next(node for node in others if node is not leader)
    other.kill()
    wait_for(lambda: not leader.is_leader(), 20, "the old copy does not keep the leader in office")
    assert without_a_majority(leader, old)
    assert old.alive, "it does not crash over what it does not know"
    other.start()
    old.kill()
    shutil.rmtree(old.data_dir)
    right.rename(old.data_dir)
    old.start()
    cluster.wait_healthy()
    wait_equal(cluster)
    assert Client(old.endpoint).range(b"x").kvs[0].value == b"acknowledged without it"
