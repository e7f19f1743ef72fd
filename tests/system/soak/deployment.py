"""The cluster of the soak test, with all services, TLS and authentication, and its mild faults."""

import os
import pathlib
import random
import ssl
import subprocess
import time

from backups import etcdctl
from certificates import Authority
from faults import Fault, Pause, SlowDisk
from field import Field
from processes import BINARY, Cluster, free_ports
from ranges import RangeCluster, RawAndTxnNode
from repository import Repository
from znode_session import ZnodeSession

MEMBERS = 4  # one more than a range has replicas, so that replicas can move
USER, PASSWORD = "app", "secret"
#: Caches fill within minutes, and work that is usually hours apart happens many times.
FLAGS = [f"--memory-limit-bytes={256 << 20}", f"--log-segment-bytes={8 << 20}", "--snapshot-catchup-entries=1000",
         "--auto-compaction-retention=20s", "--tikv-txn-retention=20s", "--compare-interval=2m", "--scrub-interval=5m",
         "--auth-token-ttl=30", "--bcrypt-cost=4"]


class SecureNode(RawAndTxnNode):
    """Only its metrics are served without TLS."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.tree_port, self.metrics_port = free_ports(2)

    @property
    def client_urls(self):
        return f"https://{self.endpoint}"

    @property
    def http_endpoint(self):
        return f"127.0.0.1:{self.metrics_port}"

    def arguments(self):
        return [*super().arguments(), f"--listen-metrics-urls=http://{self.http_endpoint}", f"--zookeeper-secure-listen=127.0.0.1:{self.tree_port}",
                "--zookeeper-backup-users=etcd:root"]


class NodeWithoutRanges(SecureNode):
    """Only such a member keeps large values in blob files."""

    def arguments(self):
        return [word for word in super().arguments() if not str(word).startswith("--tikv-")]


class ClusterWithoutRanges(RangeCluster):
    start = Cluster.start  # waits for no range


class Crash(Fault):
    name = "crash"

    def begin(self):
        if self.node is self.field.survivor:
            self.node = self.rng.choice(self.field.others(self.node))
        self.may_die = {self.node.name}
        self.end_process()
        return self.node.name

    def end_process(self):
        self.node.kill()


class Restart(Crash):
    name = "restart"

    def end_process(self):
        assert self.node.stop() == 0, f"{self.node.name} did not stop cleanly"


MILD_FAULTS = (Crash, Restart, Pause, SlowDisk)


class Deployment(Field):
    """The members and their continuous backup. Use as a context manager. `survivor` and `archiver` never restart."""

    def __init__(self, directory, has_ranges):
        super().__init__(directory, BINARY, MEMBERS)
        self.has_ranges = has_ranges
        self.authority = authority = Authority(directory / "certificates")
        for name in ("member", "root", USER):
            authority.issue(name, name)
        os.environ.update(zip(("ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY"), self.tls_files("root")))  # also for `quorate`
        tikv_flags = [flag for flag in authority.flags("member", "tikv-") if "-file=" in flag]
        cluster_type, node_type = (RangeCluster, SecureNode) if has_ranges else (ClusterWithoutRanges, NodeWithoutRanges)
        self.cluster = cluster_type(directory, MEMBERS, FLAGS, node_type,
                                    tls_flags=[*authority.flags("member"), *authority.flags("member", "peer-"), *tikv_flags])
        self.cluster.mixes_client_threads = True
        self.survivor = self.nodes[0]
        self.repository = Repository(directory / "backups")
        self.archiver = self.repository.archiver(self.cluster, "--snapshot-interval=1m", "--keep=2")
        self._find_tracer()

    def tls_files(self, user):
        """The paths of the certificate authority, the user's certificate and its key."""
        return [str(self.authority.path(name)) for name in ("ca", user, f"{user}-key")]

    def session(self, node, timeout_ms=30_000):
        """A new ZooKeeper session."""
        ca, certificate, key = self.tls_files(USER)
        tls = ssl.create_default_context(cafile=ca)
        tls.load_cert_chain(certificate, key)
        return ZnodeSession(node.tree_port, timeout_ms, tls, f"{USER}:{PASSWORD}")

    def inject_leak(self):
        """Makes the survivor leak. To be called before the start."""
        library = self.directory / "leak.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_name("leak.c")], check=True)
        self.survivor.environment = {"LD_PRELOAD": str(library)}

    def __enter__(self):
        try:
            self.cluster.start()
            for command in (f"user add root:{PASSWORD}", f"user add {USER}:{PASSWORD}", f"role add {USER}", f"user grant-role {USER} {USER}",
                            f"role grant-permission {USER} readwrite / --prefix", "auth enable"):
                etcdctl(*command.split(), "--dial-timeout=60s", "--command-timeout=60s", endpoint=self.survivor.client_urls)
            with self.session(self.survivor) as session:
                session.restrict("/")
            self.archiver.start()
        except BaseException:
            super().__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.archiver.kill()
        super().__exit__()

    def suffer(self, strike):
        """Injects the first fault of a strike, and waits until all members serve again. Returns a text about it."""
        kind, who, seed = strike.faults[0]
        fault = kind(self, self.resolve(who), random.Random(seed))
        text = fault.begin()
        try:
            time.sleep(strike.seconds)
        finally:
            fault.end()
        self.recover(fault.may_die)
        return f"{kind.name}: {text}"
