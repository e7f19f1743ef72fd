"""The commands take arguments and files as people write them, and users' text stays text."""

import codecs
import datetime
import json
import os
import pty
import re
import subprocess

import grpc
import pytest

from etcd_client import Client
from processes import BINARY, Cluster, wait_until
from ranges import RangeCluster
from test_auth import login
from zookeeper_tree import Tree

FOR_EVERY_PROTOCOL = False
#: How editors save a text.
EDITORS = {
    "crlf": lambda text: text.replace("\n", "\r\n").encode(),
    "cr": lambda text: text.replace("\n", "\r").encode(),
    "mark": lambda text: codecs.BOM_UTF8 + text.encode(),
    "utf-16": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "blank lines": lambda text: f"\n{text}\n".encode(),
}


@pytest.fixture
def run(tmp_path):
    """Runs a command in the empty folder `work`."""
    (tmp_path / "work").mkdir()

    def command(*words, code=0, variables=None):
        done = subprocess.run([BINARY, *map(str, words)], cwd=tmp_path / "work", env=os.environ | (variables or {}),
                              capture_output=True, text=True, timeout=120)
        assert done.returncode == code, f"{words}: {done.stdout}{done.stderr}"
        return done.stdout + done.stderr

    return command


def test_an_empty_argument_is_an_error(run, tmp_path):
    for line in ("backup create b --encryption-key-file", "restore b --to-revision", "restore b --to-zxid", "restore b --backup",
                 "restore b --data-dir", "backup prune b --keep=1 --timeline", "backup undo b --apply --prefix", "backup create b --services",
                 "snapshot save f --data-dir", "status --endpoints", "status --cacert", "range recover --lost", "dev reset --data-dir"):
        *words, flag = line.split()
        for empty in ([flag, ""], [flag + "="], [flag + "=", "--help"]):
            assert f"{flag}: must not be empty" in run(*words, *empty, code=2)
    assert "REPOSITORY: must not be empty" in run("backup", "list", "", code=2)
    assert "empty argument" in run("dev", "reset", "--yes=", code=2)
    assert "$QUORATE_ENCRYPTION_KEY_FILE: must not be empty" in run("backup", "create", "b", code=2, variables={"QUORATE_ENCRYPTION_KEY_FILE": ""})
    assert not list((tmp_path / "work").iterdir())


def test_what_looks_remote_is_no_local_path(run, tmp_path):
    for path in ("s3:/b/x", "s3:b", "host:/backups", "me@10.0.0.12:22/b", "[::1]:/b", r"\\host\share", "~/b", "$HOME/b"):
        for words in (["backup", "create", path], ["snapshot", "save", path], ["export", "zookeeper", "n1", "--to", path],
                      ["restore", "b", f"--data-dir={path}"]):
            assert "For a local path of that name" in run(*words, code=2)
    assert "remote address" in run("export", "zookeeper", "n1", "--to", "s3://b/x", code=2)
    assert not list((tmp_path / "work").iterdir())
    for path in ("./host:b", "backup-2027-01-04T12:00:00+01:00"):
        (tmp_path / "work" / path).mkdir()
        assert "can be written" in run("backup", "check", path)


def test_numbers_durations_times_and_keys(run, tmp_path):
    key = tmp_path / "key"
    key.write_text(text := "0123456789abcdef" * 4 + "\n")
    with Cluster(tmp_path / "c", 1) as cluster:
        at = f"--endpoints={cluster.start().endpoints}"
        for _ in range(9):
            Client(cluster.endpoints).put(b"key", b"value")
        run("backup", "create", "b", at, "--keep-for=7d", "--wait=2m", "--disk-reserve-bytes=1MiB", "--user=", "--password=",
            variables={"ETCDCTL_CACERT": ""})
        run("backup", "create", "clean", at, "--encryption-key-file", key)
        assert "0 to undo" in run("backup", "undo", "b", "--all-keys", at)
        key.write_bytes(EDITORS["mark"](text))
        run("backup", "create", "marked", at, "--encryption-key-file", key)
    for number, revision in enumerate(("010", "0xa", "1e1")):
        assert "revision 10" in run("restore", "b", "--to-revision", revision, f"--data-dir=r{number}")
    assert "must be a whole number" in run("restore", "b", "--to-revision=-010", code=2)

    past = datetime.datetime(2020, 1, 2, 4, 4, 5, tzinfo=datetime.timezone(datetime.timedelta(hours=1)))
    for time in (past.isoformat(" "), past.strftime("%FT%T%z")):
        assert "2020-01-02T03:04:05" in run("restore", "b", "--to-time", time, code=1)
    assert "with a zone" in run("restore", "b", "--to-time=2020-01-02 03:04:05", code=2)

    run("backup", "verify", "marked", "--encryption-key-file", key)
    for save in EDITORS.values():
        key.write_bytes(save(text))
        run("backup", "verify", "clean", "--encryption-key-file", key)
    key.write_bytes(EDITORS["mark"](text.upper()))
    assert "another key" in run("backup", "verify", "clean", "--encryption-key-file", key, code=1)


def test_users_passwords_and_logins_as_editors_save_them(run, tmp_path):
    users, passwords, logins = tmp_path / "users", tmp_path / "passwords", tmp_path / "logins"
    passwords.mkdir()
    logins.write_text("backup:one\n")
    with Cluster(tmp_path / "c", 1, ["--bcrypt-cost=4"]) as cluster:
        Tree(cluster, f"file:{logins}")
        at = f"--endpoints={cluster.start().endpoints}"
        wait_until(cluster.nodes[0].cluster_version, "the cluster has a version")
        for save in EDITORS.values():
            users.write_bytes(save("app readwrite /app/\n# others\napp\tWrite \"/a b/\"  # quoted\n'app' write '/c/'\n"))
            for name in ("root", "app"):
                (passwords / name).write_bytes(save(f"{name} é\n"))
            run("user", "apply", users, "--passwords", passwords, at, "--zookeeper-login-file", logins)
            login(cluster.endpoints, "root", "root é").put(b"any", b"")
            app = login(cluster.endpoints, "app", "app é")
            for prefix in (b"/app/", b"/a b/", b"/c/"):
                app.put(prefix + b"key", b"")
            with pytest.raises(grpc.RpcError, match="permission denied"):
                app.put(b"/other", b"")
            (tmp_path / "login").write_bytes(save("backup:one\n"))
            run("backup", "create", "b", at, "--user=root", "--zookeeper-login-file", tmp_path / "login",
                variables={"ETCDCTL_PASSWORD": "\ufeffroot é\r\n"})


def test_an_ambiguous_users_file_changes_nothing(run, tmp_path):
    def refusal(users, password):
        (tmp_path / "users").write_text(users)
        (tmp_path / "root").write_text(password)
        (tmp_path / "app").write_text("secret")
        return run("user", "apply", tmp_path / "users", "--passwords", tmp_path, "--endpoints=127.0.0.1:1", code=2)

    for line, cause in (('app read "/a', "not closed"), ('app read ""', "empty"), ("app read “/a”", "typographic"), ("app read #all", "comment"),
                        ("app read /a\u00a0", "invisible"), ("app read /a /b", "must have the form")):
        assert re.search(f"line 2.*{cause}", refusal(f"app read /\n{line}\n", "secret"))
    for password, cause in (("secret \n", "white space"), ('"secret"', "in quotes"), ("# root\nsecret\n", "comment"), ("\r\n", "empty")):
        said = refusal("", password)
        assert cause in said and "secret" not in said


def test_names_and_labels_stay_text(run, tmp_path):
    label, name = "h\x1b[2J\x9b\nforged", "db 1$(touch x)'"
    with RangeCluster(tmp_path / "c", 2, [f"--host-label={label}"]) as cluster:
        at = f"--endpoints={cluster.start().endpoints}"
        outputs = [subprocess.run([BINARY, *words, at], capture_output=True, text=True, timeout=120).stdout
                   for words in (["status"], ["doctor"], ["range", "list-nodes"], ["range", "show", "--at", ""])]
        for said in outputs:
            assert r"h\x1b[2J\xc2\x9b" in said and not re.search("[\x1b\x9b]|\nforged", said), said
        assert json.dumps(label.split()[0]).strip('"') in json.dumps(json.loads(run("range", "list-nodes", at, "-w", "json")))

        for save in EDITORS.values():
            (tmp_path / "keys").write_bytes(save("a\n#b\n"))
            run("range", "split", "--file", tmp_path / "keys", at)
        assert [one["start"] for one in cluster.ranges()] == ["", "#b", "a"]

        advice = run("member", "add", name, "http://127.0.0.1:1", at)
        start, promote = re.search(r"\n  (quorate serve.*)\nOnce.*: (quorate member.*)", advice, re.S).groups()
    script = f'quorate() {{ printf "%s\\n" "$@"; }}\n{start}\n{promote}'
    words = subprocess.run(["sh", "-c", script], cwd=tmp_path / "work", capture_output=True, text=True, check=True).stdout.splitlines()
    assert f"--name={name}" in words and words[-1] == name and not (tmp_path / "work" / "x").exists()
    assert "\x1b" not in run("status", "--\x1b[2J", code=2)


def test_the_log_on_a_terminal_has_no_control_codes(tmp_path):
    reader, terminal = pty.openpty()
    with Cluster(tmp_path / "c", 1, data_dirs=[tmp_path / "d\x1b[2J"]) as cluster, open(reader, "rb", buffering=0) as screen:
        with subprocess.Popen(cluster.nodes[0].arguments(), stdout=terminal, stderr=terminal) as server:
            os.close(terminal)
            shown = b""
            try:
                while b"[2J" not in shown:
                    shown += screen.read(4096)
            finally:
                server.kill()
    assert b"\x1b" not in shown
