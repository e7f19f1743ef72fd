"""A plugin of pytest for kazoo's suite. The suite gives new servers two seconds, and then counts on them. On a busy machine Java needs
longer, so a start waits here until all servers serve."""

import socket
import time

from kazoo.testing.common import ZookeeperCluster

SECONDS = 90


def serves(server):
    try:
        with socket.create_connection((server.host, server.client_port), timeout=5) as link:
            link.sendall(b"srvr")
            return b"Mode: " in b"".join(iter(lambda: link.recv(65536), b""))
    except OSError:
        return False


def start(cluster):
    for server in cluster:
        server.run()
    until = time.monotonic() + SECONDS
    while not all(serves(server) for server in cluster) and time.monotonic() < until:
        time.sleep(0.1)


ZookeeperCluster.start = start
