"""Members that start from the zoo.cfg of ZooKeeper servers, with kazoo as client."""

import base64
import contextlib
import hashlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import ssl
import struct
import subprocess
import tempfile
import time
import types
import urllib.error
import urllib.request

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import BadVersionError, ConnectionLoss, NewConfigNoQuorumError, NoAuthError
from kazoo.security import ACL, Id, make_digest_acl

import kerberos_realm
from certificates import Authority
from processes import BINARY, CALL_SECONDS, Cluster, free_ports, output_when_well, wait_for, wait_until
from real_zookeeper import SHORT_LIVED
from zookeeper_servers import Ensemble, Server, ask, client
from zookeeper_tree import Tree
from zookeeper_wire import OPEN_ACL, Link, acl, data, text

pytestmark = pytest.mark.fixed_timeout

FOR_EVERY_PROTOCOL = False


def read_after_a_pause(writer, writers_server, servers):
    """A follower stands still while others write, and is asked as soon as it goes on. Returns the old values that it answers."""
    follower = next(server for server in servers if server is not writers_server and "Mode: follower" in ask(server.port, "srvr"))
    writer.create("/count", b"")
    old = []
    with client(follower) as reader:
        for i in range(20):
            follower.process.send_signal(signal.SIGSTOP)
            writer.set("/count", b"%d" % i)
            answer = reader.get_async("/count")
            follower.process.send_signal(signal.SIGCONT)
            if answer.get(timeout=60)[0] != b"%d" % i:
                old.append(i)
    return old


def test_three_files_make_a_cluster(tmp_path, start):
    ports = free_ports(9)
    lines = "".join(f"server.{i + 1}=127.0.0.1:{ports[3 * i + 1]}:{ports[3 * i + 2]}\n" for i in range(3))
    settings = f"initLimit=10\nsyncLimit=5\n4lw.commands.whitelist=*\nmaxClientCnxns=3\nmaxSessionTimeout=9000\nquorate.reads=linearizable\n{lines}"
    servers = [Server(tmp_path / str(i), ports[3 * i], settings, i + 1) for i in range(3)]
    start(*servers)
    first, second, third = servers
    with client(first, timeout=30) as one, client(second, auth_data=[("digest", "super:secret")]) as root:
        assert ",to=9000," in ask(first.port, "cons")
        one.create("/shared", b"x", acl=[make_digest_acl("someone", "else", all=True)])
        with pytest.raises(NoAuthError):
            one.get("/shared")
        assert root.get("/shared")[0] == b"x"
        assert read_after_a_pause(one, first, servers) == []
    wait_until(lambda: sorted(ask(server.port, "srvr").partition("Mode: ")[2].partition("\n")[0] for server in servers) ==
               ["follower", "follower", "leader"], "one leader and two followers")
    settings = ask(third.port, "conf")
    assert "\nserverId=3\ninitLimit=10\nsyncLimit=5\nelectionAlg=3\n" in settings
    assert all(f"\n{line}:participant\n" in settings for line in lines.split()), settings
    assert first.log().count("ignoring ZooKeeper settings that have no effect") == 1 and "initLimit, syncLimit" in first.log()

    with contextlib.ExitStack() as links:
        for _ in range(3):
            links.enter_context(socket.create_connection(("127.0.0.1", third.port)))
        with socket.create_connection(("127.0.0.1", third.port), timeout=60) as too_many:
            assert too_many.recv(1) == b""


def test_an_observer_serves_clients_and_has_no_vote(tmp_path, start):
    """Four servers, one of them an observer. It and the leader fail: the other two are a majority of the three votes."""
    ports = free_ports(12)
    lines = "".join(f"server.{i + 1}=127.0.0.1:{ports[3 * i + 1]}:{ports[3 * i + 2]}{':observer' if i == 3 else ''}\n" for i in range(4))
    servers = [Server(tmp_path / str(i), ports[3 * i], "4lw.commands.whitelist=*\n" + ("peerType=observer\n" if i == 3 else "") + lines,
                      i + 1) for i in range(4)]
    start(*servers)
    observer = servers.pop()

    def has_mode(server, mode):
        return f"Mode: {mode}\n" in ask(server.port, "srvr")
    wait_until(lambda: has_mode(observer, "observer"), "the observer has a leader")
    assert "\nzk_server_state\tobserver\n" in ask(observer.port, "mntr") and "\npeerType=1\n" in ask(observer.port, "conf")
    seen = []
    with client(observer, timeout=30) as one, client(*servers, timeout=30) as other:
        wait_until(lambda: f":{ports[10]}:{ports[11]}:observer\n".encode() in one.get("/zookeeper/config")[0], "the list has the observer")
        session = one.client_id
        one.create("/here", b"", ephemeral=True)
        other.create("/there", b"1")
        one.sync("/there")
        assert one.get("/there", watch=seen.append)[0] == b"1"
        other.set("/there", b"2")
        wait_until(lambda: seen, "the observer's client hears of the change")

        wait_until(lambda: [server.end() for server in servers if has_mode(server, "leader")], "the leader is killed")
        one.retry(one.set, "/there", b"3")
        wait_until(lambda: has_mode(observer, "observer"), "the observer has a leader")
        one.set_hosts(",".join(f"127.0.0.1:{server.port}" for server in servers))
        observer.end()
        other.retry(other.set, "/there", b"4")
        assert one.retry(one.get, "/here")[1].ephemeralOwner == session[0] and one.client_id == session
        observer.start()
        wait_until(lambda: has_mode(observer, "observer"), "the observer is back")


def test_a_server_alone_keeps_its_tree_and_never_ignores_that_of_zookeeper(tmp_path, start):
    server = Server(tmp_path / "alone", free_ports(1)[0], "")
    start(server)
    assert "Mode: standalone" in ask(server.port, "srvr")
    with client(server) as link:
        link.create("/kept", b"here")
    server.end()
    server.start()
    server.wait()
    with client(server) as link:
        assert link.get("/kept")[0] == b"here"

    other = Server(tmp_path / "other", free_ports(1)[0], "")
    (other.folder / "data" / "version-2").mkdir()
    (other.folder / "data" / "version-2" / "snapshot.0").write_bytes(b"ZKSN")
    other.start()
    assert other.process.wait(timeout=60) == 1
    assert "has the data of a ZooKeeper server" in other.log()
    assert sorted(path.name for path in (other.folder / "data").iterdir()) == ["version-2"]


@pytest.mark.parametrize("number", [1, 2])
def test_a_single_line_never_keeps_a_server_from_starting(tmp_path, start, number):
    server = Server(tmp_path / "alone", free_ports(1)[0], "maxClientCnxns=-1\nserver.1=nowhere.invalid:2888:3888\n", number)
    start(server)
    with client(server) as link:
        link.create("/a")
    assert "Mode: standalone" in ask(server.port, "srvr")


def test_an_audit_log_has_every_write(tmp_path, start):
    server = Server(tmp_path / "audited", free_ports(1)[0], "audit.enable=true\n")
    start(server)
    with client(server, auth_data=[("digest", "bob:secret")]) as link:
        link.create("/kept", b"")
        made = link.create("/e-", b"", ephemeral=True, sequence=True)
        for _ in range(3):
            link.set("/kept", b"same")
        with pytest.raises(BadVersionError):
            link.delete("/kept", version=1)
        session = hex(link.client_id[0])
    wait_until(lambda: "OnSessionCloseOrExpire" in server.log(), "the audit log's thread has written the last record")
    lines = [json.loads(line) for line in server.log().splitlines() if '"msg":"audit"' in line]
    who = {"session": session, "user": "127.0.0.1,bob", "ip": "127.0.0.1"}
    written = [{name: value for name, value in line.items() if name not in ("level", "ts", "caller", "msg", "zxid")} for line in lines]
    assert written == [
        {**who, "operation": "create", "znode": "/kept", "znode_type": "persistent", "result": "success"},
        {**who, "operation": "create", "znode": made, "znode_type": "ephemeral_sequential", "result": "success"},
        *3 * [{**who, "operation": "setData", "znode": "/kept", "result": "success"}],
        {**who, "operation": "delete", "znode": "/kept", "result": "failure"},
        {**who, "operation": "closeSession", "result": "success"},
        {"session": session, "operation": "ephemeralZNodeDeletionOnSessionCloseOrExpire", "znode": made, "result": "success"},
    ]


def test_hostile_clients_are_in_the_log_and_the_metrics_but_cannot_fill_them(tmp_path, start):
    port, metrics_port = free_ports(2)
    server = Server(tmp_path / "one", port, "jute.maxbuffer=2000\n")
    server.flags = [f"--listen-metrics-urls=http://127.0.0.1:{metrics_port}"]
    start(server)
    began = time.monotonic()
    for _ in range(40):
        link = Link(server.port)
        link.socket.sendall((2001).to_bytes(4, "big"))
        assert link.socket.recv(1) == b""
    seconds = time.monotonic() - began
    time.sleep(1.1)
    with socket.create_connection(("127.0.0.1", server.port), timeout=CALL_SECONDS) as half:
        half.sendall((45).to_bytes(4, "big") + bytes(10))

    def lines():
        return [json.loads(line) for line in server.log().splitlines() if "the connection of a ZooKeeper client ended" in line]
    wait_until(lambda: lines()[-1]["reason"] == "only part of a request arrived", "the last client is in the log")
    first, *more = lines()
    assert first["client"].startswith("127.0.0.1:") and (first["bytes"], first["limit"]) == ("2001", "2000")
    assert len(more) <= seconds + 1
    assert sum(1 + int(line["left-out"]) for line in [first, *more]) == 41
    with urllib.request.urlopen(f"http://127.0.0.1:{metrics_port}/metrics", timeout=CALL_SECONDS) as page:
        series = re.findall(r"^quorate_zookeeper_broken_(.*)$", page.read().decode(), re.M)
    assert len(series) == 6 and set(series) >= {
        'connections_total{reason="a request is too long"} 40',
        'connections_total{reason="only part of a request arrived"} 1',
        'connection_bytes{reason="a request is too long",client="127.0.0.1"} 2001',
        'connection_limit_bytes{reason="a request is too long"} 2000'}


def test_an_answer_may_be_longer_than_the_limit_for_clients_that_do_not_read(tmp_path, start):
    server = Server(tmp_path / "alone", free_ports(1)[0], "4lw.commands.whitelist=wchc\n")
    start(server)
    link = Link(server.port, 40_000)
    names = sorted(f"{i}{'n' * 1_000_000}" for i in range(70))
    for name in ["", *(f"/{name}" for name in names)]:
        assert link.ask(1, text(f"/d{name}") + data(b"") + acl(OPEN_ACL) + bytes(4), "b")[2] == 0
    link.send(struct.pack(">ii", 1000, 8) + text("/d") + b"\0")
    link.send(struct.pack(">ii", 1001, 2) + text(f"/d/{names[0]}") + struct.pack(">i", -1))
    answer = link.receive()
    assert struct.unpack(">iqii", answer[:20])[::3] == (1000, len(names))
    assert len(answer) == 20 + sum(4 + len(name) for name in names)
    assert struct.unpack(">iqi", link.receive())[::2] == (1001, 0)

    for name in names:
        link.ask(3, text(f"/{name}") + b"\1", "")
    with socket.create_connection(("127.0.0.1", server.port), timeout=60) as word:
        word.sendall(b"wchc\n")
        word.shutdown(socket.SHUT_WR)  # as `nc` does
        lines = b"".join(iter(lambda: word.recv(1 << 20), b"")).decode().split()
    assert sorted(line[1:] for line in lines[1:]) == names


def test_local_sessions_are_sessions_of_all_servers(tmp_path, start):
    server = Server(tmp_path / "one", free_ports(1)[0], "localSessionsEnabled=true\nlocalSessionsUpgradingEnabled=true\n")
    start(server)
    with client(server) as link:
        session = link.client_id[0]
        link.create("/mine", ephemeral=True)
        assert link.exists("/mine").ephemeralOwner == session


def test_flags_of_the_jvm_say_when_an_unused_container_is_deleted(tmp_path, start):
    flags = "-Dznode.container.checkIntervalMs=100 -Dznode.container.maxNeverUsedIntervalMs=300"
    server = Server(tmp_path / "cleaned", free_ports(1)[0], "", java_flags=flags)
    start(server)
    create_container = 19
    Link(server.port).ask(create_container, text("/c") + data(b"") + acl(OPEN_ACL) + (4).to_bytes(4, "big"), "bs")
    with client(server) as link:
        wait_for(lambda: not link.exists("/c"), 50, "the container is deleted before the default interval of 60 s is over")


@pytest.mark.parametrize("has_line", [True, False], ids=["with its line", "without lines"])
def test_a_server_alone_grows_by_new_lines_in_zoo_cfg(tmp_path, start, has_line):
    """The new servers would be a majority of the three. They start while the first one restarts, and found no cluster of their own."""
    ensemble = Ensemble(tmp_path, 3)
    first, *new = ensemble.servers
    ensemble.list(1 if has_line else 0)
    start(first)
    with client(first) as link:
        link.create("/kept", b"x")
    first.end(signal.SIGTERM)
    ensemble.list(3)
    for server in new:
        server.start()
    try:
        for server in new:
            wait_until(lambda: "querying the other servers in zoo.cfg" in server.log(), "a new server asks the others")
        time.sleep(2)  # the first one is still away
        start(first)
        for server in new:
            server.wait()
        ensemble.assert_one_cluster(3)
    finally:
        for server in new:
            server.end()
    assert "servers of zoo.cfg are not in the cluster yet" not in first.log(), first.log()[-2000:]


def test_servers_join_and_lose_their_disks_as_with_zookeeper(tmp_path, start):
    """Two of three found the cluster, and the third one is late. Then two more lines appear, without a restart. Last, a server comes
    back with an empty dataDir."""
    ensemble = Ensemble(tmp_path, 5)
    first, second, third, *new = ensemble.servers
    ensemble.list(3)
    start(first, second)
    with client(first) as link:
        link.create("/kept", b"x")
    start(third)
    ensemble.assert_one_cluster(3)
    ensemble.list(5)
    start(*new)
    ensemble.assert_one_cluster(5)
    second.end()
    shutil.rmtree(second.folder / "data" / "quorate")
    start(second)
    ensemble.assert_one_cluster(5)


def test_our_commands_reach_the_socket_of_a_server(tmp_path, start):
    """zoo.cfg names no port for etcd's API. Without a socket, because its path would be too long, the server still serves."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="zoo"))
    try:
        server = Server(folder / "short", free_ports(1)[0], "")
        mask = os.umask(0)
        start(server)
        os.umask(mask)
        wait_until(lambda: "ready to serve client requests" in server.log(), "all its services are ready")
        socket_path = server.folder / "data" / "etcd.sock"
        assert socket_path.stat().st_mode & 0o077 == 0, "only the server's user may connect"
        for endpoint in (f"unix:{socket_path}", f"unix://{socket_path}"):
            for command in ("status", "doctor"):
                output_when_well(command, f"--endpoints={endpoint}")
            for command in ("member {} list", f"snapshot save {{}} {tmp_path}/backup"):
                words = command.format(f"--endpoints={endpoint}").split()
                done = subprocess.run([BINARY, *words], capture_output=True, text=True, timeout=60)
                assert done.returncode == 0, (words, done.stdout, done.stderr)
    finally:
        server.end()
        shutil.rmtree(folder)
    long = Server(tmp_path / ("x" * 100), free_ports(1)[0], "")
    start(long)
    assert "the etcd API is disabled because its socket path is too long" in long.log()


def key_stores(folder, authority, kind):
    """The settings of a key store and a trust store, as ZooKeeper takes them."""
    if kind == "JKS":
        settings = key_stores(folder, authority, "PKCS12")
        subprocess.run(["keytool", "-importkeystore", "-srckeystore", folder / "key.p12", "-srcstorepass", "secret", "-destkeystore",
                        folder / "key.jks", "-deststoretype", "JKS", "-deststorepass", "secret"], check=True, capture_output=True)
        subprocess.run(["keytool", "-importcert", "-noprompt", "-file", authority.path("ca"), "-keystore", folder / "trust.jks",
                        "-storetype", "JKS", "-storepass", "secret"], check=True, capture_output=True)
        return settings.replace(".p12", ".jks")
    if kind == "PEM":
        (folder / "key.pem").write_text(authority.path("server-key").read_text() + authority.path("server").read_text())
        return f"ssl.keyStore.location={folder}/key.pem\nssl.trustStore.location={authority.path('ca')}\n"
    for name, arguments in (("key", ["-in", authority.path("server"), "-inkey", authority.path("server-key")]),
                            ("trust", ["-nokeys", "-in", authority.path("ca")])):
        subprocess.run(["openssl", "pkcs12", "-export", *arguments, "-passout", "pass:secret", "-out", folder / f"{name}.p12"],
                       check=True, capture_output=True)
    return "".join(f"ssl.{name}Store.location={folder}/{name}.p12\nssl.{name}Store.password=secret\n"
                   for name in ("key", "trust"))


@contextlib.contextmanager
def client_with_tls(port, authority):
    link = KazooClient(f"127.0.0.1:{port}", use_ssl=True, ca=str(authority.path("ca")), certfile=str(authority.path("client")),
                       keyfile=str(authority.path("client-key")))
    link.start(timeout=60)
    try:
        yield link
    finally:
        link.stop()
        link.close()


@pytest.mark.parametrize("kind", ["PEM", "PKCS12", pytest.param("JKS", marks=pytest.mark.skipif(
    shutil.which("keytool") is None, reason="no Java"))])
def test_a_client_with_tls_is_its_certificate(tmp_path, start, kind):
    authority = Authority(tmp_path / "tls")
    authority.issue("server", "server")
    authority.issue("client", "alice")
    port, secure_port = free_ports(2)
    server = Server(tmp_path / "one", port,
                    f"secureClientPort={secure_port}\n{key_stores(tmp_path, authority, kind)}")
    start(server)
    with client(server) as plain:
        plain.create("/hers", b"x", acl=[ACL(31, Id("x509", "CN=alice,O=test"))])
        with pytest.raises(NoAuthError):
            plain.get("/hers")
    with client_with_tls(secure_port, authority) as link:
        assert link.get("/hers")[0] == b"x"


def test_a_running_cluster_changes_to_tls_between_its_servers(tmp_path, start):
    """As in ZooKeeper, the servers restart three times, one after the other: first they take both, then they connect with TLS, and
    then they take nothing else."""
    authority = Authority(tmp_path / "tls")
    authority.issue("server", "server")
    stores = key_stores(tmp_path, authority, "PEM").replace("ssl.", "ssl.quorum.")
    ensemble = Ensemble(tmp_path, 3)
    ensemble.list(3)
    start(*ensemble.servers)
    with client(ensemble.servers[0]) as link:
        link.create("/kept", b"x")
    plain = [(server.folder / "zoo.cfg").read_text() for server in ensemble.servers]
    for settings in ("portUnification=true\n", "portUnification=true\nsslQuorum=true\n", "sslQuorum=true\n"):
        for server, text in zip(ensemble.servers, plain):
            (server.folder / "zoo.cfg").write_text(text + stores + settings)
            server.end(signal.SIGTERM)
            start(server)
        ensemble.assert_one_cluster(3)
    context = ssl.create_default_context(cafile=authority.path("ca"))
    context.load_cert_chain(authority.path("server"), authority.path("server-key"))
    with socket.create_connection(("127.0.0.1", ensemble.ports[1]), timeout=CALL_SECONDS) as link:
        assert context.wrap_socket(link, server_hostname="localhost").version() == "TLSv1.3"


def test_empty_servers_found_a_cluster_with_tls(tmp_path, start):
    """The certificates are those of ZooKeeper's manual: they name the host only in the common name."""
    authority = Authority(tmp_path / "tls")
    authority.issue("server", "localhost", hosts="")
    stores = key_stores(tmp_path, authority, "PEM").replace("ssl.", "ssl.quorum.")
    ports = free_ports(9)
    lines = "".join(f"server.{i + 1}=localhost:{ports[3 * i + 1]}:{ports[3 * i + 2]}\n" for i in range(3))
    servers = [Server(tmp_path / str(i), ports[3 * i], f"{stores}sslQuorum=true\n{lines}", i + 1) for i in range(3)]
    start(*servers)
    with client(servers[0]) as link:
        link.create("/made", b"x")
    new = Server(tmp_path / "new", ports[0], f"{stores}sslQuorum=true\nssl.quorum.crl=true\n{lines}", 1)
    new.start()
    assert new.process.wait(timeout=60) == 2
    assert "--peer-crl-file" in new.log() and "this server has no data" not in new.log(), "it connects to nobody without the list"


@pytest.mark.parametrize("end", [signal.SIGTERM, signal.SIGKILL], ids=["stop", "crash"])
def test_all_hosts_get_new_addresses_and_certificates(tmp_path, start, end):
    """No certificate fits an address that the servers have stored. All connections come from 127.0.0.1."""
    authority = Authority(tmp_path / "tls")
    ports = free_ports(6)

    def settings(host):
        authority.issue("server", "server", hosts=f"IP:127.0.0.1,IP:{host}")
        lines = "".join(f"server.{i + 1}={host}:{ports[3 * i + 1]}:{ports[3 * i + 2]}\n" for i in range(2))
        return key_stores(tmp_path, authority, "PEM").replace("ssl.", "ssl.quorum.") + "sslQuorum=true\n" + lines
    old = settings("127.0.0.2")
    servers = [Server(tmp_path / str(i), ports[3 * i], old, i + 1) for i in range(2)]
    start(*servers)
    with client(servers[0]) as link:
        link.create("/kept", b"x")
    for server in servers:
        server.end(end)
    new = settings("127.0.0.3")
    for server in servers:
        (server.folder / "zoo.cfg").write_text((server.folder / "zoo.cfg").read_text().replace(old, new))
    start(*servers)
    with client(servers[1]) as link:
        assert link.get("/kept")[0] == b"x"


def test_an_import_reads_the_flags_of_the_jvm_too(tmp_path, start):
    """The stores for TLS may be named only in SERVER_JVMFLAGS. The import works with the same variables as the server."""
    authority = Authority(tmp_path / "tls")
    authority.issue("server", "server")
    port, secure_port = free_ports(2)
    server = Server(tmp_path / "one", port, f"secureClientPort={secure_port}\n")
    server.java_flags = " ".join(f"-Dzookeeper.{line}" for line in key_stores(tmp_path, authority, "PEM").split())
    start(server)
    with client(server) as link:
        link.create("/kept", b"here")
    server.end(signal.SIGTERM)
    subprocess.run([BINARY, "export", "zookeeper", server.folder / "data" / "quorate", f"--to={server.folder}/data"], check=True, timeout=60)
    (server.folder / "data" / "version-2" / "log.1").write_bytes(b"ZKLG" + (2).to_bytes(4, "big") + bytes(8))  # no transaction
    shutil.rmtree(server.folder / "data" / "quorate")
    server.start()
    assert server.process.wait(timeout=60) == 1
    [command] = set(re.findall(r"`quorate (import zookeeper [^`]*)`", server.log()))
    subprocess.run([BINARY, *command.split()], check=True, timeout=60, env={**os.environ, "SERVER_JVMFLAGS": server.java_flags})
    start(server)
    with client(server) as link:
        assert link.get("/kept")[0] == b"here"


def test_one_port_takes_clients_with_and_without_tls(tmp_path, start):
    authority = Authority(tmp_path / "tls")
    authority.issue("server", "server")
    authority.issue("client", "alice")
    server = Server(tmp_path / "one", free_ports(1)[0], f"client.portUnification=true\n{key_stores(tmp_path, authority, 'PEM')}")
    start(server)
    with client(server) as plain, client_with_tls(server.port, authority) as secure:
        plain.create("/both")
        secure.sync("/both")
        assert secure.exists("/both")


def test_flags_open_a_port_with_tls_and_make_reads_linearizable(tmp_path):
    """Without zoo.cfg."""
    authority = Authority(tmp_path / "tls")
    authority.issue("server", "server")
    authority.issue("client", "alice")
    with Cluster(tmp_path / "cluster") as cluster:
        tree = Tree(cluster)
        secure_ports = free_ports(3)
        for node, port in zip(cluster.nodes, secure_ports):
            node.extra_flags += [f"--zookeeper-secure-listen=127.0.0.1:{port}", f"--cert-file={authority.path('server')}",
                                 f"--key-file={authority.path('server-key')}", f"--trusted-ca-file={authority.path('ca')}",
                                 "--client-cert-auth", "--zookeeper-reads=linearizable"]
        cluster.start()
        servers = [types.SimpleNamespace(port=port, process=node.process) for node, port in zip(cluster.nodes, tree.ports)]
        leader = tree.leader()
        with client_with_tls(secure_ports[leader], authority) as link:
            link.create("/hers", b"x", acl=[ACL(31, Id("x509", "CN=alice,O=test"))])
            assert link.get("/hers")[0] == b"x"
            assert read_after_a_pause(link, servers[leader], servers) == []


def test_a_server_may_have_only_a_port_with_tls(tmp_path):
    authority = Authority(tmp_path / "tls")
    authority.issue("server", "server")
    authority.issue("client", "alice")
    [port] = free_ports(1)
    server = Server(tmp_path / "one", port, "")
    (server.folder / "zoo.cfg").write_text(f"dataDir={server.folder}/data\nsecureClientPort={port}\n"
                                           f"{key_stores(tmp_path, authority, 'PEM')}")
    server.start()
    try:
        with client_with_tls(port, authority) as link:
            assert link.get_children("/") == ["zookeeper"]
    finally:
        server.end()


class SaslClient:
    """Logs in with DIGEST-MD5, over its own connection."""

    def __init__(self, server, user, password):
        self.link = Link(server.port)
        _, _, error, [challenge], _ = self.link.ask(102, data(b""), "b")
        assert error == 0
        nonce = re.search(rb'nonce="(\w+)"', challenge)[1].decode()
        self.key = hashlib.md5(f"{user}:zk-sasl-md5:{password}".encode()).digest() + f":{nonce}:cn".encode()
        self.nonce = nonce
        response = (f'username="{user}",realm="zk-sasl-md5",nonce="{nonce}",nc=00000001,cnonce="cn",qop=auth,'
                    f'digest-uri="zookeeper/zk-sasl-md5",response={self.proof("AUTHENTICATE")}')
        _, _, self.error, self.answer, self.rest = self.link.ask(102, data(response.encode()), "b")

    def proof(self, who):
        parts = hashlib.md5(self.key).hexdigest(), self.nonce, "00000001", "cn", "auth", hashlib.md5(
            f"{who}:zookeeper/zk-sasl-md5".encode()).hexdigest()
        return hashlib.md5(":".join(parts).encode()).hexdigest()


def jaas_file(folder, section):
    (folder / "jaas.conf").write_text(section)
    return f"-Djava.security.auth.login.config={folder}/jaas.conf"


def test_users_log_in_with_sasl(tmp_path, start):
    flags = jaas_file(tmp_path, 'Server {\n  org.apache.zookeeper.server.auth.DigestLoginModule required\n'
                                '  user_alice="secret"\n  user_bob="x";\n};\n')
    server = Server(tmp_path / "one", free_ports(1)[0], "superUser=bob\n", java_flags=flags)
    start(server)
    alice = SaslClient(server, "alice", "secret")
    assert (alice.error, alice.answer) == (0, [f"rspauth={alice.proof('')}".encode()])
    assert alice.link.ask(1, text("/hers") + data(b"x") + acl([(31, "sasl", "alice")]) + bytes(4), "b")[2] == 0
    with client(server) as other, pytest.raises(NoAuthError):
        other.get("/hers")
    assert SaslClient(server, "bob", "x").link.ask(4, text("/hers") + b"\0", "bs")[3][0] == b"x"  # the super user
    wrong = SaslClient(server, "alice", "guess")
    assert (wrong.error, wrong.rest) == (-115, b"\xff\xff\xff\xff")
    with pytest.raises(ConnectionError):
        wrong.link.receive()


def test_debians_environment_sets_passwords_and_requires_a_login(tmp_path, start):
    flags = jaas_file(tmp_path, 'Server { a.DigestLoginModule required user_alice="${alice.password}"; };')
    server = Server(tmp_path / "one", free_ports(1)[0], "", java_flags="")
    (server.folder / "environment").write_text(f'JAVA_OPTS="{flags} -Dalice.password=secret"\n')
    start(server)
    assert SaslClient(server, "alice", "secret").error == 0
    assert SaslClient(server, "alice", "${alice.password}").error == -115
    server.end()
    (server.folder / "environment").write_text('JAVA_OPTS="-Dzookeeper.sessionRequireClientSASLAuth=true"\n')
    start(server)
    with pytest.raises(ConnectionError):  # the first request ends an anonymous session
        Link(server.port).ask(4, text("/zookeeper") + b"\0", "bs")


@pytest.mark.skipif("QUORATE_PEER_ZOOKEEPER" not in os.environ, reason="no jars: ./dev check conformance fetches them")
def test_the_java_client_logs_in_with_sasl(tmp_path, start):
    module = "org.apache.zookeeper.server.auth.DigestLoginModule required"
    flags = jaas_file(tmp_path, f'Server {{ {module} user_alice="secret"; }};\n'
                                f'Client {{ {module} username="alice" password="secret"; }};\n')
    server = Server(tmp_path / "one", free_ports(1)[0], "sessionRequireClientSASLAuth=true\n", java_flags=flags)
    start(server)
    done = subprocess.run(["java", *SHORT_LIVED, "-Dzookeeper.fips-mode=false", flags, "-cp", f"{os.environ['QUORATE_PEER_ZOOKEEPER']}/*",
                           pathlib.Path(__file__).with_name("SaslLogin.java"), f"127.0.0.1:{server.port}", "/hers", "alice"],
                          capture_output=True, text=True, timeout=120)
    assert "SaslAuthenticated\n[]\n" in done.stdout, done.stdout + done.stderr


@pytest.fixture
def realm(tmp_path):
    """A realm of Kerberos, with a service on 127.0.0.1 and the user alice."""
    if not kerberos_realm.is_there():
        pytest.skip("no KDC: ./dev check conformance unpacks Debian's")
    made = kerberos_realm.Realm(tmp_path / "realm")
    try:
        made.service = made.add("zookeeper/127.0.0.1")
        made.alice = made.add("alice/laptop")
        yield made
    finally:
        made.end()


def server_with_kerberos(tmp_path, realm, settings=""):
    flags = jaas_file(tmp_path, "Server { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true "
                                f'useTicketCache=false keyTab="{realm.service}" principal="zookeeper/127.0.0.1@TEST"; }};\n'
                                "Client { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true "
                                f'keyTab="{realm.alice}" principal="alice/laptop@TEST"; }};\n')
    flags += f" -Djava.security.krb5.conf={realm.config} -Dzookeeper.kerberos.removeHostFromPrincipal=true"
    return Server(tmp_path / "one", free_ports(1)[0], settings, java_flags=flags)


def test_a_ticket_of_kerberos_is_a_login(tmp_path, start, realm, monkeypatch):
    server = server_with_kerberos(tmp_path, realm, "kerberos.removeRealmFromPrincipal=true\n")
    start(server)
    for name, value in {"KRB5_CONFIG": realm.config, "KRB5_CLIENT_KTNAME": realm.alice, "KRB5CCNAME": tmp_path / "tickets"}.items():
        monkeypatch.setenv(name, str(value))
    with client(server, sasl_options={"mechanism": "GSSAPI"}) as alice, client(server) as other:
        alice.create("/hers", b"x", acl=[ACL(31, Id("sasl", "alice"))])
        assert alice.get("/hers")[0] == b"x"
        with pytest.raises(NoAuthError):
            other.get("/hers")

    ticket = base64.b64decode(first_token("zookeeper@127.0.0.1"))
    thief = Link(server.port)
    assert thief.ask(102, data(ticket), "b")[2] == 0
    # Without the key of the ticket, the last step fails.
    assert thief.ask(102, data(b""), "b")[2] == 0
    assert thief.ask(102, data(b"\1\0\0\0"), "b")[2] == -115
    for token, reason in ((ticket, "Request is a replay"), (ticket[:-20], ""), (b"", "the client does not use Kerberos")):
        link = Link(server.port)
        _, _, error, _, answer = link.ask(102, data(token), "b")
        assert (error, answer) == (-115, b"\xff\xff\xff\xff")
        with pytest.raises(ConnectionError):
            link.receive()
        wait_until(lambda: reason in server.log(), f"the log says: {reason}")

    # Java's client does not ask for a proof of the server, so the offer of layers comes at once.
    kerberos = pytest.importorskip("kerberos")
    _, context = kerberos.authGSSClientInit("zookeeper@127.0.0.1", gssflags=kerberos.GSS_C_SEQUENCE_FLAG)
    kerberos.authGSSClientStep(context, "")
    java = Link(server.port)
    _, _, error, [offer], _ = java.ask(102, data(base64.b64decode(kerberos.authGSSClientResponse(context))), "b")
    assert error == 0
    kerberos.authGSSClientUnwrap(context, base64.b64encode(offer).decode())
    kerberos.authGSSClientWrap(context, base64.b64encode(b"\1\0\0\0").decode())
    assert java.ask(102, data(base64.b64decode(kerberos.authGSSClientResponse(context))), "b")[2] == 0


def first_token(service):
    kerberos = pytest.importorskip("kerberos")
    _, context = kerberos.authGSSClientInit(service)
    kerberos.authGSSClientStep(context, "")
    return kerberos.authGSSClientResponse(context)


@pytest.mark.skipif("QUORATE_PEER_ZOOKEEPER" not in os.environ, reason="no jars: ./dev check conformance fetches them")
def test_the_java_client_logs_in_with_kerberos(tmp_path, start, realm):
    server = server_with_kerberos(tmp_path, realm, "sessionRequireClientSASLAuth=true\n")
    start(server)
    done = subprocess.run(["java", *SHORT_LIVED, "-Dzookeeper.server.principal=zookeeper/127.0.0.1@TEST", *server.java_flags.split(), "-cp",
                           f"{os.environ['QUORATE_PEER_ZOOKEEPER']}/*", pathlib.Path(__file__).with_name("SaslLogin.java"),
                           f"127.0.0.1:{server.port}", "/hers", "alice@TEST"], capture_output=True, text=True, timeout=120)
    assert "SaslAuthenticated\n[]\n" in done.stdout, done.stdout + done.stderr


def test_a_server_without_its_key_for_kerberos_does_not_start(tmp_path):
    flags = jaas_file(tmp_path, 'Server { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="/none"; };')
    server = Server(tmp_path / "one", free_ports(1)[0], "", java_flags=flags)
    server.start()
    assert server.process.wait(timeout=60) == 1
    assert "in '/none' cannot be used: " in server.log()


def assert_zookeeper_writes(servers):
    """The original prints these lines in the same way, if it is there."""
    if "QUORATE_PEER_ZOOKEEPER" in os.environ:
        done = subprocess.run(["java", *SHORT_LIVED, "-cp", f"{os.environ['QUORATE_PEER_ZOOKEEPER']}/*",
                               pathlib.Path(__file__).with_name("QuorumText.java"), servers],
                              capture_output=True, text=True, timeout=120, check=True)
        assert done.stdout == servers


def test_weights_decide_who_can_write(tmp_path, start):
    """The first server has half of the weight: it goes on with any other, and the two others do not without it."""
    ports = free_ports(9)
    lines = "".join(f"server.{i + 1}=127.0.0.1:{ports[3 * i + 1]}:{ports[3 * i + 2]}\n" for i in range(3))
    servers = [Server(tmp_path / str(i), ports[3 * i], f"4lw.commands.whitelist=conf\n{lines}group.1=1:2:3\nweight.1=2\n", i + 1) for i in range(3)]
    start(*servers)
    heavy, *light = servers
    with client(*servers) as anybody:
        anybody.create("/all", b"x")
        weights = "\ngroup.1=1:2:3\nweight.1=2\nweight.2=1\nweight.3=1\nversion="
        wait_until(lambda: weights in anybody.get("/zookeeper/config")[0].decode(), "the list of servers has the weights")
        assert_zookeeper_writes(anybody.get("/zookeeper/config")[0].decode())
    wait_until(lambda: weights in ask(heavy.port, "conf"), "conf has them too")
    light[0].end()
    with client(heavy, timeout=30) as two:
        two.retry(two.create, "/two", b"x")
    light[0].start()
    light[0].wait()
    heavy.end()
    wait_until(lambda: not any("Mode: " in ask(server.port, "srvr") for server in light), "nobody leads")
    for _ in range(15):  # much longer than an election takes
        time.sleep(0.1)
        assert not any("Mode: " in ask(server.port, "srvr") for server in light)
    # With other weights it is refused.
    settings = heavy.folder / "zoo.cfg"
    text = settings.read_text()
    settings.write_text(text.replace("weight.1=2", "weight.2=2"))
    heavy.start()
    assert heavy.process.wait(timeout=60) == 1
    assert "server.1 has 2" in heavy.log() and "server.2 has 2" in heavy.log()
    settings.write_text(text)
    start(heavy)
    with client(light[0], timeout=30) as again:
        assert sorted(again.retry(again.get_children, "/")) == ["all", "two", "zookeeper"]


def test_a_new_server_takes_over_a_weight(tmp_path, start):
    """The first server has half of the weight. The third one is lost for good, and a fourth one takes its place. That is removed too,
    and still votes for the tree. So the first one must find it after a restart, although no file and no log has its address."""
    ports = free_ports(13)
    lines = [f"server.{i + 1}=127.0.0.1:{ports[3 * i + 1]}:{ports[3 * i + 2]}\n" for i in range(4)]
    servers = [Server(tmp_path / str(i), ports[3 * i], "".join(lines[:3]) + "weight.1=2\n", i + 1) for i in range(3)]
    etcd = f"127.0.0.1:{ports[12]}"
    servers[0].flags = [f"--listen-client-urls=http://{etcd}", f"--advertise-client-urls=http://{etcd}"]
    start(*servers)

    def member(*words):
        """Repeated while the members do not count as steady yet."""
        def ask():
            return subprocess.run([BINARY, "member", f"--endpoints={etcd}", *words], capture_output=True, timeout=60).returncode == 0
        wait_until(ask, f"quorate member {words}")

    def roles():
        """How the members vote for the tree, as the cluster's page and `quorate member list` tell it. None while they cannot."""
        question = urllib.request.Request(f"http://{etcd}/ui/data/cluster", headers={"X-Quorate-Page": "1"})
        try:
            page = json.load(urllib.request.urlopen(question, timeout=60))["members"]
        except urllib.error.HTTPError:
            return None
        listed = subprocess.run([BINARY, "member", f"--endpoints={etcd}", "-w", "json", "list"], capture_output=True, timeout=60)
        both = [{one["name"]: one.get("zookeeper") for one in members} for members in (page, json.loads(listed.stdout or "{}").get("members", []))]
        return both[0] if both[0] == both[1] else None

    def finds_removed_voter():
        """None if the doctor could not examine the cluster."""
        done = subprocess.run([BINARY, "doctor", f"--endpoints={etcd}"], capture_output=True, text=True, timeout=60)
        finding = "was removed, but still votes for the ZooKeeper tree: weight 1 in group 0"
        return finding in done.stdout if done.returncode in (0, 1) else None
    wait_until(lambda: "ready to serve" in servers[2].log(), "the members know the third one's name")
    weights = {"server.1": "weight 2 in group 0", "server.2": "weight 1 in group 0"}
    wait_until(lambda: roles() == weights | {"server.3": "weight 1 in group 0"}, "everybody sees the weights")
    servers[2].end()
    member("remove", "server.3")
    wait_until(finds_removed_voter, "the doctor finds the removed server")
    member("add", "server.4", f"http://127.0.0.1:{ports[10]}")
    fourth = Server(tmp_path / "3", ports[9], lines[0] + lines[1] + lines[3], 4)
    fourth.flags = ["--initial-cluster-state=existing"]
    start(fourth)
    wait_until(lambda: roles() == weights | {"server.4": "observer"}, "everybody sees the observer")
    member("promote", "server.4")
    wait_until(lambda: any(re.search('change applied to a service.*"learners":"none"', server.log()) for server in servers),
               "the fourth server votes for the tree")
    wait_until(lambda: finds_removed_voter() is False, "the doctor sees that nobody is missing")

    def discards():
        text = urllib.request.urlopen(f"http://{etcd}/metrics", timeout=60).read().decode()
        return sum(map(int, re.findall(r'quorate_trace_total{trace_point="group.discards"} (\d+)', text)))
    before = discards()
    member("remove", "server.4")
    wait_until(lambda: discards() > before, "the first server discards its log")
    servers[0].end()
    start(servers[0])
    servers[1].end()
    with client(servers[0], timeout=30) as one:
        one.retry(one.create, "/written", b"x")


def test_clients_change_the_servers(tmp_path, start):
    """A fourth server joins, and the first one leaves. The admin server tells who leads."""
    ports = free_ports(16)
    lines = [f"server.{i + 1}=127.0.0.1:{ports[4 * i + 1]}:{ports[4 * i + 2]}" for i in range(4)]
    def server(i, count):
        return Server(tmp_path / str(i + 1), ports[4 * i], f"reconfigEnabled=true\nadmin.serverPort={ports[4 * i + 3]}\n" +
                      "".join(line + "\n" for line in lines[:count]), i + 1)
    servers = [server(i, 3) for i in range(3)]
    start(*servers)
    new = f"{lines[3]}:participant;127.0.0.1:{ports[12]}"
    with client(servers[1]) as anybody, client(servers[1], auth_data=[("digest", "super:secret")]) as root:
        assert anybody.get("/zookeeper/config")[0].count(b"server.") == 3, "also for the very first client"
        with pytest.raises(NoAuthError):
            anybody.reconfig(joining=new, leaving=None, new_members=None)
        with pytest.raises(BadVersionError):
            root.reconfig(joining=new, leaving=None, new_members=None, from_config=7)

        def change(**wanted):
            """Repeated while servers that have just started do not count yet. Returns the new list."""
            def ask():
                with contextlib.suppress(NewConfigNoQuorumError):
                    return root.reconfig(**{"joining": None, "leaving": None, "new_members": None, **wanted})[0]
            return wait_until(ask, f"the servers accept {wanted}")
        assert lines[3].encode() in change(joining=new)
        fourth = server(3, 4)
        fourth.start("--initial-cluster-state=existing")
        try:
            fourth.wait()
            wait_until(lambda: new.encode() in anybody.get("/zookeeper/config")[0], "the fourth server votes")
            assert lines[0].encode() not in change(leaving="1")
            wait_until(lambda: "waits until it is added again" in servers[0].log(), "the first server stops serving")
            anybody.retry(anybody.create, "/changed")

            def leaders():
                answers = [json.load(urllib.request.urlopen(f"http://127.0.0.1:{ports[4 * i + 3]}/commands/leader", timeout=CALL_SECONDS))
                           for i in (1, 2, 3)]
                return [answer["leader_id"] for answer in answers if answer.get("is_leader")]
            wait_until(lambda: len(leaders()) == 1, "the admin servers know one leader")
        finally:
            fourth.end()


def test_a_client_replaces_a_server_that_keeps_its_address(tmp_path, start):
    """The second server leaves and joins in one call. It sets its data aside, and comes back as a new member."""
    ensemble = Ensemble(tmp_path, 3, "reconfigEnabled=true\n")
    ensemble.list(3)
    start(*ensemble.servers)
    first, second, _ = ensemble.servers
    with client(first, auth_data=[("digest", "super:secret")], timeout=30) as root:
        root.create("/kept", b"x")

        def replace():
            with contextlib.suppress(NewConfigNoQuorumError, ConnectionLoss):
                return root.reconfig(joining=f"{ensemble.lines[1].strip()};{second.port}", leaving="2", new_members=None)
        wait_until(replace, "the servers accept the change")
    wait_until(lambda: list((second.folder / "data").glob("quorate.removed-*")), "the second server sets its data aside")
    ensemble.assert_one_cluster(3)


def test_servers_get_new_addresses(tmp_path, start):
    """The third server has moved, and keeps its data and its vote. The first one is lost, and an empty one takes its place."""
    ports = free_ports(14)
    lines = [f"server.{i + 1}=127.0.0.1:{ports[3 * i + 1]}:{ports[3 * i + 2]}" for i in range(3)]
    servers = [Server(tmp_path / str(i + 1), ports[3 * i], "reconfigEnabled=true\n" + "\n".join(lines) + "\n", i + 1)
               for i in range(3)]
    start(*servers)

    def join(root, line):
        """Repeated while servers that have just started do not count yet, or there is no leader."""
        def ask():
            with contextlib.suppress(NewConfigNoQuorumError, ConnectionLoss):
                return root.reconfig(joining=line, leaving=None, new_members=None)[0]
        assert line.split(":participant")[0].encode() in wait_until(ask, f"the servers accept {line}")

    moved = f"server.3=127.0.0.1:{ports[9]}:{ports[10]}"
    with client(servers[0], auth_data=[("digest", "super:secret")]) as root:
        wait_until(lambda: root.get("/zookeeper/config")[0], "the servers know each other")
        join(root, f"{moved}:participant;{servers[2].port}")
        servers[2].end()
        settings = servers[2].folder / "zoo.cfg"
        settings.write_text(settings.read_text().replace(lines[2], moved))
        servers[2].flags = ["--initial-cluster-state=existing"]
        start(servers[2])
        assert moved.encode() in root.retry(root.get, "/zookeeper/config")[0]
    servers[0].end()
    [leader] = wait_until(lambda: [server for server in servers[1:] if "Mode: leader" in ask(server.port, "srvr")], "a leader")
    [follower] = [server for server in servers[1:] if server is not leader]
    empty = f"server.1=127.0.0.1:{ports[11]}:{ports[12]}:participant"
    with client(follower, timeout=30, auth_data=[("digest", "super:secret")]) as root:
        with pytest.raises(NewConfigNoQuorumError):  # it may have lost only its own connection to the first server
            root.reconfig(joining=f"{empty};{ports[13]}", leaving=None, new_members=None)
    with client(leader, timeout=30, auth_data=[("digest", "super:secret")]) as root:
        root.retry(root.create, "/moved", b"x")
        join(root, f"{empty};{ports[13]}")
        first = Server(tmp_path / "empty", ports[13], "\n".join([empty, lines[1], moved]) + "\n", 1)
        first.flags = ["--initial-cluster-state=existing"]
        start(first)
        wait_until(lambda: empty.encode() in root.retry(root.get, "/zookeeper/config")[0], "the new server votes")
