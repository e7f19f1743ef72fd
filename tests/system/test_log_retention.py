"""The members keep the log for a backup that is away: across restarts, and until the disk needs the space."""

import os
import shutil
import signal

from etcd_client import Client
from processes import Cluster, wait_until
from repository import Repository
from small_disks import fill, small_disks
from test_lasting_faults import needs_root

FOR_EVERY_PROTOCOL = False  # the simulation has all three


def test_a_paused_backup_survives_a_rolling_restart(tmp_path):
    repository = Repository(tmp_path / "repository")
    # Small segments cause early flushes, after which the log would be discarded.
    with Cluster(tmp_path / "c", 3, ["--log-segment-bytes=8388608"]) as cluster, repository.archiver(cluster.start(), "--interval=20ms") as archiver:
        repository.wait_until_archived()
        for node in cluster.nodes:
            wait_until(lambda: node.metric('quorate_backup_restorable_timestamp_seconds{service="etcd"}'), "the report")
        archiver.process.send_signal(signal.SIGSTOP)
        for node in cluster.nodes:
            node.stop()
            node.start()
            cluster.wait_healthy()
            client = Client(node.endpoint)
            for number in range(34):
                client.put(b"%d" % number, bytes(1 << 20), timeout=60)
        archiver.process.send_signal(signal.SIGCONT)
        repository.wait_until_archived()
    assert len(repository.windows()) == 1


@needs_root
def test_the_log_is_released_when_the_disk_needs_its_space(tmp_path):
    repository = Repository(tmp_path / "repository")
    with small_disks(tmp_path / "disks", [256]) as (disk,), Cluster(tmp_path / "c", 1, data_dirs=[disk]) as cluster:
        with repository.archiver(cluster.start(), "--interval=20ms"):
            repository.wait_until_archived()
        node, client = cluster.nodes[0], Client(cluster.endpoints)
        for _ in range(270):
            client.delete(os.urandom(100_000))  # takes space only in the log
        assert node.metric("quorate_log_live_segments") >= 12
        fill(disk, 60)  # the reserve is 64 MiB
        wait_until(lambda: client.put(b"key", b"value") and shutil.disk_usage(disk).free > 64 << 20, "the log's space")
