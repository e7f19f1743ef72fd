"""A modest client beside a flood of lists, of writes, and of hung readers: Quorate, etcd and ZooKeeper, with three members each.

The modest client makes a write and a read, 50 times a second, on the member that is flooded. A request fails after 5 s.

`--sustained MINUTES` measures throughput instead. Three members with a small CPU limit get three times the puts that they can serve,
in an open loop and with deadlines. Their history is compacted meanwhile. That needs cgroups (tests/harness/cgroups.py).
"""

import argparse
import contextlib
import os
import pathlib
import struct
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests" / "harness"))

import grpc

from beside_etcd import ETCD_QUOTA, QuietEtcdNode, peer_version
from beside_zookeeper import Server, ZookeeperServer
from cgroups import cpu_limit
from etcd_client import Client, pb
from floods import grpc_flood, hung_grpc, zookeeper_flood
from go_load import reports
from pairs import alternate, print_table
from processes import Cluster, Node
from zookeeper_wire import OPEN_ACL, Link, acl, data, text, transaction

TIMEOUT = 5
WARM_UP_SECONDS = 2
ANY_VERSION = struct.pack(">i", -1)
COMPACTION_SECONDS = 15
INTERVAL_SECONDS = 10
ETCD = {"extra_flags": [ETCD_QUOTA], "node_type": QuietEtcdNode}


def etcd_load(node):
    """The floods, and the modest client's requests. A list has 4 MB."""
    client = Client(node.endpoint)
    for i in range(400):
        client.put(b"/list/%03d" % i, os.urandom(10_000))
    lists = (node.client_port, "/etcdserverpb.KV/Range", pb.RangeRequest(key=b"/list/", range_end=b"/list0").SerializeToString())
    put = pb.PutRequest(key=b"/flood", value=os.urandom(1000)).SerializeToString()
    floods = {"lists": lambda: grpc_flood(*lists, 16, 16),
              "writes": lambda: grpc_flood(node.client_port, "/etcdserverpb.KV/Put", put, 64, 256),
              "hung": lambda: hung_grpc(*lists, 16, 16)}
    return floods, [lambda: client.put(b"/modest", b"x", timeout=TIMEOUT), lambda: client.range(b"/modest", timeout=TIMEOUT)]


def zookeeper_load(node):
    """Like etcd_load(). A list has 10,000 names."""
    links = [Link(node.tree_port, 40_000)]
    paths = ["/list", "/flood", "/modest", *(f"/list/{i:020}" for i in range(10_000))]
    for at in range(0, len(paths), 1000):
        links[0].ask(*transaction(14, [(1, text(path) + data(b"") + acl(OPEN_ACL) + bytes(4), "") for path in paths[at:at + 1000]]))

    def ask(kind, body):
        link = links.pop() if links else Link(node.tree_port, 40_000)
        link.socket.settimeout(TIMEOUT)
        if link.ask(kind, text("/modest") + body, "")[2] != 0:
            raise OSError("the request was refused")
        links.append(link)

    lists = (node.tree_port, 8, text("/list") + b"\0", 16)
    floods = {"lists": lambda: zookeeper_flood(*lists),
              "writes": lambda: zookeeper_flood(node.tree_port, 5, text("/flood") + data(os.urandom(1000)) + ANY_VERSION, 64),
              "hung": lambda: zookeeper_flood(*lists, reads=False)}
    return floods, [lambda: ask(5, data(b"x") + ANY_VERSION), lambda: ask(4, b"\0")]


def measure(options, load, flood, seconds):
    """Returns the modest client's p99 in ms, its failures and its requests."""
    with tempfile.TemporaryDirectory() as directory, Cluster(pathlib.Path(directory) / "cluster", **options) as cluster:
        floods, requests = load(cluster.start().leader())
        latencies, successes = [], 0
        with floods[flood]():
            time.sleep(0 if flood == "hung" else WARM_UP_SECONDS)  # hung readers cost most when they begin
            end = time.monotonic() + seconds
            while time.monotonic() < end:
                for request in requests:
                    began = time.monotonic()
                    with contextlib.suppress(grpc.RpcError, OSError):
                        request()
                        successes += 1
                    latencies.append(time.monotonic() - began)
                time.sleep(0.02)
        return 1e3 * sorted(latencies)[len(latencies) * 99 // 100], len(latencies) - successes, len(latencies)


@contextlib.contextmanager
def repeating(action: Callable[[], object], pause_seconds: float) -> Iterator[list[float]]:
    """Runs the action again and again on a thread. Yields the seconds of each run, or infinity if it fails."""
    took: list[float] = []
    is_over = threading.Event()

    def run() -> None:
        while not is_over.wait(pause_seconds):
            began = time.monotonic()
            try:
                action()
                took.append(time.monotonic() - began)
            except grpc.RpcError:
                took.append(float("inf"))

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield took
    finally:
        is_over.set()
        thread.join()


def capacity_of(nodes: list[Node]) -> float:
    """The puts per second of a closed loop, in the intervals after the first compaction."""
    intervals = reports(nodes, "put", 10**8, 6, 1200, "-keys=100000", f"-interval={COMPACTION_SECONDS}s", "-timeout=1m")
    with contextlib.closing(intervals):
        return sum([next(intervals)["rate"] for _ in range(3)][1:]) / 2


def sustained(options: dict[str, object], minutes: float, cores: float, connections: int) -> dict[str, float]:
    with contextlib.ExitStack() as stack:
        prefixes = [stack.enter_context(cpu_limit(cores)) for _ in range(3)]
        cluster = stack.enter_context(Cluster(pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory())) / "cluster", **options))
        for node, prefix in zip(cluster.nodes, prefixes):
            node.prefix = prefix
        client = Client(cluster.start().leader().endpoint)
        stack.enter_context(repeating(lambda: client.compact(client.status().header.revision), COMPACTION_SECONDS))
        capacity = capacity_of(cluster.nodes)
        offered = int(3 * capacity)
        with repeating(lambda: client.put(b"modest", b"x", timeout=TIMEOUT), 0.1) as modest:
            *intervals, whole = reports(cluster.nodes, "put-open", int(60 * minutes * offered), connections, 1, "-keys=100000",
                                        f"-rate={offered}", "-timeout=1s", f"-interval={INTERVAL_SECONDS}s")
        return {"capacity, puts/s": capacity, "succeeded, % of the capacity": 100 * whole["rate"] / capacity,
                f"the same in the worst {INTERVAL_SECONDS} s": 100 * min(one["rate"] for one in intervals) / capacity,
                "refused, puts/s": whole["refused"], "timed out, puts/s": whole["timed_out"],
                "modest client's p99, ms": 1000 * sorted(modest)[len(modest) * 99 // 100],
                "its slowest put, ms": 1000 * max(modest)}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=10)
    parser.add_argument("--alone", action="store_true", help="measure only Quorate")
    parser.add_argument("--sustained", type=float, metavar="MINUTES", help="measure the throughput at three times the capacity")
    parser.add_argument("--cores", type=float, default=0.1, help="the CPU limit of each member, with --sustained (0.1)")
    parser.add_argument("--connections", type=int, default=6, help="of the open loop, with --sustained (6)")
    arguments = parser.parse_args()
    if arguments.sustained:
        systems = {"quorate": {}} | ({} if arguments.alone else {"etcd": ETCD})
        print_table("three times the capacity", alternate(
            systems, 1, lambda options: sustained(options, arguments.sustained, arguments.cores, arguments.connections)))
        return
    print(f"{'API':<12} {'flood':<7} {'p99, ms':>8} {'failed':>11} {'original':>9} {'failed':>11} {'ratio':>6}")
    for name, load, ours, theirs in [
            (f"etcd {peer_version()}", etcd_load, {}, ETCD),
            ("ZooKeeper", zookeeper_load, {"node_type": Server}, {"node_type": ZookeeperServer})]:
        for flood in "lists", "writes", "hung":
            results = [measure(options, load, flood, arguments.seconds) for options in [ours, theirs][:2 - arguments.alone]]
            cells = "".join(f"{p99:9.1f} {f'{failed} of {count}':>11} " for p99, failed, count in results)
            print(f"{name:<12} {flood:<7}{cells}" + ("" if arguments.alone else f"{results[0][0] / results[1][0]:6.3f}"), flush=True)


if __name__ == "__main__":
    main()
