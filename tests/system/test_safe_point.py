"""The retention on real processes: the server resolves old locks, removes old versions, and then rests."""

import os

from processes import wait_until
from ranges import RangeCluster, TxnNode
from raw_client import TxnClient

FOR_EVERY_PROTOCOL = False  # ranges always use Raft
FLAGS = ["--range-max-bytes=200000", "--range-merge-after=1s"]


def test_ranges_shrink_and_merge_and_a_dead_clients_commit_survives(tmp_path):
    with RangeCluster(tmp_path / "c", 3, [*FLAGS, "--tikv-txn-retention=1s"], node_type=TxnNode) as cluster:
        client = TxnClient(cluster.start())
        while True:  # the fence may pass a timestamp before its hold is there
            client.hold(b"test", held := client.timestamp(), ttl_s=3600)
            if cluster.ask("show-transactions")["holds"]:
                break

        client.prewrite(b"a", b"first", start := client.timestamp())
        client.prewrite(b"z", b"secondary", start, primary=b"a")
        client.commit(b"a", start, client.timestamp())
        newest = {b"z": b"secondary"}
        for key in [bytes([letter]) for letter in b"abcd"] * 30:
            newest[key] = os.urandom(5000)
            client.put(key, newest[key])
        wait_until(lambda: len(cluster.ranges()) > 1, "old versions make the range split")
        assert cluster.ask("show-transactions")["safe_point"] <= held

        before = client.timestamp()
        client.hold(b"test", 0, ttl_s=0)
        cluster.kill_all()
        cluster.start()
        assert (last := client.timestamp()) > before
        wait_until(lambda: (cluster.ask("show-transactions") or {}).get("safe_point", 0) > last, "the safe point")
        wait_until(lambda: len(ranges := cluster.ranges()) == 1 and ranges[0]["size_bytes"] < 30_000, "one small range")
        assert client.everything() == newest
