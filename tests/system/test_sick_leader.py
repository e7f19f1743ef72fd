"""A leader whose storage engine hangs, a preferred leader that flaps, and leases while elections repeat."""

import os
import struct
import subprocess
import time

import pytest

from etcd_client import Client
from power import PowerDomain
from processes import Cluster, free_ports, wait_until
from test_lasting_faults import QUICK, doctor, needs_root, succeeds
from zookeeper_wire import Link, acl, data, text

pytestmark = pytest.mark.fixed_timeout

FOR_EVERY_PROTOCOL = False


@needs_root
def test_a_leader_with_a_hung_engine_gives_way(tmp_path):
    disk = PowerDomain(tmp_path, "disk")
    try:
        with Cluster(tmp_path / "c", extra_flags=QUICK, data_dirs=[disk.mount_point / "n1", tmp_path / "n2", tmp_path / "n3"]) as cluster:
            sick, other, _ = cluster.nodes
            sick.extra_flags = ["--leader-priority=2", f"--wal-dir={tmp_path / 'wal'}"]
            cluster.start()
            wait_until(sick.is_leader, "the preferred member leads")
            client = Client(other.endpoint)
            subprocess.run(["fsfreeze", "--freeze", disk.mount_point], check=True)
            try:
                for _ in range(150):  # enough to stall the engine
                    wait_until(lambda: succeeds(lambda: client.put(b"k", os.urandom(200_000))), "a put")
                wait_until(lambda: "[-]storage failed" in sick.get("/readyz/storage")[1], "it is not ready")
                wait_until(lambda: "n1: the storage engine makes no progress" in doctor(cluster), "the doctor says so")
                wait_until(lambda: cluster.leader() is not sick, "another member leads")
            finally:
                subprocess.run(["fsfreeze", "--unfreeze", disk.mount_point], check=True)
            wait_until(sick.ready, "it recovers")
    finally:
        disk.remove()


def test_a_preferred_member_that_flaps_stops_getting_the_leadership(tmp_path):
    with Cluster(tmp_path / "c", extra_flags=["--election-timeout=300", "--heartbeat-interval=30"]) as cluster:
        preferred, *others = cluster.nodes
        preferred.extra_flags = ["--leader-priority=2"]
        cluster.start()
        wait_until(preferred.is_leader, "the preferred member leads")
        for _ in range(10):
            preferred.pause()
            wait_until(lambda: any(node.is_leader() for node in others), "another member leads")
            time.sleep(0.9)
            preferred.resume()
            time.sleep(2.5)  # enough for a first transfer
            if not preferred.is_leader():
                break
        else:
            raise AssertionError("it got the leadership back each time")
        wait_until(preferred.is_leader, "it leads once it is stable")


def test_restarts_of_each_leader_do_not_keep_a_dead_client_alive(tmp_path):
    with Cluster(tmp_path / "c", extra_flags=QUICK) as cluster:
        ports = free_ports(3)
        for node, port in zip(cluster.nodes, ports):
            node.extra_flags = [f"--zookeeper-listen=127.0.0.1:{port}"]
        first = cluster.start().nodes[0]
        wait_until(lambda: all(node.cluster_version() >= 4 for node in cluster.nodes), "the cluster version is raised")
        etcd, tree = Client(first.endpoint), Link(ports[0], 4000)
        assert tree.ask(1, text("/dead") + data(b"") + acl([(31, "world", "anyone")]) + struct.pack(">i", 1), "")[2] == 0
        etcd.put(b"dead", b"", lease=etcd.lease_grant(5).ID)
        etcd.put(b"long", b"", lease=etcd.lease_grant(3600).ID)

        def have_ended():
            cluster.kill_all()
            cluster.start()
            time.sleep(1.5)
            is_gone = Link(ports[0]).ask(3, text("/dead") + b"\0", "")[2] != 0
            return is_gone and Client(first.endpoint).range(b"dead").count == 0

        wait_until(have_ended, "the lease and the session end")
        assert Client(first.endpoint).range(b"long").count == 1
