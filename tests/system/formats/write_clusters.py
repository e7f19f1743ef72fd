"""Writes the stored clusters of one format version, with the binary of that version's commit. Run it once for each version:

    PYTHONPATH=tests/harness python3 tests/system/formats/write_clusters.py VERSION PROGRAM

Each cluster writes a first part and stops cleanly, so that part is in the storage engine. The first member of three then stays down.
The others write a second part and are killed, so that part is only in their logs.
"""

import json
import pathlib
import socket
import subprocess
import sys
import tempfile

from kazoo.security import make_acl, make_digest_acl

from archives import ARCHIVES, pack
from etcd_client import Client
from processes import free_ports, wait_for
from raw_client import RawClient, TxnClient
from register_client import Register
from stored_clusters import PASSWORD, SCENARIOS, Scenario, StoredCluster, call

ACL = [make_acl("world", "anyone", read=True, create=True, admin=True), make_digest_acl("alice", PASSWORD, all=True)]
FOREVER_S = 10**9


def write_store(stored: StoredCluster, store: int, part: str, lease: int) -> None:
    etcd, key = stored.etcd(store), f"{part}/{store}".encode()
    etcd.put(key + b"/deleted", b"", timeout=60)
    etcd.delete(key + b"/deleted")
    etcd.lease_grant(FOREVER_S + store, lease)
    for number in range(store):  # so the stores have different revisions
        etcd.put(key, b"early %d" % number)
    etcd.put(part.encode(), b"in each store %d" % store)
    etcd.put(key, b"leased", lease=lease)
    if part == "engine":
        etcd.compact(3)
    if stored.has_users:
        user = "root" if part == "engine" else "alice"
        call(etcd, "Auth", "UserAdd", name=user, password=PASSWORD)
        call(etcd, "Auth", "RoleAdd", name=user)
        call(etcd, "Auth", "RoleGrantPermission", name=user, perm={"permType": 2, "key": key, "range_end": key + b"~"})
        call(etcd, "Auth", "UserGrantRole", user=user, role=user)


def write_part(stored: StoredCluster, part: str, lease: int) -> None:
    cluster, key = stored.cluster, part.encode()
    if stored.scenario.consensus == "paxos":
        Register(cluster.nodes).propose(key, key + b" value")
        return
    for store in range(stored.scenario.stores):
        write_store(stored, store + 1, part, lease)
    if stored.tree:
        with stored.tree.client() as client:
            client.create(f"/{part}", b"first")
            client.set(f"/{part}", b"second")
            client.delete(client.create(f"/{part}/child", sequence=True))
            client.create(f"/{part}/child", sequence=True, acl=ACL)
            client.set_acls(f"/{part}", ACL)
    if stored.has_ranges:
        RawClient(cluster).put(key + b"/expires", b"", ttl=FOREVER_S)
        for space in (RawClient(cluster), TxnClient(cluster)):
            space.put(key, b"first")
            space.put(key, space.key_space.encode())
            cluster.split_at([key], key_space=space.key_space)


def back_up(stored: StoredCluster, admin: str) -> None:
    """With each of the version's commands."""
    def run(*words: object) -> None:
        subprocess.run([stored.cluster.binary, *map(str, words), f"--endpoints={stored.cluster.endpoints}"], check=True)

    run("snapshot", "save", stored.folder / "snapshot.db")
    if stored.version == 3:
        run("backup", stored.folder / "repository", "--key-spaces=raw,txn", f"--zookeeper-admin={admin}")
    if stored.version >= 4:
        run("backup", "create", stored.folder / "repository")
    if stored.version in (3, 4):
        run("range", "backup", stored.folder / "raw.backup", "--key-space=raw")


def hello_of_second_member(stored: StoredCluster) -> bytes:
    """The frame with which it opens a link to the first member, which is down."""
    first, second, _ = stored.cluster.known
    sender = Client(second.endpoint).status().header.member_id
    with socket.create_server((first.peer_host, first.peer_port)) as server:
        while True:
            with server.accept()[0] as link:
                frame = link.recv(4096)
            if frame[4:5] == b"\1" and frame[56:64] == sender.to_bytes(8, "little"):
                return frame


def write_scenario(folder: pathlib.Path, version: int, scenario: Scenario, binary: pathlib.Path) -> None:
    stored = StoredCluster(folder, version, scenario, binary)
    admin = f"127.0.0.1:{free_ports(1)[0]}"
    with stored.cluster as cluster:
        cluster.extra_flags = [f"--groups={scenario.stores}"] if scenario.stores > 1 else []
        if (version, scenario.name) == (3, "one"):
            cluster.extra_flags.append(f"--zookeeper-admin-listen={admin}")
        cluster.start()
        if stored.has_users and scenario.consensus != "paxos":
            wait_for(lambda: all(node.cluster_version() == version for node in cluster.nodes), 60, "the cluster version")
        write_part(stored, "engine", 1)
        for node in cluster.nodes:
            assert node.stop() == 0
        if len(cluster.nodes) == 3:
            del cluster.nodes[0]
        cluster.start()
        write_part(stored, "log", 2)
        if scenario.name == "three" and version in (3, 4):
            (folder / "hello.bin").write_bytes(hello_of_second_member(stored))
        (folder / "expected.json").write_text(json.dumps(stored.read(scenario.stores), indent=1))
        if scenario.name == "one":
            back_up(stored, admin)
        assert scenario.name != "version-0" or cluster.nodes[0].cluster_version() == 0


def main(version: int, binary: pathlib.Path) -> None:
    with tempfile.TemporaryDirectory() as name:
        for scenario in SCENARIOS:
            if version in scenario.versions:
                write_scenario(pathlib.Path(name) / scenario.name, version, scenario, binary)
        pack(pathlib.Path(name), ARCHIVES / f"{version}.tar.xz.base64")


if __name__ == "__main__":
    main(int(sys.argv[1]), pathlib.Path(sys.argv[2]))
