"""Members in cgroups of 512 MiB, with 1,024 descriptors and 1 GiB of disk, under all greedy clients at once. Needs root.

No member may exit or exceed its memory, no renewed lease or session may expire, and no acknowledged write may be lost.
"""

import argparse
import collections
import contextlib
import itertools
import os
import pathlib
import re
import resource
import struct
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "harness"))

import grpc

from cgroups import memory_limits
from etcd_client import Client, pb
from floods import grpc_flood, hung_grpc, zookeeper_flood
from large_work import put_many
from power import PowerDomain
from processes import BINARY, wait_for
from ranges import RangeCluster
from raw_client import RawClient, TxnClient
from test_client_memory import NodeWithTree
from test_costly_requests import MARK, MEMORY, SHAPES, assert_within_memory, rewrite, started
from zookeeper_wire import OPEN_ACL, Link, acl, data, text, transaction

ROUND_SECONDS = 20  # the floods connect again after this time, because the members close some of their connections
TTL_SECONDS = 20
LIST = pb.RangeRequest(key=b"/list/", range_end=b"/list0").SerializeToString()
PATHS = [text(f"/{i:x}") for i in range(36_000)]
ANY_VERSION = struct.pack(">i", -1)


class SmallNode(NodeWithTree):
    key_spaces = ("raw", "txn")

    def arguments(self):
        return ["prlimit", "--nofile=1024:1024", *super().arguments(), "--auto-compaction-retention=20s", "--zookeeper-max-client-cnxns=0"]


def log_in(node):
    link = Link(node.tree_port, 40_000)
    link.ask(100, bytes(4) + text("digest") + data(b"u" * 970 + b":password"), "")
    return link


def open_session(node):
    """None while the member sends ZooKeeper's clients away. That can last longer than for etcd's."""
    with contextlib.suppress(ConnectionError):
        return Link(node.tree_port)


def create(link, path, value=b"", flags=0):
    return link.ask(1, text(path) + data(value) + acl(OPEN_ACL) + struct.pack(">i", flags), "")[2] == 0


def create_or_reconnect(link, path):
    """Continues the session after a lost connection, as ZooKeeper's clients do."""
    try:
        return create(link, path)
    except OSError:
        link.connect()
        raise


def fill(node):
    client, link = Client(node.endpoint), log_in(node)
    put_many(client, [b"k%05d" % i for i in range(20_000)], b"x")
    for key, size in [*((b"v%02d" % i, 1_000_000) for i in range(20)), *((b"/list/%03d" % i, 10_000) for i in range(400))]:
        client.put(key, os.urandom(size))
    rest = data(b"") + acl([(bits, "auth", "") for bits in range(1, 32)]) + bytes(4)
    for at in range(0, len(PATHS), 500):
        link.ask(*transaction(14, [(1, path + rest, "") for path in PATHS[at:at + 500]])[:2], "")
    assert create(link, "/large", bytes(500_000)) and create(link, "/modest") and create(link, "/flood")


def floods(nodes):
    first, second, third = nodes
    transactions = [rewrite(5, ignore_value=True), SHAPES["compares"][0], SHAPES["many lists"][0],
                    *([*SHAPES[shape][0], MARK] for shape in ("compares", "values"))]
    for node, operations in zip(itertools.cycle(nodes), transactions):
        yield grpc_flood(node.client_port, "/etcdserverpb.KV/Txn", pb.TxnRequest(success=operations).SerializeToString(), 1, 4)
    yield grpc_flood(first.client_port, "/etcdserverpb.KV/Range", LIST, 4, 16)
    yield grpc_flood(second.client_port, "/etcdserverpb.KV/Put", pb.PutRequest(key=b"/flood", value=bytes(100)).SerializeToString(), 16, 256)
    yield hung_grpc(third.client_port, "/etcdserverpb.KV/Range", LIST, 100, 256)
    yield zookeeper_flood(first.tree_port, 4, text("/large") + b"\0", 8, reads=False)
    yield zookeeper_flood(third.tree_port, 5, text("/flood") + data(bytes(100)) + ANY_VERSION, 4)
    time.sleep(ROUND_SECONDS / 2)
    for node in nodes:
        yield hung_grpc(node.client_port, "", b"", 1100, 0)


class Repeater:
    """Repeats actions in threads, and counts their outcomes."""

    def __init__(self):
        self.is_over = threading.Event()
        self.outcomes = collections.Counter()
        self.acknowledged = collections.defaultdict(list)  # the numbers of each action's successful attempts

    def start(self, name, action, pause):
        def repeat():
            for number in itertools.count():
                try:
                    outcome = "refused" if action(number) is False else "ok"
                except grpc.RpcError as error:
                    outcome = error.details()[:60]
                except (OSError, AssertionError) as error:
                    outcome = type(error).__name__
                self.outcomes[name, outcome] += 1
                self.acknowledged[name] += [number] * (outcome == "ok")
                if self.is_over.wait(pause):
                    return

        threading.Thread(target=repeat, daemon=True).start()


def run(cluster, seconds):
    nodes, repeater = started(cluster).nodes, Repeater()
    fill(nodes[0])
    renewer, raw, txn = Repeater(), RawClient(cluster), TxnClient(cluster)
    for node in nodes:
        client, link, name = Client(node.endpoint), Link(node.tree_port, 1000 * TTL_SECONDS), node.name
        lease = client.lease_grant(TTL_SECONDS).ID
        client.put(f"/modest/{name}".encode(), b"", lease=lease)
        assert create(link, f"/modest/{name}", flags=1)
        renewer.start(f"renewal at {name}", lambda _, client=client, lease=lease: client.lease_keep_alive(lease).TTL > 0, 2)
        renewer.start(f"znode at {name}", lambda i, link=link, name=name: create_or_reconnect(link, f"/modest/{name}-{i}"), 0.2)
        repeater.start(f"put at {name}", lambda i, client=client, name=name: client.put(f"/modest/{name}-{i}".encode(), b""), 0.2)
    multi = transaction(14, [(5, path + data(b"x") + ANY_VERSION, "") for path in PATHS])[:2]
    repeater.start("multi with a shared ACL", lambda i: log_in(nodes[i % 3]).ask(*multi, "")[2] == 0, 5)
    repeater.start("raw put with a TTL", lambda i: raw.put(b"%d" % i, os.urandom(100_000), ttl=5), 0.05)
    repeater.start("transaction", lambda i: txn.put(b"%d" % i, os.urandom(10_000)), 0.05)

    end = time.monotonic() + seconds
    while time.monotonic() < end:
        with contextlib.ExitStack() as running:
            for flood in floods(nodes):
                running.enter_context(flood)
            time.sleep(ROUND_SECONDS / 2)
        for node in nodes:
            assert node.alive, f"{node.name} has exited:\n{node.log()[-3000:]}"
            assert_within_memory(node)
        nodes = nodes[1:] + nodes[:1]
    repeater.is_over.set()
    for (name, outcome), count in sorted((repeater.outcomes + renewer.outcomes).items()):
        print(f"{count:7} {name}: {outcome}")
    for node in nodes:
        print(node.name, "has closed connections:", *re.findall(r'connections\w*{.*reason="(\w+)".*} ([1-9]\d*)', node.get("/metrics")[1]))

    def expected(acknowledged, kind):
        return {node.name + suffix for node in nodes for suffix in ["", *(f"-{i}" for i in acknowledged[f"{kind} at {node.name}"])]}

    for node in cluster.wait_healthy().nodes:
        keys, znodes = expected(repeater.acknowledged, "put"), expected(renewer.acknowledged, "znode")
        keys -= {pair.key.decode().split("/")[2] for pair in Client(node.endpoint).range(b"/modest/", range_end=b"/modest0").kvs}
        link = wait_for(lambda: open_session(node), 60, "the member takes ZooKeeper's clients")
        link.ask(9, text("/"), "")
        znodes -= {name.decode() for name in link.ask(8, text("/modest") + b"\0", "n")[3][0]}
        assert not keys and not znodes, f"lost or expired at {node.name}: keys {keys}, znodes {znodes}"
    compare = [BINARY, "replica", "compare", f"--endpoints={cluster.endpoints}"]
    wait_for(lambda: subprocess.run(compare).returncode == 0, 120, "equal replicas")
    print("no member has exited, and nothing was lost or has expired")


@contextlib.contextmanager
def loop_disks(folder):
    """Three data directories with 1 GiB each. Files in a tmpfs would count as the members' memory."""
    with contextlib.ExitStack() as mounted:
        for name in ("n1", "n2", "n3"):
            mounted.callback(PowerDomain(folder, name).remove)
        yield [folder / name / "data" for name in ("n1", "n2", "n3")]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=float, default=10)
    minutes = parser.parse_args().minutes
    resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder, loop_disks(pathlib.Path(folder)) as disks, \
            RangeCluster(pathlib.Path(folder) / "cluster", 3, node_type=SmallNode, data_dirs=disks) as cluster, \
            memory_limits(cluster.nodes, MEMORY) as cgroups:
        try:
            run(cluster, 60 * minutes)
        finally:
            for node, cgroup in zip(cluster.nodes, cgroups):
                print(f"{node.name}: peak of {cgroup.peak_bytes >> 20} MiB, {cgroup.oom_kills()} kills for memory")
                if not node.alive:
                    print(node.log()[-3000:])


if __name__ == "__main__":
    main()
