"""Measures Quorate beside etcd under the highest load, for a machine with 16 cores or more, and draws a chart.

    ./dev bench cores [--pairs N] [--scale PART] [--svg FILE]

Three members of each system run on this machine, with their default flags. The load grows with the number of cores. With fewer than
about 12, the members and the client compete for them, so the result shows their CPU time and not the limit of one member.
"""

import argparse
import os
import pathlib

import beside_etcd
import chart
from pairs import ROOT, Row, common_arguments, compare, parse


def rows(scale, cores):
    scale *= cores / 2
    puts = beside_etcd.writers(int(50_000 * scale), 100, 100 * max(10, 2 * cores))
    key = beside_etcd.field(1, beside_etcd.key_bytes(7))
    reads = beside_etcd.h2(beside_etcd.RANGE, key, int(75_000 * scale), 100, 10, threads=max(1, cores // 4))
    return [Row("put-512", "puts of 512 bytes", puts),
            Row("put-512-tls", "puts of 512 bytes, TLS", puts, has_tls=True),
            Row("range-h2load-tls", "linearizable reads, TLS", reads, has_tls=True),
            Row("watch-tls", "events for 1,000 watchers of one key, TLS", beside_etcd.watch("watch", int(300 * scale), 100, 1000), has_tls=True)]


def main():
    parser = argparse.ArgumentParser(prog="./dev bench cores", description=__doc__.splitlines()[0], parents=[common_arguments()])
    parser.add_argument("--svg", type=pathlib.Path, default=ROOT / "build" / "cores.svg", metavar="FILE", help="the chart (build/cores.svg)")
    arguments, cores = parse(parser), len(os.sched_getaffinity(0))
    chosen = rows(arguments.scale, cores)
    results = compare(chosen, "etcd", arguments, beside_etcd.run_once)
    panels = [chart.Panel(row.what, "throughput; higher is better", "per second",
                          {system: [run["rate"] for run in runs] for system, runs in results[row.name].items() if runs})
              for row in chosen if row.name in results]
    arguments.svg.write_text(chart.bars(panels, f"{arguments.pairs} runs on {cores} cores; etcd {beside_etcd.peer_version()}.", ours=["quorate"]))


if __name__ == "__main__":
    main()
