"""Each service's data opens with a newer program, both from the storage engine and from the log.

    stored_data.py OLD NEW
"""

import pathlib
import sys
import tempfile

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TESTS / "harness"), str(TESTS / "system")]

from kazoo.security import make_acl  # noqa: E402

import tikv_python  # noqa: E402
from etcd_client import Client  # noqa: E402
from processes import FREQUENT_COMPARISONS, wait_for  # noqa: E402
from ranges import RangeCluster, RawAndTxnNode  # noqa: E402
from zookeeper_tree import Tree  # noqa: E402

KEY_SPACES = ("raw", "txn")


def start(cluster, tree, binary):
    cluster.binary = binary
    for node in cluster.nodes:
        node.binary = binary
    cluster.start()
    tree.leader()


def raw_client(cluster):
    return tikv_python.RawClient.connect(cluster.addresses_of("raw"))


def transaction(cluster):
    return tikv_python.TransactionClient.connect(cluster.addresses_of("txn")).begin()


def write(cluster, tree, number):
    key = b"key%d" % number
    etcd = Client(cluster.nodes[0].endpoint)
    etcd.lease_grant(100_000, number)
    etcd.put(key, b"etcd", lease=number)
    with tree.client() as client:
        client.create(f"/data/{number}", b"tree", acl=[make_acl("world", "anyone", read=True, create=True)], makepath=True)
    raw_client(cluster).put(key, b"raw")
    writer = transaction(cluster)
    writer.put(key, b"txn")
    writer.commit()
    for key_space in KEY_SPACES:
        cluster.split_at([key], key_space=key_space)


def contents(cluster, tree, count):
    """All that write() has stored, with its metadata."""
    numbers = range(1, count + 1)
    keys = [b"key%d" % number for number in numbers]
    with tree.client() as client:
        client.sync("/")
        znodes = [(client.get(f"/data/{number}"), client.get_acls(f"/data/{number}")) for number in numbers]
    etcd, reader = Client(cluster.nodes[0].endpoint), transaction(cluster)
    assert [(raw_client(cluster).get(key), reader.get(key)) for key in keys] == count * [(b"raw", b"txn")]
    reader.commit()
    return [etcd.range(key).kvs[0] for key in keys], znodes


def main(old, new):
    with (tempfile.TemporaryDirectory() as directory,
          RangeCluster(directory, node_type=RawAndTxnNode, binary=old, environment=FREQUENT_COMPARISONS) as cluster):
        tree = Tree(cluster)
        start(cluster, tree, old)
        write(cluster, tree, 1)
        for node in cluster.nodes:
            assert node.stop() == 0
        start(cluster, tree, old)
        write(cluster, tree, 2)
        before = contents(cluster, tree, 2)
        cluster.kill_all()
        start(cluster, tree, new)
        assert contents(cluster, tree, 2) == before
        wait_for(lambda: all(node.cluster_version() == node.metric("quorate_version") for node in cluster.nodes), 60, "the new version")
        write(cluster, tree, 3)
        contents(cluster, tree, 3)
        cluster.wait_healthy()
    print("the data of all four services opened")


if __name__ == "__main__":
    main(*sys.argv[1:])
