"""Counts the cost of one put with one client and three processes: syncs, bytes, messages, system calls.

Counts do not depend on the speed of the machine. Only timers add a few: heartbeats, and the mark that the log writes when it
becomes idle.
"""

import dataclasses
import re
import shutil
import signal
import subprocess
import time

import pytest

from etcd_client import Client
from processes import HANG_SECONDS, NO_CLIENT_THREADS, Cluster, consensus, is_traced, wait_until

pytestmark = pytest.mark.fixed_timeout

PUTS = 400
KEY_BYTES = 8
VALUE_BYTES = 256
#: Marks of an idle log, heartbeats and their answers during the measurement, per put.
TIMERS = 0.1

#: Beside key and value a record has the origin, the number of the request, and the options of the put.
RECORD_BYTES = KEY_BYTES + VALUE_BYTES + 48
#: The head of its frame, the end of its batch, the zeros after it, and the commit index if the put takes 2 ms.
LOG_BYTES = 64 + 16


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "cluster", environment=NO_CLIENT_THREADS) as made:
        yield made.start()


@dataclasses.dataclass
class Budget:
    """System calls a put with one client."""

    calls: int
    sends: int
    syncs: int = 1


#: Sends: the entry to each of two followers, and the answer to the client. The next entry carries the commit index.
#: Four calls pass the write to the sync thread and back: a wake-up and a wait in each direction.
ON_LEADER = Budget(calls=16, sends=3)
ON_FOLLOWER = Budget(calls=10, sends=1)

#: Other calls depend on how long the puts take, and tracing makes each call slow. So they are counted and subtracted.
#: Heartbeats, their answers and timers, a second:
TIMER_CALLS = 200
TIMER_SENDS = 50
#: A commit that no entry followed in time: a timer and a send to each follower; a wait and a receive there.
WORD_CALLS = {"leader": 3, "follower": 2}
#: The names of the protocols' trace points in quorate_trace_total.
WORDS = {"raft": "raft.commit_notice_sent", "multipaxos": "multipaxos.decide_sent", "zab": "zab.commit_notice_sent"}


def puts(client, count=PUTS):
    for number in range(count):
        client.put(b"%08d" % number, b"v" * VALUE_BYTES)


def ready(cluster):
    """(leader, followers, client at the leader), after a warm-up."""
    leader = cluster.leader()
    client = Client(leader.endpoint)
    puts(client, 20)
    cluster.wait_healthy()  # each follower has applied the warm-up
    return leader, [node for node in cluster.nodes if node is not leader], client


def deltas(nodes, metric, work):
    before = [node.metric(metric) for node in nodes]
    work()
    return [node.metric(metric) - was for node, was in zip(nodes, before)]


def test_one_sync_a_node_for_each_put(cluster):
    leader, followers, client = ready(cluster)
    syncs = deltas([leader, *followers], "etcd_disk_wal_fsync_duration_seconds_count", lambda: puts(client))
    assert all(0 < count / PUTS <= 1 + TIMERS for count in syncs), syncs
    # A member that a commit does not need takes several puts in one batch. But each put needs new syncs on a majority.
    assert sum(syncs) / PUTS >= 2 - TIMERS


def test_a_put_writes_few_bytes_beside_its_record(cluster):
    leader, followers, client = ready(cluster)
    for written in deltas([leader, *followers], "etcd_disk_wal_write_bytes_total", lambda: puts(client)):
        assert KEY_BYTES + VALUE_BYTES < written / PUTS <= RECORD_BYTES + LOG_BYTES


@dataclasses.dataclass
class Extra:
    """Other events on a node while puts were counted."""

    seconds: float
    words: float

    @classmethod
    def read(cls, leader):
        return cls(time.monotonic(), leader.metric(f'quorate_trace_total{{trace_point="{WORDS[consensus()]}"}}'))

    def since(self, was):
        return Extra(self.seconds - was.seconds, self.words - was.words)


def over_budget(role, calls, extra):
    """How far the calls of PUTS puts exceed the budget, in words. Empty if they do not."""
    budget = {"leader": ON_LEADER, "follower": ON_FOLLOWER}[role]
    syncs = calls.get("fdatasync", 0) + calls.get("fsync", 0)
    sends = calls["sendmsg"] - extra.seconds * TIMER_SENDS - (2 * extra.words if role == "leader" else 0)
    total = sum(calls.values()) - extra.seconds * TIMER_CALLS - extra.words * WORD_CALLS[role]
    found = []
    for what, count, most in (("syncs", syncs, budget.syncs * (1 + TIMERS)), ("sends", sends, budget.sends),
                              ("calls", total, budget.calls)):
        if count > most * PUTS:
            found.append(f"{what}: {count / PUTS:.2f} a put, at most {most}")
    return found


class Traced:
    """Counts the system calls of a process while the block runs."""

    def __init__(self, node, directory):
        self.node = node
        self.output = directory / f"{node.name}.strace"
        self.calls = {}

    def __enter__(self):
        self._strace = subprocess.Popen(["strace", "-c", "-f", "-o", self.output, "-p", str(self.node.process.pid)],
                                        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_until(self._attached, "strace attached to every thread")
        return self

    def _attached(self):
        if self._strace.poll() is not None:
            pytest.skip("strace may not trace processes here")
        return is_traced(self.node.process)

    def __exit__(self, *_):
        self._strace.send_signal(signal.SIGINT)
        self._strace.wait(timeout=HANG_SECONDS)
        for line in self.output.read_text().splitlines():
            row = re.match(r" *[\d.]+ +[\d.]+ +\d+ +(\d+) +(?:\d+ +)?(\w+)$", line)
            if row and row.group(2) != "total":
                self.calls[row.group(2)] = int(row.group(1))

    def told(self):
        return {name: round(count / PUTS, 2) for name, count in sorted(self.calls.items())}


@pytest.mark.skipif(shutil.which("strace") is None, reason="strace is not installed")
def test_system_calls_of_a_put(cluster, tmp_path):
    leader, followers, client = ready(cluster)
    for role, node in (("leader", leader), ("follower", followers[0])):
        before = Extra.read(leader)
        with Traced(node, tmp_path) as traced:
            puts(client)
        extra = Extra.read(leader).since(before)
        assert over_budget(role, traced.calls, extra) == [], (traced.told(), extra)


IDEAL = {
    "leader": {"epoll_pwait2": 4, "futex": 2, "write": 1, "recvfrom": 3, "sendmsg": 3, "pwritev": 1, "fdatasync": 1},
    "follower": {"epoll_pwait2": 2, "futex": 2, "write": 1, "recvfrom": 1, "sendmsg": 1, "pwritev": 1, "fdatasync": 1},
}


@pytest.mark.parametrize("role", ["leader", "follower"])
def test_one_sync_or_message_more_is_over_budget(role):
    """The checks above can fail: each added cost is found."""
    ideal = {name: count * PUTS for name, count in IDEAL[role].items()}
    quiet = Extra(seconds=0.2, words=0)
    assert over_budget(role, ideal, quiet) == []
    for injected, found in (("fdatasync", "syncs"), ("sendmsg", "sends")):
        assert found in str(over_budget(role, ideal | {injected: ideal[injected] + PUTS // 2}, quiet))
    assert "calls" in str(over_budget(role, ideal | {"futex": 6 * PUTS}, quiet))
