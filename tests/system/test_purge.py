"""The recipe of SECURITY.md removes a secret from the files of all members."""

import os

from backups import etcdctl
from etcd_client import Client
from processes import Cluster
from zookeeper_tree import Tree


def files_with(cluster, secret):
    def has_secret(path):
        try:
            return secret in path.read_bytes()
        except (FileNotFoundError, IsADirectoryError):
            return False

    return [[path.relative_to(node.data_dir).parts[0] for path in node.data_dir.rglob("*") if has_secret(path)] for node in cluster.nodes]


def test_defragment_purges_a_deleted_secret(tmp_path):
    secret, kept = os.urandom(48), os.urandom(48)  # compression does not hide random bytes from the search
    with Cluster(tmp_path / "c") as cluster:
        tree = Tree(cluster)
        etcd = Client(cluster.start().nodes[0].endpoint)
        with tree.client() as znodes:
            etcd.put(b"secret", secret)
            znodes.create("/secret", secret)
            etcd.put(b"kept", kept)
            etcdctl("defrag", "--command-timeout=100s", endpoint=cluster.endpoints)  # moves the values to the engine's files
            etcd.put(b"secret", secret)
            znodes.set("/secret", secret)
            znodes.delete("/secret")
            revision = etcd.delete(b"secret").header.revision
            for node in cluster.nodes:
                assert not Client(node.endpoint).range(b"secret").kvs
            assert all({"engine", "log"} <= set(folders) for folders in files_with(cluster, secret))

            etcdctl("compact", "--physical", revision, endpoint=cluster.endpoints)
            etcdctl("defrag", "--cluster", "--command-timeout=100s", endpoint=cluster.endpoints)
            assert files_with(cluster, secret) == [[], [], []]
            etcd.put(b"later", b"")
        cluster.kill_all()
        for node in cluster.start().nodes:
            assert [kv.value for kv in Client(node.endpoint).range(b"a", range_end=b"z").kvs] == [kept, b""]
