"""`quorate backup` and `quorate restore`: all services, any point in time, undo, and what goes wrong."""

import base64
import contextlib
import json
import os
import random
import re
import shutil
import subprocess

import pytest
from kazoo.security import make_acl, make_digest_acl

from backups import contents, fill, leases
from etcd_client import Client
from processes import BINARY, Cluster, wait_until
from ranges import RangeCluster, RawAndTxnNode
from raw_client import RawClient, TxnClient
from repository import Repository, S3Server, now_ms, utc
from test_auth import PASSWORD, add_user, enable, login, permit
from zookeeper_tree import Tree

FOR_EVERY_PROTOCOL = False  # the first test has all three
OFTEN = "--interval=50ms"
ROOT_USER = f"--user=root:{PASSWORD}"


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path / "repository")


@contextlib.contextmanager
def single(folder, backup_users="everyone"):
    """One node with a tree, not started."""
    with Cluster(folder, 1, ["--bcrypt-cost=4"]) as cluster:
        yield cluster, Tree(cluster, backup_users)


def client_of(cluster):
    return Client(cluster.nodes[-1].endpoint)


def keys_of(client):
    return {kv.key: kv.value for kv in client.range(b"\0", range_end=b"\0").kvs}


def output_of(cluster, *words):
    return subprocess.run([BINARY, *words, f"--endpoints={cluster.endpoints}"], capture_output=True, text=True).stdout


def test_all_services_come_back_on_any_members_and_protocol(tmp_path, repository):
    with RangeCluster(tmp_path / "old", node_type=RawAndTxnNode) as old:
        tree = Tree(old)
        raw, txn = RawClient(old.start()), TxnClient(old)
        fill(old.nodes[0].endpoint)
        with tree.client() as client:
            client.create("/app", b"tree")
        for key_space in ("raw", "txn"):
            old.range("split", "g", "m", "t", "--key-space", key_space)
        for key, value in {b"a": b"", b"gone": b"1", b"large": random.randbytes(100_000), b"m": b"2", b"z": b"3"}.items():
            raw.put(key, value or b"0", ttl=9000)
            txn.put(key, value)
        full = repository.create(old)
        for key, value in {b"gone": None, b"m": b"changed", b"new": b"4", b"z": None}.items():
            txn.put(key, value)
        pairs = raw.everything(), txn.everything()
        txn.prewrite(b"m", b"running", start := txn.timestamp(), ttl_ms=3_600_000, min_commit_ts=start + 1)
        txn.prewrite(b"a", b"running", start, b"m", ttl_ms=3_600_000, min_commit_ts=start + 1)
        old.nodes[0].kill()
        assert "deleted" not in repository.run("create", "--keep=1", at=old)
        assert [(one["parent"], one["bytes"] < 100) for one in repository.windows("transactions")] == [("", False), (full, True)]
        assert "needs " + full in repository.run("prune", "--backup", full, code=1)
        assert "deleted" not in repository.run("create", "--keep=1", "--services=etcd", at=old)
        assert repository.run("verify").count("restored") == 9
        revision = client_of(old).status().header.revision
        store = contents(old.nodes[1].endpoint, revision), leases(old.nodes[1].endpoint)

        old.nodes[1].kill()
        assert "none was deleted" in repository.run("create", "--keep=1", "--wait=1", at=old, code=1)
        assert "ranges: NOT saved" in repository.run("create", "--without-quorum", at=old)

    for size, protocol, prefix in ((4, "zab", b""), (1, "multipaxos", b"m")):
        with RangeCluster(tmp_path / protocol, size, node_type=RawAndTxnNode, consensus=protocol) as new:
            tree = Tree(new)
            repository.restore(new, "--keep-revisions", *(["--range-prefix=m"] if prefix else []))
            raw, txn = RawClient(new.start()), TxnClient(new)
            assert (contents(new.nodes[0].endpoint, revision), leases(new.nodes[0].endpoint)) == store
            assert [raw.everything(), txn.everything()] == [{key: one[key] for key in one if key.startswith(prefix)} for one in pairs]
            assert 0 < raw.ttl(b"m") <= 9001 and txn.timestamp() > start
            new.range("split", "l", "--key-space", "txn")
            txn.put(b"large", b"written again")
            with tree.client() as client:
                assert client.get("/app")[0] == b"tree"
            wait_until(lambda: subprocess.run([BINARY, "replica", "compare", f"--endpoints={new.endpoints}"]).returncode == 0, "equal replicas")


def test_any_moment_is_restored_from_an_encrypted_bucket(tmp_path):
    with S3Server(tmp_path / "s3") as server, single(tmp_path / "old") as (old, tree):
        bucket = server.repository()
        (key_file := tmp_path / "key").write_text(os.urandom(32).hex())
        bucket.variables["QUORATE_ENCRYPTION_KEY_FILE"] = str(key_file)
        etcd = client_of(old.start())
        with bucket.archiver(old, OFTEN, ROOT_USER) as archiver, tree.client(auth_data=[("digest", "app:secret")]) as znodes:
            bucket.wait_until_archived()
            server.kill()
            lease = etcd.lease_grant(900).ID
            revision = etcd.put(b"key", secret := os.urandom(40), lease=lease).header.revision
            znodes.create("/private", acl=(acl := [make_digest_acl("app", "secret", all=True)]))
            old.nodes[0].pause()  # so that the writes share one entry
            sets = [znodes.set_async("/private", b"%d" % number) for number in range(20)]
            wait_until(lambda: not znodes._queue, "the writes are sent")
            old.nodes[0].resume()
            zxids = [one.get().mzxid for one in sets]
            archiver.kill()
            root = enable(old)
            moment = now_ms()
            root.delete(b"key")
            znodes.delete("/private")
            server.start()
            archiver.start()
            bucket.wait_until_archived("etcd", "zookeeper")
            assert len(bucket.windows()) == 1, "the restarted archiver continues its backup"
            later = bucket.create(old, ROOT_USER)
            bucket.wait_until_archived("etcd", "zookeeper")
        server.add_objects("some/prefix/manifests/0-", 1000)  # the manifests are now on the second page of a listing
        assert bucket.run("verify").count(f"agrees with backup {later}") == 2
        assert not any(secret in path.read_bytes() for path in (tmp_path / "s3" / "bucket").rglob("*") if path.is_file())

        for target, data in ((f"--to-time={utc(moment)}", b"19"), (f"--to-zxid={zxids[7]:#x}", b"7"), (f"--to-revision={revision}", None)):
            with single(tmp_path / "new") as (new, tree):
                bucket.restore(new, target)
                new.start()
                found = (login(new.endpoints) if "time" in target else client_of(new)).range(b"key")
                assert [(kv.value, kv.lease) for kv in found.kvs] == [(secret, lease)] and found.header.revision == revision + 10**9
                with tree.client(auth_data=[("digest", "app:secret")]) as znodes:
                    assert data is None or (znodes.get("/private")[0], znodes.get_acls("/private")[0]) == (data, acl)
                    assert znodes.set("/", b"").mzxid > zxids[-1] + 2**40

        key_file.write_text(os.urandom(32).hex())
        assert "another key" in bucket.run("create", ROOT_USER, at=old, code=1)
        assert "is encrypted" in server.repository().run("list", code=1)
        assert "NoSuchBucket" in Repository("s3://other", server.variables).run("run", at=old, code=1)
        assert "SignatureDoesNotMatch" in Repository("s3://bucket", server.variables | {"AWS_SECRET_ACCESS_KEY": "wrong"}).run("list", code=1)


def test_each_error_names_a_point_that_can_be_restored(tmp_path, repository):
    with Cluster(tmp_path / "old", 1) as old:
        repository.variables["ETCDCTL_ENDPOINTS"] = "127.0.0.1:1"  # the flag wins
        first = repository.create(old.start())
        with repository.archiver(old, OFTEN):
            for number in range(4):
                repository.wait_until_archived()
                client_of(old).put(b"key", b"%d" % number)
            repository.wait_until_archived()
    folder, last = repository.location, repository.windows()[-1]["backup"]

    (tmp_path / "empty").mkdir()
    (tmp_path / "link").symlink_to("empty")
    assert "link/member" in repository.run("restore", "--data-dir", tmp_path / "link", code=1)

    def refused(*flags):
        with Cluster(tmp_path / "new", 1) as new:
            error = repository.restore(new, *flags, code=1)
            assert not list(new.directory.iterdir())
            repository.restore(new, *error.partition("The nearest restorable point is ")[2].replace("revision", "--to-revision").split())
            return error

    for target in ("--to-time=2020-01-01T00:00:00Z", "--to-time=2100-01-01T00:00:00+02:00", "--to-revision=99"):
        assert "no backup has" in refused(target)
    segments = sorted((list(map(int, path.name.split("-")[1:3])), path) for path in (folder / "log" / last).glob("etcd-*") if not path.suffix)
    segment = [path for (after, end), path in segments if after < end][-2]
    for path in (folder / "data" / last / "etcd-0", segment):
        whole = path.read_bytes()
        for damaged in (whole[:-1], whole[:-9] + bytes([whole[-9] ^ 1]) + whole[-8:], (folder / "data" / first / "etcd-0").read_bytes(), None):
            path.write_bytes(damaged) if damaged else path.unlink()
            assert f"--backup {last if path == segment else first}" in refused()
            assert f"{last} etcd: FAILED" in repository.run("verify", code=1)
        assert ("gap: etcd" in repository.run("list")) == (path == segment)
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(whole)
    (folder / "manifests" / last).write_bytes(b"")
    assert f"--backup {first}" in refused()


def test_two_histories_are_never_mixed(tmp_path, repository):
    with Cluster(tmp_path / "old", 1) as old, Cluster(tmp_path / "new", 1) as new:
        (node,) = old.start().nodes
        with repository.archiver(old, OFTEN) as archiver:
            node.stop()
            shutil.copytree(node.data_dir, tmp_path / "copy")
            old.start()
            repository.wait_until_archived()
            client_of(old).put(b"rolled back", b"")
            repository.wait_until_archived()
            archiver.kill()
            node.kill()
            shutil.rmtree(node.data_dir)
            shutil.move(tmp_path / "copy", node.data_dir)
            client = client_of(old.start())
            for number in range(10):
                client.put(b"%d" % number, b"")
            archiver.start()
            repository.wait_until_archived()
        assert "no backup has the log" in repository.run("list")
        keys, timeline = keys_of(client), repository.windows()[0]["timeline"]
        repository.create(old)
        backups = len(repository.windows())

        node.kill()
        shutil.rmtree(node.data_dir)  # a reinstallation with the same flags
        assert "has no backup in the timeline" in repository.run("undo", "--prefix=1", at=old.start(), code=1)
        assert "deleted" not in repository.run("create", "--keep=1", at=old)
        assert repository.run("create", "--keep=1", at=old).count("deleted") == 1
        with repository.archiver(old, OFTEN, "--keep=1"):
            repository.wait_until_archived()
            repository.run("prune", "--backup", repository.windows()[-1]["backup"])
            repository.wait_until_archived()  # the archiver notices that its backup is gone
        assert sum(one["timeline"] == timeline for one in repository.windows()) == backups
        assert f"--timeline {timeline}" in repository.restore(new, code=1)
        repository.restore(new, "--timeline", timeline, "--bump=2")
        assert keys_of(client_of(new.start())) == keys and client_of(new).status().header.revision > 2 * 10**9


def test_the_right_to_one_service_is_not_the_right_to_another(tmp_path, repository):
    (tmp_path / "logins").write_text(f"keeper:{PASSWORD}\n")
    with single(tmp_path / "c", f"file:{tmp_path}/logins") as (cluster, tree):
        add_user(enable(cluster.start(), f"keeper:{PASSWORD}"), "keeper", "nothing")

        def allowed(user):
            outputs = {name: repository.run("create", f"--services={name}", f"--user={user}:{PASSWORD}", at=cluster, code=None) for name in ("etcd", "zookeeper")}
            assert all("created backup" in text or "permission denied" in text for text in outputs.values()), outputs
            return [name for name, text in outputs.items() if "created backup" in text]

        assert (allowed("root"), allowed("keeper")) == (["etcd"], ["zookeeper"])
        before = set(repository.location.rglob("*"))
        repository.run("create", ROOT_USER, "--keep=1", at=cluster, code=1)
        assert set(repository.location.rglob("*")) == before

        repository.create(cluster, ROOT_USER, f"--zookeeper-login=keeper:{PASSWORD}", "--max-age=1ms")
        assert "ago (overdue)" in output_of(cluster, "status", ROOT_USER)
        assert "the last restorable point of zookeeper is" in output_of(cluster, "doctor", ROOT_USER)
        assert cluster.nodes[0].metric('quorate_backup_restorable_timestamp_seconds{service="etcd"}') > 0
        assert cluster.nodes[0].stop() == 0
        cluster.start()
        wait_until(lambda: "the last restorable point of zookeeper is" in output_of(cluster, "doctor", ROOT_USER), "a restart hides nothing")


def test_undo_leaves_working_queues(tmp_path, repository):
    with single(tmp_path / "c") as (cluster, tree), contextlib.ExitStack() as stack:
        cluster.start()
        znodes = stack.enter_context(tree.client())

        def push(queue):
            return int(znodes.create(f"/app/{queue}/job-", sequence=True, makepath=True)[-10:])

        def undo(*flags, code=0):
            return repository.run("undo", "--path=/app", f"--zookeeper=127.0.0.1:{tree.ports[0]}", "--apply", *flags, at=cluster, code=code)

        jobs = {"deleted": range(3, 10), "recreated": range(3, 10), "empty": []}
        for queue, kept in jobs.items():
            for number in {push(queue) for _ in range(12)} - set(kept):
                znodes.delete(f"/app/{queue}/job-{number:010}")
        znodes.create("/app/at-1798000000")  # not a sequential name
        repository.create(cluster)
        znodes.delete("/app", recursive=True)
        znodes.create("/app/recreated", makepath=True, acl=[make_acl("world", "anyone", read=True, create=True, admin=True)])

        assert "raise --max-counter-steps" in undo("--max-counter-steps=11", code=1)
        assert "counter of /app/recreated was not restored: an ACL forbids it" in undo(code=1)
        assert znodes.get_children("/app/recreated") == []
        undo("--overwrite")
        assert "0 undone" in undo() and znodes.exists("/app/at-1798000000")
        for queue, kept in jobs.items():
            assert sorted(znodes.get_children(f"/app/{queue}")) == [f"job-{number:010}" for number in kept]
            assert push(queue) == 12 + len(kept)


def test_undo_spares_later_changes_and_locks(tmp_path, repository):
    with single(tmp_path / "c") as (cluster, tree):
        root = enable(cluster.start())
        add_user(root, "intern", "writers")
        permit(root, "writers", b"a", b"z")
        intern = login(cluster.endpoints, "intern")
        with repository.archiver(cluster, OFTEN, ROOT_USER, "--snapshot-interval=1s"), tree.client(auth_data=[("digest", "intern:x")]) as znodes:
            repository.wait_until_archived()
            for name in ("changed", "deleted", "lock", "reused"):
                root.put(f"app/{name}".encode(), b"old", lease=root.lease_grant(900).ID if name == "lock" else 0)
                znodes.create(f"/app/{name}", b"old", makepath=True, ephemeral=name == "lock")
            root.put(b"other", b"old")
            since = f"--since={utc(now_ms())}"
            intern.delete(b"a", range_end=b"z")
            znodes.delete("/app", recursive=True)
            backups = len(repository.windows())
            wait_until(lambda: len(repository.windows()) > backups, "the changes span two backups")

            def write(name, value):
                intern.put(f"app/{name}".encode(), value)
                znodes.create(f"/app/{name}", value, makepath=True)

            write("changed", b"bad")
            write("new/child", b"bad")
            until = f"--until={utc(now_ms())}"
            write("reused", b"later")
            repository.wait_until_archived("etcd", "zookeeper")

            for scope in ("--prefix=app/", "--path=/app"):
                changes = [json.loads(line) for line in repository.run("diff", scope, since, until, "-w", "json").splitlines()]
                deletions = [("deleted", name) for name in ("changed", "deleted", "lock", "reused")]
                leaves = [(one["change"], one["key"].rpartition("/")[2]) for one in changes if one["key"] not in ("/app", "/app/new")]
                assert sorted(leaves[:4]) + leaves[4:] == [*deletions, ("created", "changed"), ("created", "child")]
                assert all(one["user"].endswith("intern") for one in changes)

            def undo(*flags):
                for scope in (["--prefix=app/"], ["--path=/app", f"--zookeeper=127.0.0.1:{tree.ports[0]}"]):
                    repository.run("undo", *scope, since, *flags, ROOT_USER, at=cluster)
                keys = {key.decode().split("/")[1]: value for key, value in keys_of(root).items()}
                assert keys == {name: znodes.get(f"/app/{name}")[0] or b"bad" for name in znodes.get_children("/app")}
                return keys

            assert undo(until) == {"changed": b"bad", "new": b"bad", "reused": b"later"}
            assert undo("--apply") == {"changed": b"bad", "deleted": b"old", "new": b"bad", "reused": b"later"}
            assert undo("--apply", until) == {"changed": b"old", "deleted": b"old", "reused": b"later"}
            assert undo("--apply", "--overwrite", "--ephemeral") == dict.fromkeys(("changed", "deleted", "lock", "reused"), b"old")


def test_history_and_diff_name_the_user_of_each_change(tmp_path, repository):
    def events(verb, *flags):
        return [json.loads(line) for line in repository.run(verb, *flags, "-w", "json").splitlines()]

    with single(tmp_path / "c") as (cluster, tree):
        root = enable(cluster.start())
        for name in ("alice", "bob"):
            add_user(root, name, name)
            permit(root, name, b"a", b"z")
        alice, bob = login(cluster.endpoints, "alice"), login(cluster.endpoints, "bob")
        first = root.put(b"app/k", b"first").header.revision
        with repository.archiver(cluster, OFTEN, ROOT_USER, "--snapshot-interval=1s"):
            repository.wait_until_archived("etcd", "zookeeper")
            since = f"--since={utc(now_ms())}"
            alice.delete(b"app/", range_end=b"app0")
            bob.put(b"app/k", b"two\nlines \x1b[2J\xff")
            root.compact(bob.put(b"app/lock", b"held", lease=bob.lease_grant(3).ID).header.revision)
            with tree.client(auth_data=[("digest", "alice:x")]) as znodes:
                znodes.create("/lock", b"mine", ephemeral=True)
            wait_until(lambda: b"app/lock" not in keys_of(root), "the lease expires")
            backups = len(repository.windows())
            wait_until(lambda: len(repository.windows()) > backups, "a backup without the compacted history")
            repository.wait_until_archived("etcd", "zookeeper")
        root.put(b"app/k", b"unlogged")
        repository.create(cluster, ROOT_USER)

    assert [(one["change"], one["key"], one["user"], one["detail"]) for one in events("diff", "--prefix=app/", since)] == [
        ("deleted", "app/k", "alice", ""), ("created", "app/k", "bob", ""),
        ("created", "app/lock", "bob", ""), ("deleted", "app/lock", "", "lease expired"), ("changed", "app/k", "", "")]
    assert re.sub(r"\d{4}-\S+Z", "T", repository.run("history", "app/k", "--since=24h")).splitlines() == [
        "gap: etcd from T to T: no backup has the log, so changes may be missing",
        f"existed app/k at T, revision {first}: first",
        f"deleted app/k at T by alice, revision {first + 1}",
        rf"created app/k at T by bob, revision {first + 2}: $'two\x0alines \x1b[2J\xff'",
        "gap: etcd from T to T: no backup has the log, so changes may be missing",
        f"changed app/k, revision {first + 5}: unlogged"]
    assert base64.b64decode(events("history", "app/k")[2]["value_base64"]) == b"two\nlines \x1b[2J\xff"
    assert events("history", r"app\x2fk") == events("history", "app/k")
    assert "a backslash must begin" in repository.run("history", r"app\k", code=2)
    absent = subprocess.run([BINARY, "backup", "history", repository.location, "/lock"], capture_output=True, text=True, check=True)
    assert "no such key in this period; for a znode, use --znode" in absent.stderr
    created, deleted = [one for one in events("history", "--znode=/lock") if one["change"] != "gap"]
    assert (created["value"], deleted["detail"], deleted["zxid"]) == ("mine", "session closed", created["zxid"] + 1)
    assert created["user"].endswith("digest:alice") and deleted["user"] == created["user"]
    assert "specify a KEY" in repository.run("history", "--znode=lock", code=2)


def test_history_and_diff_say_that_no_backup_has_a_tree(tmp_path, repository):
    with Cluster(tmp_path / "cluster", 1) as cluster:
        repository.create(cluster.start())
    for words in (["history", "--znode=/app"], ["diff", "--path=/app", "--since=1h"]):
        output = repository.run(*words, code=1)
        assert "no backup has zookeeper" in output and "1970" not in output


def test_check_does_not_create_a_mistyped_directory(repository):
    assert f"'{repository.location}' does not exist" in repository.run("check", code=1)
    assert not repository.location.exists()


def test_check_needs_no_cluster_and_fails_if_it_cannot_write(repository):
    repository.location.mkdir()
    assert "backups can be written" in repository.run("check")
    assert not list(repository.location.iterdir())
    if os.geteuid() == 0:
        os.chown(repository.location, 65534, 65534)  # root writes as the owner
    repository.location.chmod(0o500)
    assert "Permission denied" in repository.run("check", code=1)
