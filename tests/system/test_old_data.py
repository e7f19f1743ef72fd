"""The data of each format version opens, and clients read the same values as from the old binary (stored_clusters.py)."""

import contextlib
import os
import pathlib
import shutil
import signal
import socket
import subprocess

import grpc
import pytest

from archives import ARCHIVES, unpack
from etcd_client import Client
from processes import BINARY, Cluster, wait_until
from repository import Repository
from stored_clusters import COMMITS, PASSWORD, SCENARIOS, StoredCluster, call, read_store

FOR_EVERY_PROTOCOL = False

BY_NAME = {scenario.name: scenario for scenario in SCENARIOS}
OLDEST_PEER = 7
WAITS = "the migration waits for other members"
CLUSTER_VERSION = 7  # of this build
#: The hello from n2 to n1, when release 0.8 ran on the stored cluster of version 6 with --max-cluster-version=0.7.
HELD_HELLO = bytes.fromhex(
    "7500000001000000000000000000000003000000000000004ce2e0ce0ab927f671756f72706565720100010000000000a1f1"
    "804be9107c618a69accc9c81363b6acfe824773e74f7030000000000000017000000000000000000000000000000c72d889c"
    "959599bc946076238468534e070000000a01019dcd6cb0002b4761de67ddc7160101de8058a1d869a622c3ea8080100001")


def stored_cluster(tmp_path, version, name):
    return StoredCluster(unpack(ARCHIVES / f"{version}.tar.xz.base64", tmp_path, name), version, BY_NAME[name])


def cases(*names):
    return [(version, name) for name in names for version in BY_NAME[name].versions]


def files_of(node):
    return {path: path.is_file() and path.stat().st_size < 1 << 23 and path.read_bytes() for path in node.data_dir.rglob("*")}


def check_members_agree(cluster):
    """Also the member that had stopped early, and after a write."""
    clients = [Client(node.endpoint) for node in cluster.nodes]
    clients[0].put(b"new", b"value", timeout=60)
    stores = [read_store(client, has_users=True) for client in clients]
    assert stores == len(clients) * stores[:1] and stores[0]["keys"]["new"]["value"] == b"value"


def check_passwords(etcd, *users):
    call(etcd, "Auth", "AuthEnable")
    for user in users:
        assert call(etcd, "Auth", "Authenticate", name=user, password=PASSWORD).token
    with pytest.raises(grpc.RpcError, match="invalid user ID or password"):
        call(etcd, "Auth", "Authenticate", name=users[0], password="another")


@pytest.mark.parametrize("version, name", cases("one", "three", "multipaxos", "register"))
def test_a_stopped_cluster_opens(tmp_path, version, name):
    stored = stored_cluster(tmp_path, version, name)
    with stored.cluster as cluster:
        cluster.start()
        assert stored.read() == stored.expected()
        if name != "register":
            wait_until(lambda: all(node.cluster_version() == CLUSTER_VERSION for node in cluster.nodes), "the newest cluster version")
            check_members_agree(cluster)
        if name == "one" and stored.has_users:
            check_passwords(stored.etcd(), "root", "alice")


def test_a_cluster_at_version_0_opens_and_rises_without_its_third_founder(tmp_path):
    stored = stored_cluster(tmp_path, 6, "version-0")
    with stored.cluster as cluster:
        cluster.start()
        assert stored.read() == stored.expected()
        call(stored.etcd(), "Auth", "UserAdd", name="root", password=PASSWORD)
        assert [node.cluster_version() for node in cluster.nodes] == 2 * [OLDEST_PEER]
        check_members_agree(cluster)


def test_a_new_cluster_has_users_and_budgets_although_a_founder_never_starts(tmp_path):
    with Cluster(tmp_path, extra_flags=["--max-command-work=1024"]) as cluster:
        *started, late = cluster.nodes
        for node in started:
            node.start()
        wait_until(lambda: all(node.ready() for node in started), "two members are ready")
        assert [node.cluster_version() for node in started] == 2 * [OLDEST_PEER]
        etcd = Client(started[0].endpoint)
        call(etcd, "Auth", "UserAdd", name="root", password=PASSWORD)
        for number in range(100):
            etcd.put(b"%d" % number, b"")
        with pytest.raises(grpc.RpcError, match="--max-command-work"):
            call(etcd, "KV", "Txn", compare=100 * [{"key": b"0", "range_end": b"a", "result": "GREATER"}], success=[{"request_put": {"key": b"key"}}])
        late.start()
        wait_until(lambda: all(node.cluster_version() == CLUSTER_VERSION for node in cluster.nodes), "the newest cluster version")


@pytest.mark.parametrize("version", COMMITS)
def test_a_snapshot_file_is_restored(tmp_path, version):
    stored = stored_cluster(tmp_path, version, "one")
    with Cluster(tmp_path / "new", 1) as cluster:
        (node,) = cluster.nodes
        flags = [word for word in node.arguments() if word.startswith(("--name=", "--data-dir=", "--initial-"))]
        subprocess.run([BINARY, "snapshot", "restore", stored.folder / "snapshot.db", *flags], check=True)
        cluster.start()
        stored.cluster, stored.tree, stored.has_ranges = cluster, None, False
        assert stored.read()["stores"] == stored.expected()["stores"]


def restore(stored, backup, code=0):
    shutil.rmtree(stored.cluster.nodes[0].data_dir)
    return Repository(stored.folder / backup).restore(stored.cluster, "--keep-revisions", code=code)


@pytest.mark.parametrize("version", [version for version in COMMITS if version >= 3])
def test_a_backup_of_all_services_is_restored(tmp_path, version):
    stored = stored_cluster(tmp_path, version, "one")
    with stored.cluster as cluster:
        restore(stored, "repository")
        cluster.start()
        assert stored.read() == stored.expected()


@pytest.mark.parametrize("version", [3, 4])
def test_the_file_of_a_key_space_is_restored(tmp_path, version):
    stored = stored_cluster(tmp_path, version, "one")
    stored.tree = None
    with stored.cluster as cluster:
        restore(stored, "raw.backup")
        cluster.start()
        stored.etcd().put(b"a revision", b"to read before")
        found, expected = stored.read(), stored.expected()
        assert (found["raw"], found["expires"], found["txn"]) == (expected["raw"], expected["expires"], [])


@pytest.mark.parametrize("damage", [lambda data: data[:-1], lambda data: data + b"\0", lambda data: data.replace(b"engine", b"Engine")])
def test_a_damaged_file_of_a_key_space_is_refused(tmp_path, damage):
    stored = stored_cluster(tmp_path, 3, "one")
    file = stored.folder / "raw.backup"
    file.write_bytes(damage(file.read_bytes()))
    assert "is damaged or incomplete after byte" in restore(stored, file.name, code=1)
    assert not stored.cluster.nodes[0].data_dir.exists()


def merged(stores):
    """The rules of docs/operating/upgrades.md#multiple-stores. Leases are given by their TTL and keys, because ids may change."""
    keys, leases = {}, []
    for number, store in enumerate(stores, 1):
        names = {key: f"/quorate-group/{number}/{key}" if key in keys else key for key in store["keys"]}
        keys |= {names[key]: {**pair, "lease": pair["lease"] != 0} for key, pair in store["keys"].items()}
        leases += [(lease["ttl"], [names[key] for key in lease["keys"]]) for lease in store["leases"].values()]
    return keys, sorted(leases)


def check_merged(stored):
    found, expected = stored.read(), stored.expected()
    (store,), stores = found.pop("stores"), expected.pop("stores")
    assert found == expected, "the other services"
    assert merged([store]) == merged(stores)
    assert store["revision"] == 10**9 + max(one["revision"] for one in stores)
    assert store["users"] == stores[0]["users"] | {f"{name}@{number}": [] for number in (2, 3) for name in stores[number - 1]["users"]}
    for number, name in ((2, "alice@2"), (3, "alice@3")) if stored.has_users else ():
        assert store["roles"][name] == stores[number - 1]["roles"]["alice"]
    assert store["roles"].items() >= stores[0]["roles"].items()


@pytest.mark.parametrize("version, name", cases("stores-of-one", "stores-of-three"))
def test_multiple_stores_become_one(tmp_path, version, name):
    stored = stored_cluster(tmp_path, version, name)
    with stored.cluster as cluster:
        cluster.start()
        check_merged(stored)
        check_members_agree(cluster)
        if stored.has_users:
            check_passwords(stored.etcd(), "root", "alice@3")


@pytest.mark.parametrize("name, awaited", [("three", 2), ("stores-of-three", 1)])
def test_nothing_changes_while_too_many_members_are_down(tmp_path, name, awaited):
    with stored_cluster(tmp_path, 2, name).cluster as cluster:
        early = cluster.nodes[:-awaited]
        before = [files_of(node) for node in early]
        for node in early:
            node.start()
        wait_until(lambda: all(WAITS in node.log() and cluster.nodes[-1].peer_url in node.log() for node in early), "they wait")
        assert [files_of(node) for node in early] == before
        cluster.start()


@pytest.mark.parametrize("version", [3, 6])
def test_a_member_that_was_down_migrates_when_it_returns(tmp_path, version):
    stored = stored_cluster(tmp_path, version, "three")
    with stored.cluster as cluster:
        late = cluster.nodes.pop(0)
        cluster.start()
        cluster.nodes.insert(0, late)
        cluster.start()
        assert stored.read() == stored.expected()


def test_a_forced_start_waits_for_nobody(tmp_path):
    stored = stored_cluster(tmp_path, 1, "three")
    with stored.cluster as cluster:
        del cluster.nodes[:2]
        cluster.extra_flags = ["--force-new-cluster"]
        cluster.start()
        assert stored.read()["stores"][0]["keys"]["engine"] == stored.expected()["stores"][0]["keys"]["engine"]


@pytest.mark.parametrize("version, reason", [(3, "runs a release before Quorate 0.8"), (4, "runs a release before Quorate 0.8"),
                                             (6, "runs Quorate 0.8, and the cluster is still held at 0.7")])
def test_a_member_that_starts_beside_an_old_peer_exits_and_changes_nothing(tmp_path, version, reason):
    """hello.bin has what the old binary of n2 sent to n1."""
    stored = stored_cluster(tmp_path, version, "three")
    with stored.cluster as cluster:
        node, peer, _ = cluster.nodes
        before = files_of(node)
        node.start()
        wait_until(lambda: WAITS in node.log(), "it waits")
        with socket.create_connection((node.peer_host, node.peer_port)) as link:
            link.sendall(HELD_HELLO if version == 6 else (stored.folder / "hello.bin").read_bytes())
            assert node.process.wait(60) == 1
        assert f"({peer.peer_url}) {reason}" in node.log()
        assert files_of(node) == before


@pytest.mark.parametrize("name, system_call", [("one", "fdatasync"), ("one", "fsync"), ("stores-of-one", "rename")])
def test_a_migration_survives_a_kill_at_each_step(tmp_path, name, system_call):
    """Each start is killed at a later call, until one is no longer migrating by then."""
    for number in range(1, 100):
        stored = stored_cluster(tmp_path / str(number), 1, name)
        with stored.cluster as cluster:
            (node,) = cluster.nodes
            node.prefix = ["strace", "-o", "/dev/null", "-e", f"trace={system_call}", "-e", f"inject={system_call}:signal=KILL:when={number}"]
            node.start()
            wait_until(lambda node=node: not node.alive or "migrated the data directory" in node.log(), "the kill")
            if "migrated the data directory" in node.log():
                kill_traced(node)
                assert number > 2, "too few steps were interrupted"
                return
            node.prefix = []
            cluster.start()
            if name == "one":
                assert stored.read() == stored.expected()
            else:
                check_merged(stored)
    pytest.fail("the migration never ended")


def kill_traced(node):
    with contextlib.suppress(OSError):  # the injected signal may have come by now
        for child in pathlib.Path(f"/proc/{node.process.pid}/task/{node.process.pid}/children").read_text().split():
            os.kill(int(child), signal.SIGKILL)
