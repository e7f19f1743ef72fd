"""The right to read the whole tree, and backups without a quorum."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import urllib.request

import grpc
import pytest
from kazoo.security import make_digest_acl

from backups import contents, figures, fill
from etcd_client import Client
from processes import BINARY, Cluster, wait_until
from raw_client import encode
from repository import Repository, now_ms
from test_auth import PASSWORD, add_user, enable, login
from zookeeper_tree import Tree

FOR_EVERY_PROTOCOL = False
ROOT_USER = f"--user=root:{PASSWORD}"
NOBODY = 65534


def quorate(*words, **options):
    done = subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True, timeout=300, **options)
    return done.stdout + done.stderr


def is_denied(target, source, service, metadata=()):
    """Reports a backup of `service`, with a hold on the log."""
    report = encode([(1, 5), (2, b"id"), (3, 1), (7, service), (8, now_ms())])
    with grpc.insecure_channel(target, [("grpc.default_authority", "localhost")]) as channel:
        call = channel.unary_unary("/quorate.v1.Operator/Inspect")
        return b"permission denied" in call(encode([(1, b"backup/" + source), (2, report)]), timeout=60, metadata=metadata)


def test_nothing_that_a_client_sets_opens_the_tree(tmp_path):
    (logins := tmp_path / "logins").write_text("backup:one\n")
    with Cluster(tmp_path / "c", 1, ["--bcrypt-cost=4"]) as cluster:
        tree = Tree(cluster, f"file:{logins},etcd:keeper")
        at = f"--endpoints={cluster.start().endpoints}"

        def has_right(*flags):
            said, top = quorate("backup", "create", tmp_path / "backups", "--services=zookeeper", at, *flags), quorate("top", at, *flags)
            assert ("created backup" in said) != ("permission denied" in said), said
            assert ("/private/" in top) == ("created backup" in said) and "bare-secret" not in top, top
            return "created backup" in said

        with tree.client(auth_data=[("digest", "bare-secret")], timeout=40) as client:
            client.exists("/private/name", watch=print)
            assert not has_right() and not has_right("--user=keeper:any")
            assert has_right(f"--zookeeper-login-file={logins}") and not has_right("--zookeeper-login=backup:two")
            assert is_denied(cluster.endpoints, b"zookeeper", b"zookeeper") and is_denied(cluster.endpoints, b"etcd", b"zookeeper")
            assert not is_denied(cluster.endpoints, b"etcd", b"etcd")

            client.set_acls("/", [make_digest_acl("thief", "x", all=True)])
            root = enable(cluster, "backup:one")
            for name in ("keeper", "guest"):
                add_user(root, name, name)
            assert not has_right(ROOT_USER, "--zookeeper-login=thief:x")
            assert has_right(f"--user=keeper:{PASSWORD}") and not has_right(f"--user=guest:{PASSWORD}")
            assert "permission denied" in quorate("top", at, f"--user=guest:{PASSWORD}")


@pytest.mark.parametrize("threads", [0, 2])
def test_the_owner_has_the_right_at_the_socket_but_cannot_lend_it(tmp_path, threads):
    with tempfile.TemporaryDirectory(dir="/tmp") as folder, Cluster(tmp_path / "c", 1) as cluster:
        tree, (node,), socket = Tree(cluster, None), cluster.nodes, f"unix:{folder}/socket"
        node.extra_flags += [f"--listen-client-urls={node.client_urls},{socket}"]
        node.environment["ETCD_CLIENT_THREADS"] = str(threads)
        cluster.start()
        assert "created backup" in quorate("backup", "create", tmp_path / "backups", f"--endpoints={socket}")
        assert not is_denied(socket, b"zookeeper", b"zookeeper")
        assert is_denied(node.endpoint, b"zookeeper", b"zookeeper")
        assert is_denied(socket, b"zookeeper", b"zookeeper", [("grpcgateway-accept", "application/json")])
        with tree.client(timeout=40) as client:
            client.exists("/private/name", watch=print)
            page = urllib.request.Request(f"http://{node.endpoint}/ui/data/top", headers={"X-Quorate-Page": "1"})
            assert json.load(urllib.request.urlopen(page, timeout=60))["withheld"] == ["zookeeper"]
            assert "/private/" in quorate("top", f"--endpoints={socket}")
            if os.geteuid() == 0:
                for path in (folder, f"{folder}/socket"):
                    os.chmod(path, 0o777)
                said = quorate("top", f"--endpoints={socket}", executable=shutil.copy(BINARY, folder), user=NOBODY, cwd=folder)
                assert "rows of zookeeper are left out" in said and "/private/" not in said


def test_a_survivor_is_found_and_saved_with_its_password(tmp_path):
    repository = Repository(tmp_path / "backups")
    with Cluster(tmp_path / "old", 4, ["--bcrypt-cost=4"]) as old, Cluster(tmp_path / "new", 1) as new:
        (logins := tmp_path / "logins").write_text("backup:one\n")
        Tree(old, f"etcd:root,file:{logins}")
        add_user(enable(old.start(), "backup:one"), "guest", "guest")
        stale, newest, *lost = old.nodes
        stale.stop()
        old.leader()
        login(newest.endpoint).put(b"last", b"write")
        for node in lost:
            node.kill()
        at = f"--endpoints={newest.endpoint}"
        wait_until(lambda: quorate("status", at, ROOT_USER).count("n2 has the newest data") == 2, "both services lack a quorum")
        assert re.search("consequence: etcd .*no majority", quorate("doctor", at, ROOT_USER))
        assert "no node is reachable" in quorate("status", f"--endpoints={lost[0].endpoint}", ROOT_USER)
        for flags, reason in (([], "user name is empty"), (["--user=root:wrong"], "authentication failed"), ([f"--user=guest:{PASSWORD}"], "permission denied")):
            assert reason in repository.run("create", "--without-quorum", at, *flags, code=1)
            assert reason in quorate("snapshot", "save", tmp_path / "file", at, *flags)
        assert "all records are readable" in quorate("snapshot", "save", tmp_path / "file", at, ROOT_USER, "--accept=lost-writes")
        repository.run("create", "--without-quorum", at, ROOT_USER)

        newest.kill()
        newest.start()
        stale.start()
        wait_until(lambda: "etcd has lost its quorum; of the members that responded, n2" in (said := quorate("status", f"--endpoints={old.endpoints}", ROOT_USER))
                   and not re.search(r"^n1 +down", said, re.M), "restarted survivors are compared by their logs")
        Tree(new)
        repository.restore(new)
        assert login(new.start().endpoints).range(b"last").kvs[0].value == b"write"


def test_a_stopped_member_is_saved_and_left_unchanged(tmp_path):
    repository = Repository(tmp_path / "backups")
    with Cluster(tmp_path / "old", 1) as old, Cluster(tmp_path / "new", 1) as new:
        tree, (node,) = Tree(old), old.nodes
        fill(old.start().endpoints)
        repository.create(old)
        assert "is in use" in repository.run("create", "--data-dir", node.data_dir, code=1)
        node.stop()  # so that there are records, and a log after them that is larger than the reader's cache
        client = Client(old.start().endpoints)
        revision = [client.put(b"%d" % (number % 2), os.urandom(1_000_000), timeout=60) for number in range(8)][-1].header.revision
        store = contents(node.endpoint, revision)
        with tree.client() as znodes:
            znodes.create("/last", b"write")
        node.kill()

        def files():
            return {path: (path.stat().st_size, path.stat().st_mtime_ns) for path in node.data_dir.rglob("*")}

        before = files()
        repository.run("create", "--data-dir", node.data_dir)
        assert "complete" in quorate("snapshot", "save", tmp_path / "file", "--data-dir", node.data_dir)
        assert "cannot be saved" in repository.run("create", "--data-dir", node.data_dir, "--services=ranges", code=1)
        assert files() == before and figures(tmp_path / "file")["revision"] == revision
        online, offline = repository.windows()
        assert online["timeline"] == offline["timeline"]
        repository.run("verify")
        tree = Tree(new)
        repository.restore(new, "--keep-revisions")
        assert contents(new.start().endpoints, revision) == store
        with tree.client() as znodes:
            assert znodes.get("/last")[0] == b"write"
