"""Large requests beside a steady stream of small puts: the duration of each, and its effect on the puts and the leader."""

import json
import subprocess
import sys
import threading
import time

import grpc

from etcd_client import Client, pb
from processes import CALL_SECONDS

KEYS = b"k%08d"
BIG_KEYS = b"v%05d"
LEASED_KEYS = b"l%08d"
OPS_A_TXN = 100


class SmallPuts:
    """Puts at a fixed rate, without waiting for earlier ones.

    They are made in a process of their own: a client that takes an answer of 300 MB stops all threads of its process.
    """

    def __init__(self, endpoint):
        self.endpoint = endpoint
        self.latencies = []
        self.failures = []

    def __enter__(self):
        self.process = subprocess.Popen([sys.executable, "-B", __file__, self.endpoint], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.process.stdout.readline()  # the first put was answered
        return self

    def __exit__(self, *_):
        output, _ = self.process.communicate()  # closes its input, which ends the puts
        self.latencies, self.failures = json.loads(output)


def make_small_puts(endpoint, rate=200):
    """Until standard input ends."""
    latencies = []
    failures = []

    def on_done(future, asked):
        if future.exception() is None:
            latencies.append(time.monotonic() - asked)
        else:
            failures.append(future.exception().details())

    client = Client(endpoint)
    client.put(b"small", b"")
    print("ready", flush=True)
    is_ended = threading.Event()
    threading.Thread(target=lambda: (sys.stdin.read(), is_ended.set())).start()
    put = client.channel.unary_unary("/etcdserverpb.KV/Put", request_serializer=lambda message: message.SerializeToString(),
                                     response_deserializer=pb.PutResponse.FromString)
    under_way = []
    begun = time.monotonic()
    while not is_ended.is_set():
        asked = time.monotonic()
        future = put.future(pb.PutRequest(key=b"small%d" % (len(under_way) % 100), value=b"x" * 100), timeout=CALL_SECONDS)
        future.add_done_callback(lambda done, asked=asked: on_done(done, asked))
        under_way.append(future)
        time.sleep(max(0.0, begun + len(under_way) / rate - time.monotonic()))
    for future in under_way:
        future.exception()  # waits
    while len(latencies) + len(failures) < len(under_way):
        time.sleep(0.001)  # the last callbacks
    client.close()
    print(json.dumps([latencies, failures]))


class Calls:
    """Many calls with a bounded number in flight; the first failure ends them."""

    def __init__(self, client, path, in_flight=32):
        self.call = client.channel.unary_unary(path, request_serializer=lambda message: message.SerializeToString(),
                                               response_deserializer=lambda data: len(data))
        self.room = threading.Semaphore(in_flight)
        self.in_flight = in_flight
        self.failure = None

    def add(self, request):
        self.room.acquire()
        if self.failure is not None:
            raise self.failure
        self.call.future(request, timeout=120).add_done_callback(self._done)

    def _done(self, future):
        self.failure = self.failure or future.exception()
        self.room.release()

    def finish(self):
        for _ in range(self.in_flight):
            self.room.acquire()
        if self.failure is not None:
            raise self.failure


def put_many(client, keys, value, lease=0):
    """In transactions of 100."""
    calls = Calls(client, "/etcdserverpb.KV/Txn")
    for begin in range(0, len(keys), OPS_A_TXN):
        calls.add(pb.TxnRequest(success=[
            pb.RequestOp(request_put=pb.PutRequest(key=key, value=value, lease=lease))
            for key in keys[begin:begin + OPS_A_TXN]]))
    calls.finish()


def bytes_of_range(client, timeout=300, **fields):
    """The size of the answer. It is not parsed, because the client's work would hide the server's."""
    call = client.channel.unary_unary("/etcdserverpb.KV/Range", request_serializer=lambda m: m.SerializeToString(),
                                      response_deserializer=lambda data: len(data))
    return call(pb.RangeRequest(**fields), timeout=timeout)


class Scene:
    """Requests to a cluster that has `keys` keys of 450 bytes and `big_values` of 1 MB."""

    def __init__(self, client, keys, big_values):
        self.client = client
        self.keys = keys
        self.big_values = big_values

    def fill(self):
        put_many(self.client, [KEYS % i for i in range(self.keys)], b"v" * 450)
        for i in range(self.big_values):
            self.client.put(BIG_KEYS % i, b"V" * 1_000_000, timeout=60)
        self.client.lease_grant(100_000, 77)
        put_many(self.client, [LEASED_KEYS % i for i in range(self.keys // 5)], b"v", lease=77)

    def range_all(self):
        size = bytes_of_range(self.client, key=b"k", range_end=b"l")
        assert size > self.keys * 460, size

    def range_big_values(self):
        size = bytes_of_range(self.client, key=b"v", range_end=b"w")
        assert size > self.big_values * 1_000_000, size

    def range_sorted(self):
        answer = self.client.range(b"k", range_end=b"l", limit=3, sort_order="DESCEND", sort_target="MOD", timeout=300)
        assert answer.more and answer.count == self.keys and len(answer.kvs) == 3

    def range_in_a_transaction(self):
        ranges = [pb.RangeRequest(key=b"k", range_end=b"l"), pb.RangeRequest(key=b"k", range_end=b"l", count_only=True)]
        answer = self.client.txn(pb.TxnRequest(success=[pb.RequestOp(request_range=one) for one in ranges]), timeout=300)
        found, counted = (one.response_range for one in answer.responses)
        assert answer.succeeded and len(found.kvs) == found.count == counted.count == self.keys

    def count_in_the_past(self):
        revision = self.client.range(b"k").header.revision - 1
        answer = self.client.range(b"k", range_end=b"l", count_only=True, revision=revision, timeout=300)
        assert answer.count == self.keys, answer.count

    def hash_kv(self):
        assert self.client.hash_kv(timeout=300).hash != 0

    def transactions(self):
        put_many(self.client, [KEYS % i for i in range(self.keys)], b"w" * 450)

    def revoke(self):
        self.client.lease_revoke(77, timeout=300)
        assert self.client.range(b"l", range_end=b"m", count_only=True).count == 0

    def delete_all(self):
        answer = self.client.delete(b"k", range_end=b"l", timeout=300)
        assert answer.deleted == self.keys, answer.deleted
        assert self.client.range(b"k", range_end=b"l", count_only=True).count == 0

    def compact(self):
        self.client.compact(self.client.range(b"k").header.revision, physical=True, timeout=300)


STEPS = ("range_all", "range_big_values", "range_sorted", "range_in_a_transaction", "count_in_the_past", "hash_kv",
         "transactions", "revoke", "delete_all", "compact")


def beside_small_puts(client, endpoint, work):
    """Runs `work` beside 200 small puts a second. Returns the results of both."""
    before = client.status()
    with SmallPuts(endpoint) as puts:
        time.sleep(0.3)
        begun = time.monotonic()
        try:
            work()
            outcome = "ok"
        except grpc.RpcError as error:
            outcome = f"{error.code().name}: {error.details()}"
        took = time.monotonic() - begun
        time.sleep(0.3)
    after = client.status()
    latencies = sorted(puts.latencies) or [0.0]
    return {
        "outcome": outcome,
        "seconds": round(took, 3),
        "puts": len(puts.latencies) + len(puts.failures),
        "failed": len(puts.failures),
        "p99_ms": round(latencies[len(latencies) * 99 // 100] * 1000, 1),
        "worst_ms": round(latencies[-1] * 1000, 1),
        "elections": after.raftTerm - before.raftTerm,
    }


if __name__ == "__main__":
    make_small_puts(sys.argv[1])
