"""`quorate range` with a transactional key space: both key spaces together, backups, the safe point and old locks."""

import contextlib
import json
import random
import signal
import subprocess

from processes import BINARY, wait_until
from ranges import RangeCluster, RawAndTxnNode, TxnNode
from raw_client import RawClient, TxnClient
from repository import Repository
from test_auth import PASSWORD, add_user, enable
from test_range_command import STILL, findings, range_of, refusal, wait_until_well

FOR_EVERY_PROTOCOL = False
TXN = ["--key-space", "txn"]
SECOND = 1000 << 18  # in a timestamp
LONG_TTL_MS = 3_600_000


def state_of(cluster):
    return json.loads(cluster.range("show-transactions", "-w", "json"))


@contextlib.contextmanager
def running_backup(cluster, repository, *flags):
    """`quorate backup create` in the background."""
    command = subprocess.Popen([BINARY, "backup", "create", repository.location, *map(str, flags), f"--endpoints={cluster.endpoints}"],
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    try:
        yield command
    finally:
        command.kill()
        command.wait()


def test_the_commands_know_both_key_spaces_and_a_node_leaves_both(tmp_path):
    with RangeCluster(tmp_path / "c", 4, STILL, node_type=RawAndTxnNode) as cluster:
        raw, txn = RawClient(cluster.start()), TxnClient(cluster)
        raw.put(b"key", b"raw")
        txn.put(b"key", b"txn")
        for words in (["split", "m"], ["show", "--at", "m"]):
            assert "add --key-space raw or --key-space txn" in refusal(cluster, *words)
        cluster.range("split", "12345678", r"m\x00", "p", *TXN)
        assert [(one["key_space"], one["start"], one["end"]) for one in cluster.ranges()] == [
            ("raw", "", ""), ("txn", "", "12345678"), ("txn", "12345678", r"m\x00"), ("txn", r"m\x00", "p"), ("txn", "p", "")]
        assert [one["start"] for one in cluster.ask("list", "--from", "m", "--limit", 2, *TXN)] == ["12345678", r"m\x00"]
        assert "the limit is 7168" in refusal(cluster, "split", "k" * 7169, *TXN)
        wait_until_well(cluster)

        last = cluster.ask("show", "--at", "p", *TXN)
        assert "is not in the raw key space" in refusal(cluster, "merge", last["id"], "--key-space", "raw")
        assert r"[m\x00, the end)" in cluster.range("merge", last["id"])
        leaves = min(set(cluster.ranges()[0]["voters"]) & set(last["voters"]))
        cluster.range("drain", leaves)
        assert [one["replicas"] for one in cluster.ask("list-nodes") if one["name"] == leaves] == [0, 0]
        cluster.range("drain", leaves, "--remove")
        wait_until(lambda: not cluster.node(leaves).alive, "the removed node ends")
        assert (raw.everything(), txn.everything()) == ({b"key": b"raw"}, {b"key": b"txn"})
        assert [cluster.running[0].metric(f'quorate_ranges{{key_space="{name}"}}') for name in ("raw", "txn")] == [1, 3]


def test_a_backup_is_one_moment_and_is_restored_into_another_cluster(tmp_path):
    repository = Repository(tmp_path / "repository")
    with RangeCluster(tmp_path / "c", 3, STILL, node_type=TxnNode) as cluster, \
            RangeCluster(tmp_path / "other", 1, [*STILL, "--bcrypt-cost=4"], node_type=RawAndTxnNode) as other:
        client = TxnClient(cluster.start())
        cluster.range("split", "l")
        pairs = {b"key%02d" % number: random.randbytes(200_000) for number in range(12)} | {b"large": random.randbytes(3 << 20), b"none": b""}
        for key, value in pairs.items():
            client.put(key, value)
        # One client dies after the commit of its primary key, one before, and one still runs when the backup begins.
        start = client.timestamp()
        for key in (b"a primary", b"secondary"):
            client.prewrite(key, b"committed", start, b"a primary")
            pairs[key] = b"committed"
        client.commit(b"a primary", start, client.timestamp())
        client.prewrite(b"none", b"never committed", client.timestamp(), ttl_ms=1)
        client.prewrite(b"b", b"too late", start := client.timestamp(), ttl_ms=LONG_TTL_MS)
        with running_backup(cluster, repository) as backup:
            (hold,) = wait_until(lambda: state_of(cluster)["holds"], "the backup's hold")
            client.put(b"large", b"too late")
            cluster.range("split", "key05")
            cluster.node(range_of(cluster, "")["leader"]).kill()
            client.commit(b"b", start, client.timestamp())
            assert backup.wait(120) == 0, backup.stderr.read()
        assert [one["version"] for one in repository.windows("transactions")] == [hold["timestamp"]]
        wait_until(lambda: not state_of(cluster)["holds"], "the hold is released")  # it would expire only after ten minutes

        repository.restore(other)
        assert TxnClient(other.start()).everything() == pairs
        assert [one["start"] for one in other.ask("list", *TXN)] == ["", "key05", "l"]

        for call in (b"ranges/dump", b"txn-ranges/page", b"txn-ranges/hold", b"txn-ranges/timestamp"):
            assert "needs the method /quorate.v1.Operator/Command" in TxnClient(other).inspect(call)
        add_user(enable(other), "guest", "guests")
        other.range("show-transactions", "--user", f"guest:{PASSWORD}")
        assert "permission denied" in repository.run("create", "--services=transactions", f"--user=guest:{PASSWORD}", at=other, code=1)


def test_holds_and_old_locks_are_reported_and_a_backup_leaves_no_hold(tmp_path):
    repository = Repository(tmp_path / "repository")
    with RangeCluster(tmp_path / "c", 1, [*STILL, "--tikv-txn-retention=0s"], node_type=TxnNode) as cluster:
        client = TxnClient(cluster.start())
        now = client.timestamp()
        client.hold(b"slow reader", now - 3600 * SECOND, ttl_s=3600)
        client.prewrite(b"key", b"old", start := now - 150 * SECOND, ttl_ms=LONG_TTL_MS)  # each backup waits for it
        client.raise_safe_point(now)

        def holds_of_backups():
            return [hold["timestamp"] for hold in state_of(cluster)["holds"] if hold["name"].startswith("backup-")]

        with running_backup(cluster, repository) as backup:
            wait_until(holds_of_backups, "the hold")
            backup.terminate()
            assert "interrupted. No backup was created" in backup.communicate(timeout=60)[1]
        assert not holds_of_backups() and not list(repository.location.glob("data/*/*"))
        with running_backup(cluster, repository, "--wait", 5):
            wait_until(holds_of_backups, "the hold")
        wait_until(lambda: not holds_of_backups(), "the hold of the killed command expires")

        wait_until(lambda: "old_locks" in findings(cluster), "the finding")
        assert "slow reader" in findings(cluster)["safe_point_stands_still"]["headline"]
        assert [(lock["key"], lock["start_timestamp"]) for lock in state_of(cluster)["old_locks"]] == [("key", start)]
        assert cluster.running[0].metric("quorate_txn_safe_point_overdue_seconds") > 0

        with running_backup(cluster, repository, "--wait", 600) as backup:
            (at,) = wait_until(holds_of_backups, "the hold")
            backup.send_signal(signal.SIGSTOP)
            client.commit(b"key", start, at)
            client.put(b"key", b"newer than the backup")
            cluster.range("release-safe-point", r"slow\x20reader")
            client.raise_safe_point(now := client.timestamp())
            wait_until(lambda: state_of(cluster)["safe_point"] == at, "the safe point stops at the backup")
            backup.send_signal(signal.SIGCONT)
            assert backup.wait(60) == 0, backup.stderr.read()
        wait_until(lambda: state_of(cluster)["safe_point"] == now, "the safe point goes on")
        assert not {"old_locks", "safe_point_stands_still"} & set(findings(cluster))
    with RangeCluster(tmp_path / "other", 1, STILL, node_type=TxnNode) as other:
        repository.restore(other)
        assert TxnClient(other.start()).everything() == {b"key": b"old"}


def test_timestamps_ahead_of_the_clocks_are_reported(tmp_path):
    with RangeCluster(tmp_path / "c", 1, STILL, node_type=TxnNode) as cluster:
        client = TxnClient(cluster.start())
        next_year = client.timestamp() + (365 * 24 * 3600 * 1000 << 18)
        assert "timestamps_ahead" not in findings(cluster)
        client.continue_above(next_year)
        assert client.timestamp() > next_year
        wait_until(lambda: "timestamps_ahead" in findings(cluster), "the finding")
