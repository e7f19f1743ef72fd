"""C-13, F-D12: disks go back in time, as with volume snapshots. If a prover is reachable, nothing is lost. Otherwise the histories
fork, and the minority is quarantined with its data. Each node runs etcd's store, ZooKeeper's tree and ranges."""

import contextlib
import re
import shutil
import subprocess

import grpc
import pytest

from etcd_client import Client
from network import Network, run
from processes import BINARY, CALL_SECONDS, Cluster, free_ports, wait_until
from ranges import RangeCluster, RangeNode
from raw_client import RawClient
from register_client import Register
from test_alone import ListedNode
from test_damaged_log import damage_last_write
from test_members import etcdctl, grow, id_of
from zookeeper_servers import Ensemble, ask, client

ROLLED_BACK = "this member's disk was rolled back"
once = pytest.mark.only_with("raft")  # the test does not depend on the protocol


class FullNode(RangeNode):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        (self.port,) = free_ports(1)

    def arguments(self):
        return [*super().arguments(), f"--zookeeper-listen=127.0.0.1:{self.port}"]


@pytest.fixture
def full(tmp_path):
    with RangeCluster(tmp_path / "c", node_type=FullNode) as made:
        yield made.start().wait_linked()


@pytest.fixture
def listed(tmp_path):
    with Cluster(tmp_path / "c", node_type=ListedNode) as cluster:
        file = cluster.directory / "members"
        file.write_text(cluster.initial_cluster().replace(",", "\n") + "\n")
        start(*cluster.nodes)
        subprocess.run([BINARY, "member", "bootstrap", file], check=True, timeout=120)
        yield cluster.wait_healthy().wait_linked()


def copy(directory):
    subprocess.run(["cp", "-a", "--sparse=always", directory, f"{directory}-copy"], check=True)


def put_back(directory):
    shutil.rmtree(directory)
    shutil.move(f"{directory}-copy", directory)


def take_copies(*nodes, running=False):
    for node in nodes:
        node.pause() if running else node.stop()
    for node in nodes:
        copy(node.data_dir)
    for node in nodes:
        node.resume() if running else node.start()
    wait_until_repaired(*nodes)


def roll_back(*nodes):
    for node in nodes:
        node.kill()
    for node in nodes:
        put_back(node.data_dir)


def start(*nodes):
    for node in nodes:
        node.start()


def wait_until_repaired(*nodes):
    for node in nodes:
        wait_until(lambda: node.ready() and node.healthy() and not node.metric("quorate_disk_rolled_back"), f"{node.name} serves")


def names(prefix, count):
    return {f"{prefix}{number}" for number in range(count)}


def patiently(call):
    def attempt():
        with contextlib.suppress(grpc.RpcError):
            return call()
    return wait_until(attempt, "a response")


def put(node, key):
    with contextlib.closing(Client(node.endpoint)) as store:
        patiently(lambda: store.put(key.encode(), b""))


def etcd_keys(node):
    with contextlib.closing(Client(node.endpoint)) as store:
        return {pair.key.decode() for pair in patiently(lambda: store.range(b"\0", range_end=b"\0")).kvs}


def create(server, keys):
    with client(server, command_retry={"max_tries": 20}) as tree:
        for key in keys:
            tree.retry(tree.ensure_path, f"/{key}")


def znodes(server):
    with client(server, command_retry={"max_tries": 20}) as tree:
        tree.retry(tree.sync, "/")
        return set(tree.retry(tree.get_children, "/")) - {"zookeeper"}


def write(node, keys):
    ranges = RawClient(node.cluster)
    create(node, keys)
    for key in keys:
        ranges.put(key.encode(), b"x")
        put(node, key)


def assert_all_serve(cluster, keys):
    wait_until_repaired(*cluster.nodes)
    for node in cluster.nodes:
        assert etcd_keys(node) == znodes(node) == keys
    assert {key.decode() for key in RawClient(cluster).everything()} == keys


def says(*words):
    ended = subprocess.run([BINARY, *words], capture_output=True, text=True)
    return " ".join((ended.stdout + ended.stderr).split())


@pytest.mark.parametrize("running", [False, True])
def test_a_stale_majority_is_repaired_from_the_prover(full, running):
    n1, n2, n3 = full.nodes
    take_copies(n1, n2, running=running)
    full.range("split", "k5")
    write(n3, names("k", 20))
    roll_back(n1, n2)
    start(n1, n2)
    assert_all_serve(full, names("k", 20))
    # The evidence is retired, so the two need no prover for their next start.
    wait_until(lambda: n3.get("/can-stop")[0] == 200, "n3 may stop")
    for node in full.nodes:
        node.stop()
    start(n1, n2)
    wait_until_repaired(n1, n2)


def test_restarts_do_not_hide_an_old_disk(cluster):
    n1, n2, n3 = cluster.nodes
    take_copies(n1)
    cluster.wait_linked()
    n2.stop()
    put(n1, "acknowledged")
    n3.kill()
    roll_back(n1)
    start(n2, n1)
    wait_until(lambda: n1.metric("quorate_disk_rolled_back") and n1.metric('quorate_trace_total{trace_point="peer.link_up"}'), "a verdict")
    for _ in range(3):
        n1.kill()
        n1.start()
        wait_until(lambda: "the disk of member n1 was rolled back" in says("doctor", f"--endpoints={n1.endpoint}"), "a finding")
    with pytest.raises(grpc.RpcError):
        Client(n2.endpoint).range(b"acknowledged", timeout=8)
    assert "start n3" in n1.get("/readyz")[1]
    n3.start()
    wait_until_repaired(*cluster.nodes)
    assert etcd_keys(n1) == etcd_keys(n2) == {"acknowledged"}


def test_a_repair_waits_for_a_voter_whose_removal_is_uncommitted(tmp_path):
    with Network(["n1", "n2", "n3"]) as network, Cluster(tmp_path / "c") as cluster:
        network.attach(cluster)
        rolled_back = next(node for node in cluster.start().wait_linked().nodes if node is not cluster.leader())
        take_copies(rolled_back)
        others = [node for node in cluster.wait_linked().nodes if node is not rolled_back]
        if rolled_back.is_leader():
            etcdctl(cluster, "move-leader", id_of(cluster, others[0]))
        remover = cluster.leader()
        (holder,) = (node for node in others if node is not remover)
        leaving = id_of(cluster, holder)
        wait_until(lambda: remover.get("/can-stop")[0] == 200, "steady links")
        for node in (rolled_back, holder):  # the leader's read round passes, but no entry does
            for source, target in ((remover, node), (node, remover)):
                run(*network.inside(target.name), "nft", f"add rule inet cut arriving ip saddr {source.peer_host} ip length > 180 drop")
        before = len(remover.log())
        with subprocess.Popen(["etcdctl", f"--endpoints={remover.endpoint}", "member", "remove", leaving]) as request:
            wait_until(lambda: "membership in use" in remover.log()[before:] or request.poll() is not None, "the entry")
            remover.kill()
            request.kill()
        network.heal()
        put(holder, "acknowledged")
        holder.kill()
        roll_back(rolled_back)

        start(remover, rolled_back)
        wait_until(lambda: ROLLED_BACK in rolled_back.log(), "a verdict")
        with pytest.raises(grpc.RpcError):
            Client(remover.endpoint).range(b"acknowledged", timeout=5)
        holder.start()
        wait_until_repaired(remover, rolled_back)
        assert etcd_keys(remover) == {"acknowledged"}


def advice_of_doctor(cluster, pattern):
    endpoints = ",".join(node.endpoint for node in cluster.nodes if node.alive)
    return wait_until(lambda: re.search(pattern, says("doctor", f"--endpoints={endpoints}")), f"the advice {pattern}")


@once
def test_the_printed_command_heals_a_newest_disk_that_starts_late(cluster):
    n1, n2, n3 = cluster.wait_linked().nodes
    for node in cluster.nodes:  # so that neither of the older copies has seen a later state of the other
        node.pause()
    for node in (n1, n2):
        copy(node.data_dir)
    for node in cluster.nodes:
        node.resume()
    n2.stop()  # so that the write is on n3's disk
    put(n3, "newest")
    n3.stop()
    roll_back(n1, n2)
    start(n1, n2)
    wait_until_repaired(n1, n2)
    n3.start()
    says(*advice_of_doctor(cluster, rf"run `quorate (member rejoin --data-dir {n3.data_dir})`")[1].split())
    wait_until(lambda: (n3.data_dir / "quarantined-1" / "engine").exists(), "the data is moved aside")
    wait_until_repaired(*cluster.nodes)


def stop_without_leader(cluster):
    """Rolls n1 back while n2 is down. Returns the line that doctor prints for the members file."""
    n1, n2, n3 = cluster.nodes
    take_copies(n1)
    cluster.wait_linked()
    n2.kill()
    put(n3, "acknowledged")
    roll_back(n1)
    n1.start()
    return advice_of_doctor(cluster, r"n3 has the newest disk.*`(force-new-cluster n3/\w+)`.*kubectl delete pod n3")[1]


def add_line(cluster, line):
    file = cluster.directory / "members"
    file.write_text(f"{file.read_text()}{line}\n")


def is_forced_at_start(node):
    node.start()
    wait_until(lambda: node.get("/version")[0] == 200, "it has started")
    return "this is now the only member" in node.log()[node.log_start:]


@once
def test_with_a_members_file_the_printed_line_continues_from_the_newest_disk(listed):
    n3 = listed.nodes[2]
    add_line(listed, stop_without_leader(listed))
    n3.stop()
    assert is_forced_at_start(n3)
    wait_until_repaired(n3)
    assert etcd_keys(n3) == {"acknowledged"}


@once
def test_the_printed_line_is_void_once_the_member_has_had_a_leader(listed):
    n1, n2, n3 = listed.nodes
    line = stop_without_leader(listed)
    wait_until_repaired(n2.start(), n1, n3)
    put(n3, "healed")
    listed.kill_all()  # so that no peer can object
    add_line(listed, line)
    assert not is_forced_at_start(n3)
    assert "the cluster has had a leader since it was printed" in n3.log()


@once
def test_the_printed_line_is_refused_while_the_others_have_a_leader(listed):
    n1, n2, n3 = listed.nodes
    for node in (n1, n2):  # at once, or each would be the other's prover
        node.pause()
    for node in (n1, n2):
        node.kill()
    take_copies(n1, n2)
    n2.stop()
    put(n3, "lost")
    n3.kill()
    roll_back(n1, n2)
    start(n1, n2)
    put(n1, "new")
    n3.start()
    wait_until(lambda: n3.metric("quorate_quarantined"), "the quarantine")
    for node in (n1, n2):
        node.kill()
    add_line(listed, advice_of_doctor(listed, r"`(force-new-cluster n3/\w+)`")[1])
    start(n1, n2)
    wait_until_repaired(n1, n2)
    n3.stop()
    assert not is_forced_at_start(n3)
    assert "the other members have a leader" in n3.log()
    for node in listed.nodes:
        node.kill()
    assert not is_forced_at_start(n3), "the refusal is stored"


@once
def test_a_second_removal_keeps_the_directory_of_the_first(listed):
    n3, file = listed.nodes[2], listed.directory / "members"
    lines = file.read_text()
    for count in (1, 2):
        before = len(n3.log())
        file.write_text("".join(line for line in lines.splitlines(keepends=True) if not line.startswith("n3=")))
        wait_until(lambda: "this server continues without data" in n3.log()[before:], "the removal")
        assert len(list(n3.data_dir.parent.glob(f"{n3.data_dir.name}.removed-*"))) == count
        file.write_text(lines)
        wait_until_repaired(n3)


@once
def test_after_a_damaged_last_write_doctor_names_the_missing_voter_and_the_command(cluster):
    n1, n2, n3 = cluster.wait_linked().nodes
    n2.kill()  # it is lost
    put(n1, "acknowledged")
    n1.kill()
    damage_last_write(n1)
    n1.start()
    advice_of_doctor(cluster, "the last log write of member n1 is damaged.*start n2")
    name = advice_of_doctor(cluster, r"has the newest disk.*stop all members, keep their directories, and start (\w+) with --force-new-cluster")[1]
    (newest,) = (node for node in (n1, n3) if node.name == name)
    cluster.kill_all()
    newest.extra_flags = ["--force-new-cluster"]
    wait_until_repaired(newest.start())
    assert etcd_keys(newest) == {"acknowledged"}


def test_a_disk_that_predates_a_member_is_repaired(cluster):
    n1, n2, n3 = cluster.nodes
    take_copies(n1)
    leaving = id_of(cluster, n3)
    cluster.nodes.remove(n3)
    n3.stop()
    put(n1, "before")
    etcdctl(cluster, "member", "remove", leaving)
    put(grow(cluster), "after")
    roll_back(n1)
    wait_until_repaired(n1.start())
    assert etcd_keys(n1) == {"before", "after"}


def test_the_only_prover_has_replaced_a_member(cluster):
    n1, n2, n3 = cluster.wait_linked().nodes
    take_copies(n1, n2)
    removed = id_of(cluster, n3)
    cluster.nodes.remove(n3)
    n3.stop()
    put(n1, "before")
    etcdctl(cluster, "member", "remove", removed)
    n4 = grow(cluster)
    wait_until(lambda: n1.get("/can-stop")[0] == 200, "three voters")
    put(n4, "after")
    roll_back(n1, n2)
    n1.start()
    wait_until(lambda: ROLLED_BACK in n1.log(), "the prover has connected")
    wait_until_repaired(n1, n2.start(), n4)
    assert etcd_keys(n1) == {"before", "after"}


@pytest.mark.parametrize("is_known", [True, False])
def test_a_learner_repairs_all_voters(cluster, is_known):
    voters = list(cluster.wait_linked().nodes)
    if not is_known:
        take_copies(*voters)
    learner = cluster.add_node()
    cluster.nodes.remove(learner)
    etcdctl(cluster, "member", "add", learner.name, f"--peer-urls={learner.peer_url}", "--learner")
    cluster.nodes.append(learner)
    wait_until(learner.start().ready, "the learner")
    if is_known:
        take_copies(*voters)
    cluster.wait_linked()
    put(voters[0], "key")
    wait_until(lambda: patiently(lambda: Client(learner.endpoint).range(b"key", serializable=True)).kvs, "the learner's copy")
    roll_back(*voters)
    for voter in voters:
        voter.start()
        wait_until(lambda: ROLLED_BACK in voter.log()[voter.log_start:], "the prover has connected")
    wait_until_repaired(*voters)
    assert etcd_keys(voters[0]) == {"key"}


@once
def test_a_founder_on_its_first_disk_does_not_go_on_alone(tmp_path):
    with Cluster(tmp_path / "c", 1) as cluster:
        (n1,) = cluster.start().nodes
        take_copies(n1)
        others = [grow(cluster), grow(cluster)]
        wait_until(lambda: n1.get("/can-stop")[0] == 200, "three voters")
        put(n1, "key")
        for node in others:
            node.kill()
        roll_back(n1)
        wait_until_repaired(n1.start())
        start(*others)
        wait_until(lambda: n1.metric("quorate_quarantined"), "the quarantine")
        assert etcd_keys(others[0]) == {"key"}
        n1.stop()
        says("member", "rejoin", f"--data-dir={n1.data_dir}")
        wait_until_repaired(n1.start())
        assert etcd_keys(n1) == {"key"}


@once
def test_cold_backups_that_were_taken_in_turn_serve_again(tmp_path):
    ensemble = Ensemble(tmp_path, 3)
    ensemble.list(3)
    try:
        start(*ensemble.servers)
        for server in ensemble.servers:
            server.wait()
        for server in ensemble.servers:
            create(server, [f"before{server.number}"])
            server.end()
            copy(server.folder / "data")
            server.start()
            server.wait()
        for server in ensemble.servers:
            server.end()
            put_back(server.folder / "data")
        start(*ensemble.servers[:2])
        wait_until(lambda: ROLLED_BACK in ensemble.servers[0].log(), "a verdict")
        ensemble.servers[2].start()
        trees = [znodes(server) for server in ensemble.servers]
        assert trees[0] == trees[1] == trees[2] >= {"before1", "before2"}
    finally:
        for server in ensemble.servers:
            server.end()


def test_after_a_fork_the_minority_keeps_its_data_and_can_rejoin(full, tmp_path):
    n1, n2, n3 = full.nodes
    for node in (n1, n2):  # at once, or each would be the other's prover
        node.pause()
    for node in (n1, n2):
        node.kill()
    take_copies(n1, n2)
    n2.stop()  # so that each write is on n3's disk
    write(n3, names("lost", 20))
    n3.kill()
    roll_back(n1, n2)
    start(n1, n2)
    wait_until_repaired(n1, n2)
    write(n1, names("new", 40))
    assert "is not quarantined" in says("member", "rejoin", f"--data-dir={n3.data_dir}")

    finding = "member n3 is quarantined: its history forked from the majority's at index"
    for _ in range(2):
        n3.kill()
        n3.start()
        wait_until(lambda: finding in n3.get("/readyz")[1] and n3.metric("quorate_quarantined"), "the quarantine")
    for command in ("status", "doctor"):
        for node in (n1, n3):
            wait_until(lambda: finding in says(command, f"--endpoints={node.endpoint}"), f"{command} on {node.name}")
    assert "n3 quarantined" in says("status", f"--endpoints={n1.endpoint}")
    assert "quorate member rejoin" in says("doctor", f"--endpoints={n1.endpoint}")
    assert n1.metric("quorate_diverged_peers") == 1 and "Mode: " not in ask(n3.port, "srvr")
    with pytest.raises(grpc.RpcError, match="it is quarantined"):
        Client(n3.endpoint).range(b"lost0", serializable=True, timeout=CALL_SECONDS)
    assert "linearizable_read failed: it is quarantined" in n3.get("/readyz")[1], "it does not wait for a read to time out"
    for command in ("endpoint status", "get lost0 --consistency=s"):
        words = ["etcdctl", f"--endpoints={n3.endpoint}", "--command-timeout=1s", *command.split()]
        wait_until(lambda: "it is quarantined" in subprocess.run(words, capture_output=True, text=True).stderr, command)
    assert etcd_keys(n1) == names("new", 40)

    n2.stop()  # so that the repair cannot finish
    assert "quarantined-1" in says("member", "rejoin", f"--data-dir={n3.data_dir}")
    wait_until(lambda: "member n3 is rejoining" in n3.log() and n3.metric("quorate_groups_in_repair"), "the rejoin")
    diagnosis = says("doctor", f"--endpoints={n3.endpoint}")
    assert "member n3 is rejoining" in diagnosis and "damaged" not in diagnosis
    n2.start()
    assert_all_serve(full, names("new", 40))
    wait_until(lambda: "cluster is healthy" in says("status", f"--endpoints={n1.endpoint}"), "no finding")

    with Cluster(tmp_path / "saved", 1, ["--force-new-cluster"], data_dirs=[n3.data_dir / "quarantined-1"], node_type=FullNode) as saved:
        alone = saved.nodes[0]
        alone.name = n3.name
        alone.start()
        assert etcd_keys(alone) == znodes(alone) == names("lost", 20)


@once
def test_ranges_that_were_rolled_back_on_all_replicas_keep_their_keys_until_the_recovery(tmp_path):
    with RangeCluster(tmp_path / "c", 5, ["--range-balance=false", "--election-timeout=300", "--heartbeat-interval=30"]) as cluster:
        cluster.start().wait_linked()
        cluster.range("move", 1, "--voters", "n1,n2,n3")
        cluster.range("split", "b", "c", "e")
        store, stale = RawClient(cluster), cluster.nodes[:3]
        keys = [b"a", b"b", b"c", b"d", b"e"]
        for key in keys:
            store.put(key, b"old")
        take_copies(*stale)
        cluster.range("merge", cluster.ranges()[1]["id"])
        cluster.range("split", "d")
        cluster.range("move", cluster.ranges()[-2]["id"], "--voters", "n3,n4,n5")
        for key in keys:
            store.put(key, b"new")
        roll_back(*stale)
        start(*stale)
        wait_until(lambda: "quorate range recover" in says("doctor", f"--endpoints={cluster.nodes[4].endpoint}"), "a finding")
        wait_until(lambda: [bool(one["leader"]) for one in cluster.ranges()] == [False, False, True, True], "two outdated ranges")
        assert "ALL WRITES since a split or merge" in cluster.run_range("recover").stdout
        cluster.range("recover", "--accept-data-loss")
        wait_until_repaired(*cluster.nodes)
        assert store.everything() == {**dict.fromkeys(keys, b"old"), b"d": b"new"}


@once
def test_a_former_cluster_does_not_remove_a_member_of_the_new_one(cluster):
    n1, n2, n3 = cluster.wait_linked().nodes
    etcdctl(cluster, "member", "remove", id_of(cluster, n1))
    n1.process.wait(60)
    put(n3, "former")
    wait_until(n3.linked, "n3 has dropped n1")
    n3.pause()
    for node in (n1, n2):
        node.kill()
        shutil.rmtree(node.data_dir)
    start(n1, n2)
    wait_until_repaired(n1, n2)
    n3.resume()
    wait_until(lambda: "were founded separately" in n1.log(), "a refusal")
    assert etcd_keys(n1) == set()


@once
def test_two_restores_of_one_backup_do_not_mix(cluster):
    n1, n2, n3 = cluster.nodes
    backup = cluster.directory / "backup.db"
    says("snapshot", "save", f"--endpoints={n1.endpoint}", backup)

    def restore(*nodes):
        cluster.kill_all()
        for node in nodes:
            shutil.rmtree(node.data_dir)
            subprocess.run([BINARY, "snapshot", "restore", backup, f"--name={node.name}", f"--data-dir={node.data_dir}",
                            f"--initial-cluster={cluster.initial_cluster()}", f"--initial-cluster-token={cluster.token}"], check=True)
        start(*nodes)
        wait_until_repaired(*nodes)

    restore(n1, n2, n3)
    cluster.wait_linked()
    put(n3, "first")
    restore(n1, n2)
    put(n1, "second")
    n3.start()
    wait_until(lambda: "peer rejected" in n3.log()[n3.log_start:], "a refusal")
    assert etcd_keys(n1) == etcd_keys(n2) == {"second"} and not n3.ready()


@once
def test_the_register_is_repaired_from_the_prover(tmp_path):
    with Cluster(tmp_path / "c", consensus="paxos") as cluster:
        n1, n2, n3 = cluster.start().nodes
        take_copies(n1, n2)
        cluster.wait_linked()
        n2.kill()
        Register([n3]).propose(b"key", b"first")
        roll_back(n1, n2)
        start(n1, n2)
        for node in (n1, n2):
            wait_until(lambda: "disk is repaired" in node.log(), f"{node.name} is repaired")
        n3.kill()
        assert Register([n1]).propose(b"key", b"second") == b"first"
