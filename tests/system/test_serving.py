"""V-13: a member that stays behind the others sends its clients to them, and returns by itself. etcdctl stands for etcd's Go client."""

import concurrent.futures
import contextlib
import os
import subprocess
import time

import grpc
import pytest

from etcd_client import Client
from power import PowerDomain  # noqa: E402
from processes import Cluster, Node, free_ports, wait_until
from small_disks import fill, small_disks
from test_lasting_faults import needs_root, succeeds
from test_rolled_back_disks import patiently, says
from test_snapshot import FLAGS, leave_behind, said
from zookeeper_servers import ask, client

pytestmark = pytest.mark.fixed_timeout

FULL_DISK = "it is behind the other members: its disk is full"
RECEIVED = "etcd_network_peer_received_bytes_total"
PUTS, WATCHES, KEEP_ALIVES = (f'grpc_server_started_total{{grpc_method="{name}"' for name in ("Put", "Watch", "LeaseKeepAlive"))


class TreeNode(Node):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        (self.port,) = free_ports(1)
        self.extra_flags = [f"--zookeeper-listen=127.0.0.1:{self.port}", "--zookeeper-4lw-whitelist=*"]


def series(node, prefix):
    return [float(line.split()[-1]) for line in node.get("/metrics")[1].splitlines() if line.startswith(prefix)]


def serving(node):
    return [node.metric(f'quorate_service_serving{{service="{name}"}}') for name in ("etcd", "zookeeper")]


def etcdctl(endpoints, *words):
    return subprocess.run(["etcdctl", f"--endpoints={endpoints}", "--dial-timeout=30s", "--command-timeout=30s", *words],
                          capture_output=True, text=True)


@contextlib.contextmanager
def stream_at(node, metric, *words):
    """Runs etcdctl with all endpoints, again and again until `metric` shows that it has chosen `node`. Gives its output file."""
    cluster = node.cluster
    path = cluster.directory / f"{words[0]}.out"

    def counts():
        return {one: sum(series(one, metric)) for one in cluster.nodes}

    for _ in range(100):
        before = counts()
        with open(path, "w") as output, subprocess.Popen(["etcdctl", f"--endpoints={cluster.endpoints}", *words], stdout=output) as process:
            try:
                wait_until(lambda: counts() != before, f"etcdctl {words[0]}")
                if counts()[node] != before[node]:
                    yield path
                    return
            finally:
                process.kill()
    raise AssertionError(f"etcdctl never chooses {node.name}")


def check_diagnosis(full):
    for path in ("/readyz", "/health"):
        status, body = full.get(path)
        assert status == 503 and FULL_DISK in body
    for path in ("/livez", "/health?serializable=true"):
        assert full.get(path)[0] == 200, "a restart would not help"
    assert "not currently serving" in ask(full.port, "srvr")
    assert [ask(full.port, word) for word in ("isro", "ruok")] == ["null", "imok"]
    for command in ("status", "doctor"):
        wait_until(lambda: FULL_DISK in says(command, f"--endpoints={full.endpoint}"), command)
    for command in ("endpoint status", "member list"):
        ended = etcdctl(full.endpoint, *command.split())
        assert ended.returncode == 0, ended.stderr
    ended = etcdctl(full.endpoint, "defrag")
    assert ended.returncode == 0 or "No space left on device" in ended.stderr, "the storage engine gets the call"


def check_new_clients(full):
    endpoints = full.cluster.endpoints
    for command in ["put other value", "get other"] * 4:
        ended = etcdctl(endpoints, *command.split())
        assert ended.returncode == 0, ended.stderr
    with contextlib.closing(Client(f"ipv4:{endpoints}")) as store:  # it uses the first address that accepts a connection
        wait_until(lambda: time.sleep(0.7) or succeeds(lambda: store.range(b"other")), "a client that reconnects late moves")
    with contextlib.closing(Client(full.endpoint)) as store, pytest.raises(grpc.RpcError) as error:
        store.range(b"master", serializable=True)
    assert error.value.code() == grpc.StatusCode.UNAVAILABLE


@needs_root
def test_a_follower_with_a_full_disk_sends_its_clients_away_and_returns(tmp_path):
    with contextlib.ExitStack() as stack:
        enter = stack.enter_context
        (disk,) = enter(small_disks(tmp_path, [600]))
        cluster = enter(Cluster(tmp_path / "c", data_dirs=[disk, tmp_path / "c/n2", tmp_path / "c/n3"], node_type=TreeNode))
        full, other, _ = cluster.nodes
        full.extra_flags.append("--leader-priority=0")
        cluster.start()
        store, tree = Client(other.endpoint), enter(client(other, command_retry={"max_tries": 20}))

        masters = []
        session = enter(client(*cluster.nodes, randomize_hosts=False, timeout=10))
        session.create("/master", b"old", ephemeral=True)
        session.DataWatch("/master", lambda value, _: masters.append(value))
        events = enter(stream_at(full, WATCHES, "watch", "master"))
        lease = store.lease_grant(10).ID
        enter(stream_at(full, KEEP_ALIVES, "lease", "keep-alive", f"{lease:x}"))

        filler = fill(disk, 20)
        wait_until(lambda: "disk is full" in says("doctor", f"--endpoints={other.endpoint}"), "the member notices")
        wait_until(lambda: any("Mode: leader" in ask(node.port, "srvr") for node in cluster.nodes[1:]), "another member leads the tree")
        for _ in range(100):
            patiently(lambda: store.put(b"large", os.urandom(100_000)))
            tree.retry(tree.set, "/", os.urandom(100_000))
        store.put(b"master", b"new")
        tree.set("/master", b"new")
        frozen_at = time.monotonic()
        wait_until(lambda: masters == [b"old", b"new"], "the session sees the new master")
        wait_until(lambda: events.read_text().split() == ["PUT", "master", "new"], "the watch sees the new master")
        assert serving(full) == [0, 0] and serving(other) == [1, 1]

        began, received = time.monotonic(), sum(series(full, RECEIVED))
        check_diagnosis(full)
        check_new_clients(full)
        time.sleep(max(0, frozen_at + 12 - time.monotonic()))  # longer than the session and the lease last without renewals
        assert sum(series(full, RECEIVED)) - received < 4e6 + 2e5 * (time.monotonic() - began), "the leaders back off"

        with concurrent.futures.ThreadPoolExecutor() as pool:
            refused = sum(series(full, PUTS))
            put = pool.submit(etcdctl, full.endpoint, "put", "retried", "value")
            wait_until(lambda: sum(series(full, PUTS)) > refused, "a client with only this endpoint is refused")
            filler.unlink()
            assert put.result().returncode == 0, put.result().stderr
        wait_until(lambda: full.get("/readyz")[0] == 200 and serving(full) == [1, 1], "the member returns")
        assert store.range(b"retried").kvs[0].version == 1 and store.lease_keep_alive(lease).TTL > 0
        assert enter(client(full)).get("/master")[1].ephemeralOwner == session.client_id[0]
        assert ask(full.port, "isro") == "rw"


@needs_root
def test_a_watch_leaves_a_follower_that_falls_behind_while_its_disk_hangs(tmp_path):
    with contextlib.ExitStack() as stack:
        disk = PowerDomain(tmp_path, "disk")
        stack.callback(disk.remove)
        cluster = stack.enter_context(Cluster(tmp_path / "c", data_dirs=[disk.mount_point / "data", tmp_path / "c/n2", tmp_path / "c/n3"]))
        hung, other, _ = cluster.nodes
        hung.extra_flags = ["--leader-priority=0"]
        cluster.start()
        store = Client(other.endpoint)
        events = stack.enter_context(stream_at(hung, WATCHES, "watch", "master"))
        subprocess.run(["fsfreeze", "--freeze", disk.mount_point], check=True)
        stack.callback(subprocess.run, ["fsfreeze", "--unfreeze", disk.mount_point], check=True)
        for _ in range(300):  # more than it keeps in memory
            patiently(lambda: store.put(b"large", bytes(500_000)))
        patiently(lambda: store.put(b"master", b"new"))
        wait_until(lambda: "new" in events.read_text(), "the watch sees the new master")
        assert hung.metric('quorate_service_serving{service="etcd"}') == 0
        assert hung.get("/livez")[0] == 200


def test_a_member_that_gets_a_snapshot_admits_clients_when_it_is_current(tmp_path):
    with Cluster(tmp_path / "c", extra_flags=[*FLAGS, "--snapshot-bytes-per-second=5000000"]) as cluster:
        late = leave_behind(cluster.start(), 400, "a/")
        store, impatient = Client(cluster.leader().endpoint), Client(late.endpoint)
        late.start()
        wait_until(lambda: said(late, "receiving a snapshot"), "a snapshot")
        for _ in range(50):  # these follow both the snapshot and the member's first read index
            revision = patiently(lambda: store.put(b"later", os.urandom(400_000))).header.revision
        time.sleep(3)  # a shorter lag is allowed
        assert patiently(lambda: impatient.range(b"none", serializable=True)).header.revision >= revision
        assert said(late, "it is still catching up"), "its log does not blame the majority"
        cluster.wait_healthy()
