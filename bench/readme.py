"""Measures the table of README.md, in about five minutes on two cores: Quorate beside etcd and ZooKeeper, in alternating pairs of runs.

    ./dev bench readme [--pairs N] [--json FILE] [--svg docs/pictures/benchmarks.svg]
    ./dev bench readme --from FILE [--svg FILE]          prints and draws earlier results, and measures nothing

Each run against etcd has a new cluster. ZooKeeper gets faster for a long time, because the JVM compiles its code while it runs. So for
its rows both clusters are started once and warmed up, and then take turns.
"""

import argparse
import datetime
import json
import os
import pathlib
import platform
import re
import signal
import statistics
import subprocess
import sys

import beside_etcd
import beside_zookeeper
import chart
from pairs import ROOT, Row, alternate, calibrate

from processes import BINARY

WARM_UP_FACTOR = 3  # the warm-up for a row of ZooKeeper is as long as this many runs

#: Each metric's title, its name in the figures of a run, the factor from that figure to the unit, and the unit.
METRICS = {"latency": ("median latency", "p50", 1e-3, "ms"),
           "failover": ("time to first write", "p50", 1e-3, "ms"),
           "throughput": ("throughput", "rate", 1, "writes/s"),
           "reads": ("throughput", "rate", 1, "reads/s"),
           "events": ("throughput", "rate", 1, "events/s")}


def progress(text):
    print(text, file=sys.stderr, flush=True)


def result_of(row, metric, baseline, runs):
    return {"name": row.name, "workload": row.what, "metric": metric, "baseline": baseline, "runs": runs}


def measure_etcd(pairs, scale):
    rows = [("latency", Row("put-1", "sequential puts", beside_etcd.puts_go(int(1500 * scale), 1, 1))),
            ("throughput", Row("put-1000", "1,000 concurrent puts", beside_etcd.puts_go(int(30_000 * scale), 100, 1000))),
            ("failover", Row("kill", "failover after kill -9 of the leader", beside_etcd.failover(signal.SIGKILL))),
            ("failover", Row("stop", "failover after the leader freezes", beside_etcd.failover(signal.SIGSTOP)))]
    for metric, row in rows:
        progress(f"etcd: {row.what}")
        runs = alternate({"quorate": BINARY, "baseline": None}, pairs, lambda program: beside_etcd.run_once(program, row))
        yield result_of(row, metric, "etcd", runs)


def sets(operations, connections):
    """One request in flight on each connection. A single client uses the leader."""
    return lambda cluster, factor=1: beside_zookeeper.run(
        cluster.nodes if connections > 1 else [cluster.leader()], "set", factor * operations, connections, 1)


def measure_zookeeper(pairs, scale):
    rows = [("latency", Row("set-1", "sequential sets", sets(int(4000 * scale), 1))),
            ("throughput", Row("set-1000", "1,000 concurrent sets", sets(int(100_000 * scale), 1000)))]
    with beside_zookeeper.started_cluster(BINARY) as ours, beside_zookeeper.started_cluster(None) as theirs:
        progress("ZooKeeper: warm-up")
        for _, row in reversed(rows):
            for cluster in theirs, ours:
                row.measure(cluster, WARM_UP_FACTOR)
        for metric, row in rows:
            progress(f"ZooKeeper: {row.what}")
            yield result_of(row, metric, "ZooKeeper", alternate({"quorate": ours, "baseline": theirs}, pairs, row.measure))


def output_of(*command):
    return subprocess.run(command, capture_output=True, text=True).stdout.strip()


def measure(pairs, scale, measure_rows, versions):
    cpu = re.search(r"^model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text(), re.M)
    return {"commit": output_of("git", "-C", ROOT, "describe", "--always", "--abbrev=8", "--exclude=*", "--dirty"),
            "date": datetime.date.today().isoformat(),
            "machine": {"cpu": cpu[1] if cpu else platform.machine(), "cores": len(os.sched_getaffinity(0)),
                        "memory_gb": round(os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30),
                        "kernel": platform.release(), "fdatasync_us": round(calibrate()), "load_before": round(os.getloadavg()[0], 2)},
            "baselines": {name: version() for name, version in versions.items()},
            "pairs": pairs,
            "scale": scale,
            "rows": list(measure_rows(pairs, scale))}


def panel_of(row):
    metric, figure, factor, unit = METRICS[row["metric"]]

    def bar(name, system):
        values = [factor * run[figure] for run in row["runs"][system]]
        return chart.Bar(name, statistics.median(values), min(values), max(values))

    return chart.Panel(f"{row['baseline']} API: {row['workload']}", metric, unit, figure == "rate",
                       [bar("Quorate", "quorate"), bar(row["baseline"], "baseline")])


def caption_of(results):
    baselines = ", ".join(f"{name} {version}" for name, version in results["baselines"].items())
    return (f"Median (min–max) of {results['pairs']} runs. Quorate {results['commit']}, {baselines}; "
            f"{results['machine']['cores']} cores, {results['date']}.")


def table_of(panels):
    def cell(bar, unit):
        return f"{chart.number(bar.median)} {unit} ({chart.number(bar.low)}–{chart.number(bar.high)})"

    lines = ["| Workload | Metric | Quorate | Baseline |", "|---|---|---|---|"]
    for panel in panels:
        ours, theirs = panel.bars
        lines.append(f"| {panel.title} | {panel.metric} | {cell(ours, panel.unit)} | {theirs.name}: {cell(theirs, panel.unit)} |")
    return "\n".join(lines)


def main(name, description, measure_rows, versions, svg=None):
    """measure_rows(pairs, scale) yields a result_of() for each row. `versions` has a function for the version of each baseline."""
    results_file = "benchmarks.json" if name == "readme" else f"{name}.json"
    parser = argparse.ArgumentParser(prog=f"./dev bench {name}", description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--pairs", type=int, default=5, help="runs of each system for each row (5)")
    parser.add_argument("--scale", type=float, default=1.0, help="of the number of operations (1)")
    parser.add_argument("--json", type=pathlib.Path, default=ROOT / "build" / results_file, metavar="FILE",
                        help=f"where the results of all runs are written (build/{results_file})")
    parser.add_argument("--from", dest="earlier", type=pathlib.Path, metavar="FILE", help="read the results from this file")
    parser.add_argument("--svg", type=pathlib.Path, default=svg, metavar="FILE", help="draw a bar chart")
    arguments = parser.parse_args()
    if arguments.earlier:
        results = json.loads(arguments.earlier.read_text())
    elif not os.environ.get("QUORATE_PEER_LOAD"):
        parser.error("etcd's Go client (bench/peers/load) could not be built")
    else:
        results = measure(arguments.pairs, arguments.scale, measure_rows, versions)
        arguments.json.write_text(json.dumps(results, indent=1) + "\n")
        progress(f"wrote {arguments.json}")
    panels = [panel_of(row) for row in results["rows"]]
    print(table_of(panels), caption_of(results), sep="\n\n")
    if arguments.svg:
        arguments.svg.write_text(chart.draw(panels, caption_of(results)))
        progress(f"wrote {arguments.svg}")


if __name__ == "__main__":
    main("readme", __doc__, lambda pairs, scale: [*measure_etcd(pairs, scale), *measure_zookeeper(pairs, scale)],
         {"etcd": beside_etcd.peer_version, "ZooKeeper": beside_zookeeper.peer_version})
