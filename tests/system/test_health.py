"""Health is that of every service on a node. src/node/health/evaluation_test.cc has all rules; these are a few on real members."""

import re
import shutil
import socket
import subprocess

from processes import BINARY, Cluster, free_ports, wait_until

FOR_EVERY_PROTOCOL = False
QUICK = ["--election-timeout=500", "--heartbeat-interval=50"]


def run(command, endpoints):
    """The exit code, and what it printed."""
    done = subprocess.run([BINARY, command, f"--endpoints={endpoints}"], capture_output=True, text=True, timeout=120)
    return done.returncode, done.stdout + done.stderr


def says(command, endpoints, text):
    """Waits until the command prints the text, and returns all that it printed."""
    return wait_until(lambda: text in (said := run(command, endpoints)[1]) and said, f"`{command}` says {text!r}")


def finds_no_fault(endpoints, scope):
    """A busy machine may have a slow disk, which is then the only finding."""
    def is_well():
        code, said = run("status", endpoints)
        problems = re.findall(r"^\d+\. .*", said, re.M)
        is_slow = problems and all(line.endswith("the disk is slow") for line in problems)
        return said if is_slow or (code == 0 and f"cluster is healthy: {scope}\n" in said) else None

    return wait_until(is_well, f"cluster is healthy: {scope}")


def test_a_tree_at_its_limit_and_without_its_majority(tmp_path):
    with Cluster(tmp_path / "c", extra_flags=QUICK) as cluster:
        first, *others = cluster.nodes
        ports = free_ports(3)
        flags = [[f"--zookeeper-listen=127.0.0.1:{port}", "--zookeeper-max-client-cnxns=2"] for port in ports]
        for node, own in zip(cluster.nodes, flags):
            node.extra_flags = own
        cluster.start()
        finds_no_fault(first.endpoint, "etcd and zookeeper on n1, n2 and n3")
        wait_until(lambda: "[+]zookeeper ok\n" in first.get("/readyz?verbose")[1], "the tree is ready")

        def is_refusal_reported():
            """The server closes connections that say nothing, so each attempt has its own."""
            clients = [socket.create_connection(("127.0.0.1", ports[0])) for _ in range(3)]
            said = run("doctor", first.endpoint)[1]
            for client in clients:
                client.close()
            return "[now] zookeeper on n1 refuses clients at 127.0.0.1: the limit of 2 connections from one address" in said

        wait_until(is_refusal_reported, "the doctor names the limit")

        for node in others:
            node.kill()
            node.extra_flags = []
            node.start()
        wait_until(lambda: first.get("/readyz/zookeeper")[0] == 503 and first.healthy(), "only the tree is down")
        # Until n3 has reported, the majority is lost too, but n3 counts as unreachable.
        said = says("doctor", first.endpoint, "start n2 and n3 with --zookeeper-listen")
        assert "[now] zookeeper has no majority and no leader: 1 of 3 members run it" in said
        code, said = run("status", others[0].endpoint)
        assert code == 1 and "zookeeper has no majority" in said
        assert first.get("/readyz")[0] == 503
        for path in ("/livez", "/health", "/readyz?exclude=zookeeper"):
            wait_until(lambda path=path: first.get(path)[0] == 200, f"{path} is as etcd's")
        wait_until(lambda: "zookeeper has no " in first.log(), "the log says so")
        wait_until(lambda: "zookeeper does not run on n2, although its data is present" in others[0].log(), "and why")


def test_members_that_the_others_refuse(tmp_path):
    with Cluster(tmp_path / "c", extra_flags=QUICK) as cluster:
        first, _, third = cluster.start().wait_linked().nodes
        third.kill()
        shutil.rmtree(third.data_dir)
        third.start()
        said = says("doctor", cluster.endpoints, "[now] member n3 has lost its data")
        assert "remove the member and add a new one" in said and "firewalls" not in said

        third.kill()
        shutil.rmtree(third.data_dir)
        cluster.token = "another"
        third.start()
        said = says("doctor", first.endpoint, "[now] member n3 belongs to another cluster: it has a different --initial-cluster-token")
        assert "if one more fails, nothing can be written" in said


def test_members_that_each_founded_a_cluster(tmp_path):
    with Cluster(tmp_path / "a", size=1) as one, Cluster(tmp_path / "b", size=1) as other:
        code, said = run("doctor", f"{one.start().endpoints},{other.start().endpoints}")
        assert code == 1 and said.startswith("1. [now]") and "write to different clusters" in said


def test_a_register(tmp_path):
    with Cluster(tmp_path / "c", consensus="paxos") as cluster:
        first, second, third = cluster.start().nodes
        finds_no_fault(cluster.endpoints, "register on n1, n2 and n3")
        assert "not checked: the disks and limits of n2 and n3" in finds_no_fault(first.endpoint, "register on n1")
        second.kill()
        third.kill()
        says("doctor", first.endpoint, "consequence: register has no majority: 1 of 3 members reachable, 2 needed")


def test_an_ensemble_from_zoo_cfg(tmp_path):
    """Each server has its own loopback address, like its own machine. etcd's API is on unix sockets."""
    ports = free_ports(9)
    lines = "".join(f"server.{i}=127.0.0.{i}:{ports[i - 1]}:{ports[i + 2]}\n" for i in (1, 2, 3))
    servers = []
    try:
        for i in (1, 2, 3):
            folder = tmp_path / str(i)
            folder.mkdir()
            (folder / "myid").write_text(f"{i}\n")
            (folder / "zoo.cfg").write_text(f"dataDir={folder}\nclientPort={ports[i + 5]}\nadmin.enableServer=false\n{lines}")
            servers.append(subprocess.Popen([BINARY, "serve", f"--zookeeper-config={folder}/zoo.cfg"],
                                            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        endpoint = f"unix:{tmp_path}/1/etcd.sock"
        finds_no_fault(endpoint, "etcd and zookeeper on server.1, server.2 and server.3")
        assert "client" not in run("doctor", endpoint)[1]
        (tmp_path / "3" / "etcd.sock").unlink()  # as on another machine
        finds_no_fault(endpoint, "etcd and zookeeper on server.1 and server.2")
        code, said = run("top", endpoint)
        assert code == 0 and said.startswith("this covers only the clients of server.1 and server.2; run `quorate top` on server.3"), said
    finally:
        for server in servers:
            server.kill()
            server.wait()
