"""The library beside dragonboat, hashicorp/raft and Debian's libraft: the CPU of three durable processes for a commit.

Each program is one node: `PROGRAM NUMBER DIRECTORY ADDRESS1 ADDRESS2 ADDRESS3 GROUPS`. For an input line `IN_FLIGHT MILLISECONDS` it
submits commands of 16 bytes for that time to each group that it leads, and prints how many were committed. A program that can run many
groups also prints how many it leads. No peer takes snapshots.
"""

import argparse
import os
import pathlib
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests" / "harness"))

from pairs import ROOT, alternate, print_heading, print_table, save  # noqa: E402
from processes import free_ports, wait_for  # noqa: E402

PEERS = ROOT / "bench" / "peers"
BUILT = ROOT / "build" / "peers"
PROGRAM = ROOT / "build" / "release" / "bench" / "library_node"
OURS = ("quorate", "quorate on the loop")
WITH_MANY_GROUPS = (*OURS, "dragonboat")
VERSIONS = "dragonboat v4, hashicorp/raft 1.8.0, libraft 0.15"


def programs():
    """Builds the peers. For each system: its program, and the last arguments."""
    BUILT.mkdir(parents=True, exist_ok=True)
    for name, folder in ("dragonboat", "dragonboat/commits"), ("hashicorp", "hashicorp"):
        subprocess.run(["go", "build", "-buildvcs=false", "-o", BUILT / f"{name}-node"], cwd=PEERS / folder, check=True)
    subprocess.run(["cc", "-O2", "-o", BUILT / "libraft-node", PEERS / "libraft" / "main.c", "-lraft", "-luv"], check=True)
    return {OURS[0]: [PROGRAM], OURS[1]: [PROGRAM, "loop"], "dragonboat": [BUILT / "dragonboat-node"],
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
    return {"idle_core_percent": max(100 * (cpu_seconds([node]) - earlier) / seconds for node, earlier in zip(nodes, before)),
            "idle_threads": max(len(os.listdir(f"/proc/{node.pid}/task")) for node in nodes)}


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
                figures |= measure_idle(nodes, options.idle_seconds)
                continue
            before, began = cpu_seconds(nodes), time.monotonic()
            commits, _ = load(nodes, in_flight, options.milliseconds)
            figures[f"cpu_us_{in_flight}_in_flight"] = 1e6 * (cpu_seconds(nodes) - before) / commits
            figures[f"rate_{in_flight}_in_flight"] = commits / (time.monotonic() - began)
        return figures
    finally:
        for node in nodes:
            node.kill()
            node.communicate()


def measure_rounds(systems, groups, loads, options):
    def run(program):
        with tempfile.TemporaryDirectory(prefix="quorate-bench-", dir=os.environ.get("QUORATE_BENCH_DIR")) as directory:
            return measure(program, pathlib.Path(directory), groups, loads, options)

    return alternate(systems, options.rounds, run)


def main():
    parser = argparse.ArgumentParser(prog="./dev bench library", description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=5, help="each measures all systems, in the opposite order of the last")
    parser.add_argument("--milliseconds", type=int, default=3000, help="of each measurement")
    parser.add_argument("--groups", type=int, default=1000, help="of the row many-groups; each busy group has one command in flight")
    parser.add_argument("--idle-seconds", type=int, default=10, help="of each measurement of idle groups")
    parser.add_argument("--row", action="append", choices=("one-group", "many-groups"), help="only these rows")
    parser.add_argument("--json", help="write every figure to this file")
    options = parser.parse_args()
    systems, results = programs(), {}
    print_heading("library", VERSIONS)
    rows = {"one-group": (systems, 1, (1, 1000)), "many-groups": ({name: systems[name] for name in WITH_MANY_GROUPS}, options.groups, (1, 0))}
    for name in options.row or rows:
        results[name] = measure_rounds(*rows[name], options)
        print_table(name, results[name])
        save(results, options.json)


if __name__ == "__main__":
    main()
