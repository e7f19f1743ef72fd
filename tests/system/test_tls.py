"""TLS on real nodes, with the clients that people use, and certificates made with openssl."""

import os
import pathlib
import socket
import ssl
import subprocess
import threading
import urllib.request

import etcd3
import grpc
import pytest

from certificates import Authority
from etcd_client import Client
from processes import BINARY, CALL_SECONDS, HANG_SECONDS, Cluster, free_ports, wait_until

FOR_EVERY_PROTOCOL = False



@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """One node whose port serves clients with and without TLS, and its authority."""
    directory = tmp_path_factory.mktemp("tls")
    authority = Authority(directory / "certificates")
    for name, common_name in (("server", "server"), ("client", "root"), ("lost", "lost")):
        authority.issue(name, common_name)
    revoke(authority, "lost")
    with Cluster(directory / "cluster", size=1, tls_flags=[
            *authority.flags("server"), *authority.flags("server", "peer-"),
            f"--client-crl-file={authority.path('crl')}"]) as cluster:
        cluster.start()
        cluster.nodes[0].authority = authority
        yield cluster.nodes[0]


def revoke(authority, name):
    """Writes crl.pem, as an authority does with openssl."""
    directory = authority.directory
    (directory / "index.txt").write_text("")
    (directory / "ca.cnf").write_text(f"[ca]\ndefault_ca = this\n[this]\ndatabase = {directory}/index.txt\n"
                                      "default_md = sha256\ndefault_crl_days = 2\n")
    common = ["openssl", "ca", "-config", directory / "ca.cnf", "-cert", authority.path("ca"),
              "-keyfile", authority.path("ca-key")]
    subprocess.run([*common, "-revoke", authority.path(name)], check=True, capture_output=True)
    subprocess.run([*common, "-gencrl", "-out", authority.path("crl")], check=True, capture_output=True)


def run(command, stdin="", timeout=HANG_SECONDS, **environment):
    return subprocess.run([str(word) for word in command], input=stdin, capture_output=True, text=True, timeout=timeout,
                          env={**os.environ, **environment})


def etcdctl(node, name, *words, binary="etcdctl", seconds=CALL_SECONDS):
    certificates = node.authority
    shown = [] if name is None else [f"--cert={certificates.path(name)}", f"--key={certificates.path(f'{name}-key')}"]
    return run([binary, f"--endpoints=https://{node.endpoint}", f"--cacert={certificates.path('ca')}", *shown,
                f"--dial-timeout={seconds}s", f"--command-timeout={seconds}s", *words], ETCDCTL_API="3")


def test_etcdctl_with_a_certificate(node):
    binaries = ["etcdctl", *filter(os.path.exists, [os.environ.get("QUORATE_NEW_ETCDCTL", "")])]
    for binary in binaries:
        assert etcdctl(node, "client", "put", "k", "v", binary=binary).stdout == "OK\n"
        assert etcdctl(node, "client", "get", "k", binary=binary).stdout == "k\nv\n"
        assert "is healthy" in etcdctl(node, "client", "endpoint", "health", binary=binary).stderr + etcdctl(
            node, "client", "endpoint", "health", binary=binary).stdout


def test_clients_without_a_good_certificate_are_refused(node):
    stranger = Authority(node.authority.directory, "stranger")
    stranger.issue("strange-client", "root")
    for name in (None, "lost", "strange-client"):
        result = etcdctl(node, name, "put", "k", "wrong", seconds=3)  # it tries until its time is up
        assert result.returncode != 0, name
    assert etcdctl(node, "client", "get", "k", "--print-value-only").stdout != "wrong\n"
    assert "rejected connection on client endpoint" in node.log()
    assert "the certificate of `lost` is revoked" in node.log()
    assert 'quorate_client_connections_ended_total{reason="tls_handshake"}' in node.get("/metrics")[1]


def test_curl_gets_pages(node):
    paths = node.authority.path
    shown = ["--cacert", paths("ca"), "--cert", paths("client"), "--key", paths("client-key")]
    for version, more in (("2", []), ("1.1", ["--http1.1"]), ("2", ["--tls-max", "1.2"])):
        answer = run(["curl", "-sS", "-w", " %{http_version}", *more, *shown, f"https://{node.endpoint}/health"])
        assert '"health":"true"' in answer.stdout, answer.stderr
        assert answer.stdout.endswith(" " + version), "a client that offers both gets HTTP/2, which gRPC needs"
    plain = run(["curl", "-sS", f"http://{node.endpoint}/health"])  # the same port without TLS
    assert '"health":"true"' in plain.stdout, plain.stderr


def test_python_etcd3(node):
    paths = node.authority.path
    client = etcd3.client(host="localhost", port=node.client_port, timeout=CALL_SECONDS, ca_cert=str(paths("ca")),
                          cert_cert=str(paths("client")), cert_key=str(paths("client-key")))
    client.put("python", "x" * 1_000_000)
    assert client.get("python")[0] == b"x" * 1_000_000
    client.close()


def test_own_commands(node, tmp_path):
    paths = node.authority.path
    shown = ["--cacert", paths("ca"), "--cert", paths("client"), "--key", paths("client-key")]
    for command in (["status"], ["member", "list"], ["snapshot", "save", tmp_path / "backup"],
                    ["bench", "put", "--total", "10"]):
        result = run([BINARY, *command, f"--endpoints=https://{node.endpoint}", *shown])
        assert result.returncode == 0, (command, result.stdout + result.stderr)
    refused = run([BINARY, "status", f"--endpoints=https://{node.endpoint}"])
    assert refused.returncode == 1
    assert "no TLS connection" in refused.stderr
    variables = {"ETCDCTL_CACERT": str(paths("ca")), "ETCDCTL_CERT": str(paths("client")),
                 "ETCDCTL_KEY": str(paths("client-key")), "ETCDCTL_ENDPOINTS": node.endpoint}
    assert run([BINARY, "status"], **variables).returncode == 0


def test_plaintext_against_tls_is_explained(node):
    endpoint = node.peer_url.removeprefix("https://")  # the client port takes both
    assert f"{endpoint} requires TLS: give --cacert" in run([BINARY, "status", f"--endpoints={endpoint}"]).stderr


@pytest.mark.parametrize("command", ["status", "doctor"])
def test_a_rejected_client_certificate_is_explained(node, command):
    def said(name):
        shown = ["--cert", paths(name), "--key", paths(f"{name}-key")] if name else []
        return run([BINARY, command, f"--endpoints=https://{node.endpoint}", "--cacert", paths("ca"), *shown]).stderr

    paths = node.authority.path
    Authority(node.authority.directory, "stranger").issue("strange-client", "root")
    node.authority.issue("old", "root")
    request = run(["openssl", "req", "-new", "-key", paths("old-key"), "-subj", "/CN=root"]).stdout
    paths("old").write_text(run(["openssl", "x509", "-req", "-CA", paths("ca"), "-CAkey", paths("ca-key"), "-days", "-1"], request).stdout)
    begins = f"quorate {command}: {node.endpoint}"
    assert said(None) == f"{begins} requires a client certificate: give --cert and --key\n"
    assert said("old") == f"{begins} rejects the client certificate '{paths('old')}', which has expired: renew it\n"
    assert "--trusted-ca-file" in said("strange-client")


def test_a_missing_file_is_explained(node, tmp_path):
    absent = tmp_path / "absent"
    status = [BINARY, "status", f"--endpoints=https://{node.endpoint}"]
    for flags in (["--cacert", absent], ["--cert", absent, "--key", absent], ["--cert", node.authority.path("client"), "--key", absent]):
        assert f"cannot read '{absent}': No such file or directory" in run([*status, *flags]).stderr
    with Cluster(tmp_path / "cluster", size=1, tls_flags=["--peer-auto-tls", f"--cert-file={absent}", f"--key-file={absent}"]) as cluster:
        assert f"certificate: cannot read '{absent}': No such file or directory" in run(cluster.nodes[0].arguments()).stderr


def context_of(node, name="client"):
    context = ssl.create_default_context(cafile=node.authority.path("ca"))
    context.load_cert_chain(node.authority.path(name), node.authority.path(f"{name}-key"))
    return context


def test_a_client_comes_back_cheaply(node):
    context = context_of(node)
    context.maximum_version = ssl.TLSVersion.TLSv1_2  # its tickets come with the handshake
    session = None
    for expected in (False, True):
        with context.wrap_socket(socket.create_connection(("127.0.0.1", node.client_port)), server_hostname="127.0.0.1",
                                 session=session) as connection:
            assert connection.session_reused is expected
            session = connection.session


def test_hostile_clients_cost_others_nothing(node):
    """Silence, half a handshake, garbage, old versions and renegotiation.

    The unit tests of src/net/tls check when a silent client is closed, and that it makes room for the next one at once.
    """
    address = ("127.0.0.1", node.client_port)
    silent = [socket.create_connection(address) for _ in range(600)]  # more than may wait at a time
    for number, connection in enumerate(silent):
        connection.sendall(b"\x16\x03\x01" if number % 2 else b"")
    client = Client(node.endpoint, credentials=node.authority.credentials("client"))
    for number in range(50):
        client.put(b"calm", b"%d" % number)
    for garbage in (b"\x16\x03\x01\x40\x00" + os.urandom(20_000), b"\x16" * 300):
        with socket.create_connection(address) as connection:
            connection.sendall(garbage)
            drain(connection)
    old = run(["openssl", "s_client", "-tls1_1", "-cipher", "ALL:@SECLEVEL=0", "-connect", node.endpoint])
    assert old.returncode != 0
    paths = node.authority.path
    again = run(["openssl", "s_client", "-tls1_2", "-connect", node.endpoint, "-cert", paths("client"), "-key",
                 paths("client-key")], stdin="R\n")
    assert "no renegotiation" in again.stderr, again.stderr
    for connection in silent:
        drain(connection)
        connection.close()
    client.put(b"calm", b"still")
    client.close()


def drain(connection):
    """Reads until the node closes the connection."""
    connection.settimeout(CALL_SECONDS)
    try:
        while connection.recv(65536):
            pass
    except ConnectionResetError:
        pass


class Writers:
    """Threads that put without a pause; every request is on a new connection."""

    def __init__(self, cluster, authority, count=2):
        self.cluster = cluster
        self.authority = authority
        self.certificate = "client"
        self.failures = []
        self.done = 0
        self.is_over = False
        self.threads = [threading.Thread(target=self.write, args=(number,)) for number in range(count)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.is_over = True
        for thread in self.threads:
            thread.join()

    def write(self, number):
        node = self.cluster.nodes[number % len(self.cluster.nodes)]
        lasting = Client(node.endpoint, credentials=self.authority.credentials(self.certificate))
        while not self.is_over:
            fresh = Client(node.endpoint, credentials=self.authority.credentials(self.certificate))
            try:
                for client in (fresh, lasting):
                    client.put(b"key-%d" % number, b"%d" % self.done, timeout=CALL_SECONDS)
                self.done += 1
            except (grpc.RpcError, OSError) as error:
                self.failures.append(str(error))
            fresh.close()
        lasting.close()

    def go_on(self, count=4):
        """Waits for so many more requests."""
        goal = self.done + count
        wait_until(lambda: self.done >= goal or self.failures, "requests go on")


def test_certificates_and_authority_change_under_load(tmp_path):
    """O-05. etcd needs a restart for a new authority."""
    authority = Authority(tmp_path / "certificates")
    authority.issue("server", "server")
    authority.issue("client", "root")
    old = authority.text
    with Cluster(tmp_path / "cluster", tls_flags=[*authority.flags("server"), *authority.flags("server", "peer-")]) as cluster:
        cluster.start().wait_linked()
        with Writers(cluster, authority) as writers:
            writers.go_on()
            fresh = Authority(tmp_path / "fresh", "fresh-ca")
            both = authority.path("both")
            both.write_text(old + fresh.text)
            both.rename(authority.path("ca"))  # first everybody trusts both
            writers.go_on()
            for name, common_name in (("server", "server"), ("new-client", "root")):
                fresh.issue(name, common_name)
                for part in (f"{name}-key", name):
                    fresh.path(part).rename(authority.path(part))  # between the two, they do not fit each other
                    writers.go_on()
            writers.certificate = "new-client"
            writers.go_on()
            only_new = authority.path("only-new")
            only_new.write_text(fresh.text)
            only_new.rename(authority.path("ca"))  # and last nobody trusts the old one
            writers.go_on()
        assert writers.failures == []
        assert "failed to reload the changed certificate files" in cluster.nodes[0].log()
        restarted = cluster.nodes[2]
        restarted.stop()
        restarted.start()
        cluster.wait_healthy().wait_linked()  # the others accept its new certificate

        joined = cluster.add_node()
        added = run([BINARY, "member", "add", joined.name, joined.peer_url, f"--endpoints={cluster.nodes[0].endpoint}"])
        assert added.returncode == 0, added.stderr
        joined.start()
        wait_until(joined.ready, f"the new member serves; {joined.log()[-1500:]}")


def test_only_members_with_a_certificate_take_part(tmp_path):
    authority = Authority(tmp_path / "certificates")
    authority.issue("server", "server")
    stranger = Authority(tmp_path / "stranger")
    stranger.issue("server", "server")
    with Cluster(tmp_path / "cluster", tls_flags=authority.flags("server", "peer-") + ["--auto-tls"]) as cluster:
        cluster.nodes[2].extra_flags = stranger.flags("server", "peer-")
        for member in cluster.nodes:
            member.start()
        for member in cluster.nodes[:2]:
            wait_until(member.ready, f"{member.name} is ready; {member.log()[-1500:]}")
        wait_until(lambda: any("rejected connection on peer endpoint" in member.log() for member in cluster.nodes),
                   "a refused member is named")
        assert not cluster.nodes[2].ready()
        generated = pathlib.Path(cluster.nodes[0].data_dir) / "fixtures" / "client" / "cert.pem"
        text = run(["openssl", "x509", "-noout", "-ext", "subjectAltName", "-in", generated]).stdout
        assert "IP Address:127.0.0.1" in text
        answer = run(["curl", "-sSk", f"https://{cluster.nodes[0].endpoint}/version"])
        assert "etcdserver" in answer.stdout, answer.stderr


def test_certificates_with_the_subject_of_their_authority(tmp_path):
    authority = Authority(tmp_path / "certificates")
    paths = authority.path
    for name in ("peer", "server", "client"):
        authority.issue_with_own_subject(name)
    with Cluster(tmp_path / "cluster", tls_flags=[*authority.flags("server"), *authority.flags("peer", "peer-")]) as cluster:
        member = cluster.start().nodes[0]
        member.authority = authority
        assert etcdctl(member, "client", "put", "k", "v").stdout == "OK\n"

        def own_command(ca=paths("ca")):
            return run([BINARY, "member", "list", f"--endpoints=https://{member.endpoint}", f"--cacert={ca}",
                        f"--cert={paths('client')}", f"--key={paths('client-key')}"])

        assert own_command().returncode == 0, own_command().stderr
        assert "signature failure" in own_command(Authority(tmp_path / "same-name").path("ca")).stderr
        authority.issue_with_own_subject("server", "IP:10.0.0.7")
        assert "is not valid for 127.0.0.1" in own_command().stderr
        request = run(["openssl", "req", "-new", "-key", paths("server-key"), "-subj", "/CN=ca"]).stdout
        expired = run(["openssl", "x509", "-req", "-CA", paths("ca"), "-CAkey", paths("ca-key"), "-days", "-1"], request)
        paths("server").write_text(expired.stdout)
        assert "certificate has expired" in own_command().stderr


def test_an_authority_that_the_file_rejects_is_not_trusted(tmp_path):
    """The root has signed it, and a client shows it. But the file of authorities excludes it for clients."""
    def openssl(words):
        subprocess.run(f"openssl {words}", shell=True, check=True, capture_output=True, cwd=tmp_path)

    def issue(name, issuer, extension):
        (tmp_path / "extensions").write_text(extension)
        openssl(f"req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout {name}.key -subj /CN={name} -out request")
        openssl(f"x509 -req -in request -days 2 -extfile extensions -out {name}.crt " +
                (f"-CA {issuer}.crt -CAkey {issuer}.key" if issuer else f"-signkey {name}.key"))

    def ask(name, port):
        context = ssl.create_default_context(cafile=tmp_path / "root.crt")
        context.load_cert_chain(tmp_path / f"{name}.crt", tmp_path / f"{name}.key")
        return urllib.request.urlopen(f"https://127.0.0.1:{port}/version", context=context, timeout=60).status

    issue("root", None, "basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign")
    issue("rejected", "root", "basicConstraints=critical,CA:TRUE")
    issue("server", "root", "subjectAltName=IP:127.0.0.1")
    issue("good", "root", "extendedKeyUsage=clientAuth")
    issue("bad", "rejected", "extendedKeyUsage=clientAuth")
    openssl("x509 -in rejected.crt >> bad.crt")
    openssl("x509 -in rejected.crt -addreject clientAuth -trustout | cat root.crt - > authorities")
    with Cluster(tmp_path / "cluster", size=1) as cluster:
        [node], [port] = cluster.nodes, free_ports(1)
        node.extra_flags = [f"--listen-client-urls=http://{node.endpoint},https://127.0.0.1:{port}", f"--cert-file={tmp_path}/server.crt",
                            f"--key-file={tmp_path}/server.key", f"--trusted-ca-file={tmp_path}/authorities", "--client-cert-auth"]
        cluster.start()
        assert ask("good", port) == 200
        with pytest.raises(OSError):
            ask("bad", port)
