"""A watch that resumes reads about as many records as it delivers, however long the history of other keys is."""

import contextlib
import queue
import random

import pytest
from etcd_client import Client, pb
from processes import Cluster

FOR_EVERY_PROTOCOL = False

QUIET_KEYS = 200
WIDE_KEYS = 50_000  # more than the first step of a search visits
CHANGES = 1000
OTHER_PUTS = 100  # beside each change; together they exceed the caches


def commit_all(link, transactions):
    """Each transaction is a list of RequestOp."""
    call = link.channel.unary_unary("/etcdserverpb.KV/Txn")
    for start in range(0, len(transactions), 16):
        for future in [call.future(pb.TxnRequest(success=one).SerializeToString(), timeout=120) for one in transactions[start:start + 16]]:
            future.result()


def put(key, value=b"event"):
    return pb.RequestOp(request_put=pb.PutRequest(key=key, value=value))


@pytest.fixture(scope="module")
def history(tmp_path_factory):
    """A follower that has restarted after it led, the revision before the history, and the keys that changed since."""
    with Cluster(tmp_path_factory.mktemp("cluster"), extra_flags=[f"--memory-limit-bytes={256 << 20}"]) as cluster:
        member = cluster.start().leader()
        wide = [b"wide/%06d" % number for number in range(WIDE_KEYS)]
        changed = [b"quiet/%03d/key" % number for number in range(QUIET_KEYS)] + random.Random(1).sample(wide, CHANGES)
        random.Random(2).shuffle(changed)
        others = [put(b"other/%d" % number, b"v" * 500) for number in range(OTHER_PUTS)]
        with contextlib.closing(Client(member.endpoint)) as link:
            commit_all(link, [[put(key) for key in wide[start:start + 125]] for start in range(0, WIDE_KEYS, 125)])
            revision = link.range(b"none", timeout=60).header.revision
            commit_all(link, [[*others, put(key)] for key in changed])
        member.stop()
        cluster.leader()
        cluster.start()
        yield member, revision, changed


@pytest.mark.parametrize("ranges", [
    pytest.param([(b"quiet/%03d/key" % number, b"") for number in range(QUIET_KEYS)], id="keys"),
    pytest.param([(b"quiet/%03d/" % number, b"quiet/%03d0" % number) for number in range(QUIET_KEYS)], id="prefixes"),
    pytest.param([(b"wide/%06d" % number, b"wide0") for number in range(10)], id="wide ranges"),
])
def test_resumed_watches_read_little_more_than_their_events(history, ranges):
    member, revision, changed = history
    expected = [sorted(one for one in changed if one == key or key <= one < end) for key, end in ranges]
    events = sum(map(len, expected))
    before = member.metric("quorate_watch_history_records_total")
    requests = queue.SimpleQueue()
    for key, end in ranges:
        requests.put(pb.WatchRequest(create_request=pb.WatchCreateRequest(key=key, range_end=end, start_revision=revision + 1)))
    received = [[] for _ in ranges]
    with contextlib.closing(Client(member.endpoint)) as link:
        responses = link.watch(iter(requests.get, None))
        while sum(map(len, received)) < events:
            response = next(responses)
            received[response.watch_id] += response.events
        requests.put(None)
    assert [sorted(event.kv.key for event in one) for one in received] == expected
    assert all([event.kv.mod_revision for event in one] == sorted(event.kv.mod_revision for event in one) for one in received)
    assert events <= member.metric("quorate_watch_history_records_total") - before <= 10 * events, f"there are {OTHER_PUTS} records for each change"
