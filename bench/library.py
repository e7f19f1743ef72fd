"""The library beside dragonboat, hashicorp/raft and Debian's libraft: the CPU of three durable processes for a commit.

Each program is one node: `PROGRAM NUMBER DIRECTORY ADDRESS1 ADDRESS2 ADDRESS3 GROUPS`. For an input line `IN_FLIGHT MILLISECONDS` it
submits commands of 16 bytes for that time to each group that it leads, and prints how many were committed. A program that can run many
groups also prints how many it leads. No peer takes snapshots.
"""

import argparse
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests" / "harness"))

from pairs import ROOT, print_heading  # noqa: E402
from processes import free_ports, wait_for  # noqa: E402

PEERS = ROOT / "bench" / "peers"
BUILT = ROOT / "build" / "peers"
OURS = ("quorate", "quorate on the loop")
WITH_MANY_GROUPS = (*OURS, "dragonboat")


def programs():
    """Builds the peers. For each system: its program, and the last arguments."""
    BUILT.mkdir(parents=True, exist_ok=True)
    for name, folder in ("dragonboat", "dragonboat/commits"), ("hashicorp", "hashicorp"):
        subprocess.run(["go", "build", "-buildvcs=false", "-o", BUILT / f"{name}-node"], cwd=PEERS / folder, check=True)
    subprocess.run(["cc", "-O2", "-o", BUILT / "libraft-node", PEERS / "libraft" / "main.c", "-lraft", "-luv"], check=True)
    ours = ROOT / "build" / "release" / "bench" / "library_node"
    return {OURS[0]: [ours], OURS[1]: [ours, "loop"], "dragonboat": [BUILT / "dragonboat-node"],
            "hashicorp/raft": [BUILT / "hashicorp-node"], "libraft": [BUILT / "libraft-node"]}


def load(nodes, in_flight, milliseconds):
    """The number of commits, and of groups with a leader."""
    for node in nodes:
        print(in_flight, milliseconds, file=node.stdin, flush=True)
    answers = [[int(word) for word in node.stdout.readline().split()] for node in nodes]
    return sum(answer[0] for answer in answers), sum(answer[1] if answer[1:] else answer[0] > 0 for answer in answers)


def cpu_seconds(nodes):
    fields = [pathlib.Path(f"/proc/{node.pid}/stat").read_text().rsplit(") ", 1)[1].split() for node in nodes]
    return sum(int(one[11]) + int(one[12]) for one in fields) / os.sysconf("SC_CLK_TCK")


def measure_idle(nodes, seconds):
    """Percent of a core and threads, each of the node that has the most."""
    time.sleep(2)
    before = [cpu_seconds([node]) for node in nodes]
    time.sleep(seconds)
    return (max(100 * (cpu_seconds([node]) - earlier) / seconds for node, earlier in zip(nodes, before)),
            max(len(os.listdir(f"/proc/{node.pid}/task")) for node in nodes))


def measure(program, directory, groups, loads, options):
    """For each number of commands in flight per group: microseconds of CPU for a commit, and commits a second. For 0: measure_idle."""
    addresses = [f"127.0.0.1:{port}" for port in free_ports(3)]
    nodes = []
    try:
        for number in "123":
            (directory / number).mkdir()
            command = [program[0], number, directory / number, *addresses, str(groups), *program[1:]]
            nodes.append(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        wait_for(lambda: load(nodes, 1, 300)[1] == groups, 180, "each group has a leader")
        figures = {}
        for in_flight in loads:
            if in_flight == 0:
                figures[0] = measure_idle(nodes, options.idle_seconds)
                continue
            before, began = cpu_seconds(nodes), time.monotonic()
            commits, _ = load(nodes, in_flight, options.milliseconds)
            figures[in_flight] = (1e6 * (cpu_seconds(nodes) - before) / commits, commits / (time.monotonic() - began))
        return figures
    finally:
        for node in nodes:
            node.kill()
            node.communicate()


def measure_rounds(order, groups, loads, options):
    rounds = [{} for _ in range(options.rounds)]
    for figures in rounds:
        for name, program in order:
            with tempfile.TemporaryDirectory(prefix="quorate-bench-", dir=os.environ.get("QUORATE_BENCH_DIR")) as directory:
                figures[name] = measure(program, pathlib.Path(directory), groups, loads, options)
        order = order[::-1]
    return rounds


def medians(rounds, name, in_flight):
    return [statistics.median(one[name][in_flight][column] for one in rounds) for column in (0, 1)]


def print_table(title, in_flight, rounds):
    print(f"\n{title:21} us of CPU   commits/s   ratio of CPU:", " / ".join(OURS))
    for name in rounds[0]:
        cpu, rate = medians(rounds, name, in_flight)
        ratios = [statistics.median(one[ours][in_flight][0] / one[name][in_flight][0] for one in rounds) for ours in OURS]
        print(f"{name:20} {cpu:10.1f} {rate:11,.0f}   {ratios[0]:.2f} / {ratios[1]:.2f}")


def main():
    parser = argparse.ArgumentParser(prog="./dev bench library", description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=5, help="each measures all systems, in the opposite order of the last")
    parser.add_argument("--milliseconds", type=int, default=3000, help="of each measurement")
    parser.add_argument("--groups", type=int, default=1000, help="in the last two tables; each busy group has one command in flight")
    parser.add_argument("--idle-seconds", type=int, default=10, help="of each measurement of idle groups")
    options = parser.parse_args()
    systems = programs()
    print_heading("library", "dragonboat v4, hashicorp/raft 1.7.2, libraft 0.15")
    loads = (1, 1000)
    rounds = measure_rounds(list(systems.items()), 1, loads, options)
    for in_flight in loads:
        print_table(f"{in_flight} in flight", in_flight, rounds)
    rounds = measure_rounds([(name, systems[name]) for name in WITH_MANY_GROUPS], options.groups, (1, 0), options)
    print_table(f"{options.groups} busy groups", 1, rounds)
    print(f"\n{options.groups} idle groups".ljust(20), "% of a core     threads")
    for name in OURS:
        print("{:20} {:10.1f} {:11.0f}".format(name, *medians(rounds, name, 0)))


if __name__ == "__main__":
    main()
