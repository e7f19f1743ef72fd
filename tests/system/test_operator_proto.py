"""A client that knows only proto/quorate/operator and the table of calls can make each admin call of a real member."""

import importlib
import json
import re

import grpc
import pytest
from google.protobuf.unknown_fields import UnknownFieldSet

import etcd_client  # noqa: F401 (it generates the messages)
from processes import ROOT, free_ports, wait_until
from ranges import RangeCluster, RawAndTxnNode
from raw_client import RawClient, TxnClient

FOR_EVERY_PROTOCOL = False

MODULES = [importlib.import_module(f"quorate.operator.{path.stem}_pb2") for path in (ROOT / "proto/quorate/operator").glob("*.proto")]
MESSAGES = {name: getattr(module, name) for module in MODULES for name in module.DESCRIPTOR.message_types_by_name}
Code = MESSAGES["CallResponse"].Code


def documented_calls():
    """For each name its method, and the types of its request and response. A type is None where there is no message."""
    def type_in(cell):
        name = re.match(r"`([A-Z]\w+)`", cell)
        return name and MESSAGES[name[1]]

    page = (ROOT / "docs/internals/formats/operator_calls.md").read_text()
    rows = re.findall(r"^\| (`[a-z-]+/.*?) \| `(Inspect|Command)`.*? \| (.*?) \| (.*?) \|$", page, re.MULTILINE)
    return {name: (method, type_in(request), type_in(response)) for names, method, request, response in rows for name in re.findall("`(.*?)`", names)}


CALLS = documented_calls()


def assert_all_fields_are_known(message):
    assert not len(UnknownFieldSet(message)), f"{message.DESCRIPTOR.name} has fields that proto/ does not know"
    for field, value in message.ListFields():
        if field.message_type:
            for nested in value if field.is_repeated else [value]:
                assert_all_fields_are_known(nested)


class Operator:
    def __init__(self, cluster, channel):
        self.cluster = cluster
        self.channel = channel

    def send(self, name, request=b"", **fields):
        """Returns the CallResponse."""
        method, request_type, _ = CALLS[name]
        call = MESSAGES["CallRequest"](name=name, request=request_type(**fields).SerializeToString() if request_type else request)
        received = self.channel.unary_unary(f"/quorate.v1.Operator/{method}")(call.SerializeToString(), timeout=60)
        response = MESSAGES["CallResponse"].FromString(received)
        assert_all_fields_are_known(response)
        return response

    def __call__(self, name, request=b"", **fields):
        """Repeats the call while the member is busy. It must then succeed. Returns its message, or else its bytes."""
        [outcome] = wait_until(lambda: [one] if (one := self.send(name, request, **fields)).code != Code.Value("BUSY") else None, name)
        assert outcome.code == Code.Value("OK"), outcome
        if (response_type := CALLS[name][2]) is None:
            return outcome.response
        message = response_type.FromString(outcome.response)
        assert_all_fields_are_known(message)
        return message


@pytest.fixture(scope="module")
def call(tmp_path_factory):
    flags = [f"--zookeeper-listen=127.0.0.1:{free_ports(1)[0]}"]
    with RangeCluster(tmp_path_factory.mktemp("operator"), size=1, extra_flags=flags, node_type=RawAndTxnNode) as cluster:
        node = cluster.nodes[0].start()
        cluster.wait_healthy()
        with grpc.insecure_channel(node.endpoint) as channel:
            yield Operator(cluster, channel)


def test_the_member_serves_each_documented_call_with_its_method(call):
    assert len(CALLS) >= 29
    for name in CALLS:
        error = call.send(name).error
        assert b"implements that call" not in error and b"needs the method" not in error, name


def test_the_calls_of_a_node(call):
    survey = call("node/survey")
    assert [(member.id, member.name, member.is_linked) for member in survey.members] == [(survey.member_id, b"n1", True)]
    assert survey.logs[0].voters == [survey.member_id]
    assert call("node/usage").withheld == []
    assert "uptime_ms" in json.loads(call("node/load"))
    assert call.send("node/can-stop", b"0").code == Code.Value("INVALID")

    comparison = {"group": call("replicas/groups").groups[0].id, "ticket": 7}
    assert call.send("replicas/report", **comparison).code == Code.Value("NOT_FOUND")
    call("replicas/compare", **comparison)
    assert call("replicas/report", **comparison).group == comparison["group"]


def test_the_calls_of_usage(call):
    for service in ("etcd", "zookeeper", "ranges", "transactions"):
        assert call(f"usage/{service}", prefix=b"/nothing/").is_last
    assert call.send("usage/etcd", tally={"forks": [{"length": 1}]}).code == Code.Value("INVALID")


def test_the_calls_of_backups_and_standbys(call):
    for name in ("backup/etcd", "backup/zookeeper"):
        assert call(name, kind="OPEN", backup="b").timeline
        assert call(name, kind="PAGE", backup="b", number=0).is_last
    assert call("etcd/standby").revision == 1
    assert call("etcd/standby-setup").name == b"n1"


def test_the_calls_of_ranges(call):
    call("ranges/order", split={"keys": [b"m"]})
    RawClient(call.cluster).put(b"key", b"value")
    [node] = call("ranges/nodes").nodes
    left, right = wait_until(lambda: len(ranges := call("ranges/list", limit=10).ranges) == 2 and ranges, "two ranges")
    assert (left.range.end, right.left, right.range.voters, right.range.is_manual_split) == (b"m", left.range.id, [node.id], True)
    assert {copy.range for copy in call("ranges/copies").cover.copies} == {left.range.id, right.range.id}
    assert [(pair.key, pair.value) for pair in call("ranges/dump", dump={}).pairs] == [(b"key", b"value")]
    assert call("ranges/set-aside").node == node.id


def test_the_calls_of_transactions(call):
    client = TxnClient(call.cluster)
    start = call("txn-ranges/timestamp").timestamp
    client.prewrite(b"key", b"value", start)
    client.commit(b"key", start, client.timestamp())
    now = call("txn-ranges/timestamp").timestamp
    assert call("txn-ranges/hold", service_id=b"test", timestamp=now, ttl_ms=3_600_000).timestamp == now
    assert [(one.service_id, one.timestamp) for one in call("txn-ranges/report").service_safe_points] == [(b"test", now)]
    assert [(pair.key, pair.value) for pair in call("txn-ranges/page", timestamp=now).pairs] == [(b"key", b"value")]
