"""Writes that a client sends at once share log entries. Each is still executed once and in its order, and survives kill -9."""

import concurrent.futures
import contextlib
import threading

from processes import wait_until
from zookeeper_tree import running_tree
from zookeeper_wire import Link, text

AT_ONCE = 50


class Writer:
    """Sets its node through one server. Each write needs the version that the one before it made."""

    def __init__(self, port, path):
        self.port = port
        self.path = path
        self.link = None
        self.acknowledged = self.sent = 0

    def connect(self):
        """Some writes without an answer may have been executed."""
        if self.link:
            self.link.socket.close()
            self.link.connect()  # with its session, so that writes of the old connection have no effect from now on
        else:
            self.link = Link(self.port, timeout_ms=40_000)
        [(_, _, version, *_)] = self.link.ask(3, text(self.path) + b"\0", "s")[3]
        assert self.acknowledged <= version <= self.sent, self.path
        self.acknowledged = self.sent = version

    def write_until(self, ends):
        while not ends.wait(0.01):
            with contextlib.suppress(OSError):
                self.connect()
                while not ends.wait(0.002):
                    self.sent += AT_ONCE
                    for error in self.link.set_at_once(self.path, range(self.acknowledged, self.sent)):
                        assert error == 0, f"{self.path} does not have version {self.acknowledged}"
                        self.acknowledged += 1


def test_writes_sent_at_once_survive_the_death_of_the_leader_and_of_all_servers(tmp_path):
    with running_tree(tmp_path / "cluster") as tree, concurrent.futures.ThreadPoolExecutor(3) as pool:
        writers = [Writer(port, f"/{port}") for port in tree.ports]
        with tree.client() as client:
            for writer in writers:
                client.create(writer.path)
        wait_until(lambda: all(node.cluster_version() >= 2 for node in tree.cluster.nodes), "all members know batches")
        ends = threading.Event()
        work = [pool.submit(writer.write_until, ends) for writer in writers]

        def progress():
            goals = [writer.acknowledged + 20 * AT_ONCE for writer in writers]
            wait_until(lambda: any(one.done() for one in work) or all(writer.acknowledged > goal for writer, goal in zip(writers, goals)),
                       "all clients write")

        try:
            progress()
            assert all('"service.writes_batched"' in node.get("/metrics")[1] for node in tree.cluster.nodes)
            tree.lose_leader()
            progress()
            tree.cluster.kill_all()
            tree.cluster.start()
            progress()
        finally:
            ends.set()
        for one in work:
            one.result()
