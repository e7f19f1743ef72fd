"""The cost of many idle groups on three nodes, for ranges and for dragonboat: CPU, memory, a start, and the death of a node."""

import json
import pathlib
import time

from processes import ROOT, Cluster, Node, wait_for
from ranges import RangeCluster, RangeNode, go_program

PATIENCE_SECONDS = 900


class DragonboatNode(Node):
    def arguments(self):
        peers = ",".join(f"127.0.0.1:{node.peer_port}" for node in self.cluster.nodes)
        return [self.cluster.binary, f"-peers={peers}", f"-node={self.number}", f"-dir={self.data_dir}", f"-http={self.endpoint}",
                *self.cluster.extra_flags]

    def counts(self):
        """The groups that it leads, and the elections that it has won."""
        status, body = self.get("/", timeout=10)
        return (json.loads(body)["Leaders"][self.number], json.loads(body)["Elections"]) if status == 200 else (0, 0)


class CountedRangeNode(RangeNode):
    def counts(self):
        series = dict(line.rsplit(" ", 1) for line in self.get("/metrics", timeout=10)[1].splitlines() if line.startswith("quorate_ranges_"))
        return float(series.get('quorate_ranges_leaders{key_space="raw"}', 0)), float(series.get('quorate_ranges_elections_total{key_space="raw"}', 0))


def exact_cpu_seconds(node):
    """Node.cpu_seconds() counts in ticks of 10 ms. This misses threads that have ended."""
    return sum(int(path.read_text().split()[0]) for path in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/schedstat")) / 1e9


def leaders(nodes):
    return [node.counts()[0] for node in nodes]


def seconds_until_led(nodes, groups):
    """No client asks for a group meanwhile."""
    began = time.monotonic()
    wait_for(lambda: time.sleep(0.03) or sum(leaders(nodes)) >= groups, PATIENCE_SECONDS, f"leaders for {groups} groups")
    return time.monotonic() - began


def start_again(cluster, groups):
    cluster.kill_all()
    for node in cluster.nodes:
        node.start()
    return seconds_until_led(cluster.nodes, groups)


def wait_even(cluster, groups):
    """Also waits for the last leadership transfers, which are not part of an idle node's cost."""
    def is_settled():
        before = leaders(cluster.nodes)
        time.sleep(0.3 + groups / 25_000)  # longer than placement pauses between two plans
        return min(before) >= 0.95 * groups // 3 and leaders(cluster.nodes) == before

    wait_for(is_settled, PATIENCE_SECONDS, "even leaders")


def idle_cost(cluster, groups, empty_bytes, seconds):
    """Of the node with the most. The first wait covers the engine's last flush."""
    time.sleep(seconds)
    before = [exact_cpu_seconds(node) for node in cluster.nodes]
    time.sleep(seconds)
    resident = max(node.resident_bytes() for node in cluster.nodes)
    return {"idle_core_percent": 100 * max(exact_cpu_seconds(node) - cpu for node, cpu in zip(cluster.nodes, before)) / seconds,
            "resident_mb": resident / 1e6, "kb_per_group": (resident - empty_bytes) / groups / 1e3}


def lose_node(cluster, groups):
    """Kills the node with most leaders."""
    victim = max(cluster.nodes, key=lambda node: node.counts()[0])
    led = victim.counts()[0]
    victim.kill()
    return {"killed_leaders": led, "failover_s": seconds_until_led([node for node in cluster.nodes if node.alive], groups)}


def restarts(cluster, groups, seconds):
    """Of all nodes, and then of one."""
    figures = {"start_s": start_again(cluster, groups)}
    time.sleep(seconds / 2)
    lose_node(cluster, groups)
    time.sleep(1)
    before = sum(node.counts()[1] for node in cluster.nodes)
    next(node for node in cluster.nodes if not node.alive).start()
    time.sleep(seconds)
    return figures | {"elections_by_restart": sum(node.counts()[1] for node in cluster.nodes) - before}


def of_ranges(directory, groups, seconds):
    with RangeCluster(directory, extra_flags=["--range-merge-after=1h"], node_type=CountedRangeNode) as cluster:
        empty_bytes = max(node.resident_bytes() for node in cluster.start().nodes)
        began = time.monotonic()
        cluster.split_evenly(groups, PATIENCE_SECONDS)
        seconds_until_led(cluster.nodes, groups)
        figures = {"create_s": time.monotonic() - began}
        wait_even(cluster, groups)
        figures["balance_s"] = time.monotonic() - began - figures["create_s"]
        figures |= idle_cost(cluster, groups, empty_bytes, seconds) | lose_node(cluster, groups)
        cluster.extra_flags.append("--range-balance=false")  # a transfer of leadership would count as an election
        return figures | restarts(cluster, groups, seconds)


def of_dragonboat(directory, groups, seconds):
    program = go_program("dragonboat", ROOT / "bench" / "peers")
    with Cluster(directory / "empty", extra_flags=["-groups=1"], binary=program, node_type=DragonboatNode) as cluster:
        start_again(cluster, 1)
        empty_bytes = max(node.resident_bytes() for node in cluster.nodes)
    with Cluster(directory, extra_flags=[f"-groups={groups}"], binary=program, node_type=DragonboatNode) as cluster:
        figures = {"create_s": start_again(cluster, groups)} | idle_cost(cluster, groups, empty_bytes, seconds)
        return figures | lose_node(cluster, groups) | restarts(cluster, groups, seconds)
