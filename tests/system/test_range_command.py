"""`quorate range` on real nodes, and what `quorate doctor` and the metrics say about ranges."""

import concurrent.futures
import contextlib
import json
import random
import re
import subprocess
import threading

import grpc
import pytest

from certificates import Authority
from etcd_client import Client, pb
from processes import BINARY, Cluster, free_ports, wait_until
from ranges import RangeCluster, RangeNode, RawAndTxnNode
from raw_client import RawClient, TxnClient, decode, encode
from repository import Repository
from test_auth import PASSWORD, add_user, auth, enable, login

FOR_EVERY_PROTOCOL = False
STILL = ["--range-balance=false", "--range-split-load=0"]


def quorate(*words):
    return subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True, timeout=300)


def refusal(cluster, *words):
    ended = cluster.run_range(*words)
    assert ended.returncode != 0, ended.stdout
    return ended.stderr


def findings(cluster):
    ended = quorate("doctor", "--json", f"--endpoints={cluster.running[0].endpoint}")
    return {one["kind"]: one for cause in json.loads(ended.stdout)["findings"] for one in (cause, *cause["consequences"])}


def range_of(cluster, key):
    return json.loads(cluster.range("show", "--at", key, "-w", "json"))


def wait_until_well(cluster):
    return wait_until(lambda: all(one["state"] == "ok" for one in cluster.ranges()), "all ranges are well")


def test_ranges_are_split_moved_and_merged_and_a_node_is_drained(tmp_path):
    with RangeCluster(tmp_path / "c", 4, STILL) as cluster:
        client = RawClient(cluster.start())
        pairs = {bytes([first]) + b"key": b"value" for first in range(0, 256, 16)}
        for key, value in pairs.items():
            client.put(key, value)
        cluster.range("split", "m", r"m\x00\xff")
        cluster.range("split", "--hex", "6d", "70")
        cluster.range("split", "--count", 4, "--prefix", "user", "--digits")
        starts = ["", "m", r"m\x00\xff", "p", "user25", "user5", "user75"]
        assert [(one["start"], one["end"]) for one in cluster.ranges()] == list(zip(starts, [*starts[1:], ""]))
        assert [one["start"] for one in cluster.ask("list", "--from", "n", "--limit", 2)] == starts[2:4]
        wait_until_well(cluster)

        moved = range_of(cluster, "q")
        (free,), leaves = set(cluster.shares()) - set(moved["voters"]), moved["leader"]
        assert f"{free} is not among the range's voters" in refusal(cluster, "move", moved["id"], "--leader", free)
        assert "but it needs 3" in refusal(cluster, "move", moved["id"], "--voters", free)
        after = json.loads(cluster.range("move", moved["id"], "--from", leaves, "--to", free, "--leader", free, "-w", "json"))
        assert (set(after["voters"]), after["leader"]) == (set(cluster.shares()) - {leaves}, free)
        assert r"[m\x00\xff, user25)" in cluster.range("merge", moved["id"])
        assert f"there is no range {moved['id']} any more" in refusal(cluster, "show", moved["id"])
        assert "is the first one" in refusal(cluster, "merge", range_of(cluster, "")["id"])
        assert "is not a key" in refusal(cluster, "split", "--hex", "xyz")

        cluster.range("drain", leaves)
        assert cluster.shares()[leaves]["replicas"] == 0
        assert findings(cluster)["node_draining"]["headline"] == f"node {leaves} is drained"
        assert "cannot be moved" in refusal(cluster, "drain", free)
        cluster.range("undrain", leaves)
        assert "has been removed from the cluster" in cluster.range("drain", free, "--remove", at=[cluster.node(free)])
        wait_until(lambda: not cluster.node(free).alive, "the removed node ends")
        wait_until(lambda: [one["replicas"] for one in cluster.shares().values()] == [6, 6, 6], "three nodes have all replicas")
        assert client.everything() == pairs
        assert cluster.running[0].metric('quorate_ranges{key_space="raw"}') == 6
        wait_until(lambda: not [kind for kind in findings(cluster) if kind.startswith(("range", "node_"))], "no findings")


def test_a_backup_has_each_key_once_while_ranges_change_and_a_node_fails(tmp_path):
    with RangeCluster(tmp_path / "c", 3, STILL) as cluster, RangeCluster(tmp_path / "other", 1, STILL) as other:
        client = RawClient(cluster.start())
        pairs = {b"key%02d" % number: random.randbytes(100_000) for number in range(40)} | {b"large": random.randbytes(3 << 20), b"none": b"", b"": b"empty"}
        for key, value in pairs.items():
            client.put(key, value, ttl=3600 * (key == b"key07"))
        cluster.range("split", "l")
        done = threading.Event()

        def change_ranges():
            changes = 0
            while not done.is_set() or changes < 2:
                key = f"key{random.randrange(1, 40):02}"
                cluster.range("split", key)
                cluster.range("merge", range_of(cluster, key)["id"])
                changes += 2

        repository = Repository(tmp_path / "repository")
        with concurrent.futures.ThreadPoolExecutor() as threads:
            changing = threads.submit(change_ranges)
            try:
                backups = [repository.create(cluster, "--services=ranges") for _ in range(5)]
            finally:
                done.set()
            changing.result()

        # The first range grows larger than a chunk of the backup. After one chunk its leader fails, which is also the node that the command asks.
        added = {b"big%d" % number: random.randbytes(1 << 20) for number in range(8)}
        for key, value in added.items():
            client.put(key, value)
        leader = cluster.node(range_of(cluster, "")["leader"])
        backup = subprocess.Popen([BINARY, "backup", "create", repository.location, "--services=ranges", f"--endpoints={leader.endpoint}"],
                                  stdout=subprocess.DEVNULL)
        while backup.poll() is None and len({chunk.parent for chunk in repository.location.glob("data/*/*")}) == len(backups):
            pass
        leader.kill()
        assert backup.wait(120) == 0

        for number, backup_id in enumerate(backups):
            with RangeCluster(tmp_path / f"earlier{number}", 1, STILL) as earlier:
                repository.restore(earlier, "--backup", backup_id)
                assert RawClient(earlier.start()).everything() == pairs
        repository.restore(other)
        restored = RawClient(other.start())
        assert restored.everything() == pairs | added
        assert 3000 < restored.ttl(b"key07") <= 3601 and restored.ttl(b"key08") == 0
        assert [(one["start"], one["is_split_by_hand"]) for one in other.ranges()] == [("", False), ("l", True)]


def members_of(cluster):
    """The names of all members, and of the voters."""
    view = json.loads(wait_until(lambda: cluster.member("list", "-w", "json").stdout, "the members"))
    return sorted(one["name"] for one in view["members"]), sorted(one["name"] for one in view["members"] if one["id"] in view["voters"])


def test_member_set_drains_and_removes_several_members_and_its_dry_run_refuses_the_same(tmp_path):
    with RangeCluster(tmp_path / "c", 5, ["--range-split-load=0", "--election-timeout=500"]) as cluster:
        client = RawClient(cluster.start())
        cluster.range("split", "--count", 6)
        pairs = {bytes([first]): b"value" for first in range(0, 256, 16)}
        for key, value in pairs.items():
            client.put(key, value)
        cluster.range("move", range_of(cluster, "a")["id"], "--voters", "n1,n2,n3")
        for dry in (["--dry-run"], []):
            refused = cluster.member("set", "n4,n5", *dry)
            assert refused.returncode == 1 and "would lose its majority" in refused.stderr, refused
        assert "to be drained and removed permanently: n2" in cluster.member("set", "n1,n4,n5", "--dry-run").stdout
        assert all(one["state"] == "up" for one in cluster.shares().values())

        done = cluster.member("set", "n1,n4,n5")
        assert done.returncode == 0 and len((done.stdout + done.stderr).splitlines()) < 15, done
        wait_until(lambda: len(cluster.running) == 3, "the removed members stop")
        assert members_of(cluster) == (["n1", "n4", "n5"], ["n1", "n4", "n5"])
        assert all(one["voters"] == ["n1", "n4", "n5"] for one in cluster.ranges())
        assert RawClient(cluster).everything() == pairs
        assert "nothing to do" in cluster.member("set", "n1,n4,n5").stdout


def test_doctor_names_the_command_that_reduces_the_voters_to_five(tmp_path):
    with RangeCluster(tmp_path / "c", 7, STILL) as cluster:
        command = findings(cluster.start())["many_voters"]["do"].split("`")[1].split()
        done = cluster.member(*command[2:])
        assert done.returncode == 0, done
        members, voters = members_of(cluster)
        assert (len(members), len(voters)) == (7, 5) and "many_voters" not in findings(cluster)
        assert "keeps at least 5 voters" in cluster.member("set", "n1,n2,n3", "--keep-others", "--dry-run").stderr


def test_a_range_without_majority_is_reported_and_recovered_only_on_demand(tmp_path):
    with RangeCluster(tmp_path / "c", 5, [*STILL, "--election-timeout=500"]) as cluster:
        client = RawClient(cluster.start())
        pairs = {b"a": b"in the range that survives", b"z": b"in the other"}
        for key, value in pairs.items():
            client.put(key, value)
        cluster.range("split", "m")
        cluster.range("move", range_of(cluster, "a")["id"], "--voters", "n1,n2,n3")
        cluster.range("move", range_of(cluster, "z")["id"], "--voters", "n3,n4,n5", "--leader", "n3")
        lost = range_of(cluster, "z")["id"]
        assert "is up, so it is not lost" in refusal(cluster, "recover", "--lost", "n4,n5")
        cluster.node("n4").kill()
        cluster.node("n5").kill()
        finding = wait_until(lambda: findings(cluster).get("ranges_no_majority"), "the finding")
        assert finding["headline"] == f"range {lost} has no majority" and "quorate range recover --lost " in finding["do"]
        assert cluster.running[0].metric('quorate_ranges_unwell{problem="no_majority",key_space="raw"}') == 1
        assert cluster.running[0].get("/readyz")[0] == 200, "the other ranges work"
        status = json.loads(quorate("status", "--json", f"--endpoints={cluster.running[0].endpoint}").stdout)
        assert {one["name"]: (one["serves"], one["state"]) for one in status["services"]}["ranges"] == (False, "partly unavailable")
        assert status["tolerance"] == "some keys of ranges can be neither read nor written"

        assert "a voter on n5, which is unreachable" in refusal(cluster, "recover", "--lost", "n4", "--accept-data-loss")
        plan = cluster.run_range("recover", "--lost", "n4,n5")
        assert plan.returncode == 1 and "the last writes" in plan.stdout and "--accept-data-loss" in plan.stderr
        assert range_of(cluster, "z")["state"] == "no majority"
        assert "there is no range 77" in refusal(cluster, "recover", 77, "--lost", "n4,n5")
        assert f"range {lost} cannot serve" in refusal(cluster, "recover", range_of(cluster, "a")["id"], "--lost", "n4,n5")
        cluster.range("recover", "--lost", "n4,n5", "--accept-data-loss")
        assert client.everything() == pairs
        wait_until_well(cluster)
        assert members_of(cluster)[0] == ["n1", "n2", "n3"]
        assert "nothing to do" in cluster.range("recover", "--lost", "n4,n5", "--accept-data-loss")
        expect_refusal([cluster.node("n4")], "removed from the cluster")


def test_a_dry_run_shows_a_removal_and_a_selection_removes_no_node(tmp_path):
    with RangeCluster(tmp_path / "c", 4, STILL) as cluster:
        cluster.start()
        cluster.range("move", cluster.ranges()[0]["id"], "--voters", "n1,n2,n3")
        cluster.node("n4").kill()
        plan = wait_until(lambda: (one := cluster.run_range("recover", "--lost", "n4")).stdout and one, "the plan")
        assert plan.returncode == 1 and "permanently removes n4" in plan.stdout, plan
        assert "nothing to do" in cluster.range("recover", "--lost", "n4", "--key-space", "raw", "--accept-data-loss")
        assert "n4" in members_of(cluster)[0]
        assert "removed n4" in cluster.range("recover", "--lost", "n4", "--accept-data-loss")


def expect_refusal(lost, reason):
    for node in lost:
        node.start()
    for node in lost:
        wait_until(lambda: not node.alive, f"{node.name} stops")
        assert reason in node.log()[node.log_start:] and (node.data_dir / "engine").exists()


class ZonedNode(RangeNode):
    def arguments(self):
        return [*super().arguments(), f"--range-zone=z{self.number % 3}"]


def test_all_survivors_continue_after_the_membership_group_has_lost_its_quorum(tmp_path):
    with RangeCluster(tmp_path / "c", 9, STILL, node_type=ZonedNode) as cluster:
        client = RawClient(cluster.start())
        assert cluster.member("set", "n1,n2,n3,n4,n5", "--keep-others").returncode == 0
        cluster.range("split", "--count", 40)
        for number, one in enumerate(cluster.ranges()):  # two, one or none of these voters will be lost
            cluster.range("move", one["id"], "--voters", ["n1,n2,n6", "n2,n3,n7", "n3,n4,n8", "n7,n8,n9"][number // 10])
        pairs = {bytes([number % 256]) + b"%d" % number: b"value" for number in range(1000)}
        for key, value in pairs.items():
            client.put(key, value)
        client.wait_until_applied(cluster.nodes)  # a follower that is not needed for the quorum gets its entries later
        lost = [cluster.node(name) for name in ("n1", "n2", "n3")]
        for node in lost:
            node.kill()
        at = [cluster.node("n9")]
        wait_until(lambda: "no response from n3" in cluster.run_range("recover", "--lost", "n1,n2", at=at).stderr, "a refusal")

        plan = cluster.run_range("recover", "--lost", "n1,n2,n3", at=at)
        assert plan.returncode == 1 and "continues with n4,n5,n6,n7,n8,n9" in plan.stdout and "--accept-data-loss" in plan.stderr, plan
        listed = plan.stdout.partition("THIS LIST MAY BE OUTDATED")[0]  # a write to the range table may have been under way
        assert listed.count("more if this node was down") == 20 and "ALL" not in listed
        assert "permanently removes n1,n2,n3" in plan.stdout and "according to the survivors: 20" in plan.stdout
        assert "as a whole" in cluster.run_range("recover", 1, "--lost", "n1,n2,n3", "--accept-data-loss", at=at).stderr

        command = ["recover", "--lost", "n1,n2,n3", "--accept-data-loss"]
        with subprocess.Popen([BINARY, "range", *command, f"--endpoints={at[0].endpoint}"]) as interrupted:
            wait_until(lambda: any("is frozen for the recovery" in node.log() for node in cluster.running), "the first step")
            interrupted.kill()
        cluster.node("n6").kill()
        cluster.node("n6").start()
        wait_until(lambda: cluster.run_range(*command, at=at).returncode == 0, "the recovery")

        assert RawClient(cluster).everything() == pairs
        wait_until_well(cluster)
        wait_until(lambda: [len(names) for names in members_of(cluster)] == [6, 5], "five of six members vote")
        expect_refusal(lost, "was declared lost")
        assert RawClient(cluster).everything() == pairs


def test_only_root_recovers_survivors_that_have_restarted_with_a_user_delete_in_their_logs(tmp_path):
    root = ["--user", f"root:{PASSWORD}"]
    with RangeCluster(tmp_path / "c", 5, [*STILL, "--bcrypt-cost=4"]) as cluster:
        client = RawClient(cluster.start())
        cluster.range("move", cluster.ranges()[0]["id"], "--voters", "n1,n3,n4")
        client.put(b"a", b"1")
        admin = enable(cluster)
        add_user(admin, "guest", "guests")
        add_user(admin, "former", "formers")
        for node in cluster.nodes[:2]:  # so that they have stored these users
            node.stop()
            node.start()
            wait_until(lambda: quorate("status", *root, f"--endpoints={node.endpoint}").returncode == 0, "its return")
        auth(login(cluster.nodes[0].endpoint), "UserDelete", pb.AuthUserDeleteRequest(name="former"))
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes[:2]:
            node.start()
        command = ["recover", "--lost", "n3,n4,n5", "--accept-data-loss"]
        wait_until(lambda: "root role" in refusal(cluster, *command, "--user", f"guest:{PASSWORD}"), "a refusal")
        assert "recovered 1 range" in cluster.range(*command, *root)
        assert RawClient(cluster).everything() == {b"a": b"1"}


def call_anonymously(node, name, request=()):
    with grpc.insecure_channel(node.endpoint) as channel:
        return decode(channel.unary_unary("/quorate.v1.Operator/Inspect")(encode([(1, name), (2, encode(request))]), timeout=60))


def test_a_stranger_cannot_recover_a_member_that_has_missed_auth_enable(tmp_path):
    root = ["--user", f"root:{PASSWORD}"]
    with RangeCluster(tmp_path / "c", 5, [*STILL, "--bcrypt-cost=4"]) as cluster:
        RawClient(cluster.start()).put(b"a", b"1")
        majority, (other, stale) = cluster.nodes[:3], cluster.nodes[3:]
        for node in (other, stale):
            node.stop()
        first = Client(cluster.leader().endpoint)
        add_user(first, "root", "root")
        auth(first, "AuthEnable")
        for node in majority:
            node.kill()
        stale.start()

        def survey():
            with contextlib.suppress(grpc.RpcError, KeyError, IndexError):
                return decode(call_anonymously(stale, b"node/survey")[1][0])

        own = wait_until(survey, "a survey")
        ids = {member[2][0].decode(): member[1][0] for member in map(decode, own[5])}

        def recover(survivors, *sources):
            names = sorted((node.name for node in survivors), key=ids.get)
            fields = [(1, own[1][0] + 1), (2, 1), *((3, ids[name]) for name in sorted(ids, key=ids.get) if name not in names),
                      *((4, encode([(1, ids[name]), (2, b"http://127.0.0.1:1")])) for name in names), *sources]
            return b"".join(call_anonymously(stale, b"node/recover", fields)[3]).decode()

        assert "reaches no other survivor" in recover([stale])
        assert "reaches no other survivor" in recover([stale, other])

        other.start()  # the stranger does not reach its client port
        wait_until(lambda: recover([stale, other]) == "", "the first step")
        frozen = wait_until(lambda: (one := survey()) and one[7] and one, "its restart")
        sources = [(5, encode([(1, log[1][0]), (2, ids[stale.name]), (3, log[3][0]), (4, log[4][0])])) for log in map(decode, frozen[6])]
        assert re.search("has not seen n4 frozen|reaches no other survivor", recover([stale, other], *sources))

        for node in majority:
            node.start()
        wait_until(lambda: cluster.run_range("recover", "--accept-data-loss", *root, at=majority).returncode == 0, "root brings it back")
        cluster.wait_healthy()
        assert len(cluster.running) == 5 and RawClient(cluster).everything() == {b"a": b"1"}


def test_the_last_of_three_nodes_needs_a_forced_start_and_recovers_many_ranges_together(tmp_path):
    with RangeCluster(tmp_path / "c", 3, STILL) as cluster:
        client = RawClient(cluster.start())
        cluster.range("split", "--count", 200)
        client.put(b"a", b"1")
        client.wait_until_applied([cluster.node("n1")])
        wait_until(lambda: len(cluster.ask("list", at=[cluster.node("n1")]) or []) == 200, "n1 knows all ranges")
        cluster.node("n2").kill()
        cluster.node("n3").kill()
        command = ["recover", "--lost", "n2,n3", "--accept-data-loss"]
        wait_until(lambda: "restart it with --force-new-cluster" in refusal(cluster, *command), "a refusal")
        cluster.node("n1").stop()
        cluster.node("n1").extra_flags = [*STILL, "--force-new-cluster"]
        cluster.node("n1").start()
        wait_until(lambda: "recovered 200 ranges" in cluster.run_range(*command).stdout, "the recovery")
        assert RawClient(cluster).everything() == {b"a": b"1"}
        assert min(one["id"] for one in cluster.ranges()) > 100_000


def test_recovery_keeps_the_keys_of_a_missed_merge_and_the_writes_in_the_log(tmp_path):
    with RangeCluster(tmp_path / "c", 5, [*STILL, "--election-timeout=500"], node_type=RawAndTxnNode) as cluster:
        clients = RawClient(cluster.start()), TxnClient(cluster)
        pairs = {b"%c%02d" % (letter, number): b"old" for letter in b"az" for number in range(10)}
        right = {}
        for client in clients:
            space = ["--key-space", client.key_space]
            cluster.range("move", cluster.ask("list", *space)[0]["id"], "--voters", "n3,n4,n5", "--leader", "n3")
            cluster.range("split", "m", *space)
            left, right[client] = (one["id"] for one in cluster.ask("list", *space))
            for one in (left, right[client]):
                cluster.range("move", one, "--leader", "n3")
        for client in clients:
            for key, value in pairs.items():
                client.put(key, value)
        cluster.node("n4").pause()  # so that the next write commits only when n3 has it on disk, with all earlier ones
        clients[0].put(b"a00", b"old")
        cluster.node("n4").resume()
        cluster.node("n3").kill()  # its record store lacks the last writes
        for client in clients:
            cluster.range("merge", right[client])
        for name in ("n4", "n5"):
            cluster.node(name).kill()
        cluster.node("n3").start()

        plan = json.loads(wait_until(lambda: cluster.run_range("recover", "--lost", "n4,n5", "-w", "json").stdout, "the plan"))
        assert [(one["key_space"], one["start_hex"], one["survivor"]) for one in plan] == [
            (space, start.hex(), "n3") for space in ("raw", "txn") for start in (b"", b"m")]
        assert [one["copy_range"] for one in plan[1::2]] == list(right.values())
        assert all("merge that this copy has missed" in one["may_be_lost"] for one in plan)
        cluster.range("recover", "--lost", "n4,n5", "--accept-data-loss")
        assert [client.everything() for client in clients] == [pairs, pairs]
        wait_until(lambda: "transactions_may_be_torn" in findings(cluster), "the finding")


def test_keys_without_any_copy_get_an_empty_range(tmp_path):
    with RangeCluster(tmp_path / "c", 3, [*STILL, "--range-replicas=1"]) as cluster:
        client = RawClient(cluster.start())
        cluster.range("move", range_of(cluster, "a")["id"], "--voters", "n1")
        cluster.range("split", "m")
        cluster.range("move", range_of(cluster, "z")["id"], "--voters", "n3")
        client.put(b"a", b"kept")
        wait_until(lambda: cluster.node("n1").metric('quorate_ranges_replicas{key_space="raw"}') == 1, "the old copy is gone")
        cluster.node("n3").kill()
        wait_until(lambda: "this key range will be empty" in cluster.run_range("recover", "--lost", "n3").stdout, "the plan")
        cluster.range("recover", "--lost", "n3", "--accept-data-loss")
        client.put(b"z", b"new")
        assert client.everything() == {b"a": b"kept", b"z": b"new"}


def test_the_last_of_three_nodes_recovers_all_ranges_of_both_key_spaces(tmp_path):
    with RangeCluster(tmp_path / "c", 3, STILL, node_type=RawAndTxnNode) as cluster:
        clients = RawClient(cluster.start()), TxnClient(cluster)
        pairs = {b"a": b"1", b"z": b"2"}
        for client in clients:
            cluster.range("split", "m", "--key-space", client.key_space)
            for key, value in pairs.items():
                cluster.range("move", cluster.ask("show", "--at", key.decode(), "--key-space", client.key_space)["id"], "--leader", "n1")
                client.put(key, value)
        cluster.node("n2").kill()
        cluster.node("n3").kill()
        survivor = cluster.node("n1")
        survivor.stop()
        survivor.extra_flags = ["--force-new-cluster"]
        wait_until(survivor.start().ready, "the survivor serves")
        for client in clients:
            assert client.known_addresses() == {cluster.addresses_of(client.key_space)[0]}, "the others may belong to the original"
        assert "recovered 4 ranges" in cluster.range("recover", "--accept-data-loss")
        assert [client.everything() for client in clients] == [pairs, pairs]
        survivor.stop()
        survivor.extra_flags = []
        wait_until(survivor.start().ready, "the survivor serves")
        cluster.add_node().start()
        wait_until(lambda: all(one["voters"] == ["n1", "n4"] for one in cluster.ranges()), "a new node gets replicas")
        assert [client.everything() for client in clients] == [pairs, pairs]


def test_with_authentication_only_root_changes_ranges_and_reads_their_keys(tmp_path):
    authority = Authority(tmp_path / "tls")
    for name in ("node", "root", "guest"):
        authority.issue(name, name)
    with RangeCluster(tmp_path / "c", 1, ["--bcrypt-cost=4"], tls_flags=[*authority.flags("node"), *authority.flags("node", "peer-")]) as cluster:
        add_user(enable(cluster.start()), "guest", "guests")

        def certificate(name):
            return [f"--cacert={authority.path('ca')}", f"--cert={authority.path(name)}", f"--key={authority.path(f'{name}-key')}"]

        assert "log in with --user" in refusal(cluster, "list")
        for guest in (["--user", f"guest:{PASSWORD}"], certificate("guest")):
            cluster.range(*guest, "list")
            for words in (["split", "a"], ["undrain", "n1"]):
                assert "needs the root role" in refusal(cluster, *guest, *words)
            assert "permission denied" in Repository(tmp_path / "stolen").run("create", "--services=ranges", *guest, at=cluster, code=1)
        assert not list(tmp_path.glob("stolen/*/*"))
        cluster.range("--user", f"root:{PASSWORD}", "split", "a")
        cluster.range(*certificate("root"), "split", "b")
        assert len(cluster.ask(*certificate("root"), "list")) == 3


@pytest.mark.parametrize("authority_name, names, why", [
    (None, "", "a client URL has no TLS"),
    ("other", "friend", "--trusted-ca-file differs"),
    ("tikv", "friend,stranger", "--client-cert-allowed-cn admits"),
    ("tikv", "friend", None)])
def test_client_urls_open_no_keys_that_need_a_certificate(tmp_path, authority_name, names, why):
    authorities = {name: Authority(tmp_path / name) for name in {"tikv", authority_name or "tikv"}}
    for authority in authorities.values():
        authority.issue("friend", "friend")
    tikv, own = authorities["tikv"], authorities.get(authority_name)
    flags = [f"--tikv-cert-file={tikv.path('friend')}", f"--tikv-key-file={tikv.path('friend-key')}",
             f"--tikv-trusted-ca-file={tikv.path('ca')}", "--tikv-cert-allowed-cn=friend"]
    port, peer_port, raw_port, txn_port = free_ports(4)
    url = f"{'https' if own else 'http'}://127.0.0.1:{port}"
    login = [f"--cacert={own.path('ca')}", f"--cert={own.path('friend')}", f"--key={own.path('friend-key')}"] if own else []
    flags += [*own.flags("friend"), f"--client-cert-allowed-cn={names}"] if own else []
    flags += [f"--data-dir={tmp_path / 'data'}", f"--listen-client-urls={url}", f"--listen-peer-urls=http://127.0.0.1:{peer_port}",
              f"--tikv-raw-listen=127.0.0.1:{raw_port}", f"--tikv-txn-listen=127.0.0.1:{txn_port}"]

    def run(*words):
        return quorate(*words, f"--endpoints={url}", *login)

    with subprocess.Popen([BINARY, "serve", *flags], stderr=subprocess.DEVNULL) as server:
        try:
            wait_until(lambda: run("range", "list-nodes").returncode == 0, "the node answers")
            for space, service in (("raw", "ranges"), ("txn", "transactions")):
                for words in (["backup", "create", tmp_path / space, "--services", service], ["range", "split", "m", "--key-space", space],
                              ["range", "list", "--key-space", space]):
                    ended = run(*words)
                    assert why in ended.stderr and ended.returncode == 1 if why else ended.returncode == 0, ended.stderr
        finally:
            server.kill()


def test_members_with_other_settings_are_reported(tmp_path):
    with RangeCluster(tmp_path / "c", 2) as cluster:
        cluster.nodes[1].extra_flags = ["--range-max-bytes=5000"]
        assert "--range-max-bytes 5000" in findings(cluster.start())["settings_differ"]["headline"]


def test_a_cluster_without_ranges_names_the_flag(tmp_path):
    with Cluster(tmp_path / "c", size=1) as cluster:
        ended = quorate("range", "list", f"--endpoints={cluster.start().endpoints}")
    assert ended.returncode == 1 and "start all members with --tikv-raw-listen or --tikv-txn-listen" in ended.stderr


@pytest.mark.parametrize("words", [["show"], ["split"], ["move", "1"], ["move", "1", "--from", "n1"], ["merge", "0"]])
def test_missing_arguments_need_no_cluster(words):
    assert quorate("range", *words).returncode == 2
