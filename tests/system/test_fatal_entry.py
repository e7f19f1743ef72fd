"""A committed entry kills every member that applies it: docs/operating/disaster-recovery.md#an-entry-that-cannot-be-applied."""

import contextlib
import pathlib
import re
import subprocess

import grpc
import pytest

from etcd_client import Client
from processes import Cluster, consensus, wait_until
from ranges import RangeCluster
from raw_client import RawClient
from test_costly_requests import IS_SANITIZED
from test_data_comparison import wait_until_equal
from test_rolled_back_disks import FullNode, assert_all_serve, etcd_keys, once, put, start, wait_until_repaired, write
from zookeeper_wire import OPEN_ACL, Link, acl, data, text

POISON = b"poison" * 200


def poison_etcd(node):
    with contextlib.closing(Client(node.endpoint)) as client:
        client.put(b"fatal", POISON, timeout=2)


def poison_tree(node):
    Link(node.port, 4000).ask(1, text("/fatal") + data(POISON) + acl(OPEN_ACL) + bytes(4), "")


def poison_range(node):
    RawClient(node.cluster)._try("RawPut", b"fatal", [(2, b"fatal"), (3, POISON)])


class Member(FullNode):
    def arguments(self):
        return [*super().arguments(), f"--zookeeper-consensus={consensus()}"]


def reported_entry(nodes):
    """Restarts the nodes like a supervisor. Returns the entry once one of them has died at it three times."""
    start(*(node for node in nodes if not node.alive))
    found = re.search(r'"level":"error".*"entry":"([^"]+)"', "".join(node.log() for node in nodes))
    return found and found[1]


@pytest.mark.skipif(IS_SANITIZED, reason="the sanitizer replaces memcpy")
def test_the_members_name_the_entry_and_continue_without_it(tmp_path):
    poison = {"raft": poison_range, "zab": poison_tree}.get(consensus(), poison_etcd)
    library = tmp_path / "fatal_entry.so"
    source = pathlib.Path(__file__).with_name("fatal_entry.c")
    subprocess.run(["cc", "-O2", "-fno-builtin", "-U_FORTIFY_SOURCE", "-shared", "-fPIC", "-o", library, source], check=True)
    with RangeCluster(tmp_path / "c", node_type=Member, environment={"LD_PRELOAD": str(library)}) as cluster:
        *majority, late = cluster.start().nodes
        cluster.kill_all()
        start(*majority)
        wait_until_repaired(*majority)
        write(majority[0], {"before"})

        def is_fatal():
            with contextlib.suppress(grpc.RpcError, OSError, EOFError, AssertionError):
                poison(majority[0])
            return not all(node.alive for node in majority)

        wait_until(is_fatal, "a crash")
        entry = wait_until(lambda: reported_entry(majority), "the report")
        cluster.kill_all()
        flag = f"--skip-entry={entry}-100000"  # the request may have been repeated
        for node in majority:
            node.extra_flags = [flag]
        start(*cluster.nodes)
        wait_until_repaired(*majority)
        assert POISON in next(majority[0].data_dir.glob("skipped-*")).read_bytes()
        wait_until(lambda: "wrong cluster" in late.log(), "the member without the flag is rejected")
        late.kill()
        write(majority[0], {"after"})

        cluster.kill_all()
        majority[0].extra_flags, late.extra_flags = [], [flag]
        start(*cluster.nodes)
        assert_all_serve(cluster, {"before", "after"})
        wait_until_equal(cluster)


@once
@pytest.mark.parametrize("engine", ["memory", "rocksdb"])
def test_only_an_entry_whose_result_is_not_stored_is_skipped(tmp_path, engine):
    with Cluster(tmp_path / "c", 1, [f"--engine={engine}"]) as cluster:
        (node,) = cluster.start().nodes
        with contextlib.closing(Client(node.endpoint)) as client:
            put(node, "before")
            client.put(b"skipped", b"")
            status = client.status()
            put(node, "after")
        if engine == "rocksdb":
            flushes = 'quorate_trace_total{trace_point="group.engine_flushed"}'
            wait_until(lambda: node.metric(flushes), "a flush")
        node.stop()
        node.extra_flags = [f"--skip-entry={status.header.cluster_id:x}/1/{status.raftIndex if engine == 'memory' else 1}"]
        if engine == "memory":
            assert etcd_keys(cluster.start().nodes[0]) == {"before", "after"}
        else:
            assert node.start().process.wait(60) == 1 and "this member has applied the entry" in node.log()
