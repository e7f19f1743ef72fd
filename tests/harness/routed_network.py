"""A Network whose links have a delay, a rate, a queue of 100 ms, packet loss and an MTU. Its packets pass go/router, so it needs no netem.

The nodes use the kernel's TCP with cubic, the default of most distributions. The route selects it, so no setting of the host changes.
"""

import concurrent.futures
import contextlib
import ctypes
import dataclasses
import json
import os
import socket
import subprocess
import threading

from network import Network, Unavailable, run
from ranges import go_program

CLONE_NEWNET = 0x40000000


@dataclasses.dataclass(frozen=True)
class Link:
    """The same in both directions. 0 means no limit."""

    round_trip_ms: float = 0
    mbit: float = 0
    loss_percent: float = 0
    mtu: int = 0  # larger packets vanish, as behind a tunnel that sends no ICMP

    def __str__(self):
        parts = [(self.round_trip_ms, "{:g} ms"), (self.mbit, "{:g} Mbit/s"), (self.loss_percent, "{:g}% loss"), (self.mtu, "MTU {}")]
        return ", ".join(text.format(value) for value, text in parts if value) or "perfect"


CUT = Link(loss_percent=100)


class RoutedNetwork(Network):
    """All links begin as perfect ones."""

    def __init__(self, names):
        super().__init__(names)
        self._router = None
        self._lock = threading.Lock()
        self._links = {}

    def _build(self):
        if not os.path.exists("/dev/net/tun"):
            raise Unavailable("the router needs /dev/net/tun")
        run("ip", "netns", "add", self.hub)
        # With a higher priority, a busy machine adds less delay of its own.
        self._router = subprocess.Popen(["nsenter", f"--net=/run/netns/{self.hub}", "nice", "-n", "-15", go_program("router"), *self.names],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env={**os.environ, "GOMAXPROCS": "1"})
        if not self._router.stdout.readline():
            raise Unavailable("the router cannot make tun devices")
        for name in self.names:
            space = self.space(name)
            run("ip", "netns", "add", space)
            run("ip", "-n", space, "link", "set", "lo", "up")
            run("ip", "-n", self.hub, "link", "set", name, "netns", space)
            run("ip", "-n", space, "address", "add", f"{self.address(name)}/32", "dev", name)
            run("ip", "-n", space, "link", "set", name, "txqueuelen", "10000", "up")
            run("ip", "-n", space, "route", "add", f"{self.address(name).rpartition('.')[0]}.0/24", "dev", name, "congctl", "cubic")

    def __exit__(self, *_):
        if self._router:
            self._router.kill()
            self._router.communicate()
        super().__exit__()

    def _tell_router(self, links):
        """`links`: a Link by source and target. Returns the router's byte counts."""
        settings = [{**dataclasses.asdict(link), "delay_ms": link.round_trip_ms / 2, "source": self._hosts[source], "target": self._hosts[target]}
                    for (source, target), link in links.items()]
        with self._lock:
            print(json.dumps(settings), file=self._router.stdin, flush=True)
            return json.loads(self._router.stdout.readline())

    def set_link(self, one, other, link):
        self._links[one, other] = self._links[other, one] = link
        self._tell_router({(one, other): link, (other, one): link})

    @contextlib.contextmanager
    def changed(self, name, inbound=True, outbound=True, **changes):
        """Changes fields of the node's links for a while."""
        others = [other for other in self.names if other != name]
        pairs = [(other, name) for other in others if inbound] + [(name, other) for other in others if outbound]
        before = {pair: self._links.get(pair, Link()) for pair in pairs}
        self._tell_router({pair: dataclasses.replace(link, **changes) for pair, link in before.items()})
        try:
            yield
        finally:
            self._tell_router(before)

    def carried_bytes(self, to=None):
        """The bytes so far, with IP headers: on all links, or on those to one node."""
        return sum(sum(sent) if to is None else sent[self._hosts[to] - 1] for sent in self._tell_router({}))

    def socket(self, name):
        """A TCP socket in the node's namespace."""
        def make():
            with open(f"/run/netns/{self.space(name)}") as space:
                assert ctypes.CDLL(None).setns(space.fileno(), CLONE_NEWNET) == 0
            return socket.socket()

        with concurrent.futures.ThreadPoolExecutor(1) as thread:  # it ends, and no other thread changes its namespace
            return thread.submit(make).result()
