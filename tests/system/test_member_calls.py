"""The calls between members work in both encodings, and while a cluster changes from one to the other."""

from pathlib import Path

from processes import wait_for
from ranges import RangeCluster, RawAndTxnNode
from raw_client import TxnClient
from test_data_comparison import wait_until_equal
from test_range_command import STILL


def check_calls(cluster: RangeCluster, version: int) -> None:
    wait_for(lambda: all(node.cluster_version() == version for node in cluster.nodes), 60, f"cluster version {version}")
    TxnClient(cluster).put(b"k", b"%d" % version)
    cluster.range("split", "--key-space=raw", "--hex", f"{version}0")  # a routed request
    assert cluster.member("can-stop", "n1", "--wait", 60).stdout == "n1 is safe to stop\n"
    assert " 0 different, 0 incomplete" in wait_until_equal(cluster)


def test_calls_work_at_a_held_version_and_after_it_has_risen(tmp_path: Path) -> None:
    with RangeCluster(tmp_path / "c", 3, STILL, node_type=RawAndTxnNode) as cluster:
        holder = cluster.nodes[2]
        holder.extra_flags = ["--max-cluster-version=0.7"]
        check_calls(cluster.start(), 6)

        holder.stop()
        wait_for(lambda: "n3 is unreachable" in cluster.member("can-stop", "n1").stdout, 60, "a refusal")
        holder.extra_flags = []
        wait_for(holder.start().ready, 60, "n3 is ready")
        check_calls(cluster, 7)
