"""The members under test, with kubeadm's flags and TLS on both ports. Quorate and etcd take the same flags."""

import contextlib
import shutil

import grpc

import control_plane
from certificates import Authority
from etcd_client import Client, pb
from processes import Cluster, cpu_seconds, disk_bytes, wait_for

ADMIN_SECONDS = 300


class Member(control_plane.Member):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.cgroup = None
        self.cpu_by_process = {}

    def arguments(self):
        return [*self.cgroup.prefix, *self.prefix, *super().arguments(), f"--quota-backend-bytes={1 << 40}", *self.cluster.extra_flags, *self.extra_flags]

    def stored_bytes(self):
        """On disk, without the log."""
        return disk_bytes(self.data_dir) - self.log_bytes()

    def log_bytes(self):
        return disk_bytes(self.data_dir / "log") + disk_bytes(self.data_dir / "member" / "wal")

    def sample(self):
        process = self.process
        with contextlib.suppress(OSError):  # it has been killed
            self.cpu_by_process[process.pid] = cpu_seconds(process)
        return {"cpu_seconds": sum(self.cpu_by_process.values()), "memory_bytes": self.cgroup.used_bytes(),
                "cache_bytes": self.cgroup.cache_bytes(), "stored_bytes": self.stored_bytes(), "log_bytes": self.log_bytes()}

    def connect(self):
        return contextlib.closing(Client(self.endpoint, credentials=self.cluster.authority.credentials("client")))

    def serves(self):
        """True if it answers a linearizable read within 3 s."""
        with self.connect() as client, contextlib.suppress(grpc.RpcError):
            client.range(b"/registry/health", timeout=3)
            return True
        return False


class Store(Cluster):
    """`program`: the words before the flags."""

    def __init__(self, directory, program, size, flags):
        self.program = program
        self.authority = Authority(directory / "certificates")
        for name in "member", "client":
            self.authority.issue(name, name)
        super().__init__(directory, size, flags, node_type=Member,
                         tls_flags=[*self.authority.flags("member"), *self.authority.flags("member", "peer-")])

    def client_settings(self, members):
        """For kubeload."""
        files = {"authority": "ca", "certificate": "client", "key": "client-key"}
        return {"endpoints": [f"https://{member.endpoint}" for member in members],
                **{setting: str(self.authority.path(name)) for setting, name in files.items()}}

    def follower(self):
        leader = self.leader()
        return next(member for member in self.nodes if member is not leader)

    def replace(self, member):
        """Removes a member that is down, and adds an empty one with the same addresses."""
        shutil.rmtree(member.data_dir)
        member.extra_flags = ["--initial-cluster-state=existing"]
        wait_for(lambda: self.advance_replacement(member), ADMIN_SECONDS, f"{member.name} is replaced")

    def advance_replacement(self, member):
        """Takes the next step, and returns True after the last. Under load, a step may time out and still be applied."""
        with self.leader().connect() as client, contextlib.suppress(grpc.RpcError):
            listed = client.call("Cluster", "MemberList", pb.MemberListRequest(), pb.MemberListResponse, ADMIN_SECONDS).members
            present = next((each for each in listed if member.peer_url in each.peerURLs), None)
            if present is None:
                client.call("Cluster", "MemberAdd", pb.MemberAddRequest(peerURLs=[member.peer_url]), pb.MemberAddResponse, ADMIN_SECONDS)
            elif present.name:  # a new member has no name until it starts
                client.call("Cluster", "MemberRemove", pb.MemberRemoveRequest(ID=present.ID), pb.MemberRemoveResponse, ADMIN_SECONDS)
            else:
                return True
        return False

    def check_agreement(self, revision):
        """Compares the hashes of the history up to a revision."""
        states = {}
        for member in self.nodes:
            with member.connect() as client:
                client.range(b"/registry/health", ADMIN_SECONDS)  # waits until it has applied everything
                hashed = client.hash_kv(revision, ADMIN_SECONDS)
                states[member.name] = hashed.compact_revision, hashed.hash
        if len(set(states.values())) > 1:
            raise RuntimeError(f"the members differ at revision {revision}; their compacted revisions and hashes: {states}")
