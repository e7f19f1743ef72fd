"""Memory, inodes and connections are announced before they run out, and the node recovers afterwards."""

import contextlib
import itertools
import os
import shutil

import grpc
import pytest

from etcd_client import Client
from floods import grpc_call, sent
from processes import Cluster, wait_until
from small_disks import fill, small_disks
from test_back_pressure import ANY_VERSION, creation
from test_costly_requests import NodeWithFewDescriptors
from test_fair_shares import run
from test_lasting_faults import needs_root
from test_serving import TreeNode
from zookeeper_wire import Link, data, text

FOR_EVERY_PROTOCOL = False


def gauge(node, name, resource):
    return int(node.metric(f'quorate_resource_{name}{{resource="{resource}"}}'))


def wait_for_finding(node, text):
    for command in ("doctor", "status"):
        wait_until(lambda: text in run(node, command).stdout, f"`{command}` says: {text}")


def is_refused(client, key):
    try:
        client.put(key, b"")
    except grpc.RpcError as error:
        assert error.details() == "etcdserver: mvcc: database space exceeded"
        return True
    return False


def test_memory(tmp_path):
    with Cluster(tmp_path / "cluster", 1, [f"--memory-limit-bytes={32 << 20}"]) as cluster:
        node = cluster.start().nodes[0]
        client = Client(node.endpoint)
        keys = (b"%d" % i + bytes(250_000) for i in range(100))
        assert gauge(node, "limit", "memory") == 13 << 20
        assert 0 < gauge(node, "used", "disk") < gauge(node, "limit", "disk")
        while not gauge(node, "nearly_full", "memory"):
            assert not is_refused(client, next(keys))
        wait_for_finding(node, "keys and znodes nearly fill their share of the memory limit")
        assert any(is_refused(client, key) for key in keys)
        assert gauge(node, "full", "memory")
        assert "MiB of 13.0 MiB" in run(node, "status").stdout


@pytest.mark.parametrize("overfull", [1, 3])
def test_members_that_start_far_above_their_data_limit_delete_and_compact(tmp_path, overfull):
    with Cluster(tmp_path / "cluster", 3) as cluster:
        nodes = cluster.start().nodes[:overfull]
        client = Client(nodes[0].endpoint)
        for i in range(16):
            client.put(b"k%d" % i + bytes(250_000), b"")
        for node in nodes:
            node.stop()
            node.extra_flags = [f"--memory-limit-bytes={5 << 20}"]
            node.start()
            cluster.wait_healthy()
        wait_until(lambda: all(gauge(node, "full", "memory") for node in nodes), "full members")
        client = Client(nodes[0].endpoint)
        client.compact(client.delete(b"k", range_end=b"l").header.revision, physical=True)
        wait_until(lambda: not any(gauge(node, "full", "memory") for node in nodes), "room on all members")
        wait_until(lambda: not is_refused(client, b"new"), "a write")


SMALL_MEMORY = f"--memory-limit-bytes={32 << 20}"  # 13 MiB for data
SMALL_RESERVE = f"--disk-reserve-bytes={64 << 20}"  # rations of 2 MiB
ZNODE = bytes(500_000)


@contextlib.contextmanager
def member_with_too_little_memory(tmp_path):
    """Yields that member, and a session on another one. The znodes /0 to /39 have 20 MB."""
    with Cluster(tmp_path / "cluster", 3, [SMALL_RESERVE], node_type=TreeNode) as cluster:
        other, _, small = cluster.nodes
        small.extra_flags = [*small.extra_flags, "--leader-priority=0"]
        cluster.start()
        link = Link(other.port, 40_000)
        for number in range(40):
            assert link.ask(*creation(f"/{number}", ZNODE))[2] == 0
        Link(small.port).close()  # it has applied them
        small.stop()
        small.extra_flags.append(SMALL_MEMORY)
        small.start()
        cluster.wait_healthy()
        wait_until(lambda: gauge(small, "full", "memory"), "a full member")
        link.connect()
        yield small, link


def test_a_member_without_memory_takes_overwrites_and_returns_after_deletions(tmp_path):
    with member_with_too_little_memory(tmp_path) as (small, link):
        for _ in range(20):
            assert link.ask(5, text("/0") + data(ZNODE) + ANY_VERSION, "")[2] == 0
        for number in range(30):
            assert link.ask(2, text(f"/{number}") + ANY_VERSION, "")[2] == 0
        wait_until(lambda: not gauge(small, "full", "memory") and small.ready(), "the member returns")


def test_doctor_helps_a_member_whose_data_has_outgrown_its_memory(tmp_path):
    with member_with_too_little_memory(tmp_path) as (small, link):
        for number in range(40, 60):
            assert link.ask(*creation(f"/{number}", ZNODE))[2] == 0
        wait_until(lambda: "its memory is full" in str(small.get("/readyz")[1]), "the probe names the memory")
        wait_until(lambda: "replace this member" in " ".join(run(small, "doctor").stdout.split()), "the advice")


@needs_root
def test_a_member_without_inodes_says_so(tmp_path):
    with small_disks(tmp_path, [200], inodes=2000) as (disk,):
        directories = [disk, tmp_path / "cluster/n2", tmp_path / "cluster/n3"]
        with Cluster(tmp_path / "cluster", 3, data_dirs=directories) as cluster:
            short, other, _ = cluster.nodes
            short.extra_flags = [*short.extra_flags, "--leader-priority=0"]
            cluster.start()
            wait_until(lambda: cluster.leader() is not short, "another member leads")  # an exhausted leader refuses writes
            for number in range(os.statvfs(disk.parent).f_favail - 100):
                (disk.parent / f"other{number}").touch()
            wait_until(lambda: gauge(short, "full", "inodes"), "the member notices")
            client = Client(other.endpoint)
            for _ in range(20):
                client.put(b"large", ZNODE)
            wait_until(lambda: "its disk is out of inodes" in str(short.get("/readyz")[1]), "the probe names the inodes")
            assert "memory is full" not in short.log()


@needs_root
def test_a_forwarded_write_is_charged_to_one_ration(tmp_path):
    flags = [f"--disk-reserve-bytes={128 << 20}"]  # rations of 4 MiB
    with small_disks(tmp_path, [300] * 3) as disks, Cluster(tmp_path / "cluster", 3, flags, data_dirs=disks) as cluster:
        cluster.start()
        for disk in disks:
            fill(disk, 122)
        wait_until(lambda: all(gauge(node, "full", "disk") for node in cluster.nodes), "almost full disks")
        first, second = (Client(node.endpoint) for node in cluster.nodes[:2])
        assert any(is_refused(first, bytes(100_000)) for _ in range(100))
        assert not any(is_refused(second, bytes(100_000)) for _ in range(10))


@needs_root
def test_inodes(tmp_path):
    with small_disks(tmp_path, [100], inodes=1000) as disks, Cluster(tmp_path / "cluster", 1, data_dirs=disks) as cluster:
        node = cluster.start().nodes[0]
        client = Client(node.endpoint)
        other = disks[0].parent / "other"
        other.mkdir()
        names = itertools.count()

        def leave(free):
            with contextlib.suppress(OSError):
                while os.statvfs(other).f_favail > free:
                    (other / str(next(names))).touch()

        leave(300)
        wait_for_finding(node, "files nearly fill the inodes")
        client.put(b"kept", b"")
        client.put(b"deleted", b"")
        leave(0)
        wait_until(lambda: is_refused(client, b"new"), "a refusal")
        wait_for_finding(node, "files fill the inodes")
        assert client.delete(b"deleted").deleted == 1

        def fills_the_log():
            leave(0)
            try:
                client.delete(bytes(100_000), timeout=6)  # longer than the interval of flushes
            except grpc.RpcError:
                return True
            return False

        assert any(fills_the_log() for _ in range(1000))
        assert node.alive and client.range(b"kept", serializable=True).count == 1
        shutil.rmtree(other)
        wait_until(lambda: not is_refused(client, b"new"), "a write")
        node.kill()
        node.start()
        cluster.wait_healthy()
        assert [pair.key for pair in Client(node.endpoint).range(b"a", range_end=b"z").kvs] == [b"kept", b"new"]


def test_connections(tmp_path):
    with Cluster(tmp_path / "cluster", 1, node_type=NodeWithFewDescriptors) as cluster, contextlib.ExitStack() as links:
        node = cluster.start().nodes[0]

        def connect(count):
            for _ in range(count):
                links.enter_context(sent(node.client_port, grpc_call("", b"", True, count=0)))

        connect(gauge(node, "limit", "connections") * 85 // 100)
        wait_for_finding(node, "client connections nearly fill")
        connect(200)
        wait_for_finding(node, "client connections fill")
        wait_until(node.ready, "a probe")
        assert gauge(node, "full", "connections")
        Client(node.endpoint).put(b"operator", b"")
        links.close()
        wait_until(lambda: not gauge(node, "nearly_full", "connections"), "the end of the finding")
