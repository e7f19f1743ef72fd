"""ZooKeeper itself, for comparisons: alone or as an ensemble."""

import contextlib
import os
import subprocess

import pytest

from processes import free_ports, wait_until
from zookeeper_servers import ask

SHORT_LIVED = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")  # Java's compiler must not take longer than the test


def configured_command(config, data, port, settings, number, java_options):
    """Writes the zoo.cfg `config`, and myid unless `number` is None. Returns the command that starts ZooKeeper with them.

    QUORATE_PEER_ZOOKEEPER is a folder with ZooKeeper's jars and those that it needs.
    """
    data.mkdir(parents=True, exist_ok=True)
    config.write_text(f"tickTime=2000\ndataDir={data}\nclientPort={port}\nadmin.enableServer=false\n{settings}")
    if number is not None:
        (data / "myid").write_text(str(number))
    return ["java", *java_options, "-cp", f"{os.environ['QUORATE_PEER_ZOOKEEPER']}/*", "org.apache.zookeeper.server.quorum.QuorumPeerMain", config]


def member_command(node, settings, java_options):
    """The same for a node of a `Cluster`. It serves at its `tree_port`, and elects at its `client_port`."""
    nodes = node.cluster.nodes
    servers = "".join(f"server.{one.number}={one.peer_host}:{one.peer_port}:{one.client_port}\n" for one in nodes if len(nodes) > 1)
    settings = f"initLimit=10\nsyncLimit=5\nmaxClientCnxns=0\n{settings}{servers}"
    return [*node.prefix, *configured_command(node.data_dir / "zoo.cfg", node.data_dir, node.tree_port, settings, node.number, java_options)]


class ZookeeperServer:
    def __init__(self, folder, settings="", number=None):
        if "QUORATE_PEER_ZOOKEEPER" not in os.environ:
            pytest.skip("no ZooKeeper to compare with: set QUORATE_PEER_ZOOKEEPER to the folder of its jars")
        self.folder = folder
        self.data = folder / "data"
        self.config = folder / "zoo.cfg"
        [self.port] = free_ports(1)
        self.command = configured_command(self.config, self.data, self.port, f"extendedTypesEnabled=true\n4lw.commands.whitelist=*\n{settings}",
                                          number, ["-Xmx256m", *SHORT_LIVED, "-Dzookeeper.admin.enableServer=false"])
        self.process = None

    def start(self):
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log)

    def ask(self, word):
        """The answer to a four-letter word; nothing if the server does not serve."""
        return ask(self.port, word)

    def wait(self):
        wait_until(lambda: "Mode: " in self.ask("srvr"), "ZooKeeper serves")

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
