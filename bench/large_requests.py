"""Sends large requests beside 200 small puts a second, to three nodes of Quorate, or of etcd if QUORATE_PEER_ETCD names one.

Prints a line for each request: its duration, and its effect on the puts and the leader (docs/internals/measurements.md).

    bench/large_requests.py [--system quorate|etcd] [--keys N] [--big-values N] [--step NAME]...
"""

import argparse
import pathlib
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "harness"))

from beside_etcd import make_cluster  # noqa: E402
from etcd_client import Client  # noqa: E402
from large_work import STEPS, Scene, beside_small_puts  # noqa: E402
from processes import wait_for  # noqa: E402


def leader_of(cluster, clients):
    """The leader according to the node's own status, which works for both systems."""

    def look():
        for node, client in zip(cluster.nodes, clients):
            status = client.status()
            if status.leader and status.leader == status.header.member_id:
                return node, client
        return None

    return wait_for(look, 30, "a leader")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--system", choices=["quorate", "etcd"], default="quorate")
    parser.add_argument("--keys", type=int, default=500_000)
    parser.add_argument("--big-values", type=int, default=300)
    parser.add_argument("--step", action="append", choices=STEPS)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="quorate-large-") as directory, \
            make_cluster(options.system, pathlib.Path(directory) / "cluster") as cluster:
        cluster.start()
        clients = [Client(node.endpoint) for node in cluster.nodes]
        Scene(leader_of(cluster, clients)[1], options.keys, options.big_values).fill()
        print(f"{options.system}: {options.keys} keys of 450 bytes, {options.big_values} values of 1 MB", flush=True)
        for step in options.step or STEPS:
            node, client = leader_of(cluster, clients)
            scene = Scene(client, options.keys, options.big_values)
            result = beside_small_puts(client, node.endpoint, getattr(scene, step))
            print(f"{step:18}", *(f"{name}={value}" for name, value in result.items()), flush=True)


if __name__ == "__main__":
    main()
