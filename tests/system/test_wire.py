"""Older and unusual clients of gRPC and HTTP on the client port."""

import gzip
import urllib.request

import grpc
import pytest

from etcd_client import Client, pb
from processes import CALL_SECONDS, Cluster

pytestmark = pytest.mark.fixed_timeout

FOR_EVERY_PROTOCOL = False


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("wire"), size=1, extra_flags=["--host-whitelist=127.0.0.1"]) as cluster:
        yield cluster.start().nodes[0]


def put(node, value, options=(), compression=None):
    with grpc.insecure_channel(node.endpoint, [("grpc.enable_http_proxy", 0), *options], compression) as channel:
        channel.unary_unary("/etcdserverpb.KV/Put")(pb.PutRequest(key=b"k", value=value).SerializeToString(), timeout=CALL_SECONDS)


@pytest.mark.parametrize("authority", ["#initially=[127.0.0.1:2379]", "/run/etcd.sock", "http://host"])
def test_a_call_may_have_any_authority(node, authority):
    """The first is what etcd's Go client 3.5.0 sends."""
    put(node, b"v", [("grpc.default_authority", authority)])


def test_requests_with_gzip(node):
    value = b"compressible " * 100_000
    put(node, value, compression=grpc.Compression.Gzip)
    client = Client(node.endpoint)
    assert client.call("KV", "Range", pb.RangeRequest(key=b"k"), pb.RangeResponse).kvs[0].value == value
    client.close()
    with pytest.raises(grpc.RpcError, match="after decompression larger than max 2097152"):
        put(node, bytes(20 << 20), compression=grpc.Compression.Gzip)


def test_metrics_are_compressed_for_clients_that_ask(node):
    request = urllib.request.Request(f"http://{node.endpoint}/metrics", headers={"Accept-Encoding": "gzip"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=CALL_SECONDS) as answer:
        assert answer.headers["Content-Encoding"] == "gzip"
        assert b"etcd_server_has_leader 1" in gzip.decompress(answer.read())
    assert "etcd_server_has_leader 1" in node.get("/metrics")[1]
