"""Runs a benchmark on two systems in pairs, and prints ratios. The order of the pairs alternates (ABBA).

All benchmarks save their results in one format: {row: {system: [{figure: value} for each run]}}.
"""

import argparse
import contextlib
import copy
import json
import math
import os
import pathlib
import platform
import resource
import statistics
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(1, str(ROOT / "tests" / "harness"))

from processes import BINARY  # noqa: E402

MEASURING_SECONDS = 1.5  # after this time the links of a new cluster have been measured


def cpu_seconds(cluster):
    return sum(node.cpu_seconds() for node in cluster.nodes)


def field_of(node, file, name):
    return next(int(line.split()[1]) for line in open(f"/proc/{node.process.pid}/{file}") if line.startswith(name))


class Row:
    """One line of the table: what is measured, how often, and which figures come out."""

    def __init__(self, name, what, measure, has_tls=False, most_pairs=100, flags=(), members=3, prefix=()):
        self.name = name
        self.what = what
        self.measure = measure
        self.has_tls = has_tls
        self.most_pairs = most_pairs
        self.flags = list(flags)  # for `quorate serve`
        self.members = members
        self.prefix = list(prefix)  # words before each server's command

    def with_flags(self, flags):
        row = copy.copy(self)
        row.flags = [*flags, *self.flags]
        return row


def client_cpu_seconds():
    """CPU time of the load programs that have ended; the nodes end later."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def loop_seconds(cluster):
    """CPU time of each node's first thread, which in Quorate is the event loop."""
    return [int(pathlib.Path(f"/proc/{node.process.pid}/schedstat").read_text().split()[0]) / 1e9 for node in cluster.nodes]


def thread_seconds(cluster, prefix):
    """CPU time of each thread of the nodes whose name has this prefix, by its folder in /proc."""
    threads = (thread for node in cluster.nodes for thread in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir())
    seconds = {}
    for thread in threads:
        with contextlib.suppress(OSError):  # the thread has ended
            if (thread / "comm").read_text().startswith(prefix):
                seconds[thread] = int((thread / "schedstat").read_text().split()[0]) / 1e9
    return seconds


def counted(cluster, work):
    """Runs `work` and adds the CPU per operation in microseconds: of the servers, the client, the busiest loop and client thread."""
    before, client_before, loops_before = cpu_seconds(cluster), client_cpu_seconds(), loop_seconds(cluster)
    threads_before = thread_seconds(cluster, "clients")
    figures = work()
    figures["loop_us"] = 1e6 * max(b - a for a, b in zip(loops_before, loop_seconds(cluster))) / figures["operations"]
    threads = [seconds - threads_before[thread] for thread, seconds in thread_seconds(cluster, "clients").items()]
    figures["thread_us"] = 1e6 * max(threads, default=0) / figures["operations"]
    figures["cpu_us"] = 1e6 * (cpu_seconds(cluster) - before) / figures["operations"]
    figures["client_us"] = 1e6 * (client_cpu_seconds() - client_before) / figures["operations"]
    return figures


def calibrate():
    """The median time of fdatasync into space that was written before, in microseconds. It shows the speed of the disk."""
    with tempfile.NamedTemporaryFile(dir=os.environ.get("QUORATE_BENCH_DIR")) as file:
        file.write(bytes(1 << 20))
        os.fsync(file.fileno())
        took = []
        for i in range(300):
            began = time.monotonic()
            os.pwrite(file.fileno(), bytes(300), i * 512)
            os.fdatasync(file.fileno())
            took.append(time.monotonic() - began)
    return 1e6 * statistics.median(took)


def describe(name, ours, theirs):
    """Median of each side, ratio per pair: median and range."""
    if not theirs:
        return f"{name} {statistics.median(ours):.1f} ({min(ours):.1f}..{max(ours):.1f})"
    ratios = [a / b for a, b in zip(ours, theirs) if b]
    medians = f"{name} {statistics.median(ours):.1f} / {statistics.median(theirs):.1f}"
    if not ratios:
        return medians
    return f"{medians}  ratio {statistics.median(ratios):.2f} ({min(ratios):.2f}..{max(ratios):.2f})"


def common_arguments():
    """The arguments that all comparisons have."""
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("--pairs", type=int, default=7)
    parser.add_argument("--scale", type=float, default=1.0, help="of the number of operations")
    parser.add_argument("--row", action="append", help="only these rows")
    parser.add_argument("--json", help="write every figure to this file")
    parser.add_argument("--alone", action="store_true", help="without the other system beside it")
    parser.add_argument("--before", metavar="PROGRAM", help="an earlier build of quorate, as a third system")
    parser.add_argument("--flag", action="append", default=[], help="for `quorate serve`, such as --flag=--client-threads=2")
    parser.add_argument("--before-flag", action="append", default=[], metavar="FLAG",
                        help="the flags of the third system; without --before, it is this build")
    parser.add_argument("--quick", action="store_true", help="1 pair of a tenth of the operations")
    return parser


def parse(parser):
    arguments = parser.parse_args()
    if arguments.quick:
        arguments.pairs, arguments.scale = 1, 0.1
    return arguments


def print_heading(consensus, peer):
    """Prints the compared systems, and the speed of the machine."""
    revision = subprocess.run(["git", "-C", ROOT, "rev-parse", "--short", "HEAD"], capture_output=True, text=True)
    print(f"quorate {revision.stdout.strip()} ({consensus}) / {peer}, {platform.release()}, {os.cpu_count()} cores, "
          f"fdatasync p50 {calibrate():.0f} us", flush=True)


def alternate(systems, pairs, run):
    """Calls run(value) `pairs` times for each value of the dictionary `systems`, in alternating order. Returns the results by key."""
    results = {name: [] for name in systems}
    for pair in range(pairs):
        for name in systems if pair % 2 == 0 else reversed(systems):
            results[name].append(run(systems[name]))
    return results


def save(results, path):
    """Writes the results for `--json`, if that is given."""
    if path:
        pathlib.Path(path).write_text(json.dumps(results, indent=1))


def print_table(title, runs):
    """Prints the median of each figure for each system, and in parentheses the ratio of the first system to it."""
    print(f"\n{title:48}" + "".join(f"{system:>22}" for system in runs))
    for figure in runs["quorate"][0]:
        ours, *others = (statistics.median(run[figure] for run in own) for own in runs.values())
        print(f"{figure:48}{ours:22.1f}" + "".join(f"{other:14.1f} ({ours / other if other else math.nan:5.2f})" for other in others), flush=True)


def compare(rows, peer, arguments, run_once):
    """Measures each row with run_once(program, row), and prints and returns the results. `program` is a build of quorate, or None for `peer`."""
    systems = {"quorate": (BINARY, arguments.flag)}
    if arguments.before or arguments.before_flag:
        systems["before"] = (arguments.before or BINARY, arguments.before_flag)
    if not arguments.alone:
        systems[peer] = (None, [])
    results = {}
    for row in rows:
        if arguments.row and row.name not in arguments.row:
            continue
        runs = alternate(systems, min(arguments.pairs, row.most_pairs), lambda system: run_once(system[0], row.with_flags(system[1])))
        sides = results[row.name] = {"quorate": [], "before": [], peer: []} | runs
        print(f"{row.name}: {row.what}", flush=True)
        for figure in sides["quorate"][0]:
            if figure != "operations" and (figure != "thread_us" or sides["quorate"][0][figure]):
                ours, earlier, theirs = ([figures[figure] for figures in side if figure in figures] for side in sides.values())
                line = describe(figure, ours, [] if figure in ("loop_us", "thread_us") else theirs)
                print("   " + line + (describe("   beside before:", ours, earlier) if earlier else ""), flush=True)
        save(results, arguments.json)
    return results
