"""`quorate doctor` finds what is wrong with real members, and nothing else. src/doctor/doctor_test.cc has all its findings."""

import concurrent.futures
import json
import re
import resource
import shutil
import subprocess
import time

import grpc
import pytest

from etcd_client import Client
from processes import BINARY, Cluster, output_when_well, wait_until
from test_clock import clocks  # noqa: F401, a fixture
from test_damaged_log import damage


def doctor(*words):
    """The exit code, the findings by kind, and what could not be looked at."""
    done = subprocess.run([str(BINARY), "doctor", "--json", *map(str, words)], capture_output=True, text=True, timeout=120)
    answer = json.loads(done.stdout)
    assert answer["healthy"] == (done.returncode == 0), done
    assert all(finding["headline"] and finding["means"] and finding["do"] for finding in answer["findings"]), done.stdout
    return done.returncode, {finding["kind"]: finding for finding in answer["findings"]}, answer["not_seen"]


def finds(cluster, kinds):
    """Waits until exactly these are found, and returns them. Members notice some things only after seconds."""
    def found():
        answer = doctor("--endpoints", cluster.endpoints)[1]
        return answer if set(answer) == set(kinds) else None

    return wait_until(found, f"the doctor finds {kinds}")


def test_a_member_that_restarts_again_and_again_and_has_other_limits(tmp_path):
    with Cluster(tmp_path / "c") as cluster:
        cluster.start().wait_linked()
        third = cluster.nodes[2]
        doctor("--endpoints", cluster.endpoints)  # so the others have seen its first process
        third.extra_flags = ["--max-request-bytes=100000"]
        for _ in range(5):
            third.kill()
            wait_until(third.start().ready, "it is ready again")
        found = finds(cluster, ["member_restarts", "settings_differ"])
        assert found["member_restarts"]["headline"] == "member n3 has restarted 5 times in the last 10 min"
        assert found["settings_differ"]["headline"].endswith(": --max-request-bytes 100000 (n3); --max-request-bytes 1572864 (n1 and n2)")
        assert "warning: the members have different settings" in output_when_well("status", "--endpoints", cluster.endpoints)


def test_a_leader_that_is_paused_again_and_again(tmp_path):
    def elections():
        return doctor("--endpoints", cluster.endpoints)[1].get("repeated_elections", {}).get("headline", "")

    with Cluster(tmp_path / "c") as cluster:
        cluster.start().wait_linked()
        for _ in range(3):
            leader = cluster.leader()
            leader.pause()
            wait_until(lambda: any(node.is_leader() for node in cluster.nodes if node is not leader), "another member leads")
            time.sleep(1.5)  # so the pause delays the member's health check, which runs once a second
            leader.resume()
            wait_until(lambda: not leader.is_leader(), "the old leader steps down")
            cluster.wait_healthy()
        wait_until(lambda: re.match(r"etcd had \d+ elections in the last 15 min: .*process was paused", elections()), "the cause is named")


def test_leadership_transfers_are_not_repeated_elections(tmp_path):
    with Cluster(tmp_path / "c") as cluster:
        cluster.start().wait_linked()
        for _ in range(4):
            assert cluster.leader().stop() == 0
            cluster.start().wait_linked()
        assert "repeated_elections" not in doctor("--endpoints", cluster.endpoints)[1]


def test_running_members(tmp_path):
    with Cluster(tmp_path / "c", extra_flags=["--quota-backend-bytes=100000"]) as cluster:
        cluster.start().wait_linked()
        first, second, third = cluster.nodes
        verdict, tolerance, timeouts = output_when_well("doctor", "--endpoints", first.endpoint).splitlines()
        assert verdict == "no problems found in etcd on n1, n2 and n3"
        assert tolerance == "the cluster can tolerate 1 more failure"
        assert re.fullmatch(r"effective election timeout: n1 \d+ ms, n2 \d+ ms, n3 \d+ ms", timeouts)  # they adapt
        assert doctor("--endpoints", first.endpoint) == (0, {}, [])

        limits = resource.prlimit(second.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(second.process.pid, resource.RLIMIT_NOFILE, (80, limits[1]))
        assert "member n2" in finds(cluster, ["few_file_descriptors"])["few_file_descriptors"]["headline"]
        resource.prlimit(second.process.pid, resource.RLIMIT_NOFILE, limits)

        third.stop()
        third.extra_flags = ["--election-timeout=2000", "--quota-backend-bytes=200000"]
        third.start()
        cluster.wait_healthy()
        found = finds(cluster, ["election_timeouts_differ", "quotas_differ"])
        assert "1000 ms (n1 and n2); 2000 ms (n3)" in found["election_timeouts_differ"]["headline"]
        third.stop()
        third.extra_flags = []
        third.start()
        cluster.wait_healthy()

        update = [str(BINARY), "member", "--endpoints", first.endpoint, "update", "n2"]
        subprocess.run([*update, "http://127.0.0.1:1"], check=True, capture_output=True)
        found = finds(cluster, ["peer_url_unreachable"])
        assert "connection refused" in found["peer_url_unreachable"]["headline"]
        subprocess.run([*update, second.peer_url], check=True, capture_output=True)

        client = Client(first.endpoint)
        with pytest.raises(grpc.RpcError, match="space exceeded"):
            for _ in range(40):
                client.put(b"key", b"v" * 5000)
        revision = client.status().header.revision
        client.close()
        finds(cluster, ["alarm_no_space"])

        third.kill()
        finds(cluster, ["alarm_no_space", "member_silent"])
        second.kill()

        def lost_quorum():
            cause = next(iter(doctor("--endpoints", cluster.endpoints)[1].values()))
            return "no_majority" in [one["kind"] for one in cause["consequences"]] and cause

        cause = wait_until(lost_quorum, "the cause of the lost quorum comes first")
        assert cause["headline"].startswith("members n2 and n3 are down") and "start n2 and n3" in cause["do"]
        assert f"n1 is reachable; it has the data up to revision {revision}" in cause["means"]
        first.kill()
        code, found, not_seen = doctor("--endpoints", cluster.endpoints)
        assert (code, found) == (2, {}) and "--data-dir" in not_seen[-1]


def test_a_frozen_member_is_not_awaited_in_silence(tmp_path):
    def run(*words):
        return subprocess.run([BINARY, *words, f"--endpoints={cluster.endpoints}"], capture_output=True, text=True, timeout=120)

    with Cluster(tmp_path / "c") as cluster:
        leader = cluster.start().wait_linked().leader()
        followers = [node for node in cluster.nodes if node is not leader]
        followers[0].pause()
        finds(cluster, ["member_frozen"])
        wait_until(lambda: "waiting" not in run("top").stderr, "no wait for a member that the leader has given up")
        followers[1].pause()
        wait_until(lambda: "quorate status: waiting up to 2 s for " in run("status", "--timeout=2").stderr, "a wait is announced")


@pytest.mark.parametrize("error, is_unknown", [("request timed out, possibly due to connection lost", True), ("no leader", False)])
def test_a_change_says_if_its_outcome_is_unknown(tmp_path, error, is_unknown):
    class Member(grpc.GenericRpcHandler):
        def service(self, call):
            def respond(_, context):
                return b"" if call.method.endswith("/Authenticate") else context.abort(grpc.StatusCode.UNAVAILABLE, f"etcdserver: {error}")

            return grpc.unary_unary_rpc_method_handler(respond)

    (tmp_path / "users").write_text("")
    (tmp_path / "root").write_text("secret")
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(1), [Member()])
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        words = [BINARY, "user", "apply", tmp_path / "users", "--passwords", tmp_path, f"--endpoints=127.0.0.1:{port}"]
        said = subprocess.run(words, capture_output=True, text=True, timeout=120).stderr
    finally:
        server.stop(0)
    assert error in said and ("the outcome is unknown" in said) == is_unknown, said


def test_stopped_members(tmp_path):
    with Cluster(tmp_path / "c") as cluster:
        cluster.start()
        first, second, third = cluster.nodes
        client = Client(first.endpoint)
        for i in range(200):
            client.put(b"key/%d" % i, b"." * 300)
        client.close()
        code, found, not_seen = doctor("--data-dir", first.data_dir)
        assert (code, found) == (2, {}) and f"in use by process {first.process.pid}" in not_seen[0]
        for node in cluster.nodes:
            node.stop()

        def files():
            return {path: path.read_bytes() for path in tmp_path.rglob("*") if path.is_file()}

        before = files()
        directories = [node.data_dir for node in cluster.nodes]
        assert doctor("--data-dir", *directories) == (0, {}, [])
        said = subprocess.run([str(BINARY), "doctor", "--data-dir", *directories], capture_output=True, text=True).stdout
        assert len(re.findall(r"index \d+, term \d+\n", said)) == 3, said

        kept = tmp_path / "kept"
        shutil.copytree(first.data_dir, kept)
        assert set(doctor("--data-dir", first.data_dir, kept)[1]) == {"same_member"}
        shutil.rmtree(kept)
        assert files() == before, "the doctor changes nothing"

        path, _ = damage(first, "payload")
        found = doctor("--data-dir", *directories)[1]
        assert set(found) == {"log_damaged"} and path.name in found["log_damaged"]["headline"]

        tables = sorted((second.data_dir / "engine").glob("*.sst"))
        assert tables, "a node writes its records to files when it stops"
        content = bytearray(tables[0].read_bytes())
        content[len(content) // 4] ^= 0x10
        tables[0].write_bytes(content)
        found = doctor("--data-dir", second.data_dir)[1]
        assert set(found) == {"records_damaged"} and tables[0].name in found["records_damaged"]["headline"]

        (third.data_dir / "log").rename(tmp_path / "away")
        assert set(doctor("--data-dir", third.data_dir)[1]) == {"log_missing"}
        identity = third.data_dir / "identity"
        identity.write_text(identity.read_text().replace("incarnation 1", "incarnation 7"))
        assert set(doctor("--data-dir", third.data_dir)[1]) == {"identity_damaged"}
        identity.unlink()
        assert set(doctor("--data-dir", third.data_dir)[1]) == {"not_a_data_directory"}
        code, found, not_seen = doctor("--data-dir", tmp_path / "nowhere")
        assert (code, found) == (2, {}) and "No such file" in not_seen[0]


def test_a_clock_that_steps(clocks):
    cluster, clock_of = clocks
    clock_of[cluster.nodes[2]].set(5)
    finds(cluster, ["clock_differs"])


def test_the_status_names_the_members_that_hold_the_version(tmp_path):
    def status(*flags):
        return output_when_well("status", "--endpoints", cluster.endpoints, *flags)

    with Cluster(tmp_path / "c") as cluster:
        cluster.nodes[0].extra_flags = ["--max-cluster-version=0.8"]
        cluster.start()
        wait_until(lambda: "cluster version 7 (release 0.8), held at release 0.8 by n1\n" in status(), "the status has the hold")
        assert json.loads(status("-w", "json")).items() >= {"max_cluster_version": "0.8", "cluster_version_held_by": ["n1"]}.items()
        assert [node.metric("quorate_max_cluster_version") for node in cluster.nodes] == [7, 0, 0]


def test_a_majority_on_one_host_is_found_but_is_healthy(tmp_path):
    with Cluster(tmp_path / "c") as cluster:
        for node, flag in zip(cluster.nodes, ["--host-label=a", "--host-label=b", "--range-host=a"]):
            node.extra_flags = [flag]
        found = finds(cluster.start(), ["quorum_on_one_host"])
        assert found["quorum_on_one_host"]["headline"] == "members n1 and n3 run on the same host, a"
        output_when_well("status", "--endpoints", cluster.endpoints)
