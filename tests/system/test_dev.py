"""`quorate dev`: a local cluster of three nodes, in the background and in the foreground."""

import json
import os
import re
import signal
import socket
import subprocess
import urllib.error
import urllib.request

import grpc
import pytest

from etcd_client import Client
from processes import BINARY, CALL_SECONDS, HANG_SECONDS, wait_until

FOR_EVERY_PROTOCOL = False


def dev(directory, *words, stdin="", timeout=60):
    return subprocess.run([BINARY, "dev", *words, "--data-dir", str(directory)], capture_output=True, text=True,
                          input=stdin, timeout=timeout)


@pytest.fixture
def directory(tmp_path):
    yield tmp_path / "dev"
    dev(tmp_path / "dev", "down")


def rows(output):
    """{name: (pid, role, client endpoint)} of a printed table."""
    found = re.findall(r"^(n\d) +(\d+|-) +(\S+) +http://(\S+) +http://\S+ +\S+$", output, re.M)
    return {name: (0 if pid == "-" else int(pid), role, endpoint) for name, pid, role, endpoint in found}


def status(directory):
    return rows(dev(directory, "status").stdout)


def answer_to_srvr(address):
    """The four-letter word that ZooKeeper's port always answers."""
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), timeout=CALL_SECONDS) as link:
        link.sendall(b"srvr")
        return link.makefile().read()


def leader_of(directory):
    return wait_until(lambda: next((name for name, row in status(directory).items() if row[1] == "leader"), None),
                      "a leader")


def test_up_tells_how_long_it_took(directory):
    for _ in range(2):
        result = dev(directory, "up")
        assert result.returncode == 0, result.stderr
        assert re.search(r"ready after \d+ ms", result.stdout)
        report = subprocess.run([BINARY, "status", f"--endpoints={rows(result.stdout)['n1'][2]}"], capture_output=True, text=True)
        assert "not ready" not in report.stdout and "transactions" in report.stdout, report.stdout
        assert dev(directory, "reset", "--yes").returncode == 0
        assert not directory.exists()


def test_up_down_and_up_again_keeps_the_data(directory):
    result = dev(directory, "up")
    assert result.returncode == 0, result.stderr
    nodes = rows(result.stdout)
    assert sorted(nodes) == ["n1", "n2", "n3"]
    assert sorted(row[1] for row in nodes.values()) == ["follower", "follower", "leader"]
    for line in ("etcdctl put greeting hello", "etcdctl get greeting", " break leader", "dev --data-dir ", "/ui\n"):
        assert line in result.stdout
    for address in re.search(r"zkCli.sh -server (\S+) create /greeting hello", result.stdout)[1].split(","):
        wait_until(lambda: "Mode: " in answer_to_srvr(address), f"ZooKeeper's API on {address}")
    Client(nodes["n1"][2]).put(b"greeting", b"hello")
    killed = next(name for name, row in nodes.items() if row[1] == "leader")
    assert f"{nodes[killed][2]}/ui" not in result.stdout, "the page outlives the suggested kill"
    os.kill(int(nodes["n3"][0]), signal.SIGSTOP)
    try:
        assert status(directory)["n3"][1] == "frozen"
    finally:
        os.kill(int(nodes["n3"][0]), signal.SIGCONT)
    down = dev(directory, "down")
    assert down.returncode == 0 and "stopped 3 of 3" in down.stdout
    assert {row[1] for row in status(directory).values()} == {"down"}
    again = rows(dev(directory, "up").stdout)
    assert {name: row[2] for name, row in again.items()} == {name: row[2] for name, row in nodes.items()}
    assert Client(again["n3"][2]).range(b"greeting").kvs[0].value == b"hello"


def test_the_printed_python_samples_run(directory):
    samples = re.findall(r"^  (python3 -c .*)$", dev(directory, "up").stdout, re.M)
    outputs = [subprocess.check_output(sample, shell=True, text=True, timeout=60) for sample in samples]
    assert [output.splitlines()[-1] for output in outputs] == ["b'v'", "committed"]  # the client logs its connections first


def test_the_page_play_runs_beside_the_nodes(directory):
    def address():
        output = dev(directory, "up").stdout
        found = re.search(r"Lessons and playground: +(http://127.0.0.1:\d+/)\n", output)
        assert found, output
        return found[1]

    page = address()
    assert b"<html" in urllib.request.urlopen(page, timeout=60).read()
    assert address() == page  # it runs already
    assert dev(directory, "down").returncode == 0
    with pytest.raises(urllib.error.URLError):
        urllib.request.urlopen(page, timeout=60)
    assert address() == page
    assert dev(directory, "reset", "--yes").returncode == 0
    assert not directory.exists()


def succeeds(call):
    try:
        return call()
    except grpc.RpcError:
        return None


def test_each_fault_shows_what_it_promises_and_heal_ends_it(directory):
    nodes = rows(dev(directory, "up").stdout)

    def write(name, value):
        wait_until(lambda: succeeds(lambda: Client(nodes[name][2]).put(b"k", value)), f"a write through {name}")

    def read(name, **fields):
        return wait_until(lambda: succeeds(lambda: Client(nodes[name][2]).range(b"k", **fields)), "a read").kvs[0].value

    def break_it(*words):
        """Returns the broken node, and another one."""
        done = dev(directory, "break", *words)
        assert done.returncode == 0 and "What to expect:" in done.stdout and " heal\n" in done.stdout, done
        return done.stdout[:2], next(name for name in nodes if name != done.stdout[:2])

    def heal(value):
        done = dev(directory, "heal")
        assert done.returncode == 0 and "active fault" not in done.stdout, done
        assert {read(name) for name in nodes} == {value}

    killed, other = break_it("leader")
    assert status(directory)[killed][1] == "down"
    assert f"{killed} is down" in dev(directory, "break", "disk", killed).stderr
    write(other, b"1")
    heal(b"1")

    cut, other = break_it("link")
    assert f"active fault: link on {cut}" in dev(directory, "status").stdout
    write(other, b"2")
    assert not succeeds(lambda: Client(nodes[cut][2]).range(b"k", timeout=1))
    assert read(cut, serializable=True) == b"1"
    assert "No majority is left" in dev(directory, "break", "link", other).stdout
    heal(b"2")

    slow, other = break_it("disk")

    def findings():
        write(other, b"3")
        return subprocess.run([BINARY, "doctor", "--endpoints", nodes[other][2]], capture_output=True, text=True).stdout
    wait_until(lambda: f"{slow}: the disk is slow" in findings(), "the doctor names the disk")
    heal(b"3")

    break_it("link", "n2", "n3")
    assert dev(directory, "stop", "n2").returncode == dev(directory, "start", "n2").returncode == 0
    assert [node["link_is_cut"] for node in json.loads(dev(directory, "status", "-w", "json").stdout)] == [False, False, True]
    assert dev(directory, "reset", "--yes").returncode == 0 and not directory.exists()


def test_a_cluster_keeps_the_ports_that_were_chosen(directory):
    up = dev(directory, "up", "--port", "9300")  # below those of free_ports()
    assert up.returncode == 0, up.stderr
    assert "ETCDCTL_API" not in up.stdout + dev(directory, "env").stdout, "newer versions of etcdctl warn of it"
    assert "ports cannot be changed, and n1 uses 9300" in dev(directory, "up", "--port", "9400").stderr
    grown = rows(dev(directory, "up", "--nodes", "4").stdout)
    assert [row[2] for row in grown.values()] == [f"127.0.0.1:{port}" for port in (9300, 9310, 9320, 9330)]
    wait_until(lambda: "Mode: " in answer_to_srvr("127.0.0.1:9312"), "ZooKeeper's API of n2")

    def listed():
        return re.findall(r"^n\d", subprocess.run([BINARY, "status", "--endpoints=127.0.0.1:9300"], capture_output=True, text=True).stdout, re.M)
    wait_until(lambda: listed() == ["n1", "n2", "n3", "n4"], "the status lists the members by name")


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    """The folder of a running cluster with --port 9500, and the output of its start."""
    path = tmp_path_factory.mktemp("running") / "dev"
    up = dev(path, "up", "--port", "9500")
    assert up.returncode == 0, up.stderr
    yield path, up.stdout
    dev(path, "down")


def test_the_lessons_use_a_chosen_port_too(running):
    assert re.search(r"http://127.0.0.1:(\d+)/\n", running[1])[1] == "9505"


@pytest.mark.parametrize("flag", ["--consensus=zab", "--phase-1-quorum=3"])
def test_a_running_cluster_refuses_other_settings(running, flag):
    refused = dev(running[0], "up", flag)
    assert refused.returncode == 1
    assert f"{flag}: the cluster was created with --consensus=raft and majority quorums; delete it" in refused.stderr
    assert dev(running[0], "up", "--consensus=raft").returncode == 0


def test_the_advice_for_a_port_in_use_works(running, directory):
    refused = dev(directory, "up", "--port", "9500")
    assert refused.returncode == 1 and "or choose other ports with --port\n" in refused.stderr
    assert dev(directory, "up", "--port", "9600").returncode == 0


def test_logs_are_merged_by_time(running):
    result = dev(running[0], "logs")
    assert result.returncode == 0, result.stderr
    names, lines = zip(*(line.split(" ", 1) for line in result.stdout.splitlines()))
    times = [json.loads(line)["ts"] for line in lines]
    assert set(names) == {"n1", "n2", "n3"} and times == sorted(times)
    assert {line[:3] for line in dev(running[0], "logs", "n2").stdout.splitlines()} == {"n2 "}
    assert "no node is named `n9`" in dev(running[0], "logs", "n9").stderr


def test_logs_follow_whole_lines(directory, tmp_path):
    directory.mkdir()
    (directory / "cluster").write_text("quorate-dev 1\nn1 1 2\nn2 3 4\nn3 5 6\n")
    (directory / "n1.log").write_text("first\nsec")
    output = tmp_path / "output"
    with open(output, "w") as out, subprocess.Popen([BINARY, "dev", "logs", "-f", "--data-dir", directory], stdout=out) as follower:
        try:
            wait_until(lambda: output.read_text() or follower.poll() is not None, "the first line")
            assert output.read_text() == "n1 first\n"
            with open(directory / "n1.log", "a") as log:
                log.write("ond\n")
            wait_until(lambda: output.read_text() == "n1 first\nn1 second\n", "the second line")
        finally:
            follower.kill()


def test_doctor_takes_the_folder_of_the_cluster(directory):
    assert dev(directory, "up").returncode == 0
    doctor = [BINARY, "doctor", "--data-dir", directory]
    said = subprocess.run(doctor, capture_output=True, text=True).stdout
    assert "effective election timeout: n1 " in said, said
    assert dev(directory, "down").returncode == 0
    said = subprocess.run(doctor, capture_output=True, text=True).stdout
    assert f"no problems found in the data in '{directory}/n1', '{directory}/n2', '{directory}/n3'" in said


@pytest.mark.parametrize("endpoint, words", [
    ("127.0.0.1:9501", "127.0.0.1:9501 is a peer port"),
    ("127.0.0.1:9502", "127.0.0.1:9502 is a port for ZooKeeper clients"),
    ("127.0.0.1:9503", "127.0.0.1:9503 is a port for TiKV clients"),
    ("127.0.0.1:9504", "127.0.0.1:9504 is a port for TiKV clients"),
    ("https://127.0.0.1:9500", "127.0.0.1:9500: the port does not use TLS"),
])
def test_a_wrong_port_is_recognized(running, endpoint, words):
    for command, code in (("status", 1), ("doctor", 2)):
        result = subprocess.run([BINARY, command, "--endpoints", endpoint], capture_output=True, text=True, timeout=60)
        assert result.returncode == code and words in result.stderr


def test_the_format_table_of_etcdctl_is_accepted(running):
    result = subprocess.run([BINARY, "status", "--endpoints=127.0.0.1:9500", "-w", "table"], capture_output=True, text=True)
    assert result.stdout.startswith("NAME "), result.stderr


def test_the_root_leads_to_the_web_ui(running):
    with pytest.raises(urllib.error.HTTPError) as refused:
        urllib.request.urlopen("http://127.0.0.1:9500/", timeout=60)
    assert refused.value.code == 404, "as from etcd"
    assert b"/ui/" in refused.value.read()
    browser = urllib.request.Request("http://127.0.0.1:9500/", headers={"Accept": "text/html,*/*;q=0.8"})
    assert urllib.request.urlopen(browser, timeout=60).url == "http://127.0.0.1:9500/ui/"


def test_a_killed_node_stays_down_until_asked(directory):
    assert dev(directory, "up").returncode == 0
    name = leader_of(directory)
    pid, _, endpoint = status(directory)[name]
    os.kill(pid, signal.SIGKILL)
    wait_until(lambda: status(directory)[name][1] == "down", "the killed node is down")
    assert leader_of(directory) != name
    other = next(row[2] for other, row in status(directory).items() if other != name)
    Client(other).put(b"x", b"while it was down")
    started = dev(directory, "start", name)
    assert started.returncode == 0 and f"{name} started, pid " in started.stdout
    wait_until(lambda: status(directory)[name][1] == "follower", "the node follows again")
    assert Client(endpoint).range(b"x").kvs[0].value == b"while it was down"
    assert f"{name} stopped" in dev(directory, "stop", name).stdout
    assert f"{name} was not running" in dev(directory, "stop", name).stdout
    assert "no node is named `n9`; available nodes: n1, n2, n3" in dev(directory, "start", "n9").stderr


def test_reset_asks(directory):
    assert dev(directory, "up").returncode == 0
    refused = dev(directory, "reset", stdin="no\n")
    assert refused.returncode == 1 and "nothing was deleted" in refused.stdout
    assert leader_of(directory)
    assert dev(directory, "reset", stdin="yes\n").returncode == 0
    assert not directory.exists()


def test_commands_that_only_read_create_no_files(directory):
    for words in (["status"], ["stop", "n1"], ["start", "n1"], ["env"], ["logs"]):
        result = dev(directory, *words)
        assert result.returncode == 1
        assert f"there is no cluster in {directory}. Start one with `quorate dev up`" in result.stderr
    for words in (["down"], ["reset", "--yes"]):
        result = dev(directory, *words)
        assert result.returncode == 0
        assert f"there is no cluster in {directory}: nothing to do" in result.stdout
    assert not directory.exists()


def test_refuses_a_folder_with_other_files(directory):
    directory.mkdir()
    (directory / "notes.txt").write_text("mine")
    for words in (["up"], []):
        result = dev(directory, *words)
        assert result.returncode == 1
        assert f"'{directory}' contains files that `quorate dev` did not create: notes.txt." in result.stderr
    assert "nothing to do" in dev(directory, "reset", "--yes").stdout
    assert [path.name for path in directory.iterdir()] == ["notes.txt"]


def test_reset_deletes_only_what_dev_made(directory):
    assert dev(directory, "up").returncode == 0
    mine = [directory / "notes.txt", directory / "backups" / "monday", directory / "n1" / "copy", directory / "n4"]
    for path in mine:
        path.parent.mkdir(exist_ok=True)
        path.write_text("mine")
    result = dev(directory, "reset", "--yes")
    assert result.returncode == 0, result.stderr
    for path in (directory / "notes.txt", directory / "backups", directory / "n1" / "copy", directory / "n4"):
        assert f"  {path}\n" in result.stdout
    assert sorted(path for path in directory.rglob("*") if path.is_file()) == sorted(mine)


def evaluated(directory, environment=None):
    """The endpoints of etcdctl after eval "$(quorate dev env)", the exit code, and the message for the user."""
    script = 'text=$("$@"); code=$?; eval "$text"; printf "%s %s" "$code" "$ETCDCTL_ENDPOINTS"'
    result = subprocess.run(["sh", "-c", script, "sh", str(BINARY), "dev", "env", "--data-dir", str(directory)],
                            capture_output=True, text=True, timeout=HANG_SECONDS,
                            env={**os.environ, "ETCDCTL_ENDPOINTS": "production:2379", **(environment or {})})
    code, endpoints = result.stdout.split(" ")
    return int(code), endpoints, result.stderr


def test_the_environment_reaches_this_cluster_or_nothing(directory):
    nothing = "no-node-of-quorate-dev-runs.invalid:2379"
    code, endpoints, words = evaluated(directory)
    assert (code, endpoints) == (1, nothing) and "there is no cluster in" in words
    nodes = rows(dev(directory, "up").stdout)
    assert evaluated(directory) == (0, ",".join(nodes[name][2] for name in sorted(nodes)), "")
    assert dev(directory, "stop", "n1", "n2").returncode == 0
    assert evaluated(directory) == (0, nodes["n3"][2], "")
    assert dev(directory, "down").returncode == 0
    code, endpoints, words = evaluated(directory)
    assert (code, endpoints) == (1, nothing)
    assert "no node of the cluster in" in words and " up\n" in words


def test_a_failed_first_start_blocks_nothing(directory):
    refused = dev(directory, "up", "--phase-1-quorum", "9")
    assert refused.returncode == 1
    assert "--phase-1-quorum=9" in refused.stderr and f"{directory}/n1.log" in refused.stderr
    assert sorted(path.name for path in directory.iterdir() if not path.name.endswith(".log")) == ["cluster"]
    assert "there is no cluster" in dev(directory, "status").stderr
    assert dev(directory, "up").returncode == 0
    assert dev(directory, "reset", "--yes").returncode == 0
    assert not directory.exists()


def test_start_reports_a_node_that_ends_at_once(directory):
    nodes = rows(dev(directory, "up").stdout)
    assert dev(directory, "stop", "n2").returncode == 0
    host, port = nodes["n2"][2].split(":")
    with socket.socket() as taken:
        taken.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        taken.bind((host, int(port)))
        taken.listen()
        result = dev(directory, "start", "n2")
        assert result.returncode == 1
        assert f"cannot start n2: its port {port} is in use by " in result.stderr and f"(pid {os.getpid()})" in result.stderr
    identity = directory / "n2" / "identity"
    identity.write_text("quorate-data 99\n")
    result = dev(directory, "start", "n2")
    assert result.returncode == 1
    assert "n2 exited during startup: " in result.stderr and "format version 99" in result.stderr
    assert status(directory)["n2"][1] == "down"


def test_background_nodes_keep_no_descriptors_of_the_caller(directory):
    reader, writer = os.pipe()
    try:
        result = subprocess.run([BINARY, "dev", "up", "--data-dir", str(directory)], capture_output=True, text=True,
                                timeout=60, pass_fds=[writer], env={**os.environ, "ETCD_CONFIG_FILE": "/absent"})
    finally:
        os.close(writer)
    assert result.returncode == 0, result.stderr
    os.set_blocking(reader, False)
    assert os.read(reader, 1) == b"", "nobody has the other end"
    os.close(reader)


def test_two_commands_at_once_take_turns(directory):
    command = [BINARY, "dev", "up", "--data-dir", str(directory)]
    both = [subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) for _ in range(2)]
    outputs = [process.communicate(timeout=60) for process in both]
    assert [process.returncode for process in both] == [0, 0], outputs
    assert rows(outputs[0][0]).keys() == rows(outputs[1][0]).keys()
    assert {name: row[0] for name, row in rows(outputs[0][0]).items()} == {
        name: row[0] for name, row in rows(outputs[1][0]).items()}


def test_other_ports_if_the_usual_ones_are_taken(directory):
    taken = socket.socket()
    taken.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    try:
        taken.bind(("127.0.0.1", 2379))
        taken.listen()
    except OSError:
        pass  # somebody else's: all the same to this test
    with taken:
        result = dev(directory, "up")
        assert result.returncode == 0, result.stderr
        assert "ports 2379/2380 are in use: n1 uses " in result.stdout
        assert rows(result.stdout)["n1"][2] != "127.0.0.1:2379"


def test_foreground_announces_and_ends_all(directory, tmp_path):
    output = tmp_path / "output"
    with open(output, "w") as out:
        process = subprocess.Popen([BINARY, "dev", "--data-dir", str(directory)], stdout=out, stderr=out,
                                   stdin=subprocess.DEVNULL)
    try:
        wait_until(lambda: "Ctrl-C to stop all three" in output.read_text() or process.poll() is not None,
                   "three nodes run")
        assert process.poll() is None, output.read_text()
        name = leader_of(directory)
        os.kill(status(directory)[name][0], signal.SIGKILL)
        wait_until(lambda: f"{name} is down and will not restart automatically; start it with: " in output.read_text(),
                   "the loss is told")
        wait_until(lambda: re.search(r"n\d is now the leader \(pid \d+\)", output.read_text()), "the new leader is told")
        assert dev(directory, "start", name).returncode == 0
        wait_until(lambda: f"{name}: " in output.read_text(), "the return is told")
        process.send_signal(signal.SIGINT)
        assert process.wait(timeout=HANG_SECONDS) == 0
    finally:
        process.kill()
        process.wait()
    assert {row[1] for row in status(directory).values()} == {"down"}


def test_the_replicas_of_each_range_are_spread_over_the_hosts(directory):
    def ask(*words):
        command = [BINARY, "range", *words, "--key-space=raw", "-w", "json", f"--endpoints={status(directory)['n1'][2]}"]
        return json.loads(subprocess.run(command, check=True, capture_output=True, text=True).stdout or "null")

    def is_spread():
        voters = [one["voters"] for one in ask("list")]
        return "n4" in sum(voters, []) and all(len({hosts[name] for name in one}) == 3 for one in voters)

    assert "needs at least as many --nodes" in dev(directory, "up", "--hosts", "4").stderr
    assert "has no ranges" in dev(directory, "up", "--hosts", "3", "--consensus", "paxos").stderr
    assert dev(directory, "up", "--hosts", "3").returncode == 0
    assert "created with --hosts 3" in dev(directory, "up", "--hosts", "2").stderr
    assert dev(directory, "up", "--nodes", "4").returncode == 0
    subprocess.run([BINARY, "range", "split", "--count=8", "--key-space=raw", f"--endpoints={status(directory)['n1'][2]}"], check=True)
    hosts = {"n1": "h1", "n2": "h2", "n3": "h3", "n4": "h1"}
    wait_until(lambda: {node["name"]: node["host"] for node in ask("list-nodes")} == hosts, "the labels")
    wait_until(is_spread, "n4 takes replicas only from n1")
    assert status(directory)["n4"][1] == "learner"
    assert dev(directory, "stop", "n3").returncode == 0
    assert "No majority" not in dev(directory, "break", "link", "n4").stdout


def test_a_cluster_with_only_etcds_api_grows_by_learners(directory, running):
    assert "created with all APIs" in dev(running[0], "up", "--etcd-only").stderr
    assert dev(directory, "up", "--etcd-only").returncode == 0
    assert rows(dev(directory, "up", "--nodes", "4").stdout)["n4"][1] == "learner"
    nodes = json.loads(dev(directory, "status", "-w", "json").stdout)
    assert {node[port] for node in nodes for port in ("zookeeper_port", "tikv_raw_port", "tikv_txn_port")} == {0}


def test_the_nodes_of_basic_paxos_are_acceptors(directory):
    assert {role for _, role, _ in rows(dev(directory, "up", "--consensus", "paxos").stdout).values()} == {"acceptor"}
    assert "cannot grow" in dev(directory, "up", "--nodes", "4").stderr


def test_a_larger_cluster_serves_ranges_and_grows(directory):
    def ranges(*words):
        endpoint = status(directory)["n1"][2]
        return subprocess.run([BINARY, "range", *words, f"--endpoints={endpoint}"], check=True, capture_output=True, text=True).stdout

    result = dev(directory, "up", "--nodes", "4")
    assert sorted(rows(result.stdout)) == ["n1", "n2", "n3", "n4"], result.stderr
    ranges("split", "--count", "10", "--key-space", "raw")
    assert re.search(r"RawClient.connect\(\['(\S+)'\]\)", result.stdout)[1] in ranges("list-nodes")
    result = dev(directory, "up", "--nodes", "5")
    assert result.returncode == 0, result.stderr
    wait_until(lambda: re.search(r"^n5 +up +- +- +[1-9]", ranges("list-nodes"), re.M), "the new node gets replicas")
    assert "cannot shrink" in dev(directory, "up", "--nodes", "3").stderr
    assert dev(directory, "reset", "--yes").returncode == 0
    assert not directory.exists()


def test_up_and_heal_leave_out_removed_nodes(directory):
    nodes = rows(dev(directory, "up", "--nodes=5", "--etcd-only").stdout)
    dev(directory, "stop", "n2")  # it learns of its removal only at its next start
    for name in ("n2", "n1"):
        remove = [BINARY, "member", "remove", name, f"--endpoints={nodes['n5'][2]}"]
        wait_until(lambda words=remove: subprocess.run(words, capture_output=True).returncode == 0, f"{name} is removed")
    wait_until(lambda: status(directory)["n1"][1] == "removed", "n1 has exited")
    for words in (["stop", "n3"], ["heal"], ["down"], ["heal"], ["down"], ["up"], ["up", "--nodes=6"]):
        result = dev(directory, *words)
        assert result.returncode == 0, f"{words}: {result.stderr}"
    assert [name for name, row in rows(result.stdout).items() if row[1] == "removed"] == ["n1", "n2"]
    assert nodes["n1"][2] not in result.stdout.partition("Try:")[2]
    assert "permanently removed" in dev(directory, "start", "n1").stderr
    Client(nodes["n3"][2]).put(b"key", b"value")
