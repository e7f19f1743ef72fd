"""Unmodified clients of others, attached while nodes are restarted: etcdctl, python-etcd3 and etcd's Go client.

Each knows all members. No call may fail: their libraries repeat the calls that may be repeated. Their requests are part of the recorded
history. Each has a key of its own, which the workload neither puts nor deletes.
"""

import json
import pathlib
import subprocess
import sys
import threading
import time

import etcd3
from google.protobuf import json_format

from backups import etcdctl
from etcd_client import Client, pb
from processes import wait_for, whole_lines
from recording import Operation, Watch

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "compat" / "full_speed"))

from client_programs import BUILD, CLIENTS, build  # noqa: E402

PAUSE = 0.05
TIMEOUT = 30  # seconds for a call, and for a client to end


class KvClient:
    """Puts a value and reads it, again and again. A subclass makes the calls."""

    name = ""
    key = b""

    def __init__(self, cluster, recording, number):
        self.cluster = cluster
        self.recording = recording
        self.number = number
        self.failures = []
        self.revision = 0  # of the last acknowledged put
        self._ends = threading.Event()
        self._thread = threading.Thread(target=self._work, daemon=True)

    def put(self, value):
        """Returns the answer, or throws what the library throws."""
        raise NotImplementedError

    def get(self):
        raise NotImplementedError

    def start(self):
        self.members = {Client(node.endpoint).status().header.member_id: node.number for node in self.cluster.nodes}
        self._thread.start()
        return self

    def abandon(self):
        self._ends.set()

    def finish(self):
        """Returns the calls that failed."""
        self._ends.set()
        self._thread.join(timeout=2 * TIMEOUT)
        assert not self._thread.is_alive(), f"{self.name} did not end"
        return self.failures

    def _work(self):
        number = 0
        while not self._ends.wait(PAUSE) and not self.failures:
            number += 1
            value = b"%s.%d" % (self.key, number)
            if answer := self._carry_out("put", lambda: self.put(value), value=value):
                self.revision = answer.header.revision
                self._carry_out("range", self.get)

    def _carry_out(self, kind, call, **fields):
        operation = Operation(self.number, 0, kind, self.key, invoked=time.monotonic_ns(), **fields)
        answer = None
        try:
            answer = call()
        except Exception as error:  # whatever the library throws is a failed call
            self.failures.append(f"{kind} {self.key.decode()}: {error!r}")
        operation.returned = time.monotonic_ns()
        if answer:
            operation.outcome = "ok"
            operation.node = self.members[answer.header.member_id]
            operation.revision = answer.header.revision
            operation.kvs = tuple(answer.kvs) if kind == "range" else ()
        self.recording.add(operation)
        return answer


class Etcdctl(KvClient):
    """One command after the other, and one `etcdctl watch` for the whole time."""

    name = "etcdctl"
    key = b"k/etcdctl"
    watched = b"k"  # a prefix that most keys of the workload have

    def start(self):
        self.events = self.cluster.directory / "etcdctl-watch.json"
        self.watch_log = self.cluster.directory / "etcdctl-watch.log"
        with open(self.events, "w") as events, open(self.watch_log, "w") as log:
            self.watch = subprocess.Popen(
                ["etcdctl", f"--endpoints={self.cluster.endpoints}", "watch", self.watched.decode(), "--prefix", "--rev=1",
                 "-w=json"], stdin=subprocess.DEVNULL, stdout=events, stderr=log)
        return super().start()

    def abandon(self):
        super().abandon()
        self.watch.kill()
        self.watch.wait()

    def finish(self):
        """The watch must also have got everything up to this client's last put."""
        failures = super().finish()
        wait_for(lambda: self.watch.poll() is not None or self._told() >= self.revision, TIMEOUT,
                 f"`etcdctl watch` told up to revision {self.revision}")
        if self.watch.poll() is not None:
            failures.append(f"watch: ended with {self.watch.returncode}; see {self.watch_log}")
        self.abandon()
        self.recording.add_watch(Watch(self.number, 0, self.watched, b"l", 1, told=[
            event for answer in self._answers() for event in answer.events]))
        return failures

    def put(self, value):
        return self._call(pb.PutResponse(), "put", self.key.decode(), value.decode())

    def get(self):
        return self._call(pb.RangeResponse(), "get", self.key.decode())

    def _call(self, answer, *words):
        done = etcdctl(f"--command-timeout={TIMEOUT}s", "-w=json", *words, endpoint=self.cluster.endpoints)
        return json_format.Parse(done.stdout, answer, ignore_unknown_fields=True)

    def _answers(self):
        for line in whole_lines(self.events).splitlines():
            events = json.loads(line)["Events"] or []
            yield json_format.ParseDict({"events": events}, pb.WatchResponse(), ignore_unknown_fields=True)

    def _told(self):
        """The last revision that the watch has printed."""
        return max((answer.events[-1].kv.mod_revision for answer in self._answers() if answer.events), default=0)


class PythonEtcd3(KvClient):
    """The library takes one host and one port. gRPC itself takes a list of addresses, and sends each call to the next one."""

    name = "python-etcd3"
    key = b"k/python"

    def start(self):
        host, port = f"ipv4:{self.cluster.endpoints}".rsplit(":", 1)
        self.client = etcd3.client(host=host, port=int(port), timeout=TIMEOUT, grpc_options=[
            ("grpc.lb_policy_name", "round_robin"), ("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)])
        return super().start()

    def finish(self):
        failures = super().finish()
        self.client.close()
        return failures

    def put(self, value):
        return self.client.put(self.key, value)

    def get(self):
        """Repeats a read that a stopping or starting node refused, as etcd's Go client does by itself."""
        deadline = time.monotonic() + TIMEOUT
        while True:
            try:
                return self.client.get_response(self.key)
            except etcd3.exceptions.ConnectionFailedError:
                if time.monotonic() > deadline:
                    raise
            time.sleep(PAUSE)


class GoClient:
    """tests/compat/full_speed/go/careful.go checks by itself that nothing is lost. Its puts are recorded with unknown
    outcome, since it does not tell their revisions."""

    name = "clientv3 (Go)"

    def __init__(self, cluster, recording, number):
        self.cluster = cluster
        self.recording = recording
        self.number = number

    def start(self):
        self.began = time.monotonic_ns()
        self.log = self.cluster.directory / "go.log"
        with open(self.log, "w") as log:
            self.process = subprocess.Popen([*CLIENTS["go"][2], self.cluster.endpoints, "careful"], stdin=subprocess.PIPE,
                                            stdout=subprocess.PIPE, stderr=log, text=True)
        return self

    def abandon(self):
        self.process.kill()
        self.process.wait()

    def finish(self):
        """Returns the calls that failed."""
        try:
            output, _ = self.process.communicate(timeout=4 * TIMEOUT)  # closes its standard input, which ends it
        except subprocess.TimeoutExpired:
            self.abandon()
        if self.process.returncode != 0:
            return [f"ended with {self.process.returncode}; see {self.log}"]
        result = json.loads(output.splitlines()[-1])
        for key, count in result["written"].items():
            for number in range(1, count + 1):
                self.recording.add(Operation(self.number, 0, "put", key.encode(), value=f"{key}.{number}".encode(),
                                             invoked=self.began, returned=time.monotonic_ns()))
        return [f"{count} x {text}" for text, count in result["errors"].items()]


def attached_clients(cluster, recording):
    """The clients, which are not started yet."""
    assert build("go"), "the client for Go cannot be built"
    kinds = [Etcdctl, PythonEtcd3, GoClient]
    return [kind(cluster, recording, 400 + number) for number, kind in enumerate(kinds)]
