"""SIGHUP reloads the log level and the allowed names. tests/packages/test_systemd.py has `systemctl reload`."""

import concurrent.futures
import contextlib
import json
import signal
import socket
import ssl
import subprocess

import pytest

from certificates import Authority
from processes import BINARY, Cluster, free_ports, wait_until
from zookeeper_servers import Server

FOR_EVERY_PROTOCOL = False
RELOADED = "reloaded the settings"
REFUSED = "the settings were not reloaded; nothing has changed"
NEEDS_RESTART = "some changed settings need a restart"
NAMES_STAY = "the allowed names stay as they are until a restart"
CLOSED = "closed a connection, because the allowed names have changed"


def quorate(*words):
    return subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True, timeout=120)


def reload(node):
    """The lines that the reload has logged, by message."""
    before = len(node.log())
    done = quorate("reload", node.process.pid)
    lines = {line["msg"]: line for line in map(json.loads, node.log()[before:].splitlines())}
    assert (RELOADED in lines, REFUSED in lines, done.returncode) in ((True, False, 0), (False, True, 1)), (done, lines)
    assert ("need a restart" in done.stdout) == (NEEDS_RESTART in lines)
    return lines


def use_environment_file(node, text):
    """Returns the file."""
    file = node.cluster.directory / f"{node.name}.env"
    file.write_text(text)
    node.environment["QUORATE_ENVIRONMENT_FILE"] = str(file)
    return file


@pytest.fixture
def authority(tmp_path):
    made = Authority(tmp_path)
    for name in ("ann", "bob", "eve", "n1", "n2", "n3"):
        made.issue(name, name)
    return made


def succeeds(attempt):
    """Uses a new thread. Python leaves a broken pipe in the thread's OpenSSL error queue, and then blames it on other connections."""
    with concurrent.futures.ThreadPoolExecutor() as thread, contextlib.suppress(ssl.SSLError, ConnectionError):
        return thread.submit(attempt).result()
    return False


class Caller:
    """Connects with one certificate, and resumes its last TLS session."""

    def __init__(self, authority, name, port, request=b"GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n"):
        self.context = ssl.create_default_context(cafile=authority.path("ca"))
        self.context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        self.context.load_cert_chain(authority.path(name), authority.path(f"{name}-key"))
        self.port, self.request, self.session, self.open = port, request, None, None

    def is_served(self):
        """On the open connection."""
        return succeeds(self._exchange)

    def connect(self):
        """True if the new connection is served."""
        return succeeds(self._connect)

    def _exchange(self):
        self.open.sendall(self.request)
        return self.open.recv(65536) != b""

    def _connect(self):
        plain = socket.create_connection(("127.0.0.1", self.port), timeout=60)
        self.open = self.context.wrap_socket(plain, server_hostname="localhost", session=self.session)
        if is_served := self._exchange():
            self.session = self.open.session
        return is_served


@pytest.mark.parametrize("threads", [0, 2])
def test_client_names_apply_to_open_and_resumed_connections(tmp_path, authority, threads):
    tree_port, plain_port = free_ports(2)
    flags = [f"--client-threads={threads}", f"--zookeeper-listen=127.0.0.1:{plain_port}", f"--zookeeper-secure-listen=127.0.0.1:{tree_port}"]
    with Cluster(tmp_path / "c", 1, flags, tls_flags=authority.flags("n1") + authority.flags("n1", "peer-")) as cluster:
        (node,) = cluster.nodes
        file = use_environment_file(node, "ETCD_CLIENT_CERT_ALLOWED_CN=ann,bob\n")
        cluster.start()
        ann, bob, eve = (Caller(authority, name, node.client_port) for name in ("ann", "bob", "eve"))
        bob_at_tree = Caller(authority, "bob", tree_port, b"srvr")
        assert ann.connect() and bob.connect() and bob.connect() and bob.open.session_reused and not eve.connect()
        assert bob_at_tree.connect()

        file.write_text("ETCD_CLIENT_CERT_ALLOWED_CN=ann,eve\n")
        assert reload(node)[RELOADED]["changed"] == "client-cert-allowed-cn=ann,eve, was ann,bob"
        wait_until(lambda: CLOSED in node.log() and not bob.is_served(), "the connection is closed")
        assert not bob.connect() and not bob_at_tree.connect()
        assert ann.is_served() and eve.connect()

        file.write_text("ETCD_CLIENT_CERT_ALLOWED_HOSTNAME=elsewhere\n")
        reload(node)
        wait_until(lambda: not ann.is_served(), "no certificate has that host")
        file.write_text("")
        assert reload(node)[RELOADED]["changed"] == "client-cert-allowed-hostname=(any name), was elsewhere"
        assert bob.connect()


def test_a_bad_file_changes_nothing(tmp_path, authority):
    with Cluster(tmp_path / "c", 1, tls_flags=authority.flags("n1") + authority.flags("n1", "peer-")) as cluster:
        (node,) = cluster.nodes
        valid = "ETCD_CLIENT_CERT_ALLOWED_CN=ann\n"
        file = use_environment_file(node, valid)
        cluster.start()
        changed = "ETCD_CLIENT_CERT_ALLOWED_CN=bob\nETCD_LOG_LEVEL=error\n"
        refused_by_a_start = ["ETCD_LOG_LEVEL=loud", "ETCD_QUOTA_BACKEND_BYTES=much", "ETCD_HEARTBEAT_INTERVAL=900", "ETCD_PEER_CERT_ALOWED_CN=n1",
                              "ETCD_CLIENT_CERT_ALLOWED_HOSTNAME=a", "ETCD_CLIENT_CRL_FILE=/none", "ETCD_CONFIG_FILE=/none",
                              "ETCD_AUTH_TOKEN=jwt,priv-key=/none,sign-method=RS256", "ETCD_CONSENSUS=multipaxos"]
        for mistake in refused_by_a_start:
            file.write_text(changed + mistake)
            assert REFUSED in reload(node), mistake
            wait_until(lambda: node.metric("quorate_restart_blocked") == 1, mistake)
            assert f"would not start again: the settings in '{file}' are invalid" in quorate("doctor", f"--endpoints={node.endpoint}").stdout
            file.write_text(valid)
            wait_until(lambda: node.metric("quorate_restart_blocked") == 0, "the file is valid again")
        for mistake in ("export ETCD_NAME=n1", "ETCD_NAME='n1"):
            file.write_text(changed + mistake)
            assert reload(node)[REFUSED]["error"].startswith(f"{file}, line 3: ")
        file.unlink()
        assert str(file) in reload(node)[REFUSED]["error"]
        assert Caller(authority, "ann", node.client_port).connect() and not Caller(authority, "bob", node.client_port).connect()
        file.write_text(valid)
        assert reload(node)[RELOADED]["changed"] == "nothing"


@pytest.mark.parametrize(("variable", "of_all", "without_n3"), [
    ("CN", "n1,n2,n3", "n1,n2"),
    ("HOSTNAME", "N1.example.,127.0.0.12,n3.pods.example", "N1.example.,::ffff:127.0.0.12,pods.example")])
def test_allowed_names_that_omit_a_peer_are_reported_before_and_after_the_reload(tmp_path, authority, variable, of_all, without_n3):
    def diagnosis():
        return quorate("doctor", *flags).stdout

    with Cluster(tmp_path / "c", tls_flags=["--auto-tls"]) as cluster:
        n1 = cluster.nodes[0]
        flags = [f"--endpoints=https://{n1.endpoint}", "--insecure-skip-tls-verify"]
        for node, host in zip(cluster.nodes, ("DNS:n1.example", "IP:127.0.0.12", "DNS:*.pods.example"), strict=True):
            authority.issue(node.name, node.name, hosts=f"IP:127.0.0.1,{host}")
            node.extra_flags = authority.flags(node.name, "peer-")
        file = use_environment_file(n1, f"ETCD_PEER_CERT_ALLOWED_{variable}={of_all}\n")
        cluster.start().wait_linked()
        assert "certificate of" not in diagnosis()

        finding = "the settings of member n1 do not allow the peer certificate of n3"
        file.write_text(f"ETCD_PEER_CERT_ALLOWED_{variable}={without_n3}\n")
        wait_until(lambda: finding in diagnosis(), "the omission is reported")
        wait_until(lambda: finding in quorate("member", "can-stop", "n1", *flags).stdout, "a refusal")
        reload(n1)
        wait_until(lambda: CLOSED in n1.log(), "the link is closed")
        wait_until(lambda: finding in diagnosis(), "the omission is still reported")

        file.write_text(f"ETCD_PEER_CERT_ALLOWED_{variable}={of_all}\n")
        reload(n1)
        wait_until(lambda: "no problems" in diagnosis(), "the advice has helped")


def test_a_mistake_in_a_zoo_cfg_is_reported_before_the_restart(tmp_path):
    server = Server(tmp_path, free_ports(1)[0], "admin.enableServer=false\n")
    file = tmp_path / "zoo.cfg"
    valid = file.read_text()

    def diagnosis():
        return quorate("doctor", f"--endpoints=unix://{tmp_path}/data/etcd.sock").stdout

    server.start()
    try:
        server.wait()
        file.write_text(valid + "maxClientCnxns=many\n")
        wait_until(lambda: f"would not start again: the settings in '{file}' are invalid" in diagnosis(), "the mistake is reported")
        file.write_text(valid + "maxClientCnxns=10\n")
        wait_until(lambda: "no problems" in diagnosis(), "the file is valid again")
    finally:
        server.end()


def test_a_configuration_file_and_what_needs_a_restart(tmp_path, authority):
    with Cluster(tmp_path / "c", 1) as cluster:
        (node,) = cluster.nodes
        url = f"https://{node.endpoint}"
        security = {"cert-file": str(authority.path("n1")), "key-file": str(authority.path("n1-key"))}
        settings = {"name": node.name, "data-dir": str(node.data_dir), "listen-client-urls": url, "advertise-client-urls": url,
                    "listen-peer-urls": node.peer_url, "initial-advertise-peer-urls": node.peer_url,
                    "client-transport-security": security | {"trusted-ca-file": str(authority.path("ca")), "allowed-cn": ["ann"]}}
        file = tmp_path / "member.yml"
        file.write_text(json.dumps(settings))
        node.extra_flags = [f"--config-file={file}"]
        wait_until(node.start().ready, "the start")

        def reload_with(more):
            file.write_text(json.dumps(settings | more))
            return reload(node)

        lines = reload_with({"log-level": "error", "max-txn-ops": 7, "election-timeout": 2000, "log-levle": "warn"})
        assert lines[RELOADED]["changed"] == "log-level=error, was info"
        assert set(lines[NEEDS_RESTART]["settings"].split(", ")) == {"max-txn-ops", "election-timeout"}
        assert "log-levle" in lines["unknown keys in the configuration file are ignored"]["keys"]
        bob = Caller(authority, "bob", node.client_port)
        assert not bob.connect() and Caller(authority, "ann", node.client_port).connect() and "rejected connection" not in node.log()

        lines = reload_with({"client-transport-security": security | {"trusted-ca-file": str(Authority(tmp_path, "other").path("other"))}})
        assert NAMES_STAY in lines and set(lines[NEEDS_RESTART]["settings"].split(", ")) == {"trusted-ca-file", "client-cert-allowed-cn"}
        assert not bob.connect()
        wait_until(lambda: "rejected connection" in node.log(), "warnings are logged again")

        misspelled = security | {"trusted-ca-file": str(authority.path("ca")), "alowed-cn": ["ann"]}
        assert "correct it to allowed-cn" in reload_with({"client-transport-security": misspelled})[REFUSED]["error"]
        assert not bob.connect()

        assert NEEDS_RESTART not in reload_with({})
        file.write_text(json.dumps(settings | {"log-level": "debug"}))
        node.process.send_signal(signal.SIGHUP)
        wait_until(lambda: "log-level=debug, was info" in node.log(), "a plain signal")


def test_tikv_names_are_reloaded_unless_the_client_urls_would_bypass_them(tmp_path, authority):
    (port,) = free_ports(1)
    flags = [f"--tikv-raw-listen=127.0.0.1:{port}", *authority.flags("n1", "tikv-")[:3]]
    with Cluster(tmp_path / "c", 1, flags, tls_flags=authority.flags("n1") + authority.flags("n1", "peer-")) as cluster:
        (node,) = cluster.nodes
        node.extra_flags = [f"--listen-client-urls=https://{node.endpoint}"]
        file = use_environment_file(node, "ETCD_TIKV_CERT_ALLOWED_CN=ann,bob\nETCD_CLIENT_CERT_ALLOWED_CN=ann,bob\n")
        wait_until(node.start().ready, "the start")
        bob = Caller(authority, "bob", port)
        assert bob.connect()
        file.write_text("ETCD_TIKV_CERT_ALLOWED_CN=ann\nETCD_CLIENT_CERT_ALLOWED_CN=ann,bob\n")
        assert "--client-cert-allowed-cn admits names" in reload(node)[NAMES_STAY]["why"]
        assert bob.connect()
        file.write_text("ETCD_TIKV_CERT_ALLOWED_CN=ann\nETCD_CLIENT_CERT_ALLOWED_CN=ann\n")
        assert NEEDS_RESTART not in reload(node)
        wait_until(lambda: not bob.is_served(), "the connection is closed")
        assert not bob.connect()


def test_a_member_whose_name_is_dropped_loses_its_links(tmp_path, authority):
    with Cluster(tmp_path / "c", tls_flags=authority.flags("n1")) as cluster:
        files = []
        for node in cluster.nodes:
            node.extra_flags = authority.flags(node.name, "peer-")
            files.append(use_environment_file(node, ""))
        cluster.start().wait_linked()
        n1, n2, n3 = cluster.nodes

        def allow(names, nodes):
            for node in nodes:
                files[node.number - 1].write_text(f"ETCD_PEER_CERT_ALLOWED_CN={names}\n")
                reload(node)

        allow("n1,n2,n3", cluster.nodes)
        wait_until(lambda: any("must prove again which member it is" in node.log() for node in cluster.nodes), "a new rule for identities")
        cluster.wait_linked().wait_healthy()

        allow("n1,n2", [n1, n2])
        wait_until(lambda: not n3.healthy() and n1.healthy() and n2.healthy(), "n3 is cut off, also from detours")
        assert all(any(CLOSED in line and "`n3` is not allowed" in line for line in node.log().splitlines()) for node in (n1, n2))
        assert quorate("status", f"--endpoints={cluster.endpoints}").returncode == 1

        allow("n1,n2,n3", [n1, n2])
        cluster.wait_linked().wait_healthy()


def test_the_command_says_why_nothing_was_reloaded(tmp_path):
    with Cluster(tmp_path / "c", 1) as cluster, subprocess.Popen(["cat"], stdin=subprocess.PIPE) as other:
        (node,) = cluster.start().nodes
        done = quorate("reload", node.process.pid)
        assert done.returncode == 1 and "has no file" in done.stderr
        done = quorate("reload", other.pid)
        assert done.returncode == 1 and "is not a running member" in done.stderr and other.poll() is None
        node.pause()
        assert "has not responded within 1 s" in quorate("reload", node.process.pid, "--wait=1").stderr
        node.resume()
        assert "has no file" in quorate("reload", node.process.pid).stderr
