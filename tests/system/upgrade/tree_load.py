"""An unmodified client of ZooKeeper, kazoo, that works beside etcd's clients while nodes are restarted."""

import contextlib
import itertools
import logging
import pathlib
import sys
import threading

from loads import KvLoad

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "harness"))

from zookeeper_tree import Tree  # noqa: E402
from zookeeper_wire import Link  # noqa: E402

PAUSE = 0.02
SESSION_SECONDS = 40
RECONNECT = {"max_tries": -1, "max_delay": 0.2}
RETRY = {**RECONNECT, "deadline": 60, "ignore_expire": False}

logging.getLogger("kazoo").setLevel(logging.ERROR)  # it warns of each restart


class TreeLoad(KvLoad):
    """Also creates sequential ephemeral nodes. So a lost write and a lost session both show as missing nodes."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.tree = Tree(cluster)
        self.created = []
        self.written_at_once = dict.fromkeys(self.tree.ports, 0)
        self.failures = []
        self._session = contextlib.ExitStack()
        self._ends = threading.Event()
        self._thread = threading.Thread(target=self._work, daemon=True)
        self._batches = threading.Thread(target=self._write_at_once, daemon=True)

    def start(self):
        self.client = self._session.enter_context(
            self.tree.client(timeout=SESSION_SECONDS, connection_retry=RECONNECT, command_retry=RETRY))
        self._thread.start()
        self._batches.start()
        return super().start()

    def _work(self):
        try:
            while not self._ends.wait(PAUSE):
                self.created.append(self.client.retry(self.client.create, "/n-", ephemeral=True, sequence=True))
        except Exception as error:  # each one is a finding
            self.failures.append(f"a call failed: {error!r}")

    def _write_at_once(self):
        """From version 2 on such writes become a batch. They must also succeed before that."""
        for port in itertools.cycle(self.tree.ports):
            if self._ends.wait(2 * PAUSE):
                return
            with contextlib.suppress(OSError):  # this node is being restarted
                link = Link(port)
                if any(list(link.set_at_once("/", [-1] * 5))):
                    self.failures.append("one of several writes that were sent at once failed")
                self.written_at_once[port] += 5
                link.close()

    def acknowledged(self):
        assert not self.failures, f"kazoo: {self.failures[0]}"
        return {**super().acknowledged(), "the tree": len(self.created), "each port of the tree": min(self.written_at_once.values())}

    def _check(self):
        if self.created != sorted(set(self.created)):
            yield "the sequence numbers did not always rise"
        for number, node in enumerate(self.tree.cluster.nodes):
            with self.tree.client(number, command_retry=RETRY) as reader:
                reader.retry(reader.sync, "/")
                missing = set(self.created) - {f"/{name}" for name in reader.retry(reader.get_children, "/")}
            if missing:
                yield f"{node.name} lacks {len(missing)} acknowledged nodes, first {min(missing)}"

    def abandon(self):
        self._ends.set()
        self._session.close()
        super().abandon()

    def findings(self, history):
        self._ends.set()
        self._thread.join(timeout=2 * RETRY["deadline"])
        assert not self._thread.is_alive(), "kazoo did not end"
        wrong = self.failures or list(self._check())
        return [*super().findings(history), *(f"kazoo: {text}" for text in wrong)]

    def summary(self):
        return f"{super().summary()}; {len(self.created)} nodes created by kazoo"
