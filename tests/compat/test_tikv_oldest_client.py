"""The oldest supported version of TiKV's client for Go, v2.0.4."""

import pathlib

from processes import wait_until
from ranges import RangeCluster, RawAndTxnNode, go_program
from test_tikv_clients import assert_passes, run

FOR_EVERY_PROTOCOL = False  # ranges always use Raft


def test_oldest_go_client(tmp_path):
    program = go_program("check", pathlib.Path(__file__).with_name("tikv") / "oldest_go")
    with RangeCluster(tmp_path / "cluster", 3, node_type=RawAndTxnNode) as cluster:
        cluster.start().split_at([b"m"], key_space="txn")
        wait_until(lambda: all(node.cluster_version() >= 3 for node in cluster.nodes), "all members know async commit")
        assert_passes(run(program, *(",".join(cluster.addresses_of(name)) for name in ("raw", "txn"))))
