"""A member whose keys fill its memory limit deletes them all within that limit, and one compaction makes room again."""

import pathlib
import re

import grpc

from etcd_client import Client, pb
from processes import BINARY, Cluster, wait_until

FOR_EVERY_PROTOCOL = False

PREFIX = {"key": b"k", "range_end": b"l"}
IS_SANITIZED = b"san_init" in BINARY.read_bytes()


def put_batch(client, prefix, number):
    """False if the member is full."""
    puts = [pb.PutRequest(key=(b"%s%06d/%03d" % (prefix, number, i)).ljust(4000, b".")) for i in range(100)]
    try:
        client.txn(pb.TxnRequest(success=[pb.RequestOp(request_put=put) for put in puts]), timeout=60)
    except grpc.RpcError as error:
        assert error.code() == grpc.StatusCode.RESOURCE_EXHAUSTED, error
        return False
    return True


def peak_bytes(node):
    return 1024 * int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[1])


def test_a_full_member_deletes_everything_and_is_filled_again(tmp_path):
    flags = [f"--memory-limit-bytes={256 << 20}", "--election-timeout=30000"]  # also raises the request timeout
    with Cluster(tmp_path / "cluster", 1, flags) as cluster:
        node = cluster.start().nodes[0]
        client = Client(node.endpoint)
        batches = next(number for number in range(1000) if not put_batch(client, b"k", number))
        full = peak_bytes(node)
        deletion = client.delete(**PREFIX, timeout=60)
        assert deletion.deleted == 100 * batches
        client.compact(deletion.header.revision, physical=True, timeout=120)
        wait_until(lambda: put_batch(client, b"m", 0), "room for a write")
        assert all(put_batch(client, b"n", number) for number in range(batches * 3 // 4))
        assert peak_bytes(node) < full + (64 << 20) or IS_SANITIZED
