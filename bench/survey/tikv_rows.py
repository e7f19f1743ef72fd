"""The rows of RawKV and of transactions, with TiKV's client for Python."""

import contextlib
import importlib
import itertools
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from launchers import ranges
from survey_rows import Job, Operation, Row, Setup, Suite, run_command

tikv = importlib.import_module("tikv_python")

VALUE = b"v" * 300
BATCH = 100
LOAD_BATCH = 2000


def keys_under(setup: Setup, prefix: str, count: int) -> list[bytes]:
    return [f"{prefix}/{name}".encode() for name in setup.names(prefix, count)]


class KeySpaces:
    """One node. Both of its key spaces have `keys`."""

    def __init__(self, setup: Setup, cluster: Any) -> None:
        self.setup = setup
        self.cluster = cluster
        self.raw = tikv.RawClient.connect(cluster.addresses_of("raw"))
        self.transactions = tikv.TransactionClient.connect(cluster.addresses_of("txn"))
        self.keys = keys_under(setup, "data", setup.size)
        self.put_raw(self.keys)
        self.put_transactional(self.keys)

    def pids(self) -> list[int]:
        return [node.process.pid for node in self.cluster.nodes]

    def put_raw(self, keys: list[bytes]) -> None:
        for batch in itertools.batched(zip(keys, self.setup.values("raw"), strict=False), LOAD_BATCH, strict=False):
            self.raw.batch_put(dict(batch))

    def put_transactional(self, keys: list[bytes]) -> None:
        for batch in itertools.batched(zip(keys, self.setup.values("txn"), strict=False), LOAD_BATCH, strict=False):
            self.commit(batch)

    def commit(self, writes: Iterable[tuple[bytes, bytes | None]]) -> None:
        """A value of None deletes its key."""
        transaction = self.transactions.begin()
        for key, value in writes:
            if value is None:
                transaction.delete(key)
            else:
                transaction.put(key, value)
        transaction.commit()

    def snapshot(self) -> Any:
        return self.transactions.snapshot(self.transactions.current_timestamp(), pessimistic=False)


@contextlib.contextmanager
def open_key_spaces(setup: Setup) -> Iterator[KeySpaces]:
    with ranges.RangeCluster(setup.directory, 1, node_type=ranges.RawAndTxnNode, binary=setup.binary) as cluster:
        yield KeySpaces(setup, cluster.start())


def on_keys(count: int, call: Callable[[KeySpaces, list[bytes]], object]) -> Callable[[KeySpaces], Operation]:
    """Each operation takes `count` other keys."""
    def prepare(spaces: KeySpaces) -> Operation:
        batches = [list(batch) for batch in itertools.batched(spaces.keys, count, strict=False)]
        return lambda number: call(spaces, batches[number % len(batches)])

    return prepare


def put_and_delete(spaces: KeySpaces, _: list[bytes]) -> None:
    spaces.raw.put(b"brief", VALUE)
    spaces.raw.delete(b"brief")


def delete_range(spaces: KeySpaces) -> Operation:
    spaces.put_raw(keys_under(spaces.setup, "doomed", spaces.setup.size // 2))
    return lambda _: spaces.raw.delete_range(b"doomed/", b"doomed0")


def queue_items(setup: Setup) -> list[bytes]:
    return [b"queue/%09d" % number for number in range(setup.size + 1)]


def raw_queue_head(spaces: KeySpaces) -> Operation:
    items = queue_items(spaces.setup)
    spaces.put_raw(items)
    for batch in itertools.batched(items[:-1], LOAD_BATCH, strict=False):
        spaces.raw.batch_delete(list(batch))
    return lambda _: spaces.raw.scan(b"queue/", b"queue0", 1)


def transactional_queue_head(spaces: KeySpaces) -> Operation:
    items = queue_items(spaces.setup)
    spaces.put_transactional(items)
    for batch in itertools.batched(items[:-1], LOAD_BATCH, strict=False):
        spaces.commit((key, None) for key in batch)
    return lambda _: spaces.snapshot().scan(b"queue/", b"queue0", 1)


def update_pessimistically(spaces: KeySpaces, keys: list[bytes]) -> None:
    transaction = spaces.transactions.begin(pessimistic=True)
    transaction.get_for_update(keys[0])
    transaction.put(keys[0], VALUE)
    transaction.commit()


def large_transaction(spaces: KeySpaces) -> Operation:
    writes = [(key, VALUE) for key in spaces.keys[::10]]
    return lambda _: spaces.commit(writes)


def measure_usage(spaces: KeySpaces) -> Operation:
    return lambda _: run_command(spaces.setup.binary, "usage", f"--endpoints={spaces.cluster.endpoints}")


def range_command(spaces: KeySpaces, *words: str) -> None:
    run_command(spaces.setup.binary, "range", *words, f"--endpoints={spaces.cluster.endpoints}")


SUITE = Suite(10_000, "keys in each of TiKV's key spaces", None, open_key_spaces, [
    Row("raw/get", Job.CONSTANT, on_keys(1, lambda spaces, keys: spaces.raw.get(keys[0]))),
    Row("raw/batch-get", Job.CONSTANT, on_keys(BATCH, lambda spaces, keys: spaces.raw.batch_get(keys))),
    Row("raw/scan-page", Job.CONSTANT, on_keys(1, lambda spaces, keys: spaces.raw.scan(keys[0], b"data0", BATCH))),
    Row("raw/scan-keys", Job.LINEAR, lambda spaces: lambda _: spaces.raw.scan_keys(b"data/", b"data0", min(spaces.setup.size // 10, 10_000))),
    Row("raw/put", Job.CONSTANT, on_keys(1, lambda spaces, keys: spaces.raw.put(keys[0], VALUE))),
    Row("raw/batch-put", Job.CONSTANT, on_keys(BATCH, lambda spaces, keys: spaces.raw.batch_put(dict.fromkeys(keys, VALUE)))),
    Row("raw/put-delete", Job.CONSTANT, on_keys(1, put_and_delete)),
    Row("raw/delete-range", Job.LINEAR, delete_range, is_once=True),
    Row("raw/queue-head", Job.CONSTANT, raw_queue_head),
    Row("txn/timestamp", Job.CONSTANT, lambda spaces: lambda _: spaces.transactions.current_timestamp()),
    Row("txn/get", Job.CONSTANT, on_keys(1, lambda spaces, keys: spaces.snapshot().get(keys[0]))),
    Row("txn/batch-get", Job.CONSTANT, on_keys(BATCH, lambda spaces, keys: spaces.snapshot().batch_get(keys))),
    Row("txn/scan-page", Job.CONSTANT, on_keys(1, lambda spaces, keys: spaces.snapshot().scan(keys[0], b"data0", BATCH))),
    Row("txn/scan-keys", Job.LINEAR, lambda spaces: lambda _: spaces.snapshot().scan_keys(b"data/", b"data0", spaces.setup.size // 10)),
    Row("txn/commit", Job.CONSTANT, on_keys(2, lambda spaces, keys: spaces.commit((key, VALUE) for key in keys))),
    Row("txn/commit-large", Job.LINEAR, large_transaction),
    Row("txn/pessimistic", Job.CONSTANT, on_keys(1, update_pessimistically)),
    Row("txn/queue-head", Job.CONSTANT, transactional_queue_head),
    Row("command/range-list", Job.CONSTANT, lambda spaces: lambda _: range_command(spaces, "list")),
    Row("command/usage-ranges", Job.LINEAR, measure_usage),
    Row("command/range-split", Job.CONSTANT, lambda spaces: lambda _: range_command(spaces, "split", "data/8", "--key-space=raw"), is_once=True),
])
