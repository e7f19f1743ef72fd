"""Watchers of every kind receive a revision that is larger than the memory of all clients."""

import base64
import http.client
import json
from concurrent.futures import ThreadPoolExecutor

from etcd_client import Client, pb
from large_work import put_many
from processes import Cluster

FOR_EVERY_PROTOCOL = False

KEYS = [b"k%04d" % i for i in range(2000)]
VALUE = b"v" * 10_000


def watch_grpc(node, **fields):
    """Yields the key and previous value of each event, in one list for each response. Fragments are joined."""
    client = Client(node.endpoint)
    create = pb.WatchCreateRequest(key=b"k", range_end=b"l", prev_kv=True, **fields)
    events = []
    for response in client.watch(iter([pb.WatchRequest(create_request=create)])):
        assert response.ByteSize() < 2 << 20 if create.fragment else not response.fragment
        events += [(event.kv.key, event.prev_kv.value) for event in response.events]
        if not response.fragment:
            yield events
            events = []


def watch_json(node):
    connection = http.client.HTTPConnection("127.0.0.1", node.client_port, timeout=120)
    connection.request("POST", "/v3/watch", json.dumps({"create_request": {"key": "aw==", "range_end": "bA==", "prev_kv": True}}))
    for line in connection.getresponse():
        yield [(base64.b64decode(event["kv"]["key"]), base64.b64decode(event.get("prev_kv", {}).get("value", "")))
               for event in json.loads(line)["result"].get("events", [])]


def is_complete(watch):
    return next(watch) == [(key, VALUE) for key in KEYS] and next(watch) == [(b"k", b"")]


def test_a_deletion_with_previous_values(tmp_path):
    with ThreadPoolExecutor(3) as pool, Cluster(tmp_path / "cluster", 1, [f"--max-client-memory-bytes={16 << 20}"]) as cluster:
        node = cluster.start().nodes[0]
        client = Client(node.endpoint)
        put_many(client, KEYS, VALUE)
        watches = [watch_grpc(node), watch_grpc(node, fragment=True), watch_json(node)]
        assert [next(watch) for watch in watches] == [[]] * 3
        results = pool.map(is_complete, watches, timeout=120)
        revision = client.delete(b"k", range_end=b"l").header.revision
        client.put(b"k", b"")
        assert list(results) == [True] * 3

        node.stop()
        cluster.start()
        from_disk = watch_grpc(node, start_revision=revision)
        assert next(from_disk) == [] and pool.submit(is_complete, from_disk).result(120)
