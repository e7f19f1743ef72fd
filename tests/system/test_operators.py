"""Information for operators: warnings in the log, `quorate status`, `quorate member`."""

import json
import subprocess

import grpc
import pytest

from etcd_client import Client
from processes import BINARY, Cluster, output_when_well, wait_until


def quorate(*words, code=0):
    done = subprocess.run([str(BINARY), *words], capture_output=True, text=True, timeout=120)
    assert done.returncode == code, f"quorate {words}: {done.returncode}\n{done.stdout}\n{done.stderr}"
    return done.stdout


def lines(node, text):
    """The lines of its log whose message has the text."""
    return [line for line in map(json.loads, node.log().splitlines()) if text in line["msg"]]


def told(node, text):
    return wait_until(lambda: lines(node, text), f"{node.name} says `{text}`; its log ends:\n{node.log()[-1500:]}")


def test_each_problem_is_logged_once_and_when_it_ends(tmp_path):
    with Cluster(tmp_path / "c", extra_flags=["--quota-backend-bytes=100000"]) as cluster:
        cluster.start().wait_linked()
        first, second, third = cluster.nodes
        assert "cluster is healthy" in output_when_well("status", "--endpoints", second.endpoint)
        for node in cluster.nodes:  # it rises when all members have published themselves
            wait_until(lambda node=node: node.metric("quorate_cluster_version") == 7, f"version 7 on {node.name}")
        assert "cluster version 7 (release 0.8)\n" in output_when_well("status", "--endpoints", second.endpoint)
        assert json.loads(first.get("/version")[1])["quorate"] == "7"

        third.kill()
        for node in (first, second):
            warning = told(node, "member n3 is unreachable")[0]
            assert warning["level"] == "warn"
            assert "2 of 3 members reachable, 2 needed" in warning["means"]
            assert warning["since"] and warning["do"]
        status = json.loads(quorate("status", "--endpoints", third.endpoint + "," + first.endpoint, "-w", "json", code=1))
        assert {member["name"]: member["state"] == "down" for member in status["members"]} == {
            "n1": False, "n2": False, "n3": True}
        problems = [problem for problem in status["problems"] if not problem.endswith("the disk is slow")]  # on a busy machine
        assert len(problems) == 1 and "n3 is down" in problems[0]
        listed = json.loads(quorate("member", "--endpoints", first.endpoint, "list", "-w", "json"))
        assert [member["state"] for member in listed["members"] if member["name"] == "n3"] == ["does not answer"]
        cluster.start()
        for node in (first, second):
            told(node, "member n3 is reachable again")
            assert len(lines(node, "member n3 is unreachable")) == 1

        client = Client(first.endpoint)
        with pytest.raises(grpc.RpcError, match="space exceeded"):
            for _ in range(40):
                client.put(b"key", b"v" * 5000)
        for node in cluster.nodes:
            told(node, "alarm NOSPACE, raised by member")
        assert "alarm NOSPACE" in quorate("status", "--endpoints", first.endpoint, code=1)
        client.compact(client.status().header.revision)
        subprocess.run(["etcdctl", f"--endpoints={first.endpoint}", "alarm", "disarm"], check=True,
                       env={"ETCDCTL_API": "3", "PATH": "/usr/bin:/bin"}, capture_output=True)
        for node in cluster.nodes:
            told(node, "is cleared")
        client.put(b"key", b"there is room again")

        second.kill()
        third.kill()
        assert "cut off" in told(first, "no leader: 1 of 3 members reachable, 2 needed")[0]["means"]
        said = quorate("status", "--endpoints", cluster.endpoints, code=1)
        assert "etcd has no majority and no leader: 1 of 3 members reachable, 2 needed" in said
        assert "1. [now] members n2 and n3 are down" in said


def test_members_by_name(tmp_path):
    with Cluster(tmp_path / "c", size=1) as cluster:
        first = cluster.start().nodes[0]
        node = cluster.add_node()

        def member(*words, code=0):
            return json.loads(quorate("member", "--endpoints", first.endpoint, *words, "-w", "json", code=code) or "null")

        def state():
            return {row["name"]: (row["role"], row["state"]) for row in member("list")["members"]}

        assert member("add", "n1", node.peer_url, code=1) is None, "that name is taken"
        wrong = quorate("status", "--endpoints", f"{first.endpoint},127.0.0.1:1", code=1)
        assert "cannot connect to 127.0.0.1:1: connection refused" in wrong
        added = member("add", "n2", node.peer_url)
        assert [row["id"] for row in added["members"] if row["peer_urls"] == [node.peer_url]] == [added["changed"]]
        assert "never started" in quorate("status", "--endpoints", first.endpoint, code=1)
        node.start()
        wait_until(lambda: state().get("n2") == ("learner", "up to date"), "n2 has the data")
        member("promote", "n2")
        assert state() == {"n1": ("leader", "up to date"), "n2": ("voter", "up to date")}
        assert member("update", "n2", "http://127.0.0.1:1")["changed"] == added["changed"]
        member("update", added["changed"], node.peer_url)
        assert member("remove", "n9", code=1) is None
        member("remove", "n2")
        assert state() == {"n1": ("leader", "up to date")}
