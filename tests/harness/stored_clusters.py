"""The stopped clusters and backups that each format version wrote, and how to read all their data through the clients' APIs.

tests/system/formats/clusters/VERSION.tar.xz.base64 has a folder for each of that version's scenarios. A folder has the members' data
directories, and `expected.json`: what clients read from the old binary. tests/system/formats/write_clusters.py writes them.
"""

import dataclasses
import json
import pathlib
from typing import Any

from kazoo.client import KazooClient

from etcd_client import Client, pb
from processes import BINARY, Cluster
from ranges import RangeCluster, RawAndTxnNode
from raw_client import RawClient, TxnClient
from register_client import Register
from zookeeper_tree import Tree

#: The commit whose binary wrote the data of each version.
COMMITS = {1: "19a05fb", 2: "026a5621", 3: "271f0f6d", 4: "595b31a0", 5: "ef252480", 6: "fb179a3e", 7: "7ae525a7"}
PASSWORD = "secret"
REGISTER_KEYS = [b"engine", b"log", b"never proposed"]

Contents = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Scenario:
    name: str
    versions: range
    size: int = 3
    consensus: str = ""
    stores: int = 1  # --groups
    started: int = 3  # the other founders never start


SCENARIOS = [
    Scenario("one", range(1, 8), size=1),
    Scenario("three", range(1, 8)),
    Scenario("register", range(1, 8), consensus="paxos"),
    Scenario("multipaxos", range(1, 8), consensus="multipaxos"),
    Scenario("stores-of-one", range(1, 3), size=1, stores=3),
    Scenario("stores-of-three", range(1, 3), stores=3),
    Scenario("version-0", range(6, 7), started=2),
]


class StoredCluster:
    """The processes of one scenario, with all services that its version had. `folder` has their data directories."""

    def __init__(self, folder: pathlib.Path, version: int, scenario: Scenario, binary: pathlib.Path = BINARY) -> None:
        self.folder, self.version, self.scenario = folder, version, scenario
        has_all_services = not scenario.consensus
        self.has_ranges = has_all_services and version >= 3
        self.has_users = version >= 2 and scenario.name != "version-0"
        options = {"data_dirs": [folder / f"n{i + 1}" for i in range(scenario.size)], "binary": binary, "consensus": scenario.consensus,
                   "is_strict": True}  # version 1 has no other mode
        self.cluster = (RangeCluster(folder / "logs", scenario.size, node_type=RawAndTxnNode, **options) if self.has_ranges
                        else Cluster(folder / "logs", scenario.size, **options))
        for node in self.cluster.nodes:  # peer URLs are stored. These ports are below those of free_ports()
            node.peer_port = 9000 + 100 * version + 10 * SCENARIOS.index(scenario) + node.number
        self.cluster.token = "formats"
        self.cluster.founders = founders = Cluster.initial_cluster(self.cluster)
        self.cluster.initial_cluster = lambda: founders
        self.tree = Tree(self.cluster) if has_all_services and version >= 2 and scenario.name != "stores-of-one" else None
        del self.cluster.nodes[scenario.started:]

    def etcd(self, store: int = 1) -> Client:
        endpoint = next(node.endpoint for node in self.cluster.nodes if node.alive)
        return Client(endpoint, [("quorate-group", str(store))] if store > 1 else [])

    def expected(self) -> Contents:
        return dict(json.loads((self.folder / "expected.json").read_text()))

    def read(self, stores: int = 1) -> Contents:
        """All data of all services, as JSON would return it."""
        if self.scenario.consensus == "paxos":
            register = Register([node for node in self.cluster.nodes if node.alive])
            return _as_json({"register": [register.learn(key) for key in REGISTER_KEYS]})
        contents: Contents = {"stores": [read_store(self.etcd(store + 1), self.has_users) for store in range(stores)]}
        if self.tree:
            with self.tree.client() as client:
                client.sync("/")
                contents["znodes"] = _read_znodes(client, "/")
        if self.has_ranges:
            for space in (RawClient(self.cluster), TxnClient(self.cluster)):
                contents[space.key_space] = sorted(space.everything().items())
            contents["expires"] = [RawClient(self.cluster).ttl(key.encode()) > 0 for key, _ in _as_json(contents)["raw"]]
            contents["ranges"] = [one["start"] for one in self.cluster.ranges()]
        return _as_json(contents)


def _as_json(contents: Contents) -> Contents:
    return dict(json.loads(json.dumps(contents, default=bytes.decode)))


def call(client: Client, service: str, method: str, **fields: Any) -> Any:
    """A call of etcd's API whose messages are named after the method."""
    name = f"Auth{method}" if service == "Auth" and not method.startswith("Auth") else method
    return client.call(service, method, getattr(pb, f"{name}Request")(**fields), getattr(pb, f"{name}Response"), timeout=60)


def read_store(client: Client, has_users: bool) -> Contents:
    def pairs(revision: int = 0) -> Contents:
        found = client.range(b"\0", range_end=b"\0", revision=revision, timeout=60).kvs
        return {kv.key.decode(): {"value": kv.value, "created": kv.create_revision, "modified": kv.mod_revision, "version": kv.version,
                                  "lease": kv.lease} for kv in found}

    def lease(number: int) -> Contents:
        found = call(client, "Lease", "LeaseTimeToLive", ID=number, keys=True)
        return {"ttl": found.grantedTTL, "keys": sorted(found.keys)}

    def permissions(role: str) -> list[Any]:
        return [[one.permType, one.key, one.range_end] for one in call(client, "Auth", "RoleGet", role=role).perm]

    latest = pairs()
    revision = client.range(b"\0").header.revision
    is_compacted = revision > 10**9
    return {"keys": latest, "revision": revision, "keys before": {} if is_compacted else pairs(revision - 1),
            "leases": {one.ID: lease(one.ID) for one in call(client, "Lease", "LeaseLeases").leases},
            "users": {name: list(call(client, "Auth", "UserGet", name=name).roles)
                      for name in call(client, "Auth", "UserList").users} if has_users else {},
            "roles": {name: permissions(name) for name in call(client, "Auth", "RoleList").roles} if has_users else {}}


def _read_znodes(client: KazooClient, parent: str) -> Contents:
    znodes: Contents = {}
    for name in set(client.get_children(parent)) - {"zookeeper"}:
        path = f"{parent.rstrip('/')}/{name}"
        data, stat = client.get(path)
        znodes[path] = {"data": data, "stat": stat._asdict(), "acl": [[one.perms, *one.id] for one in client.get_acls(path)[0]]}
        znodes |= _read_znodes(client, path)
    return znodes
