"""Members are added, removed and moved while clients work, on real processes and with an operator's tools."""

import json
import re
import shutil
import subprocess


from processes import BINARY, Cluster, wait_until
from verdict import judge
from workload import Workload
from zookeeper_tree import Tree


def etcdctl(cluster, *words, ok=True):
    """Runs the command at the running nodes and returns its output. `ok`: whether it must succeed; None: it may fail."""
    endpoints = ",".join(node.endpoint for node in cluster.nodes if node.alive)
    done = subprocess.run(["etcdctl", f"--endpoints={endpoints}", "--command-timeout=20s", *words],
                          capture_output=True, text=True, env={"ETCDCTL_API": "3", "PATH": "/usr/bin:/bin"}, timeout=60)
    assert ok is None or (done.returncode == 0) == ok, f"etcdctl {words}: {done.stdout} {done.stderr}"
    return done.stderr if ok is False else done.stdout


def quorate_member(cluster, *words, code=0):
    endpoints = ",".join(node.endpoint for node in cluster.nodes if node.alive)
    done = subprocess.run([str(BINARY), "member", f"--endpoints={endpoints}", *words],
                          capture_output=True, text=True, timeout=120)
    assert done.returncode == code, f"quorate member {words}: {done.stdout} {done.stderr}"
    return done.stdout + done.stderr


def members(cluster):
    """{name or hex id: member} as etcdctl shows them."""
    # A member that was just added refuses this as a learner until it knows that it votes.
    text = wait_until(lambda: etcdctl(cluster, "member", "list", "-w", "json", ok=None), "a list of the members")
    listed = json.loads(text)["members"]
    return {member.get("name") or f"{member['ID']:x}": member for member in listed}


def id_of(cluster, node):
    found = next(m for m in members(cluster).values() if node.peer_url in m["peerURLs"])
    return f"{found['ID']:x}"


def grow(cluster, learner=False):
    """As etcd's documents say: member add, then start the process, then promote if it is a learner."""
    node = cluster.add_node()
    cluster.nodes.remove(node)  # nobody asks it before it is there
    added = etcdctl(cluster, "member", "add", node.name, f"--peer-urls={node.peer_url}",
                    *(["--learner"] if learner else []))
    cluster.nodes.append(node)  # --initial-cluster names it
    node.start()
    cluster.nodes.remove(node)
    wait_until(node.ready, f"{node.name} ready; its log ends:\n{node.log()[-1500:]}")
    if learner:  # it answers clients once it votes
        own_id = re.search("Member +([0-9a-f]+) added", added)[1]
        wait_until(lambda: "promoted" in etcdctl(cluster, "member", "promote", own_id, ok=None),
                   f"{node.name} promoted")
    cluster.nodes.append(node)
    return node


def shrink(cluster, node):
    etcdctl(cluster, "member", "remove", id_of(cluster, node))
    wait_until(lambda: not node.alive, f"{node.name} stops by itself; its log ends:\n{node.log()[-1500:]}")
    assert "this member was removed from the cluster" in node.log()
    cluster.nodes.remove(node)


def works_on(load, what):
    before = load.acknowledged_puts()
    wait_until(lambda: load.acknowledged_puts() > before + 20, f"writes go on: {what}")


def test_a_member_that_was_away_finds_a_leader_that_is_new(cluster):
    """It refuses the link of the unknown leader, until it has asked the others for their members."""
    away = cluster.nodes[0]
    away.kill()
    new = cluster.add_node()
    cluster.nodes.remove(new)
    wait_until(lambda: "added" in etcdctl(cluster, "member", "add", new.name, f"--peer-urls={new.peer_url}", ok=None), "the addition")
    cluster.nodes.append(new)
    new.start()
    wait_until(new.ready, f"{new.name} ready")
    wait_until(lambda: etcdctl(cluster, "move-leader", id_of(cluster, new), ok=None), "the new member leads")
    away.start()
    wait_until(away.ready, f"{away.name} ready")


def test_a_member_that_was_away_finds_a_majority_of_which_it_knows_nobody(cluster):
    """Only its --initial-cluster names the new member."""
    away, removed, down = cluster.nodes
    away.kill()
    cluster.leader()
    grow(cluster)
    shrink(cluster, removed)
    down.kill()
    away.start()
    wait_until(away.ready, f"{away.name} ready")


def test_one_to_three_to_five_to_three_under_load(tmp_path):
    """No acknowledged write is lost during the changes, also when the leader is removed (M-08)."""
    with Cluster(tmp_path / "cluster", size=1) as cluster:
        cluster.start()
        load = Workload(cluster, clients=4, nodes_stay=False).start()
        works_on(load, "alone")
        grow(cluster)
        works_on(load, "two")
        grow(cluster)
        works_on(load, "three")
        grow(cluster, learner=True)
        grow(cluster)
        works_on(load, "five")
        assert len(members(cluster)) == 5
        for _ in range(2):
            shrink(cluster, cluster.leader())
            works_on(load, "the leader left")
        assert sorted(members(cluster)) == sorted(node.name for node in cluster.nodes)
        for node in cluster.nodes:  # all of them restart from what they wrote down
            node.kill()
            node.start()
        cluster.wait_healthy()
        works_on(load, "restarted")
        finding = judge(load, tmp_path / "history")
        assert not finding, finding


def test_a_forgotten_cluster_state_can_be_corrected(tmp_path):
    """A new member that is started as a founder is refused by all. The corrected start then works."""
    with Cluster(tmp_path / "cluster", size=1) as cluster:
        cluster.start()
        node = cluster.add_node()
        etcdctl(cluster, "member", "add", node.name, f"--peer-urls={node.peer_url}")
        cluster.nodes[0].peer_host = "localhost"  # --initial-cluster may name the same host in another way
        correct = list(node.extra_flags)
        node.extra_flags = []
        node.start()
        wait_until(lambda: "peer rejected" in node.log(), f"it is refused; its log ends:\n{node.log()[-1500:]}")
        assert node.stop() == 0
        node.extra_flags = correct
        node.start()
        cluster.wait_healthy()


def test_flags_for_a_new_cluster_do_not_matter_later(tmp_path):
    """As in etcd. Configuration management gives all members the same flags, with state "new"; kubeadm names only the member
    itself. A directory of another member is refused."""
    with Cluster(tmp_path / "cluster", size=2) as cluster:
        first, second = cluster.start().nodes
        added = grow(cluster)
        added.extra_flags = []
        second.extra_flags = [f"--initial-cluster={second.name}={second.peer_url}"]
        for node in cluster.nodes:
            node.stop()
        cluster.start()
        assert "--initial-cluster is ignored" not in first.log(), "the list has the current members"
        assert len(members(cluster)) == 3
        for node in (first, second):
            node.stop()
        second.extra_flags = []
        first.data_dir, second.data_dir = second.data_dir, first.data_dir
        first.start()
        wait_until(lambda: not first.alive, "it ends")
        assert f"belongs to member {second.name}" in first.log()


def test_a_removed_member_does_not_come_back(tmp_path):
    """M-09: a removed member is told, and stops. If it is started again from its directory, it gives the reason and ends.
    A new member can take its URL."""
    with Cluster(tmp_path / "cluster", size=3) as cluster:
        cluster.start()
        gone = next(node for node in cluster.nodes if not node.is_leader())
        gone.kill()  # so that it does not hear of it
        own_id = id_of(cluster, gone)
        etcdctl(cluster, "member", "remove", own_id)
        assert len(members(cluster)) == 2
        gone.start()
        wait_until(lambda: not gone.alive, f"it learns that it was removed; its log ends:\n{gone.log()[-1500:]}")
        assert "was removed from cluster" in gone.log()
        cluster.nodes.remove(gone)
        assert cluster.leader().alive

        shutil.rmtree(gone.data_dir)
        wait_until(lambda: "added" in etcdctl(cluster, "member", "add", gone.name, f"--peer-urls={gone.peer_url}", ok=None), "the addition")
        gone.extra_flags = ["--initial-cluster-state=existing"]
        cluster.nodes.append(gone)
        cluster.start()
        wait_until(lambda: "own address" in gone.log(), "it finds its predecessor in the log, and tries that URL")
        assert all("duplicate member ID" not in node.log() for node in cluster.nodes)


def test_errors_are_those_of_etcd(tmp_path):
    """M-12, M-13."""
    with Cluster(tmp_path / "cluster", size=3, is_strict=True) as cluster:
        cluster.start()
        first, second, third = cluster.nodes
        assert "member not found" in etcdctl(cluster, "member", "remove", "abc", ok=False)
        assert "Peer URLs already exists" in etcdctl(
            cluster, "member", "add", "x", f"--peer-urls={first.peer_url}", ok=False)
        assert "can only promote a learner member" in etcdctl(
            cluster, "member", "promote", id_of(cluster, first), ok=False)
        wait_until(lambda: "added to cluster" in etcdctl(
            cluster, "member", "add", "x", "--learner", "--peer-urls=http://127.0.0.1:1", ok=None), "links are 5 s old")
        assert "too many learner members" in etcdctl(
            cluster, "member", "add", "y", "--learner", "--peer-urls=http://127.0.0.1:2", ok=False)
        learner = next(m for m in members(cluster).values() if m.get("isLearner"))
        assert "in sync with leader" in etcdctl(cluster, "member", "promote", f"{learner['ID']:x}", ok=False)
        etcdctl(cluster, "member", "remove", f"{learner['ID']:x}")
        etcdctl(cluster, "member", "add", "z", "--peer-urls=http://127.0.0.1:3")
        etcdctl(cluster, "member", "add", "y", "--peer-urls=http://127.0.0.1:4")
        assert "not enough started members" in etcdctl(
            cluster, "member", "add", "x", "--peer-urls=http://127.0.0.1:5", ok=False)
        third.kill()
        wait_until(lambda: "unhealthy cluster" in etcdctl(
            cluster, "member", "remove", id_of(cluster, second), ok=False), "a removal that leaves no quorum")
        etcdctl(cluster, "member", "remove", id_of(cluster, third))  # who is not reachable may go
        cluster.nodes.remove(third)


def test_flags_relax_the_rules(tmp_path):
    """--strict-reconfig-check=false: members change before the connections are 5 s old. --max-learners=2: one more than usual."""
    with Cluster(tmp_path / "cluster", size=3, extra_flags=["--max-learners=2"]) as cluster:
        cluster.start()
        for port in (1, 2):
            etcdctl(cluster, "member", "add", f"l{port}", "--learner", f"--peer-urls=http://127.0.0.1:{port}")
        assert "too many learner members" in etcdctl(
            cluster, "member", "add", "l3", "--learner", "--peer-urls=http://127.0.0.1:3", ok=False)


def test_a_disabled_service_keeps_its_quorum(tmp_path):
    with Cluster(tmp_path / "cluster", size=2, is_strict=True) as cluster:
        tree = Tree(cluster)
        cluster.start()
        with tree.client() as client:
            client.create("/kept")
        for node in cluster.nodes:
            node.stop()
            node.extra_flags = []
        leaving = id_of(cluster.start(), cluster.nodes[1])
        wait_until(lambda: "a disabled service would lose" in etcdctl(cluster, "member", "remove", leaving, ok=False), "the refusal")


def test_a_member_moves(tmp_path):
    """MemberUpdate: the others find it at its new address."""
    with Cluster(tmp_path / "cluster", size=3) as cluster:
        cluster.start()
        moved = next(node for node in cluster.nodes if not node.is_leader())
        own_id = id_of(cluster, moved)
        moved.kill()
        moved.peer_port = Cluster(tmp_path / "ports", size=1).nodes[0].peer_port
        etcdctl(cluster, "member", "update", own_id, f"--peer-urls={moved.peer_url}")
        moved.start()
        wait_until(moved.ready, f"{moved.name} ready; its log ends:\n{moved.log()[-1500:]}")
        assert moved.peer_url in members(cluster)[moved.name]["peerURLs"]


def test_a_node_that_was_not_added_is_told_what_to_do(tmp_path):
    """M-14."""
    with Cluster(tmp_path / "cluster", size=1) as cluster:
        cluster.start()
        stranger = cluster.add_node()
        stranger.start()
        wait_until(lambda: not stranger.alive, "it ends")
        assert "has no member at " + stranger.peer_url in stranger.log(), stranger.log()
        assert f"etcdctl member add {stranger.name} --peer-urls={stranger.peer_url}" in stranger.log()


def test_three_replaced_at_once_with_the_leader_killed_between(tmp_path):
    """`quorate member set` uses the joint configuration, and completes the change whichever node leads (M-06, M-07, M-17)."""
    with Cluster(tmp_path / "cluster", size=3) as cluster:
        cluster.start()
        load = Workload(cluster, clients=4, nodes_stay=False).start()
        newcomers = []
        for _ in range(3):
            node = cluster.add_node()
            cluster.nodes.remove(node)
            quorate_member(cluster, "add", node.name, node.peer_url)
            cluster.nodes.append(node)
            node.start()
            wait_until(node.ready, f"{node.name} ready; its log ends:\n{node.log()[-1500:]}")
            newcomers.append(node)
        old = [node for node in cluster.nodes if node not in newcomers]
        names = ",".join(node.name for node in newcomers)
        dry = quorate_member(cluster, "set", names, "--dry-run")
        assert "current: any 2 of " in dry and "nothing was changed" in dry
        leader = cluster.leader()
        setting = subprocess.Popen([str(BINARY), "member", f"--endpoints={cluster.endpoints}", "set", names],
                                   stdout=subprocess.PIPE, text=True)
        wait_until(lambda: "membership in use" in leader.log()[leader.log_start:].rsplit("role changed", 1)[-1],
                   "the change is on its way")
        leader.kill()
        leader.start()
        out, _ = setting.communicate(timeout=90)
        assert setting.returncode == 0, out
        assert "done in " in out
        for node in old:
            wait_until(lambda node=node: not node.alive, f"{node.name} stops; its log ends:\n{node.log()[-1500:]}")
            cluster.nodes.remove(node)
        works_on(load, "the three new ones")
        assert sorted(members(cluster)) == sorted(node.name for node in newcomers)
        finding = judge(load, tmp_path / "history")
        assert not finding, finding


