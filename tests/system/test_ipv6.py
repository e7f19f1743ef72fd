"""Every API and the commands, on a machine with only IPv6. Each test has its own network, so ports are fixed."""

import json
import socket
import ssl
import subprocess

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.security import make_acl

from certificates import Authority
from etcd_move import Command
from ipv6_host import ipv6_host  # noqa: F401
from processes import BINARY, wait_until
from real_etcd import ETCD, NO_ETCD, launch_etcd
from zookeeper_servers import SUPER_USER

FOR_EVERY_PROTOCOL = False


@pytest.fixture(autouse=True)
def start(ipv6_host, tmp_path, monkeypatch):
    """Starts a command of `quorate` in the background."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("no_proxy", "*")
    commands = []

    def started(line, *words):
        commands.append(Command(tmp_path / f"command{len(commands)}.log", [*line.split(), *words]))
        return commands[-1]

    yield started
    for command in commands:
        command.kill()
    subprocess.run([BINARY, "dev", "down"], capture_output=True, timeout=120)


def expect(text, line, *words, stdin=""):
    """Repeats the command until it prints `text` on its standard output."""
    program, *arguments = line.split()
    runs = []

    def prints():
        runs.append(subprocess.run([BINARY if program == "quorate" else program, *arguments, *words], input=stdin,
                                   capture_output=True, encoding="latin-1", timeout=120))
        return text in runs[-1].stdout and runs[-1].stdout

    try:
        return wait_until(prints, text)
    finally:
        print(runs[-1:])


def grpc_call(text, url, request=""):
    expect(text, "curl -sg --http2-prior-knowledge -H content-type:application/grpc --data-binary @-", url,
           stdin=f"\0\0\0\0{chr(len(request))}{request}")


def four_letter_word(word):
    with socket.create_connection(("::1", 2181), timeout=60) as link:
        link.sendall(word.encode())
        return link.makefile().read()


def test_the_dev_cluster_serves_its_apis_and_the_commands_find_it(start):
    assert "http://[::1]:2379" in start("dev up").finish()
    expect("OK", "etcdctl --endpoints [::1]:2379 put key value")
    expect("dmFsdWU=", "curl -sg http://[::1]:2379/v3/kv/range -d", json.dumps({"key": "a2V5"}))
    expect("etcd_server_has_leader 1", "curl -sg http://[::1]:2379/metrics")
    expect('"n3"', "curl -sg -H X-Quorate-Page:1 http://[::1]:2379/ui/data/cluster")
    assert "Zookeeper version" in four_letter_word("srvr")
    for port in (20160, 21160):
        grpc_call(f"http://[::1]:{port}", f"http://[::1]:{port}/pdpb.PD/GetMembers")
        expect(f'"[::1]:{port}"', f"curl -sg http://[::1]:{port}/pd/api/v1/stores")

    for line in ("status", "member list", "range list-nodes", "status --endpoints localhost:2379"):
        expect("n3", f"quorate {line}")
    expect("[::1]:2379", "quorate dev env")
    for line in ("top", "snapshot save saved.db", "backup create repository"):
        start(line).finish()
    assert "in brackets" in start("member list --endpoints ::1:2379").finish(1)
    expect("<title>", "curl -sg", start("ui serve").wait_for(r"http://\[::1\]:\d+/ui/")[0])


def test_a_register_with_default_addresses(start):
    start("serve --consensus paxos")
    expect("blue", "quorate paxos propose color blue")


def test_tls_verifies_the_address(start, tmp_path):
    authority = Authority(tmp_path / "tls")
    authority.issue("member", "member", hosts="IP:::1")
    for number, how in ((1, "--initial-cluster=n1=https://[::1]:2381"), (2, "--join=https://[::1]:2371")):
        start(f"serve --name=n{number} --listen-client-urls=https://[::]:237{number} --advertise-client-urls=https://[::1]:237{number} "
              f"--listen-peer-urls=https://0.0.0.0:238{number} --initial-advertise-peer-urls=https://[::1]:238{number}",
              how, *authority.flags("member"), *authority.flags("member", "peer-"))
    tls = "--cacert tls/ca.pem --cert tls/member.pem --key tls/member-key.pem"
    expect("OK", f"etcdctl --endpoints https://[::1]:2371 {tls} put key value")
    expect("value", f"etcdctl --endpoints https://[::1]:2372 {tls} get key --consistency=s")  # a learner
    expect("https://[::1]:2382", f"quorate member list --endpoints [::1]:2371 {tls}")
    assert "not valid for localhost" in start(f"member list --endpoints localhost:2371 {tls}").finish(1)


@pytest.mark.parametrize("hosts, trusted, is_valid", [("IP:::1", "ca", True), ("IP:::2", "ca", False), ("IP:::1", "other", False)])
def test_the_http_client_verifies_the_server(start, tmp_path, hosts, trusted, is_valid):
    Authority(tmp_path, "other")
    Authority(tmp_path).issue("server", "server", hosts=hosts)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("server.pem", "server-key.pem")
    with context.wrap_socket(socket.create_server(("::1", 2379), family=socket.AF_INET6), server_side=True) as server:
        server.settimeout(60)
        start(f"bench put --endpoints [::1]:2379 --cacert {trusted}.pem")
        try:
            request = server.accept()[0].recv(4096)
        except (ssl.SSLError, ConnectionError):
            request = b""
    assert request.startswith(b"GET /metrics") == is_valid


def test_an_ensemble_from_zoo_cfg(start, tmp_path, monkeypatch):
    monkeypatch.setenv("SERVER_JVMFLAGS", SUPER_USER)
    servers = "server.1=[::1]:2881:3881;2181\nserver.2=[::1]:2882:3882;[::1]:2182\n"
    for number in (1, 2):
        (tmp_path / f"{number}").mkdir()
        (tmp_path / f"{number}/myid").write_text(f"{number}\n")
        (tmp_path / f"{number}.cfg").write_text(f"dataDir={tmp_path}/{number}\nreconfigEnabled=true\n4lw.commands.whitelist=*\n"
                                                f"admin.serverAddress=[::1]\nadmin.serverPort=808{number}\n{servers}")
        start(f"serve --zookeeper-config={number}.cfg --election-timeout=5000")
    expect('"::1"', "curl -sg http://[::1]:8081/commands/leader")
    client = KazooClient("[::1]:2181", timeout=60)
    client.start(timeout=60)
    try:
        client.create("/own", b"data", acl=[make_acl("ip", "0:0:0:0:0:0:0:1", all=True)])
        client.create("/other", acl=[make_acl("ip", "fd00::/8", all=True)])
        assert client.get("/own")[0] == b"data"
        with pytest.raises(NoAuthError):
            client.get("/other")
        assert "/[::1]:" in four_letter_word("cons")
        wait_until(lambda: client.get("/zookeeper/config")[0].count(b":participant;") == 2, "both servers vote")
        client.add_auth("digest", "super:secret")
        line = "server.3=[::1]:2883:3883:observer;[::1]:2183"
        assert line in client.reconfig(joining=line, leaving=None, new_members=None)[0].decode()
    finally:
        client.stop()
        client.close()


@pytest.mark.skipif(ETCD is None, reason=NO_ETCD)
def test_the_switch_from_etcd(start):
    def member(peer_url):
        return f"--name=n1 --initial-cluster=n1={peer_url} --initial-advertise-peer-urls={peer_url} --listen-peer-urls={peer_url} " \
               "--listen-client-urls=http://[::1]:2379 --advertise-client-urls=http://[::1]:2379"

    etcd = launch_etcd(*member("http://[::1]:2380").split())
    try:
        expect("OK", "etcdctl --endpoints [::1]:2379 put key old")
        follower = start("migrate etcd start --from=[::1]:2379 --to=[::1]:2479 --peer-url=http://[::1]:2580 --follower-dir=follower "
                         "--compare-interval=1 --disk-reserve-bytes=1000000")
        follower.wait_for("the seed is complete")
        start("import etcd follower/seed --name=n1 --data-dir=standby --initial-cluster=n1=http://[::1]:2480").finish()
        start(f"serve --data-dir=standby --listen-standby-urls=http://[::1]:2479 {member('http://[::1]:2480')}")
        expect("OK", "etcdctl --endpoints [::1]:2379 put key new")
        follower.wait_for(": equal")
        cutover = start("migrate etcd cutover --follower-dir=follower --restart-wait=0 --accept=supervisor")
        cutover.wait_for("Stop all etcd members")
    finally:
        etcd.kill()
        etcd.wait()
    cutover.finish()
    expect("new", "etcdctl --endpoints [::1]:2379 get key")
