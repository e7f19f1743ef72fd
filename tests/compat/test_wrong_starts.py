"""Starts with lost, stale or moved settings: docs/reference/start.md. No cluster splits, and no empty store hides a real one."""

import contextlib
import shutil
import signal
import subprocess

import pytest
from certificates import Authority
from etcd_client import Client
from etcd_move import EtcdMember
from processes import BINARY, Cluster, Node, free_ports, wait_until
from real_zookeeper import ZookeeperServer, running
from test_damaged_log import damage_table, put
from test_members import etcdctl, grow, id_of, members
from test_snapshot import wait_equal
from test_zookeeper_replacement import QUICK, three_servers
from zookeeper_servers import Ensemble, Server, ask, client

FOR_EVERY_PROTOCOL = False


def refusal_of(node):
    node.start()
    assert node.process.wait(60) == 1
    return node.log()[node.log_start:]


def write(node):
    with contextlib.closing(Client(node.endpoint)) as link:
        link.put(b"kept", b"x")


def assert_has_data(node):
    with contextlib.closing(Client(node.endpoint)) as link:
        assert [pair.value for pair in link.range(b"kept").kvs] == [b"x"]


def peer_urls(cluster):
    return sorted(url for member in members(cluster).values() for url in member["peerURLs"])


@contextlib.contextmanager
def without_server_lines(server):
    file = server.folder / "zoo.cfg"
    whole = file.read_text()
    file.write_text(whole.partition("server.1=")[0])
    yield
    file.write_text(whole)


# ---- A lost list of servers


def test_a_zoo_cfg_without_its_lines_splits_nothing(tmp_path, start):
    ensemble = three_servers(tmp_path, start)
    first, second, third = ensemble.servers
    first.end()
    with without_server_lines(first):
        first.start()
        assert first.process.wait(60) == 1
    assert "lists no other server" in first.log() and "--force-new-cluster" in first.log()
    start(first)
    with client(first, timeout=30) as link:
        link.retry(link.ensure_path, "/later")
    with client(second, timeout=30) as link:
        link.retry(link.sync, "/")
        assert link.retry(link.exists, "/later")

    for server in ensemble.servers:  # the way to shrink it on purpose
        server.end()
    with without_server_lines(third):
        for flags in (["--force-new-cluster"], []):
            third.flags = [*QUICK, *flags]
            start(third)
            with client(third, timeout=30) as link:
                assert link.retry(link.get, "/kept")[0] == b"x"
            third.end()


def test_standalone_servers_with_one_zoo_cfg_do_not_serve_two_trees(tmp_path, start):
    ensemble = Ensemble(tmp_path, 3)
    first, second, third = ensemble.servers
    for server in ensemble.servers:
        server.flags = QUICK
    start(first, second)
    with client(first) as link:
        link.create("/kept", b"x")
    for server in (first, second):
        server.end(signal.SIGTERM)
    ensemble.list(3)
    first.start()
    wait_until(lambda: "waiting for the other servers of zoo.cfg" in first.log(), "it waits")
    assert "Mode:" not in ask(first.port, "srvr")
    start(third)
    first.wait()
    second.start()
    assert second.process.wait(60) == 1 and "second cluster" in second.log()
    shutil.rmtree(second.folder / "data" / "quorate")
    start(second)
    ensemble.assert_one_cluster(3)


def test_a_member_that_began_without_its_list_does_not_serve_beside_the_others(tmp_path):
    with Cluster(tmp_path / "c", extra_flags=QUICK) as cluster:
        first, *others = cluster.nodes
        first.extra_flags = [f"--initial-cluster={first.name}={first.peer_url}"]
        wait_until(first.start().ready, "it founds a cluster of its own")
        first.stop()
        first.extra_flags = []
        wait_until(first.start().ready, "nobody contradicts it")
        for node in others:
            node.start()
        assert first.process.wait(60) == 1 and "second cluster" in first.log()
        wait_until(lambda: all(node.ready() for node in others), "the others serve")
        assert "second cluster" in refusal_of(first)
        shutil.rmtree(first.data_dir)
        cluster.start()


def test_members_that_lost_their_disks_found_no_empty_cluster(tmp_path):
    with Cluster(tmp_path / "c") as cluster:
        *lost, _ = cluster.start().wait_linked().nodes
        for node in lost:
            node.kill()
            shutil.rmtree(node.data_dir)
        for node in lost:
            assert "it has lost its data" in refusal_of(node)
            assert not node.data_dir.exists()


def test_the_founder_of_a_grown_cluster_that_lost_its_disk_stops_for_good(tmp_path):
    with Cluster(tmp_path / "c", 1) as cluster:
        (founder,) = cluster.start().nodes
        others = [grow(cluster, learner=True) for _ in range(2)]
        write(founder)
        founder.kill()
        real = founder.data_dir.rename(tmp_path / "real")
        founder.extra_flags = [f"--initial-cluster={founder.name}={founder.peer_url}", "--initial-cluster-state=new"]
        assert "it has lost its data" in refusal_of(founder)
        for node in others:
            node.stop()
        assert "it has lost its data" in refusal_of(founder), "also if no peer connects"
        shutil.rmtree(founder.data_dir)
        real.rename(founder.data_dir)
        assert_has_data(cluster.start().nodes[0])


def test_a_founder_on_a_disk_from_before_the_others_asks_them_first(tmp_path):
    with Cluster(tmp_path / "c", 1) as cluster:
        (founder,) = cluster.start().nodes
        founder.stop()
        early = shutil.copytree(founder.data_dir, tmp_path / "early")
        cluster.start()
        for _ in range(2):
            grow(cluster, learner=True)
        founder.stop()
        shutil.rmtree(founder.data_dir)
        early.rename(founder.data_dir)
        said = refusal_of(founder)
        assert "has an old copy" in said and "ready to serve" not in said


def test_a_member_that_once_ran_alone_does_not_pretend_to_have_joined(tmp_path):
    with Cluster(tmp_path / "c") as cluster:
        stray, other, _ = cluster.start().nodes
        stray.stop()
        shutil.rmtree(stray.data_dir)
        stray.extra_flags = [f"--initial-cluster={stray.name}={stray.peer_url}"]
        wait_until(stray.start().ready, "it founds a cluster of its own")
        stray.stop()
        stray.extra_flags = ["--initial-cluster-state=existing"]
        assert "second cluster" in refusal_of(stray)
        stray.extra_flags = ["--initial-cluster=", f"--join={other.endpoint}"]
        assert "has a cluster of its own" in refusal_of(stray)


# ---- Data elsewhere


class NodeWithoutDataDir(Node):
    def arguments(self):
        words = [word for word in super().arguments() if not word.startswith("--data-dir=")]
        return ["env", f"--chdir={self.cluster.directory}", *words]


def fill_etcd(directory, start_etcd, peer_port):
    with contextlib.closing(Client(start_etcd(directory, peer_port))) as link:
        link.put(b"kept", b"x")
    start_etcd.kill()


def test_the_default_directory_of_etcd_is_taken_over(tmp_path, start_etcd):
    with Cluster(tmp_path / "c", 1, node_type=NodeWithoutDataDir) as cluster:
        [node] = cluster.nodes
        fill_etcd(cluster.directory / "n1.etcd", start_etcd, node.peer_port)
        for _ in range(2):
            assert_has_data(cluster.start().nodes[0])
            node.stop()
        assert not (cluster.directory / "n1.quorate").exists()


def test_two_default_directories_are_refused(tmp_path, start_etcd):
    with Cluster(tmp_path / "c", 1, node_type=NodeWithoutDataDir) as cluster:
        [node] = cluster.start().nodes
        node.stop()
        fill_etcd(cluster.directory / "n1.etcd", start_etcd, node.peer_port)
        assert "both 'n1.quorate' and 'n1.etcd' have data" in refusal_of(node)


def test_the_directory_of_a_replaced_etcd_prevents_only_an_empty_store(tmp_path, start_etcd):
    with Cluster(tmp_path / "c", 1, [f"--replaced-data-dir={tmp_path}/etcd"]) as cluster:
        [node] = cluster.nodes
        (tmp_path / "etcd").mkdir()
        fill_etcd(tmp_path / "etcd" / "default", start_etcd, node.peer_port)
        assert "quorate import etcd" in refusal_of(node)
        subprocess.run([BINARY, "import", "etcd", tmp_path / "etcd" / "default", "--name=n1", f"--data-dir={node.data_dir}",
                        f"--initial-cluster={cluster.initial_cluster()}"], check=True, capture_output=True, timeout=120)
        assert_has_data(cluster.start().nodes[0])


def test_a_filled_data_dir_hides_no_data_of_a_zoo_cfg(tmp_path, start):
    zookeeper = ZookeeperServer(tmp_path / "zookeeper")
    with running(zookeeper), client(zookeeper) as link:
        link.create("/kept", b"x")
    server = Server(tmp_path / "server", zookeeper.port, "")
    shutil.copy(zookeeper.config, server.folder / "zoo.cfg")
    with Cluster(tmp_path / "package", 1) as cluster:
        [node] = cluster.start().nodes
        node.stop()
        server.start(f"--data-dir={node.data_dir}")
        assert server.process.wait(60) == 1 and "has the data of a ZooKeeper server" in server.log()
        subprocess.run([BINARY, "import", "zookeeper", f"--zookeeper-config={server.folder}/zoo.cfg"], check=True,
                       capture_output=True, timeout=120)
        shutil.rmtree(zookeeper.data / "version-2")
        server.start(f"--data-dir={node.data_dir}")
        assert server.process.wait(60) == 1 and f"'{zookeeper.data}/quorate' has" in server.log()
    start(server)
    with client(server) as link:
        assert link.get("/kept")[0] == b"x"


# ---- The current members decide


def test_the_founder_of_a_grown_cluster_is_repaired(tmp_path):
    with Cluster(tmp_path / "c", 1) as cluster:
        [founder] = cluster.start().nodes
        founder.extra_flags = [f"--initial-cluster={cluster.initial_cluster()}"]
        grow(cluster)
        grow(cluster)
        put(cluster, "before", count=400)
        founder.stop()
        damage_table(founder)
        cluster.start()
        wait_equal(cluster)
        assert list(founder.data_dir.glob("engine.damaged-*"))


def test_the_last_member_of_a_shrunk_cluster_keeps_its_damaged_store(tmp_path):
    with Cluster(tmp_path / "c", 2) as cluster:
        last, other = cluster.start().nodes
        removed = id_of(cluster, other)
        cluster.nodes.remove(other)
        etcdctl(cluster, "member", "remove", removed)
        put(cluster, "before", count=400)
        last.stop()
        damage_table(last)
        refusal_of(last)
        assert (last.data_dir / "engine").exists() and not list(last.data_dir.glob("engine.damaged-*"))


@pytest.mark.parametrize("program", ["quorate", "etcd"])
def test_the_list_may_follow_the_members_to_new_addresses(tmp_path, program):
    original = {"node_type": EtcdMember} if program == "etcd" else {}
    with Cluster(tmp_path / "c", extra_flags=QUICK, **original) as cluster:
        for node in cluster.nodes:
            node.start()
        for node in cluster.nodes:
            wait_until(lambda: all(one.healthy() for one in cluster.nodes), "all members are healthy")
            member = id_of(cluster, node)
            [node.peer_port] = free_ports(1)
            etcdctl(cluster, "member", "update", member, f"--peer-urls={node.peer_url}")
            node.kill()
            node.start()
        wait_until(lambda: all(one.healthy() for one in cluster.nodes), "all members are healthy")
        cluster.kill_all()
        for node in cluster.nodes:
            node.start()
        wait_until(lambda: all(one.healthy() for one in cluster.nodes), "all members are healthy after a restart")


def move_hosts(cluster, authority, network):
    for node in cluster.nodes:
        node.peer_host = f"127.0.{network}.{node.number}"
        authority.issue(node.name, node.name, f"IP:127.0.0.1,IP:{node.peer_host}")
        node.extra_flags = authority.flags(node.name, "peer-")


@pytest.mark.parametrize("change", ["hosts and certificates", "names too", "each other's ports"])
def test_all_members_return_at_new_addresses(tmp_path, change):
    authority = Authority(tmp_path / "certificates")
    has_tls = change == "hosts and certificates"
    with Cluster(tmp_path / "c", extra_flags=QUICK, tls_flags=["--auto-tls"] if has_tls else []) as cluster:
        if has_tls:
            move_hosts(cluster, authority, 1)
        write(cluster.start().nodes[0])
        for node in cluster.nodes:
            node.stop()
        ports = [node.peer_port for node in cluster.nodes]
        if has_tls:
            move_hosts(cluster, authority, 2)
        new_ports = ports[1:] + ports[:1] if change == "each other's ports" else free_ports(3)
        for node, port in zip(cluster.nodes, new_ports, strict=True):
            node.peer_port = port
            node.name = f"m{node.number}" if change == "names too" else node.name
        flags = [node.extra_flags for node in cluster.nodes]

        def restart_with(*more):
            for node, own in zip(cluster.nodes, flags, strict=True):
                node.stop()
                node.extra_flags = [*own, *more]

        for state in ("new", "existing"):
            restart_with(f"--initial-cluster-state={state}")
            assert "--force-new-peer-urls" in refusal_of(cluster.nodes[0])
        restart_with("--force-new-peer-urls")
        cluster.start()
        for node in cluster.nodes:
            wait_until(lambda node=node: "remove --force-new-peer-urls" in node.log(), f"{node.name} has moved")
        wait_until(lambda: peer_urls(cluster) == sorted(node.peer_url for node in cluster.nodes), "the new URLs are stored")
        restart_with("--force-new-peer-urls")
        assert "--force-new-peer-urls is ignored" in cluster.start().nodes[0].log()
        restart_with()
        assert_has_data(cluster.start().nodes[2])
        cluster.wait_linked()


def test_a_forced_member_at_a_new_address_can_be_joined(tmp_path):
    with Cluster(tmp_path / "c", extra_flags=QUICK) as cluster:
        survivor = cluster.start().leader()
        write(survivor)
        cluster.kill_all()
        cluster.nodes = [survivor]
        [survivor.peer_port] = free_ports(1)
        survivor.extra_flags = ["--force-new-cluster"]
        cluster.start()
        wait_until(lambda: peer_urls(cluster) == [survivor.peer_url], "it has its new URL")
        assert_has_data(grow(cluster))
