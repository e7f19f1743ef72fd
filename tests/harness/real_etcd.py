"""etcd itself, for comparisons: as a node of a `Cluster`, alone in its cluster, or with any command line."""

import os
import pathlib
import shutil
import subprocess
import urllib.request
from typing import Any

from processes import BINARY, Node, free_ports, wait_until

#: The program; None if this machine has none.
ETCD = os.environ.get("QUORATE_PEER_ETCD") or shutil.which("etcd")
NO_ETCD = "no etcd to compare with: set QUORATE_PEER_ETCD, or run ./dev check conformance, which fetches Debian's"


def etcd_program() -> str:
    assert ETCD, NO_ETCD
    return ETCD


def launch_etcd(*arguments: str, **options: Any) -> subprocess.Popen[Any]:
    """`options` are those of Popen. The caller must end the process."""
    return subprocess.Popen([etcd_program(), *arguments], **options)


def etcd_output(flag: str) -> str:
    """Returns the output of etcd for a flag such as --version or --help."""
    return str(launch_etcd(flag, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).communicate()[0])


def etcd_command(node: Node, words: list[str]) -> list[str]:
    """Turns `words`, which start `node` with Quorate, into the command that starts it with etcd and the same flags.

    The program is the cluster's binary if one was given, and otherwise ETCD.
    """
    program = etcd_program() if node.cluster.binary == BINARY else str(node.cluster.binary)
    serve = words.index("serve")
    return [*words[:serve - 1], program, *(word for word in words[serve + 1:] if not str(word).startswith("--consensus"))]


class EtcdNode(Node):
    """A member that runs etcd. Unless the cluster is strict, its members can be changed at once."""

    def arguments(self) -> list[str]:
        return etcd_command(self, super().arguments())


def _is_healthy(endpoint: str) -> bool:
    try:
        with urllib.request.urlopen(f"http://{endpoint}/health", timeout=2) as response:
            return bool(response.status == 200)
    except OSError:
        return False


class SingleMembers:
    """Starts etcds that are each alone in their cluster, under the name e1."""

    def __init__(self) -> None:
        self._processes: list[subprocess.Popen[Any]] = []

    def __call__(self, data_dir: pathlib.Path, peer_port: int, *flags: str) -> str:
        """Returns the endpoint, once it is healthy."""
        endpoint, peer_url = f"127.0.0.1:{free_ports(1)[0]}", f"http://127.0.0.1:{peer_port}"
        self._processes.append(launch_etcd(
            "--name=e1", f"--data-dir={data_dir}", f"--listen-client-urls=http://{endpoint}", f"--advertise-client-urls=http://{endpoint}",
            f"--listen-peer-urls={peer_url}", f"--initial-advertise-peer-urls={peer_url}", f"--initial-cluster=e1={peer_url}", *flags,
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        wait_until(lambda: _is_healthy(endpoint), "etcd is healthy")
        return endpoint

    def kill(self) -> None:
        """Kills all that were started."""
        for process in self._processes:
            process.kill()
            process.wait()
