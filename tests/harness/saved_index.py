"""A store that is large enough to save its index, in the hands of two programs (docs/internals/design/storage.md#the-saved-index)."""

import contextlib
import subprocess

from etcd_client import Client, pb
from processes import Cluster, wait_until

MEGABYTES = 70  # a store saves its index from 64 MiB on
SAVED = "quorate_saved_index_revision"


def connect(node):
    return contextlib.closing(Client(node.endpoint))


def content(node):
    with connect(node) as client:
        keys = client.range(b"\0", range_end=b"\0", keys_only=True, serializable=True).kvs
        return [(pair.key, pair.mod_revision) for pair in keys], client.hash_kv().hash


def fill(node):
    with connect(node) as client:
        for number in range(MEGABYTES):
            client.put(b"large/%d" % number, bytes([number]) * (1 << 20), timeout=60)


def wait_flushed(node):
    """Waits until the engine's disk has all that the node has done. The first flush may have begun earlier."""
    def flushes():
        return node.metric('quorate_trace_total{trace_point="group.engine_flushed"}')

    before = flushes()
    with connect(node) as client:
        wait_until(lambda: client.put(b"small", b"") and flushes() >= before + 2, "two flushes")


def restart(node, program):
    before = content(node)
    node.kill()
    node.binary = program
    node.start()
    wait_until(node.healthy, f"{node.name} serves with {program}")
    assert content(node) == before, f"{node.name} has other data with {program}"


def check_backup(node, reader):
    file = node.cluster.directory / "backup.db"
    for words in (["save", file, f"--endpoints={node.endpoint}"], ["status", file]):
        done = subprocess.run([reader, "snapshot", *words], capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"{reader} cannot take a backup: {done.stderr}"
    file.unlink()


def check_new_member(node, program):
    """It gets a snapshot, whose meta record names a file that it does not have."""
    cluster = node.cluster
    new = cluster.add_node()
    new.binary = program
    with connect(node) as client:
        client.call("Cluster", "MemberAdd", pb.MemberAddRequest(peerURLs=[new.peer_url]), pb.MemberAddResponse)
    cluster.start()
    assert content(new) == content(node), f"a new member with {program} has other data"
    return new


def check_start_uses_index(node):
    wait_until(lambda: node.metric(SAVED), "the index is saved")
    wait_flushed(node)
    restart(node, node.binary)
    assert node.metric("quorate_start_read_bytes") < 10 << 20, "the start has not used the saved index"


def check_rebuilt(node, damage):
    damage(node.data_dir / "engine" / "keys-1a.index")
    restart(node, node.binary)
    assert node.metric("quorate_start_read_bytes") > MEGABYTES << 20, "the start has used a damaged index"
    check_start_uses_index(node)


def check_saved_index(directory, old, new, damages=(), environment=None):
    """Raises AssertionError. If the programs have different versions, `environment` must hold the old one.

    Each of `damages` is a function that gets the file of the index.
    """
    cluster = Cluster(directory, size=1, extra_flags=["--snapshot-catchup-entries=1"], environment=environment)
    node = cluster.nodes[0]
    node.binary = new
    try:
        cluster.start()
        fill(node)
        check_start_uses_index(node)
        for damage in damages:
            check_rebuilt(node, damage)
        check_backup(node, old)

        restart(node, old)
        with connect(node) as client:
            client.delete(b"large/1")
            compacted = client.put(b"large/2", b"changed").header.revision
            client.compact(compacted, physical=True, timeout=60)
        wait_flushed(node)
        check_backup(node, new)
        restart(node, new)
        wait_until(lambda: node.metric(SAVED) >= compacted, "the index is saved again")
        restart(check_new_member(node, old), new)
    finally:
        cluster.kill_all()
