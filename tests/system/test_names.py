"""Members whose names resolve slowly, late or to old addresses."""

import pathlib
import subprocess

import pytest

from processes import Cluster
from test_members import etcdctl

FOR_EVERY_PROTOCOL = False


@pytest.fixture
def named(tmp_path):
    """Two members with the names n1.test and n2.test, which do not resolve yet."""
    library = tmp_path / "slow_names.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_name("slow_names.c")], check=True)
    with Cluster(tmp_path / "cluster", size=2, extra_flags=["--heartbeat-interval=50", "--election-timeout=500"],
                 environment={"LD_PRELOAD": str(library), "NAMES": str(tmp_path / "cluster"), "LOOK_UP_MS": "0"}) as cluster:
        for node in cluster.nodes:
            give_name(node)
        yield cluster


def give_name(node):
    node.peer_host = f"{node.name}.test"
    node.peer_listen = f"http://127.0.0.1:{node.peer_port}"


def publish(node, address="127.0.0.1"):
    (node.cluster.directory / node.peer_host).write_text(address)


def test_members_connect_and_join_although_each_look_up_is_slow(named):
    named.environment["LOOK_UP_MS"] = "2200"  # longer than an election timeout, and than the wait for an answer at a join
    for node in named.nodes:
        publish(node)
    named.start()
    new = named.add_node()
    give_name(new)  # which never resolves
    etcdctl(named, "member", "add", new.name, f"--peer-urls={new.peer_url}")
    named.start()


def test_a_member_gets_in_while_its_name_has_its_old_address(named):
    for node in named.nodes:
        publish(node)
    named.start()
    for node in named.nodes:  # one of them has the greater id
        node.kill()
        node.peer_listen = f"http://127.0.0.2:{node.peer_port}"
        named.start()
        publish(node, "127.0.0.2")
