"""Backs up a running cluster, verifies the file, and restores a new cluster with one command a member: O-04, F-A1."""

import concurrent.futures
import json
import resource
import signal
import subprocess
import threading

import grpc
import pytest

from backups import contents, fill, leases
from etcd_client import Client, pb
from processes import BINARY, HANG_SECONDS, Cluster, consensus, wait_until
from test_members import etcdctl, grow, members, shrink


def snapshot(*words, code=0, **options):
    done = subprocess.run([str(BINARY), "snapshot", *map(str, words)], capture_output=True, text=True, timeout=120,
                          **options)
    assert done.returncode == code, f"{words}: {done.returncode} {done.stdout}{done.stderr}"
    return done.stdout + done.stderr


def status(path):
    return json.loads(snapshot("status", path, "-w", "json"))


def restore(path, node, *flags, code=0):
    return snapshot("restore", path, f"--name={node.name}", f"--initial-cluster={node.cluster.initial_cluster()}",
                    f"--consensus={consensus()}",
                    f"--initial-cluster-token={node.cluster.token}", f"--data-dir={node.data_dir}", *flags, code=code)


def restored(path, directory, *flags):
    """A new cluster of three, not started."""
    new = Cluster(directory)
    for node in new.nodes:
        restore(path, node, *flags)
    return new


@pytest.fixture
def saved(cluster, tmp_path):
    """A file with a history in it."""
    fill(cluster.nodes[0].endpoint)
    path = tmp_path / "backup"
    snapshot("save", path, f"--endpoints={cluster.nodes[0].endpoint}")
    return path


class Writers:
    """Threads that put and delete, one at each node. They record the revision of each answer."""

    def __init__(self, nodes):
        self.answered = {}
        self.stop = threading.Event()
        self.threads = [threading.Thread(target=self.write, args=(node,)) for node in nodes]
        for thread in self.threads:
            thread.start()

    def write(self, node):
        client = Client(node.endpoint)
        number = 0
        while not self.stop.is_set():
            number += 1
            key = f"load/{node.name}/{number % 50}".encode()
            if number % 10:
                answer = client.put(key, b"%d" % number)
            else:
                answer = client.delete(key)
            self.answered[answer.header.revision] = node.name
        client.close()

    def end(self):
        self.stop.set()
        for thread in self.threads:
            thread.join()


def test_under_load_into_three_new_nodes(cluster, tmp_path):
    fill(cluster.nodes[0].endpoint)
    writers = Writers(cluster.nodes)
    try:
        wait_until(lambda: len(writers.answered) > 300, "some writes")
        path = tmp_path / "backup"
        follower = next(node for node in cluster.nodes if not node.is_leader())
        before = max(revision for revision, name in dict(writers.answered).items() if name == follower.name)
        snapshot("save", path, f"--endpoints={follower.endpoint}")
        wait_until(lambda: max(writers.answered) > status(path)["revision"] + 100, "writes behind the backup")
    finally:
        writers.end()
    told = status(path)
    assert told["revision"] >= before
    cluster.wait_healthy()
    old = cluster.nodes[0].endpoint
    with restored(path, tmp_path / "new") as new:
        new.start()
        revision = told["revision"]
        for node in new.nodes:
            assert Client(node.endpoint).status().header.revision == revision
            for at in (revision, revision - 1, revision - 100):
                assert contents(node.endpoint, at) == contents(old, at), f"{node.name} differs at revision {at}"
            # At the compacted revision, HashKV of a node that has compacted gives the same hash as before the compaction, as
            # in etcd.
            at = told["compactRevision"]
            assert contents(node.endpoint, at)["kvs"] == contents(old, at)["kvs"], f"{node.name} differs at revision {at}"
        assert leases(new.nodes[0].endpoint) == leases(old)
        header = Client(new.nodes[1].endpoint).put(b"goes", b"on").header
        assert header.revision == revision + 1
        assert header.cluster_id != Client(old).status().header.cluster_id
        new.wait_healthy()
        new.kill_all()
        new.start()  # with the same flags as ever
        assert Client(new.nodes[2].endpoint).range(b"goes").kvs[0].value == b"on"


def test_one_flag_raises_the_revision(saved, tmp_path):
    """O-04: a watcher that knows later revisions than the backup is told that they are gone."""
    with restored(saved, tmp_path / "new", "--bump-revision=1000000", "--mark-compacted") as new:
        new.start()
        client = Client(new.nodes[0].endpoint)
        now = client.status().header.revision
        assert now == status(saved)["revision"] + 1000000
        assert client.range(b"last").kvs[0].value == b"one"
        answers = client.watch(iter([pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"last", start_revision=now - 5))]))
        assert [answer.compact_revision for answer in (next(answers), next(answers))][1] == now
        # At the raised revision itself nothing was written. A watch from there on sees what follows.
        later = client.watch(iter([pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"a", start_revision=now))]))
        assert next(later).created
        assert client.put(b"a", b"b").header.revision == now + 1
        assert next(later).events[0].kv.mod_revision == now + 1
        hashes = {Client(node.endpoint).hash_kv(now).hash for node in new.wait_healthy().nodes}
        assert len(hashes) == 1
    node = Cluster(tmp_path / "other").nodes[0]
    assert "--mark-compacted must be used together" in restore(saved, node, "--bump-revision=5", code=2)


def test_a_forced_new_cluster_has_no_old_members(cluster, tmp_path):
    """M-16: one node is left of three and a learner. Its backup becomes a cluster of its own, with another id. The old
    members are not part of it, even if they still run."""
    fill(cluster.nodes[0].endpoint)
    etcdctl(cluster, "member", "add", "ghost", "--learner", "--peer-urls=http://127.0.0.1:1")
    left, *others = cluster.nodes
    path = tmp_path / "backup"
    for other in others:
        other.kill()
    snapshot("save", path, f"--endpoints={left.endpoint}", "--accept=lost-writes")
    old_id = Client(left.endpoint).status().header.cluster_id
    left.kill()
    with Cluster(tmp_path / "new", size=1) as new:
        alone = new.nodes[0]
        new.token = cluster.token  # the worst case: the same name, URL and token as before
        alone.peer_port = left.peer_port
        restore(path, alone)
        for other in others:  # two of three: a majority of the old cluster
            other.start()
        new.start()
        assert list(members(new)) == [alone.name]
        assert not any(member.get("isLearner") for member in members(new).values())
        header = Client(alone.endpoint).put(b"goes", b"on").header
        assert header.cluster_id != old_id
        wait_until(lambda: others[0].is_leader() or others[1].is_leader(), "the old ones are a cluster of their own")
        assert Client(others[0].endpoint).range(b"goes").count == 0
        wait_until(lambda: "peer rejected" in alone.log() + others[0].log() + others[1].log(), "they refuse each other")
        grow(new)
        assert len(members(new)) == 2


def test_a_member_that_restored_nothing_is_refused(saved, tmp_path):
    """F-A1: one of three starts empty. It must not count as a copy of data that it never had."""
    new = Cluster(tmp_path / "new")
    for node in new.nodes[:2]:
        restore(saved, node)
    with new:
        for node in new.nodes:
            node.start()
        empty = new.nodes[2]
        for node in new.nodes[:2]:
            wait_until(node.healthy, f"{node.name} healthy: two of three are a majority; {node.log()[-1000:]}")
        wait_until(lambda: "peer rejected" in empty.log() or "peer rejected" in new.nodes[0].log(), "a refusal")
        assert empty.get("/health")[0] != 200
        assert Client(new.nodes[0].endpoint).range(b"last").kvs[0].value == b"one"


def test_members_can_be_changed_after_a_restore(saved, tmp_path):
    """A member that joins a restored cluster takes the id that the restore gave the cluster, and keeps it."""
    with restored(saved, tmp_path / "new") as new:
        new.start()
        added = grow(new)
        wait_until(lambda: not any(member.get("isLearner") for member in members(new).values()), "it votes")
        shrink(new, new.nodes[0])
        for node in new.nodes:
            node.kill()
            node.extra_flags = ["--initial-cluster-state=existing"]
        new.start()
        revision = status(saved)["revision"]
        assert contents(added.endpoint, revision) == contents(new.nodes[0].endpoint, revision)


def test_refuses_to_overwrite_data_and_damaged_files(saved, tmp_path):
    cluster = Cluster(tmp_path / "new")
    node = cluster.nodes[0]
    node.data_dir.mkdir()
    (node.data_dir / "something").write_text("precious")
    assert "is not empty" in restore(saved, node, code=1)
    (node.data_dir / "something").unlink()
    leftover = node.data_dir.with_name(node.data_dir.name + ".restoring")
    leftover.mkdir()  # of a restore that was killed
    (leftover / "engine").write_text("half")
    restore(saved, node)
    assert not leftover.exists()

    whole = saved.read_bytes()
    other = cluster.nodes[1]
    for name, content, words in (
            ("flipped", whole[:50_000] + bytes([whole[50_000] ^ 1]) + whole[50_001:], "does not match the SHA-256"),
            ("cut", whole[:-40], "no trailing SHA-256"),
            ("short", whole[:3000], "no trailing SHA-256"),
            ("empty", b"", "no trailing SHA-256")):
        path = tmp_path / name
        path.write_bytes(content)
        for told in (snapshot("status", path, code=1), restore(path, other, code=1)):
            assert words in told and name in told
    bare = tmp_path / "bare"
    bare.write_bytes(whole[:-32])
    assert json.loads(snapshot("status", bare, "--skip-hash-check", "-w", "json")) == status(saved)
    bare.write_bytes(whole[:40_960])
    assert "damaged" in restore(bare, other, "--skip-hash-check", code=1)
    assert not other.data_dir.exists() and not list(cluster.directory.glob("*.restoring"))
    assert "is not in --initial-cluster" in snapshot(
        "restore", saved, "--name=other", f"--initial-cluster={cluster.initial_cluster()}", code=2)


def test_a_backup_that_fails_leaves_nothing(cluster, tmp_path):
    """The disk for the backup is full, or the node dies: an error, no file, and the node continues."""
    node = cluster.nodes[0]
    fill(node.endpoint)
    path = tmp_path / "dir" / "backup"
    path.parent.mkdir()
    path.write_text("the one of yesterday")

    def little_room():
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (300_000, 300_000))

    assert "cannot write" in snapshot("save", path, f"--endpoints={node.endpoint}", code=1, preexec_fn=little_room)
    assert "cannot connect" in snapshot("save", path, "--endpoints=127.0.0.1:1", code=1)
    assert [each.name for each in path.parent.iterdir()] == ["backup"]
    assert path.read_text() == "the one of yesterday"
    snapshot("save", path, f"--endpoints=127.0.0.1:1,{node.endpoint}")
    assert status(path)["revision"] > 100


def test_an_interrupted_backup_leaves_nothing(tmp_path):
    ended = threading.Event()
    stalling_etcd = grpc.server(concurrent.futures.ThreadPoolExecutor(2), [
        grpc.method_handlers_generic_handler("etcdserverpb.KV", {"Range": grpc.unary_unary_rpc_method_handler(lambda *_: b"")}),
        grpc.method_handlers_generic_handler("etcdserverpb.Maintenance", {"Snapshot": grpc.unary_stream_rpc_method_handler(lambda *_: iter(ended.wait, True))})])
    port = stalling_etcd.add_insecure_port("127.0.0.1:0")
    stalling_etcd.start()
    try:
        process = subprocess.Popen([BINARY, "snapshot", "save", str(tmp_path / "backup"), f"--endpoints=127.0.0.1:{port}"])
        wait_until(lambda: list(tmp_path.iterdir()), "it has begun")
        process.send_signal(signal.SIGINT)
        assert process.wait(timeout=HANG_SECONDS) == -signal.SIGINT
    finally:
        ended.set()
        stalling_etcd.stop(0)
    assert not list(tmp_path.iterdir())


def test_a_node_without_a_leader_can_be_backed_up(cluster, tmp_path):
    node = cluster.nodes[0]
    fill(node.endpoint)
    for other in cluster.nodes[1:]:
        other.kill()
    path = tmp_path / "backup"
    snapshot("save", path, f"--endpoints={node.endpoint}", "--accept=lost-writes")
    with restored(path, tmp_path / "new") as new:
        new.start()
        assert Client(new.nodes[0].endpoint).range(b"last").kvs[0].value == b"one"


def test_clients_that_disconnect_free_their_snapshots(cluster):
    node = cluster.nodes[0]
    fill(node.endpoint)
    client = Client(node.endpoint)
    snapshots = client.channel.unary_stream("/etcdserverpb.Maintenance/Snapshot",
                                            request_serializer=lambda message: message.SerializeToString(),
                                            response_deserializer=pb.SnapshotResponse.FromString)
    for _ in range(20):  # far more than may run at a time
        stream = snapshots(pb.SnapshotRequest())
        next(stream)
        stream.cancel()
    whole = b"".join(piece.blob for piece in snapshots(pb.SnapshotRequest()))
    assert len(whole) % 512 == 32
    client.close()
