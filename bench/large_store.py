"""Measures one member with a large store, beside etcd: a start, its memory, a list, a backup, a compaction, a new member.

The keys look like those of Kubernetes and are written in no order. Their values have 4 KB and cannot be compressed. It needs
2.5 times the store's size on the disk, and twice that for etcd. `--row start` only fills and restarts, and makes no second copy.
Nothing is asserted about times.

    bench/run large [--gigabytes N] [--memory-gib N] [--pairs N] [--alone] [--before PROGRAM] [--row NAME]
"""

import argparse
import concurrent.futures
import contextlib
import math
import os
import pathlib
import random
import select
import subprocess
import sys
import tempfile
import time

from beside_etcd import QuietEtcdNode, field
from pairs import alternate, field_of, print_table, save

from cgroups import memory_limits
from etcd_client import Client, grpc, pb
from processes import BINARY, Cluster, Node, disk_bytes, free_ports, wait_for
from real_etcd import etcd_program

VALUE_BYTES = 4096
KEYS_PER_GIGABYTE = 250_000
PUTS_PER_TRANSACTION = 100
KEYS_PER_PAGE = 500  # as kubectl asks
PATIENCE_SECONDS = 3600
CALM_SECONDS = 20  # four flushes, after which RocksDB compacts
STEADY_TRANSACTIONS = 40  # a second: 16 MB
KILLS = 5
STEADY_SECONDS = 45  # enough for several of RocksDB's compactions


def key_of(number):
    mixed = number * 0x9E3779B97F4A7C15 % 2**64
    return b"/registry/pods/team-%03d/%016x" % (mixed % 997, mixed)


def connect(node):
    return contextlib.closing(Client(node.endpoint))


def write(node, numbers, transactions_per_second=math.inf):
    """Puts the keys with these numbers. The requests are encoded here, because protobuf's library would be the bottleneck."""
    noise = os.urandom(16 << 20)
    began = time.monotonic()

    def put_of(number):
        at = random.randrange(len(noise) - VALUE_BYTES)
        return field(2, field(2, field(1, key_of(number)) + field(2, noise[at:at + VALUE_BYTES])))

    def send(first):
        time.sleep(max(0, began + first / PUTS_PER_TRANSACTION / transactions_per_second - time.monotonic()))
        request = b"".join(map(put_of, numbers[first:first + PUTS_PER_TRANSACTION]))
        wait_for(lambda: not node.alive or succeeds(lambda: txn(request, timeout=60)), 300, "a transaction succeeds")
        assert node.alive, f"exit code {node.process.returncode} after {first} keys: {node.log()[-2000:]}"

    with connect(node) as client, concurrent.futures.ThreadPoolExecutor(4) as pool:
        txn = client.channel.unary_unary("/etcdserverpb.KV/Txn")
        list(pool.map(send, range(0, len(numbers), PUTS_PER_TRANSACTION)))


def succeeds(call):
    try:
        return call()
    except grpc.RpcError:
        return None


def wait_until(node, condition, what):
    """Each attempt has a new connection, because gRPC would wait for seconds before it connects again."""
    def attempt():
        assert node.process.poll() is None, node.log()
        time.sleep(0.05)
        with connect(node) as client:
            return succeeds(lambda: condition(client))

    wait_for(attempt, PATIENCE_SECONDS, what)


def put_steadily(endpoint):
    """Puts until its input ends. Then it prints the seconds of each put."""
    client, took = Client(endpoint), []
    client.put(b"small", b"", timeout=60)
    print("began", flush=True)
    while not took or not select.select([sys.stdin], [], [], 0.005)[0]:
        began = time.monotonic()
        succeeds(lambda: client.put(b"small", b"x" * 100))
        took.append(time.monotonic() - began)
    print(*took)


def beside_small_puts(node, name, work):
    """Times `work`, and the puts of one client in another process meanwhile."""
    with subprocess.Popen([sys.executable, "-Bc", f"import large_store; large_store.put_steadily('{node.endpoint}')"],
                          cwd=pathlib.Path(__file__).parent, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as writer:
        writer.stdout.readline()
        began = time.monotonic()
        work()
        seconds = time.monotonic() - began
        took = sorted(map(float, writer.communicate()[0].split()))
    return {f"{name}, s": seconds, f"{name}: p99 of small puts, ms": 1000 * took[len(took) * 99 // 100],
            f"{name}: slowest small put, ms": 1000 * took[-1]}


def forget_cached_files(directory):
    for path in filter(pathlib.Path.is_file, directory.rglob("*")):
        with open(path, "rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def own_memory_bytes(node):
    """With the program's caches, but without mapped files, such as etcd's database."""
    return 1024 * field_of(node, "status", "RssAnon")


def written_bytes(node):
    """As the program passes them. The kernel's `write_bytes` may count 2 MB for one changed block."""
    return field_of(node, "io", "wchar")


def seconds_to_start(node: Node, keys: int) -> float:
    forget_cached_files(node.data_dir)
    began = time.monotonic()
    node.start()
    wait_until(node, lambda client: client.range(key_of(keys - 1)).kvs, "it serves")
    return time.monotonic() - began


def start(node, keys):
    node.kill()
    return {"start after kill -9, s": seconds_to_start(node, keys), "memory after it, MB": own_memory_bytes(node) / 1e6}


def starts(node: Node, keys: int) -> dict[str, float]:
    """Kills the member at several points of full-speed writes, and then stops it cleanly."""
    after_kills = []
    for part in range(KILLS):
        write(node, range(part * keys // KILLS, keys)[:KEYS_PER_GIGABYTE * (part + 2) // 10])
        node.kill()
        after_kills.append(seconds_to_start(node, keys))
    write(node, range(keys)[:KEYS_PER_GIGABYTE // 2])
    node.stop()
    return {"slowest start after kill -9 under writes, s": max(after_kills), "fastest such start, s": min(after_kills),
            "start after a clean stop, s": seconds_to_start(node, keys)}


def calm(node, _keys):
    """At first the engine still has work from the fill. That must not count for the next rows."""
    first = beside_small_puts(node, "first seconds", lambda: time.sleep(10))
    before = written_bytes(node)
    later = beside_small_puts(node, "nothing else", lambda: time.sleep(CALM_SECONDS))
    return first | later | {"nothing else: written, MB": (written_bytes(node) - before) / 1e6}


def list_all(node, keys):
    def read_pages():
        key, revision, left = b"/registry/", 0, keys
        while left > 0:
            page = client.range(key, range_end=b"/registry0", limit=KEYS_PER_PAGE, revision=revision, timeout=600)
            assert page.count == left, (page.count, left)
            key, revision, left = page.kvs[-1].key + b"\0", revision or page.header.revision, left - len(page.kvs)

    with connect(node) as client:
        return beside_small_puts(node, "paged list", read_pages)


def backup(node, _keys):
    """The client only counts the bytes."""
    sizes = []
    with connect(node) as client:
        snapshot = client.channel.unary_stream("/etcdserverpb.Maintenance/Snapshot")
        figures = beside_small_puts(node, "backup", lambda: sizes.extend(map(len, snapshot(b""))))
    return {**figures, "backup, GB": sum(sizes) / 1e9}


def compaction(node, keys):
    """Removes an old version of every tenth key. The engine frees their space later."""
    write(node, range(0, keys, 10))
    with connect(node) as client:
        revision = client.status().header.revision
        figures = beside_small_puts(node, "compaction", lambda: client.compact(revision, True, PATIENCE_SECONDS))
    return figures | beside_small_puts(node, "after it", lambda: time.sleep(20))


def hash_all(node, _keys):
    with connect(node) as client:
        hash_kv = client.channel.unary_unary("/etcdserverpb.Maintenance/HashKV")
        return beside_small_puts(node, "HashKV", lambda: hash_kv(b""))


def steady_writes(node, keys):
    numbers = range(keys, keys + STEADY_SECONDS * STEADY_TRANSACTIONS * PUTS_PER_TRANSACTION)
    return beside_small_puts(node, "steady writes", lambda: write(node, numbers, STEADY_TRANSACTIONS))


def new_member(node, _keys):
    cluster = node.cluster
    new = type(node)(cluster, "n2", *free_ports(2), cluster.directory / "n2")
    new.extra_flags = ["--initial-cluster-state=existing"]
    cluster.nodes.append(new)
    cluster.known.append(new)
    with connect(node) as client:
        request = pb.MemberAddRequest(peerURLs=[new.peer_url], isLearner=True)
        added = client.call("Cluster", "MemberAdd", request, pb.MemberAddResponse)
        revision = client.status().header.revision

    def catch_up():
        new.start()
        wait_until(new, lambda client: client.status().header.revision > revision, "it has everything")

    figures = beside_small_puts(node, "before the new member", lambda: time.sleep(5)) | beside_small_puts(node, "new member", catch_up)
    new.kill()
    with connect(node) as client:
        client.call("Cluster", "MemberRemove", pb.MemberRemoveRequest(ID=added.member.ID), pb.MemberRemoveResponse)
    return figures


ROWS = {"start": start, "starts": starts, "calm": calm, "list": list_all, "backup": backup, "compaction": compaction,
        "hash": hash_all, "member": new_member, "writes": steady_writes}


def measure(system, binary, keys, rows, memory_gib):
    with tempfile.TemporaryDirectory(dir=os.environ.get("QUORATE_BENCH_DIR", ".")) as directory, Cluster(
            pathlib.Path(directory) / system, size=1, binary=binary, node_type=QuietEtcdNode if system == "etcd" else Node,
            extra_flags=[f"--quota-backend-bytes={4 * (keys + KEYS_PER_GIGABYTE) * VALUE_BYTES}"]) as cluster, \
            memory_limits(cluster.nodes if memory_gib else [], memory_gib * 2**30):
        node = cluster.nodes[0]
        cluster.start()
        began = time.monotonic()
        write(node, range(keys))
        figures = {"fill, s": time.monotonic() - began, "fill: server's CPU, s": node.cpu_seconds(),
                   "fill: peak memory, MB": 1024 * field_of(node, "status", "VmHWM") / 1e6, "fill: disk, GB": disk_bytes(node.data_dir) / 1e9}
        for row in rows:
            measured = ROWS[row](node, keys)
            print(f"{system}:", "; ".join(f"{name}: {figure:.1f}" for name, figure in measured.items()), flush=True)
            figures |= measured
        return figures


def main():
    parser = argparse.ArgumentParser(prog="./dev bench large", description=__doc__.splitlines()[0])
    parser.add_argument("--gigabytes", type=float, default=1.6, help="the size of the store (1.6)")
    parser.add_argument("--pairs", type=int, default=1, help="runs of each system, in alternating order; medians are printed (1)")
    parser.add_argument("--alone", action="store_true", help="without etcd")
    parser.add_argument("--before", metavar="PROGRAM", help="also measure this other build of quorate")
    parser.add_argument("--row", action="append", choices=ROWS, help="only this row; may be repeated")
    parser.add_argument("--memory-gib", type=float, default=0, help="run the first member in a cgroup with this memory limit")
    parser.add_argument("--json", help="write every figure to this file")
    options = parser.parse_args()
    keys = int(options.gigabytes * KEYS_PER_GIGABYTE)
    rows = [row for row in ROWS if row in (options.row or ROWS)]
    programs = {"quorate": BINARY, "before": options.before, "etcd": None if options.alone else etcd_program()}
    runs = alternate({system: system for system, binary in programs.items() if binary}, options.pairs,
                     lambda system: measure(system, programs[system], keys, rows, options.memory_gib))
    print_table(f"{keys} keys", runs)
    save({"store": runs}, options.json)


if __name__ == "__main__":
    main()
