"""The operator of the soak test, and the clients that come and go. Their data is bounded, but they keep using new names, as real clients do.

A workload is a generator that yields once for each success. After an exception it starts anew.
"""

import itertools
import logging
import queue
import random
import threading
import time
import uuid

from deployment import PASSWORD, LONG_TIMEOUT_SECONDS, USER
from etcd_client import pb
from ranges import figures_of
from repository import now_ms

VISIT_SECONDS = 0.5  # between two watches, leases or sessions of a workload
MAX_TAILS = 4  # a key space has at most this many ranges more than at the start
TIMEOUT_SECONDS = 20


def new_name():
    return f"/brief-{uuid.uuid4().hex}"


class Workloads:
    """Runs each workload in a thread. Use as a context manager."""

    def __init__(self, deployment, datasets):
        self.deployment, self.cluster, self.datasets = deployment, deployment.cluster, datasets
        self.is_over = threading.Event()
        self.operator_seconds = min(12, deployment.cycle_seconds / 3)  # between two commands of a workload
        workloads = [self.etcd_watches, self.etcd_visitors, self.zookeeper_watches, self.zookeeper_visitors, self.backups, self.retention]
        if deployment.has_ranges:
            workloads += [self.tikv_visitors, self.splits, self.merges, self.moves]
        self.results = {workload.__name__: queue.SimpleQueue() for workload in workloads}
        self.threads = [threading.Thread(target=self._run, args=[workload], name=workload.__name__, daemon=True) for workload in workloads]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        for thread in self.threads:
            thread.join(LONG_TIMEOUT_SECONDS)  # a late write would be missing from the last backup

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

    def _some_node(self):
        return random.choice([self.deployment.survivor, random.choice(self.cluster.running)])

    # ---- etcd

    def etcd_watches(self):
        """Watches come and go on one stream."""
        requests = queue.SimpleQueue()
        with self.deployment.etcd(self.deployment.survivor) as client:
            responses = client.watch(iter(requests.get, None))
            for _ in self._every(VISIT_SECONDS):
                requests.put(pb.WatchRequest(create_request={"key": b"/", "range_end": b"0", "prev_kv": True}))
                next(one for one in responses if one.created)
                client.put(b"/watched", b"")  # so that an event comes even after the other clients have stopped
                requests.put(pb.WatchRequest(cancel_request={"watch_id": next(one.watch_id for one in responses if one.events)}))
                next(one for one in responses if one.canceled)
                yield

    def etcd_visitors(self):
        """Each logs in, takes a lease, and leaves with an open watch. Half of the leases expire."""
        for number in self._every(VISIT_SECONDS):
            with self.deployment.etcd(self._some_node()) as client:
                login = client.call("Auth", "Authenticate", pb.AuthenticateRequest(name=USER, password=PASSWORD), pb.AuthenticateResponse)
                client.metadata = [("token", login.token)]
                key, lease = new_name().encode(), client.lease_grant(5).ID
                revision = client.txn(pb.TxnRequest(success=[{"request_put": {"key": key, "lease": lease}}])).header.revision
                responses = client.watch(iter([pb.WatchRequest(create_request={"key": key, "start_revision": revision})]))
                assert next(one for one in responses if one.events or one.canceled).events
                (client.lease_revoke if number % 2 else client.lease_keep_alive)(lease)
            yield

    # ---- ZooKeeper

    def zookeeper_watches(self):
        """Znodes and their watches come and go in one session."""
        with self.deployment.session(self.deployment.survivor) as session:
            for _ in self._every(VISIT_SECONDS):
                session.create(path := new_name(), is_ephemeral=True)
                assert session.exists(path, watches=True) and session.delete(path), "no event"
                yield

    def zookeeper_visitors(self):
        """Each logs in, creates an ephemeral znode, and leaves with an open watch. Half of the sessions expire."""
        for number in self._every(VISIT_SECONDS):
            with self.deployment.session(self._some_node(), timeout_ms=5000) as session:
                session.create(new_name(), is_ephemeral=True)
                session.exists(new_name(), watches=True)
                if number % 2:
                    session.close()
            yield

    # ---- TiKV

    def tikv_visitors(self):
        kinds = itertools.cycle([("ranges", "put"), ("transactions", "one-phase"), ("transactions", "async-halves"), ("transactions", "scan")])
        for _, (service, operation) in zip(self._every(self.operator_seconds), kinds):
            with self.datasets[service].client(self.cluster, f"-operation={operation}", "-total=5") as client:
                assert figures_of(client.finish())["errors"] == 0
            yield

    # ---- the operator

    def _key_spaces(self):
        """Now and then, the dataset of a key space, its flag and its ranges."""
        for _ in self._every(self.operator_seconds):
            dataset = self.datasets[random.choice(["ranges", "transactions"])]
            flag = f"--key-space={dataset.key_space}"
            if ranges := self.cluster.ask("list", flag):
                yield dataset, flag, ranges

    def splits(self):
        for dataset, flag, ranges in self._key_spaces():
            if len(dataset.tails_among(ranges)) < MAX_TAILS:
                self.cluster.range("split", flag, "--hex", dataset.random_tail_start().hex())
                yield

    def merges(self):
        for dataset, flag, ranges in self._key_spaces():
            if tails := dataset.tails_among(ranges):
                self.cluster.range("merge", flag, random.choice(tails)["id"], f"--wait={TIMEOUT_SECONDS}")
                yield

    def moves(self):
        for _, flag, ranges in self._key_spaces():
            voters = ",".join(random.sample(self.deployment.names, 3))
            self.cluster.range("move", flag, random.choice(ranges)["id"], f"--voters={voters}", f"--wait={TIMEOUT_SECONDS}")
            yield

    def backups(self):
        """Succeeds whenever all services can be restored to a later time than before."""
        since = now_ms()
        for _ in self._every(self.operator_seconds):
            if all(any(window["to_ms"] > since for window in self.deployment.repository.windows(service)) for service in self.datasets):
                since = now_ms()
                yield

    def retention(self):
        """Succeeds whenever a backup has been deleted."""
        known = set()
        for _ in self._every(self.operator_seconds):
            present = {window["backup"] for window in self.deployment.repository.windows()}
            assert present, "the backups cannot be listed"
            if known - present:
                yield
            known = present
