"""A stranger who floods a port without credentials harms no other client. every_route.py floods all routes, outside the gate."""

import contextlib
import socket
import threading

import pytest

from etcd_client import Client, pb
from every_route import MEMORY_LIMIT, NodeWithEveryPort, all_routes, enable_authentication, flood, log_in, serve_modest_client
from floods import http1_requests, http2_requests, stranger
from processes import wait_until
from ranges import RangeCluster
from zookeeper_wire import Link, text

FOR_EVERY_PROTOCOL = False


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with RangeCluster(tmp_path_factory.mktemp("floods") / "cluster", 1, node_type=NodeWithEveryPort) as cluster:
        enable_authentication(cluster.start().nodes[0])
        yield cluster.nodes[0]


@pytest.mark.parametrize("requests", [http1_requests("GET", "/metrics", count=200), http2_requests("GET", "/metrics", [], b"", True, 200, 0)],
                         ids=["HTTP/1.1", "HTTP/2"])
def test_unread_metrics_take_little_memory(node, requests):
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(stranger(node.ports["--listen-metrics-urls"])) for _ in range(40)]
        for link in links:
            link.sendall(requests)
        for link in links:
            link.recv(1)
        serve_modest_client(node)
        assert node.peak_resident_bytes() < MEMORY_LIMIT / 2
    wait_until(lambda: "\nquorate_client_queued_requests 0\n" in node.get("/metrics")[1], "the end of the backlog")


def test_concurrent_probes_all_pass(node):
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(stranger(node.ports["--listen-metrics-urls"])) for _ in range(200)]
        node.pause()  # so that it reads them together
        for link in links:
            link.sendall(http1_requests("GET", "/readyz"))
        node.resume()
        assert {link.recv(12, socket.MSG_WAITALL) for link in links} == {b"HTTP/1.1 200"}


def test_root_logs_in_beside_a_flood_of_guesses(node):
    guesser, stop = Client(node.endpoint), threading.Event()
    authenticate = guesser.channel.unary_unary("/etcdserverpb.Auth/Authenticate", pb.AuthenticateRequest.SerializeToString)
    calls, refused = {}, threading.Event()

    def guess(number):
        if not stop.is_set():
            calls[number] = authenticate.future(pb.AuthenticateRequest(name="nobody", password=str(number)))
            calls[number].add_done_callback(lambda _: (refused.set(), guess(number)))

    try:
        for number in range(100):
            guess(number)
        assert refused.wait(60)
        client = Client(node.endpoint)
        assert all(log_in(client) for _ in range(3))
    finally:
        stop.set()
        guesser.close()


def test_calls_that_never_send_a_request_leave_room_for_watches(node):
    headers = [("content-type", "application/grpc"), *[("padding", "p" * 120)] * 100]
    calls = http2_requests("POST", "/etcdserverpb.KV/Range", headers, b"", False, 2500, 0)
    with contextlib.ExitStack() as stack:
        for _ in range(8):
            stack.enter_context(stranger(node.client_port)).sendall(calls)
        wait_until(lambda: node.metric("quorate_client_memory_bytes") > node.metric("quorate_client_memory_limit_bytes") / 2, "the flood")
        watcher = Link(node.ports["--zookeeper-listen"], 40_000)
        assert watcher.ask(4, text("/") + b"\1", "bs")[2] == 0
        watcher.close()
        serve_modest_client(node)


def test_a_modest_client_is_served_while_every_listener_is_flooded(node):
    one_of_each = {route.flag: route for route in all_routes() if not route.is_costly}
    flood(node, one_of_each.values(), connections=1)
