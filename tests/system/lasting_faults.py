"""./dev check lasting-faults: faults that stay, on real processes of Quorate and of etcd. It needs root.

Prints a table of the results. Exit code 1 if Quorate misses a goal.
"""

import argparse
import concurrent.futures
import contextlib
import itertools
import pathlib
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "harness"))

import grpc  # noqa: E402

from etcd_client import Client  # noqa: E402
from network import PEER_PORT, Network  # noqa: E402
from power import PowerDomain  # noqa: E402
from processes import Cluster, Node, choose_consensus, wait_for  # noqa: E402
from ranges import Load, RangeCluster, figures_of  # noqa: E402
from real_etcd import EtcdNode  # noqa: E402
from small_disks import small_disks  # noqa: E402

PATIENCE_S = 15
SETTLING_S = 10


@contextlib.contextmanager
def networked(directory, node_type, size=3):
    """A network, and a cluster in it that has not started."""
    with Network([f"n{i + 1}" for i in range(size)]) as network, Cluster(directory, size, node_type=node_type) as cluster:
        network.attach(cluster)
        yield network, cluster


def add_relays(network, cluster):
    """Returns delay(one, other, seconds), which sets the time of each direction between two nodes."""
    relays = {}
    for node in cluster.nodes:
        node.peer_listen = f"http://127.0.0.1:{PEER_PORT + 1}"
        relays[node] = network.relay(node, f"{node.peer_host}:{PEER_PORT}", ("127.0.0.1", PEER_PORT + 1))

    def delay(one, other, seconds):
        relays[one].order(f"delay {seconds} {other.peer_host}")
        relays[other].order(f"delay {seconds} {one.peer_host}")
    return delay


def cut(network, one, other):
    network.drop(one.name, other.name)
    network.drop(other.name, one.name)


def seconds_until_all_serve(nodes, since):
    """A put and a linearizable read at each node. Infinite if that takes longer than PATIENCE_S."""
    def seconds_of(node):
        with contextlib.closing(Client(node.endpoint)) as client:
            while time.monotonic() < since + PATIENCE_S:
                with contextlib.suppress(grpc.RpcError):
                    client.put(b"k", b"v", timeout=0.2)
                    client.range(b"k", timeout=0.2)
                    return time.monotonic() - since
                time.sleep(0.02)
        return float("inf")

    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
        seconds = max(pool.map(seconds_of, nodes))
    return (f"all serve after {seconds:.1f} s" if seconds < PATIENCE_S else f"not all serve after {PATIENCE_S} s"), seconds <= 3


def write_milliseconds(node):
    """The median of the puts of 3 s."""
    times, end = [], time.monotonic() + 3
    with contextlib.closing(Client(node.endpoint)) as client:
        while (began := time.monotonic()) < end:
            with contextlib.suppress(grpc.RpcError):
                client.put(b"k", b"v")
            times.append(1000 * (time.monotonic() - began))
            time.sleep(0.03)
    return statistics.median(times)


def compare_writes(cluster, fault):
    """Writes at the followers, before `fault(leader)` and SETTLING_S into it."""
    leader = cluster.start().leader()
    others = [node for node in cluster.nodes if node is not leader]
    usual = max(map(write_milliseconds, others))
    with fault(leader):
        time.sleep(SETTLING_S)
        now = max(map(write_milliseconds, others))
    return f"writes take {now:.1f} ms instead of {usual:.1f}", now <= 2 * usual


def cut_link(directory, node_type):
    """one link of the leader is cut"""
    with networked(directory, node_type) as (network, cluster):
        leader = cluster.start().leader()
        time.sleep(2)
        cut(network, leader, next(node for node in cluster.nodes if node is not leader))
        return seconds_until_all_serve(cluster.nodes, time.monotonic())


def stale_hub(directory, node_type):
    """only a member with an old log reaches the others (5 members)"""
    with networked(directory, node_type, 5) as (network, cluster):
        leader = cluster.start().leader()
        hub = next(node for node in cluster.nodes if node is not leader)
        network.cut_off(hub.name)
        write_milliseconds(leader)
        spokes = [node.name for node in cluster.nodes if node is not hub]
        for name in spokes:
            network.accept_only(name, [hub.name])
        network.accept_only(hub.name, spokes)
        return seconds_until_all_serve(cluster.nodes, time.monotonic())


def slow_links(directory, node_type):
    """the leader's links take 200 ms each way"""
    with networked(directory, node_type) as (network, cluster):
        delay = add_relays(network, cluster)

        @contextlib.contextmanager
        def fault(leader):
            for node in cluster.nodes:
                delay(leader, node, 0.2)
            yield
        return compare_writes(cluster, fault)


def starved_leader(directory, node_type):
    """the leader runs for 5 of every 205 ms"""
    ends = threading.Event()

    def starve(node):
        while not ends.wait(0.005):
            node.pause()
            time.sleep(0.2)
            node.resume()

    @contextlib.contextmanager
    def fault(leader):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            pool.submit(starve, leader)
            try:
                yield
            finally:
                ends.set()

    with Cluster(directory, node_type=node_type) as cluster:
        return compare_writes(cluster, fault)


def preferred_site(directory, node_type):
    """the preferred member of three sites (1, 30 and 60 ms apart) returns"""
    with networked(directory, node_type) as (network, cluster):
        delay = add_relays(network, cluster)
        for (one, other), milliseconds in zip(itertools.combinations(cluster.nodes, 2), (1, 30, 60)):
            delay(one, other, milliseconds / 2000)
        preferred = cluster.nodes[2]
        preferred.extra_flags = ["--leader-priority=2"]
        wait_for(cluster.start().nodes[2].is_leader, 60, "the preferred member leads")
        preferred.kill()
        cluster.leader()
        began = time.monotonic()
        wait_for(preferred.start().is_leader, 60, "the preferred member leads again")
        seconds = time.monotonic() - began
        return f"it leads after {seconds:.1f} s", seconds <= 15


def hung_disk(directory, _node_type):
    """12 ranges, 4 writers, and one disk hangs"""
    directory.mkdir()
    disk = PowerDomain(directory, "disk")

    def end_of_measurement():
        time.sleep(SETTLING_S + 5)
        return time.time()

    try:
        with RangeCluster(directory / "c", data_dirs=[directory / "n1", directory / "n2", disk.mount_point / "data"]) as cluster:
            cluster.start().split_evenly(12)
            with Load(cluster, clients=4, value=8192, pause="2ms") as load:
                time.sleep(5)
                subprocess.run(["fsfreeze", "--freeze", disk.mount_point], check=True)
                try:
                    ends = [end_of_measurement()]
                finally:
                    subprocess.run(["fsfreeze", "--unfreeze", disk.mount_point], check=True)
                cluster.nodes[2].kill()
                ends.append(end_of_measurement())
                load.finish()
                hung, killed = (sum(not put.error and end - 5 < put.ended <= end for put in load.puts()) / 5 for end in ends)
    finally:
        disk.remove()
    return f"{hung:.0f} writes a second; {killed:.0f} with that node killed", hung >= 0.8 * killed


def small_node(directory, _node_type):
    """a node with a tenth of the others' disk joins"""
    with small_disks(directory, [1500, 1500, 1500, 150]) as disks, \
            RangeCluster(directory / "c", extra_flags=["--range-max-bytes=4000000"], data_dirs=disks) as cluster:
        cluster.start().split_evenly(16)
        node = cluster.add_node()
        node.data_dir = disks[3]
        wait_for(node.start().ready, 60, "the node has joined")
        wait_for(lambda: cluster.shares()[node.name]["replicas"] > 0, 60, "it gets replicas")
        least_free = shutil.disk_usage(disks[3]).free
        with Load(cluster, clients=4, value=40_000, pause="10ms", total=12_000) as load:
            while load.process.poll() is None:
                least_free = min(least_free, shutil.disk_usage(disks[3]).free)
                time.sleep(0.05)
            errors = figures_of(load.finish())["errors"]
        replicas = cluster.shares()[node.name]["replicas"]
        return (f"480 MB are written with {errors:.0f} errors; it keeps {replicas} replicas, and at least {least_free >> 20} of 150 MiB free",
                errors == 0 and node.alive and least_free > 0)


WITH_ETCD = [cut_link, stale_hub, slow_links, starved_leader]
ROWS = {row.__name__.replace("_", "-"): row for row in [*WITH_ETCD, preferred_site, hung_disk, small_node]}


def main():
    parser = argparse.ArgumentParser(prog="./dev check lasting-faults", description=__doc__.splitlines()[0])
    parser.add_argument("rows", nargs="*", metavar="ROW", help=f"only these: {', '.join(ROWS)}")
    parser.add_argument("--consensus", help="Quorate's protocol")
    parser.add_argument("--peer", choices=["etcd", "none"], default="etcd")
    options = parser.parse_args()
    if unknown := set(options.rows) - set(ROWS):
        parser.error(f"no row {', '.join(unknown)}")
    choose_consensus(options.consensus)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("lasting-faults: told to end"))
    print("| lasting fault | Quorate | etcd |\n|---|---|---|")
    is_good = True
    with tempfile.TemporaryDirectory(prefix="quorate-lasting-") as directory:
        for name in options.rows or ROWS:
            row = ROWS[name]
            own, meets_goal = row(pathlib.Path(directory) / name, Node)
            peer = row(pathlib.Path(directory) / name, EtcdNode)[0] if row in WITH_ETCD and options.peer == "etcd" else ""
            print(f"| {row.__doc__} | {own}{'' if meets_goal else ': MISSES THE GOAL'} | {peer} |", flush=True)
            is_good &= meets_goal
    return 0 if is_good else 1


if __name__ == "__main__":
    sys.exit(main())
