"""ZooKeeper itself, for comparisons: alone or as an ensemble."""

import contextlib
import os
import socket
import subprocess

import pytest

from processes import free_ports, wait_for


class ZookeeperServer:
    """QUORATE_PEER_ZOOKEEPER is a folder with ZooKeeper's jars and those that it needs."""

    def __init__(self, folder, settings="", number=None):
        jars = os.environ.get("QUORATE_PEER_ZOOKEEPER")
        if jars is None:
            pytest.skip("no ZooKeeper to compare with: set QUORATE_PEER_ZOOKEEPER to the folder of its jars")
        self.folder = folder
        self.data = folder / "data"
        self.config = folder / "zoo.cfg"
        [self.port] = free_ports(1)
        self.data.mkdir(parents=True)
        self.config.write_text(f"tickTime=2000\ndataDir={self.data}\nclientPort={self.port}\nadmin.enableServer=false\n"
                               f"extendedTypesEnabled=true\n4lw.commands.whitelist=*\n{settings}")
        if number is not None:
            (self.data / "myid").write_text(str(number))
        # It runs for seconds only, so its compiler must not take longer than the test.
        self.command = ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dzookeeper.admin.enableServer=false",
                        "-cp", f"{jars}/*", "org.apache.zookeeper.server.quorum.QuorumPeerMain", self.config]
        self.process = None

    def start(self):
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log)

    def ask(self, word):
        """The answer to a four-letter word; nothing if the server does not serve."""
        try:
            with socket.create_connection(("127.0.0.1", self.port), timeout=10) as link:
                link.sendall(word.encode())
                return b"".join(iter(lambda: link.recv(65536), b"")).decode()
        except OSError:
            return ""

    def wait(self):
        wait_for(lambda: "Mode: " in self.ask("srvr"), 60, "ZooKeeper serves")

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None


def ensemble(folder, settings=""):
    """Three servers that are not started yet."""
    ports = free_ports(6)
    lines = "".join(f"server.{i + 1}=127.0.0.1:{ports[2 * i]}:{ports[2 * i + 1]}\n" for i in range(3))
    return [ZookeeperServer(folder / f"zookeeper{i + 1}", f"initLimit=10\nsyncLimit=10\n{lines}{settings}", i + 1) for i in range(3)]


@contextlib.contextmanager
def running(*servers):
    """Starts them at once, and waits for all."""
    try:
        for server in servers:
            server.start()
        for server in servers:
            server.wait()
        yield servers
    finally:
        for server in servers:
            server.kill()
