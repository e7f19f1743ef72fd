"""Sends JSON requests to one node's gateway and writes down its answers, so that two servers can be compared.

    python3 tests/compat/gateway_answers.py HOST:PORT > tests/compat/recorded/gateway_answers_of_etcd.txt

made that file, from a new etcd 3.7.3 that is alone in its cluster.
"""

import base64
import http.client
import json
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "harness"))

from processes import CALL_SECONDS, wait_until  # noqa: E402

#: Values that differ between two clusters or over time.
VARIES = {"cluster_id", "member_id", "raft_term", "memberID", "leader", "raftIndex", "raftTerm", "raftAppliedIndex",
          "dbSize", "dbSizeInUse", "hash", "name", "peerURLs", "clientURLs", "blob", "version"}
LEASE = 7_587_000_000_001


def base64_of(text):
    return base64.b64encode(text.encode()).decode()


def settled(value, name="", container=()):
    if isinstance(value, dict):
        return {key: settled(item, key, value) for key, item in value.items() if key != "remaining_bytes"}
    if isinstance(value, list) and name not in VARIES:
        return [settled(item) for item in value]
    is_of_a_key = name == "version" and "mod_revision" in container
    is_of_a_member = name == "ID" and "peerURLs" in container
    if is_of_a_member or (name in VARIES and not is_of_a_key):
        return type(value).__name__
    return "unexpected text" if name == "message" and str(value).startswith("proto:") else value


class Questions:
    def __init__(self, endpoint):
        self.endpoint = endpoint
        self.lines = []

    def open(self, path, body, headers=None, method="POST", timeout=CALL_SECONDS):
        connection = http.client.HTTPConnection(self.endpoint, timeout=timeout)
        text = body if isinstance(body, str) else json.dumps(body)
        connection.request(method, path, text, {"Content-Type": "application/json", **(headers or {})})
        return connection, connection.getresponse()

    def note(self, title, answer, lines):
        kind = answer.headers.get("Content-Type").partition(";")[0]
        self.lines.append(f"== {title}: {answer.status} {kind}")
        for line in lines:
            is_json = kind == "application/json" and line
            self.lines.append(json.dumps(settled(json.loads(line)), sort_keys=True) if is_json else line)

    def ask(self, path, body, title="", **options):
        """The whole answer; one line for each message of a stream."""
        connection, answer = self.open(path, body, **options)
        text = answer.read().decode()
        connection.close()
        self.note(f"{path} {title}".strip(), answer, text.splitlines())
        return json.loads(text.splitlines()[0]) if answer.status == 200 and text else None

    def first_lines(self, path, body, count, title=""):
        """The first messages of a stream that goes on."""
        connection, answer = self.open(path, body)
        lines = [answer.readline().decode().rstrip("\n") for _ in range(count)]
        connection.close()
        self.note(f"{path} {title}".strip(), answer, lines)

    def keys(self):
        key = {"key": base64_of("a")}
        self.ask("/v3/kv/put", {**key, "value": base64_of("1")}, "new key")
        self.ask("/v3/kv/put", {**key, "value": base64_of("2"), "prev_kv": True}, "known key")
        self.ask("/v3/kv/range", key)
        self.ask("/v3/kv/range", {"key": base64_of("a"), "rangeEnd": base64_of("b"), "sortOrder": "DESCEND",
                                  "sort_target": 1, "limit": "3", "nonsense": {"a": [1]}}, "in other forms")
        self.ask("/v3/kv/range", {**key, "count_only": True}, "count only")
        self.ask("/v3/kv/range", {"key": base64_of("absent")}, "of nothing")
        self.ask("/v3/kv/txn", {
            "compare": [{**key, "target": "VERSION", "result": "EQUAL", "version": "2"}],
            "success": [{"requestPut": {"key": base64_of("b"), "value": base64_of("1")}},
                        {"request_range": key}, {"request_delete_range": {**key, "prev_kv": True}}]})
        self.ask("/v3/kv/deleterange", {"key": base64_of("absent")})
        self.ask("/v3/kv/compaction", {"revision": 3})

    def refusals(self):
        self.ask("/v3/kv/range", "", "without a body")
        self.ask("/v3/kv/range", "{", "half a body")
        self.ask("/v3/kv/range", "{bad}", "no JSON")
        self.ask("/v3/kv/range", "[]", "a list")
        self.ask("/v3/kv/range", {"key": 5}, "a number as key")
        self.ask("/v3/kv/range", {"key": "%%"}, "no base64 as key")
        self.ask("/v3/kv/range", {"key": base64_of("a"), "sort_order": "NOPE"}, "an unknown enumerator")
        self.ask("/v3/kv/range", {"key": base64_of("a"), "revision": 1}, "of a compacted revision")
        self.ask("/v3/kv/range", '{"key":"YQ=="} and more', "with text after the body")
        self.ask("/v3/lease/revoke", {"ID": 5}, "unknown")
        self.ask("/v3/nothing", {}, "no such path")
        self.ask("/v3/kv/range", "", "with GET", method="GET")
        self.ask("/v3beta/kv/range", {"key": base64_of("b")}, "older prefix")
        self.ask("/v3alpha/kv/range", {"key": base64_of("b")}, "oldest prefix")

    def streams(self):
        self.first_lines("/v3/watch", {"create_request": {"key": base64_of("b"), "start_revision": 3}}, 2)
        self.first_lines("/v3/watch", {"createRequest": {"key": base64_of("b"), "start_revision": 1}}, 2, "compacted")
        self.ask("/v3/lease/grant", {"ID": LEASE, "TTL": "600"})
        self.ask("/v3/lease/keepalive", f'{{"ID":{LEASE}}} {{"ID":"6"}}', "twice")
        self.ask("/v3/watch", {"create_request": {"key": base64_of("b")}}, "until the deadline",
                 headers={"Grpc-Timeout": "300m"})
        self.ask("/v3/lease/leases", {})
        self.ask("/v3/kv/lease/timetolive", {"ID": "6"})
        self.ask("/v3/kv/lease/revoke", {"ID": LEASE})
        self.first_lines("/v3/maintenance/snapshot", {}, 1)

    def others(self):
        for path in ("cluster/member/list", "maintenance/status", "maintenance/alarm", "maintenance/hashkv",
                     "maintenance/defragment"):
            self.ask(f"/v3/{path}", {})
        self.ask("/v3/maintenance/downgrade", {"action": "VALIDATE", "version": "3.1"}, "too old")
        self.ask("/v3/maintenance/downgrade", {"action": "ENABLE", "version": "x"}, "no version")
        self.ask("/v3/maintenance/downgrade", {"action": "CANCEL"}, "nothing to cancel")

    def wait_for_one_key(self, begin, end):
        """The client may hear of its deadline before its key is deleted."""
        def has_one_key():
            connection, answer = self.open("/v3/kv/range", {"key": base64_of(begin), "range_end": base64_of(end)})
            count = json.loads(answer.read())["count"]
            connection.close()
            return count == "1"

        wait_until(has_one_key, "one key is left")

    def locks(self):
        self.ask("/v3/lease/grant", {"ID": LEASE, "TTL": "600"}, "for locks")
        self.ask("/v3/lease/grant", {"ID": LEASE + 1, "TTL": "600"}, "for locks")
        name = {"name": base64_of("lock")}
        held = self.ask("/v3/lock/lock", {**name, "lease": LEASE})
        self.ask("/v3/lock/lock", {**name, "lease": LEASE}, "again")
        self.ask("/v3/lock/lock", {**name, "lease": LEASE + 1}, "that is taken", headers={"Grpc-Timeout": "300m"})
        self.wait_for_one_key("lock/", "lock0")
        self.ask("/v3/kv/range", {"key": base64_of("lock/"), "range_end": base64_of("lock0")}, "of the lock's keys")
        self.ask("/v3/lock/unlock", {"key": held["key"]})
        self.ask("/v3/lock/unlock", {"key": held["key"]}, "again")
        self.ask("/v3/lock/lock", {**name, "lease": 77}, "with an unknown lease")

    def elections(self):
        name = {"name": base64_of("election")}
        self.ask("/v3/election/leader", name, "without a leader")
        won = self.ask("/v3/election/campaign", {**name, "lease": LEASE, "value": base64_of("one")})
        leader = {"leader": won["leader"]}
        self.ask("/v3/election/campaign", {**name, "lease": LEASE, "value": base64_of("two")}, "again")
        self.ask("/v3/election/leader", name)
        self.ask("/v3/election/proclaim", {**leader, "value": base64_of("three")})
        self.first_lines("/v3/election/observe", name, 1)
        self.ask("/v3/election/resign", leader)
        self.ask("/v3/election/resign", leader, "again")
        self.ask("/v3/election/proclaim", {**leader, "value": base64_of("four")}, "after the end")
        self.ask("/v3/election/proclaim", {}, "without a leader")
        self.ask("/v3/election/resign", {}, "without a leader")


def is_settled(endpoint):
    """etcd decides the versions of the cluster and of its storage some seconds after the first start."""
    connection = http.client.HTTPConnection(endpoint, timeout=CALL_SECONDS)
    connection.request("GET", "/version")
    versions = json.loads(connection.getresponse().read())
    return versions["etcdcluster"] != "not_decided" and versions.get("storage") != "unknown"


def transcript(endpoint):
    wait_until(lambda: is_settled(endpoint), "the node settles")
    questions = Questions(endpoint)
    questions.keys()
    questions.refusals()
    questions.streams()
    questions.others()
    questions.locks()
    questions.elections()
    return questions.lines


if __name__ == "__main__":
    print("\n".join(transcript(sys.argv[1])))
