"""Compares Quorate with etcd: three nodes each on loopback, on the same disk, both durable, in pairs of runs.

The most reliable figure is server CPU per operation, added up over the three nodes. Rates are printed beside it. The order of
the pairs alternates (ABBA), and each run has new data directories. Each pair gives a ratio; median and range are printed.
Nothing is asserted.

    bench/run etcd [--pairs N] [--scale PART] [--row NAME] [--json FILE]
"""

import argparse
import base64
import functools
import http.client
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable

import disk_rows
import old_reads
from go_load import load, scheme_of
from pairs import MEASURING_SECONDS, ROOT, Row, common_arguments, compare, counted, parse, print_heading, thread_seconds

sys.path.insert(0, str(ROOT / "tests" / "harness"))

from certificates import Authority  # noqa: E402
from processes import BINARY, FIXED_TIMEOUT, Cluster, Node, choose_consensus, consensus  # noqa: E402
from real_etcd import EtcdNode, etcd_output  # noqa: E402

VALUE = b"v" * 256
STEADY_RATE = 2000  # puts a second
ETCD_QUOTA = "--quota-backend-bytes=8589934592"


class QuietEtcdNode(EtcdNode):
    def ready(self):
        return self.alive  # it is told to log errors only; being healthy is enough

    def arguments(self):
        return [*super().arguments(), "--log-level=error"]


def make_tls_flags(directory):
    """Members show each other certificates, and clients may connect with and without."""
    authority = Authority(directory)
    authority.issue("server", "server")
    return [f"--cert-file={authority.path('server')}", f"--key-file={authority.path('server-key')}", *authority.flags("server", "peer-")]


def make_cluster(system, directory, has_tls, program=BINARY, flags=(), size=3):
    tls_flags = make_tls_flags(directory.with_name("certificates")) if has_tls else []
    if system == "quorate":
        return Cluster(directory, size, binary=program, extra_flags=["--quota-backend-bytes=-1", *flags], tls_flags=tls_flags)
    return Cluster(directory, size, extra_flags=[ETCD_QUOTA], node_type=QuietEtcdNode, tls_flags=tls_flags)


def key_bytes(number):
    return number.to_bytes(8, "big")


def varint(number):
    out = b""
    while number > 0x7F:
        out += bytes([number & 0x7F | 0x80])
        number >>= 7
    return out + bytes([number])


def field(number, content):
    return varint(number << 3 | 2) + varint(len(content)) + content


def grpc_frame(message):
    return b"\0" + len(message).to_bytes(4, "big") + message


def h2load(node, path, body, operations, connections, streams, directory, threads=1):
    """Many requests with the same body, from a client that takes little CPU. So the rate is the server's."""
    data = directory / "body"
    data.write_bytes(grpc_frame(body))
    result = subprocess.run(
        ["h2load", f"-n{operations}", f"-c{connections}", f"-m{streams}", f"-t{threads}", f"-d{data}", "--npn-list=h2",
         "-H", "content-type: application/grpc", "-H", "te: trailers", f"{scheme_of(node.cluster)}://{node.endpoint}{path}"],
        capture_output=True, text=True, timeout=600)
    match = re.search(r"finished in ([\d.]+)(m?s), ([\d.]+) req/s", result.stdout)
    succeeded = int(re.search(r"(\d+) succeeded", result.stdout).group(1))
    if not match or succeeded < operations:
        raise RuntimeError(f"h2load: {result.stdout[-600:]}{result.stderr[-300:]}")
    return {"operations": operations, "rate": float(match.group(3))}


GO_ROWS = ("put-1", "put-1000", "put-1000-tls", "range-1", "watch", "watch-raw", "put-long",
           "put-512", "put-512-tls", "put-512-few", "watch-lag", "watch-steady", "watch-tls",
           "steady", "steady-4k", "steady-spread", "steady-kill", "steady-stop", "flush", *(row.name for row in disk_rows.rows(1)))
PUT = "/etcdserverpb.KV/Put"
RANGE = "/etcdserverpb.KV/Range"
TXN = "/etcdserverpb.KV/Txn"


def puts_go(operations, connections, clients):
    return lambda cluster, leader, directory: counted(
        cluster, lambda: load([leader], "put", operations, connections, clients))


def gets_go(kind, operations, connections, clients):
    return lambda cluster, leader, directory: counted(
        cluster, lambda: load([leader], kind, operations, connections, clients))


def h2(path, body, operations, connections, streams, threads=1):
    return lambda cluster, leader, directory: counted(
        cluster, lambda: h2load(leader, path, body, operations, connections, streams, directory, threads))


def watch(kind, operations, streams, watchers):
    return lambda cluster, leader, directory: counted(
        cluster, lambda: load([leader], kind, operations, streams, watchers))


def writers(operations, connections, clients):
    return lambda cluster, leader, directory: counted(
        cluster, lambda: load([leader], "put", operations, connections, clients, "-value=512"))


def steady_puts(nodes, operations):
    return load(nodes, "put", operations, 6, 60, f"-rate={STEADY_RATE}")


def steady(operations, is_spread=False):
    return lambda cluster, leader, directory: counted(
        cluster, lambda: steady_puts(cluster.nodes if is_spread else [leader], operations))


def steady_with_compactions(seconds: int) -> Callable[[Cluster, Node, pathlib.Path], dict[str, float]]:
    """Two rounds, each followed by a compaction. Only the second counts, when the store has history to remove."""
    def measure(cluster, leader, directory):
        from etcd_client import Client

        def one_round():
            figures = load([leader], "put", 1000 * seconds, 6, 60, "-rate=1000", "-value=4096", "-content=random", "-keys=100000")
            client.compact(client.status().header.revision, physical=True, timeout=60)
            return figures

        client = Client(leader.endpoint)
        one_round()
        before = sum(thread_seconds(cluster, "log-sync").values())
        figures = counted(cluster, one_round)
        return figures | {"sync_threads_us": 1e6 * (sum(thread_seconds(cluster, "log-sync").values()) - before) / figures["operations"]}

    return measure


def follower_lost(how):
    """The slowest put of one second, in the middle of which the follower with more syncs gets a signal."""
    def measure(cluster, leader, directory):
        def lose():
            followers = [node for node in cluster.nodes if node is not leader]
            max(followers, key=lambda node: node.metric("etcd_disk_wal_fsync_duration_seconds_count")).process.send_signal(how)

        threading.Timer(0.5, lose).start()
        figures = steady_puts([leader], STEADY_RATE)
        return {name: figures[name] for name in ("operations", "p99", "worst")}

    return measure


def watch_lag(operations, rate=0):
    """The latencies are those of the events, the rate is that of the puts."""
    def measure(cluster, leader, directory):
        figures = counted(cluster, lambda: load([leader], "watch-lag", operations, 1, 200, "-value=2048", f"-rate={rate}"))
        return {**figures, "p99_by_p50": figures["p99"] / figures["p50"]}

    return measure


def failover(how):
    def measure(cluster, leader, directory):
        survivors = [node for node in cluster.nodes if node is not leader]
        from etcd_client import Client
        clients = [Client(node.endpoint) for node in survivors]
        for client in clients:
            client.put(b"warm", b"x")
        time.sleep(MEASURING_SECONDS)
        leader.process.send_signal(how)
        began = time.monotonic()
        while True:
            try:
                # A short deadline, so that a write to the lost leader does not delay the next one.
                clients[0].put(b"failover", b"x", timeout=0.05)
                break
            except Exception:  # noqa: BLE001 - the point is when it works again
                if time.monotonic() - began > 30:
                    raise
        figures = {"operations": 1, "p50": 1e6 * (time.monotonic() - began)}
        leader.process.send_signal(signal.SIGCONT)
        leader.kill()
        return figures

    return measure


def writer_at(endpoint, key):
    from etcd_client import Client
    return functools.partial(Client(endpoint).put, key)


def load_writer_at(endpoint):
    """Puts through the gateway, because a spawned process cannot import the harness's gRPC client."""
    link = http.client.HTTPConnection(endpoint)

    def put(value):
        link.request("POST", "/v3/kv/put", b'{"key": "bG9hZA==", "value": "%s"}' % base64.b64encode(value))
        answer = link.getresponse()
        if answer.read() and answer.status != 200:
            raise RuntimeError(f"put: status {answer.status}")

    return put


def reader_at(endpoint, key):
    from etcd_client import Client
    client = Client(endpoint)
    client.status()  # connects
    return lambda: b"".join(pair.value for pair in client.range(key, serializable=True).kvs)


def count_old_reads(scale, has_load):
    return lambda cluster, leader, directory: old_reads.count(
        [writer_at(node.endpoint, b"key") for node in cluster.nodes], [reader_at(node.endpoint, b"key") for node in cluster.nodes],
        scale, functools.partial(load_writer_at, leader.endpoint) if has_load else None)


def rows(scale):
    import write_stalls  # not at the top: see load_writer_at()
    put_body = field(1, key_bytes(7)) + field(2, VALUE)
    range_body = field(1, key_bytes(7))
    txn_body = field(1, field(3, key_bytes(8)) + b"\x20\x00") + field(2, field(2, put_body))  # if another key has version 0
    return [
        Row("put-1", "put, 1 client", puts_go(int(2000 * scale), 1, 1)),
        Row("put-1000", "put, 100 connections x 10, distinct random keys", puts_go(int(100_000 * scale), 100, 1000)),
        Row("put-h2load", "put, 100 x 10, h2load, one key", h2(PUT, put_body, int(100_000 * scale), 100, 10)),
        Row("put-1000-tls", "put-1000 over TLS, also between the members",
            puts_go(int(100_000 * scale), 100, 1000), has_tls=True),
        Row("put-h2load-tls", "put-h2load over TLS, also between the members",
            h2(PUT, put_body, int(100_000 * scale), 100, 10), has_tls=True),
        Row("range-1", "linearizable range, 1 client", gets_go("range", int(4000 * scale), 1, 1)),
        Row("range-h2load", "linearizable range, 100 x 10, h2load", h2(RANGE, range_body, int(150_000 * scale), 100, 10)),
        Row("serializable-h2load", "serializable range, 100 x 10, h2load",
            h2(RANGE, range_body + b"\x38\x01", int(150_000 * scale), 100, 10)),
        Row("range-h2load-tls", "range-h2load over TLS", h2(RANGE, range_body, int(150_000 * scale), 100, 10), has_tls=True),
        Row("serializable-h2load-tls", "serializable-h2load over TLS",
            h2(RANGE, range_body + b"\x38\x01", int(150_000 * scale), 100, 10), has_tls=True),
        Row("txn-h2load", "transaction with a comparison and a put, 100 x 10, h2load", h2(TXN, txn_body, int(100_000 * scale), 100, 10)),
        Row("txn-h2load-tls", "txn-h2load over TLS", h2(TXN, txn_body, int(100_000 * scale), 100, 10), has_tls=True),
        Row("watch", "watch fan-out, 100 streams x 10 watchers of one key, Go client",
            watch("watch", int(600 * scale), 100, 1000)),
        Row("watch-tls", "watch over TLS", watch("watch", int(600 * scale), 100, 1000), has_tls=True),
        Row("watch-raw", "watch fan-out, 100 streams x 10 watchers of one key, a reader that decodes nothing",
            watch("watch-raw", int(2000 * scale), 100, 1000)),
        Row("watch-lag", "200 watchers of one stream on 20 prefixes, with previous values of 2 KB, and 50 writers",
            watch_lag(int(20_000 * scale))),
        Row("watch-steady", "the same at 2,000 puts a second", watch_lag(int(10_000 * scale), STEADY_RATE)),
        Row("put-512", "put of 512 bytes, 100 connections x 10, distinct random keys", writers(int(100_000 * scale), 100, 1000)),
        Row("put-512-few", "the same, 8 connections x 8", writers(int(50_000 * scale), 8, 64)),
        Row("put-512-tls", "put-512 over TLS", writers(int(100_000 * scale), 100, 1000), has_tls=True),
        Row("steady", "2,000 puts a second at the leader", steady(int(20_000 * scale))),
        Row("steady-4k", "1,000 puts a second of 4 KB on 100,000 keys, with compactions", steady_with_compactions(int(60 * scale))),
        Row("steady-spread", "the same, over all members", steady(int(20_000 * scale), is_spread=True)),
        Row("steady-kill", "steady, with kill -9 of a follower", follower_lost(signal.SIGKILL)),
        Row("steady-stop", "steady, with SIGSTOP of a follower", follower_lost(signal.SIGSTOP)),
        *disk_rows.rows(scale),
        Row("old-reads", "a serializable read at another member right after a put", count_old_reads(scale, False)),
        Row("old-reads-steady", "the same beside 1,000 puts a second at the leader", count_old_reads(scale, True)),
        Row("kill", "first write after kill -9 of the leader", failover(signal.SIGKILL)),
        Row("stop", "first write after SIGSTOP of the leader", failover(signal.SIGSTOP)),
        Row("stop-fixed", f"the same with {FIXED_TIMEOUT}", failover(signal.SIGSTOP), flags=[FIXED_TIMEOUT]),
        Row("transfer", "8 writers at a follower during MoveLeader", write_stalls.transfer),
        Row("shutdown", "the same during SIGTERM of the leader", write_stalls.shutdown),
        Row("catch-up", "4 writers while a follower that is 1 GB behind catches up", write_stalls.catch_up(int(1024 * scale)), most_pairs=1),
        Row("flush", "2 writers beside 1,000 puts/s of 4 KB, during RocksDB's flushes and compactions and between them",
            write_stalls.flushes(max(10, int(40 * scale))), most_pairs=1),
        Row("large-requests", "requests over 500,000 keys beside 200 small puts a second",
            write_stalls.large_requests(int(500_000 * scale), int(300 * scale)), most_pairs=1),
        Row("put-long", "put, 100 x 10, to 2 million revisions", puts_go(int(2_000_000 * min(scale, 1)), 100, 1000),
            most_pairs=1),
    ]


def run_once(program, row):
    system = "quorate" if program else "etcd"
    with tempfile.TemporaryDirectory(prefix="quorate-bench-", dir=os.environ.get("QUORATE_BENCH_DIR")) as directory:
        directory = pathlib.Path(directory)
        cluster = make_cluster(system, directory / system, row.has_tls, program, row.flags, row.members)
        for node in cluster.nodes:
            node.prefix = row.prefix
        try:
            cluster.start()
            leader = cluster.leader()
            time.sleep(0.5)
            return row.measure(cluster, leader, directory)
        finally:
            cluster.kill_all()
            shutil.rmtree(directory / system, ignore_errors=True)


def peer_version():
    return re.search(r"etcd Version: (\S+)", etcd_output("--version")).group(1)


def main():
    parser = argparse.ArgumentParser(parents=[common_arguments()])
    parser.add_argument("--consensus", help="the protocol that Quorate's nodes run, of those of `quorate protocol list`")
    arguments = parse(parser)
    try:
        choose_consensus(arguments.consensus)
    except ValueError as error:
        parser.error(str(error))
    print_heading(consensus(), f"etcd {peer_version()}")
    chosen = rows(arguments.scale)
    if not os.environ.get("QUORATE_PEER_LOAD"):
        print(f"left out, because the Go client could not be built: {', '.join(GO_ROWS)}", flush=True)
        chosen = [row for row in chosen if row.name not in GO_ROWS]
    compare(chosen, "etcd", arguments, run_once)


if __name__ == "__main__":
    main()
