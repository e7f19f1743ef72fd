"""etcd itself, for comparisons, as a node of a `Cluster`."""

import os

from processes import BINARY, Node


def etcd_command(node: Node, words: list[str]) -> list[str]:
    """Turns `words`, which start `node` with Quorate, into the command that starts it with etcd and the same flags.

    The program is the cluster's binary if one was given, and otherwise QUORATE_PEER_ETCD.
    """
    program = os.environ["QUORATE_PEER_ETCD"] if node.cluster.binary == BINARY else str(node.cluster.binary)
    serve = words.index("serve")
    return [*words[:serve - 1], program, *(word for word in words[serve + 1:] if not str(word).startswith("--consensus"))]


class EtcdNode(Node):
    """A member that runs etcd. Unless the cluster is strict, its members can be changed at once."""

    def arguments(self) -> list[str]:
        return etcd_command(self, super().arguments())
