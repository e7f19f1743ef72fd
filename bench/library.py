"""The library beside dragonboat, hashicorp/raft and Debian's libraft: the CPU of three durable processes for a commit.

Each program is one node: `PROGRAM NUMBER DIRECTORY ADDRESS1 ADDRESS2 ADDRESS3`. For an input line `IN_FLIGHT MILLISECONDS` the leader
submits commands of 16 bytes for that time, and prints how many were committed. The other nodes print 0. No peer takes snapshots.
"""

import argparse
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests" / "harness"))

from pairs import ROOT, print_heading  # noqa: E402
from processes import free_ports, wait_for  # noqa: E402

PEERS = ROOT / "bench" / "peers"
BUILT = ROOT / "build" / "peers"
OURS = ("quorate", "quorate on the loop")


def programs():
    """Builds the peers. For each system: its program, and the last arguments."""
    BUILT.mkdir(parents=True, exist_ok=True)
    for name, folder in ("dragonboat", "dragonboat/commits"), ("hashicorp", "hashicorp"):
        subprocess.run(["go", "build", "-buildvcs=false", "-o", BUILT / f"{name}-node"], cwd=PEERS / folder, check=True)
    subprocess.run(["cc", "-O2", "-o", BUILT / "libraft-node", PEERS / "libraft" / "main.c", "-lraft", "-luv"], check=True)
    ours = ROOT / "build" / "release" / "bench" / "library_node"
    return {OURS[0]: [ours], OURS[1]: [ours, "loop"], "dragonboat": [BUILT / "dragonboat-node"],
            "hashicorp/raft": [BUILT / "hashicorp-node"], "libraft": [BUILT / "libraft-node"]}


def commits_of(node, in_flight, milliseconds):
    print(in_flight, milliseconds, file=node.stdin, flush=True)
    return int(node.stdout.readline())


def cpu_seconds(nodes):
    fields = [pathlib.Path(f"/proc/{node.pid}/stat").read_text().rsplit(") ", 1)[1].split() for node in nodes]
    return sum(int(one[11]) + int(one[12]) for one in fields) / os.sysconf("SC_CLK_TCK")


def measure(program, directory, loads, milliseconds):
    """For each number of commands in flight: microseconds of CPU for a commit, and commits a second."""
    addresses = [f"127.0.0.1:{port}" for port in free_ports(3)]
    nodes = []
    try:
        for number in "123":
            (directory / number).mkdir()
            command = [program[0], number, directory / number, *addresses, *program[1:]]
            nodes.append(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        leader = wait_for(lambda: next((node for node in nodes if commits_of(node, 1, 300)), None), 30, "a leader")
        figures = {}
        for in_flight in loads:
            before = cpu_seconds(nodes)
            commits = commits_of(leader, in_flight, milliseconds)
            figures[in_flight] = (1e6 * (cpu_seconds(nodes) - before) / commits, 1e3 * commits / milliseconds)
        return figures
    finally:
        for node in nodes:
            node.kill()
            node.communicate()


def print_table(in_flight, rounds):
    print(f"\n{in_flight} in flight".ljust(22), "us of CPU   commits/s   ratio of CPU:", " / ".join(OURS))
    for name in rounds[0]:
        cpu, rate = (statistics.median(one[name][in_flight][column] for one in rounds) for column in (0, 1))
        ratios = [statistics.median(one[ours][in_flight][0] / one[name][in_flight][0] for one in rounds) for ours in OURS]
        print(f"{name:20} {cpu:10.1f} {rate:11,.0f}   {ratios[0]:.2f} / {ratios[1]:.2f}")


def main():
    parser = argparse.ArgumentParser(prog="./dev bench library", description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=5, help="each measures all systems, in the opposite order of the last")
    parser.add_argument("--milliseconds", type=int, default=3000, help="of each measurement")
    options = parser.parse_args()
    loads = (1, 1000)
    order = list(programs().items())
    print_heading("library", "dragonboat v4, hashicorp/raft 1.7.2, libraft 0.15")
    rounds = [{} for _ in range(options.rounds)]
    for figures in rounds:
        for name, program in order:
            with tempfile.TemporaryDirectory(prefix="quorate-bench-", dir=os.environ.get("QUORATE_BENCH_DIR")) as directory:
                figures[name] = measure(program, pathlib.Path(directory), loads, options.milliseconds)
        order.reverse()
    for in_flight in loads:
        print_table(in_flight, rounds)


if __name__ == "__main__":
    main()
