"""A protocol without a log serves keys that are written once. Clients compete under kill -9, and each key is decided once,
with the same value everywhere."""

import concurrent.futures
import random
import re
import subprocess
import threading

import grpc
import pytest

from processes import BINARY, CALL_SECONDS, HANG_SECONDS, Cluster, wait_until
from register_client import Register

FOR_EVERY_PROTOCOL = False  # its protocol is fixed

KEYS = 10_000
CLIENTS = 3
IN_FLIGHT = 8  # of each client


@pytest.fixture
def registers(tmp_path):
    with Cluster(tmp_path / "cluster", consensus="paxos") as made:
        yield made.start()


def compete(cluster, number):
    """Proposes a value for every key, half of the time in an order of its own. Returns the answers."""
    register = Register(cluster.nodes)
    keys = [b"key %d" % i for i in range(KEYS)]
    with concurrent.futures.ThreadPoolExecutor(IN_FLIGHT) as pool:
        told = dict(zip(keys, pool.map(lambda key: register.propose(key, b"%s of client %d" % (key, number)), keys)))
    register.close()
    return told


def test_ten_thousand_keys_proposed_by_three_under_kill_9(registers):
    done = threading.Event()
    kills = 0

    def kill_one_after_the_other():
        nonlocal kills
        while not done.wait(0.3):
            node = random.choice(registers.nodes)
            node.kill()
            kills += 1
            done.wait(0.2)
            node.start()
            wait_until(node.ready, f"{node.name} ready; its log ends:\n{node.log()[-1500:]}")

    killer = threading.Thread(target=kill_one_after_the_other)
    killer.start()
    try:
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            told = list(pool.map(lambda number: compete(registers, number), range(CLIENTS)))
    finally:
        done.set()
        killer.join()
    registers.start()
    assert kills > 5, f"only {kills} kills: the test proved little"
    winners = set()
    for key, value in told[0].items():
        assert all(other[key] == value for other in told), f"{key}: {[other[key] for other in told]}"
        assert value.startswith(key + b" of client "), f"{key} is {value}, which nobody proposed"
        winners.add(value[-1:])
    assert len(winners) == CLIENTS, f"only {winners} ever won: nobody competed"
    for node in registers.nodes:
        register = Register([node])
        with concurrent.futures.ThreadPoolExecutor(IN_FLIGHT) as pool:
            for key, value in zip(told[0], pool.map(register.learn, told[0])):
                assert value == told[0][key], f"{key} on {node.name}: {value} instead of {told[0][key]}"
        register.close()


def quorate(*words):
    return subprocess.run([str(BINARY), *words], capture_output=True, text=True, timeout=HANG_SECONDS)


def test_the_command_proposes_and_reads(registers):
    endpoints = f"--endpoints={registers.endpoints}"
    assert quorate("paxos", "learn", "colour", endpoints).returncode == 1
    first = quorate("paxos", "propose", "colour", "red", endpoints)
    assert (first.returncode, first.stdout) == (0, "red\n"), first
    registers.nodes[0].kill()
    second = quorate("paxos", "propose", "colour", "blue", endpoints)
    assert (second.returncode, second.stdout) == (3, "red\n"), second
    assert "already decided" in second.stderr
    assert quorate("paxos", "learn", "colour", endpoints).stdout == "red\n"
    assert quorate("paxos", "propose", "colour").returncode == 2
    assert "must have 1 to 4,096 bytes" in quorate("paxos", "propose", "k" * 4097, "red", endpoints).stderr


def test_status_and_the_list_of_protocols_name_basic_paxos(registers):
    assert re.search(r"^register +paxos +available", quorate("status", f"--endpoints={registers.endpoints}").stdout, re.M)
    assert "paxos" in quorate("protocol", "list").stdout.split()


def test_decided_keys_survive_when_all_nodes_are_killed(registers):
    endpoints = f"--endpoints={registers.endpoints}"
    assert quorate("paxos", "propose", "colour", "red", endpoints).returncode == 0
    registers.kill_all()
    registers.start()
    for node in registers.nodes:
        assert quorate("paxos", "learn", "colour", f"--endpoints={node.endpoint}").stdout == "red\n"


def test_without_a_majority_nothing_is_decided(registers):
    for node in registers.nodes[1:]:
        node.kill()
    asked = quorate("paxos", "propose", "colour", "red", f"--endpoints={registers.endpoints}")
    assert asked.returncode == 1 and "the outcome is unknown" in asked.stderr and "no majority" in asked.stderr, asked
    unsent = quorate("paxos", "propose", "colour", "blue", f"--endpoints={registers.nodes[1].endpoint}")
    assert unsent.returncode == 1 and "connection refused" in unsent.stderr and "unknown" not in unsent.stderr, unsent
    registers.start()
    learnt = quorate("paxos", "learn", "colour", f"--endpoints={registers.endpoints}")
    assert learnt.returncode in (0, 1), "it may have been chosen since, and nothing else"
    assert learnt.stdout in ("", "red\n")


def test_etcds_api_is_refused_with_what_to_use_instead(registers):
    channel = grpc.insecure_channel(registers.nodes[0].endpoint, options=[("grpc.enable_http_proxy", 0)])
    for method in ("KV/Put", "KV/Range", "Lease/LeaseGrant", "Cluster/MemberAdd"):
        with pytest.raises(grpc.RpcError) as refused:
            channel.unary_unary(f"/etcdserverpb.{method}")(b"", timeout=CALL_SECONDS)
        assert refused.value.code() == grpc.StatusCode.UNIMPLEMENTED
        assert "quorate paxos propose" in refused.value.details()
    channel.close()


def test_another_protocol_is_refused(registers):
    node = registers.nodes[0]
    node.stop()
    node.extra_flags = ["--consensus=raft"]
    node.start()
    wait_until(lambda: not node.alive, "the node refuses")
    assert "belongs to a cluster that runs paxos" in node.log()
