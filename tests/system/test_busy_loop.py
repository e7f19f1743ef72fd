"""A leader whose loop computes for longer than two election time-outs keeps its leadership and its links. One that hangs does not."""

import contextlib
import pathlib
import subprocess

import pytest

from certificates import Authority
from etcd_client import Client
from processes import CALL_SECONDS, NO_CLIENT_THREADS, Cluster, wait_until

pytestmark = pytest.mark.fixed_timeout

FOR_EVERY_PROTOCOL = False  # src/group/stalls_test.cc has all protocols


@pytest.mark.parametrize("has_tls", [False, True])
def test_a_busy_leader_stays_and_a_hung_one_is_replaced(tmp_path, has_tls):
    library = tmp_path / "busy_loop.so"
    subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_name("busy_loop.c")], check=True)
    tls_flags = []
    if has_tls:
        authority = Authority(tmp_path)
        authority.issue("server", "server")
        tls_flags = [*authority.flags("server"), "--peer-auto-tls"]
    with Cluster(tmp_path / "cluster", environment={"LD_PRELOAD": str(library), **NO_CLIENT_THREADS}, tls_flags=tls_flags) as cluster:
        leader = cluster.start().wait_linked().leader()
        with contextlib.closing(Client(leader.endpoint)) as client:
            term = client.status().raftTerm
            client.range(b"compute", serializable=True, timeout=CALL_SECONDS)
            client.put(b"key", b"value")
            assert client.status().raftTerm == term
            assert not any("peer.link_down" in node.get("/metrics")[1] for node in cluster.nodes)

            client.range(b"slumber", serializable=True, timeout=CALL_SECONDS)
            wait_until(lambda: client.status().raftTerm > term, "an election")
