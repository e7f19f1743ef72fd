"""An overloaded member refuses the puts that would miss their deadline, before they have an effect."""

import grpc
import pytest

from etcd_client import Client, pb
from processes import Cluster, wait_until

FOR_EVERY_PROTOCOL = False

PUTS = 2000  # eight times the calls that a connection runs at once
LATE = "quorate_client_late_requests_total"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """A member with a slow disk."""
    directory = tmp_path_factory.mktemp("overload")
    with Cluster(directory / "cluster", size=1, environment={"QUORATE_DEV_FAULT_FILE": str(directory / "faults")}) as cluster:
        member = cluster.start().nodes[0]
        (directory / "faults").write_text("disk")
        wait_until(lambda: '"faults":"' in member.log(), "the disk is slow")
        yield member


def burst(client, prefix, timeout):
    """Returns the error of each key's put, or None."""
    put = client.channel.unary_unary("/etcdserverpb.KV/Put", pb.PutRequest.SerializeToString)
    for _ in range(2):  # the member measures its latency
        client.put(b"other", b"", timeout=60)
    keys = [b"%s/%d" % (prefix, number) for number in range(PUTS)]
    calls = {key: put.future(pb.PutRequest(key=key), timeout=timeout) for key in keys}
    return {key: call.exception() for key, call in calls.items()}


def test_a_burst_with_enough_time_succeeds(node):
    before = node.metric(LATE)
    assert set(burst(Client(node.endpoint), b"patient", timeout=300).values()) == {None}
    assert node.metric(LATE) == before


def test_refused_puts_have_no_effect(node):
    client = Client(node.endpoint)
    errors = burst(client, b"hasty", timeout=1)
    refused = {key for key, error in errors.items() if error and error.code() == grpc.StatusCode.RESOURCE_EXHAUSTED}
    assert {errors[key].details() for key in refused} == {"etcdserver: too many requests"}
    assert node.metric(LATE) >= len(refused)
    client.put(b"other", b"", timeout=60)
    stored = {pair.key for pair in client.range(b"hasty/", range_end=b"hasty0", timeout=60).kvs}
    assert not stored & refused
    assert stored >= {key for key, error in errors.items() if error is None}
