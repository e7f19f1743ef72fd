"""Measures how costs grow with nodes and ranges, prints tables, and draws build/bench/scale.svg.

The figures are CPU times, bytes and virtual seconds, so a busy machine changes them little.

    bench/run scale [--part NAME] [--render]
"""

import argparse
import json
import os
import pathlib
import resource
import statistics
import subprocess
import sys
import tempfile
import time

from pairs import ROOT

sys.path.insert(0, str(ROOT / "tests" / "harness"))

import chart  # noqa: E402
from idle_groups import exact_cpu_seconds  # noqa: E402
from processes import wait_for  # noqa: E402
from ranges import NodeInZone, RangeCluster  # noqa: E402

RESULTS = ROOT / "build" / "bench" / "scale.json"
PICTURE = RESULTS.with_suffix(".svg")
FLAGS = ["--range-merge-after=1h"]
IDLE_SECONDS = 10

TITLES = {
    "idle_core_percent": "idle: % of a core", "idle_kb_per_second": "idle: KB sent per second",
    "leader_idle_kb_per_second": "the same for the range table's leader", "memory_mb": "memory, MB",
    "status_kb": "`status` fetches from all nodes, KB", "doctor_kb": "`doctor` fetches from all nodes, KB",
    "doctor_cpu_ms": "CPU time of `doctor`, ms", "idle_plan_ms": "CPU time of one plan, ms",
    "failover_s": "seconds until all ranges have leaders", "repair_s": "seconds of the repair",
    "repair_mb": "MB sent from the loss to the end of the repair", "run_cpu_s": "CPU seconds of the whole simulation"}


def sent_bytes(node):
    lines = node.get("/metrics?nonzero=etcd_network_peer_sent_bytes_total", timeout=30)[1].splitlines()
    return sum(float(line.split()[-1]) for line in lines if not line.startswith("#"))


def wait_until_idle(cluster):
    def is_calm():
        before = cluster.shares()
        time.sleep(5)  # also for the engine's last flush
        counts = [[(one["replicas"], one["leaders"]) for one in shares.values()] for shares in (before, cluster.shares())]
        return len(before) == len(cluster.nodes) and counts[0] == counts[1] and min(counts[0])[0] > 0

    wait_for(is_calm, 900, "the end of balancing")


def idle_cost(cluster):
    """The mean of a node. Its CPU time does not include the requests for its metrics."""
    wait_until_idle(cluster)
    began, sent = time.monotonic(), sum(map(sent_bytes, cluster.nodes))
    cpu_began, cpu = time.monotonic(), sum(map(exact_cpu_seconds, cluster.nodes))
    time.sleep(IDLE_SECONDS)
    cores = (sum(map(exact_cpu_seconds, cluster.nodes)) - cpu) / (time.monotonic() - cpu_began)
    seconds = time.monotonic() - began
    rate = (sum(map(sent_bytes, cluster.nodes)) - sent) / seconds
    return {"idle_core_percent": 100 * cores / len(cluster.nodes), "idle_kb_per_second": rate / 1e3 / len(cluster.nodes),
            "memory_mb": statistics.mean(node.resident_bytes() for node in cluster.nodes) / 1e6}


def doctor_cpu_ms(cluster):
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run([cluster.binary, "doctor", f"--endpoints={cluster.nodes[0].endpoint}"], stdout=subprocess.DEVNULL)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return 1e3 * (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime)


def part_nodes(directory, _options):
    """real processes with 200 ranges, by nodes"""
    with RangeCluster(directory, 3, FLAGS, node_type=NodeInZone) as cluster:
        cluster.start().split_evenly(200)
        for size in (3, 6, 12, 18, 24):
            while len(cluster.nodes) < size:
                wait_for(cluster.add_node().start().ready, 300, "a new node is ready")
            figures = idle_cost(cluster)
            figures |= {f"{command}_kb": cluster.bytes_fetched_by(command) / 1e3 for command in ("status", "doctor")}
            yield size, figures | {"doctor_cpu_ms": statistics.median(doctor_cpu_ms(cluster) for _ in range(5))}


def part_ranges(directory, _options):
    """real processes on 3 nodes, by ranges"""
    for count in (200, 5000, 10_000, 20_000):
        with RangeCluster(directory / str(count), 3, FLAGS) as cluster:
            cluster.start().split_evenly(count, 900)
            yield count, idle_cost(cluster)


def simulate(nodes, ranges):
    done = subprocess.run([ROOT / "build/release/bench/range_scale", str(nodes), str(ranges), "zone"], check=True, stdout=subprocess.PIPE, text=True)
    return {name: float(value) for name, value in map(str.split, done.stdout.splitlines())}


def part_simulated_nodes(_directory, _options):
    """the simulated loss of a zone with 1,000 ranges, by nodes"""
    for nodes in (8, 16, 32, 64):
        yield nodes, simulate(nodes, 1000)


def part_simulated_ranges(_directory, _options):
    """the simulated loss of a zone of 16 nodes, by ranges"""
    for ranges in (1000, 5000, 10_000, 20_000):
        yield ranges, simulate(16, ranges)


def part_largest(_directory, options):
    """the simulated loss of a zone of 128 nodes, by ranges"""
    yield options.ranges, simulate(128, options.ranges)


PARTS = {part.__name__.removeprefix("part_").replace("_", "-"): part
         for part in (part_nodes, part_ranges, part_simulated_nodes, part_simulated_ranges, part_largest)}


def print_table(part, columns):
    print(f"\n| {PARTS[part].__doc__} | " + " | ".join(f"{int(size):,}" for size in columns) + " |\n|" + "---|" * (1 + len(columns)))
    for name, title in TITLES.items():
        if all(name in figures for figures in columns.values()):
            print(f"| {title} | " + " | ".join(chart.number(figures[name]) for figures in columns.values()) + " |")


def draw(results):
    def panel(title, note, axis, **series):
        curves = {label: [(int(size), figures[name]) for size, figures in results[part].items()]
                  for label, (part, name) in series.items() if part in results}
        return chart.Panel(title, note, axis, curves)

    panels = [
        panel("Idle traffic of a node", "KB sent per second", "nodes", real=("nodes", "idle_kb_per_second"),
              simulated=("simulated-nodes", "idle_kb_per_second")),
        panel("Idle CPU of a node", "% of a core", "nodes", real=("nodes", "idle_core_percent"), simulated=("simulated-nodes", "idle_core_percent")),
        panel("Bytes that a command fetches", "KB from all nodes; real processes", "nodes", doctor=("nodes", "doctor_kb"), status=("nodes", "status_kb")),
        panel("Memory of a node", "MB; each of 3 nodes has all ranges", "ranges", real=("ranges", "memory_mb")),
        panel("Planning", "CPU time of one plan, in ms; 16 nodes", "ranges", simulated=("simulated-ranges", "idle_plan_ms")),
        panel("Repair after the loss of a zone", "virtual seconds, without copying data; 16 nodes", "ranges", simulated=("simulated-ranges", "repair_s"))]
    PICTURE.write_text(chart.curves(panels, "Empty ranges and no clients. Each point is one run of ./dev bench scale."))


def main():
    parser = argparse.ArgumentParser(prog="./dev bench scale", description=__doc__.splitlines()[0])
    parser.add_argument("--part", action="append", choices=PARTS, help="measure only these parts; the others keep their last results")
    parser.add_argument("--ranges", type=int, default=5000, help="of the part largest")
    parser.add_argument("--render", action="store_true", help="measure nothing")
    options = parser.parse_args()
    results = json.loads(RESULTS.read_text()) if RESULTS.exists() else {}
    for part in [] if options.render else options.part or PARTS:
        results[part] = {}
        with tempfile.TemporaryDirectory(prefix="quorate-bench-", dir=os.environ.get("QUORATE_BENCH_DIR")) as directory:
            for size, figures in PARTS[part](pathlib.Path(directory), options):
                print(f"{part} {size}: {figures}", flush=True)
                results[part][size] = figures
        RESULTS.parent.mkdir(parents=True, exist_ok=True)
        RESULTS.write_text(json.dumps(results, indent=1))
    for part, columns in results.items():
        print_table(part, columns)
    if results.keys() >= PARTS.keys() - {"largest"}:
        draw(results)
        print(f"\nwrote {PICTURE.relative_to(ROOT)}")


if __name__ == "__main__":
    main()
