"""A backup heals or complains. tests/model/backup runs the same decisions for simulated months."""

import os
import random
import re
import shutil
import subprocess
import time

import pytest

from etcd_client import pb
from processes import BINARY, Cluster, wait_until
from ranges import RangeCluster, RawAndTxnNode
from raw_client import RawClient, TxnClient
from repository import Repository, now_ms, utc
from small_disks import fill, small_disks
from test_auth import auth, enable
from test_backup_repository import OFTEN, ROOT_USER, client_of, keys_of, output_of
from test_clock import CLOCK_SOURCE, WallClock, clocks_of
from zookeeper_tree import Tree

FOR_EVERY_PROTOCOL = False
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path / "repository")


def wait_for_more(archiver, text):
    before = archiver.log_path.read_text().count(text)
    wait_until(lambda: archiver.log_path.read_text().count(text) > before, f"another '{text}'")


@needs_root
def test_a_full_disk_is_reported_and_pruned_and_keeps_the_reserve_of_its_member(tmp_path):
    with small_disks(tmp_path, [200]) as (disk,), Cluster(tmp_path / "c", 1, data_dirs=[disk]) as cluster:
        repository, client = Repository(disk.parent / "backups"), client_of(cluster.start())
        client.put(b"key", random.randbytes(1 << 20))
        with repository.archiver(cluster, OFTEN, "--snapshot-interval=1s", "--keep-for=1h") as archiver:
            wait_until(lambda: len(repository.windows()) >= 3, "three backups")
            filler = fill(disk, 70)  # the member's reserve is 50 MiB
            wait_until(lambda: "snapshots fail: no space" in output_of(cluster, "doctor"), "the finding")
            assert cluster.nodes[0].metric('quorate_backup_failing{service="etcd",task="snapshot"}') == 1
            assert "deleted" not in archiver.log_path.read_text()
            client.put(b"more", b"")
        with repository.archiver(cluster, OFTEN, "--snapshot-interval=1s", "--keep=1"):
            wait_until(lambda: len(repository.windows()) == 1, "retention without free space")
            filler.unlink()
            repository.wait_until_archived()
            wait_until(lambda: "warning: the backup" not in output_of(cluster, "status"), "no finding")


@needs_root
def test_root_writes_as_the_owner_of_the_repository(tmp_path, repository):
    repository.location.mkdir(0o700)
    os.chown(repository.location, 1234, 5678)
    with Cluster(tmp_path / "c", 1) as cluster:
        repository.create(cluster.start(), "--keep=1")
    assert {(path.stat().st_uid, path.stat().st_gid) for path in repository.location.rglob("*")} == {(1234, 5678)}


def test_run_outlives_its_endpoint_and_exits_when_its_password_changes(tmp_path, repository):
    with Cluster(tmp_path / "c", 3, ["--bcrypt-cost=4"]) as cluster:
        root, gone = enable(cluster.start()), cluster.nodes[-1]
        archiver = repository.archiver(cluster, OFTEN, ROOT_USER, "--snapshot-interval=1s", "--keep=2")
        archiver.command[archiver.command.index(f"--endpoints={cluster.endpoints}")] = f"--endpoints={gone.endpoint}"
        with archiver:
            repository.wait_until_archived()
            gone.kill()
            for _ in range(2):
                wait_for_more(archiver, "created backup")
            auth(root, "UserChangePassword", pb.AuthUserChangePasswordRequest(name="root", password="another"))
            assert archiver.process.wait(120) == 1 and "reads the secrets again" in archiver.log_path.read_text()


def test_a_wrong_clock_deletes_nothing_and_a_lost_parent_is_a_gap(tmp_path, repository):
    subprocess.run(["cc", "-shared", "-fPIC", "-o", tmp_path / "clock.so", CLOCK_SOURCE, "-ldl"], check=True)
    WallClock(tmp_path / "clock").set(3 * 86400)
    ahead = Repository(repository.location, {"LD_PRELOAD": str(tmp_path / "clock.so"), "QUORATE_TEST_CLOCK": str(tmp_path / "clock")})
    with RangeCluster(tmp_path / "old", 1, node_type=RawAndTxnNode) as old, RangeCluster(tmp_path / "new", 1, node_type=RawAndTxnNode) as new:
        RawClient(old.start()).put(b"key", b"1", ttl=9000)
        TxnClient(old).put(b"key", b"2")
        first, *_ = [repository.create(old, "--keep-for=48h") for _ in range(3)]
        for output in (ahead.run("create", "--keep-for=48h", at=old), ahead.run("prune", "--keep-for=48h")):
            assert "deleted" not in output and output.count("keeping backup") == 4
        assert "the local clock says" in output_of(old, "doctor")

        (repository.location / "manifests" / first).unlink()
        shutil.rmtree(repository.location / "data" / first)
        assert repository.run("list").count("cannot restore transactions") == 3 and not repository.windows("transactions")
        ahead.create(old, "--keep-for=48h")
        assert "the backups have a gap" in output_of(old, "doctor")
        repository.restore(new)
        assert 0 < RawClient(new.start()).ttl(b"key") <= 9001 and TxnClient(new).everything() == {b"key": b"2"}


def test_the_expired_backups_after_a_kept_parent_are_no_gap(tmp_path, repository):
    with RangeCluster(tmp_path / "c", 1, node_type=RawAndTxnNode) as cluster:
        Tree(cluster)
        TxnClient(cluster.start()).put(b"key", random.randbytes(10_000))
        with repository.archiver(cluster, OFTEN, "--snapshot-interval=1s", "--keep=2") as archiver:
            wait_for_more(archiver, "deleted backup")
            wait_for_more(archiver, "deleted backup")
            wait_for_more(archiver, "created backup")
        assert repository.windows("transactions")[-1]["parent"]
        assert "no backup has the log" not in archiver.log_path.read_text()


def test_large_values_come_back_and_a_second_restore_needs_its_cluster_and_raises_the_revision(tmp_path, repository):
    def cluster(name):
        return Cluster(tmp_path / name, 1, [f"--max-request-bytes={20 << 20}"])

    keys = {b"in the snapshot": b"1" * (17 << 20), b"in the log": b"2" * (17 << 20)}
    with cluster("first") as first, cluster("second") as second, cluster("third") as third:
        client_of(first.start()).put(b"in the snapshot", keys[b"in the snapshot"])
        with repository.archiver(first, OFTEN):
            repository.wait_until_archived()
            client_of(first).put(b"in the log", keys[b"in the log"])
            target = f"--to-time={utc(now_ms())}"
            repository.wait_until_archived()
        repository.restore(second, target)
        assert keys_of(client_of(second.start())) == keys
        revision = client_of(second).put(b"later", b"").header.revision
        repository.create(second)
        assert "several clusters" in repository.restore(third, target, code=1)
        repository.restore(third, target, "--timeline", repository.windows()[0]["timeline"])
        assert client_of(third.start()).status().header.revision > revision


def test_verify_skips_a_backup_that_is_pruned_meanwhile(tmp_path, repository):
    with Cluster(tmp_path / "c", 1) as cluster:
        oldest, _ = repository.create(cluster.start()), repository.create(cluster)
    reader, writer = os.pipe2(os.O_NONBLOCK)
    os.write(writer, bytes(1 << 21))  # the pipe is full, so `verify` blocks at its first line
    os.set_blocking(writer, True)
    os.set_blocking(reader, True)
    scratch = tmp_path / "scratch"
    scratch.mkdir()
    os.utime(scratch, (0, 0))
    with subprocess.Popen([BINARY, "backup", "verify", repository.location], stdout=writer, env=os.environ | {"TMPDIR": str(scratch)}) as verify, open(reader) as output:
        os.close(writer)
        wait_until(lambda: scratch.stat().st_mtime > 0, "verify has read the catalog")
        repository.run("prune", "--keep=1")
        assert f"{oldest} etcd: skipped" in output.read() and verify.wait() == 0


def test_an_ambiguous_restore_prints_each_choice_with_what_it_lacks(tmp_path, repository):
    with Cluster(tmp_path / "old", 1) as old:
        ((node, clock),) = clocks_of(old, tmp_path).items()
        clock.set(8 * 3600)
        client_of(old.start()).put(b"early", b"")
        with repository.archiver(old, OFTEN, "--snapshot-interval=1s"):
            wait_until(lambda: len(repository.windows()) >= 2, "backups from the wrong clock")
            node.stop()
            clock.set(0)
            old.start()

            def from_right_clock():
                return [one for one in repository.windows() if one["from_ms"] < now_ms()]

            wait_until(lambda: len(from_right_clock()) >= 3, "the logs of the earlier backups have ended")
            client_of(old).put(b"late", b"")
            written = now_ms()
            wait_until(lambda: any(one["to_ms"] > written for one in from_right_clock()), "the key is archived")
    with Cluster(tmp_path / "new", 1) as new:
        choices = re.findall(r"\n  (--.*)\n    has .*; lacks (.*)", repository.restore(new, code=1))
    assert [lacks.split()[:3] for _, lacks in choices] == [["nothing", "if", "a"], ["the", "log", "entries"]]
    for number, keys in enumerate(([b"early", b"late"], [b"early"])):
        with Cluster(tmp_path / f"choice{number}", 1) as new:
            repository.restore(new, *choices[number][0].split())
            assert list(keys_of(client_of(new.start()))) == keys


def test_prune_follows_no_link_out_of_the_repository(tmp_path, repository):
    (tmp_path / "precious").touch()
    (repository.location / "data").mkdir(parents=True)
    (repository.location / "data" / "20200101T000000Z-00000000").symlink_to(tmp_path)
    assert "is a symbolic link" in repository.run("prune", "--keep=1", code=1)
    assert (tmp_path / "precious").exists()


def test_members_with_other_logins_are_reported_and_do_not_end_run(tmp_path, repository):
    (login := tmp_path / "login").write_text("backup:one\n")
    with Cluster(tmp_path / "c", 3) as cluster:
        tree, local = Tree(cluster, None), cluster.nodes[0]
        local.environment["ETCD_ZOOKEEPER_BACKUP_USERS"] = f"file:{login}"
        cluster.start()
        with tree.client(0) as client:
            client.create("/ready")
        with repository.archiver(cluster, OFTEN, f"--zookeeper-login-file={login}", "--wait=2") as archiver:
            wait_until(lambda: "not every member accepts its login" in output_of(cluster, "status"), "the finding")
            local.stop()
            time.sleep(4)  # longer than --wait
            assert archiver.process.poll() is None
            repository.wait_until_archived()
            login.write_text("backup:two\n")
            local.start()
            assert archiver.process.wait(120) == 1


def test_a_deleted_log_is_reported_and_replaced(tmp_path, repository):
    with Cluster(tmp_path / "c", 1) as cluster, repository.archiver(cluster.start(), "--interval=50ms"):
        wait_until(lambda: list(repository.location.glob("log/*/marker")), "a backup")
        client_of(cluster).put(b"key", b"")
        repository.wait_until_archived()
        (repository.location / "log").rename(tmp_path / "lost")
        wait_until(lambda: "the backups have a gap" in output_of(cluster, "status"), "the finding")
        repository.wait_until_archived()


def test_another_spelling_of_the_repository_ends_its_finding(tmp_path, repository):
    with Cluster(tmp_path / "c", 1) as cluster:
        repository.location.touch()
        repository.run("create", "--keep=1", at=cluster.start(), code=1)
        wait_until(lambda: "snapshots fail" in output_of(cluster, "status"), "the finding")
        repository.location.unlink()
        (tmp_path / "link").symlink_to(tmp_path)
        Repository(f"{tmp_path}/link/./repository/").create(cluster, "--keep=1")
        wait_until(lambda: "snapshots fail" not in output_of(cluster, "status"), "no finding")
