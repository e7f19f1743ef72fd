"""Requests that web pages send through a visitor's browser: --host-whitelist and --cors on a real node."""

import base64
import contextlib
import http.client
import json
import ssl

import grpc
import pytest

from etcd_client import Client
from processes import CALL_SECONDS, Cluster, free_ports

FOR_EVERY_PROTOCOL = False

FLAGS = ["--host-whitelist=localhost,127.0.0.1,db.example", "--cors=https://ui.example"]
ORIGIN = "Access-Control-Allow-Origin"


def ask(port, host, method="GET", path="/version", body=None, origin=None, context=None):
    connection = (http.client.HTTPSConnection("127.0.0.1", port, timeout=CALL_SECONDS, context=context) if context
                  else http.client.HTTPConnection("127.0.0.1", port, timeout=CALL_SECONDS))
    connection.request(method, path, body, {"Host": host, **({"Origin": origin} if origin else {})})
    answer = connection.getresponse()
    text = answer.read().decode()
    connection.close()
    return answer, text


def test_pages_of_other_hosts_are_refused(tmp_path):
    metrics_port = free_ports(1)[0]
    with Cluster(tmp_path / "c", size=1, tls_flags=["--auto-tls", "--peer-auto-tls"],
                 extra_flags=[*FLAGS, f"--listen-metrics-urls=http://127.0.0.1:{metrics_port}"]) as cluster:
        node = cluster.start().nodes[0]
        port = node.client_port
        for host in (f"localhost:{port}", "db.example", "db.example:80"):
            assert ask(port, host)[0].status == 200, host

        answer, text = ask(port, f"evil.example:{port}", origin="https://ui.example")
        assert (answer.status, answer.reason) == (421, "Misdirected Request")
        assert "the Host header was unrecognized" in text and '--host-whitelist "evil.example"' in text
        assert answer.headers[ORIGIN] is None
        # Neither may a page write, also not after it has asked whether it may.
        write = json.dumps({"key": base64.b64encode(b"k").decode()})
        assert ask(port, "evil.example", "POST", "/v3/kv/put", write)[0].status == 421
        assert ask(port, "evil.example", "OPTIONS", "/v3/kv/put", origin="https://ui.example")[0].status == 421
        assert "rejecting HTTP request to prevent DNS rebinding attacks" in node.log()

        # A page of an allowed origin may use the gateway.
        answer, _ = ask(port, "localhost", "OPTIONS", "/v3/kv/put", origin="https://ui.example")
        assert answer.status == 200 and "POST" in answer.headers["Access-Control-Allow-Methods"]
        answer, text = ask(port, "localhost", "POST", "/v3/kv/put", write, origin="https://ui.example")
        assert answer.status == 200 and answer.headers[ORIGIN] == "https://ui.example" and "revision" in text
        assert ask(port, "localhost", origin="https://evil.example")[0].headers[ORIGIN] is None

        # With TLS the browser has checked the host's name.
        assert ask(port, "evil.example", context=ssl._create_unverified_context())[0].status == 200
        # Prometheus asks the metrics URL by address.
        assert ask(metrics_port, "10.1.2.3", path="/metrics")[0].status == 200


def test_metrics_urls_serve_nothing_else(tmp_path):
    """They are often without TLS, where clients need a certificate."""
    metrics_port = free_ports(1)[0]
    with Cluster(tmp_path / "c", size=1,
                 extra_flags=[f"--listen-metrics-urls=http://127.0.0.1:{metrics_port}"]) as cluster:
        cluster.start()
        assert ask(metrics_port, "localhost", path="/health")[0].status == 200
        for path in ("/debug/vars", "/debug/%76ars"):
            assert ask(metrics_port, "localhost", path=path)[0].status == 404, "it has the command line"
        assert ask(metrics_port, "localhost", "POST", "/v3/kv/range", "{}")[0].status == 404
        client = Client(f"127.0.0.1:{metrics_port}")
        with contextlib.closing(client), pytest.raises(grpc.RpcError, match="unknown service"):
            client.range(b"k")
