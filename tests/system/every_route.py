"""Floods every listener and route of a leader from one address: pipelined, unread and slow, without credentials.

The listeners come from the reference of the flags, and the routes from the tables in the sources. For each route the member must stay
within its memory limit and keep its term, and a modest client from another address must be served on every API.
"""

import argparse
import base64
import collections
import pathlib
import re
import struct
import sys
import tempfile
import time
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "harness"))

from etcd_client import Client, pb  # noqa: E402
from floods import framed, grpc_call, http1_requests, http2_requests, raw_flood  # noqa: E402
from processes import ROOT, Cluster, free_ports  # noqa: E402
from ranges import RangeCluster, RawAndTxnNode  # noqa: E402
from raw_client import RawClient  # noqa: E402
from zookeeper_wire import Link, data, text  # noqa: E402

MEMORY_LIMIT = 512 << 20
MANNERS = ("pipelined", "unread", "slow")
REQUESTS = 200  # on each connection
WIDE_WINDOW = 1 << 30
PAGE_HEADER = [("x-quorate-page", "1")]
WEBSOCKET_HEADERS = [("upgrade", "websocket"), ("connection", "upgrade"), ("sec-websocket-version", "13"),
                     ("sec-websocket-key", base64.b64encode(bytes(16)).decode())]

#: `contents(window)` gives the bytes of one connection for each way to reach the route.
Route = collections.namedtuple("Route", "flag name contents")


def found_in(path, pattern):
    names = sorted(set(re.findall(pattern, (ROOT / path).read_text())))
    assert names, f"{path} has no table that matches {pattern}"
    return names


def grpc_routes(flag, paths):
    def contents(path):
        return lambda window: [grpc_call(path, framed(b""), True, REQUESTS, window),
                               grpc_call(path, framed(b"") * 10 * REQUESTS, False, 10, window)]

    return [Route(flag, path, contents(path)) for path in paths]


def http_routes(flag, paths, method="GET", headers=(), body=b""):
    def contents(path):
        return lambda window: [http1_requests(method, path, headers, body, REQUESTS),
                               http2_requests(method, path, headers, body, True, REQUESTS, window)]

    return [Route(flag, path, contents(path)) for path in paths]


def monitoring_routes(flag):
    return http_routes(flag, found_in("src/etcd/http/http_endpoints.cc", r'path == "(/[^"]+)"'))


def client_routes(flag):
    methods = found_in("src/etcd/api/server/method_table.cc", r'\{"(/[^"]+)"')
    methods += found_in("src/service/operator_call.h", r'Method = "(/[^"]+)"')
    gateway = found_in("src/etcd/gateway/routes.cc", r'\{"(/v3/[^"]+)"')
    web_api = found_in("apps/quorate/ui/api_handler.cc", r'api_request.name == "(\w+)"')
    web_files = [f"/ui/{path.name}" for path in (ROOT / "src/server/ui/page").iterdir()]
    messages = b"\x81\x82\0\0\0\0{}" * 10 * REQUESTS
    return [
        *grpc_routes(flag, methods), *monitoring_routes(flag), *http_routes(flag, gateway, "POST", body=b"{}"),
        *(Route(flag, f"WebSocket {path}", lambda _, path=path: [http1_requests("GET", path, WEBSOCKET_HEADERS) + messages]) for path in gateway),
        *http_routes(flag, [f"/ui/data/{name}" for name in web_api if name != "login"] + sorted(web_files), headers=PAGE_HEADER),
        *http_routes(flag, ["/ui/data/login"], "POST", PAGE_HEADER, b"name=nobody&password=guess")]


def tikv_routes(flag):
    commands = [f"/tikvpb.Tikv/{name}" for name in found_in("src/ranges/tikv/command.h", r'\{\w+Command::\w+, "(\w+)"')]
    pages = [name if name[0] == "/" else f"/pd/api/v1/{name}" for name in found_in("src/ranges/tikv/http_api.cc", r'path == "([^"]+)"')]
    return grpc_routes(flag, commands + found_in("src/ranges/tikv/api.cc", r'\{"(/[^"]+)"')) + http_routes(flag, pages)


def admin_routes(flag):
    return http_routes(flag, [f"/commands/{name}" for name in found_in("src/zookeeper/api/admin/commands.cc", r'(?m)^    \{"(\w+)", "')])


def zookeeper_routes(flag):
    connect = data(struct.pack(">iqiq", 0, 0, 10_000, 0) + data(bytes(16)))
    reads = data(struct.pack(">ii", 1, 8) + text("/") + b"\0") * 10 * REQUESTS
    words = found_in("src/zookeeper/api/four_letter_words.cc", r'(?m)^    \{"(\w{4})",')
    return [Route(flag, "getChildren", lambda _: [connect + reads]), *(Route(flag, word, lambda _, word=word: [word.encode()]) for word in words)]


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
        self.extra_flags += [f"--memory-limit-bytes={MEMORY_LIMIT}", "--zookeeper-4lw-whitelist=*"]
        self.ports |= known


def enable_authentication(node):
    """Afterwards a flood cannot change the members or the users."""
    client = Client(node.endpoint)
    client.call("Auth", "UserAdd", pb.AuthUserAddRequest(name="root", password="secret"), pb.AuthUserAddResponse, 60)
    client.call("Auth", "UserGrantRole", pb.AuthUserGrantRoleRequest(user="root", role="root"), pb.AuthUserGrantRoleResponse, 60)
    client.call("Auth", "AuthEnable", pb.AuthEnableRequest(), pb.AuthEnableResponse, 60)


def log_in(client, name="root", password="secret"):
    return client.call("Auth", "Authenticate", pb.AuthenticateRequest(name=name, password=password), pb.AuthenticateResponse, 60).token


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
    """Floods the routes together, with `connections` for each manner and content. Returns the modest client's longest round in seconds."""
    attacks = [(node.ports[route.flag], content, manner) for route in routes for manner in MANNERS
               for content in route.contents(0 if manner == "unread" else WIDE_WINDOW)] * connections
    term, rounds, end = serve_modest_client(node), [], time.monotonic() + seconds
    with raw_flood(attacks):
        while not rounds or time.monotonic() < end:
            began = time.monotonic()
            assert serve_modest_client(node) == term, "the flood has caused an election"
            rounds.append(time.monotonic() - began)
    assert node.peak_resident_bytes() < MEMORY_LIMIT
    return max(rounds)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help="a regular expression for the flag and the route")
    parser.add_argument("--together", type=int, default=1, help="routes that are flooded at once")
    parser.add_argument("--connections", type=int, default=10, help="for each route, manner and protocol")
    parser.add_argument("--seconds", type=float, default=2, help="of each flood")
    options = parser.parse_args()
    routes = [route for route in all_routes() if re.search(options.only, f"{route.flag} {route.name}")]
    Cluster.mixes_client_threads = True
    with tempfile.TemporaryDirectory() as folder, RangeCluster(folder, node_type=NodeWithEveryPort) as cluster:
        leader = cluster.start().leader()
        enable_authentication(leader)
        for at in range(0, len(routes), options.together):
            some = routes[at:at + options.together]
            print(some[0].flag, some[0].name, *[f"and {len(some) - 1} more"] * (len(some) > 1), end=": ", flush=True)
            longest = flood(leader, some, options.connections, options.seconds)
            print(f"the modest client took {longest:.1f} s; the peak is {leader.peak_resident_bytes() >> 20} MiB")
    print(f"{len(routes)} routes passed")


if __name__ == "__main__":
    main()
