"""`quorate user reset-root-password`: only with a member's disk, through the log, and with an audit record."""

import json
import os
import re
import shutil
import subprocess
import tempfile

import grpc
import pytest

from etcd_client import Client, pb
from processes import BINARY, Cluster, wait_until
from raw_client import encode
from test_auth import PASSWORD, auth, enable, login
from test_backup_rights import NOBODY, quorate

FOR_EVERY_PROTOCOL = False
#: Of the password "password", with cost 4.
HASH = b"$2a$04$abcdefghijklmnopqrstuughE8Ev8uGFaUgY2cNEySvxngrb/Jzdm"


def reset(data_dir, password="new one", **options):
    done = subprocess.run([BINARY, "user", "reset-root-password", "--data-dir", data_dir, "--password-file=/dev/stdin"], input=password,
                          capture_output=True, text=True, timeout=120, **options)
    assert (done.returncode == 0) == ("was changed in the whole cluster" in done.stdout), done
    return done.stdout + done.stderr


def resets_in(path):
    return [json.loads(line) for line in path.read_text().splitlines() if "ResetRootPassword" in line] if path.exists() else []


def is_password(node, password):
    try:
        login(node.endpoint, "root", password)
    except grpc.RpcError as error:
        assert "authentication failed" in error.details()
        return False
    return True


def test_all_replicas_get_the_new_password(tmp_path):
    with Cluster(tmp_path / "c", 3, ["--bcrypt-cost=4"]) as cluster:
        for node in cluster.nodes:
            node.extra_flags = [f"--audit-log-output={tmp_path}/{node.name}.audit"]
        old_session = enable(cluster.start())
        old_session.put(b"key", b"value")
        follower, absent = (node for node in cluster.nodes if node is not cluster.leader())
        absent.stop()
        assert "no member runs" in reset(absent.data_dir)
        assert "was changed" in reset(follower.data_dir)
        absent.start()
        cluster.wait_healthy()
        for node in cluster.nodes:
            assert is_password(node, "new one") and not is_password(node, PASSWORD)
        with pytest.raises(grpc.RpcError, match="invalid auth token"):
            Client(follower.endpoint, metadata=old_session.metadata).range(b"key")
        compared = quorate("replica", "compare", f"--endpoints={cluster.endpoints}", "--user=root:new one")
        assert "1 equal" in compared, compared
        (record,) = wait_until(lambda: resets_in(tmp_path / f"{follower.name}.audit"), "the audit record")
        assert (record["uid"], record["target_user"], record["result"]) == (os.getuid(), "root", "success")
        assert not list(follower.data_dir.glob("password_reset*"))
        assert not [path for path in tmp_path.rglob("*") if path.is_file() and b"new one" in path.read_bytes()]

        for node in cluster.nodes:
            if node is not follower:
                node.kill()
        assert "no quorum; nothing was changed" in reset(follower.data_dir, "lost")
        for node in cluster.nodes:
            if node is not follower:
                node.start()
        cluster.wait_healthy()
        assert is_password(follower, "new one")


def test_refusals(tmp_path):
    with Cluster(tmp_path / "c", 1, ["--bcrypt-cost=4"]) as cluster:
        (node,) = cluster.start().nodes
        assert "no user root" in reset(node.data_dir)
        assert "is empty" in reset(node.data_dir, "\n")
        assert "the limit is 72" in reset(node.data_dir, "x" * 73)
        assert "missing password" in quorate("user", "reset-root-password", "--data-dir", node.data_dir, stdin=subprocess.DEVNULL)
        (tmp_path / "other").mkdir()
        assert "not the data directory" in reset(tmp_path / "other")
        request = pb.AuthUserAddRequest(name="root")
        request.options.no_password = True
        auth(Client(node.endpoint), "UserAdd", request)
        assert "root has no password" in reset(node.data_dir)
        wait_until(lambda: "ResetRootPassword" in node.log(), "without an audit log, the server log has the record")


def test_only_the_owner_of_the_data_can_reset(tmp_path):
    if os.geteuid() != 0:
        pytest.skip("acting as another user needs root")
    audit = tmp_path / "audit"
    flags = ["--bcrypt-cost=4", f"--audit-log-output={audit}"]
    with tempfile.TemporaryDirectory(dir="/tmp") as folder, Cluster(tmp_path / "c", 1, flags, [f"{folder}/data"]) as cluster:
        enable(cluster.start())
        (node,) = cluster.nodes
        os.chmod(folder, 0o755)
        node.data_dir.chmod(0o1777)  # as some volumes are
        assert "ermission denied" in reset(node.data_dir, executable=shutil.copy(BINARY, folder), user=NOBODY, cwd=folder)

        def submit(owner, incarnation):
            count = len(resets_in(audit))
            (request := node.data_dir / "request").write_bytes(encode([(1, 1), (2, incarnation), (3, HASH)]))
            os.chown(request, owner, -1)
            request.rename(node.data_dir / "password_reset")
            return wait_until(lambda: resets_in(audit)[count:], "the audit record")[0]["result"]

        incarnation = int(re.search(r"^incarnation (\d+)", (node.data_dir / "identity").read_text(), re.M)[1])
        assert submit(NOBODY, incarnation) == "denied"
        assert submit(0, incarnation - 1) == "failure", "a request from a copy of the disk"
        assert is_password(node, PASSWORD)
        assert submit(0, incarnation) == "success"
        assert is_password(node, "password")
