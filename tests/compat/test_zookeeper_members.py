"""Members join and leave while ZooKeeper's clients work: ZooKeeper's tree has the members that etcd's API has."""

import re
import subprocess

import pytest

from processes import BINARY, free_ports, wait_until
from zookeeper_tree import running_tree


def quorate_member(cluster, *words):
    """Repeated until it succeeds: a member may not be ready for a change yet."""
    def ask():
        endpoints = ",".join(node.endpoint for node in cluster.nodes if node.alive)
        done = subprocess.run([BINARY, "member", f"--endpoints={endpoints}", *words], capture_output=True, timeout=120)
        return done.returncode == 0
    wait_until(ask, f"quorate member {words}")


def add(tree, votes=True):
    """Adds a member, starts it, and gives it a vote if it is to have one."""
    cluster = tree.cluster
    node = cluster.add_node()
    cluster.nodes.remove(node)  # nobody asks it before it is there
    quorate_member(cluster, "add", node.name, node.peer_url)
    cluster.nodes.append(node)
    tree.ports += free_ports(1)
    node.extra_flags += [f"--zookeeper-listen=127.0.0.1:{tree.ports[-1]}", "--zookeeper-4lw-whitelist=*", *tree.protocol]
    node.start()
    wait_until(node.ready, f"{node.name} ready; its log ends:\n{node.log()[-1500:]}")
    if votes:
        quorate_member(cluster, "promote", node.name)
    return node


def wait_for_voters(tree, count):
    """Until all running members of the cluster know that so many vote for the tree."""
    for node in tree.cluster.nodes:
        if node.alive:
            wait_until(lambda: node.metric("quorate_zookeeper_voters") == count,
                       f"{count} voters at {node.name}; its log ends:\n{node.log()[-1500:]}")


def mode(tree, node):
    """The mode that the server reports: leader, follower or observer; nothing while it does not serve."""
    found = re.search("Mode: (.*)", tree.ask(tree.cluster.known.index(node), "srvr"))
    return found and found[1]


@pytest.fixture
def tree(tmp_path):
    with running_tree(tmp_path / "cluster") as made:
        yield made


def test_new_members_vote_and_a_lost_one_is_replaced(tree):
    """Two of the three first members fail, one after the other. Without the new ones' votes, nobody could write."""
    cluster = tree.cluster
    first = list(cluster.nodes)
    added = add(tree)
    wait_for_voters(tree, 4)
    with tree.client() as client:
        session = client.client_id
        client.create("/alive", b"", ephemeral=True)
        client.create("/count", b"0")
        lost = first[tree.leader() % len(first)]  # the new member may lead: then any other one fails
        lost.kill()
        client.retry(client.set, "/count", b"1")
        quorate_member(cluster, "remove", lost.name)
        cluster.nodes.remove(lost)
        wait_for_voters(tree, 3)
        second = next(node for node in first if node.alive)
        second.kill()
        client.retry(client.set, "/count", b"2")  # by one first member and the new one
        second.start()
        wait_until(second.ready, f"{second.name} ready")
        add(tree)
        wait_for_voters(tree, 4)
        client.retry(client.sync, "/count")
        assert client.retry(client.get, "/count")[0] == b"2"
        assert client.client_id == session
        assert client.retry(client.exists, "/alive").ephemeralOwner == session[0]
    assert wait_until(lambda: mode(tree, added), "the new member serves") in ("leader", "follower")


def test_a_leader_that_is_removed_stops_and_another_one_leads(tree):
    cluster = tree.cluster
    gone = cluster.nodes[tree.leader()]
    with tree.client() as client:
        client.create("/kept", b"x")
        quorate_member(cluster, "remove", gone.name)
        cluster.nodes.remove(gone)
        wait_until(lambda: not gone.alive, f"{gone.name} stops by itself; its log ends:\n{gone.log()[-1500:]}")
        assert "this member was removed from the cluster" in gone.log()
        wait_for_voters(tree, 2)
        client.retry(client.set, "/kept", b"y")


def test_all_voters_change_at_once(tree):
    """`quorate member set`: the tree too gets all new voters in one step, and the former ones stop."""
    cluster = tree.cluster
    first = list(cluster.nodes)
    with tree.client() as client:
        client.create("/kept", b"x")
        newcomers = [add(tree, votes=False) for _ in range(3)]
        quorate_member(cluster, "set", ",".join(node.name for node in newcomers))
        cluster.nodes = newcomers
        for node in first:
            wait_until(lambda: not node.alive, f"{node.name} stops by itself; its log ends:\n{node.log()[-1500:]}")
        wait_for_voters(tree, 3)
        with tree.client(3, 4, 5) as other:
            other.retry(other.sync, "/kept")
            assert other.retry(other.get, "/kept")[0] == b"x"
