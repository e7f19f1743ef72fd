import pytest

from processes import free_ports
from real_etcd import ETCD, NO_ETCD, SingleMembers


@pytest.fixture
def start_etcd():
    """Starts a real etcd, alone in its cluster, on a data directory; returns its endpoint. start_etcd.kill() kills all."""
    if ETCD is None:
        pytest.skip(NO_ETCD)
    members = SingleMembers()
    yield members
    members.kill()


@pytest.fixture
def real_etcd(tmp_path, start_etcd):
    return start_etcd(tmp_path / "etcd", free_ports(1)[0])


@pytest.fixture
def start(tmp_path):
    """Starts servers at once, and waits for all."""
    servers = []

    def run(*new):
        servers.extend(new)
        for server in new:
            server.start()
        for server in new:
            server.wait()

    yield run
    for server in servers:
        server.end()
