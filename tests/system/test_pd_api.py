"""PD's side of the TiKV ports: the calls that client-go's master makes, the HTTP API, and etcd's API at the same address."""

import json
import queue
import urllib.error
import urllib.request

import grpc
import pytest

from backups import etcdctl
from processes import CALL_SECONDS, wait_until
from ranges import RangeCluster, RawAndTxnNode, TxnNode
from raw_client import TxnClient, decode, encode, memcomparable

FOR_EVERY_PROTOCOL = False
SAFE_POINT_KEY = "/tidb/store/gcworker/saved_safe_point"
NO_KEYSPACE = (2, encode([(1, 2**32 - 1)]))
FOREVER = 2**63 - 1


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with RangeCluster(tmp_path_factory.mktemp("pd") / "cluster", 3, ["--range-zone=east"], TxnNode) as cluster:
        cluster.start().split_at([b"m"])
        wait_until(lambda: get(cluster, "regions/count") == {"count": 2} and len(get(cluster, "health")) == 3, "the split on this node")
        yield cluster


@pytest.fixture
def channel(nodes):
    with grpc.insecure_channel(nodes.tikv_addresses[0]) as opened:
        yield opened


@pytest.fixture
def pd(channel):
    return lambda name, *fields: decode(channel.unary_unary(f"/pdpb.PD/{name}")(encode(fields), timeout=CALL_SECONDS))


def error_in(response):
    return b"".join(text for error in decode(response[1][0])[2] for text in decode(error)[2]).decode()


def get(cluster, path, method="GET"):
    try:
        with urllib.request.urlopen(urllib.request.Request(f"http://{cluster.tikv_addresses[0]}/pd/api/v1/{path}", method=method), timeout=CALL_SECONDS) as page:
            return json.load(page)
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def test_a_connect_of_the_newest_client_meets_no_error(nodes, channel, pd):
    members = decode(channel.unary_unary("/etcdserverpb.Cluster/MemberList")(encode([(1, 1)]), timeout=CALL_SECONDS))[2]
    assert sorted(decode(member)[4][0].decode() for member in members) == sorted(f"http://{one}" for one in nodes.tikv_addresses)
    registry = decode(channel.unary_unary("/meta_storagepb.MetaStorage/Get")(encode([(2, b"/ms/1/router/registry/")]), timeout=CALL_SECONDS))
    assert not error_in(registry) and not registry[2]
    assert not error_in(pd("GetGCState", NO_KEYSPACE))
    assert "API v2" in error_in(pd("GetGCState", (2, encode([(1, 7)]))))

    requests = queue.SimpleQueue()
    responses = channel.stream_stream("/pdpb.PD/QueryRegion")(iter(requests.get, None), timeout=CALL_SECONDS)
    for key, wanted in zip((b"a", b"z"), nodes.ranges()):
        requests.put(encode([(4, memcomparable(key))]))
        found = decode(next(responses))
        assert found[2] == decode(found[4][0])[1] == [wanted["id"]]
    requests.put(None)
    assert not list(responses)
    assert len(pd("BatchScanRegions", (3, b""), (4, 128), (5, 1))[2]) == 2
    assert pd("ScatterRegion", (6, 1))[2] == [100]


def test_a_gc_barrier_holds_the_safe_points_back(nodes, pd):
    client = TxnClient(nodes)
    held, target = client.timestamp(), client.timestamp()
    assert decode(pd("SetGCBarrier", NO_KEYSPACE, (3, b"backup"), (4, held), (5, FOREVER))[2][0])[2] == [held]
    assert not error_in(pd("SetGlobalGCBarrier", (2, b"backup"), (3, target), (4, 600)))
    blocked = pd("AdvanceTxnSafePoint", NO_KEYSPACE, (3, target))
    assert blocked[3] == [held] and b"backup" in blocked[4][0]
    assert "ErrGCSafePointExceedsTxnSafePoint" in error_in(pd("AdvanceGCSafePoint", NO_KEYSPACE, (3, target)))
    assert "ErrGCBarrierTSBehindTxnSafePoint" in error_in(pd("SetGCBarrier", NO_KEYSPACE, (3, b"late"), (4, held - 1), (5, 600)))
    states = pd("GetAllKeyspacesGCStates")
    assert dict(decode(decode(states[2][0])[5][0])) == {1: [b"backup"], 2: [held], 3: [FOREVER]} and len(states[3]) == 1

    assert decode(pd("DeleteGCBarrier", NO_KEYSPACE, (3, b"backup"))[2][0])[2] == [held]
    assert pd("DeleteGlobalGCBarrier", (2, b"backup"))[2]
    assert pd("AdvanceTxnSafePoint", NO_KEYSPACE, (3, target))[3] == pd("AdvanceGCSafePoint", NO_KEYSPACE, (3, target))[3] == [target]
    assert etcdctl("get", SAFE_POINT_KEY, "--print-value-only", endpoint=nodes.tikv_addresses[0]).stdout == f"{target}\n"


def test_the_http_api_shows_the_cluster(nodes):
    names = sorted(node.name for node in nodes.nodes)
    assert sorted(member["name"] for member in get(nodes, "health") if member["health"]) == names
    assert get(nodes, "leader") in get(nodes, "members")["members"]
    stores = get(nodes, "stores")["stores"]
    assert sorted(one["store"]["address"] for one in stores) == sorted(nodes.tikv_addresses)
    assert {(one["store"]["state_name"], one["status"]["region_count"]) for one in stores} == {("Up", 2)}
    assert get(nodes, f"store/{stores[0]['store']['id']}")["store"]["labels"] == [{"key": "zone", "value": "east"}]

    regions = get(nodes, "regions")
    left, right = regions["regions"]
    assert (regions["count"], left["end_key"], len(right["peers"])) == (2, memcomparable(b"m").hex().upper(), 3)
    found = [get(nodes, path)["id"] for path in ("region/key/z", "region/key/%6e", "region/key/61?format=hex", f"region/id/{left['id']}")]
    assert found == [right["id"], right["id"], left["id"], left["id"]]
    assert get(nodes, "config")["replication"]["max-replicas"] == 3 and get(nodes, "version")["version"].startswith("v")
    wait_until(lambda: get(nodes, "min-resolved-ts")["min_resolved_ts"] > 0, "a safe timestamp")

    assert [get(nodes, path)[0] for path in ("region/id/999", "region/id/x", "region/key/%6", "store/5")] == [404, 400, 400, 404]
    for status, text in (get(nodes, "schedulers"), get(nodes, "config", "POST")):
        assert status in (404, 405) and "quorate range" in text


@pytest.mark.parametrize("words", [("put", "key", "value"), ("get", "key"), ("lease", "grant", "5"), ("alarm", "list")])
def test_the_rest_of_etcds_api_names_its_flag(nodes, words):
    assert "--tikv-serve-etcd-api" in etcdctl(*words, endpoint=nodes.tikv_addresses[0], check=False).stderr


def test_with_the_flag_the_ports_have_etcds_keys_and_users(tmp_path):
    with RangeCluster(tmp_path / "cluster", 1, ["--tikv-serve-etcd-api"], RawAndTxnNode) as cluster:
        node = cluster.start().nodes[0]
        raw, txn = cluster.addresses_of("raw")[0], cluster.addresses_of("txn")[0]
        lease = etcdctl("lease", "grant", 600, endpoint=txn).stdout.split()[1]
        etcdctl("put", "key", "value", f"--lease={lease}", endpoint=txn)
        assert etcdctl("get", "key", endpoint=raw).stdout == etcdctl("get", "key", endpoint=node.endpoint).stdout == "key\nvalue\n"

        wait_until(lambda: node.cluster_version() >= 1, "the cluster has a version")
        for words in (("user", "add", "root:secret"), ("user", "grant-role", "root", "root"), ("auth", "enable")):
            etcdctl(*words, endpoint=txn)
        assert "user name is empty" in etcdctl("get", "key", endpoint=txn, check=False).stderr
        assert etcdctl("--user=root:secret", "get", "key", endpoint=txn).stdout == "key\nvalue\n"
        now = TxnClient(cluster).timestamp()
        etcdctl("put", SAFE_POINT_KEY, now, endpoint=txn)
        assert etcdctl("get", SAFE_POINT_KEY, "--print-value-only", endpoint=txn).stdout == f"{now}\n"
        assert txn in etcdctl("member", "list", endpoint=txn).stdout

        with grpc.insecure_channel(txn) as channel:  # streams of both APIs end with the node
            requests = queue.SimpleQueue()
            streams = [channel.stream_stream(path)(iter(requests.get, None)) for path in ("/etcdserverpb.Watch/Watch", "/pdpb.PD/QueryRegion")]
            too_large = encode([(1, bytes(3 << 20))])
            assert channel.unary_unary("/etcdserverpb.KV/Range").future(too_large, timeout=CALL_SECONDS).code() == grpc.StatusCode.RESOURCE_EXHAUSTED
            assert channel.stream_stream("/etcdserverpb.Watch/Watch")(iter([too_large]), timeout=CALL_SECONDS).code() == grpc.StatusCode.RESOURCE_EXHAUSTED
            assert node.stop() == 0
            assert {stream.code() for stream in streams} == {grpc.StatusCode.UNAVAILABLE}
            for _ in streams:
                requests.put(None)
