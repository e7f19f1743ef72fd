"""/metrics has what etcd's dashboards, alert rules and tests read, with etcd's types and labels, and the histograms move."""

import contextlib
import json
import os
import pathlib
import re
import subprocess
import time
import urllib.request
from concurrent import futures

import pytest

from etcd_client import Client
from processes import BINARY, CALL_SECONDS, HANG_SECONDS, Cluster, free_ports, wait_until

pytestmark = pytest.mark.fixed_timeout

FOR_EVERY_PROTOCOL = False
WANTED = pathlib.Path(__file__).with_name("etcd_metrics.txt")
SERIES = re.compile(r"^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? (\S+)$")


def wanted():
    """Name, type and labels of each metric that others read."""
    for line in WANTED.read_text().splitlines():
        if line and not line.startswith("#"):
            name, kind, *labels = line.split()
            yield name, kind, set(labels[0].split(",")) if labels else set()


def read(node):
    """The types by name, and the labels and values by the name of the series."""
    types, series = {}, {}
    for line in node.get("/metrics")[1].splitlines():
        if line.startswith("# TYPE "):
            types[line.split()[2]] = line.split()[3]
        elif match := SERIES.match(line):
            labels = dict(re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', match[2] or ""))
            series.setdefault(match[1], []).append((labels, float(match[3])))
    return types, series


def total(node, name):
    return sum(value for _, value in read(node)[1].get(name, []))


def test_every_metric_that_operators_watch(tmp_path):
    with Cluster(tmp_path / "c", extra_flags=["--metrics=extensive"]) as cluster:
        cluster.start().wait_linked()
        node = cluster.nodes[0]
        with contextlib.closing(Client(node.endpoint)) as client:
            client.put(b"k", b"v")
            client.range(b"k")
        types, series = read(node)
        problems = []
        for name, kind, labels in wanted():
            shown = series.get(name + "_bucket" if kind == "histogram" else name)
            if types.get(name) != kind or not shown:
                problems.append(f"{name}: {types.get(name, 'missing')}, wanted {kind}")
            elif set(shown[0][0]) - {"le"} != labels:
                problems.append(f"{name}: labels {sorted(shown[0][0])}, wanted {sorted(labels)}")
        assert problems == []
        # The histograms that alerts read have samples.
        for name in ["etcd_disk_wal_fsync_duration_seconds", "etcd_network_peer_round_trip_time_seconds",
                     "grpc_server_handling_seconds", "etcd_server_request_duration_seconds",
                     "etcd_server_apply_duration_seconds"]:
            assert total(node, name + "_count") > 0, name
            buckets = [value for _, value in series[name + "_bucket"]]
            assert len(buckets) >= 12
        wait_until(lambda: total(node, "etcd_disk_backend_commit_duration_seconds_count") > 0, "the store was flushed")


def test_a_dead_member_shows_as_failed_sends_on_all_others(tmp_path):
    """etcd's alert etcdMembersDown needs this without any client."""
    with Cluster(tmp_path / "c") as cluster:
        cluster.start().wait_linked()
        before = [total(node, "etcd_network_peer_sent_failures_total") for node in cluster.nodes]
        cluster.nodes[1].kill()
        for node in (cluster.nodes[0], cluster.nodes[2]):
            wait_until(lambda: total(node, "etcd_network_peer_sent_failures_total") >= before[node.number - 1] + 5, node.name)


def test_a_slow_request_is_logged_with_its_stages(tmp_path):
    """Two of three members hang, so a put waits for consensus."""
    with Cluster(tmp_path / "c", extra_flags=["--log-outputs=stderr", "--log-format=json"]) as cluster:
        cluster.start()
        leader = wait_until(lambda: next((node for node in cluster.nodes if node.is_leader()), None), "a leader")
        others = [node for node in cluster.nodes if node is not leader]
        with contextlib.closing(Client(leader.endpoint)) as client, futures.ThreadPoolExecutor() as threads:
            client.put(b"warm", b"up")
            for node in others:
                node.pause()
            put = threads.submit(client.put, b"slow-key", b"secret-value")
            wait_until(lambda: leader.metric("etcd_server_proposals_pending"), "the put has arrived")
            time.sleep(0.5)
            for node in others:
                node.resume()
            put.result(timeout=CALL_SECONDS)

        def line():
            lines = [json.loads(text) for text in leader.log().splitlines() if "request stats" in text]
            return next((each for each in lines if "slow-key" in each["request content"]), None)

        found = wait_until(line, "the line of the slow put")
        assert found["level"] == "warn" and "secret" not in json.dumps(found)
        assert re.fullmatch(r"[4-9]\d\d(\.\d+)?ms|\d\.\d+s", found["consensus"]), found


def test_the_program_called_etcd(tmp_path):
    link = tmp_path / "etcd"
    link.symlink_to(BINARY)
    version = subprocess.run([link, "--version"], capture_output=True, text=True, timeout=HANG_SECONDS, check=True).stdout
    assert re.fullmatch(r"etcd Version: \d+\.\d+\.\d+\nGit SHA: .+\nGo Version: .+\nGo OS/Arch: linux/\w+\n", version)
    client, peer = free_ports(2)
    log = tmp_path / "logs" / "etcd.log"
    process = subprocess.Popen(
        [link, "--name=m1", "--quota-backend-bytes=-1", f"--listen-client-urls=http://127.0.0.1:{client}", "--logger=zap", f"--log-outputs={log}",
         f"--advertise-client-urls=http://127.0.0.1:{client}", f"--listen-peer-urls=http://127.0.0.1:{peer}",
         f"--initial-advertise-peer-urls=http://127.0.0.1:{peer}", f"--initial-cluster=m1=http://127.0.0.1:{peer}"],
        cwd=tmp_path, env=os.environ, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE)
    try:
        wait_until(lambda: log.exists() and "ready to serve client requests" in log.read_text(), "it serves")
        with urllib.request.urlopen(f"http://127.0.0.1:{client}/metrics", timeout=60) as page:
            assert b"\netcd_server_quota_backend_bytes -1\n" in page.read(), "as in etcd, so that no alert fires"
        assert (tmp_path / "m1.etcd").is_dir()
    finally:
        process.terminate()
        assert process.wait(timeout=HANG_SECONDS) == 0
    assert process.stderr.read() == b"", "the log goes to the file only"
