"""Cut links, full disks and preferred leaders on real processes. lasting_faults.py measures more faults, beside etcd."""

import contextlib
import itertools
import os
import queue
import shutil
import struct
import subprocess
import time

import grpc
import pytest

from certificates import Authority
from etcd_client import Client, pb
from network import Network, Unavailable
from processes import BINARY, Cluster, free_ports, wait_until
from ranges import RangeCluster
from raw_client import decode
from small_disks import fill, small_disks
from test_tikv_port import call, context_of, field
from zookeeper_wire import Link, acl, data, text

pytestmark = pytest.mark.fixed_timeout

FOR_EVERY_PROTOCOL = False
QUICK = ["--election-timeout=500", "--heartbeat-interval=50"]
DISK_FULL = 15  # the field of errorpb.Error
REPLICA_READ = 12  # the field of kvrpcpb.Context
QUOTA_EXCEEDED = -125

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="mounting a small file system needs root")


def doctor(cluster):
    return subprocess.run([BINARY, "doctor", f"--endpoints={cluster.endpoints}"], capture_output=True, text=True, timeout=120).stdout


def succeeds(action):
    with contextlib.suppress(grpc.RpcError):
        return action() is not None
    return False


@pytest.fixture
def network():
    try:
        with Network(["n1", "n2", "n3"]) as made:
            yield made
    except Unavailable as error:
        pytest.skip(f"this machine cannot cut networks: {error}")


def test_a_cut_link_gets_a_detour_with_tls(tmp_path, network):
    """Each certificate names only its own member's address, so the ends have authenticated each other and not the relay."""
    authority = Authority(tmp_path / "tls")
    with Cluster(tmp_path / "c", extra_flags=QUICK, tls_flags=["--tls-min-version=TLS1.2"]) as cluster:
        network.attach(cluster)
        for node in cluster.nodes:
            authority.issue(node.name, node.name, f"IP:{node.peer_host}")
            node.extra_flags = [*authority.flags(node.name, "peer-"), "--auto-tls"]
        leader = cluster.start().wait_linked().leader()
        far, relay = (node for node in cluster.nodes if node is not leader)
        network.drop(leader.name, far.name)
        network.drop(far.name, leader.name)
        wait_until(lambda: f"reach each other only through {relay.name}" in doctor(cluster), "the doctor names the detour")
        for node, other in itertools.permutations(cluster.nodes, 2):
            value = os.urandom(1 << 20)
            wait_until(lambda node=node, value=value: succeeds(lambda: Client(node.endpoint).put(b"k", value)), f"a put at {node.name}")
            assert Client(other.endpoint).range(b"k").kvs[0].value == value
        network.heal()
        wait_until(lambda: "only through" not in doctor(cluster), "the link is direct again")
        cluster.wait_linked().wait_healthy()


def test_without_detours_ranges_are_judged_by_those_who_reach_their_voters(tmp_path, network):
    with RangeCluster(tmp_path / "c", extra_flags=[*QUICK, "--peer-detours=false"]) as cluster:
        network.attach(cluster)
        cluster.founders = Cluster.initial_cluster(cluster)
        cluster.start().split_evenly(6)
        wait_until(lambda: len({one["leader"] for one in cluster.ranges()}) == 3, "leaders on all nodes")
        network.drop("n1", "n3")
        network.drop("n3", "n1")
        wait_until(lambda: "has no connection to" in doctor(cluster), "the doctor names the link")
        wait_until(cluster.node("n2").is_leader, "the member that reaches both leads")
        cluster.wait_healthy()
        wait_until(lambda: "has no connection to" in (said := doctor(cluster)) and "no leader" not in said, "no false alarm")


def test_the_preferred_member_leads_unless_an_operator_chooses_another(tmp_path):
    with Cluster(tmp_path / "c", extra_flags=QUICK) as cluster:
        tie_breaker, other, preferred = cluster.nodes
        tie_breaker.extra_flags, preferred.extra_flags = ["--leader-priority=0"], ["--leader-priority=2"]
        cluster.start()
        wait_until(preferred.is_leader, "the preferred member leads")
        preferred.kill()
        wait_until(other.is_leader, "the member with priority 0 does not lead")
        cluster.start()
        wait_until(preferred.is_leader, "the preferred member leads again")
        assert "it has a higher leader priority" in other.log()
        Client(preferred.endpoint).move_leader(Client(other.endpoint).status().header.member_id)
        time.sleep(5)  # twice as long as the preferred member would need to take over
        assert other.log().count("it has a higher leader priority") == 1


def test_a_learner_serves_reads_with_the_flag(tmp_path):
    with Cluster(tmp_path / "c", size=1) as cluster:
        voter = Client(cluster.start().nodes[0].endpoint)
        node = cluster.add_node()
        node.extra_flags.append("--learner-serves-reads")
        voter.call("Cluster", "MemberAdd", pb.MemberAddRequest(peerURLs=[node.peer_url], isLearner=True), pb.MemberAddResponse)
        wait_until(node.start().ready, "the learner is ready")
        learner = Client(node.endpoint)
        requests = queue.Queue()
        requests.put(pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"k")))
        events = learner.watch(iter(requests.get, None))
        assert next(events).created
        for number in range(50):
            voter.put(b"k", b"%d" % number)
            assert learner.range(b"k").kvs[0].value == b"%d" % number
        assert next(events).events[0].kv.value == b"0"
        requests.put(None)
        events.cancel()
        with pytest.raises(grpc.RpcError, match="not supported for learner"):
            learner.put(b"k", b"refused")
        assert learner.status().isLearner


class RawKeys:
    """Sends RawKV requests for the keys of the first range to its leader."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.range = self.await_leader()

    def await_leader(self):
        """The first range, from a listing in which a running node leads it."""
        def led_range():
            first = self.cluster.ranges()[0]
            return first if first["leader"] in [node.name for node in self.cluster.running] else None
        return wait_until(led_range, "a leader of the first range")

    def send(self, name, fields):
        """The fields of the response. Its field 1 is a region error; only DiskFull is not retried."""
        def attempt():
            response = decode(call(self.cluster.node(self.range["leader"]), name, context_of(self.range) + fields))
            if not response[1] or decode(response[1][0])[DISK_FULL]:
                return [response]
            self.range = self.await_leader()
            return None
        return wait_until(attempt, name)[0]

    def put(self, key):
        """False if the disks are full."""
        return not self.send("RawPut", field(2, key) + field(3, os.urandom(200_000)))[1]

    def is_current_on(self, node):
        """True if a replica read succeeds. The node has then applied all acknowledged writes."""
        context = field(1, decode(context_of(self.range))[1][0] + field(REPLICA_READ, 1))
        response = decode(call(node, "RawGet", context + field(2, b"absent")))
        return not response[1] and not response[2]  # a region error, or another error

    def put_everywhere(self, key):
        """Like put(), but waits for all nodes. On a small disk, one that lags by a second needs a snapshot."""
        is_written = self.put(key)
        wait_until(lambda: all(map(self.is_current_on, self.cluster.nodes)), "all nodes have the key")
        return is_written


@needs_root
def test_full_disks_stop_only_writes(tmp_path):  # F-D9
    with small_disks(tmp_path, [150] * 3) as disks, \
            RangeCluster(tmp_path / "c", extra_flags=[*QUICK, "--range-max-bytes=1000000000"], data_dirs=disks) as cluster:
        ports = free_ports(3)
        for node, port in zip(cluster.nodes, ports):
            node.extra_flags = [f"--zookeeper-listen=127.0.0.1:{port}"]
        etcd, raw = Client(cluster.start().nodes[0].endpoint), RawKeys(cluster)
        tree = Link(ports[0], 40_000)
        lease = etcd.lease_grant(3600).ID
        processes = [node.process for node in cluster.nodes]

        def create(path):
            return tree.ask(1, text(path) + data(b"x") + acl([(31, "world", "anyone")]) + struct.pack(">i", 0), "")[2]

        def is_etcd_refused(key):
            try:
                etcd.put(key, os.urandom(200_000))
            except grpc.RpcError as error:
                assert "database space exceeded" in error.details()
                return True
            return False

        assert create("/first") == 0
        written = next(number for number in range(1000) if not raw.put_everywhere(b"r%04d" % number))
        assert written > 300, "60 MB fit"
        assert "the disk is full" in wait_until(lambda: "disk is full" in (said := doctor(cluster)) and said, "the doctor says so")
        wait_until(lambda: not is_etcd_refused(b"e"), "ranges have left some space for etcd's store")
        assert any(is_etcd_refused(b"e%04d" % number) for number in range(1000))

        def is_tree_refused(path):
            for disk in disks:  # another program takes all but 20 MB, also what a running compaction has freed since
                with open(disk.parent / "other", "ab") as other:
                    other.write(bytes(max(0, shutil.disk_usage(disk).free - (20 << 20))))
            return create(path) == QUOTA_EXCEEDED

        tree = Link(ports[0], 40_000)  # the first session sends no pings, and may have expired
        names = (f"/n{number}" for number in itertools.count())
        wait_until(lambda: is_tree_refused(next(names)), "the tree refuses a new node")
        assert tree.ask(2, text("/first") + struct.pack(">i", -1), "")[2] == 0
        assert etcd.range(b"e").count == 1 and etcd.lease_keep_alive(lease).TTL > 0
        assert len(raw.send("RawGet", field(2, b"r0000"))[3][0]) == 200_000
        assert not etcd.call("Maintenance", "Alarm", pb.AlarmRequest(), pb.AlarmResponse).alarms
        assert [node.process for node in cluster.nodes if node.alive] == processes, "no node has exited"
        cluster.nodes[2].kill()
        cluster.start()

        etcd.compact(etcd.delete(b"e", range_end=b"f").header.revision)
        assert not raw.send("RawDeleteRange", field(2, b"r") + field(3, b"s"))[1]
        wait_until(lambda: raw.put(b"again") and not is_etcd_refused(b"again"), "writes work again")
        wait_until(lambda: "disk is full" not in doctor(cluster), "all disks have space again")
        tree = Link(ports[0])
        assert create("/again") == 0


@needs_root
def test_one_full_member_stops_no_write(tmp_path):
    with small_disks(tmp_path, [40]) as (small,), \
            Cluster(tmp_path / "c", extra_flags=QUICK, data_dirs=[small, tmp_path / "n2", tmp_path / "n3"]) as cluster:
        full, other, _ = cluster.nodes
        full.extra_flags = ["--leader-priority=2"]
        client = Client(cluster.start().nodes[1].endpoint)
        wait_until(full.is_leader, "the small member leads")
        for number in range(300):
            wait_until(lambda number=number: succeeds(lambda: client.put(b"%d" % number, os.urandom(200_000))), "a put")
        assert full.alive and not full.is_leader() and shutil.disk_usage(small).free > 0
        subprocess.run(["mount", "-o", "remount,size=400m", small.parent], check=True)
        wait_until(lambda: succeeds(lambda: Client(full.endpoint).range(b"299")), "it catches up on a larger disk")
        assert other.alive


@needs_root
def test_a_snapshot_that_does_not_fit_leaves_the_space_to_other_groups(tmp_path):
    flags = [*QUICK, "--range-max-bytes=1000000000", "--snapshot-catchup-entries=10"]
    with small_disks(tmp_path, [400, 400, 150]) as disks, RangeCluster(tmp_path / "c", extra_flags=flags, data_dirs=disks) as cluster:
        raw, small = RawKeys(cluster.start()), cluster.nodes[2]
        assert raw.put_everywhere(b"first")
        small.kill()
        raw = RawKeys(cluster)
        assert all(raw.put(b"r%04d" % number) for number in range(350))
        filler = fill(disks[2], 50)
        small.start()

        def keeps_its_reserve():
            for _ in range(5):
                time.sleep(1)
                if shutil.disk_usage(disks[2]).free < 38 << 20:
                    return False
            return True

        wait_until(lambda: small.metric('quorate_trace_total{trace_point="group.snapshot_refused"}'), "the node drops the snapshot")
        wait_until(keeps_its_reserve, "the space stays free")
        etcd = Client(small.endpoint)
        values = (os.urandom(200_000) for _ in itertools.count())
        wait_until(lambda: all(succeeds(lambda: etcd.put(b"e", next(values))) for _ in range(15)), "its etcd takes 3 MB")
        assert not raw.is_current_on(small)

        filler.unlink()
        wait_until(lambda: raw.is_current_on(small), "the next snapshot fits")
