"""docs/library/services.md: the examples of services, in nodes and in the simulator."""

import re
import socket
import subprocess
import urllib.error
import urllib.request

from processes import BINARY, Cluster, free_ports, wait_for

FOR_EVERY_PROTOCOL = False
COUNTER = BINARY.parent / "counter"
TICKETS = BINARY.parent / "tickets"


def ask(port, add=None):
    url = f"http://127.0.0.1:{port}/" + ("" if add is None else f"?add={add}")
    request = urllib.request.Request(url, method="GET" if add is None else "POST")
    with urllib.request.urlopen(request, timeout=20) as answer:
        return int(answer.read())


def test_the_counter_is_replicated_and_survives_a_restart(tmp_path):
    ports = free_ports(3)
    with Cluster(tmp_path, binary=COUNTER) as cluster:
        for node, port in zip(cluster.nodes, ports):
            node.extra_flags = [f"--counter-url=http://127.0.0.1:{port}"]
        cluster.start()
        assert [ask(port, add=5) for port in ports] == [5, 10, 15]
        assert [ask(port) for port in ports] == [15, 15, 15]
        cluster.nodes[0].kill()
        assert ask(ports[1], add=1) == 16
        cluster.nodes[0].start()
        cluster.wait_healthy()
        assert ask(ports[0]) == 16


def test_the_counter_has_a_flag_and_a_metric(tmp_path):
    port, = free_ports(1)
    with Cluster(tmp_path, size=1, binary=COUNTER,
                 extra_flags=[f"--counter-url=http://127.0.0.1:{port}", "--counter-limit=7"]) as cluster:
        cluster.start()
        assert ask(port, add=7) == 7
        try:
            raise AssertionError(f"answered {ask(port, add=8)}")
        except urllib.error.HTTPError as refused:
            assert refused.code == 400
        assert cluster.nodes[0].metric("counter_requests_total") == 1
        assert 'quorate_service_has_leader{service="counter"} 1' in cluster.nodes[0].get("/metrics")[1]
    for flag, error in [("--counter-limit=none", "--counter-limit=none: must be a whole number"),
                        ("--counter-url=8080", "--counter-url=8080: "),
                        ("--counter-limits=7", "did you mean --counter-limit?")]:
        run = subprocess.run([COUNTER, "serve", flag], capture_output=True, text=True, timeout=60)
        assert (run.returncode, error in run.stderr) == (2, True), run.stderr
    assert "--counter-limit " in subprocess.run([COUNTER, "serve", "--help"], capture_output=True, text=True).stdout


def quorate(node, *words):
    return subprocess.run([BINARY, *words, f"--endpoints={node.endpoint}"], capture_output=True, text=True, timeout=120)


def test_the_counter_runs_three_members_and_adds_a_fourth_without_etcd(tmp_path):
    symbols = subprocess.run(["nm", "--demangle", COUNTER], capture_output=True, text=True, check=True).stdout
    assert "quorate::node::Node::open" in symbols
    assert re.findall(r"quorate::(?:etcd|kv|auth|backup|zookeeper|znode)::\w+|KvService|etcdserverpb::", symbols) == []

    ports = free_ports(4)
    with Cluster(tmp_path, binary=COUNTER) as cluster:
        for node, port in zip(cluster.nodes, ports):
            node.extra_flags = [f"--counter-url=http://127.0.0.1:{port}"]
        cluster.start()
        assert ask(ports[0], add=5) == 5
        first, second = cluster.nodes[:2]
        fourth = cluster.add_node()
        fourth.extra_flags.append(f"--counter-url=http://127.0.0.1:{ports[3]}")

        def change(*words):  # refused until the links have been steady for some seconds
            wait_for(lambda: quorate(second, "member", *words).returncode == 0, 60, f"member {words}")
        change("add", fourth.name, fourth.peer_url)
        fourth.start()
        change("promote", fourth.name)
        cluster.wait_healthy()
        assert ask(ports[3], add=1) == 6
        status = quorate(fourth, "status")
        assert status.returncode == 0 and all(node.name in status.stdout for node in cluster.nodes), status
        refused = quorate(second, "member", "add", "n9", fourth.peer_url)
        assert "another member has this peer URL" in refused.stderr

        change("remove", first.name)
        wait_for(lambda: "this member was removed" in first.log(), 60, "the removed member leaves")
        second.kill()
        assert ask(ports[3], add=1) == 7, "the fourth has a vote in the counter's group"


def test_a_program_refuses_data_whose_members_another_group_keeps(tmp_path):
    for name, made_by, opened_by in [("a", BINARY, COUNTER), ("b", COUNTER, BINARY)]:
        flags = {BINARY: [], COUNTER: [f"--counter-url=http://127.0.0.1:{free_ports(1)[0]}"]}
        (tmp_path / name).mkdir()
        with Cluster(tmp_path / name, size=1, binary=made_by) as cluster:
            node = cluster.nodes[0]
            node.extra_flags = flags[made_by]
            cluster.start()
            node.kill()
            node.binary, node.extra_flags = opened_by, flags[opened_by]
            node.start()
            wait_for(lambda: "use the program that made these data" in node.log(), 60, "the refusal")


def test_the_members_refuse_a_program_of_the_other_kind(tmp_path):
    with Cluster(tmp_path, binary=COUNTER) as cluster:
        for node, port in zip(cluster.nodes[:2], free_ports(2)):
            node.extra_flags = [f"--counter-url=http://127.0.0.1:{port}"]
        cluster.nodes[2].binary = BINARY
        for node in cluster.nodes:
            node.start()
        wait_for(lambda: "has another --consensus or program" in quorate(cluster.nodes[0], "status").stdout, 60, "status says why")


def test_the_tickets_have_a_protocol_of_their_own(tmp_path):
    ports = free_ports(3)
    with Cluster(tmp_path, binary=TICKETS, consensus="raft") as cluster:
        for node, port in zip(cluster.nodes, ports):
            node.extra_flags = [f"--tickets-url=http://127.0.0.1:{port}"]
        cluster.start()
        tickets = []
        for port in ports:
            with socket.create_connection(("127.0.0.1", port), timeout=60) as client, client.makefile("rw") as lines:
                for _ in range(3):
                    lines.write("please\n")
                    lines.flush()
                    tickets.append(int(lines.readline()))
        assert tickets == list(range(1, 10))
        assert 'trace_point="multipaxos.' in cluster.nodes[0].get("/metrics")[1]


def test_the_counter_runs_in_the_simulator():
    run = subprocess.run([BINARY.parent / "counter-sim", "50"], capture_output=True, text=True, timeout=120)
    assert run.returncode == 0, run.stdout + run.stderr
