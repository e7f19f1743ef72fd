"""`quorate import etcd` takes over what a real etcd has acknowledged, also what only its log has."""

import contextlib
import json
import os
import re
import subprocess
import urllib.request

import pytest

from etcd_client import Client, pb
from etcd_move import Move
from processes import BINARY, CALL_SECONDS, HANG_SECONDS, Cluster, free_ports, wait_until

FOR_EVERY_PROTOCOL = False


def etcdctl(endpoint, *words, code=0):
    done = subprocess.run(["etcdctl", f"--endpoints={endpoint}", PATIENT, *map(str, words)], capture_output=True, text=True,
                          env={**os.environ, "ETCDCTL_API": "3"}, timeout=HANG_SECONDS)
    assert done.returncode == code, done.stderr
    return done.stdout


def everything(endpoint, compacted, *flags):
    """All keys with their revisions, now and at each revision that is left, and the leases."""
    now = json.loads(etcdctl(endpoint, *flags, "get", "", "--from-key", "-w", "json"))
    revision = now["header"]["revision"]
    history = [json.loads(etcdctl(endpoint, *flags, "get", "", "--from-key", "-w", "json", f"--rev={at}")).get("kvs")
               for at in range(compacted, revision)]
    leases = sorted(etcdctl(endpoint, *flags, "lease", "list").split("\n")[1:])
    return revision, now.get("kvs"), history, leases


def fill(endpoint):
    """Returns the compacted revision."""
    for number in range(30):
        etcdctl(endpoint, "put", f"key{number % 7}", f"value{number}")
    lease = etcdctl(endpoint, "lease", "grant", 6000).split()[1]
    etcdctl(endpoint, "put", "session", "alive", f"--lease={lease}")
    gone = etcdctl(endpoint, "lease", "grant", 6000).split()[1]
    etcdctl(endpoint, "put", "gone", "soon", f"--lease={gone}")
    etcdctl(endpoint, "lease", "revoke", gone)
    etcdctl(endpoint, "del", "key1", "key3")
    etcdctl(endpoint, "compact", 12)
    subprocess.run(["etcdctl", f"--endpoints={endpoint}", "txn"], env={**os.environ, "ETCDCTL_API": "3"}, check=True, text=True,
                   input='value("key5") = "value26"\n\nput both one\nput and two\n\ndel key5\n\n', stdout=subprocess.DEVNULL)
    return 12


PATIENT = f"--dial-timeout={CALL_SECONDS}s"  # it includes the login, which is costly
ROOT = "--user=root:secret"


def users(endpoint):
    """The rights of each user and role."""
    return {words: etcdctl(endpoint, ROOT, *words.split())
            for words in ("user list", "role list", "user get root", "user get ann", "user get bob", "role get r", "role get w")}


def change_users(endpoint):
    """Changes of users and requests of users, in turn. etcd refuses some of them only when it executes its log."""
    for command in ("user add root:secret", "user grant-role root root", "auth enable",
                    # etcd 3.4 writes its database here, and has the rest only in its log. Later versions write it more
                    # often.
                    f"{ROOT} user add bob:pw", f"{ROOT} user add gone:pw", f"{ROOT} role add temporary",
                    f"{ROOT} user grant-role bob temporary", f"{ROOT} role delete temporary", f"{ROOT} user delete gone",
                    f"{ROOT} user add ann:old", f"{ROOT} role add r", f"{ROOT} role add w", f"{ROOT} user grant-role ann w",
                    f"{ROOT} user grant-role ann r",
                    f"{ROOT} role grant-permission w readwrite a c", f"{ROOT} role grant-permission w write x",
                    f"{ROOT} role grant-permission r read m", "--user=ann:old put a 1", "--user=ann:old put b 2",
                    f"{ROOT} put secret 3"):
        etcdctl(endpoint, *command.split())
    assert etcdctl(endpoint, "--user=ann:old", "put", "secret", "stolen", code=1) == ""
    assert etcdctl(endpoint, "put", "a", "anonymous", code=1) == ""
    etcdctl(endpoint, ROOT, "role", "revoke-permission", "w", "a", "c")
    assert etcdctl(endpoint, "--user=ann:old", "put", "a", "too late", code=1) == ""
    subprocess.run(["etcdctl", f"--endpoints={endpoint}", ROOT, PATIENT, "user", "passwd", "ann", "--interactive=false"], check=True,
                   env={**os.environ, "ETCDCTL_API": "3"}, input="new\n", text=True, stdout=subprocess.DEVNULL)
    lease = etcdctl(endpoint, "--user=ann:new", "lease", "grant", 6000).split()[1]
    etcdctl(endpoint, "--user=ann:new", "put", "x", "4", f"--lease={lease}")


def run_import(*words, code=0):
    done = subprocess.run([BINARY, "import", "etcd", *map(str, words)], capture_output=True, text=True, timeout=60)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def test_all_that_a_killed_etcd_acknowledged(tmp_path, start_etcd):
    endpoint = start_etcd(tmp_path / "etcd", free_ports(1)[0], "--backend-batch-interval=10m", "--backend-batch-limit=20")
    compacted = fill(endpoint)
    before = everything(endpoint, compacted)
    assert "is still running" in run_import(tmp_path / "etcd", f"--data-dir={tmp_path / 'new'}", code=1)
    start_etcd.kill()  # the newest requests are only in its log, because it writes its database rarely

    with Cluster(tmp_path / "cluster") as cluster:
        for node in cluster.nodes:
            said = run_import(tmp_path / "etcd", f"--name={node.name}", f"--data-dir={node.data_dir}",
                              f"--initial-cluster={cluster.initial_cluster()}", f"--initial-cluster-token={cluster.token}")
            assert "later requests" in said and " 0 later requests" not in said
        cluster.start()
        for node in cluster.nodes:
            assert everything(node.endpoint, compacted) == before
        etcdctl(cluster.nodes[0].endpoint, "put", "after", "import")


def test_users_and_their_requests_in_the_log(tmp_path, start_etcd):
    peer = free_ports(1)[0]
    flags = [f"--wal-dir={tmp_path / 'wal'}", "--backend-batch-interval=10m", "--backend-batch-limit=100000"]
    change_users(start_etcd(tmp_path / "etcd", peer, *flags))
    start_etcd.kill()
    with Cluster(tmp_path / "cluster") as cluster:
        for node in cluster.nodes:
            said = run_import(tmp_path / "etcd", f"--etcd-wal-dir={tmp_path / 'wal'}", f"--name={node.name}",
                              f"--data-dir={node.data_dir}", f"--initial-cluster={cluster.initial_cluster()}",
                              f"--initial-cluster-token={cluster.token}")
            assert int(re.search(r"(\d+) later requests", said)[1]) > 1, said
        endpoint = start_etcd(tmp_path / "etcd", peer, *flags)  # executes the same log
        before = everything(endpoint, 1, ROOT), users(endpoint)
        with urllib.request.urlopen(f"http://{endpoint}/metrics", timeout=CALL_SECONDS) as page:
            revision = int(re.search(r"^etcd_debugging_auth_revision (\d+)", page.read().decode(), re.M)[1])
        start_etcd.kill()

        cluster.start()  # Members with different hashes of the passwords would refuse each other.
        for node in cluster.nodes:
            assert (everything(node.endpoint, 1, ROOT), users(node.endpoint)) == before
            etcdctl(node.endpoint, "--user=ann:old", "put", "x", "5", code=2)
            etcdctl(node.endpoint, "--user=ann:new", "put", "secret", "5", code=1)
            etcdctl(node.endpoint, "--user=bob:pw", "user", "get", "bob")
            status = Client(node.endpoint).call("Auth", "AuthStatus", pb.AuthStatusRequest(), pb.AuthStatusResponse)
            assert (status.enabled, status.authRevision) == (True, revision)
        etcdctl(cluster.nodes[0].endpoint, "--user=ann:new", "put", "x", "5")


@pytest.mark.parametrize("snapshot_count", [2, 1000])
def test_needs_the_directories_of_a_majority(tmp_path, start_etcd, snapshot_count):
    """etcd keeps its members in a snapshot, and in the log after it."""
    def directories(*nodes):
        return [*(f"--etcd-wal-dir={tmp_path / node.name}.wal" for node in nodes), *(node.data_dir for node in nodes)]

    def imported_value(name, *words):
        with Cluster(tmp_path / name, size=1) as cluster:
            node = cluster.nodes[0]
            run_import(*words, f"--name={node.name}", f"--data-dir={node.data_dir}", f"--initial-cluster={cluster.initial_cluster()}",
                       f"--initial-cluster-token={cluster.token}")
            cluster.start()
            return etcdctl(node.endpoint, "get", "key", "--print-value-only").strip()

    move = Move(tmp_path, flags=[f"--snapshot-count={snapshot_count}"])
    behind, current, _ = move.etcd.nodes
    for node in move.etcd.nodes:
        node.extra_flags = [f"--wal-dir={tmp_path / node.name}.wal"]
    with move:
        etcdctl(behind.endpoint, "put", "key", "old")
        behind.kill()
        wait_until(lambda: "OK\n" in move.run("etcdctl", "put", "key", "new", endpoints=current.endpoint, code=None), "a write succeeds")
    start_etcd(tmp_path / "other", free_ports(1)[0], f"--wal-dir={tmp_path / 'other.wal'}")
    start_etcd.kill()

    target = f"--data-dir={tmp_path / 'refused'}"
    for nodes in ([behind], [current], [behind, behind]):
        assert "only 1 of etcd's 3 voters" in run_import(*directories(*nodes), target, code=1)
    assert "belongs to cluster" in run_import(*directories(behind, current), f"--etcd-wal-dir={tmp_path / 'other.wal'}", tmp_path / "other",
                                              target, code=1)
    assert "one --etcd-wal-dir for each" in run_import(*directories(behind), current.data_dir, target, code=2)
    assert not (tmp_path / "refused").exists()

    assert imported_value("majority", *directories(behind, current)) == "new"
    assert imported_value("minority", "--accept", "lost-writes", *directories(behind)) == "old"


def test_the_last_term_is_known_although_the_newest_wal_file_has_no_entry(tmp_path, start_etcd):
    """Otherwise a lagging member would look more up-to-date."""
    endpoint = start_etcd(tmp_path / "etcd", free_ports(1)[0], "--backend-batch-limit=1")
    with contextlib.closing(Client(endpoint)) as client:
        while len(list((tmp_path / "etcd/member/wal").glob("*.wal"))) == 1:
            client.put(b"key", bytes(1_000_000))
    etcdctl(endpoint, "defrag")  # commits the database, and logs nothing
    start_etcd.kill()
    assert "and term 2" in run_import(tmp_path / "etcd", f"--data-dir={tmp_path / 'new'}")


def test_a_watch_goes_on_through_the_move(tmp_path, start_etcd):
    endpoint = start_etcd(tmp_path / "etcd", free_ports(1)[0])
    for command in ("user add root:secret", "user grant-role root root", "auth enable"):
        etcdctl(endpoint, *command.split())
    seen = tmp_path / "seen"
    with open(seen, "wb") as output:
        watch = subprocess.Popen(["etcdctl", f"--endpoints={endpoint}", ROOT, PATIENT, "watch", "key"], stdout=output,
                                 stderr=subprocess.DEVNULL, env={**os.environ, "ETCDCTL_API": "3"})
    try:
        # The watch begins at some revision after this; from its first event on it must miss nothing.
        wait_until(lambda: etcdctl(endpoint, ROOT, "put", "key", "of etcd") and seen.read_text(), "the watch has begun")
        start_etcd.kill()
        with Cluster(tmp_path / "cluster", size=1) as cluster:
            node = cluster.nodes[0]
            node.client_port = int(endpoint.split(":")[1])
            run_import(tmp_path / "etcd", f"--name={node.name}", f"--data-dir={node.data_dir}",
                       f"--initial-cluster={cluster.initial_cluster()}", f"--initial-cluster-token={cluster.token}")
            cluster.start()
            for value in ("first", "second"):
                etcdctl(endpoint, ROOT, "put", "key", value)
            wait_until(lambda: seen.read_text().endswith("of etcd\nPUT\nkey\nfirst\nPUT\nkey\nsecond\n"), "both events")
    finally:
        watch.kill()
        watch.wait()


@pytest.mark.parametrize("name, directory, complaint", [
    ("nothing there", "missing", "no member/snap/db"),
    ("no log", "without_log", "no etcd WAL files"),
])
def test_refuses_what_is_not_a_whole_directory(tmp_path, start_etcd, name, directory, complaint):
    if directory == "without_log":
        start_etcd(tmp_path / directory, free_ports(1)[0])
        start_etcd.kill()
        for file in (tmp_path / directory / "member/wal").iterdir():
            file.unlink()
    assert complaint in run_import(tmp_path / directory, f"--data-dir={tmp_path / 'new'}", code=1), name
    assert not (tmp_path / "new").exists()


@pytest.mark.parametrize("state", ["new", "existing"])
def test_a_member_that_is_pointed_at_etcd_names_the_way_to_move(tmp_path, start_etcd, state):
    with Cluster(tmp_path / "cluster", size=2, extra_flags=[f"--initial-cluster-state={state}"]) as cluster:
        ours, theirs = cluster.nodes
        start_etcd(tmp_path / "etcd", theirs.peer_port, "--heartbeat-interval=10", "--election-timeout=50")
        ours.start()
        wait_until(lambda: "quorate import etcd" in ours.log(), "the advice")
        assert "checksum" not in ours.log()
