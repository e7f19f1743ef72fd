"""docs/library/services.md: the examples of services, in nodes and in the simulator."""

import socket
import subprocess
import urllib.error
import urllib.request

from processes import BINARY, Cluster, free_ports, wait_for
from test_members import etcdctl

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
    for flag, error in [("--counter-limit=none", "--counter-limit=none: must be a positive number"),
                        ("--counter-url=8080", "--counter-url=8080: "),
                        ("--counter-limits=7", "did you mean --counter-limit?")]:
        run = subprocess.run([COUNTER, "serve", flag], capture_output=True, text=True, timeout=60)
        assert (run.returncode, error in run.stderr) == (2, True), run.stderr
    assert "--counter-limit " in subprocess.run([COUNTER, "serve", "--help"], capture_output=True, text=True).stdout


def test_the_counter_is_also_on_members_that_are_added_later(tmp_path):
    ports = free_ports(2)
    with Cluster(tmp_path, size=1, binary=COUNTER) as cluster:
        cluster.nodes[0].extra_flags = [f"--counter-url=http://127.0.0.1:{ports[0]}"]
        cluster.start()
        assert ask(ports[0], add=5) == 5
        node = cluster.add_node()
        node.extra_flags.append(f"--counter-url=http://127.0.0.1:{ports[1]}")
        cluster.nodes.remove(node)  # nobody asks it before it is there
        etcdctl(cluster, "member", "add", node.name, f"--peer-urls={node.peer_url}")
        cluster.nodes.append(node)
        node.start()

        def asked():
            try:
                return ask(ports[1])
            except OSError:  # not there yet, or 503
                return None
        assert wait_for(asked, 60, f"the new member counts; its log ends:\n{node.log()[-1500:]}") == 5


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
    run = subprocess.run([COUNTER, "sim", "50"], capture_output=True, text=True, timeout=120)
    assert run.returncode == 0, run.stdout + run.stderr
