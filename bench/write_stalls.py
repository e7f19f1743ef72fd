"""Rows of beside_etcd.py that measure how long puts stall during a leadership transfer, a follower's catch-up, flushes and large requests."""

import threading
import time

from etcd_client import Client, grpc, pb
from go_load import reports
from large_work import STEPS, Scene, beside_small_puts, put_many
from pairs import thread_seconds
from processes import wait_for

CATCH_UP_VALUE_BYTES = 8 << 10


class Writers:
    """Clients that make sequential puts through one node, and record the time of each acknowledgement."""

    def __init__(self, endpoint, clients, pause_seconds=0):
        self.acknowledged = []
        self.latencies = []  # when each put began, and its seconds
        self.pause_seconds = pause_seconds
        self.failed = 0
        self.running = True
        self.threads = [threading.Thread(target=self._put, args=(Client(endpoint), b"k%d" % n)) for n in range(clients)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.running = False
        for thread in self.threads:
            thread.join()

    def _put(self, client, key):
        while self.running:
            time.sleep(self.pause_seconds)
            began = time.monotonic()
            try:
                client.put(key, b"x" * 100)
                self.acknowledged.append(time.monotonic())
            except grpc.RpcError:
                self.failed += 1
            self.latencies.append((began, time.monotonic() - began))
        client.close()

    def p99_ms(self, begin, end):
        """Of the puts that overlap this interval."""
        took = sorted(seconds for began, seconds in self.latencies if begin - seconds <= began <= end)
        return 1000 * took[len(took) * 99 // 100]

    def summary(self, begin, end):
        """Puts per second in this interval, and the longest time without an acknowledgement in ms."""
        within = sorted(at for at in self.acknowledged if begin <= at <= end)
        return len(within) / (end - begin), 1000 * max(b - a for a, b in zip([begin, *within], [*within, end]))


def under_load(node, clients, work, pause_seconds=0):
    """Runs `work` while clients put, and compares them with the second before. They are observed for at least one second."""
    with Writers(node.endpoint, clients, pause_seconds) as writers:
        time.sleep(1.5)
        begin = time.monotonic()
        work()
        took = time.monotonic() - begin
        time.sleep(max(0, 1 - took))
        end = time.monotonic()
    rate_before, stall_before = writers.summary(begin - 1, begin)
    rate, stall = writers.summary(begin, end)
    return {"took_ms": 1000 * took, "stall_ms": stall, "stall_before_ms": stall_before,
            "p99_ms": writers.p99_ms(begin, end), "p99_before_ms": writers.p99_ms(begin - 1, begin),
            "rate_percent": 100 * rate / rate_before, "failed_puts": writers.failed}


def transfer(cluster, leader, directory):
    through, target = [node for node in cluster.nodes if node is not leader]
    request = pb.MoveLeaderRequest(targetID=Client(target.endpoint).status().header.member_id)
    client = Client(leader.endpoint)
    return under_load(through, 8, lambda: client.call("Maintenance", "MoveLeader", request, pb.MoveLeaderResponse))


def shutdown(cluster, leader, directory):
    return under_load(next(node for node in cluster.nodes if node is not leader), 8, leader.stop)


def revision_of(node):
    """0 if it does not answer. Each call has a new connection, because gRPC would wait before it connects again."""
    time.sleep(0.05)  # frequent connections would delay the writers
    client = Client(node.endpoint)
    try:
        return client.status().header.revision
    except grpc.RpcError:
        return 0
    finally:
        client.close()


def catch_up(megabytes):
    def measure(cluster, leader, directory):
        follower = next(node for node in cluster.nodes if node is not leader)
        follower.kill()
        keys = [b"big/%09d" % i for i in range((megabytes << 20) // CATCH_UP_VALUE_BYTES)]
        put_many(Client(leader.endpoint), keys, b"v" * CATCH_UP_VALUE_BYTES)
        target = revision_of(leader)

        def restart():
            follower.start()
            wait_for(lambda: revision_of(follower) >= target, 600, "the follower has caught up")

        return under_load(leader, 4, restart, pause_seconds=0.005)

    return measure


def flushes(seconds):
    """Separates the puts by whether RocksDB's threads ran for over 1 ms, on any member, in that tenth of a second."""
    def measure(cluster, leader, directory):
        samples = []
        with Writers(leader.endpoint, 2, pause_seconds=0.005) as writers:
            for _ in reports([leader], "put", 1000 * seconds, 1, 100, "-rate=1000", "-value=4096", "-content=random", "-interval=100ms"):
                samples.append((time.monotonic(), sum(thread_seconds(cluster, "rocksdb:").values())))
        busy = [(begin, end) for (begin, before), (end, after) in zip(samples, samples[1:]) if after - before > 0.001]
        sides = {"p99_ms": [], "p99_without_ms": []}
        for began, took in writers.latencies:
            if began >= samples[0][0]:
                sides["p99_ms" if any(begin - took <= began <= end for begin, end in busy) else "p99_without_ms"].append(1000 * took)
        figures = {name: sorted(side)[len(side) * 99 // 100] for name, side in sides.items() if side}
        return figures | {"busy_percent": 100 * len(busy) / len(samples), "failed_puts": writers.failed}

    return measure


def large_requests(keys, big_values):
    def measure(cluster, leader, directory):
        Scene(Client(leader.endpoint), keys, big_values).fill()
        figures = {"failed_puts": 0}
        for step in STEPS:
            endpoint = cluster.leader().endpoint
            client = Client(endpoint)
            result = beside_small_puts(client, endpoint, getattr(Scene(client, keys, big_values), step))
            if result["outcome"] != "ok":
                print(f"{step} has failed on {cluster.binary}: {result['outcome']}", flush=True)
            figures["failed_puts"] += result["failed"]
            figures |= {f"{step}_ms": 1000 * result["seconds"], f"{step}_worst_put_ms": result["worst_ms"]}
        return figures

    return measure
