"""A running ZooKeeper ensemble is taken over while its clients work: no session and no acknowledged write is lost."""

import signal
import subprocess
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss, KazooException, NodeExistsError
from kazoo.protocol.states import KazooState

from processes import BINARY, Cluster, wait_until
from real_zookeeper import ensemble, running
from zookeeper_tree import Tree

FOR_EVERY_PROTOCOL = False


class Writer:
    """A client with an ephemeral node, which creates one node after the other."""

    def __init__(self, number, port):
        self.root = f"/writer{number}"
        self.written = []
        self.longest_pause = 0  # between two acknowledged writes, in seconds
        self.lost = False
        self.client = KazooClient(f"127.0.0.1:{port}", timeout=40, connection_retry={"max_tries": -1, "max_delay": 0.5})
        self.client.add_listener(self.listen)
        self.client.start(timeout=60)
        self.session = self.client.client_id[0]
        self.client.create(self.root)
        self.client.create(f"{self.root}/alive", ephemeral=True)
        self.ends = False
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def listen(self, state):
        self.lost = self.lost or state == KazooState.LOST

    def run(self):
        number = 0
        last = time.monotonic()
        while not self.ends:
            try:
                self.client.create(f"{self.root}/{number}")
            except NodeExistsError:
                pass  # an earlier attempt without an answer
            except (ConnectionLoss, KazooException):
                continue
            self.written.append(str(number))
            number += 1
            self.longest_pause = max(self.longest_pause, time.monotonic() - last)
            last = time.monotonic()

    def stop(self):
        self.ends = True
        self.thread.join()


def take_over(servers, code=0):
    done = subprocess.run([BINARY, "migrate", "zookeeper", "cutover", f"--from={servers}"], capture_output=True, text=True,
                          timeout=100)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def wait_for_writes(writers, what):
    counts = [len(writer.written) for writer in writers]
    wait_until(lambda: all(len(writer.written) > count + 20 for writer, count in zip(writers, counts)), what)


def lose_old_leader(old, writers):
    leader = next(server for server in old if "Mode: leader" in server.ask("srvr"))
    leader.kill()
    wait_for_writes(writers, "writes with a new leader of the old ensemble")
    leader.start()
    leader.wait()


def pause_old_follower(old, servers):
    """Nobody knows the clients of a server that stands still, as in a long garbage collection."""
    follower = next(server for server in reversed(old) if "Mode: follower" in server.ask("srvr"))
    follower.process.send_signal(signal.SIGSTOP)
    try:
        assert f"127.0.0.1:{follower.port} is running but does not respond" in take_over(servers, code=1)
    finally:
        follower.process.send_signal(signal.SIGCONT)


def stop_halfway(operator, writers):
    """Gives the members the order to hold all requests back, as a command that is killed after that."""
    operator.set("/quorate-move", b"stop 1")
    wait_until(lambda: all(operator.get(f"/quorate-move/{name}")[0].startswith(b"stopped 1")
                           for name in operator.get_children("/quorate-move")), "all members have stopped")
    wait_for_writes(writers, "the members let their clients go on")
    assert operator.get("/quorate-move")[0] == b"go 1"


def test_an_ensemble_is_taken_over_under_load(tmp_path, capsys):
    """Before that the old leader fails, an old server stands still, and one takeover stops halfway."""
    old = ensemble(tmp_path)
    servers = ",".join(f"127.0.0.1:{server.port}" for server in old)
    with running(*old), Cluster(tmp_path / "cluster") as cluster:
        tree = Tree(cluster)
        members = []
        writers = []
        try:
            for node, port in zip(cluster.nodes, tree.ports):
                node.log_path.parent.mkdir(exist_ok=True)
                with open(tmp_path / f"{node.name}.import", "wb") as log:
                    members.append(subprocess.Popen(
                        [BINARY, "migrate", "zookeeper", "start", f"--from={servers}", f"--relay=127.0.0.1:{port}", f"--name={node.name}",
                         f"--data-dir={node.data_dir}", f"--initial-cluster={cluster.initial_cluster()}",
                         f"--initial-cluster-token={cluster.token}", *tree.protocol], stdout=log, stderr=log))
            for node in cluster.nodes:
                wait_until(lambda node=node: "following" in (tmp_path / f"{node.name}.import").read_text(), "it follows")
            writers += [Writer(number, port) for number, port in enumerate(tree.ports)]
            lose_old_leader(old, writers)
            direct = KazooClient(f"127.0.0.1:{old[0].port}")
            direct.start(timeout=60)
            assert f"1 clients are still connected to 127.0.0.1:{old[0].port} directly" in take_over(servers, code=1)
            stop_halfway(direct, writers)
            direct.stop()
            direct.close()
            pause_old_follower(old, servers)
            wait_for_writes(writers, "writes through the members")
            for writer in writers:
                writer.longest_pause = 0
            print(take_over(servers))
            for member in members:
                assert member.wait(timeout=60) == 0
            for server in old:
                server.kill()
            cluster.start()
            wait_for_writes(writers, "the same clients write to Quorate")
            for writer in writers:
                writer.stop()
            with capsys.disabled():  # pytest shows the output of a successful test only with this
                pauses = ", ".join(f"{writer.longest_pause:.1f} s" for writer in writers)
                print(f"\nthe longest pause between two writes of each client: {pauses}")
            for writer in writers:
                assert not writer.lost and writer.client.client_id[0] == writer.session
                assert set(writer.client.get_children(writer.root)) >= {"alive", *writer.written}
            assert "quorate-move" not in writers[0].client.get_children("/")
        finally:
            for writer in writers:
                writer.stop()
                writer.client.stop()
                writer.client.close()
            for member in members:
                member.kill()
                member.wait()
            for node in cluster.nodes:
                print((tmp_path / f"{node.name}.import").read_text())
