"""Scripts replace, rename and remove servers that start from a zoo.cfg, as fast as the servers' signs allow."""

import contextlib
import shutil
import signal
import socket
import struct
import subprocess

import pytest
from kazoo.exceptions import ConnectionLoss, NewConfigNoQuorumError

from processes import BINARY, free_ports, wait_until
from zookeeper_servers import Ensemble, Server, ask, client

FOR_EVERY_PROTOCOL = False


#: All waits of a server for the others are multiples of the election timeout.
QUICK = ["--election-timeout=500", "--heartbeat-interval=50"]


def three_servers(tmp_path, start):
    ensemble = Ensemble(tmp_path, 3, "4lw.commands.whitelist=*\n")
    ensemble.list(3)
    for server in ensemble.servers:
        server.flags = QUICK
    start(*ensemble.servers)
    with client(*ensemble.servers) as link:
        link.create("/kept", b"x")
    return ensemble


def edit(server, old, new):
    file = server.folder / "zoo.cfg"
    assert old in file.read_text()
    file.write_text(file.read_text().replace(old, new))


def config_of(server):
    with client(server, timeout=30) as link:
        return link.retry(link.get, "/zookeeper/config")[0].decode()


def wipe(server):
    server.end()
    shutil.rmtree(server.folder / "data" / "quorate")


def test_disks_are_replaced_in_turn(tmp_path, start):
    """The next disk goes as soon as the new server shows a sign of life that scripts wait for."""
    ensemble = three_servers(tmp_path, start)
    for server, (word, sign) in zip(ensemble.servers, [("srvr", "Mode: "), ("ruok", "imok"), ("isro", "rw")]):
        wipe(server)
        server.start()
        wait_until(lambda: sign in ask(server.port, word), f"{word} says {sign}")
    ensemble.assert_one_cluster(3)


@pytest.mark.parametrize("own_host", ["0.0.0.0", "127.0.0.1"])
def test_the_own_line_differs_from_that_of_the_others(tmp_path, start, own_host):
    """The first server is alone at first, as in a StatefulSet. Later it loses its disk."""
    ensemble = Ensemble(tmp_path, 3, "4lw.commands.whitelist=*\n")
    ensemble.lines = [line.replace("127.0.0.1", "localhost") for line in ensemble.lines]
    ensemble.list(3)
    for number, server in enumerate(ensemble.servers, 1):
        edit(server, f"server.{number}=localhost", f"server.{number}={own_host}")
        server.flags = QUICK
    first, *others = ensemble.servers
    first.start()
    try:
        wait_until(lambda: ask(first.port, "ruok") == "imok", "the first server runs alone")
        start(*others)
        first.wait()
        with client(first) as link:
            link.create("/kept", b"x")
        ensemble.assert_one_cluster(3)
        wipe(first)
        start(first)
        ensemble.assert_one_cluster(3)
        wait_until(lambda: all(line.rpartition(":")[0] in config_of(first) for line in ensemble.lines), "the list has the others' names")
    finally:
        first.end()


def test_a_host_with_another_name_takes_the_place_of_a_dead_one(tmp_path, start):
    """The new server waits, and says why, until the others have its line."""
    ensemble = three_servers(tmp_path, start)
    *others, third = ensemble.servers
    wait_until(lambda: "ready to serve" in third.log(), "the members know the third one's name")
    wipe(third)
    edit(third, "server.3=127.0.0.1", "server.3=127.0.0.3")
    third.start()
    wait_until(lambda: "correct the line of server.3" in third.log(), "the new server names the line")
    for server in others:
        edit(server, "server.3=127.0.0.1", "server.3=127.0.0.3")
    third.wait()
    ensemble.assert_one_cluster(3)
    wait_until(lambda: "server.3=127.0.0.3" in config_of(third), "the list of servers has the new host")


def test_all_hosts_get_other_names(tmp_path, start):
    ensemble = three_servers(tmp_path, start)
    for server in ensemble.servers:
        wait_until(lambda: "ready to serve" in server.log(), "the members know each other's names")
    for server in ensemble.servers:
        server.end(signal.SIGTERM)
        edit(server, "=127.0.0.1:", "=127.0.0.2:")
    start(*ensemble.servers)
    ensemble.assert_one_cluster(3)
    wait_until(lambda: config_of(ensemble.servers[0]).count("=127.0.0.2:") == 3, "the list of servers has the new hosts")


def test_all_hosts_get_other_names_after_a_crash_of_a_young_ensemble(tmp_path, start):
    """The members' names are only in the logs, and these are not executed without a leader."""
    ensemble = three_servers(tmp_path, start)
    for server in ensemble.servers:
        server.end()
        edit(server, "=127.0.0.1:", "=127.0.0.2:")
    start(*ensemble.servers)
    ensemble.assert_one_cluster(3)


@pytest.mark.parametrize("copies, settings", [(1, ""), (3, ""), (3, "reconfigEnabled=true\n")], ids=["one", "all", "all with reconfig"])
def test_copies_with_a_file_of_their_own_are_a_separate_system(tmp_path, start, copies, settings):
    """The first original is down meanwhile, so the others would accept its copy."""
    ensemble = three_servers(tmp_path / "production", start)
    ensemble.assert_one_cluster(3)
    test = Ensemble(tmp_path / "test", copies, settings)
    test.list(copies if copies > 1 else 0)
    for original, copy in zip(ensemble.servers, test.servers):
        original.process.send_signal(signal.SIGSTOP)
        subprocess.run(["cp", "-a", original.folder / "data" / "quorate", copy.folder / "data"], check=True)
        original.process.send_signal(signal.SIGCONT)
        copy.flags = [*QUICK, "--force-new-cluster"] if copies == 1 else QUICK
    first = ensemble.servers[0]
    first.end()
    start(*test.servers)
    with client(*test.servers, timeout=30) as link:
        assert link.retry(link.get, "/kept")[0] == b"x"
        link.retry(link.ensure_path, "/test")
    if copies == 1:
        assert "Mode: standalone" in ask(test.servers[0].port, "srvr")
    else:
        wanted = [line.rpartition(":")[0] for line in test.lines]
        wait_until(lambda: all(line in config_of(test.servers[0]) for line in wanted), "clients of the copies learn their addresses")
    start(first)
    for server in ensemble.servers:
        with client(server, timeout=30) as link:
            link.retry(link.sync, "/")
            assert not link.retry(link.exists, "/test")
        assert "peer rejected" not in server.log()


def test_two_servers_exchange_their_addresses(tmp_path, start):
    ensemble = three_servers(tmp_path, start)
    second, third = (line.strip().partition("=")[2] for line in ensemble.lines[1:])
    for server in ensemble.servers:
        wait_until(lambda: "ready to serve" in server.log(), "the members know each other's names")
    for server in ensemble.servers:
        server.end(signal.SIGTERM)
        edit(server, f"server.2={second}\nserver.3={third}", f"server.2={third}\nserver.3={second}")
        server.flags = [*QUICK, "--initial-cluster-state=existing"]
    start(*ensemble.servers)
    wanted = [f"server.2={third.rpartition(':')[0]}", f"server.3={second.rpartition(':')[0]}"]
    wait_until(lambda: all(line in config_of(ensemble.servers[0]) for line in wanted), "the list of servers has both addresses")


def test_a_server_does_not_serve_beside_a_second_cluster_of_its_zoo_cfg(tmp_path, start):
    ensemble = Ensemble(tmp_path, 3)
    first, *new = ensemble.servers
    for server in ensemble.servers:
        server.flags = QUICK
    start(first)
    with client(first) as link:
        link.create("/kept", b"x")
    first.end(signal.SIGTERM)
    ensemble.list(3)
    start(*new)
    first.start()
    assert first.process.wait(60) != 0
    assert "they are a second cluster" in first.log() and first.log().count("ready to serve client requests") == 1

    for server in new:  # it also waits for servers that are unreachable at its start
        server.process.send_signal(signal.SIGSTOP)
    first.start()
    wait_until(lambda: "waiting for the other servers of zoo.cfg" in first.log(), "it waits")
    for server in new:
        server.process.send_signal(signal.SIGCONT)
    assert first.process.wait(60) != 0 and first.log().count("ready to serve client requests") == 1

    for server in new:  # as the error says
        server.end()
        shutil.rmtree(server.folder / "data" / "quorate")
    start(first, *new)
    ensemble.assert_one_cluster(3)


def test_an_operator_for_kubernetes_grows_an_ensemble(tmp_path, start):
    """Each server begins as an observer. Its probe sees that in the dynamic file, removes it, and adds it with a vote."""
    ports = free_ports(9)

    def line(number, role):
        return f"server.{number}=127.0.0.1:{ports[3 * number - 2]}:{ports[3 * number - 1]}:{role};{ports[3 * number - 3]}"

    def server(number, lines):
        dynamic = tmp_path / f"{number}.dynamic"
        dynamic.write_text(lines)
        made = Server(tmp_path / str(number), ports[3 * number - 3],
                      f"reconfigEnabled=true\nstandaloneEnabled=false\nskipACL=yes\ndynamicConfigFile={dynamic}\n", number)
        made.flags = QUICK
        start(made)
        return made, dynamic

    first, first_file = server(1, line(1, "participant"))
    with client(first, timeout=30) as link:
        def reconfig(joining=None, leaving=None):
            def attempt():
                with contextlib.suppress(NewConfigNoQuorumError, ConnectionLoss):
                    return link.reconfig(joining=joining, leaving=leaving, new_members=None)[0].decode()
            return wait_until(attempt, f"the servers accept {joining or leaving}")

        link.create("/kept", b"x")
        for number in (2, 3):
            new, file = server(number, reconfig(joining=line(number, "observer")))
            reconfig(leaving=str(number))
            wait_until(lambda: "waits until it is added again" in new.log(), "the server waits")
            reconfig(joining=line(number, "participant"))
            wait_until(lambda: file.read_text().count(":participant") == number, f"the file of server {number} has all votes")
            assert new.process.poll() is None
            with client(new, timeout=30) as other:
                assert other.retry(other.get, "/kept")[0] == b"x"
        wait_until(lambda: first_file.read_text().count(":participant") == 3, "the first file has all servers")


def test_a_tree_without_a_majority_begins_again_from_one_server(tmp_path, start):
    """As docs/operating/disaster-recovery.md#quorum-loss says."""
    ensemble = three_servers(tmp_path, start)
    ensemble.assert_one_cluster(3)
    survivor, *lost = ensemble.servers
    for server in lost:
        wipe(server)
    survivor.end(signal.SIGTERM)
    survivor.start("--force-new-cluster")
    survivor.wait()
    survivor.end(signal.SIGTERM)
    start(survivor, *lost)
    ensemble.assert_one_cluster(3)


def test_a_removed_server_does_not_come_back_by_itself(tmp_path, start):
    ensemble = three_servers(tmp_path, start)
    first, _, third = ensemble.servers
    first.end()
    endpoint = f"127.0.0.1:{free_ports(1)[0]}"
    first.flags = [*QUICK, f"--listen-client-urls=http://{endpoint}", f"--advertise-client-urls=http://{endpoint}"]
    start(first)
    wait_until(lambda: "ready to serve" in third.log(), "the members know the third one's name")
    remove = [BINARY, "member", f"--endpoints={endpoint}", "remove", "server.3"]
    wait_until(lambda: subprocess.run(remove, capture_output=True, timeout=60).returncode == 0, "the third server is removed")
    assert third.process.wait(timeout=60) == 0
    third.start()
    wait_until(lambda: "waits until it is added again" in third.log(), "it says what it waits for")
    # The leader compares that list with the members a few times a second.
    wait_until(lambda: "server.3" not in config_of(first), "the list of servers has lost the third one")
    third.end(signal.SIGTERM)
    shutil.rmtree(third.folder / "data" / "quorate")
    start(third)
    ensemble.assert_one_cluster(3)


def test_a_client_that_has_seen_a_later_zxid_is_logged_and_gets_no_session(tmp_path, start):
    (server,) = Ensemble(tmp_path, 1, "4lw.commands.whitelist=*\n").servers
    start(server)
    for _ in range(20):
        with socket.create_connection(("127.0.0.1", server.port), timeout=60) as link:
            link.sendall(struct.pack(">iiqiqi16x", 44, 0, 1 << 60, 40_000, 0, 16))
            assert link.recv(1) == b""
    assert "zk_global_sessions\t0\n" in ask(server.port, "mntr")
    wait_until(lambda: "has seen a later zxid" in server.log(), "a warning")
