"""A cluster that serves ZooKeeper's clients, and kazoo connected to it."""

import contextlib
import socket

from kazoo.client import KazooClient
from kazoo.handlers.threading import KazooTimeoutError

from processes import CALL_SECONDS, Cluster, free_ports, wait_until


class Tree:
    """A cluster, and the port for ZooKeeper's clients on each node."""

    def __init__(self, cluster, backup_users="everyone"):
        self.cluster = cluster
        self.ports = free_ports(len(cluster.nodes))
        self.protocol = [f"--zookeeper-consensus={cluster.consensus}"] if cluster.consensus else []
        for node, port in zip(cluster.nodes, self.ports):
            node.extra_flags = [f"--zookeeper-listen=127.0.0.1:{port}", "--zookeeper-4lw-whitelist=*", *self.protocol]
            node.trusts_everyone = False
            if backup_users:
                node.environment["ETCD_ZOOKEEPER_BACKUP_USERS"] = backup_users  # older versions would refuse the flag

    @contextlib.contextmanager
    def client(self, *numbers, **options):
        """Connected to the nodes with these numbers, or to any."""
        ports = [self.ports[number] for number in numbers] or self.ports
        hosts = ",".join(f"127.0.0.1:{port}" for port in ports)

        def connect():
            client = KazooClient(hosts, **{"timeout": 10, **options})
            # It also gives up if its first connection is lost before it looks: this node was killed then.
            with contextlib.suppress(KazooTimeoutError):
                client.start(timeout=30)
                return client

        client = wait_until(connect, f"a client of {hosts} is connected")
        try:
            yield client
        finally:
            client.stop()
            client.close()

    def ask(self, number, word):
        """The answer to a four-letter word."""
        with socket.create_connection(("127.0.0.1", self.ports[number]), timeout=CALL_SECONDS) as link:
            link.sendall(word.encode())
            link.shutdown(socket.SHUT_WR)
            return b"".join(iter(lambda: link.recv(65536), b"")).decode()

    def leader(self):
        """The number of the node that leads the tree's group. It need not lead etcd's."""
        def find():
            for number, node in enumerate(self.cluster.nodes):
                if node.alive and "Mode: leader" in self.ask(number, "srvr"):
                    return [number]
            return None
        return wait_until(find, "a leader of the tree")[0]

    def lose_leader(self):
        """Kills the node that leads the tree, waits for another leader, and starts the node again."""
        node = self.cluster.nodes[self.leader()]
        node.kill()
        self.leader()
        node.start()
        self.cluster.wait_healthy()


@contextlib.contextmanager
def running_tree(folder):
    """The tree of a new cluster in this folder, with a leader."""
    with Cluster(folder) as cluster:
        tree = Tree(cluster)
        cluster.start()
        tree.leader()
        yield tree
