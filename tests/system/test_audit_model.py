"""Random clients change data by every path, and some hang up, pad or flood. Each difference in the stores must have an audit record.

Every write has keys or znodes of its own, so a record cannot account for another client's change.
"""

import contextlib
import functools
import hashlib
import itertools
import json
import random
import socket
import struct
import time

import grpc
import websocket

from etcd_client import pb
from processes import Cluster, wait_until
from test_auth import add_user, auth, enable, login, permit
from test_websockets import encoded
from zookeeper_tree import Tree
from zookeeper_wire import OPEN_ACL, Link, acl, data, text

FOR_EVERY_PROTOCOL = False
FILE_BYTES = 1 << 20
FLAGS = ["--bcrypt-cost=4", "--audit-log-max-megabytes=1", "--audit-log-max-backups=1000"]
PADDING = b"\xff" * 1000
CREATE, DELETE, SET_DATA, SET_ACL, MULTI, AUTH, DELETE_RECURSIVE, CLOSE_SESSION = 1, 2, 5, 7, 14, 100, 503, -11
ANY_VERSION = struct.pack(">i", -1)
#: While members stop or pause, any call may fail. The model asks only what has changed.
CLIENT_ERRORS = (grpc.RpcError, OSError, websocket.WebSocketException)


@functools.cache
def shown(name):
    """A key or path as a record identifies it."""
    if len(name) > 1024:
        return hashlib.sha256(name).hexdigest()
    return "".join(chr(byte) if 32 <= byte < 127 and byte != 92 else f"\\x{byte:02x}" for byte in name)


def name_in(record, field):
    return record.get(field + "_sha256", record.get(field))


def put(key, **fields):
    return {"request_put": {"key": key, **fields}}


class EtcdClients:
    """The clients of one member, with a user of their own, whose name is in their keys. Each of PATHS prepares what it needs, and returns the write that may be abandoned."""

    def __init__(self, node, names):
        self.node = node
        self.names = names
        self.user = login(self.node.endpoint, node.name)
        self.root = login(self.node.endpoint)
        self.token = dict(self.user.metadata)["token"]

    def key(self):
        return f"/app/{self.node.name}/{next(self.names)}/".encode()

    def grpc(self, method, request, client=None):
        def send(hangs_up):
            caller = client or self.user
            call = caller.channel.unary_unary(f"/etcdserverpb.{method}").future(request.SerializeToString(), 30, caller.metadata)
            if hangs_up:
                time.sleep(random.random() / 500)
                call.cancel()
            else:
                call.result()
        return send

    def gateway(self, path, request):
        def send(hangs_up):
            body = json.dumps(request)
            with socket.create_connection(("127.0.0.1", self.node.client_port), 30) as link:
                link.sendall(f"POST {path} HTTP/1.1\r\nHost: a\r\nAuthorization: {self.token}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
                if not hangs_up:
                    link.recv(1)
        return send

    def put(self):
        return self.grpc("KV/Put", pb.PutRequest(key=self.key()))

    def put_of_long_key(self):
        return self.grpc("KV/Put", pb.PutRequest(key=b"/app/" + 2 * PADDING + self.key()))

    def delete_range(self):
        key = self.key()
        self.user.txn(pb.TxnRequest(success=[put(key + b"a"), put(key + b"b")]))
        return self.grpc("KV/DeleteRange", pb.DeleteRangeRequest(key=key, range_end=key + b"z", prev_kv=True))

    def nested_txn(self):
        key = self.key()
        self.user.put(key + b"old", b"")
        inner = {"compare": [{"key": key, "target": "VERSION", "version": random.randrange(2)}],
                 "success": [put(key + b"then")], "failure": [{"request_delete_range": {"key": key + b"old"}}]}
        return self.grpc("KV/Txn", pb.TxnRequest(success=[{"request_txn": inner}, put(key + b"outer")]))

    def padded_txn(self):
        """Over 3 MiB of escaped keys precede the last put. Some of the padding has effects."""
        key = self.key()
        deletions = {"request_txn": {"success": 100 * [{"request_delete_range": {"key": key + PADDING}}]}}
        puts = [put(key + b"%d" % number + PADDING) for number in range(15)]
        return self.grpc("KV/Txn", pb.TxnRequest(success=[*7 * [deletions], *puts, put(key)]))

    def revoke(self):
        lease = self.user.lease_grant(600).ID
        self.user.put(self.key(), b"", lease=lease)
        return self.grpc("Lease/LeaseRevoke", pb.LeaseRevokeRequest(ID=lease))

    def gateway_put(self):
        return self.gateway("/v3/kv/put", {"key": encoded(self.key())})

    def websocket_put(self):
        def send(hangs_up):
            link = websocket.create_connection(f"ws://{self.node.endpoint}/v3/kv/put?method=POST", 30, http_no_proxy=["*"],
                                               header=[f"Authorization: {self.token}"])
            with contextlib.closing(link.sock):
                link.send(json.dumps({"key": encoded(self.key())}))
                if not hangs_up:
                    link.recv()
        return send

    def lock(self):
        return self.gateway("/v3/lock/lock", {"name": encoded(self.key()), "lease": self.user.lease_grant(600).ID})

    def campaign(self):
        return self.gateway("/v3/election/campaign", {"name": encoded(self.key()), "lease": self.user.lease_grant(600).ID})

    def unlock(self):
        key = self.key()
        self.user.put(key, b"")
        return self.gateway("/v3/lock/unlock", {"key": encoded(key)})

    def as_leader(self, action):
        key = self.key()
        return self.gateway(f"/v3/election/{action}", {"leader": {"key": encoded(key), "rev": self.user.put(key, b"").header.revision}})

    def proclaim(self):
        return self.as_leader("proclaim")

    def resign(self):
        return self.as_leader("resign")

    def add_user(self):
        return self.grpc("Auth/UserAdd", pb.AuthUserAddRequest(name=f"user-{next(self.names)}", password="p"), self.root)

    def denied_txn(self):
        return self.grpc("KV/Txn", pb.TxnRequest(success=[put(b"/other" + self.key() + PADDING) for _ in range(100)]))

    PATHS = [put, put_of_long_key, delete_range, nested_txn, padded_txn, revoke, gateway_put, websocket_put, lock, unlock, campaign,
             proclaim, resign, add_user, denied_txn]


class ZookeeperClients:
    """The user bob, on one member, with PATHS like those of EtcdClients. `before` gets the znodes that are known to have existed."""

    def __init__(self, port, names, before):
        self.port = port
        self.names = names
        self.before = before

    def begin(self):
        """Opens a session, in which long names precede bob's."""
        self.link = Link(self.port, 40_000)
        for name in (b"x" * 900, b"y" * 900, b"bob"):
            self.link.ask(AUTH, bytes(4) + text("digest") + data(name + b":password"), "")
        return f"/app/{next(self.names)}"

    @staticmethod
    def creation(path, flags=0):
        return text(path) + data(b"") + acl(OPEN_ACL) + struct.pack(">i", flags)

    def existing(self, path, flags=0):
        if self.link.ask(CREATE, self.creation(path, flags), "")[2] == 0:
            self.before.add(path)
        return path

    def request(self, kind, body):
        link = self.link

        def send(hangs_up):
            with contextlib.closing(link.socket):
                link.send(struct.pack(">ii", 1000, kind) + body)
                if not hangs_up:
                    link.receive()
        return send

    def create(self):
        return self.request(CREATE, self.creation(self.begin() + "é" * random.choice([0, 600]), flags=2))

    def delete(self):
        path = self.existing(self.begin())
        return self.request(DELETE, text(path) + ANY_VERSION)

    def set_data(self):
        path = self.existing(self.begin())
        return self.request(SET_DATA, text(path) + data(b"new") + ANY_VERSION)

    def set_acl(self):
        path = self.existing(self.begin())
        return self.request(SET_ACL, text(path) + acl([(1, "sasl", "z" * 2000), *OPEN_ACL]) + ANY_VERSION)

    def multi(self):
        path = self.existing(self.begin())
        operations = [(CREATE, self.creation(path + "-new")), (DELETE, text(path) + ANY_VERSION)]
        return self.request(MULTI, b"".join(struct.pack(">i?i", kind, False, -1) + body for kind, body in operations)
                            + struct.pack(">i?i", -1, True, -1))

    def delete_recursive(self):
        path = self.existing(self.begin())
        self.existing(path + "/child")
        return self.request(DELETE_RECURSIVE, text(path) + struct.pack(">i", 10))

    def close_session(self):
        self.existing(self.begin() + "-ephemeral", flags=1)
        return self.request(CLOSE_SESSION, b"")

    def flood(self):
        """A stranger's writes, which fail."""
        link = Link(self.port)
        refused = struct.pack(">ii", 1, SET_ACL) + text("/" + "é" * 500) + acl([(31, "digest", "é" * 500 + ":x")]) + ANY_VERSION

        def send(hangs_up):
            with contextlib.closing(link.socket):
                link.socket.sendall(200 * data(refused))
                for _ in range(0 if hangs_up else 200):
                    link.receive()
        return send

    PATHS = [create, delete, set_data, set_acl, multi, delete_recursive, close_session, flood]


def prepare(clients):
    """One write for each path, in random order."""
    writes = []
    for client in clients:
        for path in client.PATHS:
            with contextlib.suppress(*CLIENT_ERRORS):
                writes.append(path(client))
    random.shuffle(writes)
    return writes


def send(writes, hangs_up):
    for write in writes:
        with contextlib.suppress(*CLIENT_ERRORS):
            write(hangs_up)


def history_of(root):
    """All events of etcd's store."""
    last = root.put(b"last", b"").header.revision
    create = {"key": b"\0", "range_end": b"\0", "start_revision": 1, "prev_kv": True}
    stream = root.watch(iter([pb.WatchRequest(create_request=create)]))
    events = []
    while not events or events[-1].kv.mod_revision < last:
        events += next(stream).events
    stream.cancel()
    return events


def znodes_below(client, path):
    found = {}
    for name in client.get_children(path):
        if stat := client.exists(f"{path}/{name}"):
            found |= {f"{path}/{name}": stat, **(znodes_below(client, f"{path}/{name}") if stat.numChildren else {})}
    return found


def covers(change, event):
    if change["op"] != ("delete" if event.type else "put"):
        return False
    if "range_end" not in change:
        return name_in(change, "key") == shown(event.kv.key)
    start, end = (change[field].encode().decode("unicode_escape").encode("latin-1") for field in ("key", "range_end"))
    return start <= event.kv.key < end


def unrecorded_keys(events, records):
    """An event needs the record of its revision, or an `unknown` record of the write that has caused it."""
    def explains(record, event):
        is_unknown = record["result"] == "unknown"
        owner = next((name for name in ("n1", "n2", "n3") if f"/app/{name}/".encode() in event.kv.key), "root")
        is_attributed = record["operation"] == "LeaseExpiry" or ("remote" in record and record.get("user") == owner)
        if not is_attributed or not (is_unknown or record.get("revision") == event.kv.mod_revision):
            return False
        revokes = is_unknown and record["operation"] == "Lease/LeaseRevoke" and record["lease"] == f"{event.prev_kv.lease:x}"
        return revokes or any(covers(change, event) for change in record.get("changes", []))

    return [(event.kv.mod_revision, event.kv.key[-40:]) for event in events if not any(explains(record, event) for record in records)]


def unrecorded_znodes(before, after, records):
    differences = [("create", path) for path in {*before, *after}] + [("delete", path) for path in before - set(after)]
    differences += [("setData", path) for path, stat in after.items() if stat.version > 0]
    differences += [("setAcl", path) for path, stat in after.items() if stat.aversion > 0]
    sessions = {record["session"] for record in records if record.get("user", "").endswith(",bob")}

    def explains(record, operation, path):
        name = name_in(record, "znode")
        if record["operation"].startswith("ephemeral"):
            return operation == "delete" and name == path
        if record["operation"] != operation or ("acl" in record and not record["acl"].endswith("world:anyone:cdrwa")):
            return False
        is_unknown = record["result"] == "unknown"
        lacks_sequence = is_unknown and name == shown(path[:-10].encode())
        is_above = operation == "delete" and "recursive" in record and path.startswith(name + "/")
        return name == shown(path.encode()) or lacks_sequence or is_above

    of_bob = [record for record in records if record.get("session") in sessions]
    return [(operation, path[:40]) for operation, path in differences if not any(explains(record, operation, path) for record in of_bob)]


def read_records(folder):
    """Also checks that refusals have left the main files to the effects."""
    lines = [line for path in folder.glob("audit*") if "overflow" not in path.name for line in path.read_text().splitlines()]
    records = [json.loads(line) for line in lines]
    refused = sum(len(line) for line, record in zip(lines, records) if record.get("result") in ("denied", "failure"))
    return records, refused, sum(map(len, lines))


def test_each_difference_has_a_record(tmp_path):
    seed = random.randrange(1 << 32)
    print("seed", seed)
    random.seed(seed)
    names, before = itertools.count(), set()
    with Cluster(tmp_path / "c", 3, FLAGS) as cluster:
        tree = Tree(cluster)
        for node in cluster.nodes:
            (tmp_path / node.name).mkdir()
            node.extra_flags += [f"--audit-log-output={tmp_path / node.name / 'audit.log'}", "--zookeeper-max-client-cnxns=0"]
        root = enable(cluster.start())
        for node in cluster.nodes:
            add_user(root, node.name, node.name)
            permit(root, node.name, b"/app/", b"/app0")
        with tree.client() as client:
            client.create("/app")
        first, second, third = cluster.nodes
        members = [[EtcdClients(node, names), ZookeeperClients(port, names, before)] for node, port in zip(cluster.nodes, tree.ports)]

        for hangs_up in (False, True, True):
            send(prepare(itertools.chain(*members)), hangs_up)

        # Without a quorum the outcomes are unknown. The writes take effect later, perhaps under another leader.
        writes = prepare(members[0])
        second.pause()
        third.pause()
        send(writes, hangs_up=True)
        time.sleep(1.5)
        second.resume()
        third.resume()
        cluster.wait_healthy()

        # A member stops before it has applied its clients' writes.
        writes = prepare(members[1])
        first.pause()
        third.pause()
        send(writes, hangs_up=True)
        assert second.stop() == 0
        first.resume()
        third.resume()
        cluster.start()

        root = login(first.endpoint)
        root.put(b"expiring", b"", timeout=60, lease=root.lease_grant(3, timeout=60).ID)
        wait_until(lambda: not root.range(b"expiring", timeout=60).kvs, "the lease has expired")
        events = history_of(root)
        users = set(auth(root, "UserList").users)
        with tree.client(0) as client:
            client.sync("/")
            after = znodes_below(client, "/app")
        for node in cluster.nodes:
            assert node.stop() == 0

    records = []
    for node in cluster.nodes:
        own, refused_bytes, all_bytes = read_records(tmp_path / node.name)
        assert refused_bytes <= (2 * FILE_BYTES + all_bytes) / 10, "one allowance for each start, and a share of the effects"
        records += own
    dropped = sum(record["dropped"] for record in records if record.get("reason") in ("queue_full", "write_failed"))
    effects = [record for record in records if record.get("result") in ("success", "unknown")]
    missing = unrecorded_keys(events, effects) + unrecorded_znodes(before, after, effects)
    missing += users - {record.get("target_user") for record in effects if record["operation"] == "Auth/UserAdd"}
    assert len(missing) <= dropped, missing

    puts = {(event.kv.mod_revision, shown(event.kv.key)) for event in events if not event.type}
    for record in effects:
        if record["result"] == "success" and record.get("revision", 0) <= events[-1].kv.mod_revision:
            claimed = {(record["revision"], name_in(change, "key")) for change in record.get("changes", []) if change["op"] == "put"}
            assert claimed <= puts, "a record claims no change that was not made"
    print(len(events), "events,", len({*before, *after}), "znodes,", sum(record["result"] == "unknown" for record in effects), "unknown")
    assert {record["operation"] for record in effects} >= {
        "KV/Put", "KV/DeleteRange", "KV/Txn", "Lease/LeaseRevoke", "LeaseExpiry", "Auth/UserAdd", "create", "delete", "setData", "setAcl",
        "closeSession"}
