"""Older and unusual clients of gRPC and HTTP on the client port."""

import grpc
import pytest

from etcd_client import pb
from processes import Cluster

FOR_EVERY_PROTOCOL = False


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("wire"), size=1, extra_flags=["--host-whitelist=127.0.0.1"]) as cluster:
        yield cluster.start().nodes[0]


def put(node, value, options=(), compression=None):
    with grpc.insecure_channel(node.endpoint, [("grpc.enable_http_proxy", 0), *options], compression) as channel:
        channel.unary_unary("/etcdserverpb.KV/Put")(pb.PutRequest(key=b"k", value=value).SerializeToString(), timeout=20)


@pytest.mark.parametrize("authority", ["#initially=[127.0.0.1:2379]", "/run/etcd.sock", "http://host"])
def test_a_call_may_have_any_authority(node, authority):
    """The first is what etcd's Go client 3.5.0 sends."""
    put(node, b"v", [("grpc.default_authority", authority)])
