"""L-08: after a restart a member shows clients nothing older than before. Without a leader it refuses, and gives the
reason."""

import grpc
import pytest

from etcd_client import Client, pb
from processes import Cluster, wait_until

KEYS = [b"a", b"b", b"c", b"d", b"e"]


def everything(client):
    return client.range(b"\0", range_end=b"\0", serializable=True)


def first_of_watch(client):
    request = pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"a"))
    return next(client.watch(iter([request])))


def test_one_member_alone_after_all_were_killed(tmp_path):
    with Cluster(tmp_path / "cluster", extra_flags=["--heartbeat-interval=20", "--election-timeout=200"]) as cluster:
        cluster.start()
        survivor = cluster.nodes[2]
        client = Client(survivor.endpoint)
        for key in KEYS:
            client.put(key, b"1")
        shown = everything(client)
        assert [kv.key for kv in shown.kvs] == KEYS
        cluster.kill_all()
        survivor.start()
        wait_until(lambda: survivor.get("/livez")[0] == 200, "it lives")
        client = Client(survivor.endpoint)
        for ask in (everything, Client.status, Client.hash_kv, first_of_watch):
            with pytest.raises(grpc.RpcError) as error:
                ask(client)
            assert error.value.code() == grpc.StatusCode.UNAVAILABLE
            assert "waiting for a leader" in error.value.details(), ask
        assert survivor.get("/health?serializable=true")[0] == 200, "or a liveness probe restarts it"
        assert survivor.get("/health")[0] == 503
        assert survivor.get("/readyz")[0] == 503
        for node in cluster.nodes[:2]:
            node.start()

        def answer():
            try:
                return everything(client)
            except grpc.RpcError:
                return None
        first = wait_until(answer, "it answers when there is a leader")
        assert [kv.key for kv in first.kvs] == KEYS
        assert first.header.revision >= shown.header.revision
