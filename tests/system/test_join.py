"""Nodes join with --join. In a cluster with ranges, votes move by themselves, and a needed member cannot leave."""

import json
import os
import re
import shutil
import subprocess

from certificates import Authority
from processes import BINARY, Cluster, wait_until
from ranges import RangeCluster
from test_clock import clocks_of

FOR_EVERY_PROTOCOL = False


def run(*words, **environment):
    return subprocess.run(list(map(str, words)), capture_output=True, text=True, timeout=120, env={**os.environ, **environment})


def member(cluster, *words, **environment):
    endpoints = ",".join(node.endpoint for node in cluster.nodes if node.alive)
    return run(BINARY, "member", f"--endpoints={endpoints}", *words, **environment)


def voters(cluster):
    """Their names; empty during a change."""
    listed = json.loads(member(cluster, "list", "-w", "json").stdout or "{}")
    if not listed or listed["leaving_voters"]:
        return set()
    return {one["name"] for one in listed["members"] if one["id"] in listed["voters"]}


def add_joiner(cluster, through):
    node = cluster.add_node()
    words = [word for word in node.arguments() if not word.startswith("--initial-cluster")]
    node.arguments = lambda: [*words, f"--join={through}"]
    return node


def test_joining_needs_root_and_works_over_tls(tmp_path):
    authority = Authority(tmp_path / "certificates")
    authority.issue("server", "server")
    with Cluster(tmp_path / "cluster", size=1, tls_flags=[*authority.flags("server"), *authority.flags("server", "peer-")]) as cluster:
        first = cluster.start().nodes[0]
        wait_until(lambda: first.cluster_version() >= 1, "the cluster has a version")
        for words in ("user add root:secret", "user grant-role root root", "user add guest:secret", "auth enable"):
            done = run("etcdctl", f"--endpoints={first.endpoint}", *words.split(), ETCDCTL_API="3")
            assert done.returncode == 0, done.stderr
        node = add_joiner(cluster, f"https://{first.endpoint}")
        for user in ("", "guest:secret", "root:wrong"):
            refused = run(*node.arguments(), ETCDCTL_USER=user)
            assert refused.returncode == 1 and "--join requires the root role" in refused.stderr, refused.stderr
        node.environment = {"ETCDCTL_USER": "root:secret"}
        wait_until(node.start().ready, "it has joined")
        node.kill()
        node.environment = {}
        wait_until(node.start().ready, "with data it asks nobody")


def test_joining_can_be_repeated_but_not_with_the_id_of_a_lost_disk(tmp_path):
    with Cluster(tmp_path, size=1) as cluster:
        first = cluster.start().nodes[0]
        node = add_joiner(cluster, first.endpoint)
        assert member(cluster, "add", node.name, node.peer_url).returncode == 0  # as after a crash of its first attempt
        wait_until(node.start().ready, "it has joined")
        assert len(json.loads(member(cluster, "list", "-w", "json").stdout)["members"]) == 2
        node.kill()
        shutil.rmtree(node.data_dir)
        node.start()
        wait_until(lambda: "quorate member remove n2" in node.log(), "it says what to do")
        assert run(BINARY, "member", f"--endpoints={first.endpoint}", "remove", "n2").returncode == 0
        wait_until(node.ready, "it has joined as a new member")


def test_a_wrong_address_to_join_is_explained(tmp_path):
    with Cluster(tmp_path, size=1) as cluster:
        first = cluster.start().nodes[0]
        malformed = add_joiner(cluster, "127.0.0.1").start()
        wait_until(lambda: not malformed.alive, "it has given up")
        assert "--join: endpoint `127.0.0.1`: must be host:port" in malformed.log()
        waiting = add_joiner(cluster, f"127.0.0.1:{first.peer_port}").start()
        wait_until(lambda: "--join needs the client address of a running member" in waiting.log(), "it says why it waits")
        assert waiting.alive and f"127.0.0.1:{first.peer_port}" in waiting.log().partition("cannot join yet")[2]


def test_joining_outlasts_a_cluster_that_does_not_respond_for_an_hour(tmp_path):
    """The hour is a step of the joining node's clocks."""
    with Cluster(tmp_path, size=1) as cluster:
        first = cluster.start().nodes[0]
        node = add_joiner(cluster, first.endpoint)
        assert member(cluster, "add", node.name, node.peer_url).returncode == 0  # as if its own request had timed out
        clock = clocks_of(cluster, tmp_path)[node]
        node.environment["QUORATE_TEST_CLOCK_MONOTONIC"] = "1"
        first.pause()
        node.start()
        wait_until(lambda: "cannot join yet" in node.log(), "the first attempt fails")
        clock.set(3600)
        wait_until(lambda: re.search(r'"waited":"3\d{3}s"', node.log()) or not node.alive, "an attempt fails an hour later")
        first.resume()
        assert node.alive, node.log()
        wait_until(node.ready, "it has joined")


def test_votes_and_replicas_go_to_nodes_that_join(tmp_path):
    with RangeCluster(tmp_path, 3, ["--range-dead-after=2s"], is_strict=True) as cluster:
        cluster.start()
        cluster.node("n3").kill()
        wait_until(lambda: (cluster.ask("list-nodes") or []) and cluster.shares()["n3"]["state"] == "dead", "n3 is dead")
        fourth = cluster.add_node().start()
        wait_until(lambda: voters(cluster) == {"n1", "n2", "n4"}, "n4 votes in place of n3")
        wait_until(lambda: sorted(cluster.ranges()[0]["voters"]) == ["n1", "n2", "n4"], "the range is repaired")

        for node in [cluster.add_node() for _ in range(3)]:
            node.joins = fourth.endpoint
            node.start()
        wait_until(lambda: len(voters(cluster) - {"n3"}) == 5 and all(node.ready() for node in cluster.running), "five nodes vote")
        learner = next(node for node in cluster.running if node.name not in voters(cluster))
        cluster.range("move", cluster.ranges()[0]["id"], "--from", "n1", "--to", learner.name)
        cluster.range("move", cluster.ranges()[0]["id"], "--leader", learner.name)
        cluster.split_at([b"written by a learner"])


def test_a_member_stays_while_a_range_needs_it(tmp_path):
    with RangeCluster(tmp_path, 3, ["--range-replicas=1"]) as cluster:
        cluster.start()
        wait_until(lambda: len(cluster.ranges()[0]["voters"]) == 1, "the range has one replica")
        (holder,) = cluster.ranges()[0]["voters"]
        refused = member(cluster, "remove", holder)
        assert refused.returncode == 1 and f"range 1 needs {holder} for a majority" in refused.stderr, refused.stderr
        cluster.range("drain", holder, "--remove")
        assert holder not in voters(cluster)
