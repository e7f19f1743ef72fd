"""`quorate serve --check`, the settings in the log of a start, and Java's options on a real server."""

import json
import os
import re
import subprocess

import pytest
from certificates import Authority
from kazoo.exceptions import NoAuthError
from kazoo.security import make_digest_acl
from processes import BINARY, Cluster, consensus, free_ports, wait_until
from zookeeper_servers import SUPER_USER, Server, ask, client

FOR_EVERY_PROTOCOL = False


def run(command, folder, **variables):
    return subprocess.run(command, capture_output=True, text=True, timeout=60, cwd=folder, env={**os.environ, **variables}, check=False)


def check(folder, *flags, **variables):
    return run([BINARY, "serve", "--check", *flags], folder, **variables)


def test_a_check_names_sources_and_creates_nothing(tmp_path):
    (tmp_path / "etcd.yaml").write_text("name: n1\ndata-dir: a/data\nwal-dir: b/wal\nlog-outputs: [c/log]\nauto-tls: yes\n"
                                        "initial-cluster-token: private\n")
    done = check(tmp_path, "--config-file=etcd.yaml", "--audit-log-output=d/audit", ETCD_MAX_CLUSTER_VERSION="0.8")
    assert done.returncode == 0, done.stderr
    for line in ("--data-dir=a/data  # etcd.yaml, line 2", "--max-cluster-version=0.8  # ETCD_MAX_CLUSTER_VERSION",
                 "--audit-log-output=d/audit  # command line", "--heartbeat-interval=100  # default"):
        assert line in done.stdout.splitlines()
    assert done.stdout.splitlines()[-1].startswith("a start would ")
    assert "private" not in done.stdout + done.stderr
    assert os.listdir(tmp_path) == ["etcd.yaml"]


def test_a_hold_at_an_unsupported_release_is_refused(tmp_path):
    done = check(tmp_path, "--max-cluster-version=0.7")
    assert done.returncode != 0 and "--max-cluster-version" in done.stderr and "release that hold first" in done.stderr


def test_a_check_warns_of_a_url_without_tls(tmp_path):
    assert "ignoring client cert auth for this URL" in check(tmp_path, "--client-cert-auth").stderr


def test_a_check_does_not_register_for_discovery(tmp_path):
    done = check(tmp_path, "--discovery-token=a", f"--discovery-endpoints=127.0.0.1:{free_ports(1)[0]}")
    assert done.returncode == 0 and "does not register" in done.stderr, done.stderr


@pytest.mark.parametrize("flags", [
    "--cert-file={} --key-file=server-key.pem", "--cert-file=server.pem --key-file={}",
    "--cert-file=server.pem --key-file=server-key.pem --trusted-ca-file={}", "--client-crl-file={}",
    "--peer-cert-file=server.pem --peer-key-file=server-key.pem --peer-client-cert-file={} --peer-client-key-file=server-key.pem",
    "--auth-token=jwt,sign-method=ES256,priv-key={}", "--members-file={}", "--zookeeper-config={}",
    "--zookeeper-listen=127.0.0.1:1 --zookeeper-jaas-file={}", "--log-outputs={}/log", "--wal-dir={}/wal",
    "--tikv-raw-listen=127.0.0.1:1 --tikv-cert-file={} --tikv-key-file=server-key.pem"])
def test_a_check_reads_each_file(tmp_path, flags):
    Authority(tmp_path).issue("server", "server")
    (tmp_path / "nonsense").write_text("nonsense\n")
    done = check(tmp_path, *flags.format("nonsense").split())
    assert done.returncode in (1, 2) and "nonsense" in done.stderr.splitlines()[-1], done.stderr


def test_a_check_beside_the_member_and_the_log_of_its_start(tmp_path):
    with Cluster(tmp_path / "c", size=1, data_dirs=[tmp_path / "a" / "b" / "data"]) as cluster:
        node = cluster.nodes[0]
        node.extra_flags = ["--max-txn-ops=1e3", "--pre-vote=on", f"--wal-dir={tmp_path}/d/e/wal/"]
        cluster.start()
        assert (tmp_path / "a").stat().st_mode & 0o777 == 0o700
        start = next(json.loads(line) for line in node.log().splitlines() if "starting Quorate" in line)
        assert "max-txn-ops=1000" in start["settings"] and "pre-vote" not in start["settings"]
        assert start["release"] in run([BINARY, "--version"], tmp_path).stdout and re.fullmatch("[0-9a-f]{12,}|unknown", start["commit"])
        done = run([*node.arguments(), "--check"], tmp_path)
        assert done.returncode == 0 and "a start would " in done.stdout, done.stderr
        refused = run([*node.arguments(), "--check", "--consensus=" + ("zab" if consensus() == "raft" else "raft")], tmp_path)
        assert refused.returncode == 1, refused.stdout[-300:]
        assert node.healthy()


def test_a_check_refuses_the_directories_that_a_start_refuses(tmp_path):
    def assert_both_refuse(reason, *flags):
        checked = check(tmp_path, *node.arguments()[2:], *flags)
        started = run([*node.arguments(), *flags], tmp_path)
        assert (checked.returncode, started.returncode) == (1, 1) and reason in checked.stderr and reason in started.stderr

    with Cluster(tmp_path / "c", 1) as cluster:
        (node,) = cluster.start().nodes
        node.stop()
        assert_both_refuse("has its log in its log/ subdirectory", f"--wal-dir={tmp_path}/wal")
        assert_both_refuse("is not empty", f"--data-dir={tmp_path}/new", f"--wal-dir={node.data_dir}")
        (tmp_path / "file.yml").write_text("name: other\n")
        assert_both_refuse("are ignored beside a configuration file", f"--config-file={tmp_path}/file.yml")
        (tmp_path / "etcd/member/snap").mkdir(parents=True)
        (tmp_path / "etcd/member/snap/db").touch()
        assert_both_refuse("give its parent", f"--data-dir={tmp_path}/etcd/member")
        assert_both_refuse("but not its log", f"--data-dir={tmp_path}/etcd")
        (node.data_dir / "log").rename(tmp_path / "log")
        assert_both_refuse("is missing")
        (node.data_dir / "identity").unlink()
        assert_both_refuse("no identity")


def test_the_superuser_needs_no_zoo_cfg(tmp_path, monkeypatch):
    monkeypatch.setenv("JVMFLAGS", SUPER_USER)
    with Cluster(tmp_path / "c", size=1) as cluster:
        server = Server(tmp_path / "unused", free_ports(1)[0], "")
        cluster.nodes[0].extra_flags = [f"--zookeeper-listen=127.0.0.1:{server.port}"]
        cluster.start()
        wait_until(lambda: "Mode: " in ask(server.port, "srvr"), "the tree is served")
        with client(server) as anyone, client(server, auth_data=[("digest", "super:secret")]) as superuser:
            anyone.create("/hers", b"x", acl=[make_digest_acl("alice", "a", all=True)])
            assert superuser.get("/hers")[0] == b"x"
            with pytest.raises(NoAuthError):
                anyone.get("/hers")
