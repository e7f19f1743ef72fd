"""Runbooks and tools that know etcd's data directory: a start takes over what they have made, and follows what they have removed."""

import itertools
import os
import pathlib
import re
import shutil
import signal
import subprocess

import pytest

from etcd_client import Client
from processes import BINARY, Cluster, free_ports, wait_until

FOR_EVERY_PROTOCOL = False

TOOL = shutil.which("etcdutl") or "etcdctl"
QUICK = ["--heartbeat-interval=20", "--election-timeout=200", "--log-segment-bytes=8388608"]
TAKEN = "took over a restored snapshot"


def run(*words):
    done = subprocess.run(list(map(str, words)), env={**os.environ, "ETCDCTL_API": "3"}, capture_output=True, timeout=60)
    assert done.returncode == 0, done.stderr.decode()
    return done.stdout


def restore(snapshot, directory, *flags, node=None):
    if node:
        flags += (f"--name={node.name}", f"--initial-cluster={node.cluster.initial_cluster()}",
                  f"--initial-advertise-peer-urls={node.peer_url}", f"--initial-cluster-token={node.cluster.token}")
    run(TOOL, "snapshot", "restore", snapshot, f"--data-dir={directory}", *flags)
    return directory


def value(node):
    return Client(node.endpoint).range(b"a", timeout=60).kvs[0].value


def put(node, text):
    Client(node.endpoint).put(b"a", text, timeout=60)


def files(directory):
    return {path: path.is_file() and path.stat().st_size for path in directory.rglob("*")}


def kill_library(folder):
    library = folder / "kill.so"
    run("cc", "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_name("kill_after_rename.c"))
    return library


def ignore_fence(node):
    """Lets etcd's binary start where an embedded etcd would, which does not look for this file."""
    (node.data_dir / "proxy").unlink()


def refusal(node):
    """The last words of a start, which must fail and change nothing."""
    before = files(node.data_dir)
    assert node.start().process.wait(timeout=60) == 1
    assert files(node.data_dir) == before
    return node.log().splitlines()[-1]


@pytest.fixture(scope="module")
def snapshots(tmp_path_factory):
    """Backups in which the key `a` is "good" and "other"."""
    folder = tmp_path_factory.mktemp("snapshots")
    with Cluster(folder / "cluster", size=1, extra_flags=QUICK) as cluster:
        node = cluster.start().nodes[0]
        for name in ("good", "other"):
            put(node, name.encode())
            run(BINARY, "snapshot", "save", folder / name, f"--endpoints={node.endpoint}")
    return folder


@pytest.fixture
def node(tmp_path):
    with Cluster(tmp_path / "cluster", size=1, extra_flags=QUICK) as cluster:
        yield cluster.nodes[0]


def make_bad(node):
    node.cluster.start()
    put(node, b"bad")
    node.stop()


def test_a_member_folder_replaces_the_data_once_and_the_old_data_is_kept(node, snapshots, tmp_path):
    make_bad(node)
    restore(snapshots / "good", tmp_path / "r")  # without flags: the member is not the one of --initial-cluster
    shutil.rmtree(node.data_dir / "member")
    (tmp_path / "r/member").rename(node.data_dir / "member")
    node.cluster.start()
    assert value(node) == b"good"
    put(node, b"later")
    node.stop()
    node.cluster.start()
    assert (value(node), node.log().count(TAKEN)) == (b"later", 1)
    node.stop()

    old, = node.data_dir.glob("before-restore-*")
    run("mv", restore(snapshots / "other", tmp_path / "r2") / "member", node.data_dir / "member")  # lands inside
    node.cluster.start()
    assert value(node) == b"other"
    node.stop()

    node.data_dir = old
    node.cluster.start()
    assert value(node) == b"bad"


def test_only_members_of_the_same_snapshot_form_a_cluster(snapshots, tmp_path):
    with Cluster(tmp_path / "cluster", extra_flags=QUICK) as cluster:
        first, second, third = cluster.nodes
        for node, name in zip(cluster.nodes, ("good", "good", "other")):
            restore(snapshots / name, node.data_dir, node=node)
            node.extra_flags = [f"--initial-cluster={node.name}={node.peer_url}"]  # the restore names the members
            node.start()
        for node in (first, second):
            wait_until(node.ready, "two members have the same snapshot")
            assert value(node) == b"good"
        wait_until(lambda: "wrong cluster" in third.log(), "another snapshot is refused")
        assert not third.ready()

        third.kill()
        shutil.rmtree(third.data_dir)
        third.extra_flags = []  # the same flags as the restore had, so the same ids
        third.start()
        wait_until(lambda: "wrong cluster" in third.log()[third.log_start:], "a member without a restore is refused")

        third.kill()
        shutil.rmtree(third.data_dir / "member")
        (restore(snapshots / "good", tmp_path / "r", node=third) / "member").rename(third.data_dir / "member")
        cluster.start()
        assert value(third) == b"good"


def test_a_start_that_is_killed_at_any_step_is_finished_by_the_next(node, snapshots, tmp_path):
    """With --wal-dir, which has the most steps. The restore of each round replaces the data of the one before."""
    library = kill_library(tmp_path)
    wal = tmp_path / "wal"
    node.extra_flags = [f"--wal-dir={wal}"]
    make_bad(node)
    restore(snapshots / "good", tmp_path / "r", f"--wal-dir={tmp_path / 'w'}", node=node)
    etcd_log, = (tmp_path / "w").glob("*.wal")
    os.truncate(etcd_log, 4096)  # the rest has only zeros
    for step in itertools.count(1):
        shutil.copytree(tmp_path / "r/member/snap", node.data_dir / "member/snap")
        shutil.copy(etcd_log, wal)
        node.environment = {"LD_PRELOAD": str(library), "KILL_AFTER_RENAME": str(step)}
        node.start()
        wait_until(lambda: node.ready() or not node.alive, "it is killed, or has no more steps")
        if node.alive:
            break
        assert node.process.returncode == -signal.SIGKILL, node.log()
        node.environment = {}
        node.cluster.start()
        assert value(node) == b"good", step
        put(node, b"bad")
        node.kill()
        assert not [*node.data_dir.glob("restore.*"), *wal.glob("restore.*"), *wal.glob("*-*.wal")], step
        aside, = node.data_dir.glob("before-restore-*")
        assert (aside / "identity").exists() and (aside / "engine").exists() and (wal / aside.name / "owner").exists()
        for folder in (aside, wal / aside.name):
            shutil.rmtree(folder)
    assert step > 10 and value(node) == b"good"


def etcdctl(endpoint, *words):
    return run("etcdctl", f"--endpoints={endpoint}", *words)


def run_advice(pattern, text):
    """Runs the command that a refusal names."""
    subprocess.run(re.search(pattern, text)[1].replace("quorate ", f"{BINARY} ", 1), shell=True, check=True, timeout=60)


FAST_ETCD = ["--heartbeat-interval=10", "--election-timeout=50", "--backend-batch-interval=10m"]


def test_a_restore_on_which_a_single_etcd_has_run_is_taken_over(node, snapshots, start_etcd, tmp_path):
    """As with Gardener's sidecar. The last write is only in etcd's log."""
    make_bad(node)
    peer = free_ports(1)[0]
    restore(snapshots / "good", tmp_path / "r", "--name=e1", f"--initial-cluster=e1=http://127.0.0.1:{peer}",
            f"--initial-advertise-peer-urls=http://127.0.0.1:{peer}")
    shutil.rmtree(node.data_dir / "member")
    (tmp_path / "r/member").rename(node.data_dir / "member")
    ignore_fence(node)
    etcdctl(start_etcd(node.data_dir, peer, *FAST_ETCD), "put", "a", "delta")
    assert node.start().process.wait(timeout=60) == 1 and "etcd is still running" in node.log()
    start_etcd.kill()
    node.cluster.start()
    assert value(node) == b"delta"


@pytest.mark.parametrize("snapshot_count", [2, 1000])
def test_a_directory_of_etcd_is_taken_over_only_without_other_members(node, start_etcd, tmp_path, snapshot_count):
    """etcd keeps its members in a snapshot, and in the log after it."""
    peer, flags = free_ports(1)[0], [*FAST_ETCD, f"--snapshot-count={snapshot_count}"]
    endpoint = start_etcd(node.data_dir, peer, *flags)
    other = etcdctl(endpoint, "member", "add", "e2", "--learner", "--peer-urls=http://127.0.0.1:1").split()[1].decode()
    for text in "1234":
        etcdctl(endpoint, "put", "a", text)
    start_etcd.kill()
    run_advice("with other members.*`(quorate import etcd [^`]*)`", refusal(node))
    etcd_dir, node.data_dir = node.data_dir, node.data_dir / "imported"
    node.cluster.start()
    assert value(node) == b"4"
    node.stop()

    node.data_dir.rename(tmp_path / "dropped")
    node.data_dir = etcd_dir
    ignore_fence(node)
    endpoint = start_etcd(node.data_dir, peer, *flags)
    etcdctl(endpoint, "member", "remove", other)
    etcdctl(endpoint, "put", "a", "alone")
    start_etcd.kill()
    node.cluster.start()
    assert value(node) == b"alone"


def test_an_etcd_that_was_started_by_mistake_does_not_replace_the_data(node, start_etcd):
    make_bad(node)
    ignore_fence(node)
    start_etcd(node.data_dir, free_ports(1)[0], *FAST_ETCD)
    start_etcd.kill()
    run_advice(r"To keep Quorate's data, run: (.*)\. To import", refusal(node))
    node.cluster.start()
    assert value(node) == b"bad"


def test_a_member_joins_anew_when_its_folder_is_removed(tmp_path):
    """RKE2 keeps files of its own in the data directory."""
    with Cluster(tmp_path / "cluster", size=2, extra_flags=QUICK) as cluster:
        first, second = cluster.nodes
        second.data_dir.mkdir()
        foreign = [second.data_dir / name for name in ("config", "name", "identity.pem")]
        for path in foreign:
            path.write_text("foreign")
        cluster.start()
        put(first, b"good")
        run(BINARY, "member", "remove", second.name, f"--endpoints={first.endpoint}")
        second.kill()
        shutil.rmtree(second.data_dir / "member")
        etcdctl(first.endpoint, "member", "add", second.name, f"--peer-urls={second.peer_url}")
        second.extra_flags = ["--initial-cluster-state=existing"]
        cluster.start()
        assert value(second) == b"good" and all(path.read_text() == "foreign" for path in foreign)


def test_the_data_beside_a_removed_folder_is_set_aside_whenever_the_start_is_killed(node, tmp_path):
    library = kill_library(tmp_path)
    wal = tmp_path / "wal"
    node.extra_flags = [f"--wal-dir={wal}"]
    make_bad(node)
    shutil.rmtree(node.data_dir / "member")
    node.environment = {"LD_PRELOAD": str(library), "KILL_AFTER_RENAME": "1"}
    while not (asides := list(node.data_dir.glob("removed-member-*"))):
        assert node.start().process.wait(timeout=60) == -signal.SIGKILL, node.log()
    node.environment = {}
    node.cluster.start()
    assert not Client(node.endpoint).range(b"a", timeout=60).kvs
    node.stop()
    [node.data_dir] = asides
    node.extra_flags = [f"--wal-dir={wal / node.data_dir.name}"]
    node.cluster.start()
    assert value(node) == b"bad"


def test_a_removed_folder_stops_the_start_if_another_service_has_data(node):
    node.extra_flags = [f"--zookeeper-listen=127.0.0.1:{free_ports(1)[0]}"]
    make_bad(node)
    shutil.rmtree(node.data_dir / "member")
    run_advice("data of the service zookeeper.*with all data, run `([^`]*)`", refusal(node))
    node.cluster.start()
    assert value(node) == b"bad"
    node.stop()
    shutil.rmtree(node.data_dir / "member")
    run_advice("without any, run `([^`]*)`", refusal(node))
    node.cluster.start()
    assert not Client(node.endpoint).range(b"a", timeout=60).kvs


def test_old_data_is_not_served_beside_a_part_of_a_restore(node, snapshots):
    make_bad(node)
    shutil.copy(snapshots / "good", node.data_dir / "member/db")
    assert "unclear which data to serve" in refusal(node)
    (node.data_dir / "member/snap").mkdir()
    (node.data_dir / "member/db").rename(node.data_dir / "member/snap/db")
    assert "quorate snapshot restore" in refusal(node)


def test_data_of_another_service_stops_the_start(node, snapshots, tmp_path):
    node.extra_flags = [f"--zookeeper-listen=127.0.0.1:{free_ports(1)[0]}"]
    make_bad(node)
    node.extra_flags = []
    shutil.rmtree(node.data_dir / "member")
    (restore(snapshots / "good", tmp_path / "r", node=node) / "member").rename(node.data_dir / "member")
    said = refusal(node)
    assert "data of the service zookeeper" in said and "quorate snapshot restore" in said
