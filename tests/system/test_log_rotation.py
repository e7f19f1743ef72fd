"""Other programs rotate the logs, and send signals."""

import gzip
import shutil
import signal

import pytest

from etcd_client import Client
from processes import Cluster, free_ports, wait_until, whole_lines
from test_operator_rights import Joiner

FOR_EVERY_PROTOCOL = False
SIGNALS = (signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2)


def move(path, to):
    path.rename(to)


def move_and_create(path, to):
    path.rename(to)
    path.touch()


def compress(path, to):
    path.rename(to)
    to.with_suffix(".gz").write_bytes(gzip.compress(to.read_bytes()))
    to.unlink()


def copy_and_truncate(path, to):
    shutil.copy(path, to)
    path.write_bytes(b"")


@pytest.mark.parametrize("flags", [[], ["--enable-log-rotation"]])
def test_lines_follow_the_path(tmp_path, flags):
    audit, server = tmp_path / "audit.log", tmp_path / "server.log"
    with Cluster(tmp_path / "c", 1, [f"--audit-log-output={audit}", f"--log-outputs=stderr,{server}", *flags]) as cluster:
        (node,) = cluster.start().nodes
        client = Client(node.endpoint)
        for rotate in (move, move_and_create, compress, copy_and_truncate):
            rotate(audit, audit.with_suffix(".1"))
            client.put(rotate.__name__.encode(), b"", timeout=60)
            wait_until(lambda: whole_lines(audit).count("\n") == 1, f"one record after {rotate.__name__}")
            assert audit.read_text().startswith("{") and f'"{rotate.__name__}"' in audit.read_text()
        for number in SIGNALS:
            for path in (audit, server):
                compress(path, path.with_suffix(".1"))
            node.process.send_signal(number)
            wait_until(lambda name=number.name: name in whole_lines(server), f"{number.name} is logged")
            assert audit.stat().st_mode & 0o777 == 0o600
        assert 'quorate_audit_dropped_records_total{reason="write_failed"} 0' in node.get("/metrics")[1]
        server.unlink()
        assert node.stop() == 0 and server.read_text().startswith("{")


def test_no_signal_ends_a_node_that_waits_to_join_or_starts(tmp_path):
    with Cluster(tmp_path / "c", 1) as cluster:
        (first,) = cluster.nodes
        joiner = Joiner(cluster, "n2", *free_ports(2), cluster.directory / "n2")
        cluster.known.append(joiner)
        joiner.extra_flags = [f"--join={first.endpoint}"]
        joiner.start()
        wait_until(lambda: "cannot join yet" in joiner.log(), "the node waits")
        for number in SIGNALS:
            joiner.process.send_signal(number)
            wait_until(lambda name=number.name: name in joiner.log(), f"{number.name} is logged")
        first.start()

        def is_ready_after_signals():
            for number in SIGNALS:
                joiner.process.send_signal(number)
            assert joiner.alive
            return joiner.ready()

        wait_until(is_ready_after_signals, "the node has joined")
        assert joiner.stop() == 0
