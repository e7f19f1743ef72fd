"""The flags of the ports for TiKV's clients, and clients that do not behave. tests/compat has the real clients."""

import pathlib
import random
import re
import shutil
import subprocess
import time

import grpc
import pytest

from processes import BINARY, CALL_SECONDS, wait_until
from ranges import RangeCluster, RangeNode, RawAndTxnNode, TxnNode
from raw_client import RawClient, decode

FOR_EVERY_PROTOCOL = False


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number, value):
    return varint(number << 3) + varint(value) if isinstance(value, int) else varint(number << 3 | 2) + varint(len(value)) + value


def context_of(one):
    return field(1, field(1, one["id"]) + field(2, field(2, one["version"])))


def call(node, name, request):
    with grpc.insecure_channel(node.tikv_address, [("grpc.max_receive_message_length", -1)]) as channel:
        return channel.unary_unary(f"/tikvpb.Tikv/{name}")(request, timeout=60)


@pytest.mark.parametrize("flags, text", [
    (["--consensus=paxos"], "needs a protocol with a log"),
    (["--tikv-raw-listen=0.0.0.0:20160"], "add --tikv-raw-advertise=HOST:20160"),
    (["--tikv-txn-listen=0.0.0.0:21160"], "add --tikv-txn-advertise=HOST:21160"),
    (["--tikv-raw-listen=127.0.0.1:20160", "--tikv-txn-listen=127.0.0.1:20160"], "need separate ports"),
    (["--tikv-txn-retention=1ms"], "must be 0 or at least 1s"),
    (["--tikv-cert-allowed-cn=friend"], "needs --tikv-trusted-ca-file"),
    (["--tikv-serve-etcd-api", "--client-cert-auth", "--trusted-ca-file=/dev/null"], "would admit clients that the client URLs reject"),
    (["--range-max-bytes=10"], "must be at least 1024"),
])
def test_flags_that_cannot_work_are_refused(tmp_path, flags, text):
    with RangeCluster(tmp_path / "cluster", 1, consensus="") as cluster:
        ended = subprocess.run([*cluster.nodes[0].arguments(), *flags], capture_output=True, text=True, timeout=60)
    assert ended.returncode != 0 and text in ended.stderr


class TerseNode(RangeNode):
    """Has no flags for etcd's ports, and is open to the network."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.peer_host = f"127.0.1.{self.number}"
        self.client_port, self.peer_port = 2379, 2380

    @property
    def endpoint(self):
        return f"{self.peer_host}:{self.client_port}"

    def arguments(self):
        return [BINARY, "serve", f"--name={self.name}", f"--data-dir={self.data_dir}", f"--initial-cluster={self.cluster.initial_cluster()}",
                f"--tikv-raw-listen=0.0.0.0:{self.tikv_port}", f"--tikv-raw-advertise={self.tikv_address}"]


def test_a_peer_url_is_enough_and_an_open_port_gets_a_warning(tmp_path):
    with RangeCluster(tmp_path / "cluster", 2, node_type=TerseNode) as cluster:
        assert "can read and change all its keys" in cluster.start().nodes[0].log()


@pytest.mark.parametrize("is_on_disk", [False, True])
def test_a_client_that_reads_nothing_takes_limited_memory(tmp_path, is_on_disk):
    with RangeCluster(tmp_path / "cluster", 1) as cluster:
        node = cluster.start().nodes[0]
        get = context_of(cluster.ranges()[0]) + field(2, b"key")
        assert call(node, "RawPut", get + field(3, b"x" * (2 << 20))) == b""
        if is_on_disk:
            wait_until(lambda: any(node.data_dir.glob("engine/*.sst")), "a flush")
            assert node.stop() == 0
            cluster.start()
        batch = b"".join(field(1, field(13, get)) + field(2, number) for number in range(500))  # a gigabyte of answers
        with grpc.insecure_channel(node.tikv_address, [("grpc.http2.bdp_probe", 0)]) as channel:
            unread = channel.stream_stream("/tikvpb.Tikv/BatchCommands")(iter([batch]))
            wait_until(lambda: node.metric('quorate_tikv_commands_total{key_space="raw",command="RawGet"}') == 500 and
                       node.metric('quorate_tikv_pending_commands{key_space="raw"}') <= 484, "32 MiB of responses")
            time.sleep(1)  # further responses would be built now
            assert node.resident_bytes() < 600 << 20
            assert len(call(node, "RawGet", get)) > 2 << 20
            unread.cancel()
        assert node.stop() == 0


def test_large_scans_take_little_memory(tmp_path):
    count, size = 40, 2 << 20
    with RangeCluster(tmp_path / "cluster", 1) as cluster:
        node = cluster.start().nodes[0]
        context = context_of(cluster.ranges()[0])
        for number in range(count):
            assert call(node, "RawPut", context + field(2, b"%02d" % number) + field(3, b"x" * size)) == b""
        scan = context + field(3, count)
        before = node.resident_bytes()
        with grpc.insecure_channel(node.tikv_address, [("grpc.http2.bdp_probe", 0)]) as channel:
            unread = channel.stream_stream("/tikvpb.Tikv/BatchCommands")(iter([b"".join(field(1, field(19, scan)) + field(2, number) for number in range(20))]))
            assert [len(decode(pair)[3][0]) for pair in decode(call(node, "RawScan", scan))[2]] == [size] * count
            assert node.resident_bytes() - before < 400 << 20  # 1,600 MiB are unread
            unread.cancel()
        assert node.stop() == 0


def test_overlapping_range_deletions_take_little_memory(tmp_path):
    """RocksDB needs quadratic memory and time for overlapping tombstones."""
    count = 4000
    with RangeCluster(tmp_path / "cluster", 1) as cluster:
        node = cluster.start().nodes[0]
        context = context_of(cluster.ranges()[0])
        commands = [field(15, context + field(2, b"z") + field(3, b"x"))]  # after a put, each deletion becomes a tombstone
        commands += [field(20, context + field(2, b"%05d" % number) + field(3, b"%05d" % (count + number))) for number in range(count)]
        before = node.resident_bytes()
        with grpc.insecure_channel(node.tikv_address) as channel:
            list(channel.stream_stream("/tikvpb.Tikv/BatchCommands")(
                iter([b"".join(field(1, command) + field(2, number) for number, command in enumerate(commands))]), timeout=120))
        wait_until(lambda: call(node, "RawGet", context + field(2, b"z")) and any(node.data_dir.glob("engine/*.sst")), "a flush")
        peak = re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())
        assert int(peak[1]) * 1024 - before < 60 << 20


def test_a_range_without_a_majority_says_so_and_comes_back(tmp_path):
    with RangeCluster(tmp_path / "cluster", 3, ["--election-timeout=500"]) as cluster:
        one = cluster.start().ranges()[0]
        survivor = cluster.node(one["leader"])
        others = [node for node in cluster.nodes if node is not survivor]
        put = context_of(one) + field(2, b"key")
        for node in others:
            node.kill()
        wait_until(lambda: b"has no majority" in call(survivor, "RawPut", put), "an error that names the reason")
        others[0].start()
        wait_until(lambda: any(node.ready() and call(node, "RawPut", put) == b"" for node in cluster.running), "a put")


def test_a_client_at_the_wrong_port_learns_the_right_flag(tmp_path):
    with RangeCluster(tmp_path / "cluster", 1, node_type=RawAndTxnNode) as cluster:
        node = cluster.start().nodes[0]
        assert b"--tikv-txn-listen" in call(node, "KvGet", b"")
        with grpc.insecure_channel(cluster.addresses_of("txn")[0]) as channel:
            assert b"--tikv-raw-listen" in channel.unary_unary("/tikvpb.Tikv/RawGet")(b"", timeout=60)
        assert all(node.get(f"/readyz/{service}")[0] == 200 for service in ("ranges", "transactions"))


def test_nonsense_in_transactions_harms_no_other_client(tmp_path):
    """The fuzzer has no real ranges. These messages are well-formed, so most of them reach one."""
    numbers = {1: [3, 4], 2: [3, 4, 5, 6], 3: [4, 5, 8, 9, 10, 11, 13, 14, 15], 4: [2, 4], 6: [3, 4], 7: [3], 8: [2], 9: [2, 4], 10: [2, 3], 12: [],
               23: [4, 5, 6, 10, 11, 12, 13], 24: [2, 3], 25: [3, 4, 5, 6, 7, 8, 9], 26: [3, 4, 5], 33: [3]}
    keys = {1: [2], 2: [2, 7], 3: [3, 12], 4: [3, 3], 6: [2], 7: [2, 2], 8: [3, 3], 9: [3, 5], 10: [5], 12: [2, 3], 23: [3], 24: [4], 25: [2], 26: [2],
            33: [2, 2]}
    dice = random.Random(1)

    def key():
        return dice.choice([b"", b"a", b"a", b"b", b"b", b"c" * 8, b"d" * 8000])

    def command(kind):
        request = context + b"".join(field(number, key()) for number in keys[kind] if dice.random() < 0.9)
        request += b"".join(field(number, dice.choice([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 1 << 62, (1 << 64) - 1])) for number in numbers[kind])
        for _ in range(dice.randrange(3) if kind in (3, 23) else 0):
            request += field(2, field(1, 5 if kind == 23 else dice.randrange(7)) + field(2, key()) + field(4, dice.randrange(3)))
            request += field(7, dice.randrange(3))
        return field(1, field(kind, request))

    with RangeCluster(tmp_path / "cluster", 1, node_type=TxnNode) as cluster:
        node = cluster.start().nodes[0]
        context = context_of(cluster.ranges()[0])
        batches = [b"".join(command(dice.choice(list(keys))) + field(2, number) for number in range(100)) for _ in range(30)]
        with grpc.insecure_channel(node.tikv_address, [("grpc.max_receive_message_length", -1)]) as channel:
            assert list(channel.stream_stream("/tikvpb.Tikv/BatchCommands")(iter(batches), timeout=120))
        with pytest.raises(grpc.RpcError, match="1 to 7168 bytes"):
            call(node, "SplitRegion", field(3, b"k" * 7200))
        client = RawClient(cluster)
        start = client.timestamp()
        assert abs((start >> 18) / 1000 - time.time()) < 3600, "no client can move the cluster's time"
        put = field(2, field(2, b"other") + field(3, b"value")) + field(3, b"other") + field(4, start) + field(13, 1)
        assert call(node, "KvPrewrite", context + put).startswith(varint(4 << 3))
        assert call(node, "KvGet", context + field(2, b"other") + field(3, client.timestamp())).endswith(b"value")
        assert node.stop() == 0


def test_a_rebuilt_cluster_refuses_the_clients_of_the_former_one(tmp_path):
    with RangeCluster(tmp_path / "c", 1) as cluster:
        (node,) = cluster.nodes

        def call(path, request):
            with grpc.insecure_channel(node.tikv_address) as channel:
                return decode(channel.unary_unary(path)(request, timeout=CALL_SECONDS))

        def id_after_start():
            cluster.start()
            return decode(call("/pdpb.PD/GetMembers", b"")[1][0])[1][0]

        former = id_after_start()
        node.stop()
        assert id_after_start() == former
        node.kill()
        shutil.rmtree(node.data_dir)
        current = id_after_start()
        assert current != former
        for path, number, rest, text in (("/pdpb.PD/GetAllStores", 1, b"", "mismatch cluster id"),
                                         ("/tikvpb.Tikv/RawPut", 35, field(2, b"k") + field(3, b"v"), "does not match the TiKV cluster"),
                                         ("/tikvpb.Tikv/SplitRegion", 35, field(2, b"k") + field(4, 1), "does not match the TiKV cluster")):
            call(path, field(1, field(number, current)) + rest)
            with pytest.raises(grpc.RpcError, match=text):
                call(path, field(1, field(number, former)) + rest)
