"""The flags of the port for TiKV's clients, and clients that do not behave. tests/compat has the real clients."""

import subprocess

import grpc
import pytest

from processes import BINARY, wait_for
from ranges import RangeCluster, RangeNode

FOR_EVERY_PROTOCOL = False


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number, value):
    return varint(number << 3) + varint(value) if isinstance(value, int) else varint(number << 3 | 2) + varint(len(value)) + value


def context_of(one):
    return field(1, field(1, one["id"]) + field(2, field(2, one["version"])))


def call(node, name, request):
    with grpc.insecure_channel(node.tikv_address) as channel:
        return channel.unary_unary(f"/tikvpb.Tikv/{name}")(request, timeout=60)


@pytest.mark.parametrize("flags, text", [
    (["--consensus=paxos"], "needs a protocol with a log"),
    (["--groups=2"], "--groups above 1"),
    (["--tikv-raw-listen=0.0.0.0:20160"], "add --tikv-raw-advertise=HOST:20160"),
    (["--tikv-cert-allowed-cn=friend"], "needs --tikv-trusted-ca-file"),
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
            wait_for(lambda: any(node.data_dir.glob("engine/*.sst")), 60, "a flush")
            assert node.stop() == 0
            cluster.start()
        batch = b"".join(field(1, field(13, get)) + field(2, number) for number in range(500))  # a gigabyte of answers
        with grpc.insecure_channel(node.tikv_address, [("grpc.http2.bdp_probe", 0)]) as channel:
            unread = channel.stream_stream("/tikvpb.Tikv/BatchCommands")(iter([batch]))
            wait_for(lambda: node.metric('quorate_tikv_commands_total{command="RawGet",key_space="raw"}') == 500 and
                     node.metric('quorate_tikv_pending_commands{key_space="raw"}') == 0, 60, "an end of all commands")
            assert node.resident_bytes() < 600 << 20
            assert len(call(node, "RawGet", get)) > 2 << 20
            unread.cancel()
        assert node.stop() == 0


def test_a_range_without_a_majority_says_so_and_comes_back(tmp_path):
    with RangeCluster(tmp_path / "cluster", 3, ["--election-timeout=500"]) as cluster:
        one = cluster.start().ranges()[0]
        survivor = cluster.node(one["leader"])
        others = [node for node in cluster.nodes if node is not survivor]
        put = context_of(one) + field(2, b"key")
        for node in others:
            node.kill()
        wait_for(lambda: b"has no majority" in call(survivor, "RawPut", put), 60, "an error that names the reason")
        others[0].start()
        wait_for(lambda: any(node.ready() and call(node, "RawPut", put) == b"" for node in cluster.running), 60, "a put")
