"""The long tests of `./dev check follow-etcd`. They print what they measure, and assert nothing about time."""

import concurrent.futures
import contextlib
import os
import pathlib
import subprocess
import sys
import time
import types

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))

from kube import programs  # noqa: E402
from control_plane import Api, ControlPlane, Store  # noqa: E402
from etcd_move import Move, SteadyLoad  # noqa: E402
from kubeadm import Kubeadm  # noqa: E402
from processes import BINARY, ROOT, wait_for  # noqa: E402
from real_etcd import etcd_program  # noqa: E402
from verdict import judge  # noqa: E402
from workload import Workload  # noqa: E402

FOR_EVERY_PROTOCOL = False


@contextlib.contextmanager
def puts(move, seconds):
    """Puts 2,000 keys a second with etcd's Go client. After the block, waits until that ends, and prints what it measured."""
    with subprocess.Popen([ROOT / "build" / "peers" / "load", f"-endpoints={move.endpoints}", "-connections=3", "-clients=200",
                           "-keys=10000", "-rate=2000", f"-total={2000 * seconds}", f"-cert={move.authority.path('root')}",
                           f"-key={move.authority.path('root-key')}"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                          text=True) as load:
        yield
        print(load.stdout.read(), end="")


def test_2000_writes_a_second_while_both_leaders_and_the_follower_are_killed(tmp_path):
    with Move(tmp_path, is_secure=True, flags=["--snapshot-catchup-entries=50000"]) as move:
        move.add_users()

        def measure(title):
            leader = move.etcd_leader()
            before = leader.cpu_seconds()
            print(f"\n{title}: ", end="")
            with puts(move, 15):
                pass
            print(f"etcd's leader used {leader.cpu_seconds() - before:.1f} s of CPU")

        with SteadyLoad(move, rate=50) as load:  # with leases and compactions
            measure("etcd alone")
            move.follow("--compare-interval=5")
            move.start_standby()
            measure("followed")
            with puts(move, 45):
                move.etcd_leader().kill()
                load.wait_for_more(100)
                move.start_etcd()
                move.wait_until_equal()
                move.standby.leader().kill()
                load.wait_for_more(100)
                move.standby.start()
                move.wait_until_equal()
                move.follower.kill()
                load.wait_for_more(100)
                move.follow("--compare-interval=5")
                move.wait_until_equal()
            move.wait_until_equal()
        print(sum(node.log().count("sending buffer is full") for node in move.etcd.nodes), "dropped messages in etcd's logs")


def test_a_follower_that_was_away_too_long_removes_itself(tmp_path):
    with Move(tmp_path, size=1, flags=["--snapshot-count=100", "--snapshot-catchup-entries=100"]) as move:
        move.follow().wait_for("the seed is complete")
        move.follower.kill()
        with SteadyLoad(move, rate=1000) as load:
            load.wait_for_more(1000)
        assert "etcd has discarded entries" in move.follow().finish(1)
        move.assert_etcd_is_untouched()


def test_the_history_over_the_switch(tmp_path):
    with Move(tmp_path) as move:
        addresses = [types.SimpleNamespace(name=node.name, number=node.number, endpoint=node.endpoint, alive=True)
                     for node in move.etcd.nodes]
        load = Workload(types.SimpleNamespace(nodes=addresses, binary=BINARY), pause=0.005).start()
        try:
            move.follow()
            move.start_standby()
            move.wait_until_equal()
            for step in (move.switch, lambda: None):
                goal = load.acknowledged_puts() + 1000
                wait_for(lambda goal=goal: load.acknowledged_puts() > goal, 120, "1,000 more puts")
                step()
            assert judge(load, tmp_path / "history") == ""
        finally:
            load.abandon()


@pytest.mark.parametrize("megabytes", [50, 2000])
def test_the_pause(tmp_path, megabytes):
    with Move(tmp_path, is_secure=True, flags=[f"--quota-backend-bytes={8 << 30}"]) as move:
        client, value = move.client(move.etcd_leader()), os.urandom(250_000)
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda number: client.put(b"large/%d" % number, value, timeout=60), range(4 * megabytes)))
        move.follow("--compare-interval=600")
        move.start_standby()
        move.follower.wait_for(": equal", 600)
        with SteadyLoad(move, rate=200, compacts=False) as load:
            load.wait_for_more(200)
            load.longest_pause = 0
            move.switch()
            load.wait_for_more(200 * 2 * load.RENEWED_TTL)
            print(f"\n{megabytes} MB: writes paused for {load.longest_pause:.2f} s")
            assert move.client(move.standby.nodes[0]).range(b"renewed").kvs, "a renewed lease has ended"


def test_the_api_server_of_kubernetes_goes_on(tmp_path):
    version, folder = programs.kubernetes(from_source=False)
    kubeadm = Kubeadm(folder, version, tmp_path / "kubernetes")
    kubeadm.phase("certs", "etcd-healthcheck-client")
    store = Store(tmp_path / "etcd", [etcd_program()], kubeadm.certificates)
    with Move(tmp_path, etcd=store) as move:
        pki = kubeadm.certificates / "etcd"
        move.client_flags = [f"--cacert={pki}/ca.crt", f"--cert={pki}/healthcheck-client.crt", f"--key={pki}/healthcheck-client.key"]
        move.peer_flags = store.tls("peer", "peer-")[:3]
        kubeadm.set_up(move.endpoints.split(","))
        with ControlPlane(tmp_path, folder, kubeadm) as control_plane:
            api, path = Api(control_plane), "/api/v1/namespaces/default/configmaps"

            def create(name):
                wait_for(lambda: api.call("POST", path, {"metadata": {"name": name}})[0] in (201, 409), 60, f"{name} is created")

            move.follow()
            move.start_standby()
            watch = Api(control_plane).open("GET", f"{path}?watch=1", timeout=120)
            create("before")
            move.follower.wait_for(": equal")
            command = move.begin_switch()
            began = time.monotonic()
            store.kill_all()
            command.finish()
            create("after")
            print(f"\nthe API server wrote again {time.monotonic() - began:.2f} s after etcd was killed")
            assert {"before", "after"} <= {item["metadata"]["name"] for item in api.get(path)["items"]}
            assert any(b'"name":"after"' in line for line in iter(watch.readline, b"")), "the watch has ended"
            assert control_plane.check() and control_plane.manager_restarts == 0
