"""`quorate doctor --bundle`: what a bug report needs, and nothing that clients have stored or that logs anybody in."""

import base64
import json
import re
import subprocess

import grpc
import pytest
from kazoo.security import make_digest_acl

from certificates import Authority
from processes import BINARY, CALL_SECONDS, Cluster, free_ports, wait_until
from ranges import RangeCluster, RawAndTxnNode
from raw_client import RawClient, TxnClient
from test_auth import add_user, enable, login, permit
from zookeeper_tree import Tree

FOR_EVERY_PROTOCOL = False
#: Every key, value, name and password of the test contains it.
MARK = "zq7private"


def doctor(*flags):
    return subprocess.run([BINARY, "doctor", *map(str, flags)], capture_output=True, text=True, timeout=120)


def spellings(text):
    """As text, in hexadecimal, and in base64 at each of the three offsets."""
    data = text.encode()
    return [text, data.hex(), *(base64.b64encode(data[skip:]).decode()[:8] for skip in range(3))]


def test_no_key_value_or_secret_is_in_the_bundle(tmp_path):
    (logins := tmp_path / "logins").write_text(f"{MARK}-login:{MARK}-password\n")
    flags = ["--bcrypt-cost=4", "--max-txn-ops=77", f"--distributed-tracing-service-name={MARK}", "--quota-backend-bytes=2000000"]
    with RangeCluster(tmp_path / "c", 3, flags, node_type=RawAndTxnNode) as cluster:
        cluster.token = f"{MARK}-token"
        tree = Tree(cluster, f"file:{logins},etcd:{MARK}-keeper")
        cluster.start()
        RawClient(cluster).put(f"{MARK}-raw".encode(), MARK.encode())
        TxnClient(cluster).put(f"{MARK}-txn".encode(), MARK.encode())
        cluster.range("split", "--key-space=raw", f"{MARK}-boundary")
        with tree.client(auth_data=[("digest", f"{MARK}:{MARK}")], timeout=40) as znodes:
            znodes.create(f"/{MARK}", MARK.encode(), acl=[make_digest_acl(MARK, MARK, all=True)])
            znodes.create(f"/zookeeper/quota/{MARK}/zookeeper_limits", b"count=1,bytes=-1", makepath=True)
            znodes.create(f"/zookeeper/quota/{MARK}/zookeeper_stats", b"count=0,bytes=0")
            znodes.create(f"/{MARK}/{MARK}", MARK.encode())
        root = enable(cluster, f"{MARK}-login:{MARK}-password")
        add_user(root, f"{MARK}-user", f"{MARK}-role", f"{MARK}-secret")
        permit(root, f"{MARK}-role", MARK.encode(), b"\0")
        user = login(cluster.nodes[0].endpoint, f"{MARK}-user", f"{MARK}-secret")
        with pytest.raises(grpc.RpcError):
            user.channel.unary_unary(f"/etcdserverpb.KV/{MARK}")(b"", timeout=CALL_SECONDS)
        with pytest.raises(grpc.RpcError, match="space exceeded"):
            for number in range(100):
                user.put(f"{MARK}/{number}".encode(), MARK.encode() * 10_000, timeout=60)
        assert any(MARK in node.get("/metrics")[1] for node in cluster.nodes), "the filter has nothing to do"
        first, _, last = cluster.nodes
        metrics_before = first.get("/metrics")[1].splitlines()
        last.kill()

        def bundle_with_the_loss():
            done = doctor(f"--endpoints={cluster.endpoints}", f"--user={MARK}-user:{MARK}-secret", "--bundle", tmp_path / "bundle.json")
            assert done.returncode == 1 and "wrote" in done.stderr and "lacks all data of n3" in done.stderr, done.stderr
            text = (tmp_path / "bundle.json").read_text()
            survivors = json.loads(text)["members"][:2]
            return all(any(event.get("finding") == "member_silent" for event in one["events"]) for one in survivors) and text

        text = wait_until(bundle_with_the_loss, "both survivors have an event about n3")
        for secret in (*spellings(MARK), user.metadata[0][1], root.metadata[0][1], "$2a$"):
            assert secret.lower() not in text.lower()

        bundle = json.loads(text)
        assert [(member["name"], member["responded"]) for member in bundle["members"]] == [("n1", True), ("n2", True), ("n3", False)]
        assert any("n3 is down" in finding["headline"] for finding in bundle["findings"])
        assert any(finding["headline"] == "(omitted)" for finding in bundle["findings"]), "the alarm's text may name a prefix"
        for member in bundle["members"][:2]:
            assert member["release"] == bundle["release"]
            assert {"max-txn-ops=77", f"name={member['name']}", "initial-cluster-token=(omitted)"} <= set(member["settings"])
            assert f'quorate_build_info{{release="{bundle["release"]}",commit="{bundle["commit"]}"}} 1' in member["metrics"]
            assert member["events"][0]["text"] == f"started, version {bundle['release']}"
            assert any("n3" in event["text"] for event in member["events"] if event["kind"] == "condition")

        # A new label must be listed in src/doctor/bundle.cc, unless clients choose its values.
        def names(lines):
            return {re.split("[{ ]", line)[0] for line in lines
                    if line and not line.startswith("#") and not re.search('[{,](key|client_api_version)="', line)}

        assert not names(metrics_before) - names(bundle["members"][0]["metrics"])


def test_with_tls_and_without_a_quorum(tmp_path):
    authority = Authority(tmp_path / "ca")
    with Cluster(tmp_path / "c", 3) as cluster:
        authority.issue("member", "member")
        cluster.tls_flags = [*authority.flags("member"), *authority.flags("member", "peer-")]
        survivor, *lost = cluster.start().nodes
        for node in lost:
            node.kill()
        wait_until(lambda: survivor.metric("etcd_server_has_leader") == 0, "the loss of the leader")
        done = doctor(f"--endpoints=https://{survivor.endpoint}", f"--cacert={authority.path('ca')}", f"--cert={authority.path('member')}",
                      f"--key={authority.path('member-key')}", "--bundle=-")
        assert done.returncode == 1 and "no_majority" in done.stdout and "PRIVATE" not in done.stdout
        member = json.loads(done.stdout)["members"][0]
        assert "key-file=(omitted)" in member["settings"] and "etcd_server_has_leader 0" in member["metrics"]


def test_without_a_running_member(tmp_path):
    (tmp_path / "empty").mkdir()
    done = doctor("--data-dir", tmp_path / "empty", "--bundle=-")
    assert [finding["kind"] for finding in json.loads(done.stdout)["findings"]] == ["directory_empty"]
    done = doctor(f"--endpoints=127.0.0.1:{free_ports(1)[0]}", "--bundle=-")
    assert done.returncode == 2 and json.loads(done.stdout)["members"] == []
    done = doctor("--data-dir", tmp_path / "empty", "--bundle", tmp_path / "missing/bundle.json")
    assert done.returncode == 2 and "cannot write the bundle" in done.stderr
