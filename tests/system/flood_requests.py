"""Valid and costly requests for every_route.py, and the data that makes them costly.

Each table gives the requests of a method or an opcode. A flood sends them in turn. The first one must succeed on an idle member.
"""

import importlib
import struct

from etcd_client import pb
from raw_client import RawClient, TxnClient, encode
from zookeeper_wire import OPEN_ACL, Link, acl, data, text, transaction, vector

lock_pb, election_pb = (importlib.import_module(f"etcd.{name}_pb2") for name in ("lock", "election"))

LARGE = bytes(1_000_000)
LISTED = 2000  # keys or znodes of 1 KB
USER, PASSWORD = "flooder", "flood"
LEASE, HOLDER_LEASE = 1, 2  # the second one holds the lock, and leads the election
LARGE_KEY = b"flood/large"
LIST = {"key": b"flood/list/", "range_end": b"flood/list0"}

#: The methods that take many requests on one stream.
STREAMS = {"/etcdserverpb.Watch/Watch", "/etcdserverpb.Lease/LeaseKeepAlive", "/tikvpb.Tikv/BatchCommands", "/pdpb.PD/QueryRegion", "/pdpb.PD/Tso"}
#: The methods that wait for HOLDER_LEASE, so that they never respond.
WAITING = {"/v3lockpb.Lock/Lock", "/v3electionpb.Election/Campaign"}


def listed_keys():
    return [b"flood/list/%04d" % number for number in range(LISTED)]


# ---- etcd

def store_etcd_data(client):
    """`client` is root. The flood's user gets the role root too, so a table must have no request that harms the cluster by its meaning."""
    client.call("Auth", "UserAdd", pb.AuthUserAddRequest(name=USER, password=PASSWORD), pb.AuthUserAddResponse, 60)
    client.call("Auth", "UserGrantRole", pb.AuthUserGrantRoleRequest(user=USER, role="root"), pb.AuthUserGrantRoleResponse, 60)
    client.call("Auth", "RoleAdd", pb.AuthRoleAddRequest(name="other"), pb.AuthRoleAddResponse, 60)
    grant = pb.AuthRoleGrantPermissionRequest(name="other", perm={"key": b"k" * 100_000})
    client.call("Auth", "RoleGrantPermission", grant, pb.AuthRoleGrantPermissionResponse, 60)
    for lease in (LEASE, HOLDER_LEASE):
        client.lease_grant(86_400, lease, 60)
    client.put(LARGE_KEY, LARGE, 60)
    puts = [pb.RequestOp(request_put=pb.PutRequest(key=key, value=bytes(1000), lease=LEASE)) for key in listed_keys()]
    for at in range(0, LISTED, 100):
        client.txn(pb.TxnRequest(success=puts[at:at + 100]), 60)
    client.put(b"flood/lock/%x" % HOLDER_LEASE, LARGE, 60, lease=HOLDER_LEASE)


def etcd_requests():
    """Users and roles do not change: as on etcd, each such change makes the logins in progress begin again."""
    large_range = pb.RangeRequest(key=LARGE_KEY)
    large_put = pb.PutRequest(key=b"flood/written", value=LARGE, prev_kv=True)
    ranges = [large_range, pb.RangeRequest(**LIST), pb.RangeRequest(**LIST, sort_order="DESCEND", sort_target="VALUE")]
    everything = {"key": b"\0", "range_end": b"\0", "prev_kv": True}
    watches = [everything, {**everything, "start_revision": 1}, {"key": b"k" * 2000}]
    return {
        "/etcdserverpb.KV/Range": ranges,
        "/etcdserverpb.KV/RangeStream": ranges[:2],
        "/etcdserverpb.KV/Put": [large_put],
        "/etcdserverpb.KV/DeleteRange": [pb.DeleteRangeRequest(key=b"k" * len(LARGE), prev_kv=True)],
        "/etcdserverpb.KV/Txn": [pb.TxnRequest(success=[pb.RequestOp(request_put=large_put), pb.RequestOp(request_range=ranges[1])]),
                                 pb.TxnRequest(success=[pb.RequestOp(request_range=large_range)] * 20)],
        "/etcdserverpb.Watch/Watch": [*(pb.WatchRequest(create_request=watch) for watch in watches), pb.WatchRequest(progress_request={})],
        "/etcdserverpb.Lease/LeaseGrant": [pb.LeaseGrantRequest(TTL=5)],
        "/etcdserverpb.Lease/LeaseKeepAlive": [pb.LeaseKeepAliveRequest(ID=LEASE)],
        "/etcdserverpb.Lease/LeaseTimeToLive": [pb.LeaseTimeToLiveRequest(ID=LEASE, keys=True)],
        "/etcdserverpb.Lease/LeaseLeases": [pb.LeaseLeasesRequest()],
        "/etcdserverpb.Cluster/MemberList": [pb.MemberListRequest(linearizable=True)],
        "/etcdserverpb.Maintenance/Status": [pb.StatusRequest()],
        "/etcdserverpb.Maintenance/Defragment": [pb.DefragmentRequest()],
        "/etcdserverpb.Maintenance/Hash": [pb.HashRequest()],
        "/etcdserverpb.Maintenance/HashKV": [pb.HashKVRequest()],
        "/etcdserverpb.Maintenance/Snapshot": [pb.SnapshotRequest()],
        "/etcdserverpb.Auth/Authenticate": [pb.AuthenticateRequest(name=USER, password=guess) for guess in [PASSWORD, *map(str, range(198)), "p" * len(LARGE)]],
        "/etcdserverpb.Auth/RoleGet": [pb.AuthRoleGetRequest(role="other")],
        "/v3lockpb.Lock/Lock": [lock_pb.LockRequest(name=b"flood/lock", lease=LEASE)],
        "/v3lockpb.Lock/Unlock": [lock_pb.UnlockRequest(key=b"k" * len(LARGE))],
        "/v3electionpb.Election/Campaign": [election_pb.CampaignRequest(name=b"flood/lock", lease=LEASE, value=LARGE)],
        "/v3electionpb.Election/Leader": [election_pb.LeaderRequest(name=b"flood/lock")],
        "/v3electionpb.Election/Observe": [election_pb.LeaderRequest(name=b"flood/lock")],
    }


# ---- TiKV

def store_tikv_data(cluster):
    raw, txn = RawClient(cluster), TxnClient(cluster)
    pairs = [(LARGE_KEY, LARGE), *((key, bytes(1000)) for key in listed_keys())]
    assert not raw.send("RawBatchPut", LARGE_KEY, *((2, encode([(2, key), (3, value)])) for key, value in pairs))
    start = txn.timestamp()
    assert not txn.send("KvPrewrite", LARGE_KEY, *((2, encode([(2, key), (3, value)])) for key, value in pairs), (3, LARGE_KEY), (4, start), (5, 60_000))
    assert not txn.send("KvCommit", LARGE_KEY, (2, start), *((3, key) for key, _ in pairs), (4, txn.timestamp()))


def _keys(field, keys):
    return [(field, key) for key in keys]


def _tikv_requests(context, commands, batched):
    """`commands`: the fields of each command. `batched`: the name and the field number of the one that BatchCommands repeats."""
    messages = {name: encode([(1, context), *fields]) for name, fields in commands.items()}
    name, field = batched
    batch = [*[(1, encode([(field, messages[name])]))] * 100, *((2, number) for number in range(100))]
    return {
        **{f"/tikvpb.Tikv/{name}": [message] for name, message in messages.items()},
        "/tikvpb.Tikv/BatchCommands": [encode(batch)],
        "/pdpb.PD/QueryRegion": [encode(_keys(4, listed_keys()[:1000]))],
        "/pdpb.PD/BatchScanRegions": [encode(_keys(3, [encode([(1, key), (2, key + b"0")]) for key in listed_keys()[:1000]]))],
    }


def raw_requests(context):
    """`context` names the range of LARGE_KEY."""
    absent = [key + b"/absent" for key in listed_keys()]
    return _tikv_requests(context, {
        "RawGet": [(2, LARGE_KEY)],
        "RawBatchGet": _keys(2, [LARGE_KEY, *listed_keys()]),
        "RawPut": [(2, LARGE_KEY), (3, LARGE)],
        "RawBatchPut": _keys(2, [encode([(2, key), (3, bytes(1000))]) for key in listed_keys()[:1000]]),
        "RawBatchDelete": _keys(2, absent),
        "RawScan": [(2, LARGE_KEY), (3, 10_000)],
        "RawDeleteRange": [(2, absent[0]), (3, absent[0] + b"0")],
        "RawCompareAndSwap": [(2, LARGE_KEY), (3, LARGE), (5, LARGE)],
        "RawChecksum": [(3, encode([(1, LARGE_KEY), (2, LIST["range_end"])]))],
    }, ("RawGet", 13))


def txn_requests(context, now):
    """The writes use keys before LARGE_KEY, so that no read meets their locks."""
    keys = [b"flood/%d/%04d" % (now, number) for number in range(1000)]
    return _tikv_requests(context, {
        "KvGet": [(2, LARGE_KEY), (3, now)],
        "KvBatchGet": [*_keys(2, [LARGE_KEY, *listed_keys()]), (3, now)],
        "KvScan": [(2, LARGE_KEY), (3, 10_000), (4, now)],
        "KvPrewrite": [*_keys(2, [encode([(2, key), (3, bytes(1000))]) for key in keys]), (3, keys[0]), (4, now), (5, 3000)],
        "KvPessimisticLock": [*_keys(2, [encode([(1, 5), (2, key + b"/lock")]) for key in keys]), (3, keys[0]), (4, now), (5, 3000), (6, now)],
        "KVPessimisticRollback": [(2, now), (3, now), *_keys(4, keys)],
        "KvCommit": [(2, now), *_keys(3, keys), (4, now + 1)],
        "KvBatchRollback": [(2, now), *_keys(3, keys)],
        "KvCheckSecondaryLocks": [*_keys(2, keys), (3, now)],
        "KvScanLock": [(2, now), (4, 10_000)],
        "KvResolveLock": [(2, now), *_keys(5, keys)],
    }, ("KvGet", 1)) | {
        "/pdpb.PD/Tso": [encode([(2, 1000)])],
        "/pdpb.PD/UpdateServiceGCSafePoint": [encode([(2, b"flood%d" % number), (3, 5), (4, now)]) for number in range(200)],
    }


# ---- ZooKeeper

def _int(number):
    return struct.pack(">i", number)


def _create(path, content, flags=0):
    return text(path) + data(content) + acl(OPEN_ACL) + _int(flags)


def _multi(kind, parts):
    return transaction(kind, [(part, body, "") for part, body in parts])[1]


def store_znodes(port):
    link = Link(port, 40_000)
    for path, content in [("/large", LARGE), ("/written", b""), ("/list", b""), ("/ephemeral", b"")]:
        assert link.ask(1, _create(path, content), "")[2] == 0
    for at in range(0, LISTED, 500):
        assert link.ask(14, _multi(14, [(1, _create(f"/list/{number:0200}", bytes(800))) for number in range(at, at + 500)]), "")[2] == 0
    link.close()


def zookeeper_requests():
    """By the names in src/zookeeper/tree/protocol.h. A large create finds its znode, so it passes the log, and stores nothing."""
    absent = [text(f"/absent/{number:01000}") for number in range(2000)]
    large, children, watch, any_version = text("/large"), text("/list"), b"\1", _int(-1)
    long_path = text("/" + "p" * 500_000)
    no_paths = vector([])
    return {
        "create": [_create("/large", LARGE)],
        "create2": [_create("/ephemeral/", b"", flags=3)],
        "create_container": [_create("/large", LARGE, flags=4)],
        "create_if_not_exists": [_create("/large", LARGE)],
        "erase": [long_path + any_version],
        "try_erase": [long_path + any_version],
        "erase_recursive": [long_path + _int(100)],
        "set_data": [text("/written") + data(LARGE) + any_version],
        "set_acl": [text("/written") + acl([*OPEN_ACL, *((1, "digest", f"user{number}:hash") for number in range(1000))]) + any_version],
        "multi": [_multi(14, [(5, text("/written") + data(bytes(1000)) + any_version)] * 900)],
        "exists": [path + watch for path in absent],
        "get_data": [large + watch],
        "get_acl": [text("/written")],
        "get_children": [children + watch],
        "get_children2": [children + watch],
        "get_all_children_number": [text("/")],
        "get_ephemerals": [text("/")],
        "list_filtered": [children + watch + b"\0"],
        "list_with_data": [children + watch + b"\0\1\1"],
        "list_recursive": [children + _int(10 * LISTED)],
        "multi_read": [_multi(22, [(4, large + b"\0"), (8, children + b"\0")] * 5)],
        "sync": [long_path],
        "add_watch": [path + _int(1) for path in absent],
        "set_watches": [struct.pack(">q", 0) + no_paths + vector(absent[at:at + 500]) + no_paths for at in range(0, len(absent), 500)],
        "set_watches2": [struct.pack(">q", 0) + vector(absent[:400]) + no_paths * 3 + vector(absent[400:800])],
        "auth": [_int(0) + text("digest") + data(b"user%d:password" % number) for number in range(2000)],
    }
