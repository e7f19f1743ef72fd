"""Transactions of TiKV's unmodified clients for Go and Python."""

import asyncio
import subprocess

import pytest

import tikv_python
from processes import wait_until
from ranges import Bank, Load, RangeCluster, TxnNode, figures_of, go_program

FOR_EVERY_PROTOCOL = False  # ranges always use Raft
#: The scenarios of tests/harness/go/txncheck.
SCENARIOS = ["timestamps", "snapshots", "conflicts", "one-phase", "async-commit", "async-dead", "dead-client", "slow-client", "waiting",
             "deadlock", "scatter", "lock-modes", "large", "delete-range", "safe-point"]


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with RangeCluster(tmp_path_factory.mktemp("txn") / "cluster", 3, ["--range-max-bytes=1000000", "--range-split-load=0"], TxnNode) as cluster:
        cluster.start().split_at([f"{name}/m".encode() for name in [*SCENARIOS, "replicas", "python"]])
        wait_until(lambda: all(node.cluster_version() >= 3 for node in cluster.nodes), "all members know async commit")
        yield cluster


@pytest.fixture
def client(nodes):
    return tikv_python.TransactionClient.connect(nodes.tikv_addresses)


def check(cluster, scenario):
    ended = subprocess.run([go_program("txncheck"), ",".join(cluster.tikv_addresses), scenario], capture_output=True, text=True, timeout=300)
    assert (ended.returncode, ended.stdout) == (0, "passed\n"), ended.stderr[-4000:]


@pytest.mark.parametrize("scenario", SCENARIOS)
def test_go_client(nodes, scenario):
    check(nodes, scenario)


def test_followers_serve_replica_reads_and_stale_reads(nodes):
    check(nodes, "replicas")
    for kind in ("replica", "stale"):
        assert sum(node.metric(f"quorate_txn_{kind}_reads_total") for node in nodes.running) > 0, kind


def test_a_scan_returns_all_that_was_written(tmp_path):
    with RangeCluster(tmp_path / "cluster", 1, node_type=TxnNode) as cluster:
        check(cluster.start(), "large-scan")


def test_go_client_at_its_highest_rate(nodes):
    for operation in ("one-phase", "two-halves", "async-halves"):
        with Load(nodes, operation=operation, clients=500, total=2000, value=10) as load:
            assert figures_of(load.finish())["errors"] == 0, load.log_path.read_text()[-2000:]


def test_a_killed_client_leaves_no_half_transfer(nodes):
    Bank.split(nodes, 10)
    with Bank(nodes):
        wait_until(lambda: Bank.audit(nodes) > 100, "transfers")
    Bank.audit(nodes)


def write(client, pairs, pessimistic=False):
    transaction = client.begin(pessimistic=pessimistic)
    for key, value in pairs.items():
        transaction.put(key, value)
    transaction.commit()


def wait_for_unlock(client, keys):
    """commit() returns while its secondary keys are still locked. An optimistic transaction waits for them; a pessimistic one fails."""
    for key in keys:
        transaction = client.begin(pessimistic=False)
        transaction.lock_keys([key])
        transaction.commit()


@pytest.mark.parametrize("pessimistic", [False, True])
def test_python_client(client, pessimistic):
    pairs = {b"python/%c" % letter: b"%c" % letter for letter in b"abmyz"}
    write(client, pairs, pessimistic)
    wait_for_unlock(client, pairs)
    before = client.snapshot(client.current_timestamp(), pessimistic)

    transaction = client.begin(pessimistic=pessimistic)
    assert transaction.get_for_update(b"python/a") == b"a"
    assert dict(transaction.batch_get_for_update([b"python/b", b"python/y"])) == {b"python/b": b"b", b"python/y": b"y"}
    transaction.lock_keys([b"python/m"])
    transaction.delete(b"python/z")
    transaction.put(b"python/a", b"")
    transaction.commit()
    wait_for_unlock(client, pairs)

    after = client.snapshot(client.current_timestamp(), pessimistic)
    assert after.scan(b"python/", b"python0", 10) == [(b"python/a", b""), *sorted(pairs.items())[1:4]]
    only_keys = client.snapshot(client.current_timestamp(), pessimistic)  # docs/ranges/README.md has the reason
    assert only_keys.scan_keys(b"python/b", b"python0", 2) == [b"python/b", b"python/m"]
    assert (after.get(b"python/a"), after.key_exists(b"python/z")) == (b"", False)
    assert dict(before.batch_get([*pairs, b"python/none"])) == pairs

    transaction = client.begin(pessimistic=pessimistic)
    with pytest.raises(Exception, match="(?i)already_?exist"):
        transaction.insert(b"python/b", b"again")
        transaction.commit()
    transaction.rollback()


def test_python_client_loses_a_conflict(client):
    loser = client.begin(pessimistic=False)
    loser.put(b"python/c", b"loser")
    write(client, {b"python/c": b"winner"})
    with pytest.raises(Exception, match="WriteConflict"):
        loser.commit()
    loser.rollback()
    assert client.snapshot(client.current_timestamp(), False).get(b"python/c") == b"winner"
    write(client, {b"python/c": b"next"})


def test_python_client_at_its_highest_rate(client):
    """Concurrent increments of two counters in two ranges."""
    async def increment():
        transaction = await client.inner.begin(True)
        try:
            for key in keys:
                await transaction.put(key, b"%d" % (int(await transaction.get_for_update(key)) + 1))
        except Exception:  # this client repeats no lock after a write conflict
            await transaction.rollback()
            return 0
        await transaction.commit()
        return 1

    async def work():
        return sum([await increment() for _ in range(25)])

    keys = [b"python/count", b"python/sum"]
    write(client, dict.fromkeys(keys, b"0"))
    count = sum(asyncio.get_event_loop().run_until_complete(asyncio.gather(*(work() for _ in range(8)))))
    assert count > 0
    assert dict(client.snapshot(client.current_timestamp(), False).batch_get(keys)) == dict.fromkeys(keys, b"%d" % count)
