"""A network for the nodes of a test: a namespace for each node on a bridge in another one. nftables drops packets.

Nothing outside these namespaces is changed. A client reaches a node through a socket of this process at 127.0.0.1; a relay
inside the node's namespace accepts its connections (relay.py). Each direction between two nodes can be cut or made lossy
separately, because the rules are where the packets arrive.
"""

import itertools
import os
import pathlib
import shutil
import socket
import subprocess
import sys

RELAY = pathlib.Path(__file__).resolve().parent / "relay.py"
PEER_PORT = 2380
_NETWORK_NUMBERS = itertools.count()


class Unavailable(Exception):
    """This machine cannot do it. The text gives the reason."""


def run(*command):
    try:
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout
    except subprocess.CalledProcessError as error:
        raise Unavailable(f"{' '.join(command)}: {error.stderr.strip()}") from error


class Relay:
    """A relay process from `listener` (a listening socket of any namespace, or "HOST:PORT") to `target`."""

    def __init__(self, prefix, listener, target):
        inherited = [] if isinstance(listener, str) else [listener.fileno()]
        command = [*prefix, sys.executable, str(RELAY), listener if not inherited else str(inherited[0]),
                   target[0], str(target[1])]
        self._process = subprocess.Popen(command, pass_fds=inherited, stdin=subprocess.PIPE, text=True)

    def order(self, line):
        print(line, file=self._process.stdin, flush=True)

    def end(self):
        self._process.kill()
        self._process.wait()
        self._process.stdin.close()


class Network:
    """Namespaces for `names`; use as a context manager. A cluster becomes part of it by attach()."""

    def __init__(self, names):
        self.names = list(names)
        self.prefix = f"qr{os.getpid()}-{next(_NETWORK_NUMBERS)}"
        self.hub = f"{self.prefix}-hub"
        self._relays = []
        self._hosts = {name: number for number, name in enumerate(self.names, 1)}

    def __enter__(self):
        if os.geteuid() != 0:
            raise Unavailable("network namespaces need root")
        for tool in ("ip", "nft"):
            if shutil.which(tool) is None:
                raise Unavailable(f"network namespaces need `{tool}`")
        try:
            self._build()
        except Unavailable:
            self.__exit__()
            raise
        return self

    def _build(self):
        run("ip", "netns", "add", self.hub)
        run("ip", "-n", self.hub, "link", "add", "bridge", "type", "bridge")
        run("ip", "-n", self.hub, "link", "set", "bridge", "up")
        for name in self.names:
            space = self.space(name)
            run("ip", "netns", "add", space)
            run("ip", "-n", space, "link", "set", "lo", "up")
            run("ip", "-n", self.hub, "link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", space)
            run("ip", "-n", self.hub, "link", "set", name, "master", "bridge", "up")
            run("ip", "-n", space, "address", "add", f"{self.address(name)}/24", "dev", "eth0")
            run("ip", "-n", space, "link", "set", "eth0", "up")
            run(*self.inside(name), "nft", "add table inet cut")
            run(*self.inside(name), "nft", "add chain inet cut arriving { type filter hook input priority 0; }")

    def __exit__(self, *_):
        for relay in self._relays:
            relay.end()
        for name in (*map(self.space, self.names), self.hub):
            subprocess.run(["ip", "netns", "delete", name], capture_output=True, check=False)

    def space(self, name):
        return f"{self.prefix}-{name}"

    def address(self, name):
        return f"10.77.0.{self._hosts[name]}"

    def move(self, name):
        """Gives the node an address that no node has had."""
        run("ip", "-n", self.space(name), "address", "delete", f"{self.address(name)}/24", "dev", "eth0")
        self._hosts[name] = max(self._hosts.values()) + 1
        run("ip", "-n", self.space(name), "address", "add", f"{self.address(name)}/24", "dev", "eth0")

    def inside(self, name):
        """The beginning of a command line that runs a command in the namespace of `name`, with the mounts of this process.
        `ip netns exec` would use the mounts from its own start."""
        return ["nsenter", f"--net=/run/netns/{self.space(name)}"]

    def attach(self, cluster):
        """To be called before the cluster starts. Its nodes run in the namespaces and have addresses of their own."""
        for node in cluster.nodes:
            self.attach_node(node)

    def attach_node(self, node):
        node.prefix = self.inside(node.name)
        node.peer_host, node.peer_port = self.address(node.name), PEER_PORT
        node.client_port = self.expose_port(node)

    def expose_port(self, node):
        """A free port of 127.0.0.1, which leads to the same port in the node's namespace."""
        with socket.socket() as listener:
            listener.bind(("127.0.0.1", 0))
            listener.listen(128)
            self.relay(node, listener, listener.getsockname())
            return listener.getsockname()[1]

    def relay(self, node, listener, target):
        """A Relay in the node's namespace. It ends with the network."""
        self._relays.append(Relay(node.prefix, listener, target))
        return self._relays[-1]

    def drop(self, source, target, percent=100):
        """Drops packets from `source` to `target`: all of them, or the given share."""
        share = [] if percent == 100 else ["numgen", "random", "mod", "100", "<", str(percent)]
        run(*self.inside(target), "nft", "add", "rule", "inet", "cut", "arriving",
            "ip", "saddr", self.address(source), *share, "drop")

    def cut_off(self, name):
        """Cuts the node off from all others, both ways."""
        for other in self.names:
            if other != name:
                self.drop(other, name)
                self.drop(name, other)

    def accept_only(self, target, sources):
        """Replaces the rules of `target` in one step: of the other nodes, only `sources` reach it."""
        others = ", ".join(self.address(name) for name in self.names if name != target and name not in sources)
        rule = f"; add rule inet cut arriving ip saddr {{ {others} }} drop" if others else ""
        run(*self.inside(target), "nft", "flush chain inet cut arriving" + rule)

    def heal(self):
        for name in self.names:
            run(*self.inside(name), "nft", "flush", "chain", "inet", "cut", "arriving")
