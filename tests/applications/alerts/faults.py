"""The real fault behind each of etcd's alerts, and the clients that every cluster has."""

import contextlib
import os
import signal
import subprocess
import threading
import time

import grpc

from etcd_client import Client, pb


class Clients:
    """`count` clients that write and read at one node, each with a watch and a lease. Use as a context manager."""

    def __init__(self, node, count, pause=0.05, timeout=1.0, value=b"v"):
        self._node, self._pause, self._timeout, self._value = node, pause, timeout, value
        self._ends = threading.Event()
        self._threads = [threading.Thread(target=self._work, args=(number,)) for number in range(count)]

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._ends.set()
        for thread in self._threads:
            thread.join()

    def _work(self, number):
        with contextlib.closing(Client(self._node.endpoint)) as client:
            watch = client.watch(iter([pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"w"))]))
            lease = 0
            while not self._ends.wait(self._pause):
                try:
                    lease = lease or client.lease_grant(60, timeout=self._timeout).ID
                    client.put(b"k%d" % number, self._value, timeout=self._timeout)
                    client.range(b"k%d" % number, timeout=self._timeout)
                    client.lease_keep_alive(lease, timeout=self._timeout)
                except grpc.RpcError:
                    pass  # the fault
            watch.cancel()


@contextlib.contextmanager
def one_member_dead(cluster):
    follower = next(node for node in cluster.nodes if not node.is_leader())
    follower.kill()
    yield
    follower.start()


@contextlib.contextmanager
def no_majority(cluster):
    """Two of three members are dead, and clients go on at the third."""
    for node in cluster.nodes[1:]:
        node.kill()
    with Clients(cluster.nodes[0], count=80, timeout=8):  # longer than the server's own time-out
        yield
    for node in cluster.nodes[1:]:
        node.start()


@contextlib.contextmanager
def leaders_hang(cluster):
    """Each new leader hangs until there is another one."""
    ends = threading.Event()

    def work():
        while not ends.wait(0.5):
            leader = next((node for node in cluster.nodes if node.is_leader()), None)
            if leader:
                leader.pause()
                ends.wait(2)
                leader.resume()

    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    yield
    ends.set()
    thread.join()


@contextlib.contextmanager
def slow_disks(cluster):
    """Each sync takes 1.1 seconds longer."""
    tracers = [subprocess.Popen(
        ["strace", "-f", "-qqq", "-o", os.devnull, "-e", "trace=fdatasync,fsync", "-e",
         "inject=fdatasync,fsync:delay_enter=1100000", "-p", str(node.process.pid)], stderr=subprocess.DEVNULL)
        for node in cluster.nodes]
    with Clients(cluster.leader(), count=10, timeout=8):
        yield
    for tracer in tracers:
        tracer.send_signal(signal.SIGTERM)
        tracer.wait()


@contextlib.contextmanager
def slow_network(relays):
    """Messages between members arrive 0.2 seconds later."""
    for relay in relays:
        relay.order("delay 0.2")
    yield
    for relay in relays:
        relay.order("clear")


@contextlib.contextmanager
def database_grows(node, megabytes):
    """Writes so many MiB, which is more than the quota."""
    ends = threading.Event()

    def work():
        with contextlib.closing(Client(node.endpoint)) as client:
            for number in range(megabytes):
                with contextlib.suppress(grpc.RpcError):  # no space
                    client.put(b"large%03d" % number, os.urandom(1 << 20))
                if ends.wait(0.2):
                    return

    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    yield
    ends.set()
    thread.join()
