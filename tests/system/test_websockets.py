"""WebSockets of the JSON gateway, with websocket-client."""

import base64
import contextlib
import json
import urllib.request

import pytest
import websocket

from etcd_client import Client
from processes import CALL_SECONDS, Cluster

FOR_EVERY_PROTOCOL = False

FLAGS = ["--host-whitelist=127.0.0.1", "--cors=https://ui.example", "--bcrypt-cost=4"]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("websockets"), size=1, extra_flags=FLAGS) as cluster:
        yield cluster.start().nodes[0]


def encoded(data):
    return base64.b64encode(data).decode()


def connect(node, path, **options):
    return contextlib.closing(
        websocket.create_connection(f"ws://{node.endpoint}{path}", timeout=CALL_SECONDS, http_no_proxy=["*"], **options))


def ask(socket, request):
    socket.send(json.dumps(request))
    return json.loads(socket.recv())


def post(node, path, request):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{node.endpoint}{path}", json.dumps(request).encode(), timeout=CALL_SECONDS) as answer:
        return json.load(answer)


def test_watches_are_added_and_cancelled_on_one_socket(node):
    """As Vitastor does it. It cannot join frames, and it asks for the progress to see that the socket is alive."""
    with connect(node, "/v3/watch") as socket, contextlib.closing(Client(node.endpoint)) as client:
        for number, key in ((1, b"a"), (2, b"b")):
            assert ask(socket, {"create_request": {"key": encoded(key), "watch_id": number}})["result"]["created"]
        assert ask(socket, {"cancel_request": {"watch_id": 1}})["result"]["canceled"]
        client.put(b"a", b"not watched")
        revision = client.put(b"b", b"x" * 200_000).header.revision
        frame = socket.recv_frame()
        assert frame.fin and frame.opcode == websocket.ABNF.OPCODE_TEXT
        assert json.loads(frame.data)["result"]["events"][0]["kv"]["value"] == encoded(b"x" * 200_000)
        assert ask(socket, {"progress_request": {}})["result"]["header"]["revision"] == str(revision)
        assert ask(socket, "no request")["error"]["code"] == 3
        assert socket.recv_frame().opcode == websocket.ABNF.OPCODE_CLOSE


def test_many_renewals_at_once(node):
    lease = post(node, "/v3/lease/grant", {"TTL": 600})["ID"]
    with connect(node, "/v3/lease/keepalive") as socket:
        for _ in range(300):
            socket.send(json.dumps({"ID": lease}))
        assert all(json.loads(socket.recv())["result"]["ID"] == lease for _ in range(300))


def test_a_unary_call_has_one_answer_also_a_large_one(node):
    for number in range(3):
        with connect(node, "/v3/kv/put") as socket:
            assert "header" in ask(socket, {"key": encoded(b"large%d" % number), "value": encoded(b"x" * 400_000)})
            assert socket.recv_frame().opcode == websocket.ABNF.OPCODE_CLOSE
    with connect(node, "/v3/kv/range", skip_utf8_validation=True) as socket:
        assert len(ask(socket, {"key": encoded(b"large"), "range_end": encoded(b"largf")})["kvs"]) == 3


def test_only_allowed_pages_may_open_a_socket(node):
    for options in ({"origin": "https://ui.example"}, {"suppress_origin": True}):
        with connect(node, "/v3/maintenance/status", **options) as socket:
            assert "version" in ask(socket, {})
    for options, status in (({"origin": "https://evil.example"}, 403), ({"origin": "null"}, 403),
                            ({"origin": "http://127.0.0.1:1"}, 403),
                            ({"origin": "http://evil.example", "host": "evil.example"}, 421)):
        with pytest.raises(websocket.WebSocketBadStatusException) as refusal:
            connect(node, "/v3/watch", **options)
        assert refusal.value.status_code == status


def test_a_socket_has_the_rights_of_its_token(tmp_path):
    with Cluster(tmp_path, size=1, extra_flags=FLAGS) as cluster:
        node = cluster.start().nodes[0]
        for name in ("root", "guest"):
            post(node, "/v3/auth/user/add", {"name": name, "password": "secret"})
        post(node, "/v3/auth/user/grant", {"user": "root", "role": "root"})
        post(node, "/v3/auth/enable", {})
        root, guest = (post(node, "/v3/auth/authenticate", {"name": name, "password": "secret"})["token"]
                       for name in ("root", "guest"))

        def answer(path, request, **options):
            with connect(node, path, **options) as socket:
                socket.send(json.dumps(request))
                return socket.recv()

        watch = {"create_request": {"key": encoded(b"k")}}
        for options in ({"subprotocols": ["Bearer", root]}, {"cookie": f"a=b; token={root}"},
                        {"header": [f"Authorization: {root}"]}):
            assert json.loads(answer("/v3/watch", watch, **options))["result"].keys() == {"header", "created"}
        assert "user name is empty" in answer("/v3/watch", watch)
        assert "user name is empty" in answer("/v3/maintenance/snapshot", {})
        assert "permission denied" in answer("/v3/watch", watch, subprotocols=["Bearer", guest])
        assert "invalid auth token" in answer("/v3/kv/range", {"key": encoded(b"k")}, cookie="token=wrong")
