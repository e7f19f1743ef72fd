"""`etcd grpc-proxy` and `etcd gateway`: Quorate refuses them, and those of etcd work in front of it."""

import subprocess

import pytest

from processes import BINARY, HANG_SECONDS, Cluster, free_ports, wait_until
from real_etcd import ETCD, NO_ETCD, launch_etcd

FOR_EVERY_PROTOCOL = False

pytestmark = pytest.mark.parametrize("command", ["grpc-proxy", "gateway"])


def test_the_refusal_names_the_way(tmp_path, command):
    (tmp_path / "etcd").symlink_to(BINARY)
    result = subprocess.run([tmp_path / "etcd", command, "start"], capture_output=True, text=True, timeout=HANG_SECONDS)
    assert result.returncode == 1 and f"does not implement `{command}`. etcd's version works in front of Quorate" in result.stderr


@pytest.mark.skipif(ETCD is None, reason=NO_ETCD)
def test_etcds_own_works_in_front_of_quorate(tmp_path, command):
    with Cluster(tmp_path / "cluster", size=1) as cluster:
        node = cluster.start().nodes[0]
        endpoint = f"127.0.0.1:{free_ports(1)[0]}"
        etcdctl = ["etcdctl", f"--endpoints={endpoint}"]

        def run(*words):
            return subprocess.run([*etcdctl, *words], capture_output=True, text=True, timeout=HANG_SECONDS).stdout

        started = [launch_etcd(command, "start", f"--endpoints={node.endpoint}", f"--listen-addr={endpoint}",
                               cwd=tmp_path, stderr=subprocess.DEVNULL)]
        try:
            wait_until(lambda: run("put", "k", "v") == "OK\n", "a write through it")
            assert run("get", "k") == "k\nv\n"
            started.append(subprocess.Popen(["timeout", "60", *etcdctl, "watch", "k", "--rev=1"], stdout=subprocess.PIPE, text=True))
            assert started[-1].stdout.readline() == "PUT\n"
        finally:
            for process in started:
                process.terminate()
                process.wait()
