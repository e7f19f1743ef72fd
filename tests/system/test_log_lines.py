"""Lines of etcd's log that scripts wait for: each appears in its situation, and in no other."""

import re

from processes import ROOT, Cluster, wait_until
from test_members import id_of, quorate_member

FOR_EVERY_PROTOCOL = False

QUICK = ["--heartbeat-interval=50", "--election-timeout=500"]
SERVING = {"serving client traffic insecurely"}
READY = SERVING | {"published local member to cluster through raft", "ready to serve client requests"}
LINKED = "established TCP streaming connection with remote peer"
REMOVED = "the member has been permanently removed from the cluster"
OTHER_MEMBER = "ignored streaming request; ID mismatch"
OTHER_CLUSTER = '"error":"cluster ID mismatch"'
FATAL = '"level":"fatal"'
ALL = READY | {LINKED, REMOVED, OTHER_MEMBER, OTHER_CLUSTER, FATAL}


def lines(node):
    log = node.log()[node.log_start:]
    return {text for text in ALL if text in log}


def wait_for_line(node, text):
    wait_until(lambda: text in lines(node), f"{node.name} logs {text}")


def test_the_document_has_every_line():
    section = (ROOT / "docs/operating/monitoring.md").read_text().split("### Log lines for scripts")[1].split("\n## ")[0]
    assert ALL <= set(re.findall("`([^`]+)`", section))


def test_a_member_that_is_linked_and_then_removed(tmp_path):
    with Cluster(tmp_path / "cluster", extra_flags=QUICK) as cluster:
        first, second, third = cluster.start().nodes
        assert lines(third) == READY | {LINKED}
        quorate_member(cluster, "remove", id_of(cluster, third))
        third.process.wait(timeout=60)
        assert lines(third) == READY | {LINKED, REMOVED}
        third.start().process.wait(timeout=60)
        assert REMOVED in lines(third)
        assert lines(first) == lines(second) == READY | {LINKED}


def test_another_member_or_another_cluster_at_an_address(tmp_path):
    with Cluster(tmp_path / "cluster", extra_flags=QUICK) as cluster:
        first, second, third = cluster.nodes
        first.start()
        second.peer_listen = third.peer_url
        wait_for_line(second.start(), OTHER_MEMBER)
        assert OTHER_MEMBER not in lines(first)

        second.kill()
        third.extra_flags = ["--initial-cluster-token=other"]
        wait_for_line(third.start(), OTHER_CLUSTER)
        assert lines(third) == SERVING | {OTHER_CLUSTER}


def test_a_start_that_fails(tmp_path):
    with Cluster(tmp_path / "cluster", size=1) as cluster:
        node = cluster.nodes[0]
        node.data_dir.touch()
        assert node.start().process.wait(timeout=60) == 1
        assert lines(node) == {FATAL}
