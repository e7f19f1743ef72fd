"""Servers that start from the files of ZooKeeper: a zoo.cfg, and a dataDir with myid."""

import contextlib
import os
import signal
import socket
import subprocess

from kazoo.client import KazooClient

from processes import BINARY, FIXED_TIMEOUT, Cluster, client_threads_of, free_ports, wait_until, whole_lines

#: Of the password "secret".
SUPER_USER = "-Xmx1g -Dzookeeper.DigestAuthenticationProvider.superDigest=super:lK75jTNcA+U9vtVEw5vB51mj/w4="


def ask(port, word):
    """The answer to a four-letter word; nothing if the port is closed."""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=10) as link:
            link.sendall(word.encode())
            return b"".join(iter(lambda: link.recv(65536), b"")).decode()
    except OSError:
        return ""


class Server:
    """A server with the files of ZooKeeper: a zoo.cfg, and a dataDir with myid."""

    def __init__(self, folder, port, settings, number=None, java_flags=SUPER_USER):
        self.folder = folder
        self.java_flags = java_flags
        self.port = port
        self.number = number
        (folder / "data").mkdir(parents=True)
        (folder / "zoo.cfg").write_text(f"tickTime=2000\ndataDir={folder}/data\nclientPort={port}\n{settings}")
        if number is not None:
            (folder / "data" / "myid").write_text(f"{number}\n")
        self.process = None
        self.flags = []

    def start(self, *flags):
        timeout = [FIXED_TIMEOUT] if Cluster.has_fixed_timeout else []
        threads = client_threads_of(self.number or 1) if Cluster.mixes_client_threads else {}
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen([BINARY, "serve", f"--zookeeper-config={self.folder}/zoo.cfg", *timeout, *self.flags, *flags],
                                            stdout=log, stderr=log, env={**threads, **os.environ, "SERVER_JVMFLAGS": self.java_flags})

    def log(self):
        return whole_lines(self.folder / "log")

    def wait(self):
        wait_until(lambda: "Mode: " in ask(self.port, "srvr") or self.process.poll() is not None,
                   f"the server on {self.port} serves")
        assert self.process.poll() is None, self.log()[-2000:]

    def end(self, how=signal.SIGKILL):
        if self.process:
            self.process.send_signal(how)
            self.process.wait()


@contextlib.contextmanager
def client(*servers, **options):
    link = KazooClient(",".join(f"127.0.0.1:{server.port}" for server in servers), **options)
    link.start(timeout=60)
    try:
        yield link
    finally:
        link.stop()
        link.close()


class Ensemble:
    """Servers whose files list the first of them, as many as start() says."""

    def __init__(self, folder, size, settings=""):
        self.folder = folder
        self.ports = free_ports(3 * size)
        self.lines = [f"server.{i + 1}=127.0.0.1:{self.ports[3 * i + 1]}:{self.ports[3 * i + 2]}\n" for i in range(size)]
        self.servers = [Server(folder / str(i + 1), self.ports[3 * i], settings, i + 1) for i in range(size)]

    def list(self, count):
        """Writes the lines of so many servers into all files."""
        for server in self.servers:
            settings = (server.folder / "zoo.cfg").read_text().partition("server.1=")[0]
            (server.folder / "zoo.cfg").write_text(settings + "".join(self.lines[:count]))

    def assert_one_cluster(self, count):
        """Everybody has the same nodes, and all vote."""
        for server in self.servers[:count]:
            with client(server, timeout=30) as link:
                link.retry(link.sync, "/kept")
                assert link.retry(link.get, "/kept")[0] == b"x"
                wait_until(lambda: link.retry(link.get, "/zookeeper/config")[0].count(b":participant") == count, f"{count} servers vote")
