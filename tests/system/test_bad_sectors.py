"""F-D14: blocks that the device cannot read, and record stores that have gone back in time.

With peers the member repairs itself. Alone it stops, and keeps every file. The read errors come from btrfs, or from strace.
"""

import contextlib
import hashlib
import os
import random
import shutil
import struct

import pytest

import saved_index
from bad_sectors import BLOCK_BYTES, mounted_disk
from etcd_client import Client, pb
from processes import Cluster, wait_until
from repository import Repository
from test_damaged_log import HEADER_BYTES, frames
from test_snapshot import DISCARDS, wait_equal

FOR_EVERY_PROTOCOL = False
pytestmark = pytest.mark.fixed_timeout

FLAGS = ["--log-segment-bytes=8388608"]
SHORT_LOG = "--snapshot-catchup-entries=1"
KEYS = 40
STORE_IS_DAMAGED = "the record store is damaged"


@pytest.fixture
def disk(tmp_path):
    with mounted_disk(tmp_path / "disk") as made:
        yield made


@contextlib.contextmanager
def members(tmp_path, disk, size, *flags):
    """A cluster with some keys, and its member that has its data on `disk`."""
    data_dirs = [disk.root / "n1", tmp_path / "c" / "n2", tmp_path / "c" / "n3"]
    with Cluster(tmp_path / "c", size, [*FLAGS, *flags], data_dirs) as cluster:
        put(cluster.start(), "before")
        wait_equal(cluster)
        yield cluster, cluster.nodes[0]


def put(cluster, prefix):
    with contextlib.closing(Client(cluster.leader().endpoint)) as client:
        for number in range(KEYS):
            client.put(f"{prefix}/{number}".encode(), random.randbytes(1000), timeout=60)


def count(node, prefix):
    with contextlib.closing(Client(node.endpoint)) as client:
        return client.range(f"{prefix}/".encode(), range_end=f"{prefix}0".encode(), timeout=60).count


def put_and_discard(cluster, node, prefix):
    """Afterwards only the record store of `node` has these keys, and not its log."""
    put(cluster, prefix)
    before = node.metric(DISCARDS)
    with contextlib.closing(Client(cluster.leader().endpoint)) as client:
        wait_until(lambda: client.put(b"small", b"", timeout=60) and node.metric(DISCARDS) >= before + 2, "two discards")


def said(node):
    return node.log()[node.log_start:]


def break_log(disk, node, where, **how):
    readable = {}
    for path in (node.data_dir / "log").iterdir():
        with contextlib.suppress(OSError):
            readable[path] = [at for at, _, _ in frames(path.read_bytes())]
    path = max(readable, key=lambda path: len(readable[path]))
    end = readable[path][-1]
    disk.break_block(path, {"header": 0, "middle": (HEADER_BYTES + end) // 2, "tail": end}[where], **how)


def break_table(disk, node, **how):
    table = max((node.data_dir / "engine").glob("*.sst"), key=lambda path: path.stat().st_size)
    disk.break_block(table, table.stat().st_size // 2, **how)


def manifest_of(node):
    engine = node.data_dir / "engine"
    return engine / (engine / "CURRENT").read_text().strip()


def shorten_manifest(node):
    """Lets the length of the last record but one that adds a table point beyond the file's end. Returns the old content."""
    path = manifest_of(node)
    whole = path.read_bytes()
    at, with_table = 0, []
    while at < len(whole):
        size, = struct.unpack_from("<H", whole, at + 4)  # after the checksum, and before the type
        with_table += [at] if size > 100 else []
        at += 7 + size
    found = with_table[-2]
    path.write_bytes(whole[:found + 4] + struct.pack("<H", len(whole)) + whole[found + 6:])
    return whole


def engine_files(node):
    """The name and size of each file that RocksDB does not only log to."""
    return {path.name: path.stat().st_size for path in (node.data_dir / "engine").iterdir() if not path.name.startswith("LOG")}


def check_repaired(cluster, node):
    cluster.start()
    wait_until(lambda: node.metric("quorate_groups_in_repair") == 0, "repaired")
    put(cluster, "after")
    wait_equal(cluster)
    assert count(node, "before") == KEYS


def refusal_of(node):
    assert node.start().process.wait(60) == 1, said(node)
    assert not list(node.data_dir.glob("engine.damaged-*"))
    return said(node)


@contextlib.contextmanager
def failing_reads(node, paths, error):
    """Each read of these files fails in the processes that are started meanwhile."""
    node.prefix = ["strace", "-f", "-qqq", "-o", os.devnull, "-e", "trace=read,pread64", "-e", f"inject=read,pread64:error={error}",
                   *(f"--trace-path={path}" for path in paths)]
    yield
    node.prefix = []


# ---- With peers


def test_a_member_repairs_each_kind_of_unreadable_block(tmp_path, disk):
    with members(tmp_path, disk, 3) as (cluster, node):
        for where in ("header", "tail", "middle"):
            node.kill()
            break_log(disk, node, where)
            check_repaired(cluster, node)
            assert "Input/output error" in said(node), where
        for damage in (lambda: break_table(disk, node), lambda: disk.break_block(manifest_of(node), 0)):
            node.stop()
            damage()
            check_repaired(cluster, node)
            assert STORE_IS_DAMAGED in said(node) and "Input/output error" in said(node)


@pytest.mark.parametrize("what", ["log", "store"])
def test_the_scrub_reads_the_device(tmp_path, disk, what):
    with members(tmp_path, disk, 3, "--scrub-interval=200ms") as (cluster, node):
        node.stop()  # writes a table
        cluster.start()
        node.pause()
        break_log(disk, node, "middle", stays_cached=True) if what == "log" else break_table(disk, node, stays_cached=True)
        node.resume()
        assert node.process.wait(60) == 1 and "Input/output error" in said(node), said(node)
        check_repaired(cluster, node)
        wait_until(lambda: node.metric('quorate_trace_total{trace_point="group.scrubbed"}') >= 1, "a clean scrub")


def test_a_member_that_cannot_read_a_snapshot_is_repaired(tmp_path, disk):
    with members(tmp_path, disk, 3) as (cluster, node):
        with contextlib.closing(Client(node.endpoint)) as client, contextlib.closing(Client(cluster.nodes[1].endpoint)) as other:
            if node.is_leader():  # a backup reads from a follower
                client.move_leader(other.status(60).header.member_id, 60)
            # Writes a table, which stays out of the block cache.
            client.call("Maintenance", "Defragment", pb.DefragmentRequest(), pb.DefragmentResponse, timeout=60)
        node.pause()
        break_table(disk, node)
        node.resume()
        Repository(tmp_path / "repository").run("create", f"--endpoints={node.endpoint}", code=None)
        assert node.process.wait(60) == 1 and STORE_IS_DAMAGED in said(node), said(node)
        check_repaired(cluster, node)


def test_a_store_that_is_older_than_the_log_allows_is_repaired(tmp_path, disk):
    with members(tmp_path, disk, 3, SHORT_LOG) as (cluster, node):
        engine = node.data_dir / "engine"
        node.stop()
        shutil.copytree(engine, tmp_path / "old")
        put_and_discard(cluster.start(), node, "new")
        node.kill()
        shorten_manifest(node)
        check_repaired(cluster, node)
        assert STORE_IS_DAMAGED in said(node) and "MANIFEST" in said(node)

        shutil.rmtree(next(node.data_dir.glob("engine.damaged-*")))
        node.kill()
        shutil.rmtree(engine)
        shutil.copytree(tmp_path / "old", engine)
        check_repaired(cluster, node)
        assert STORE_IS_DAMAGED in said(node) and "the log begins after index" in said(node)
        assert count(node, "new") == KEYS


def test_a_failing_device_causes_no_endless_repairs(tmp_path, disk):
    with members(tmp_path, disk, 3) as (cluster, node):
        node.stop()
        log = sorted((node.data_dir / "log").iterdir())
        with failing_reads(node, log, "EIO"):
            assert "Input/output error" in refusal_of(node)
        assert sorted((node.data_dir / "log").iterdir()) == log
        with failing_reads(node, (node.data_dir / "engine").glob("*.sst"), "ENOMEM"):
            assert "Cannot allocate memory" in refusal_of(node), "only an unreadable block is damage"

        for _ in range(3):
            check_repaired(cluster, node)
            node.stop()
            break_table(disk, node)
        check_repaired(cluster, node)
        node.stop()
        break_table(disk, node)
        assert node.start().process.wait(60) == 1 and "replace the disk" in said(node)
        aside = list(node.data_dir.glob("engine.damaged-*"))
        assert len(aside) == 3
        shutil.rmtree(aside[0])
        check_repaired(cluster, node)


# ---- Alone


def test_the_only_member_stops_and_has_everything_once_the_block_is_readable(tmp_path, disk):
    with members(tmp_path, disk, 1) as (cluster, node):
        for damage in (lambda: break_log(disk, node, "tail"), lambda: break_log(disk, node, "middle"),
                       lambda: break_table(disk, node), lambda: disk.break_block(manifest_of(node), 0)):
            node.stop()
            tables = {path: hashlib.sha256(path.read_bytes()).digest() for path in (node.data_dir / "engine").glob("*.sst")}
            damage()
            for _ in range(2):
                text = refusal_of(node)
                assert "Input/output error" in text and "no other member can repair it" in text
            disk.mend()
            assert all(hashlib.sha256(path.read_bytes()).digest() == digest for path, digest in tables.items())
            cluster.start()
            assert count(node, "before") == KEYS


def test_the_only_member_keeps_the_files_that_a_shortened_manifest_lacks(tmp_path, disk):
    with members(tmp_path, disk, 1, SHORT_LOG) as (cluster, node):
        put_and_discard(cluster, node, "new")
        node.kill()
        whole = shorten_manifest(node)
        files = engine_files(node)
        for _ in range(2):
            assert "MANIFEST" in refusal_of(node)
            assert engine_files(node) == files
        manifest_of(node).write_bytes(whole)
        cluster.start()
        assert count(node, "new") == KEYS


def test_an_unreadable_saved_index_is_rebuilt(tmp_path, disk):
    with members(tmp_path, disk, 1, SHORT_LOG) as (_, node):
        saved_index.fill(node)
        saved_index.check_start_uses_index(node)
        saved_index.check_rebuilt(node, lambda path: disk.break_block(path, 0))


def test_an_unreadable_backup_counts_as_damaged(tmp_path, disk):
    repository = Repository(disk.root / "repository")
    with members(tmp_path, disk, 1) as (cluster, _), Cluster(tmp_path / "new", 1) as new:
        first = repository.create(cluster)
        put(cluster, "later")
        last = repository.create(cluster)
        disk.break_block(repository.location / "data" / last / "etcd-0", BLOCK_BYTES)
        assert f"{last} etcd: FAILED" in repository.run("verify", code=1)
        refusal = repository.restore(new, code=1)
        assert "Input/output error" in refusal and f"--backup {first}" in refusal
