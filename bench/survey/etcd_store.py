"""One member of Quorate or etcd, and calls of its API through gRPC and the JSON gateway."""

import contextlib
import http.client
import importlib
import itertools
import os
from collections.abc import Iterable, Iterator
from typing import Any

from launchers import etcd_client, processes, systems
from survey_rows import Setup, run_command

json_format = importlib.import_module("google.protobuf.json_format")
pb = etcd_client.pb

TIMEOUT_S = 300
TXN_OPERATIONS = 128  # etcd's default limit

#: The gRPC service and the gateway's path of each method.
METHODS = {
    "Range": ("etcdserverpb.KV", "kv/range"),
    "RangeStream": ("etcdserverpb.KV", ""),
    "Put": ("etcdserverpb.KV", "kv/put"),
    "DeleteRange": ("etcdserverpb.KV", "kv/deleterange"),
    "Txn": ("etcdserverpb.KV", "kv/txn"),
    "Compact": ("etcdserverpb.KV", "kv/compaction"),
    "LeaseGrant": ("etcdserverpb.Lease", "lease/grant"),
    "LeaseRevoke": ("etcdserverpb.Lease", "lease/revoke"),
    "LeaseKeepAlive": ("etcdserverpb.Lease", "lease/keepalive"),
    "LeaseTimeToLive": ("etcdserverpb.Lease", "lease/timetolive"),
    "LeaseLeases": ("etcdserverpb.Lease", "lease/leases"),
    "MemberList": ("etcdserverpb.Cluster", "cluster/member/list"),
    "Alarm": ("etcdserverpb.Maintenance", "maintenance/alarm"),
    "Status": ("etcdserverpb.Maintenance", "maintenance/status"),
    "Defragment": ("etcdserverpb.Maintenance", "maintenance/defragment"),
    "Hash": ("etcdserverpb.Maintenance", "maintenance/hash"),
    "HashKV": ("etcdserverpb.Maintenance", "maintenance/hashkv"),
    "Snapshot": ("etcdserverpb.Maintenance", "maintenance/snapshot"),
    "AuthEnable": ("etcdserverpb.Auth", "auth/enable"),
    "Authenticate": ("etcdserverpb.Auth", "auth/authenticate"),
    "UserAdd": ("etcdserverpb.Auth", "auth/user/add"),
    "UserGrantRole": ("etcdserverpb.Auth", "auth/user/grant"),
    "RoleAdd": ("etcdserverpb.Auth", "auth/role/add"),
    "RoleGet": ("etcdserverpb.Auth", "auth/role/get"),
    "RoleGrantPermission": ("etcdserverpb.Auth", "auth/role/grant"),
    "Lock": ("v3lockpb.Lock", "lock/lock"),
    "Unlock": ("v3lockpb.Lock", "lock/unlock"),
    "Campaign": ("v3electionpb.Election", "election/campaign"),
    "Resign": ("v3electionpb.Election", "election/resign"),
}


def prefix(name: str) -> dict[str, bytes]:
    """The fields of a request for all keys under `name/`."""
    return {"key": f"{name}/".encode(), "range_end": f"{name}0".encode()}


class Store:
    def __init__(self, setup: Setup, node: Any) -> None:
        self.setup = setup
        self.node = node
        self.client = etcd_client.Client(node.endpoint)
        self.keys: list[bytes] = []  # those under data/
        self.lease_ids = itertools.count(1)
        self._http = http.client.HTTPConnection(node.endpoint, timeout=TIMEOUT_S)

    def pids(self) -> list[int]:
        return [self.node.process.pid] if self.node.alive else []

    def start(self) -> None:
        self.node.start()
        processes.wait_for(self.node.serves, TIMEOUT_S, "the member serves")

    def grpc(self, method: str, request: Any) -> list[bytes]:
        """The encoded responses. Decoding a large one would take longer than the server does."""
        call = self.client.channel.unary_stream(f"/{METHODS[method][0]}/{method}")
        return list(call(request.SerializeToString(), timeout=TIMEOUT_S, metadata=self.client.metadata, wait_for_ready=True))

    def grpc_many(self, method: str, requests: Iterable[Any]) -> None:
        """Makes the calls a few hundred at a time."""
        call = self.client.channel.unary_unary(f"/{METHODS[method][0]}/{method}")
        for batch in itertools.batched(requests, 256, strict=False):
            for future in [call.future(request.SerializeToString(), timeout=TIMEOUT_S) for request in batch]:
                future.result()

    def gateway(self, method: str, request: Any) -> bytes:
        return self.http(f"/v3/{METHODS[method][1]}", json_format.MessageToJson(request, preserving_proto_field_name=True, indent=None))

    def http(self, path: str, body: str | None = None) -> bytes:
        self._http.request("GET" if body is None else "POST", path, body)
        response = self._http.getresponse()
        content = response.read()
        if response.status != 200:
            raise RuntimeError(f"{path}: status {response.status}: {content[:500]!r}")
        return content

    def reconnect_http(self) -> None:
        """The server may have closed an idle connection."""
        self._http.close()

    def revision(self) -> int:
        return int(pb.RangeResponse.FromString(self.grpc("Range", pb.RangeRequest(key=b"none"))[0]).header.revision)

    def put_all(self, keys: Iterable[bytes], lease: int = 0) -> None:
        values = self.setup.values("etcd")
        for batch in itertools.batched(keys, TXN_OPERATIONS, strict=False):
            self.grpc("Txn", pb.TxnRequest(success=[{"request_put": {"key": key, "value": next(values), "lease": lease}} for key in batch]))

    def fill(self, name: str, count: int, lease: int = 0) -> list[bytes]:
        """Puts new keys under `name/`, and returns them."""
        keys = [f"{name}/{one}".encode() for one in self.setup.names(name, count)]
        self.put_all(keys, lease)
        return keys

    def put_history(self, revisions: int, keys: int) -> None:
        """Makes one put for each revision. The keys are numbers of eight bytes, so they precede all others."""
        run_command(os.environ["QUORATE_PEER_LOAD"], f"-endpoints={self.node.endpoint}", "-clients=500", f"-total={revisions}", f"-keys={keys}",
                    "-value=500", "-content=random", f"-seed={self.setup.seed}")

    def grant(self) -> int:
        lease = next(self.lease_ids)
        self.grpc("LeaseGrant", pb.LeaseGrantRequest(ID=lease, TTL=3600))
        return lease


@contextlib.contextmanager
def open_store(setup: Setup) -> Iterator[Store]:
    """An empty store with the default settings."""
    node_type = systems.RealEtcd if setup.is_original else systems.EtcdApiMember
    with processes.Cluster(setup.directory, 1, binary=setup.binary, node_type=node_type) as cluster:
        store = Store(setup, cluster.nodes[0])
        with contextlib.closing(store.client):
            store.start()
            yield store
