"""Floods every listener and route of a leader from one address: pipelined, unread and slow.

The listeners come from the reference of the flags, and the routes from the tables in the sources. Each route gets empty requests without
credentials. If flood_requests.py has costly requests for it, it gets these too. The members must stay within their memory limit and keep
their leader, and a modest client from another address must be served on every API.
"""

import argparse
import base64
import collections
import functools
import itertools
import pathlib
import re
import struct
import sys
import tempfile
import time
import urllib.request

import grpc
from google.protobuf.json_format import MessageToJson

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "harness"))

import flood_requests  # noqa: E402
from etcd_client import Client, pb  # noqa: E402
from floods import FixedSender, Http2Sender, framed, http1_requests, raw_flood  # noqa: E402
from processes import ROOT, Cluster, free_ports  # noqa: E402
from ranges import RangeCluster, RawAndTxnNode  # noqa: E402
from raw_client import RawClient, TxnClient, decode  # noqa: E402
from zookeeper_wire import XIDS, Link, data, text  # noqa: E402

MEMORY_LIMIT = 512 << 20
MANNERS = ("pipelined", "unread", "slow")
REQUESTS = 200  # on each connection. A stream, and a connection to ZooKeeper, get ten times as many
STREAMS = 10  # on each connection
MAX_PIPELINE_BYTES = 16 << 20
GRPC_HEADER = [("content-type", "application/grpc")]
PAGE_HEADER = [("x-quorate-page", "1")]
WEBSOCKET_HEADERS = [("upgrade", "websocket"), ("connection", "upgrade"), ("sec-websocket-version", "13"),
                     ("sec-websocket-key", base64.b64encode(bytes(16)).decode())]

#: `aim(leader)` gives a port, and a maker of senders for each way to reach the route. A costly route first checks that its request is valid.
Route = collections.namedtuple("Route", "flag name aim is_costly", defaults=[False])


def found_in(path, pattern):
    names = sorted(set(re.findall(pattern, (ROOT / path).read_text())))
    assert names, f"{path} has no table that matches {pattern}"
    return names


def in_turn(items, count):
    return list(itertools.islice(itertools.cycle(items), count))


def pipeline(requests, count):
    requests = in_turn(requests, count)
    return b"".join(request for request, end in zip(requests, itertools.accumulate(map(len, requests))) if end <= MAX_PIPELINE_BYTES)


# ---- the ways to send requests

def fixed(content):
    return functools.partial(FixedSender, content)


def calls(path, messages, headers=()):
    return functools.partial(Http2Sender, "POST", path, [*GRPC_HEADER, *headers], in_turn(map(framed, messages), REQUESTS), True)


def streams(path, messages, headers=()):
    return functools.partial(Http2Sender, "POST", path, [*GRPC_HEADER, *headers], [pipeline(map(framed, messages), 10 * REQUESTS)] * STREAMS, False)


def http1_and_http2(method, path, headers, bodies):
    return [fixed(pipeline((http1_requests(method, path, headers, body) for body in bodies), REQUESTS)),
            functools.partial(Http2Sender, method, path, headers, in_turn(bodies, REQUESTS), True)]


def websocket(path, messages, headers=()):
    def masked(message):
        size = len(message)
        length = bytes([128 + size]) if size < 126 else struct.pack(">BH", 254, size) if size < 1 << 16 else struct.pack(">BQ", 255, size)
        return b"\x81" + length + bytes(4) + message

    return fixed(http1_requests("GET", path, [*WEBSOCKET_HEADERS, *headers]) + pipeline(map(masked, messages), 10 * REQUESTS))


def zookeeper_session(opcode, bodies):
    connect = data(struct.pack(">iqiq", 0, 0, 10_000, 0) + data(bytes(16)))
    return fixed(connect + pipeline((data(struct.pack(">ii", XIDS.get(opcode, 1), opcode) + body) for body in bodies), 10 * REQUESTS))


# ---- costly requests. An invalid one would be refused cheaply, so each is tried once before its flood

def first_response(port, path, message, headers=()):
    """Raises the call's error. A method that waits has none to give."""
    waits = path in flood_requests.WAITING
    with grpc.insecure_channel(f"127.0.0.1:{port}", [("grpc.max_receive_message_length", -1)]) as channel:
        try:
            return next(channel.stream_stream(path)(iter([message]), timeout=0.5 if waits else 60, metadata=headers))
        except grpc.RpcError as error:
            if waits and error.code() == grpc.StatusCode.DEADLINE_EXCEEDED:
                return b""
            raise


def costly_grpc(path, messages, headers=()):
    return (streams if path in flood_requests.STREAMS else calls)(path, messages, headers)


def token_of_flood(node):
    client = Client(node.endpoint)
    token = log_in(client, flood_requests.USER, flood_requests.PASSWORD)
    client.close()
    return token


def aim_at_etcd(method, node):
    headers = [("token", token_of_flood(node))]
    messages = [request.SerializeToString() for request in flood_requests.etcd_requests()[method]]
    first_response(node.client_port, method, messages[0], headers)
    return node.client_port, [costly_grpc(method, messages, headers)]


def aim_at_gateway(path, method, node):
    headers = [("authorization", token_of_flood(node))]
    bodies = [MessageToJson(request, preserving_proto_field_name=True, indent=None).encode() for request in flood_requests.etcd_requests()[method]]
    if method not in flood_requests.WAITING:
        urllib.request.urlopen(urllib.request.Request(f"http://{node.endpoint}{path}", bodies[0], dict(headers)), timeout=60).close()
    posted = [pipeline(bodies, 10 * REQUESTS)] if method in flood_requests.STREAMS else bodies
    return node.client_port, [*http1_and_http2("POST", path, headers, posted), websocket(path, bodies, headers)]


def aim_at_tikv(flag, method, node):
    """At the leader of the range, which need not be `node`."""
    is_raw = flag == "--tikv-raw-listen"
    client = (RawClient if is_raw else TxnClient)(node.cluster)
    address, context, _ = client.locate(flood_requests.LARGE_KEY)
    messages = (flood_requests.raw_requests(context) if is_raw else flood_requests.txn_requests(context, client.timestamp()))[method]
    port = int(address.rpartition(":")[2])
    response = decode(first_response(port, method, messages[0]))
    is_command = method.startswith("/tikvpb.") and method not in flood_requests.STREAMS
    assert not (is_command and response[1]), f"a region error: {response[1]}"
    return port, [costly_grpc(method, messages)]


def aim_at_zookeeper(opcode, name, node):
    port, bodies = node.ports["--zookeeper-listen"], flood_requests.zookeeper_requests()[name]
    link = Link(port, 40_000)
    error = link.ask(opcode, bodies[0], "")[2]
    assert error in (0, -101, -110), f"error {error}; only NoNode and NodeExists are expected"
    link.close()
    return port, [zookeeper_session(opcode, bodies)]


# ---- the routes

def empty_route(flag, name, senders):
    """`senders` is called only for a flood."""
    return Route(flag, name, lambda node: (node.ports[flag], senders()))


def grpc_routes(flag, paths):
    return [empty_route(flag, path, lambda path=path: [calls(path, [b""]), streams(path, [b""])]) for path in paths]


def http_routes(flag, paths, method="GET", headers=(), body=b""):
    return [empty_route(flag, path, functools.partial(http1_and_http2, method, path, headers, [body])) for path in paths]


def costly_routes(flag, names, requests, aim):
    assert set(requests) <= set(names), f"flood_requests.py has requests without a route: {set(requests) - set(names)}"
    return [Route(flag, name, functools.partial(aim, name), True) for name in requests]


def monitoring_routes(flag):
    return http_routes(flag, found_in("src/etcd/http/http_endpoints.cc", r'path == "(/[^"]+)"'))


def client_routes(flag):
    methods = found_in("src/etcd/api/server/method_table.cc", r'\{"(/[^"]+)"')
    methods += found_in("src/service/operator_call.h", r'Method = "(/[^"]+)"')
    gateway = dict(found_in("src/etcd/gateway/routes.cc", r'\{"(/v3/[^"]+)", "([^"]+)"'))
    web_api = found_in("apps/quorate/ui/api_handler.cc", r'api_request.name == "(\w+)"')
    web_files = [f"/ui/{path.name}" for path in (ROOT / "src/server/ui/page").iterdir()]
    costly = flood_requests.etcd_requests()
    return [
        *grpc_routes(flag, methods), *monitoring_routes(flag), *http_routes(flag, gateway, "POST", body=b"{}"),
        *(empty_route(flag, f"WebSocket {path}", lambda path=path: [websocket(path, [b"{}"])]) for path in gateway),
        *http_routes(flag, [f"/ui/data/{name}" for name in web_api if name != "login"] + sorted(web_files), headers=PAGE_HEADER),
        *http_routes(flag, ["/ui/data/login"], "POST", PAGE_HEADER, b"name=nobody&password=guess"),
        *http_routes(flag, ["/ui/data/logout"], "POST", PAGE_HEADER, b""),
        *costly_routes(flag, methods, costly, aim_at_etcd),
        *(Route(flag, path, functools.partial(aim_at_gateway, path, method), True) for path, method in gateway.items() if method in costly)]


def tikv_routes(flag):
    methods = [f"/tikvpb.Tikv/{name}" for name in found_in("src/ranges/tikv/command.h", r'\{\w+Command::\w+, "(\w+)"')]
    methods += found_in("src/ranges/tikv/api.cc", r'\{"(/[^"]+)"')
    pages = [name if name[0] == "/" else f"/pd/api/v1/{name}" for name in found_in("src/ranges/tikv/http_api.cc", r'path == "([^"]+)"')]
    costly = flood_requests.raw_requests(b"") if flag == "--tikv-raw-listen" else flood_requests.txn_requests(b"", 0)
    return grpc_routes(flag, methods) + http_routes(flag, pages) + costly_routes(flag, methods, costly, functools.partial(aim_at_tikv, flag))


def admin_routes(flag):
    return http_routes(flag, [f"/commands/{name}" for name in found_in("src/zookeeper/api/admin/commands.cc", r'(?m)^    \{"(\w+)", "')])


def zookeeper_routes(flag):
    table, = found_in("src/zookeeper/tree/protocol.h", r"enum class Operation [^}]+")
    opcodes = {name: int(number) for name, number in re.findall(r"(?m)^  (\w+) = (-?\d+),", table)}
    words = found_in("src/zookeeper/api/four_letter_words.cc", r'(?m)^    \{"(\w{4})",')
    return [*(empty_route(flag, name, lambda opcode=opcode: [zookeeper_session(opcode, [b""])]) for name, opcode in opcodes.items()),
            *(empty_route(flag, word, lambda word=word: [fixed(word.encode())]) for word in words),
            *costly_routes(flag, opcodes, flood_requests.zookeeper_requests(), lambda name, node: aim_at_zookeeper(opcodes[name], name, node))]


#: The routes of each flag that opens a port. None: it is not flooded.
LISTENERS = {
    "--listen-client-urls": client_routes,
    "--listen-client-http-urls": monitoring_routes,  # these two have the handlers of the client URLs
    "--listen-standby-urls": monitoring_routes,
    "--listen-metrics-urls": monitoring_routes,
    "--tikv-raw-listen": tikv_routes,
    "--tikv-txn-listen": tikv_routes,
    "--zookeeper-admin-listen": admin_routes,
    "--zookeeper-listen": zookeeper_routes,
    "--zookeeper-secure-listen": None,  # the same listener as --zookeeper-listen
    "--listen-peer-urls": None,  # not for clients
}


def all_routes():
    flags = found_in("docs/reference/flags.md", r"(?m)^\| `(--listen-[\w-]+|--[\w-]+-listen)`")
    assert flags == sorted(LISTENERS), "LISTENERS must have each flag that opens a port"
    return [route for flag, routes in LISTENERS.items() if routes for route in routes(flag)]


class NodeWithEveryPort(RawAndTxnNode):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        known = {"--listen-client-urls": self.client_port, **{f"--tikv-{name}-listen": port for name, port in self.tikv_ports.items()}}
        others = [flag for flag, routes in LISTENERS.items() if routes and flag not in known]
        self.ports = dict(zip(others, free_ports(len(others))))
        self.extra_flags = [f"{flag}={'http://' * flag.endswith('urls')}127.0.0.1:{port}" for flag, port in self.ports.items()]
        self.extra_flags += [f"--memory-limit-bytes={MEMORY_LIMIT}", "--zookeeper-4lw-whitelist=*", "--zookeeper-max-client-cnxns=0"]
        self.ports |= known


def enable_authentication(node):
    """Afterwards a flood without credentials cannot change the members or the users."""
    client = Client(node.endpoint)
    client.call("Auth", "UserAdd", pb.AuthUserAddRequest(name="root", password="secret"), pb.AuthUserAddResponse, 60)
    client.call("Auth", "UserGrantRole", pb.AuthUserGrantRoleRequest(user="root", role="root"), pb.AuthUserGrantRoleResponse, 60)
    client.call("Auth", "AuthEnable", pb.AuthEnableRequest(), pb.AuthEnableResponse, 60)


def log_in(client, name="root", password="secret"):
    return client.call("Auth", "Authenticate", pb.AuthenticateRequest(name=name, password=password), pb.AuthenticateResponse, 60).token


def store_data(node):
    client = Client(node.endpoint)
    client.metadata = [("token", log_in(client))]
    flood_requests.store_etcd_data(client)
    client.close()
    flood_requests.store_tikv_data(node.cluster)
    flood_requests.store_znodes(node.ports["--zookeeper-listen"])


def serve_modest_client(node):
    """Raises an error if any API fails. Returns the member's term."""
    for flag, path in [("--listen-metrics-urls", "/livez"), ("--listen-metrics-urls", "/readyz"), ("--listen-metrics-urls", "/metrics"),
                       ("--listen-client-urls", "/ui/"), ("--zookeeper-admin-listen", "/commands/stat")]:
        with urllib.request.urlopen(f"http://127.0.0.1:{node.ports[flag]}{path}", timeout=60) as response:
            response.read()
    link = Link(node.ports["--zookeeper-listen"], 40_000)
    assert link.ask(3, text("/") + b"\0", "")[2] == 0
    link.close()
    RawClient(node.cluster).put(b"modest", b"value")
    client = Client(node.endpoint)
    client.metadata = [("token", log_in(client))]
    client.put(b"modest", bytes(100_000), timeout=60)
    term = client.range(b"modest", timeout=60).header.raft_term
    client.close()
    return term


def flood(node, routes, connections, seconds=0):
    """Floods the routes together, with `connections` for each manner and sender. Returns the modest client's longest round in seconds."""
    attacks = [(port, sender, manner) for port, senders in (route.aim(node) for route in routes) for sender in senders for manner in MANNERS]
    term, rounds = serve_modest_client(node), []
    with raw_flood(attacks * connections):
        end = time.monotonic() + seconds
        while not rounds or time.monotonic() < end:
            began = time.monotonic()
            assert serve_modest_client(node) == term, "the flood has caused an election"
            rounds.append(time.monotonic() - began)
    assert peak_bytes(node.cluster) < MEMORY_LIMIT, f"a member has used {peak_bytes(node.cluster) >> 20} MiB"
    return max(rounds)


def peak_bytes(cluster):
    return max(node.peak_resident_bytes() for node in cluster.nodes)


def reset_peak(cluster):
    for node in cluster.nodes:
        pathlib.Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help='a regular expression for "costly" or "empty", the flag and the route')
    parser.add_argument("--together", type=int, default=10, help="routes that get empty requests at once. A costly flood runs alone")
    parser.add_argument("--connections", type=int, default=10, help="for each costly route, manner and protocol. Empty requests get half")
    parser.add_argument("--seconds", type=float, default=1, help="of each flood")
    options = parser.parse_args()

    def title(route):
        return f"{'costly' if route.is_costly else 'empty'} {route.flag} {route.name}"

    routes = [route for route in all_routes() if re.search(options.only, title(route))]
    if not routes:
        parser.error(f"--only {options.only}: no route matches")
    empty = [route for route in routes if not route.is_costly]
    floods = [([route], options.connections) for route in routes if route.is_costly]
    floods += [(empty[at:at + options.together], max(1, options.connections // 2)) for at in range(0, len(empty), options.together)]
    Cluster.mixes_client_threads = True
    with tempfile.TemporaryDirectory() as folder, RangeCluster(folder, node_type=NodeWithEveryPort) as cluster:
        leader = cluster.start().leader()
        enable_authentication(leader)
        store_data(leader)
        term = serve_modest_client(leader)
        for some, connections in floods:
            print(title(some[0]), *[f"and {len(some) - 1} more"] * (len(some) > 1), end=": ", flush=True)
            reset_peak(cluster)
            longest = flood(leader, some, connections, options.seconds)
            assert serve_modest_client(leader) == term, "an election has followed a flood"
            print(f"the modest client took {longest:.1f} s; the peak is {peak_bytes(cluster) >> 20} MiB")
    print(f"{len(empty)} routes passed with empty requests, and {len(routes) - len(empty)} with costly ones")


if __name__ == "__main__":
    main()
