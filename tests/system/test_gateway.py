"""The JSON gateway on three nodes, and clients that use it badly. tests/compat/test_gateway_answers.py compares its answers with etcd's."""

import base64
import http.client
import json

from etcd_client import Client
from processes import CALL_SECONDS, Cluster

FOR_EVERY_PROTOCOL = False

MAX_GROWTH_BYTES = 256 << 20  # the events that nobody reads are 2 GB
OPEN_WATCHES = 200


def post(endpoint, path, body, timeout=CALL_SECONDS):
    connection = http.client.HTTPConnection(endpoint, timeout=timeout)
    connection.request("POST", path, body)
    return connection, connection.getresponse()


def text_of(endpoint, path, body):
    connection, answer = post(endpoint, path, body)
    text = answer.read().decode()
    connection.close()
    return answer.status, text


def encoded(data):
    return base64.b64encode(data).decode()


def test_a_watch_streams_events_of_the_whole_cluster(cluster):
    connection, answer = post(cluster.nodes[0].endpoint, "/v3/watch", json.dumps({"create_request": {"key": encoded(b"k")}}))
    assert json.loads(answer.readline())["result"]["created"]
    for number in range(3):
        value = encoded(b"%d" % number)
        status, _ = text_of(cluster.nodes[number].endpoint, "/v3/kv/put", json.dumps({"key": encoded(b"k"), "value": value}))
        assert status == 200
        assert json.loads(answer.readline())["result"]["events"][0]["kv"]["value"] == value
    connection.close()


def test_requests_in_unusual_forms(cluster):
    endpoint = cluster.nodes[0].endpoint
    value = bytes(range(200))
    body = json.dumps({"success": [{"requestPut": {"key": encoded(b"odd"), "value": base64.encodebytes(value).decode()}}]})
    assert text_of(endpoint, "/v3/kv/txn", body)[0] == 200
    for target in ("http://etcd.example/v3/kv/range", "//v3/kv/range", "/v3beta//kv/range?a=//"):
        status, text = text_of(endpoint, target, json.dumps({"key": encoded(b"odd") + "\r\n"}))
        assert status == 200 and json.loads(text)["kvs"][0]["value"] == encoded(value), target
    assert text_of(endpoint, "/v3/auth/role/add", json.dumps({"name": "two\nlines"}))[0] == 200
    assert json.loads(text_of(endpoint, "/v3/auth/role/list", "{}")[1])["roles"] == ["two\nlines"], "a text keeps its breaks"


def test_a_large_range_is_streamed(cluster):
    client = Client(cluster.nodes[0].endpoint)
    for number in range(30):
        client.put(b"large%02d" % number, b"x" * 400_000)
    client.close()
    status, text = text_of(cluster.nodes[0].endpoint, "/v3/kv/range",
                           json.dumps({"key": encoded(b"large"), "range_end": encoded(b"largf")}))
    answer = json.loads(text)
    assert status == 200
    assert answer["count"] == "30"
    assert [base64.b64decode(pair["key"]) for pair in answer["kvs"]] == [b"large%02d" % number for number in range(30)]
    assert all(len(pair["value"]) > 500_000 for pair in answer["kvs"])


def test_bad_clients_cost_others_little(cluster):
    node = cluster.nodes[0]
    client = Client(node.endpoint)
    before = node.resident_bytes()
    # A parser with quadratic cost would not respond to these at all.
    for body in ("[" * 3_000_000, '{"compare":[' + "{}," * 900_000 + "{}]}", '{"key":"' + "A" * 3_000_000 + '"}',
                 '{"a":' * 50_000):
        assert text_of(node.endpoint, "/v3/kv/put", body)[0] == 400
    watches = []
    for _ in range(OPEN_WATCHES):  # none of them reads
        watches.append(post(node.endpoint, "/v3/watch", json.dumps({"create_request": {"key": encoded(b"w")}})))
    for number in range(40):
        client.put(b"w", b"%d" % number + b"x" * 200_000)  # it would fail if it waited for the watchers
    assert node.resident_bytes() - before < MAX_GROWTH_BYTES
    for connection, _ in watches:
        connection.close()
    client.close()


def test_the_gateway_can_be_turned_off(tmp_path):
    with Cluster(tmp_path, size=1, extra_flags=["--enable-grpc-gateway=false"]) as cluster:
        endpoint = cluster.start().nodes[0].endpoint
        assert text_of(endpoint, "/v3/kv/range", "{}") == (404, "404 page not found\n")
        assert "file_descriptor_limit" in json.loads(cluster.nodes[0].get("/debug/vars")[1])
