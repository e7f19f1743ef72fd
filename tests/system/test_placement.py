"""Placement on real nodes: a slow disk blocks no moves, replicas move by load, and the commands say what is blocked."""

import collections
import json
import time

from processes import HANG_SECONDS, wait_for, wait_until
from ranges import Load, NodeInZone, RangeCluster
from test_range_command import findings, quorate

FOR_EVERY_PROTOCOL = False


def with_fault_file(node):
    node.environment["QUORATE_DEV_FAULT_FILE"] = str(node.data_dir.with_suffix(".faults"))
    return node


def slow_down_disk(node):
    node.data_dir.with_suffix(".faults").write_text("disk\n")
    # The finding about a slow disk comes earlier. Placement acts only on the lasting condition, which gossip spreads.
    slow = 'quorate_trace_total{trace_point="group.disk_slow"}'
    wait_until(lambda: node.metric(slow), f"{node.name} reports that its disk is slow")
    wait_until(lambda: node.cluster.shares()[node.name]["leaders"] == 0, f"placement takes the leaders from {node.name}")


def replica_counts(cluster):
    time.sleep(0.5)
    return {name: one["replicas"] for name, one in cluster.shares().items()}


def steady_loads(cluster, seconds):
    """The requests that each node's ranges get in that time. Empty if a range splits or moves meanwhile."""
    before, loads = [one["voters"] for one in cluster.ranges()], collections.Counter()
    for _ in range(seconds):
        time.sleep(1)
        ranges = cluster.ranges()
        if [one["voters"] for one in ranges] != before or any(one["learners"] for one in ranges):
            return {}
        for one in ranges:
            loads.update(dict.fromkeys(one["voters"], one["load"]))
    return +loads


def test_a_slow_disk_does_not_stop_a_scale_out(tmp_path):
    with RangeCluster(tmp_path, 3) as cluster:
        slow = with_fault_file(cluster.nodes[0])
        cluster.start().split_evenly(20)
        with Load(cluster, clients=2, pause="20ms") as load:
            slow_down_disk(slow)
            for _ in range(3):
                cluster.add_node().start()
            wait_until(lambda: list(replica_counts(cluster).values()) == [10] * 6, "six nodes have equal shares")
            load.finish()
        assert not [put for put in load.puts() if put.error]


def test_a_slow_node_gets_no_replicas_and_the_commands_say_so(tmp_path):
    with RangeCluster(tmp_path, 4) as cluster:
        slow = with_fault_file(cluster.nodes[3])
        cluster.start().split_evenly(8)
        wait_until(lambda: replica_counts(cluster)["n4"] == 6, "n4 has its share")
        with Load(cluster, clients=2, pause="20ms"):
            slow_down_disk(slow)
            elsewhere = next(one for one in cluster.ranges() if "n4" not in one["voters"])
            cluster.split_at([bytes.fromhex(elsewhere["start_hex"]) + bytes([number]) for number in range(1, 9)])
            finding = wait_until(lambda: findings(cluster).get("placement_blocked_disk_slow"), "a finding")
            assert finding["headline"].startswith("placement cannot balance the replica counts: the disk is slow on ")
            assert "n4" in finding["headline"]
            assert cluster.ask("show", elsewhere["id"])["blocker"] == {"goal": "even_counts", "cause": "disk_slow", "node": "n4"}
            wait_until(lambda: "the disk is slow on n4" in cluster.range("show", elsewhere["id"]), "the text of the blocker")
            assert replica_counts(cluster)["n4"] == 6


def test_a_hot_interval_spreads_over_all_nodes_and_settles(tmp_path):
    """The load is about 150 puts a second, so that a busy machine sustains it."""
    with RangeCluster(tmp_path, 9, ["--range-split-load=25"], node_type=NodeInZone) as cluster:
        cluster.start().split_evenly(30)
        wait_until(lambda: set(replica_counts(cluster).values()) == {10}, "even counts")

        def is_spread(loads):
            return len(loads) == 9 and max(loads.values()) < 0.6 * sum(loads.values()) / 3

        with Load(cluster, clients=64, keys=256, pause="400ms") as load:
            wait_for(lambda: is_spread(steady_loads(cluster, 10)), 2 * HANG_SECONDS, "the load is spread, and stays so")
            load.finish()
        assert not [put for put in load.puts() if put.error]
        assert all(len({cluster.node(name).number % 3 for name in one["voters"]}) == 3 for one in cluster.ranges())


def test_top_shows_the_key_that_cannot_be_spread(tmp_path):
    with RangeCluster(tmp_path, 1, ["--range-split-load=20"]) as cluster:
        endpoints = f"--endpoints={cluster.start().endpoints}"
        with Load(cluster, clients=4, first=int.from_bytes(b"counter7", "big"), keys=1, pause="10ms"):
            (hot,) = wait_until(lambda: json.loads(quorate("top", "--json", endpoints).stdout).get("hot_keys"), "a hot key")
            assert (hot["key"], hot["range"]) == ("counter7", 1)
            assert "\ncounter7 " in quorate("top", endpoints).stdout.partition("HOT KEY")[2]
            assert "most requests go to one key" in cluster.range("show", 1)
            wait_until(lambda: "placement_blocked_single_key" in findings(cluster), "a finding")
            assert "placement" not in quorate("status", endpoints).stdout.partition("cluster is unhealthy")[2]
        wait_until(lambda: not cluster.ask("show", 1)["blocker"], "the key is no longer hot")


def test_a_zone_that_is_down_is_one_problem(tmp_path):
    with RangeCluster(tmp_path, 6, node_type=NodeInZone) as cluster:
        cluster.start()
        wait_until(lambda: len(cluster.shares()) == 6, "all nodes have registered")
        for name in ("n3", "n6"):
            cluster.node(name).kill()
        endpoints = f"--endpoints={cluster.nodes[0].endpoint}"
        found = wait_until(lambda: "zone_unreachable" in (found := findings(cluster)) and found, "a finding about the zone")
        assert found["zone_unreachable"]["headline"] == "zone c is unreachable, with all its 2 members"
        assert "member_silent" not in found
        wait_until(lambda: "\nc     0 of 2 " in quorate("status", endpoints).stdout, "the row of the zone")
        selected = cluster.nodes[0].get("/metrics?nonzero=process_open_fds,etcd_network_peer_received_failures_total")[1]
        assert [line.split()[0] for line in selected.splitlines()] == ["#", "process_open_fds"]


def test_status_and_doctor_fetch_bytes_in_proportion_to_the_nodes(tmp_path):
    """A member sends its full report while it disagrees with the others, so each bound is awaited."""
    def is_within(bounds, **given):
        return all(cluster.bytes_fetched_by(command, **given) < bound * len(cluster.nodes) for command, bound in bounds.items())

    with RangeCluster(tmp_path, 4, node_type=NodeInZone) as cluster:
        cluster.start().wait_linked()
        per_node = {command: min(cluster.bytes_fetched_by(command) for _ in range(3)) / 4 for command in ("status", "doctor")}
        assert min(per_node.values()) > 200
        while len(cluster.nodes) < 12:
            wait_until(cluster.add_node().start().ready, "a new node is ready")
        bounds = {command: 1.25 * size for command, size in per_node.items()}
        wait_until(lambda: is_within(bounds), f"no more bytes for each node than {bounds}")
        for node in cluster.nodes[2::3]:
            node.kill()
        wait_until(lambda: "zone_unreachable" in findings(cluster), "a finding about the zone")
        wait_until(lambda: is_within(bounds), f"the same with a zone down: {bounds}")
