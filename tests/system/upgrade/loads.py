"""Clients that work on a cluster while its nodes are restarted, and the check of their results at the end."""

import itertools
import threading

from attached import attached_clients
from register_client import Register
from verdict import judge
from workload import Workload

CLIENTS = 8
PAUSE = 0.01
TIMEOUT = 10.0  # longer than a server takes to give up a request, so that each gets its answer
KEPT_REVISIONS = 5000  # so that no watch of a client that moves to another node is too old


class KvLoad:
    """Recorded requests to every node, and the unmodified clients."""

    def __init__(self, cluster):
        self.work = Workload(cluster, clients=CLIENTS, pause=PAUSE, timeout=TIMEOUT, kept_revisions=KEPT_REVISIONS)
        self.attached = attached_clients(cluster, self.work.recording)

    def start(self):
        self.work.start()
        for client in self.attached:
            client.start()
        return self

    def acknowledged(self):
        """The number of writes, for each service."""
        return {"the keys": self.work.acknowledged_puts()}

    def abandon(self):
        self.work.abandon()
        for client in self.attached:
            client.abandon()

    def findings(self, history):
        """A list of everything that is wrong, worst first."""
        failed = [f"{client.name}: {failure}" for client in self.attached for failure in client.finish()]
        wrong = judge(self.work, history)
        shown = {f"{operation.kind} at n{operation.node}: {operation.failure}"
                 for operation in self.work.recording.operations if operation.failure}
        return [*([wrong] if wrong else []), *failed,
                *(f"a request failed that no client library repeats: {text}" for text in sorted(shown))]

    def summary(self):
        return (f"{self.work.recording.count('ok')} operations acknowledged, also of "
                f"{', '.join(client.name for client in self.attached)}")


class RegisterLoad:
    """Two clients propose values for the same keys, one key after the other."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.decided = {}
        self.wrong = []
        self._ends = threading.Event()
        self._threads = [threading.Thread(target=self._work, args=(number,), daemon=True) for number in range(2)]

    def _work(self, number):
        register = Register(self.cluster.nodes)
        for i in itertools.count():
            if self._ends.wait(PAUSE):
                break
            key = b"key %d" % i
            self._compare(key, register.propose(key, b"value of client %d" % number), f"client {number}")
        register.close()

    def _compare(self, key, value, who):
        first = self.decided.setdefault(key, value)
        if value != first:
            self.wrong.append(f"{key.decode()} was decided as {first}, and {who} got {value}")

    def start(self):
        for thread in self._threads:
            thread.start()
        return self

    def acknowledged(self):
        return {"the register": len(self.decided)}

    def abandon(self):
        self._ends.set()

    def findings(self, _):
        self.abandon()
        for thread in self._threads:
            thread.join()
        for node in self.cluster.nodes:
            register = Register([node])
            for key in self.decided:
                self._compare(key, register.learn(key), node.name)
            register.close()
        return self.wrong

    def summary(self):
        return f"{len(self.decided)} keys decided"
