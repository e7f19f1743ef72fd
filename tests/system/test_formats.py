"""The stored data of a single member opens, with its backups. test_old_data.py has whole clusters of each format version.

formats/RELEASE.tar.xz.base64 has a data directory with all four services, and a backup repository of it. That release wrote both:

    QUORATE_BINARY=PROGRAM PYTHONPATH=tests/harness python3 tests/system/test_formats.py make RELEASE

Then add the release to RELEASES, or no test opens its data.

formats/identity_N.tar.xz.base64 are data directories from before 0.1, whose identity files have format N.
"""

import base64
import io
import pathlib
import sys
import tarfile
import tempfile

import pytest
from kazoo.security import make_acl

from etcd_client import Client
from processes import Cluster, wait_for
from ranges import RangeCluster, RawAndTxnNode
from raw_client import RawClient, TxnClient
from repository import Repository
from zookeeper_tree import Tree

FOR_EVERY_PROTOCOL = False

FORMATS = pathlib.Path(__file__).resolve().parent / "formats"
RELEASES = ["0.5", "0.6", "0.7", "0.8"]
ADVERTISED = "http://127.0.0.1:2380"  # part of the member's identity; never connected to
PARTS = ("engine", "log")  # the first is written before a clean stop, and the second before a kill
ACL = [make_acl("world", "anyone", read=True, create=True)]


def single_node(directory):
    cluster = RangeCluster(directory / "cluster", 1, node_type=RawAndTxnNode, consensus="", data_dirs=[directory / "data"])
    cluster.token, cluster.founders = "formats", f"n1={ADVERTISED}"
    cluster.extra_flags = [f"--initial-advertise-peer-urls={ADVERTISED}"]
    return cluster


def write_part(cluster, tree, part, lease):
    key = part.encode()
    etcd = Client(cluster.nodes[0].endpoint)
    etcd.put(key + b"/deleted", b"")
    etcd.delete(key + b"/deleted")
    etcd.lease_grant(10**9, lease)
    etcd.put(key, b"first")
    etcd.put(key, b"second", lease=lease)
    with tree.client() as client:
        client.create(f"/{part}", b"tree", acl=ACL)
        client.create(f"/{part}/child", sequence=True)
    for client in (RawClient(cluster), TxnClient(cluster)):
        client.put(key, b"first")
        client.put(key, client.key_space.encode())
        cluster.split_at([key], key_space=client.key_space)


def check_parts(cluster, tree, parts):
    etcd = Client(cluster.nodes[0].endpoint)
    for lease, part in enumerate(parts, 1):
        key = part.encode()
        (pair,) = etcd.range(key).kvs
        assert (pair.value, pair.version, pair.lease) == (b"second", 2, lease)
        assert etcd.range(key, revision=pair.create_revision).kvs[0].value == b"first"
        assert not etcd.range(key + b"/deleted").kvs
        with tree.client() as client:
            assert (client.get(f"/{part}")[0], client.get_acls(f"/{part}")[0]) == (b"tree", ACL)
            assert client.get_children(f"/{part}") == ["child0000000000"]
    for client in (RawClient(cluster), TxnClient(cluster)):
        assert client.everything() == {part.encode(): client.key_space.encode() for part in parts}
    assert [one["start"] for one in cluster.ranges()] == 2 * ["", *parts]


def check_and_extend(cluster, tree):
    check_parts(cluster, tree, PARTS)
    write_part(cluster, tree, "new", len(PARTS) + 1)
    check_parts(cluster, tree, [*PARTS, "new"])


def unpack(name, directory):
    packed = base64.b64decode((FORMATS / f"{name}.tar.xz.base64").read_text())
    with tarfile.open(fileobj=io.BytesIO(packed), mode="r:xz") as archive:
        archive.extractall(directory)
    (directory / "data").chmod(0o700)
    return directory


@pytest.mark.parametrize("release", RELEASES)
def test_the_data_directory_of_a_release_opens(tmp_path, release):  # O-03, F-U2
    with single_node(unpack(release, tmp_path)) as cluster:
        tree = Tree(cluster)
        check_and_extend(cluster.start(), tree)


@pytest.mark.parametrize("release", RELEASES)
def test_the_backup_of_a_release_is_restored(tmp_path, release):
    with RangeCluster(tmp_path / "cluster", 1, node_type=RawAndTxnNode) as cluster:
        tree = Tree(cluster)
        Repository(unpack(release, tmp_path) / "repository").restore(cluster, "--keep-revisions")
        check_and_extend(cluster.start(), tree)


@pytest.mark.parametrize("name", ["identity_1", "identity_2"])
def test_a_data_directory_with_an_earlier_identity_file_opens(tmp_path, name):
    with Cluster(tmp_path / "cluster", 1, data_dirs=[unpack(name, tmp_path) / "data"], consensus="") as cluster:
        cluster.token, cluster.initial_cluster = "formats", lambda: f"n1={ADVERTISED}"
        cluster.extra_flags = [f"--initial-advertise-peer-urls={ADVERTISED}"]
        etcd = Client(cluster.start().nodes[0].endpoint)
        found = {pair.key: (pair.value, pair.version, pair.lease) for pair in etcd.range(b"a", range_end=b"z").kvs}
        written = {b"key%d" % (i % 7): (b"value%d" % i, i // 7 + 1, 0) for i in range(20) if i % 7 != 3}
        assert found == written | {b"leased": (b"x", 1, 77)}
        assert etcd.range(b"key0", revision=10).kvs[0].value == b"value7"


def without_local_details(member):
    """Drops the owner, and RocksDB's text logs."""
    member.uid, member.gid, member.uname, member.gname = 0, 0, "", ""
    return None if member.name.startswith("data/engine/LOG") else member


def make(release):
    packed = io.BytesIO()
    with tempfile.TemporaryDirectory() as name, single_node(directory := pathlib.Path(name)) as cluster:
        tree, node = Tree(cluster), cluster.nodes[0]
        cluster.start()
        wait_for(lambda: node.cluster_version() == node.metric("quorate_version"), 60, "the cluster version")
        write_part(cluster, tree, PARTS[0], 1)
        Client(node.endpoint).compact(3)
        assert node.stop() == 0
        cluster.start()
        repository = Repository(directory / "repository")
        repository.create(cluster)  # the parent of the next backup's transactional keys
        write_part(cluster, tree, PARTS[1], 2)
        repository.create(cluster)
        node.kill()
        with tarfile.open(fileobj=packed, mode="w:xz") as archive:
            for folder in ("data", "repository"):
                archive.add(directory / folder, folder, filter=without_local_details)
    (FORMATS / f"{release}.tar.xz.base64").write_bytes(base64.encodebytes(packed.getvalue()))


if __name__ == "__main__" and sys.argv[1:2] == ["make"]:
    make(sys.argv[2])
