"""Power loss: the file systems of all three nodes are shut down under load, and come back as after a crash.

kill -9 keeps the page cache and proves nothing about syncs. Shutting XFS down without flushing its log does. The second test
disables the sync with a preloaded library and must find lost writes. Otherwise the first one would prove nothing.
"""


import pytest

from power import run, three_domains
from processes import Cluster
from verdict import judge
from workload import Workload

NO_SYNC_SOURCE = """
int fdatasync(int fd) { (void)fd; return 0; }
int fsync(int fd) { (void)fd; return 0; }
int sync_file_range(int fd, long a, long b, unsigned c) { (void)fd; (void)a; (void)b; (void)c; return 0; }
"""


@pytest.fixture
def power(tmp_path):
    yield from three_domains(tmp_path)


def lose_all_power(tmp_path, domains, rounds, environment=None):
    """Runs the load. Returns the first violation in what the clients saw or in what the cluster still has."""
    data_dirs = [domain.mount_point / "data" for domain in domains]
    with Cluster(tmp_path / "cluster", data_dirs=data_dirs, environment=environment) as cluster:
        cluster.start()
        load = Workload(cluster, clients=8).start()
        try:
            for _ in range(rounds):
                load.wait_for_puts(100)
                for domain in domains:
                    domain.lose_power()
                cluster.kill_all()
                for domain in domains:
                    domain.unmount()
                    domain.mount()
                cluster.start()
            load.wait_for_puts(20)
            return judge(load, tmp_path / "history")
        finally:
            load.abandon()


def test_power_loss_of_all_three(tmp_path, power):  # C-05, F-D1, F-P2
    finding = lose_all_power(tmp_path, power, rounds=3)
    assert not finding, finding


def test_without_sync_the_same_test_fails(tmp_path, power):
    source = tmp_path / "no_sync.c"
    library = tmp_path / "no_sync.so"
    source.write_text(NO_SYNC_SOURCE)
    run("cc", "-shared", "-fPIC", "-o", str(library), str(source))
    with pytest.raises(AssertionError):  # a finding, or nodes that do not come back
        finding = lose_all_power(tmp_path, power, rounds=3, environment={"LD_PRELOAD": str(library)})
        assert not finding, finding
