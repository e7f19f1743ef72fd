"""Compares Quorate with ZooKeeper: three servers each on loopback, on the same disk, both durable, in pairs of runs.

Each run has new data directories, except with --warm. Each pair gives a ratio; median and range are printed. Nothing is asserted.

    bench/run zookeeper [--pairs N] [--scale PART] [--row NAME] [--json FILE]
"""

import argparse
import contextlib
import functools
import os
import pathlib
import re
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time

import old_reads
from beside_etcd import make_tls_flags
from pairs import MEASURING_SECONDS, ROOT, Row, common_arguments, compare, counted, cpu_seconds, parse, print_heading

sys.path.insert(1, str(ROOT / "tests" / "harness"))

from processes import FIXED_TIMEOUT, Cluster, Node, free_ports  # noqa: E402
from real_zookeeper import member_command  # noqa: E402
from zookeeper_wire import OPEN_ACL, Link, acl, data, text  # noqa: E402

LOAD = ROOT / "build" / "release" / "bench" / "znode_load"
BARE = LOAD.with_name("bare_server")
WARM_ROWS = ("set-1", "set-1500", "set-1000", "get-1500")
SESSIONS = 45_000
REST_SECONDS = 15  # the engine is flushed every 5 s, and then the log is discarded
LOADERS = 3  # processes of clients for the sessions


class Server(Node):
    """A server with a port for ZooKeeper's clients."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.tree_port = free_ports(1)[0]
        self.extra_flags = [f"--zookeeper-listen=127.0.0.1:{self.tree_port}", "--zookeeper-max-client-cnxns=0"]
        self.load_port = self.tree_port
        if self.cluster.tls_flags:
            self.load_port = free_ports(1)[0]
            self.extra_flags.append(f"--zookeeper-secure-listen=127.0.0.1:{self.load_port}")

    def mode(self):
        """The mode that `srvr` reports: leader, follower or None."""
        try:
            with socket.create_connection(("127.0.0.1", self.tree_port), timeout=5) as link:
                link.sendall(b"srvr")
                answer = b"".join(iter(lambda: link.recv(65536), b"")).decode()
        except OSError:
            return None
        found = re.search(r"^Mode: (\w+)", answer, re.M)
        return found and found.group(1)

    def is_leader(self):
        return self.alive and self.mode() == "leader"


class ZookeeperServer(Server):
    more_settings = ""

    def arguments(self):
        return member_command(self, self.more_settings, ["-Xmx1000m"])  # the heap of zkServer.sh

    def ready(self):
        return self.mode() is not None

    def healthy(self):
        return self.mode() is not None


class EchoServer(Server):
    """Answers pings and does nothing else."""

    pause_ms = 0

    def arguments(self):
        return [str(BARE), str(self.tree_port), "ping", str(self.pause_ms)]

    def ready(self):
        return "ready" in self.log()

    def healthy(self):
        return self.alive


class LateEchoServer(EchoServer):
    """Wakes up only ten times a second."""

    pause_ms = 100


class BareLogServer(EchoServer):
    """Three processes that sync each request and do nothing else."""

    def arguments(self):
        return [str(BARE), str(self.tree_port), "write", str(self.cluster.directory)]


def load(nodes, kind, operations, connections, in_flight, value_bytes=100):
    """The arguments of znode_load."""
    tls = ["tls"] if nodes[0].cluster.tls_flags else []
    return [str(word) for word in (LOAD, kind, operations, connections, in_flight, value_bytes,
                                   ",".join(str(node.load_port) for node in nodes), *tls)]


def figures(result):
    return {name: float(value) for name, value in (pair.split("=") for pair in result.split())}


def run(*arguments, **options):
    return figures(subprocess.run(load(*arguments, **options), check=True, stdout=subprocess.PIPE, text=True).stdout)


def requests(kind, operations, at_leader=False, connections=50, in_flight=30):
    """A load after half as much that does not count: Java compiles its code while it runs."""
    def measure(cluster, leader):
        nodes = [leader] if at_leader else cluster.nodes
        run(nodes, kind, operations // 2, connections, in_flight)
        return counted(cluster, lambda: run(nodes, kind, operations, connections, in_flight))
    return measure


def single_writes(operations):
    """One client at the leader. Then the same with bare processes, which shows what the kernel and the disk take."""
    def measure(cluster, leader):
        result = requests("set", operations, at_leader=True, connections=1, in_flight=1)(cluster, leader)
        with Cluster(cluster.directory / "bare", size=1, node_type=BareLogServer) as bare:
            return {**result, "mean_us": 1e6 / result["rate"], "bare_mean_us": 1e6 / run(bare.start().nodes, "set", operations, 1, 1)["rate"]}
    return measure


def write(link):
    link.ask(5, text("/failover") + data(b"x") + b"\xff\xff\xff\xff", "s")


def failover(how, cluster, leader):
    """A client at another server writes again and again, and connects again when its server closes the connection."""
    port = next(node for node in cluster.nodes if node is not leader).tree_port
    link = Link(port)
    link.ask(1, text("/failover") + data(b"") + acl(OPEN_ACL) + bytes(4), "b")
    time.sleep(MEASURING_SECONDS)
    leader.process.send_signal(how)
    began = time.monotonic()
    while True:
        try:
            link = link or Link(port)
            write(link)
            return {"operations": 1, "first_write_ms": 1e3 * (time.monotonic() - began)}
        except OSError:
            link = None
            if time.monotonic() - began > 60:
                raise
            time.sleep(0.001)


def memory(count):
    """The growth of a server's memory for each node of 100 bytes, at rest. Right after the load it also has buffers of writes."""
    def measure(cluster, leader):
        before = [node.resident_bytes() for node in cluster.nodes]
        result = run(cluster.nodes, "create", count, 50, 30)
        loaded = max(node.resident_bytes() for node in cluster.nodes)
        time.sleep(REST_SECONDS)
        after = [node.resident_bytes() for node in cluster.nodes]
        return {"operations": count, "rate": result["rate"], "after_load_mb": loaded / 1e6, "at_rest_mb": max(after) / 1e6,
                "bytes_per_node": max(b - a for a, b in zip(before, after)) / count}
    return measure


def connect(cluster, count):
    """Opens sessions, a hundred at once, and leaves them."""
    request = struct.pack(">iiqiqi", 45, 0, 0, 30_000, 0, 16) + bytes(17)
    for at in range(0, count, 100):
        links = [socket.create_connection(("127.0.0.1", cluster.nodes[i % 3].tree_port)) for i in range(100)]
        for link in links:
            link.sendall(request)
        for link in links:
            assert len(link.recv(41, socket.MSG_WAITALL)) == 41
            link.close()


def connects(count):
    def measure(cluster, leader):
        connect(cluster, count)  # Java compiles its code
        before, began = cpu_seconds(cluster), time.monotonic()
        connect(cluster, count)
        return {"operations": count, "rate": count / (time.monotonic() - began),
                "cpu_us": 1e6 * (cpu_seconds(cluster) - before) / count}
    return measure


def ping(cluster, count):
    """The CPU of all servers for a ping. Each session of 30 s pings every 10 s, three times."""
    loaders = [subprocess.Popen(load(cluster.nodes, "ping", 3 * count // LOADERS, count // LOADERS, 1),
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) for _ in range(LOADERS)]
    for loader in loaders:
        assert loader.stdout.readline() == "ready\n"
    before = cpu_seconds(cluster)
    for loader in loaders:  # all at once: a waiting loader sends pings that are not counted
        print(file=loader.stdin, flush=True)
    results = [figures(loader.stdout.readline()) for loader in loaders]
    used = cpu_seconds(cluster) - before
    for loader in loaders:
        loader.communicate()
    pings = sum(result["operations"] for result in results)
    return {"operations": pings, "cpu_us": 1e6 * used / pings, "p99": max(result["p99"] for result in results)}


def sessions(count):
    """Pings to the cluster. Then the same to servers that only answer them, which shows what the kernel takes."""
    def measure(cluster, leader):
        result = ping(cluster, count)
        cluster.kill_all()
        for name, node_type in ("echo", EchoServer), ("late_echo", LateEchoServer):
            with Cluster(cluster.directory / name, node_type=node_type) as echo:
                result[f"{name}_cpu_us"] = ping(echo.start(), count)["cpu_us"]
        return result
    return measure


def writer_at(port, path):
    link = Link(port)
    link.ask(1, text(path) + data(b"") + acl(OPEN_ACL) + bytes(4), "b")
    return lambda value: link.ask(5, text(path) + data(value) + b"\xff\xff\xff\xff", "")


def reader_at(port, path):
    link = Link(port)
    return lambda: b"".join(link.ask(4, text(path) + b"\0", "b")[3])


def count_old_reads(scale, has_load):
    def measure(cluster, leader):
        ports = [node.tree_port for node in cluster.nodes]
        for port in ports:  # Java compiles its code
            warm = writer_at(port, "/warm")
            for _ in range(int(3000 * scale)):
                warm(b"x")
        return old_reads.count([writer_at(port, "/key") for port in ports], [reader_at(port, "/key") for port in ports], scale,
                               functools.partial(writer_at, leader.tree_port, "/load") if has_load else None)
    return measure


def rows(scale, is_alone):
    """The rows with TLS say where one node ends. They run only without ZooKeeper."""
    loads = [
        Row("set-1500", "set, 50 connections x 30 in flight, over all servers", requests("set", int(1_000_000 * scale))),
        Row("set-1000", "set, 1,000 connections x 1 in flight: no batches",
            requests("set", int(300_000 * scale), connections=1000, in_flight=1)),
        Row("get-1500", "get, the same", requests("get", int(1_000_000 * scale))),
    ]
    return [
        Row("set-1", "set, 1 client at the leader", single_writes(int(5000 * scale))),
        *loads,
        *(Row(f"{row.name}-tls", f"{row.name} over TLS, also between the members", row.measure, has_tls=True) for row in loads if is_alone),
        Row("old-reads", "a get at another server right after a set", count_old_reads(scale, False)),
        Row("old-reads-steady", "the same beside 1,000 sets a second at the leader", count_old_reads(scale, True)),
        Row("kill", "first write after kill -9 of the leader", functools.partial(failover, signal.SIGKILL)),
        Row("stop", "first write after SIGSTOP of the leader", functools.partial(failover, signal.SIGSTOP)),
        Row("stop-fixed", f"the same with {FIXED_TIMEOUT}", functools.partial(failover, signal.SIGSTOP), flags=[FIXED_TIMEOUT]),
        Row("memory", "a million nodes of 100 bytes", memory(int(1_000_000 * scale)), most_pairs=1),
        Row("connect", "new sessions, 100 at once; those of ZooKeeper are local", connects(int(10_000 * scale))),
        Row("sessions", "45,000 sessions of 30 s that ping", sessions(int(SESSIONS * scale)), most_pairs=1),
    ]


@contextlib.contextmanager
def started_cluster(program, has_tls=False, flags=()):
    """`program` is a build of quorate, or None for ZooKeeper."""
    with tempfile.TemporaryDirectory(prefix="quorate-bench-", dir=os.environ.get("QUORATE_BENCH_DIR")) as directory:
        directory = pathlib.Path(directory)
        tls_flags = make_tls_flags(directory / "certificates") if has_tls else []
        node_type = Server if program else ZookeeperServer
        with Cluster(directory / "cluster", binary=program, extra_flags=flags, node_type=node_type, tls_flags=tls_flags) as cluster:
            yield cluster.start()


def run_once(program, row):
    # The cheapest ones that ZooKeeper has: only their server knows them until they create an ephemeral node.
    ZookeeperServer.more_settings = "localSessionsEnabled=true\nlocalSessionsUpgradingEnabled=true\n" * (row.name == "connect")
    with started_cluster(program, row.has_tls, row.flags) as cluster:
        leader = cluster.leader()
        time.sleep(0.5)
        return row.measure(cluster, leader)


def compare_warm(chosen, arguments):
    """ZooKeeper gets faster for a long time, as the JVM compiles its code. So each cluster starts once, and first runs all rows."""
    @functools.cache
    def warm_cluster(program, flags):
        cluster = clusters.enter_context(started_cluster(program, flags=flags))
        for row in reversed(chosen):
            row.measure(cluster, cluster.leader())
        return cluster

    def run_warm(program, row):
        cluster = warm_cluster(program, tuple(row.flags))
        return row.measure(cluster, cluster.leader())

    with contextlib.ExitStack() as clusters:
        compare(chosen, "zookeeper", arguments, run_warm)


def peer_version():
    return next(pathlib.Path(os.environ["QUORATE_PEER_ZOOKEEPER"]).glob("zookeeper-3*.jar")).stem.removeprefix("zookeeper-")


def main():
    parser = argparse.ArgumentParser(parents=[common_arguments()])
    parser.add_argument("--warm", action="store_true", help=f"only {', '.join(WARM_ROWS)}, on clusters that start once and are warmed up")
    arguments = parse(parser)
    print_heading("zab", f"zookeeper-{peer_version()}")
    chosen = rows(arguments.scale, arguments.alone)
    if arguments.warm:
        compare_warm([row for row in chosen if row.name in WARM_ROWS], arguments)
    else:
        compare(chosen, "zookeeper", arguments, run_once)


if __name__ == "__main__":
    main()
