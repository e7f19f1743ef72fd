"""The data of the soak test. Each service has a dataset: a fixed number of keys, which are overwritten with random values.

A dataset is a context manager, with:
  writer()         a context manager for one connection. It gives a function that writes the key with a given number
  digest(cluster)  the size of all values and a hash of all pairs, as a client reads them
"""

import collections
import contextlib
import hashlib
import math
import os
import random
import socket

import grpc

from deployment import LONG_TIMEOUT_SECONDS, USER
from ranges import GoClient, go_program

VALUE_BYTES = 8192
RANGE_BYTES, MIN_RANGES = 16 << 20, 5
TAIL_SHARES = (1 / 16, 1 / 8)  # the least and the most that a split cuts off a range

Digest = collections.namedtuple("Digest", "size_bytes hash")


class WriteFailed(Exception):
    """The connection is still usable."""


def digest_of(records):
    """`records`: pairs of a value and anything else that a restore must keep."""
    size, hashed = 0, hashlib.sha256()
    for value, rest in records:
        size += len(value)
        hashed.update(value + repr(rest).encode())
    return Digest(size, hashed.hexdigest())


class Dataset(contextlib.ExitStack):
    service = None  # its name in a backup
    data_weight = write_weight = 0  # its shares of all data and of all writes
    bytes_per_write = VALUE_BYTES

    def __init__(self, deployment, size_bytes):
        super().__init__()
        self.deployment = deployment
        self.keys = math.ceil(size_bytes / self.bytes_per_write)
        self.size_bytes = self.keys * self.bytes_per_write


class EtcdKeys(Dataset):
    service, data_weight, write_weight = "etcd", 10, 5
    PAGE_KEYS = 200

    @staticmethod
    def _key(number):
        return b"/steady/%09d" % number

    def _read(self, client, first, count):
        return client.range(self._key(first), range_end=self._key(first + count), timeout=60).kvs

    @contextlib.contextmanager
    def writer(self):
        def write(number):
            try:
                client.put(self._key(number), os.urandom(VALUE_BYTES))
                if number % 4 == 0:
                    self._read(client, random.randrange(self.keys), 5)
            except grpc.RpcError as error:
                raise WriteFailed(error.details()) from None

        with self.deployment.etcd(self.deployment.survivor) as client:
            yield write

    def digest(self, cluster):
        with self.deployment.etcd(cluster.nodes[0]) as client:
            pages = (self._read(client, first, self.PAGE_KEYS) for first in range(0, self.keys, self.PAGE_KEYS))
            return digest_of((kv.value, (kv.key, kv.version, kv.mod_revision)) for page in pages for kv in page)


class Znodes(Dataset):
    service, data_weight, write_weight = "zookeeper", 1, 2  # little data, because the whole tree is in memory

    @contextlib.contextmanager
    def writer(self):
        def write(number):
            path = f"/steady-{number}"
            if not session.exists(path):
                session.create(path)
            session.set(path, os.urandom(VALUE_BYTES))

        with self.deployment.session(self.deployment.survivor) as session:
            yield write

    def digest(self, cluster):
        with self.deployment.session(cluster.nodes[0]) as session:
            return digest_of(session.get(f"/steady-{number}") for number in range(self.keys))


class TikvKeys(Dataset):
    """One process of go/load makes the requests of all writers."""

    key_space = operation = None

    def __enter__(self):
        self.initial_ranges = max(MIN_RANGES, self.size_bytes // RANGE_BYTES)
        self.initial_bounds = sorted({self.key_at(part / self.initial_ranges) for part in range(1, self.initial_ranges)})
        self.deployment.cluster.split_at(self.initial_bounds, key_space=self.key_space)
        server = self.enter_context(self.client(self.deployment.cluster, f"-operation={self.operation}", "-serve"))
        port = server.process.stdout.readline()
        assert port, f"TiKV's client did not start; see {server.log_path}"
        self.port = int(port)
        return self

    def key_at(self, share):
        """The key that has this share of the data before it."""
        return int(share * self.keys).to_bytes(8, "big")

    def random_tail_start(self):
        """A key near the end of an initial range. A split there makes a *tail*, which stays far below the 8 MiB that a merge accepts."""
        end = random.randint(1, self.initial_ranges)
        return self.key_at((end - random.uniform(*TAIL_SHARES)) / self.initial_ranges)

    def tails_among(self, ranges):
        """`ranges` are those of `quorate range list`."""
        return [one for one in ranges[1:] if bytes.fromhex(one["start_hex"]) not in self.initial_bounds]

    def client(self, cluster, *flags):
        ca, certificate, key = self.deployment.tls_files(USER)
        return GoClient([go_program("load"), f"-pd={','.join(cluster.addresses_of(self.key_space))}", f"-ca={ca}", f"-cert={certificate}",
                         f"-key={key}", f"-keys={self.keys}", f"-value={VALUE_BYTES}", *flags], cluster.directory / "load.log")

    @contextlib.contextmanager
    def writer(self):
        def write(number):
            connection.sendall(b"%d\n" % number)
            response = responses.readline().strip()
            if response != "ok":
                raise WriteFailed(response)

        with socket.create_connection(("127.0.0.1", self.port), timeout=120) as connection, connection.makefile() as responses:
            yield write

    def digest(self, cluster):
        with self.client(cluster, f"-digest={self.key_space}") as client:
            size, hashed = client.finish(LONG_TIMEOUT_SECONDS).split()
        return Digest(int(size), hashed)


class RawKeys(TikvKeys):
    service, data_weight, write_weight = "ranges", 5, 2
    key_space, operation = "raw", "put"


class TxnKeys(TikvKeys):
    """A transaction writes one key in each half of the key space."""

    service, data_weight, write_weight = "transactions", 4, 1
    key_space, operation = "txn", "two-halves"
    bytes_per_write = 2 * VALUE_BYTES

    def key_at(self, share):
        half, number = divmod(int(2 * share * self.keys), self.keys)
        return (half << 63 | number).to_bytes(8, "big")


@contextlib.contextmanager
def open_datasets(deployment, size_bytes):
    """Divides the size among the deployment's services. Gives their datasets by service."""
    kinds = [EtcdKeys, Znodes]
    if deployment.has_ranges:
        kinds += [RawKeys, TxnKeys]
    bytes_per_weight = size_bytes / sum(kind.data_weight for kind in kinds)
    with contextlib.ExitStack() as stack:
        yield {kind.service: stack.enter_context(kind(deployment, kind.data_weight * bytes_per_weight)) for kind in kinds}
