"""A cluster with all that its operator can touch: processes, flags, certificates, disks and the network."""

import contextlib
import subprocess

from certificates import Authority
from network import Network
from processes import BINARY, Cluster, free_ports
from small_disks import small_disks

TIMEOUTS = ["--election-timeout=500", "--heartbeat-interval=50"]


class Installation(contextlib.ExitStack):
    def __init__(self, directory, size=3, flags=(), has_tree=False, has_all_services=False, has_network=False, has_tls=False,
                 has_small_disk=False, is_started=True):
        super().__init__()
        with contextlib.ExitStack() as stack:
            self.unmounted = directory / "unmounted"  #: where a data directory is while its disk is not mounted
            self.authority = Authority(directory / "certificates") if has_tls else None
            self.network = stack.enter_context(Network(["n1", "n2", "n3"])) if has_network else None
            disks = stack.enter_context(small_disks(directory, [400])) if has_small_disk else None
            self.cluster = stack.enter_context(Cluster(
                directory / "cluster", size, [*TIMEOUTS, *flags], data_dirs=disks and [directory / "n1", directory / "n2", *disks],
                tls_flags=["--client-cert-auth"] if has_tls else ()))
            services = ["zookeeper", "tikv-raw", "tikv-txn"] if has_all_services else ["zookeeper"] if has_tree else []
            for node in self.cluster.nodes:
                node.extra_flags = [f"--{service}-listen=127.0.0.1:{port}" for service, port in zip(services, free_ports(3))]
            self.client_flags = []
            if has_tls:
                self._set_up_tls()
            if has_network:
                self.network.attach(self.cluster)
            self.usual_flags = {node.name: node.extra_flags for node in self.cluster.nodes}
            self.endpoints = self.cluster.endpoints
            if is_started:
                self.cluster.start().wait_linked()
            self.push(stack.pop_all())

    def _set_up_tls(self):
        path = self.authority.path
        for node in self.cluster.nodes:
            self.issue_certificate(node.name)
            self.issue_certificate(f"{node.name}-peer")
            node.extra_flags += [*self.authority.flags(node.name), *self.authority.flags(f"{node.name}-peer", "peer-")]
        self.issue_certificate("client")
        self.client_flags = ["--cacert", path("ca"), "--cert", path("client"), "--key", path("client-key")]

    def issue_certificate(self, name, days=365):
        self.authority.issue(name, name)
        path = self.authority.path
        request = subprocess.run(["openssl", "req", "-new", "-key", path(f"{name}-key"), "-subj", f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1"],
                                 check=True, capture_output=True).stdout
        signed = subprocess.run(["openssl", "x509", "-req", "-copy_extensions", "copy", "-CA", path("ca"), "-CAkey", path("ca-key"), "-days", str(days)],
                                input=request, check=True, capture_output=True).stdout
        path("signed").write_bytes(signed)
        path("signed").rename(path(name))

    def node(self, name):
        return next(node for node in self.cluster.nodes if node.name == name)

    def restart(self, name, flags=None):
        """`flags`: instead of the member's usual ones."""
        node = self.node(name)
        node.stop()
        node.extra_flags = self.usual_flags[name] if flags is None else flags
        node.start()

    def quorate(self, *words):
        return subprocess.run([BINARY, *words, f"--endpoints={self.endpoints}", *self.client_flags], capture_output=True, text=True, timeout=120)

    def etcdctl(self, *words):
        return subprocess.run(["etcdctl", f"--endpoints={self.endpoints}", *self.client_flags, *words], capture_output=True, text=True, timeout=120)
