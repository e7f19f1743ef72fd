"""--force-new-cluster: the last member goes on alone, and grows into a cluster again."""

import contextlib
import re
import shutil
import subprocess
import time

import pytest

from etcd_client import Client, pb
from processes import BINARY, Cluster, Node, wait_until


def test_the_last_member_goes_on_with_its_data(tmp_path):
    with Cluster(tmp_path / "c") as cluster:
        cluster.start()
        last, *lost = cluster.nodes
        leader = cluster.leader()
        next(node for node in lost if node is not leader).kill()  # so that a put commits only when it is on the last member's disk
        with contextlib.closing(Client(last.endpoint)) as client:
            for number in range(20):
                client.put(b"key", str(number).encode())
        for node in cluster.nodes:
            node.kill()
        for node in lost:
            shutil.rmtree(node.data_dir)
        last.extra_flags = ["--force-new-cluster"]
        last.start()
        wait_until(last.ready, f"ready alone: {last.log()[-1500:]}")
        for flags in ([], ["--force-new-cluster"], []):
            with contextlib.closing(Client(last.endpoint)) as client:
                assert client.range(b"key").kvs[0].value == b"19"
                client.put(b"other", b"written alone")
                members = client.call("Cluster", "MemberList", pb.MemberListRequest(linearizable=True), pb.MemberListResponse)
                assert [member.name for member in members.members] == [last.name]
            assert last.stop() == 0
            last.extra_flags = flags
            last.start()
            wait_until(last.ready, f"ready again with {flags}")


def test_a_flag_that_was_left_in_place_makes_no_second_cluster(tmp_path):
    with Cluster(tmp_path / "c", 1) as cluster:
        node = cluster.nodes[0]
        cluster.start()

        def id_after_restart(*flags):
            assert node.stop() == 0
            node.extra_flags = list(flags)
            wait_until(node.start().ready, f"ready with {flags}")
            with contextlib.closing(Client(node.endpoint)) as client:
                return client.status().header.cluster_id

        forced = id_after_restart("--force-new-cluster")
        assert id_after_restart("--force-new-cluster") == forced
        assert "--force-new-cluster is ignored" in node.log()
        assert id_after_restart() == forced
        assert id_after_restart("--force-new-cluster") != forced


@pytest.mark.only_with("multipaxos")
def test_flexible_quorums_refuse_it(tmp_path):
    with Cluster(tmp_path / "c", 3, ["--phase-1-quorum=3", "--phase-2-quorum=1"]) as cluster:
        node = cluster.nodes[0]
        cluster.start()
        node.stop()
        node.extra_flags = ["--force-new-cluster"]
        node.start()
        wait_until(lambda: node.process.poll() is not None, "refusal")
        assert "not possible with --consensus multipaxos and these settings; take a snapshot" in node.log()


def test_a_flag_from_a_former_cluster_does_not_split_a_new_one(tmp_path):
    with Cluster(tmp_path / "c") as cluster:
        node = cluster.nodes[0]
        node.extra_flags = ["--force-new-cluster"]
        cluster.start()
        node.kill()
        cluster.start().wait_linked()
        assert "this is now the only member" not in node.log()


class ListedNode(Node):
    def arguments(self):
        words = [word for word in super().arguments() if not word.startswith("--initial-cluster=")]
        return [*words, f"--members-file={self.cluster.directory}/members", "--election-timeout=300", "--heartbeat-interval=30"]


@pytest.mark.only_with("raft")  # one protocol is enough
def test_a_line_in_the_members_file_is_valid_for_one_founding(tmp_path):
    with Cluster(tmp_path / "c", node_type=ListedNode) as cluster:
        first, *others = cluster.nodes
        file = cluster.directory / "members"
        file.write_text(cluster.initial_cluster().replace(",", "\n") + "\n")

        def start_empty(nodes):
            for node in nodes:
                node.kill()
                shutil.rmtree(node.data_dir, ignore_errors=True)
            for node in nodes:
                node.start()

        def found():
            start_empty(cluster.nodes)
            subprocess.run([BINARY, "member", "bootstrap", file], check=True, timeout=120)
            cluster.wait_healthy()

        def is_forced_at_restart():
            cluster.kill_all()
            first.start()
            wait_until(lambda: first.get("/version")[0] == 200, "it has started")
            return "this is now the only member" in first.log()[first.log_start:]

        found()
        start_empty(others)
        order = wait_until(lambda: re.search(r"force-new-cluster n1/\w+", others[0].log()), "the advice")[0]
        file.write_text(f"{file.read_text()}{order}\n")
        assert is_forced_at_restart()
        found()
        assert not is_forced_at_restart()


@pytest.mark.only_with("raft")  # one protocol is enough
def test_a_members_file_that_becomes_invalid_is_reported(tmp_path):
    with Cluster(tmp_path / "c", size=1, node_type=ListedNode) as cluster:
        node, file = cluster.nodes[0], cluster.directory / "members"
        file.write_text(cluster.initial_cluster() + "\n")
        node.start()
        subprocess.run([BINARY, "member", "bootstrap", file], check=True, timeout=120)
        cluster.wait_healthy()
        file.write_text("nonsense\n")
        wait_until(lambda: "the members file is invalid" in node.log(), "the warning")
        assert node.healthy()


@pytest.mark.only_with("raft")  # one protocol is enough
def test_a_half_written_members_file_removes_nobody(tmp_path):
    with Cluster(tmp_path / "c", node_type=ListedNode) as cluster:
        file = cluster.directory / "members"
        lines = [f"{line}\n" for line in cluster.initial_cluster().split(",")]
        file.write_text("".join(lines))
        for node in cluster.nodes:
            node.start()
        subprocess.run([BINARY, "member", "bootstrap", file], check=True, timeout=120)
        cluster.wait_healthy()

        def has_removed():
            return any("removed a member that is not in the members file" in node.log() for node in cluster.nodes)

        for half, seconds in ((lines[0] + lines[1][:-2], 1), (lines[0], 2), ("# begin members\n" + lines[0], 1)):
            file.write_text(half)
            time.sleep(seconds)
            file.write_text("".join(lines))
            time.sleep(0.7)
        assert not has_removed()
        cluster.wait_healthy()
        file.write_text("".join(lines[:2]))
        subprocess.run([BINARY, "member", "wait-removed", file], check=True, timeout=120)
        wait_until(lambda: "was removed" in cluster.nodes[2].log(), "the removal")
