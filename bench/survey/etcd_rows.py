"""The rows of etcd's API, through gRPC and the JSON gateway."""

import base64
import contextlib
import functools
import http.client
import importlib
import json
import queue
from collections.abc import Callable, Iterator
from typing import Any

import etcd_command_rows
from etcd_store import TIMEOUT_S, TXN_OPERATIONS, Store, open_store, pb, prefix
from survey_rows import Job, Operation, Row, Setup, Suite, run_command

election_pb = importlib.import_module("etcd.election_pb2")
lock_pb = importlib.import_module("etcd.lock_pb2")

#: The methods and requests of one operation, by its number.
type Calls = Callable[[int], list[tuple[str, Any]]]

DATA = prefix("data")
VALUE = b"v" * 300


def same(method: str, request: Any) -> Callable[[Store], Calls]:
    return lambda _: lambda _: [(method, request)]


def after_put(method: str, request: Any) -> Callable[[Store], Calls]:
    """For a result that the server may keep until the next change."""
    return lambda _: lambda _: [("Put", pb.PutRequest(key=b"changed", value=VALUE)), (method, request)]


def on_keys(method: str, request: Callable[[bytes], Any]) -> Callable[[Store], Calls]:
    """Each operation takes another key of the store."""
    return lambda store: lambda number: [(method, request(store.keys[number % len(store.keys)]))]


def listing(**fields: object) -> Callable[[Store], Calls]:
    return same("Range", pb.RangeRequest(**DATA, **fields))


def old_listing(store: Store) -> Calls:
    request = pb.RangeRequest(**DATA, revision=store.revision(), limit=100)
    store.put_all(store.keys[::10])
    return lambda _: [("Range", request)]


def compare_and_swap(key: bytes) -> Any:
    return pb.TxnRequest(compare=[{"key": key, "target": "VERSION", "result": "GREATER", "version": 0}],
                         success=[{"request_put": {"key": key, "value": VALUE}}])


def put_and_delete(_: Store) -> Calls:
    return lambda _: [("Put", pb.PutRequest(key=b"brief", value=VALUE)), ("DeleteRange", pb.DeleteRangeRequest(key=b"brief"))]


def grant_and_revoke(store: Store) -> Calls:
    lease = next(store.lease_ids)
    return lambda _: [("LeaseGrant", pb.LeaseGrantRequest(ID=lease, TTL=60)), ("LeaseRevoke", pb.LeaseRevokeRequest(ID=lease))]


def keep_alive(store: Store) -> Calls:
    return same("LeaseKeepAlive", pb.LeaseKeepAliveRequest(ID=store.grant()))(store)


def lease_with_keys(store: Store) -> int:
    lease = store.grant()
    store.fill(f"leased-{lease}", store.setup.size // 10, lease)
    return lease


def lease_keys(store: Store) -> Calls:
    return same("LeaseTimeToLive", pb.LeaseTimeToLiveRequest(ID=lease_with_keys(store), keys=True))(store)


def revoke_keys(store: Store) -> Calls:
    return same("LeaseRevoke", pb.LeaseRevokeRequest(ID=lease_with_keys(store)))(store)


def lease_list(store: Store) -> Calls:
    store.grpc_many("LeaseGrant", (pb.LeaseGrantRequest(ID=next(store.lease_ids), TTL=3600) for _ in range(store.setup.size // 50)))
    return same("LeaseLeases", pb.LeaseLeasesRequest())(store)


def lock_and_unlock(store: Store) -> Calls:
    lease = store.grant()
    return lambda _: [("Lock", lock_pb.LockRequest(name=b"lock", lease=lease)), ("Unlock", lock_pb.UnlockRequest(key=b"lock/%x" % lease))]


def campaign_and_resign(store: Store) -> Calls:
    lease = store.grant()
    first = store.revision() + 1
    return lambda number: [
        ("Campaign", election_pb.CampaignRequest(name=b"vote", lease=lease, value=b"me")),
        ("Resign", election_pb.ResignRequest(leader={"name": b"vote", "key": b"vote/%x" % lease, "rev": first + 2 * number, "lease": lease}))]


def delete_prefix(store: Store) -> Calls:
    store.fill("doomed", store.setup.size // 2)
    return same("DeleteRange", pb.DeleteRangeRequest(**prefix("doomed")))(store)


def compact_all(store: Store) -> Any:
    """The request that compacts all history, and waits for its removal."""
    store.grpc("Put", pb.PutRequest(key=b"compacted", value=VALUE))
    return pb.CompactionRequest(revision=store.revision(), physical=True)


def compact_one_record(store: Store) -> Calls:
    store.grpc("Compact", compact_all(store))
    first = store.revision() + 1
    return lambda number: [("Put", pb.PutRequest(key=b"compacted", value=VALUE)),
                           ("Compact", pb.CompactionRequest(revision=first + number, physical=True))]


def compact_one_key(store: Store) -> Calls:
    store.put_history(store.setup.size // 2, keys=1)
    return same("Compact", compact_all(store))(store)


def compact_many_keys(store: Store) -> Calls:
    store.put_all(store.keys[::2])
    return same("Compact", compact_all(store))(store)


#: These run through both interfaces.
CALLS: list[tuple[str, Job, Callable[[Store], Calls]]] = [
    ("get", Job.CONSTANT, on_keys("Range", lambda key: pb.RangeRequest(key=key))),
    ("get-serializable", Job.CONSTANT, on_keys("Range", lambda key: pb.RangeRequest(key=key, serializable=True))),
    ("list", Job.LINEAR, listing()),
    ("list-keys", Job.LINEAR, listing(keys_only=True)),
    ("list-page", Job.CONSTANT, listing(limit=100)),
    ("list-page-old", Job.LINEAR, old_listing),
    ("list-sorted", Job.LINEAR, listing(limit=10, sort_target="MOD", sort_order="DESCEND")),
    ("list-filtered", Job.LINEAR, listing(max_create_revision=2)),
    ("count", Job.CONSTANT, listing(count_only=True)),
    ("put", Job.CONSTANT, on_keys("Put", lambda key: pb.PutRequest(key=key, value=VALUE))),
    ("put-prev-kv", Job.CONSTANT, on_keys("Put", lambda key: pb.PutRequest(key=key, value=VALUE, prev_kv=True))),
    ("put-100k", Job.CONSTANT, same("Put", pb.PutRequest(key=b"large", value=b"v" * 100_000))),
    ("put-delete", Job.CONSTANT, put_and_delete),
    ("txn-swap", Job.CONSTANT, on_keys("Txn", compare_and_swap)),
    ("txn-gets", Job.CONSTANT, on_keys("Txn", lambda key: pb.TxnRequest(success=[{"request_range": {"key": key}}] * TXN_OPERATIONS))),
    ("txn-compare-range", Job.LINEAR, same("Txn", pb.TxnRequest(compare=[{**DATA, "target": "MOD", "result": "GREATER", "mod_revision": 0}]))),
    ("lease-grant-revoke", Job.CONSTANT, grant_and_revoke),
    ("lease-keep-alive", Job.CONSTANT, keep_alive),
    ("lease-keys", Job.LINEAR, lease_keys),
    ("lease-list", Job.LINEAR, lease_list),
    ("lock-unlock", Job.CONSTANT, lock_and_unlock),
    ("campaign-resign", Job.CONSTANT, campaign_and_resign),
    ("member-list", Job.CONSTANT, same("MemberList", pb.MemberListRequest())),
    ("alarm-list", Job.CONSTANT, same("Alarm", pb.AlarmRequest())),
    ("status", Job.CONSTANT, same("Status", pb.StatusRequest())),
]

#: Their cost does not depend on the interface. The last field is Row.is_once.
MAINTENANCE: list[tuple[str, Job, Callable[[Store], Calls], bool]] = [
    ("delete-prefix", Job.LINEAR, delete_prefix, True),
    ("lease-revoke-keys", Job.LINEAR, revoke_keys, True),
    ("compact-one-record", Job.CONSTANT, compact_one_record, False),
    ("compact-one-key", Job.LINEAR, compact_one_key, True),
    ("compact-many-keys", Job.LINEAR, compact_many_keys, True),
    ("defragment", Job.LINEAR, same("Defragment", pb.DefragmentRequest()), True),
    ("hash", Job.LINEAR, after_put("Hash", pb.HashRequest()), False),
    ("hash-kv", Job.LINEAR, after_put("HashKV", pb.HashKVRequest()), False),
    ("snapshot", Job.LINEAR, same("Snapshot", pb.SnapshotRequest()), False),
]


def through(send: Callable[[Store, str, Any], object], prepare: Callable[[Store], Calls], store: Store) -> Operation:
    calls = prepare(store)
    store.reconnect_http()
    return lambda number: [send(store, method, request) for method, request in calls(number)]


def grpc(prepare: Callable[[Store], Calls]) -> Callable[[Store], Operation]:
    return functools.partial(through, Store.grpc, prepare)


def gateway(prepare: Callable[[Store], Calls]) -> Callable[[Store], Operation]:
    return functools.partial(through, Store.gateway, prepare)


def page(path: str) -> Callable[[Store], Operation]:
    def prepare(store: Store) -> Operation:
        store.reconnect_http()
        return lambda _: store.http(path)

    return prepare


class WatchStream:
    """It ends when nothing refers to it."""

    def __init__(self, store: Store) -> None:
        self._requests: queue.SimpleQueue[Any] = queue.SimpleQueue()
        self._responses = store.client.watch(iter(self._requests.get, None))

    def __del__(self) -> None:
        self._requests.put(None)
        self._responses.cancel()

    def ask(self, requests: list[Any]) -> list[Any]:
        for request in requests:
            self._requests.put(request)
        return [next(self._responses) for _ in requests]

    def watch(self, keys: list[bytes]) -> list[int]:
        return [created.watch_id for created in self.ask([pb.WatchRequest(create_request={"key": key}) for key in keys])]

    def receive(self, events: int) -> None:
        while events > 0:
            events -= len(next(self._responses).events)


def watch_and_cancel(store: Store) -> Operation:
    stream = WatchStream(store)
    stream.watch(store.keys[::50])
    return lambda _: stream.ask([pb.WatchRequest(cancel_request={"watch_id": stream.watch([b"watched"])[0]})])


def watch_event(store: Store, others: list[bytes], watchers: int) -> Operation:
    stream = WatchStream(store)
    stream.watch(others + [b"watched"] * watchers)

    def put_and_receive(_: int) -> None:
        store.grpc("Put", pb.PutRequest(key=b"watched", value=VALUE))
        stream.receive(watchers)

    return put_and_receive


def events_to_replay(store: Store, name: str) -> tuple[int, int]:
    """Puts keys under `name/`. Returns their first revision and their number."""
    return store.revision() + 1, len(store.fill(name, store.setup.size // 10))


def watch_replay(store: Store) -> Operation:
    first, events = events_to_replay(store, "replay")

    def replay(_: int) -> None:
        stream = WatchStream(store)
        stream.ask([pb.WatchRequest(create_request={**prefix("replay"), "start_revision": first})])
        stream.receive(events)

    return replay


def gateway_watch_replay(store: Store) -> Operation:
    first, events = events_to_replay(store, "json")
    keys = {field: base64.b64encode(key).decode() for field, key in prefix("json").items()}

    def replay(_: int) -> None:
        with contextlib.closing(http.client.HTTPConnection(store.node.endpoint, timeout=TIMEOUT_S)) as connection:
            connection.request("POST", "/v3/watch", json.dumps({"create_request": {**keys, "start_revision": first}}))
            lines, received = connection.getresponse(), 0
            while received < events:
                received += next(lines).count(b'"mod_revision"')

    return replay


@functools.cache
def log_in(store: Store) -> Any:
    """Enables authentication. Later calls come from a user whose role has many permissions. Returns that login."""
    for user in "root", "reader":
        store.grpc("UserAdd", pb.AuthUserAddRequest(name=user, password="secret"))
        store.grpc("RoleAdd", pb.AuthRoleAddRequest(name=user))
        store.grpc("UserGrantRole", pb.AuthUserGrantRoleRequest(user=user, role=user))
    store.grpc_many("RoleGrantPermission", (pb.AuthRoleGrantPermissionRequest(name="reader", perm={"key": key}) for key in store.keys[::200]))
    store.grpc("AuthEnable", pb.AuthEnableRequest())
    login = pb.AuthenticateRequest(name="reader", password="secret")
    store.client.metadata = [("token", pb.AuthenticateResponse.FromString(store.grpc("Authenticate", login)[0]).token)]
    return login


def logged_in(method: str, request: Callable[[Store], Any]) -> Callable[[Store], Calls]:
    def prepare(store: Store) -> Calls:
        log_in(store)
        return same(method, request(store))(store)

    return prepare


def reset_root_password(store: Store) -> Operation:
    log_in(store)
    file = etcd_command_rows.new_path(store)
    file.write_text("secret\n")
    return lambda _: run_command(store.setup.binary, "user", "reset-root-password", f"--data-dir={store.node.data_dir}", f"--password-file={file}")


@contextlib.contextmanager
def open_filled_store(setup: Setup) -> Iterator[Store]:
    with open_store(setup) as store:
        store.keys = store.fill("data", setup.size)
        yield store


SUITE = Suite(10_000, "keys", "etcd", open_filled_store, [
    *(Row(f"grpc/{name}", job, grpc(calls)) for name, job, calls in CALLS),
    Row("grpc/list-stream", Job.LINEAR, grpc(same("RangeStream", pb.RangeRequest(**DATA)))),
    Row("grpc/watch-cancel", Job.CONSTANT, watch_and_cancel),
    Row("grpc/watch-event", Job.CONSTANT, lambda store: watch_event(store, store.keys[::50], 1)),
    Row("grpc/watch-fan-out", Job.LINEAR, lambda store: watch_event(store, [], store.setup.size // 100)),
    Row("grpc/watch-replay", Job.LINEAR, watch_replay),
    *(Row(f"gateway/{name}", job, gateway(calls)) for name, job, calls in CALLS),
    Row("gateway/watch-replay", Job.LINEAR, gateway_watch_replay),
    *(Row(f"http{path}", Job.CONSTANT, page(path)) for path in ("/health", "/readyz", "/metrics", "/version")),
    *(Row(f"grpc/{name}", job, grpc(calls), is_once) for name, job, calls, is_once in MAINTENANCE),
    Row("gateway/snapshot", Job.LINEAR, gateway(same("Snapshot", pb.SnapshotRequest()))),
    *etcd_command_rows.ROWS,
    # These are last, because authentication stays enabled.
    Row("grpc/auth-login", Job.CONSTANT, grpc(logged_in("Authenticate", log_in))),
    Row("grpc/auth-get", Job.CONSTANT, grpc(logged_in("Range", lambda store: pb.RangeRequest(key=store.keys[0])))),
    Row("grpc/auth-role-get", Job.LINEAR, grpc(logged_in("RoleGet", lambda _: pb.AuthRoleGetRequest(role="reader")))),
    Row("command/reset-root-password", Job.CONSTANT, reset_root_password, has_original=False),
])
