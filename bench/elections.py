"""Counts needless elections. Two clusters run at the same time and write a few keys a second: one with the time-out that adapts, and one
with a fixed 1,000 ms. No member fails. Nothing is asserted.

    bench/run elections [--minutes N] [--row idle|busy|jitter]
"""

import argparse
import contextlib
import pathlib
import re
import subprocess
import sys
import tempfile
import time

from pairs import ROOT

from etcd_client import Client, grpc
from processes import FIXED_TIMEOUT, Cluster, free_ports

ROWS = {"idle": "nothing else runs", "busy": "ten busy loops", "jitter": "each message takes 25 to 75 ms"}


def run_beside(stack, *command):
    process = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, text=True))
    stack.callback(process.kill)
    return process


def delay_links(stack, cluster):
    for node, port in zip(cluster.nodes, free_ports(len(cluster.nodes))):
        node.peer_listen = f"http://127.0.0.1:{port}"
        relay = run_beside(stack, sys.executable, ROOT / "tests/harness/relay.py", f"127.0.0.1:{node.peer_port}", "127.0.0.1", str(port))
        print("delay 0.025\njitter 0.05", file=relay.stdin, flush=True)


def leader_changes(cluster):
    return max(node.metric("etcd_server_leader_changes_seen_total") for node in cluster.nodes)


def of_all_links(cluster, metric):
    return [float(value) for node in cluster.nodes for value in re.findall(rf"^{metric}{{.*}} (\S+)", node.get("/metrics")[1], re.M)]


def measure(row, minutes):
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="quorate-bench-")))
        clusters = {name: stack.enter_context(Cluster(directory / name, extra_flags=flags))
                    for name, flags in (("adaptive", []), ("fixed", [FIXED_TIMEOUT]))}
        for cluster in clusters.values():
            if row == "jitter":
                delay_links(stack, cluster)
            cluster.start()
        before = {name: leader_changes(cluster) for name, cluster in clusters.items()}
        clients = [Client(cluster.leader().endpoint) for cluster in clusters.values()]
        for _ in range(10 if row == "busy" else 0):
            run_beside(stack, "sh", "-c", "while :; do :; done")
        end = time.monotonic() + 60 * minutes
        while time.monotonic() < end:
            time.sleep(0.1)
            for client in clients:
                with contextlib.suppress(grpc.RpcError):  # during an election, which is counted
                    client.put(b"key", b"value")
        print(f"{row}: {ROWS[row]}, {minutes:g} minutes")
        for name, cluster in clusters.items():
            timeouts = of_all_links(cluster, "quorate_peer_timeout_seconds")
            print(f"   {name}: {leader_changes(cluster) - before[name]:.0f} elections, "
                  f"{sum(of_all_links(cluster, 'quorate_peer_wrong_suspicions_total')):.0f} wrong suspicions, "
                  f"time-out at the end {1000 * min(timeouts):.0f} to {1000 * max(timeouts):.0f} ms", flush=True)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--minutes", type=float, default=10)
    parser.add_argument("--row", action="append", choices=ROWS, help="only these rows")
    arguments = parser.parse_args()
    for row in arguments.row or ROWS:
        measure(row, arguments.minutes)


if __name__ == "__main__":
    main()
