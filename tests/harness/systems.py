"""The members of Quorate, etcd and ZooKeeper, behind one interface. All have their defaults, except for ZooKeeper's connections per address."""

from processes import Node, free_ports
from real_etcd import EtcdNode
from real_zookeeper import SHORT_LIVED, member_command
from zookeeper_servers import ask

JVM_OVERHEAD_MIB = 96


class EtcdApiMember(Node):
    peer_scheme = "http"

    @property
    def peer_url(self):
        return f"{self.peer_scheme}://{self.peer_host}:{self.peer_port}"

    def use_peer_tls(self, authority, certificate):
        self.peer_scheme = "https"
        self.extra_flags += authority.flags(certificate, "peer-")

    @property
    def address(self):
        """Where the load's clients connect."""
        return self.endpoint

    def serves(self):
        """True after a linearizable read, also if the store is full."""
        return self.get("/readyz/linearizable_read")[0] == 200


class ZookeeperApiMember(EtcdApiMember):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        [self.tree_port] = free_ports(1)

    @property
    def address(self):
        return f"127.0.0.1:{self.tree_port}"

    def arguments(self):
        return [*super().arguments(), f"--zookeeper-listen={self.address}", "--zookeeper-max-client-cnxns=0"]

    def serves(self):
        return "Mode: " in ask(self.tree_port, "srvr")

    def is_leader(self):
        return "Mode: leader" in ask(self.tree_port, "srvr")


class RealEtcd(EtcdNode, EtcdApiMember):
    pass


class RealZookeeper(ZookeeperApiMember):
    """Its heap is as large as the cgroup safely allows."""

    memory_mib = 512
    settings = ()  # further lines of zoo.cfg

    def use_peer_tls(self, authority, certificate):
        key_store = authority.path(f"{certificate}-store")
        key_store.write_text(authority.path(f"{certificate}-key").read_text() + authority.path(certificate).read_text())
        self.settings = ["sslQuorum=true", f"ssl.quorum.keyStore.location={key_store}", f"ssl.quorum.trustStore.location={authority.path(authority.name)}"]

    def arguments(self):
        heap_mib = min(self.memory_mib - JVM_OVERHEAD_MIB, self.memory_mib * 3 // 4)
        java_options = [f"-Xmx{heap_mib}m", "-XX:+ExitOnOutOfMemoryError", *SHORT_LIVED]
        return member_command(self, "".join(f"{line}\n" for line in self.settings), java_options)


QUORATE = {"etcd": EtcdApiMember, "zookeeper": ZookeeperApiMember}
ORIGINAL = {"etcd": RealEtcd, "zookeeper": RealZookeeper}
