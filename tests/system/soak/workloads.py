"""The clients and the operator of the soak test. Their data is bounded, but they keep using new names, as real clients do.

A workload is a generator that yields once for each success, with its latency in seconds if it measures one. After an exception it starts anew.
"""

import contextlib
import itertools
import logging
import os
import queue
import random
import threading
import time
import uuid

import grpc

from deployment import PASSWORD, USER
from etcd_client import Client, pb
from ranges import GoClient, figures_of, go_program
from repository import now_ms

KEYS, VALUE_BYTES = 100, 8192  # of each service
MAX_RANGES = 5  # of each key space
TIMEOUT_SECONDS = 20


def timed(call, *arguments):
    began = time.monotonic()
    call(*arguments)
    return time.monotonic() - began


def new_name():
    return f"/brief-{uuid.uuid4().hex}"


class Workloads:
    """Runs each workload in a thread. Use as a context manager. `rate` is the steady writes per second, over all services."""

    def __init__(self, deployment, rate):
        self.deployment, self.cluster, self.rate = deployment, deployment.cluster, rate
        self.is_over = threading.Event()
        self.services = ["etcd", "zookeeper"]
        workloads = [self.etcd_puts, self.etcd_watches, self.etcd_visitors, self.zookeeper_sets, self.zookeeper_watches, self.zookeeper_visitors,
                     self.backups]
        if deployment.has_ranges:
            self.load = go_program("load")
            self.services += ["ranges", "transactions"]
            workloads += [self.raw_puts, self.transactions, self.tikv_visitors, self.splits, self.merges, self.moves]
        self.results = {workload.__name__: queue.SimpleQueue() for workload in workloads}
        self.threads = [threading.Thread(target=self._run, args=[workload], name=workload.__name__, daemon=True) for workload in workloads]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        for thread in self.threads:
            thread.join(TIMEOUT_SECONDS)

    def take_results(self):
        """The results that each workload has yielded since the last call."""
        return {name: [results.get() for _ in range(results.qsize())] for name, results in self.results.items()}

    def _run(self, workload):
        while not self.is_over.wait(1):
            try:
                for result in workload():
                    self.results[workload.__name__].put(result)
            except Exception as error:  # the verdict notices a workload that keeps failing
                logging.warning("starts anew after %r", error)

    def _every(self, seconds):
        """Counts until the run is over. Does not catch up after a delay."""
        due = time.monotonic()
        for number in itertools.count():
            due = max(due + seconds, time.monotonic())
            if self.is_over.wait(due - time.monotonic()):
                return
            yield number

    def _share_of_rate(self, share):
        return self._every(1 / (share * self.rate))

    def _some_node(self):
        return random.choice([self.deployment.survivor, random.choice(self.cluster.running)])

    # ---- etcd

    def _etcd(self, node):
        return contextlib.closing(Client(node.endpoint, credentials=self.deployment.authority.credentials(USER)))

    def etcd_puts(self):
        with self._etcd(self.deployment.survivor) as client:
            for number in self._share_of_rate(0.5):
                try:
                    yield timed(client.put, b"/steady/%d" % (number % KEYS), os.urandom(VALUE_BYTES))
                    if number % 4 == 0:
                        client.range(b"/steady/%d" % random.randrange(KEYS), range_end=b"/steady0", limit=5)
                except grpc.RpcError as error:  # a new connection would free what this one has leaked
                    logging.warning("%s", error.details())

    def etcd_watches(self):
        """Watches come and go on one stream."""
        requests = queue.SimpleQueue()
        with self._etcd(self.deployment.survivor) as client:
            responses = client.watch(iter(requests.get, None))
            for _ in self._share_of_rate(0.02):
                requests.put(pb.WatchRequest(create_request={"key": b"/", "range_end": b"0", "prev_kv": True}))
                requests.put(pb.WatchRequest(cancel_request={"watch_id": next(one.watch_id for one in responses if one.events)}))
                next(one for one in responses if one.canceled)
                yield

    def etcd_visitors(self):
        """Each logs in, takes a lease, and leaves with an open watch. Half of the leases expire."""
        for number in self._share_of_rate(0.02):
            with self._etcd(self._some_node()) as client:
                login = client.call("Auth", "Authenticate", pb.AuthenticateRequest(name=USER, password=PASSWORD), pb.AuthenticateResponse)
                client.metadata = [("token", login.token)]
                key, lease = new_name().encode(), client.lease_grant(5).ID
                revision = client.txn(pb.TxnRequest(success=[{"request_put": {"key": key, "lease": lease}}])).header.revision
                responses = client.watch(iter([pb.WatchRequest(create_request={"key": key, "start_revision": revision})]))
                assert next(one for one in responses if one.events or one.canceled).events
                (client.lease_revoke if number % 2 else client.lease_keep_alive)(lease)
            yield

    # ---- ZooKeeper

    def zookeeper_sets(self):
        with self.deployment.session(self.deployment.survivor) as session:
            for number in self._share_of_rate(0.2):
                path = f"/steady-{number % KEYS}"
                if not session.exists(path):
                    session.create(path)
                yield timed(session.set, path, os.urandom(VALUE_BYTES))

    def zookeeper_watches(self):
        """Znodes and their watches come and go in one session."""
        with self.deployment.session(self.deployment.survivor) as session:
            for _ in self._share_of_rate(0.02):
                session.create(path := new_name(), is_ephemeral=True)
                assert session.exists(path, watches=True) and session.delete(path), "no event"
                yield

    def zookeeper_visitors(self):
        """Each logs in, creates an ephemeral znode, and leaves with an open watch. Half of the sessions expire."""
        for number in self._share_of_rate(0.02):
            with self.deployment.session(self._some_node(), timeout_ms=5000) as session:
                session.create(new_name(), is_ephemeral=True)
                session.exists(new_name(), watches=True)
                if number % 2:
                    session.close()
            yield

    # ---- TiKV

    def _tikv(self, key_space, *flags):
        ca, certificate, key = self.deployment.tls_files(USER)
        return GoClient([self.load, f"-pd={','.join(self.cluster.addresses_of(key_space))}", f"-ca={ca}", f"-cert={certificate}", f"-key={key}",
                         f"-keys={KEYS}", f"-value={VALUE_BYTES}", *flags], self.cluster.directory / "load.log")

    def _steady_tikv(self, key_space, operation, share):
        with self._tikv(key_space, f"-operation={operation}", f"-pause={1 / (share * self.rate):f}s", "-live") as client:
            while not self.is_over.is_set():
                yield float(client.process.stdout.readline())

    def raw_puts(self):
        return self._steady_tikv("raw", "put", 0.2)

    def transactions(self):
        return self._steady_tikv("txn", "two-halves", 0.1)

    def tikv_visitors(self):
        kinds = itertools.cycle([("raw", "put"), ("txn", "one-phase"), ("txn", "async-halves"), ("txn", "scan")])
        for _, (key_space, operation) in zip(self._every(15), kinds):
            with self._tikv(key_space, f"-operation={operation}", "-total=5") as client:
                assert figures_of(client.finish())["errors"] == 0
            yield

    # ---- the operator

    def _key_spaces(self):
        """Now and then, the flag for a key space and its ranges."""
        for _ in self._every(12):
            flag = f"--key-space={random.choice(['raw', 'txn'])}"
            if ranges := self.cluster.ask("list", flag):
                yield flag, ranges

    def splits(self):
        for flag, ranges in self._key_spaces():
            if len(ranges) < MAX_RANGES:
                self.cluster.range("split", flag, "--hex", f"{random.randrange(KEYS):016x}")
                yield

    def merges(self):
        for flag, ranges in self._key_spaces():
            if len(ranges) > 1:
                self.cluster.range("merge", flag, random.choice(ranges[1:])["id"], f"--wait={TIMEOUT_SECONDS}")
                yield

    def moves(self):
        for flag, ranges in self._key_spaces():
            voters = ",".join(random.sample(self.deployment.names, 3))
            self.cluster.range("move", flag, random.choice(ranges)["id"], f"--voters={voters}", f"--wait={TIMEOUT_SECONDS}")
            yield

    def backups(self):
        """Succeeds whenever all services can be restored to a later time than before."""
        since = now_ms()
        for _ in self._every(20):
            if all(any(window["to_ms"] > since for window in self.deployment.repository.windows(service)) for service in self.services):
                since = now_ms()
                yield
