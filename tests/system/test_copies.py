"""Operators who stop or replace nodes as soon as the documented signs allow it: /readyz, /can-stop and `quorate member can-stop`."""

import json
import subprocess

from processes import wait_until
from ranges import RangeCluster
from raw_client import RawClient

FOR_EVERY_PROTOCOL = False
FLAGS = ["--range-balance=false", "--range-split-load=0", "--snapshot-catchup-entries=10"]
READY = "/readyz?exclude=non_learner"


def fill(cluster, count):
    client = RawClient(cluster)
    pairs = {bytes([number * 256 // count]): bytes([number]) * 20_000 for number in range(count)}
    for key, value in pairs.items():
        client.put(key, value)
    return pairs


def discard_logs(cluster):
    """Returns when a node that is down needs snapshots of both halves of the keys."""
    def flushes():
        return [node.metric('quorate_trace_total{trace_point="group.engine_flushed"}') for node in cluster.running]

    def has_flushed_twice():
        for key in (b"a", b"\xff"):
            client.put(key, b"")
        return all(now >= then + 2 for now, then in zip(flushes(), before))

    fill(cluster, 32)
    client, before = RawClient(cluster), flushes()
    wait_until(has_flushed_twice, "two flushes")


def status(cluster):
    return subprocess.run([cluster.binary, "status", f"--endpoints={cluster.running[0].endpoint}"], capture_output=True, text=True).stdout


def test_a_node_that_replaces_another_is_ready_only_after_the_repairs(tmp_path):
    with RangeCluster(tmp_path / "c", 3, [*FLAGS, "--snapshot-bytes-per-second=300000"]) as cluster:
        pairs = fill(cluster.start(), 32)
        cluster.range("split", "--count", 4)
        assert cluster.member("can-stop", "n1", "--wait", 60).returncode == 0
        for old in cluster.nodes[:2]:
            new = cluster.replace(old)
            signs = ((new, lambda: new.get(READY)[0] == 200), (cluster.running[0], lambda: "cluster is healthy" in status(cluster)))
            wait_until(lambda: new.get("/livez")[0] == 200, "the new node answers")
            sign = wait_until(lambda: [node for node, is_good in signs if is_good()], "a good sign")
            ranges = wait_until(lambda: cluster.ask("list", at=sign[:1]), "a list")
            assert all(new.name in set(one["voters"]) - set(one["pending"]) for one in ranges), f"{sign[0].name}: {ranges}"
            wait_until(lambda: all(node.get(READY)[0] == 200 for node in cluster.running), "all nodes are ready")
        assert RawClient(cluster).everything() == pairs


def test_a_node_that_replaces_a_voter_is_ready_only_when_it_votes(tmp_path):
    """An empty range is often repaired before the cluster promotes the new node."""
    with RangeCluster(tmp_path / "c", 3, FLAGS) as cluster:
        assert cluster.start().member("can-stop", "n1", "--wait", 60).returncode == 0
        for _ in range(5):
            new = cluster.replace(cluster.nodes[0])
            wait_until(lambda: new.get(READY)[0] == 200, "the new node is ready")
            assert new.metric("etcd_server_is_learner") == 0


def test_a_voter_without_the_data_is_no_copy(tmp_path):
    with RangeCluster(tmp_path / "c", 3, [*FLAGS, "--snapshot-bytes-per-second=1000"]) as cluster:
        n1, n2, n3 = cluster.start().nodes
        wait_until(lambda: n1.get("/can-stop") == (200, "ok\n"), "n1 may stop")
        n3.kill()
        refused = wait_until(lambda: "is unreachable" in (ended := cluster.member("can-stop", "n1")).stdout and ended, "a refusal")
        assert refused.returncode == 1 and "n1 is not safe to stop" in refused.stdout
        assert cluster.member("can-stop", "n3", "--wait", 60).stdout == "n3 is safe to stop\n"

        cluster.range("split", "--hex", "80")
        discard_logs(cluster)
        n3.start()
        wait_until(lambda: [(one["state"], one["pending"]) for one in cluster.ranges()] == [("too few replicas", ["n3"])] * 2, "n3 is pending")
        wait_until(lambda: "too few replicas with data" in status(cluster), "a finding")
        wait_until(lambda: "waiting for the data of" in n3.get("/readyz")[1], "n3 is not ready")
        wait_until(lambda: n1.get("/readyz")[0] == n2.get("/readyz")[0] == 200, "the others are ready")
        answer = json.loads(cluster.member("can-stop", "n2", "-w", "json").stdout)
        assert not answer["can_stop"] and n2.get("/can-stop")[0] == 503
        wait_until(lambda: "n3 lacks data" in n2.get("/can-stop")[1], "the reason")
