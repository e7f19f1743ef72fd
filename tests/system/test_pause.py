"""F-P3, L-01: a leader that was stopped for longer than an election does not answer from its old state."""

import concurrent.futures
import re

import grpc
import pytest

from etcd_client import Client
from processes import CALL_SECONDS, Cluster, wait_until


def test_a_leader_that_was_stopped_serves_no_stale_read(cluster):
    """The reads arrive while it is stopped and are the first thing that it handles. They get new answers or errors, never old
    ones."""
    old = cluster.leader()
    others = [node for node in cluster.nodes if node is not old]
    reader = Client(old.endpoint)
    reader.put(b"x", b"before")
    old.pause()
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        reads = [pool.submit(lambda: reader.range(b"x", timeout=CALL_SECONDS).kvs[0].value) for _ in range(8)]
        wait_until(lambda: any(node.is_leader() for node in others), "another leader")
        writer = Client(next(node for node in others if node.is_leader()).endpoint)
        writer.put(b"x", b"after")
        old.resume()
        answers = []
        for read in reads:
            try:
                answers.append(read.result())
            except grpc.RpcError:
                pass
        assert b"before" not in answers, answers
    wait_until(lambda: reader.range(b"x").kvs[0].value == b"after", "it is one of the others now")


def timeouts_of(node):
    return [float(value) for value in re.findall(r"^quorate_peer_timeout_seconds{.*} (\S+)", node.get("/metrics")[1], re.M)]


def wait_until_measured(*nodes):
    """A time-out adapts only after its link has been up for an election timeout, which is ten heartbeats."""
    def round_trips(node):
        return re.findall(r"^etcd_network_peer_round_trip_time_seconds_count{.*} (\d+)", node.get("/metrics")[1], re.M)

    for node in nodes:
        wait_until(lambda: min(map(int, round_trips(node)), default=0) >= 15, f"{node.name} has measured its links")


def has_passed(node, trace_point):
    return trace_point in node.get("/metrics")[1]


@pytest.mark.fixed_timeout
def test_a_time_out_that_is_given_does_not_adapt(cluster):
    old = cluster.wait_linked().leader()
    others = [node for node in cluster.nodes if node is not old]
    wait_until_measured(*cluster.nodes)
    assert timeouts_of(old) == [1, 1]
    old.pause()
    wait_until(lambda: any(node.is_leader() for node in others), "another leader")
    assert not any(has_passed(node, "peer.suspected") for node in others)


def test_a_stopped_leader_is_suspected_before_its_links_close(tmp_path):
    """A stall of the machine rightly raises the time-out to its limit. So new clusters are started until one has had none."""
    def is_suspected():
        with Cluster(tmp_path / "cluster", extra_flags=["--log-segment-bytes=8388608"]) as cluster:
            old = cluster.start().wait_linked().leader()
            others = [node for node in cluster.nodes if node is not old]
            wait_until_measured(*others)
            old.pause()
            wait_until(lambda: any(node.is_leader() for node in others), "another leader")
            return any(has_passed(node, ".leader_suspected") for node in others)

    wait_until(is_suspected, "a follower suspects its leader")
