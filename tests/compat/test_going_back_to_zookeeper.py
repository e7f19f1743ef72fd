"""The real ZooKeeper refuses a dataDir whose data Quorate has, and the way back that Quorate names keeps all writes."""

import re
import shlex

import pytest

from processes import BINARY
from real_zookeeper import ZookeeperServer, ensemble, running
from test_import_zookeeper import connected, run_import, run_quorate

FOR_EVERY_PROTOCOL = False


def assert_zookeeper_refuses(server):
    server.start()
    try:
        assert server.process.wait(timeout=60) > 0
    finally:
        server.kill()


def create_with_quorate(server, path):
    java, server.command = server.command, [BINARY, "serve", f"--zookeeper-config={server.config}"]
    with running(server), connected(server.port) as client:
        client.create(path)
    server.command = java


@pytest.mark.parametrize("has_log_dir", [False, True])
def test_zookeeper_refuses_its_outdated_files_and_starts_from_the_export(tmp_path, has_log_dir):
    logs = f"dataLogDir={tmp_path / 'logs'}\n" if has_log_dir else ""
    server = ZookeeperServer(tmp_path / "zookeeper", f"autopurge.purgeInterval=1\n{logs}")
    with running(server), connected(server.port) as client:
        client.create("/before")
    run_import(f"--zookeeper-config={server.config}", f"--data-dir={tmp_path / 'rehearsal'}", f"--wal-dir={tmp_path / 'its-log'}")
    said = run_import(f"--zookeeper-config={server.config}")
    assert "taken this directory over" not in said
    assert_zookeeper_refuses(server)
    create_with_quorate(server, "/during")
    assert_zookeeper_refuses(server)

    back = ZookeeperServer(tmp_path / "back")
    run_quorate(*shlex.split(re.search("`quorate (export [^`]*)`", said)[1].replace("NEW_DATADIR", str(back.data))), code=0)
    with running(back), connected(back.port) as client:
        assert sorted(client.get_children("/")) == ["before", "during", "zookeeper"]


@pytest.mark.parametrize("setting", ["", "snapshot.trust.empty=true\n"])
def test_zookeeper_does_not_start_empty_where_quorate_began(tmp_path, setting):
    server = ZookeeperServer(tmp_path / "zookeeper", setting)
    create_with_quorate(server, "/during")
    assert_zookeeper_refuses(server)
    run_quorate("export", "zookeeper", server.data, f"--to={server.data}", code=0)
    with running(server), connected(server.port) as client:
        assert client.exists("/during")


def test_the_servers_of_an_ensemble_refuse_and_their_files_can_still_be_imported(tmp_path):
    first, second, _ = ensemble(tmp_path)
    with running(first, second), connected(first.port) as client:
        client.create("/before")
    run_import(f"--zookeeper-config={first.config}", first.data, second.data)
    assert "taken this directory over" in run_import(f"--zookeeper-config={second.config}", first.data, second.data)
    assert_zookeeper_refuses(first)
    assert_zookeeper_refuses(second)
