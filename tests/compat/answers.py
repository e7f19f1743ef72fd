"""Sends every kind of request to one node and writes down each field of each answer, so that two servers can be compared.

    python3 tests/compat/answers.py HOST:PORT > tests/compat/recorded/answers_of_etcd.txt

made that file, from a new etcd 3.7.3 that is alone in its cluster.
"""

import pathlib
import queue
import sys

import grpc
from google.protobuf.unknown_fields import UnknownFieldSet

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "harness"))

from etcd_client import Client, pb  # noqa: E402
from processes import CALL_SECONDS, wait_until  # noqa: E402

#: Fields that differ between two clusters or over time. Only the type of their value is written down.
KINDS = {
    "id": {"cluster_id", "member_id", "leader", "ID", "memberID"},
    "size": {"dbSize", "dbSizeInUse", "dbSizeQuota", "raftIndex", "raftTerm", "raftAppliedIndex", "raft_term",
             "blob"},
    "text": {"version", "storageVersion", "name", "peerURLs", "clientURLs"},
}
KIND_OF = {field: kind for kind, names in KINDS.items() for field in names}
LEASE = 7_587_000_000_001
TTL = 600


def value_of(name, value):
    kind = KIND_OF.get(name)
    if name == "TTL" and TTL - 60 < value < TTL:
        return repr(TTL)  # it runs
    if kind is None or not value or (name == "version" and isinstance(value, int)):  # of a key
        return repr(value)
    if kind == "size" and isinstance(value, int) and value < 0:
        return f"a negative size: {value}"
    return f"an {kind}" if kind == "id" else f"a {kind}"


def fields(message, prefix=""):
    """One line for each field that the message's type has, set or not."""
    assert not len(UnknownFieldSet(message)), f"{type(message).__name__} has fields that proto/ does not know"
    for field in message.DESCRIPTOR.fields:
        name = prefix + field.name
        if field.is_repeated:
            items = list(getattr(message, field.name))
            if field.name == "members":
                items.sort(key=lambda member: member.name)  # servers order them by id
            yield f"{name}: {len(items)}"
            for number, item in enumerate(items):
                if field.type == field.TYPE_MESSAGE:
                    yield from fields(item, f"{name}[{number}].")
                else:
                    yield f"{name}[{number}]: {value_of(field.name, item)}"
        elif field.type == field.TYPE_MESSAGE:
            if message.HasField(field.name):
                yield from fields(getattr(message, field.name), name + ".")
            else:
                yield f"{name}: absent"
        elif field.containing_oneof is None or message.HasField(field.name):
            # Hash is of the whole database, which holds more than keys.
            kind = "blob" if name == "hash" and message.DESCRIPTOR.name == "HashResponse" else field.name
            yield f"{name}: {value_of(kind, getattr(message, field.name))}"


class Questions:
    def __init__(self, endpoint):
        self.client = Client(endpoint)
        self.lines = []

    def note(self, title, answer):
        self.lines += [f"== {title}", *fields(answer)]

    def ask(self, title, service, method, request, answer_type):
        """The answer, or None after an error. Both are recorded."""
        try:
            answer = self.client.call(service, method, request, answer_type)
        except grpc.RpcError as error:
            self.lines += [f"== {title}", f"{error.code().name}: {error.details()}"]
            return None
        self.note(title, answer)
        return answer

    def range(self, title, **request):
        self.ask(title, "KV", "Range", pb.RangeRequest(**request), pb.RangeResponse)

    def put(self, title, **request):
        self.ask(title, "KV", "Put", pb.PutRequest(**request), pb.PutResponse)

    def delete(self, title, **request):
        self.ask(title, "KV", "DeleteRange", pb.DeleteRangeRequest(**request), pb.DeleteRangeResponse)

    def hash_kv(self, title, revision=0):
        self.ask(title, "Maintenance", "HashKV", pb.HashKVRequest(revision=revision), pb.HashKVResponse)

    def state(self, when):
        """The requests for a new cluster and for a used one."""
        status = self.ask(f"Status, {when}", "Maintenance", "Status", pb.StatusRequest(), pb.StatusResponse)
        self.lines.append(f"dbSizeInUse is at most dbSize: {status.dbSizeInUse <= status.dbSize}")
        self.lines.append(f"raftAppliedIndex is at most raftIndex: {status.raftAppliedIndex <= status.raftIndex}")
        self.hash_kv(f"HashKV, {when}")
        self.ask(f"Hash, {when}", "Maintenance", "Hash", pb.HashRequest(), pb.HashResponse)
        self.ask(f"MemberList, {when}", "Cluster", "MemberList", pb.MemberListRequest(linearizable=True),
                 pb.MemberListResponse)
        self.ask(f"Alarm, {when}", "Maintenance", "Alarm", pb.AlarmRequest(), pb.AlarmResponse)
        self.ask(f"Defragment, {when}", "Maintenance", "Defragment", pb.DefragmentRequest(), pb.DefragmentResponse)
        self.ask(f"LeaseLeases, {when}", "Lease", "LeaseLeases", pb.LeaseLeasesRequest(), pb.LeaseLeasesResponse)
        self.range(f"Range of nothing, {when}", key=b"absent")
        self.delete(f"DeleteRange of nothing, {when}", key=b"absent")
        self.snapshot(when)

    def snapshot(self, when):
        stream = self.client.channel.unary_stream(
            "/etcdserverpb.Maintenance/Snapshot", request_serializer=lambda message: message.SerializeToString(),
            response_deserializer=pb.SnapshotResponse.FromString)
        pieces = list(stream(pb.SnapshotRequest(), timeout=CALL_SECONDS))
        pieces[0].remaining_bytes = 0  # as many as the database is larger than one message
        self.note(f"Snapshot, {when}, first message", pieces[0])
        self.note(f"Snapshot, {when}, last message", pieces[-1])
        self.lines.append(f"the last blob has {len(pieces[-1].blob)} bytes")

    def leases(self):
        lease = {"ID": LEASE}
        self.ask("LeaseGrant", "Lease", "LeaseGrant", pb.LeaseGrantRequest(TTL=TTL, **lease), pb.LeaseGrantResponse)
        self.put("Put with a lease", key=b"leased", value=b"x", lease=LEASE)
        self.ask("LeaseTimeToLive", "Lease", "LeaseTimeToLive", pb.LeaseTimeToLiveRequest(keys=True, **lease),
                 pb.LeaseTimeToLiveResponse)
        self.note("LeaseKeepAlive", self.client.lease_keep_alive(LEASE))
        self.ask("LeaseLeases, one lease", "Lease", "LeaseLeases", pb.LeaseLeasesRequest(), pb.LeaseLeasesResponse)
        self.ask("LeaseRevoke", "Lease", "LeaseRevoke", pb.LeaseRevokeRequest(**lease), pb.LeaseRevokeResponse)
        self.ask("LeaseTimeToLive of no lease", "Lease", "LeaseTimeToLive", pb.LeaseTimeToLiveRequest(**lease),
                 pb.LeaseTimeToLiveResponse)
        self.note("LeaseKeepAlive of no lease", self.client.lease_keep_alive(LEASE))

    def keys(self):
        self.put("Put, new key", key=b"a", value=b"1")
        self.put("Put, known key", key=b"a", value=b"2", prev_kv=True)
        self.range("Range", key=b"a")
        self.range("Range, keys only", key=b"a", keys_only=True)
        self.range("Range, count only", key=b"a", count_only=True)
        txn = pb.TxnRequest(
            compare=[pb.Compare(key=b"a", target=pb.Compare.VERSION, result=pb.Compare.EQUAL, version=2)],
            success=[pb.RequestOp(request_put=pb.PutRequest(key=b"b", value=b"1")),
                     pb.RequestOp(request_range=pb.RangeRequest(key=b"a", range_end=b"c", limit=1)),
                     pb.RequestOp(request_delete_range=pb.DeleteRangeRequest(key=b"a", prev_kv=True)),
                     pb.RequestOp(request_txn=pb.TxnRequest())])
        self.ask("Txn", "KV", "Txn", txn, pb.TxnResponse)
        self.ask("Txn of nothing", "KV", "Txn", pb.TxnRequest(), pb.TxnResponse)

    def watches(self):
        requests = queue.Queue()
        answers = self.client.watch(iter(requests.get, None))
        create = pb.WatchCreateRequest(key=b"a", range_end=b"z", start_revision=2, prev_kv=True)
        requests.put(pb.WatchRequest(create_request=create))
        self.note("Watch, created", next(answers))
        self.note("Watch, events of the past", next(answers))
        requests.put(pb.WatchRequest(progress_request=pb.WatchProgressRequest()))
        self.note("Watch, progress", next(answers))
        requests.put(pb.WatchRequest(cancel_request=pb.WatchCancelRequest(watch_id=0)))
        self.note("Watch, cancelled", next(answers))
        requests.put(None)
        answers.cancel()

    def watch_of_compacted(self):
        create = pb.WatchCreateRequest(key=b"a", start_revision=1)
        answers = self.client.watch(iter([pb.WatchRequest(create_request=create)]))
        self.note("Watch of a compacted revision, created", next(answers))
        self.note("Watch of a compacted revision, cancelled", next(answers))
        answers.cancel()

    def compaction(self, revision):
        self.hash_kv(f"HashKV at {revision}, before it is compacted", revision)
        self.ask(f"Compact at {revision}", "KV", "Compact", pb.CompactionRequest(revision=revision, physical=True),
                 pb.CompactionResponse)
        self.hash_kv(f"HashKV at {revision}, the compacted revision", revision)
        self.hash_kv("HashKV of the present", 0)
        self.hash_kv("HashKV of a compacted revision", 2)
        self.hash_kv("HashKV of the future", 1000)

    def alarms(self):
        member = self.client.status().header.member_id
        alarm = {"memberID": member, "alarm": pb.NOSPACE}
        for title, action in (("Alarm, activated", pb.AlarmRequest.ACTIVATE), ("Alarm, asked for", pb.AlarmRequest.GET),
                              ("Alarm, deactivated", pb.AlarmRequest.DEACTIVATE)):
            self.ask(title, "Maintenance", "Alarm", pb.AlarmRequest(action=action, **alarm), pb.AlarmResponse)

    def members(self):
        added = self.ask("MemberAdd of a learner", "Cluster", "MemberAdd",
                         pb.MemberAddRequest(peerURLs=["http://127.0.0.1:1"], isLearner=True), pb.MemberAddResponse)
        learner = added.member.ID
        self.ask("MemberUpdate", "Cluster", "MemberUpdate",
                 pb.MemberUpdateRequest(ID=learner, peerURLs=["http://127.0.0.1:2"]), pb.MemberUpdateResponse)
        self.ask("MemberPromote too early", "Cluster", "MemberPromote", pb.MemberPromoteRequest(ID=learner),
                 pb.MemberPromoteResponse)
        self.ask("MemberRemove", "Cluster", "MemberRemove", pb.MemberRemoveRequest(ID=learner),
                 pb.MemberRemoveResponse)


def is_settled(status):
    """etcd decides the versions of the cluster and of its storage some seconds after the first start."""
    return status.leader != 0 and status.storageVersion != ""


def transcript(endpoint):
    questions = Questions(endpoint)
    wait_until(lambda: is_settled(questions.client.status()), "the node settles")
    questions.state("new cluster")
    questions.keys()
    questions.watches()
    questions.leases()
    questions.compaction(4)
    questions.watch_of_compacted()
    questions.alarms()
    questions.members()
    questions.state("used cluster")
    questions.client.close()
    return questions.lines


if __name__ == "__main__":
    print("\n".join(transcript(sys.argv[1])))
