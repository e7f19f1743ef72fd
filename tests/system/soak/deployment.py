"""The cluster of the soak test, with all services, TLS and authentication, and its mild faults."""

import contextlib
import os
import pathlib
import random
import ssl
import subprocess
import time

from backups import etcdctl
from certificates import Authority
from cgroups import MemoryCgroup
from etcd_client import Client
from faults import Fault, Pause, SlowDisk, names
from field import Field
from processes import BINARY, Cluster, free_ports, wait_for, whole_lines
from ranges import RangeCluster, RawAndTxnNode
from repository import Repository
from znode_session import ZnodeSession

MEMBERS = 4  # one more than a range has replicas, so that replicas can move
USER, PASSWORD = "app", "secret"
LONG_TIMEOUT_SECONDS = 900  # for a step that reads all data
#: Work that is usually hours apart happens many times.
FLAGS = [f"--log-segment-bytes={8 << 20}", "--auto-compaction-retention=20s", "--tikv-txn-retention=20s", "--auth-token-ttl=30", "--bcrypt-cost=4"]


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
                f"--zookeeper-backup-users=etcd:root,file:{self.cluster.directory}/operator"]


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


class SlowLinks(Fault):
    """Slows the connections that peers have opened to one member, or to all. It lasts long enough for their queues to fill."""

    name = "slow links"
    seconds = 20

    def begin(self):
        hit = self.field.nodes if self.rng.random() < 0.5 else [self.node]
        round_trip_ms, mbit = self.rng.choice([20, 60, 150]), self.rng.choice([4, 10, 50])
        self.relays = [self.field.relays[node.name] for node in hit]
        for relay in self.relays:
            relay.order(f"delay {round_trip_ms / 2000}")
            relay.order(f"rate {mbit}")
        return f"to {names(hit)}, {round_trip_ms} ms and {mbit} Mbit/s"

    def end(self):
        for relay in self.relays:
            relay.order("clear")


MILD_FAULTS = (Crash, Restart, Pause, SlowDisk, SlowLinks)


class Deployment(Field):
    """The members and their continuous backup, each in a memory cgroup. Use as a context manager. `survivor` and `archiver` never restart.

    `cycle_seconds` is the time between two backups, and between two comparisons of the replicas.
    """

    def __init__(self, directory, has_ranges, data_bytes, memory_bytes, cycle_seconds):
        super().__init__(directory, BINARY, MEMBERS)
        self.has_ranges, self.memory_bytes, self.cycle_seconds = has_ranges, memory_bytes, cycle_seconds
        self.flags = [*FLAGS, f"--quota-backend-bytes={(2 << 30) + 4 * data_bytes}", f"--compare-interval={cycle_seconds}s",
                      f"--scrub-interval={3 * cycle_seconds}s"]
        self.cgroups = {}  # by the name of the process
        self.cleanup = contextlib.ExitStack()
        self.authority = authority = Authority(directory / "certificates")
        for name in ("member", "root", USER):
            authority.issue(name, name)
        os.environ.update(zip(("ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY"), self.tls_files("root")))  # also for `quorate`
        self.cluster = self._new_cluster(directory, MEMBERS)
        self.survivor = self.nodes[0]
        self.repository = Repository(directory / "backups", {"TMPDIR": str(directory)})
        self.archiver = self.repository.archiver(self.cluster, f"--snapshot-interval={cycle_seconds}s", "--keep=2")
        self._find_tracer()

    def _new_cluster(self, directory, size):
        authority = self.authority
        tikv_flags = [flag for flag in authority.flags("member", "tikv-") if "-file=" in flag]
        cluster_type, node_type = (RangeCluster, SecureNode) if self.has_ranges else (ClusterWithoutRanges, NodeWithoutRanges)
        cluster = cluster_type(directory, size, self.flags, node_type,
                               tls_flags=[*authority.flags("member"), *authority.flags("member", "peer-"), *tikv_flags])
        cluster.mixes_client_threads = True
        return cluster

    def _new_cgroup(self, name):
        """Returns the words that run a command in it. At the end, its processes are killed."""
        self.cgroups[name] = self.cleanup.enter_context(MemoryCgroup(self.memory_bytes))
        return self.cgroups[name].prefix

    def tls_files(self, user):
        """The paths of the certificate authority, the user's certificate and its key."""
        return [str(self.authority.path(name)) for name in ("ca", user, f"{user}-key")]

    def etcd(self, node):
        """A new etcd client, as a context manager."""
        return contextlib.closing(Client(node.endpoint, credentials=self.authority.credentials(USER)))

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
            self._relay_peers()  # outside the members' cgroups
            for node in self.nodes:
                node.prefix = self._new_cgroup(node.name)
            (self.cluster.directory / "operator").write_text(f"operator:{PASSWORD}\n")
            self.cluster.start()
            for command in (f"user add root:{PASSWORD}", f"user add {USER}:{PASSWORD}", f"role add {USER}", f"user grant-role {USER} {USER}",
                            f"role grant-permission {USER} readwrite / --prefix", "auth enable"):
                etcdctl(*command.split(), f"--user=operator:{PASSWORD}", "--dial-timeout=60s", "--command-timeout=60s", endpoint=self.survivor.client_urls)
            with self.session(self.survivor) as session:
                session.restrict("/")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        super().__exit__()
        self.cleanup.close()

    def start_backup(self):
        """Returns when the first backup is complete."""
        def has_backup():
            self.check_backup()
            return "created backup" in whole_lines(self.archiver.log_path)

        self.archiver.command = [*self._new_cgroup("backup"), *self.archiver.command]
        self.cleanup.enter_context(self.archiver)
        wait_for(has_backup, LONG_TIMEOUT_SECONDS, "the first backup")

    def _check_memory(self):
        for name, cgroup in self.cgroups.items():
            assert not cgroup.oom_kills(), f"the kernel has killed {name} at its memory limit of {self.memory_bytes >> 20} MiB"

    def check_backup(self):
        self._check_memory()
        assert self.archiver.process.poll() is None, "the backup has exited; see archiver.log"

    def check_members(self):
        """All members must serve. Not to be called during a fault."""
        self._check_memory()
        self.recover(may_die=())

    def restore(self):
        """Returns a running cluster of one member, with the latest state in the repository."""
        cluster = self._new_cluster(self.directory / "restored", 1)
        print(self.repository.restore(cluster), end="")
        (node,) = cluster.nodes
        node.prefix = self._new_cgroup("the restored member")
        node.start()
        wait_for(lambda: node.ready() or not node.alive, LONG_TIMEOUT_SECONDS, "the restored member serves")
        assert node.alive, f"the restored member has exited ({node.process.returncode}); see {node.log_path}"
        return cluster.start()

    def suffer(self, strike):
        """Injects the first fault of a strike, and waits until all members serve again. Returns a text about it."""
        kind, who, seed = strike.faults[0]
        fault = kind(self, self.resolve(who), random.Random(seed))
        text = fault.begin()
        try:
            time.sleep(getattr(fault, "seconds", strike.seconds))
        finally:
            fault.end()
        self.recover(fault.may_die)
        return f"{kind.name}: {text}"
