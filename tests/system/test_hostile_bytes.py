"""Sends random and mutated bytes to the ports of live nodes: no crash, bounded memory, no harm to other clients.

With QUORATE_BINARY=build/asan/quorate (`./dev verify asan`) there must also be no invalid memory access and no leak.
The nodes end by SIGTERM, so that the sanitizers report. The test checks their exit code and output.
"""

import random
import socket
import struct

import pytest

from etcd_client import Client
from ranges import RangeCluster, RawAndTxnNode
from wide_requests import tree_with_admin_servers

FOR_EVERY_PROTOCOL = False

STREAMS = 10_000
MAX_GROWTH_BYTES = 128 << 20
SANITIZER_MARKS = ("Sanitizer", "runtime error:")

HTTP2_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
SETTINGS = b"\0\0\0\4\0\0\0\0\0"
HTTP1 = b"GET /health HTTP/1.1\r\nHost: x\r\n\r\n"
JSON = b'{"compare":[{"key":"YQ==","version":"1"}],"success":[{"request_range":{"key":"YQ=="}}]}'
GATEWAY = b"POST /v3/kv/txn HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n" % len(JSON) + JSON
PEER = b"QRPEER\0\1" + bytes(64)
WEBSOCKET = (b"GET /v3/watch HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
             b"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n" b'\x81\xa1\0\0\0\0{"create_request":{"key":"YQ=="}}')
# A ConnectRequest, a getData of / with a watch, and a ping.
ZOOKEEPER = (struct.pack(">iiqiqi16s?", 45, 0, 0, 4000, 0, 16, b"", False) + struct.pack(">iiii1s?", 14, 1, 4, 1, b"/", True) +
             struct.pack(">iii", 8, -2, 11))


def call(path, message):
    """A connection with one call of gRPC. Its headers are literals without indexing."""
    headers = b"".join(b"\x00" + bytes([len(name)]) + name + bytes([len(value)]) + value for name, value in [
        (b":method", b"POST"), (b":scheme", b"http"), (b":path", path), (b":authority", b"x"), (b"content-type", b"application/grpc"),
        (b"te", b"trailers")])
    data = b"\0" + len(message).to_bytes(4, "big") + message
    return (HTTP2_PREFACE + SETTINGS + len(headers).to_bytes(3, "big") + b"\1\4\0\0\0\1" + headers +
            len(data).to_bytes(3, "big") + b"\0\1\0\0\0\1" + data)


ETCD = [call(b"/etcdserverpb.KV/Put", b"\x0a\x01k\x12\x03abc"), call(b"/etcdserverpb.Watch/Watch", b"\x0a\x03\x0a\x01k"), HTTP1, GATEWAY, WEBSOCKET]
TIKV = [call(b"/pdpb.PD/GetRegion", b"\x12\x01k"), call(b"/pdpb.PD/Tso", b"\x10\x01"),
        call(b"/tikvpb.Tikv/BatchCommands", b"\x0a\x05\x6a\x03\x12\x01k\x10\x01")]


@pytest.fixture
def served(tmp_path):
    """A cluster with all services, and its ports with what clients send there."""
    with RangeCluster(tmp_path / "cluster", node_type=RawAndTxnNode) as cluster:
        tree = tree_with_admin_servers(cluster)
        cluster.start()
        yield cluster, [(port, inputs) for node, tree_port, admin_port in zip(cluster.nodes, tree.ports, tree.admin_ports) for port, inputs in [
            (node.client_port, ETCD), (node.peer_port, [PEER]), (tree_port, [ZOOKEEPER, b"mntr"]),
            (admin_port, [HTTP1.replace(b"health", b"commands/mntr")]), *((port, TIKV) for port in node.tikv_ports.values())]]


def mutate(rng, seed_bytes):
    data = bytearray(seed_bytes)
    for _ in range(rng.randint(1, 8)):
        choice = rng.randrange(4)
        if choice == 0 and data:
            data[rng.randrange(len(data))] = rng.randrange(256)
        elif choice == 1:
            at = rng.randint(0, len(data))
            data[at:at] = rng.randbytes(rng.randint(1, 16))
        elif choice == 2 and data:
            del data[rng.randrange(len(data)):]
        else:
            data += data[:rng.randint(0, len(data))]
    return bytes(data)


def send(port, data):
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=2) as s:
            s.settimeout(0.002)
            s.sendall(data)
            try:
                s.recv(4096)
            except OSError:
                pass
    except OSError:
        pass


def test_ten_thousand_hostile_streams(served):
    cluster, ports = served
    rng = random.Random(2026)
    client = Client(cluster.nodes[0].endpoint)
    client.put(b"steady", b"0")
    before = [node.resident_bytes() for node in cluster.nodes]
    for number in range(STREAMS):
        port, inputs = rng.choice(ports)
        valid = rng.choice(inputs if rng.random() < 0.8 else [*ETCD, ZOOKEEPER, PEER])
        send(port, rng.choice([valid, mutate(rng, valid), mutate(rng, valid), rng.randbytes(rng.randint(1, 512))]))
        if number % 500 == 0:
            client.put(b"steady", b"%d" % number)  # it fails if the cluster does not serve
    for node, was in zip(cluster.nodes, before):
        assert node.alive, f"{node.name} died: {node.log()[-2000:]}"
        assert node.resident_bytes() - was < MAX_GROWTH_BYTES, f"{node.name} grew"
    assert client.range(b"steady").kvs[0].value == b"%d" % (STREAMS - 500)
    client.close()
    for node in cluster.nodes:
        code = node.stop()
        findings = [line for line in node.log().splitlines() if any(mark in line for mark in SANITIZER_MARKS)]
        assert code == 0 and not findings, f"{node.name} ended with {code}: {findings}; log: {node.log()[-6000:]}"
