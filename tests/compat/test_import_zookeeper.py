"""`quorate import zookeeper` takes over the tree and the sessions of a real ZooKeeper."""

import concurrent.futures
import contextlib
import random
import re
import shutil
import struct
import subprocess

import pytest
from kazoo.client import KazooClient
from kazoo.security import make_digest_acl

from processes import BINARY, Cluster, free_ports, wait_until
from real_zookeeper import ZookeeperServer, ensemble, running
from zookeeper_tree import Tree
from zookeeper_wire import OPEN_ACL, Link, acl, conversation, data, text

FOR_EVERY_PROTOCOL = False
USER = ("digest", "me:secret")
TEN_DAYS_MS = 864_000_000


@contextlib.contextmanager
def connected(*ports):
    client = KazooClient(",".join(f"127.0.0.1:{port}" for port in ports), timeout=40, auth_data=[USER],
                         connection_retry={"max_tries": -1, "max_delay": 1})
    client.start(timeout=60)
    try:
        yield client
    finally:
        client.stop()
        client.close()


def converse(port, count):
    """Random operations below so many nodes, at once."""
    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        list(pool.map(lambda number: list(conversation(port, f"/t{number}", 100)), range(count)))


def fill(client, port):
    """Nodes of every kind below /kept; those of the client end with its session."""
    client.create("/kept", b"top")
    client.create("/kept/hers", b"x", acl=[make_digest_acl("me", "secret", all=True)])
    client.create("/kept/alive", b"here", ephemeral=True)
    for _ in range(3):
        client.create("/kept/queue/item-", sequence=True, makepath=True)
    client.delete("/kept/queue/item-0000000001")
    client.set("/kept", b"changed")
    link = Link(port)
    link.ask(19, text("/kept/container") + data(None) + acl(OPEN_ACL) + struct.pack(">i", 4), "bs")
    link.ask(21, text("/kept/timed") + data(b"") + acl(OPEN_ACL) + struct.pack(">iq", 5, TEN_DAYS_MS), "bs")
    link.close()


def everything(client, path="/kept"):
    """Paths with data, stat and access list."""
    found = {path: (*client.get(path), client.get_acls(path)[0])}
    for child in client.get_children(path):
        found.update(everything(client, f"{path}/{child}"))
    return found


def run_quorate(*words, code):
    done = subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True, timeout=60)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def run_import(*words, code=0):
    return run_quorate("import", "zookeeper", *words, code=code)


def start_migration(*words, code):
    return run_quorate("migrate", "zookeeper", "start", *words, code=code)


def test_the_tree_and_its_sessions_go_on(tmp_path):
    # So few transactions make many snapshots, which are taken while the tree changes.
    server = ZookeeperServer(tmp_path / "zookeeper", "snapCount=50\nautopurge.purgeInterval=0\n")
    with running(server), connected(server.port) as client:
        converse(server.port, 5)
        fill(client, server.port)
        before, session = everything(client), client.client_id
        assert "ZooKeeper is still running" in run_import(server.data, f"--data-dir={tmp_path / 'new'}", code=1)
        server.kill()

        with Cluster(tmp_path / "cluster") as cluster:
            tree = Tree(cluster)
            tree.ports[0] = server.port
            cluster.nodes[0].extra_flags[0] = f"--zookeeper-listen=127.0.0.1:{server.port}"
            for node in cluster.nodes:
                said = run_import(server.data, *member_flags(cluster, node), *tree.protocol)
                assert re.search(r"\d\d nodes, .* digest 0x", said) and "a different digest" not in said, said
            cluster.start()
            wait_until(lambda: client.connected, "the client has connected again")
            assert client.client_id == session
            assert everything(client) == before
            assert client.create("/kept/queue/item-", sequence=True) == "/kept/queue/item-0000000003"
            with tree.client(2, auth_data=[USER]) as other:
                other.sync("/")
                assert other.get("/kept/alive")[0] == b"here"
                client.stop()
                other.sync("/")
                assert not other.exists("/kept/alive")


def member_flags(cluster, node):
    return [f"--name={node.name}", f"--data-dir={node.data_dir}", f"--initial-cluster={cluster.initial_cluster()}",
            f"--initial-cluster-token={cluster.token}"]


def test_the_newest_server_of_an_ensemble_is_taken(tmp_path):
    """One server has missed an acknowledged write. A member that insists on only this one does not become part of the cluster."""
    old = ensemble(tmp_path)
    with running(*old):
        behind = next(server for server in old if "Mode: follower" in server.ask("srvr"))
        others = [server for server in old if server is not behind]
        with connected(*(server.port for server in others)) as client:
            client.create("/kept", b"old")
            behind.kill()
            client.set("/kept", b"new")
    with Cluster(tmp_path / "cluster") as cluster:
        tree = Tree(cluster)
        *good, bad = cluster.nodes
        for node, servers in zip(good, ([behind, *others], [*others, behind])):
            run_import(*(server.data for server in servers), *member_flags(cluster, node), *tree.protocol)
        for alone in ([behind.data], [behind.data, f"{behind.data}/"]):
            assert "fewer than 2 of its voters" in run_import(*alone, *member_flags(cluster, bad), *tree.protocol, code=1)
        run_import("--accept", "lost-writes", behind.data, *member_flags(cluster, bad), *tree.protocol)
        for node in cluster.nodes:
            node.start()
        with tree.client(0, 1) as client:
            assert client.get("/kept")[0] == b"new"
        wait_until(lambda: "wrong cluster" in bad.log(), "the others refuse the member with older data")


def test_a_missing_log_of_a_whole_epoch_is_noticed(tmp_path):
    """Zxids do not show this gap, because each epoch counts from 1."""
    old = ensemble(tmp_path)[:2]

    def restart_and_create(path):
        with running(*old), connected(*(server.port for server in old)) as client:
            client.create(path)

    def without_second_log(name):
        files = shutil.copytree(old[0].data, tmp_path / name) / "version-2"
        sorted(files.glob("log.*"))[1].unlink()
        for snapshot in files.glob("snapshot.*"):
            if snapshot.name != "snapshot.0":
                snapshot.unlink()
        return files.parent

    restart_and_create("/first")
    restart_and_create("/second")
    with running(*old):
        pass  # an epoch without transactions
    said = run_import(without_second_log("end"), old[1].data, f"--data-dir={tmp_path / 'new'}", code=1)
    assert "have different trees" in said, said
    restart_and_create("/third")
    said = run_import(without_second_log("middle"), f"--data-dir={tmp_path / 'new'}", code=1)
    assert "transactions before it may be missing" in said, said
    run_import(*(server.data for server in old), f"--data-dir={tmp_path / 'new'}")


def test_sessions_of_server_255_are_refused(tmp_path):
    """Their ephemeral nodes would look like nodes with a time to live."""
    old = ensemble(tmp_path)[:2]
    for server in old:
        server.config.write_text(server.config.read_text().replace("server.2=", "server.255=").replace("extendedTypes", "#"))
    (old[1].data / "myid").write_text("255")
    with running(*old):
        assert "server.255" in start_migration(f"--from=127.0.0.1:{old[0].port}", f"--data-dir={tmp_path / 'new'}", code=1)
        link = Link(old[1].port)
    link.socket.close()
    assert "1 sessions were created on server.255" in run_import(*(server.data for server in old), f"--data-dir={tmp_path / 'new'}", code=1)


def test_a_member_tries_its_directories_before_it_follows(tmp_path):
    (tmp_path / "full").mkdir()
    (tmp_path / "full" / "file").write_text("not ours")
    nobody = f"--from=127.0.0.1:{free_ports(1)[0]}"
    assert "a tree runs on" in start_migration(nobody, "--zookeeper-consensus=zabb", f"--data-dir={tmp_path / 'new'}", code=2)
    assert "file/new" in start_migration(nobody, f"--data-dir={tmp_path / 'full' / 'file' / 'new'}", code=1)
    assert "is not empty" in start_migration(nobody, f"--data-dir={tmp_path / 'new'}", f"--wal-dir={tmp_path / 'full'}", code=1)
    assert sorted(path.name for path in tmp_path.rglob("*")) == ["file", "full"]


@pytest.mark.parametrize("method", ["gz", "snappy"])
def test_snapshots_may_be_compressed_and_logs_elsewhere(tmp_path, method):
    logs = tmp_path / "logs"
    server = ZookeeperServer(tmp_path / "zookeeper", f"snapCount=50\ndataLogDir={logs}\nsnapshot.compression.method={method}\n")
    with running(server), connected(server.port) as client:
        client.create("/large", random.randbytes(100_000))  # more than one of snappy's blocks
        converse(server.port, 4)
        client.create("/last")
    assert "--zookeeper-log-dir" in run_import(server.data, f"--data-dir={tmp_path / 'new'}", code=1)
    (server.data / "version-2" / f"snapshot.0.{method}").unlink()  # as ZooKeeper's own purge does
    assert "--zookeeper-log-dir" in run_import(server.data, f"--data-dir={tmp_path / 'new'}", code=1)
    (logs / "version-2" / "log.1").unlink()  # so a snapshot is needed
    said = run_import(server.data, f"--zookeeper-log-dir={logs}", f"--data-dir={tmp_path / 'new'}")
    assert "a different digest" not in said
    assert digest_in(run_import(f"--zookeeper-config={server.config}")) == digest_in(said)
    for snapshot in (server.data / "version-2").glob(f"snapshot.*.{method}"):
        snapshot.write_bytes(snapshot.read_bytes()[:50_000])
    said = run_import(server.data, f"--zookeeper-log-dir={logs}", f"--data-dir={tmp_path / 'cut'}", code=1)
    assert f".{method}': " in said and not (tmp_path / "cut").exists()


def test_zoo_cfg_names_the_source_and_the_member(tmp_path):
    server = ZookeeperServer(tmp_path / "zookeeper")
    with running(server), connected(server.port) as client:
        client.create("/kept", b"here")
    serve = [BINARY, "serve", f"--zookeeper-config={server.config}"]
    refused = subprocess.run(serve, capture_output=True, text=True, timeout=60)
    [command] = set(re.findall(r"`quorate (import zookeeper [^`]*)`", refused.stderr))  # in the log, and as the last line
    run_import(*command.split()[2:])
    server.command = serve
    with running(server), connected(server.port) as client:
        assert client.get("/kept")[0] == b"here"


def test_damaged_and_incomplete_logs_are_refused(tmp_path):
    server = ZookeeperServer(tmp_path / "zookeeper", "snapCount=50\n")
    with running(server):
        converse(server.port, 3)
    files = server.data / "version-2"
    logs = sorted(files.glob("log.*"), key=lambda path: int(path.suffix[1:], 16))
    for snapshot in files.glob("snapshot.*"):
        if snapshot.name != "snapshot.0":
            snapshot.unlink()
    assert len(logs) > 2
    run_import(server.data, f"--data-dir={tmp_path / 'whole'}")

    content = logs[1].read_bytes()
    inside = 40  # of the first transaction
    logs[1].write_bytes(content[:inside] + bytes([content[inside] ^ 1]) + content[inside + 1:])
    said = run_import(server.data, f"--data-dir={tmp_path / 'new'}", code=1)
    assert f"'{logs[1]}': damaged at offset 16: the checksum is wrong" in said, said
    logs[1].unlink()
    said = run_import(server.data, f"--data-dir={tmp_path / 'new'}", code=1)
    assert f"'{logs[2]}': offset 16: transactions are missing" in said, said
    shutil.rmtree(files)
    assert "has no ZooKeeper snapshot" in run_import(server.data, f"--data-dir={tmp_path / 'new'}", code=1)
    assert not (tmp_path / "new").exists()


def test_zookeeper_starts_from_an_exported_tree(tmp_path):
    """There and back: every node is the same."""
    with Cluster(tmp_path / "cluster") as cluster:
        tree = Tree(cluster)
        cluster.start()
        tree.leader()
        converse(tree.ports[0], 2)
        with connected(*tree.ports) as client:
            fill(client, tree.ports[0])
            client.delete("/kept/alive")
            before = everything(client)
        for node in cluster.nodes:
            node.stop()
        server = ZookeeperServer(tmp_path / "zookeeper")
        export = [BINARY, "export", "zookeeper", *(node.data_dir for node in cluster.nodes), f"--to={server.data}"]
        done = subprocess.run(export, capture_output=True, text=True, timeout=60)
        assert done.returncode == 1 and re.search(r"with a TTL: \d+.*extendedTypesEnabled=true", done.stderr)
        subprocess.run([*export, "--accept=ttl-nodes"], check=True, timeout=60)
    with running(server), connected(server.port) as client:
        assert everything(client) == before
        client.create("/kept/more", b"x")


def test_an_export_takes_no_log_of_another_member_and_no_other_cluster(tmp_path):
    def export(*directories):
        return subprocess.run([BINARY, "export", "zookeeper", *directories, f"--to={tmp_path / 'exported'}"],
                              capture_output=True, text=True, timeout=60)

    for name in ("one", "other"):
        with Cluster(tmp_path / "cluster", size=1, data_dirs=[tmp_path / name]) as cluster:
            tree = Tree(cluster)
            cluster.nodes[0].extra_flags.append(f"--wal-dir={tmp_path / name}-log")
            cluster.start()
            with connected(*tree.ports) as client:
                client.create("/kept")
    assert "belong to different clusters" in export(tmp_path / "one", tmp_path / "other").stderr
    shutil.copytree(tmp_path / "one", tmp_path / "copy" / "quorate")  # with the files behind its link
    (tmp_path / "one" / "log").unlink()
    (tmp_path / "one" / "log").symlink_to(tmp_path / "other-log")  # as on another machine with the same paths
    assert "does not lead to this member's log" in export(tmp_path / "one").stderr
    assert export(tmp_path / "copy").returncode == 0


def digest_in(said):
    [digest] = re.findall(r"digest (0x[0-9a-f]+)", said)
    return digest


def test_a_new_cluster_begins_with_an_exported_tree(tmp_path):
    """Only the tree's own backup has it: that of etcd's keys says so."""
    keys = tmp_path / "keys.db"
    with Cluster(tmp_path / "old", size=1) as cluster:
        tree = Tree(cluster)
        cluster.start()

        with connected(*tree.ports) as client:
            fill(client, tree.ports[0])
            client.delete("/kept/alive")
            before = everything(client)
        saved = subprocess.run([BINARY, "snapshot", "save", keys, f"--endpoints={cluster.nodes[0].endpoint}"],
                               capture_output=True, text=True, timeout=60, check=True)
        assert "NOT saved  zookeeper" in saved.stdout
        [node] = cluster.nodes
        node.stop()
        exported = subprocess.run([BINARY, "export", "zookeeper", node.data_dir, f"--to={tmp_path / 'backup'}", "--accept=ttl-nodes"],
                                  capture_output=True, text=True, timeout=60, check=True).stdout
    with Cluster(tmp_path / "new", size=1) as cluster:
        tree = Tree(cluster)
        [node] = cluster.nodes
        words = [tmp_path / "backup", *member_flags(cluster, node), *tree.protocol]
        epoch = tmp_path / "backup" / "version-2" / "currentEpoch"
        epoch.write_text("1")
        assert "has no ZooKeeper log" in run_import(*words, code=1), "a server wrote here: its log is elsewhere"
        epoch.unlink()
        said = run_import(*words)
        assert digest_in(said) == digest_in(exported)
        assert "there is no log with later writes" in said
        cluster.start()
        with connected(*tree.ports) as client:
            assert everything(client) == before
