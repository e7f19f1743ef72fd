"""The role quorate-backup: it backs up every service, and gives no other right."""

import json
import subprocess

import grpc
import pytest

from etcd_client import pb
from processes import CALL_SECONDS, Cluster
from ranges import RangeCluster, RawAndTxnNode
from raw_client import RawClient, TxnClient, encode
from repository import Repository
from test_auth import PASSWORD, add_user, auth, enable, login
from test_backup_rights import quorate
from test_operator_rights import DENIED, code_of
from zookeeper_tree import Tree

FOR_EVERY_PROTOCOL = False
ROLE = "quorate-backup"
JOB = f"--user=job:{PASSWORD}"
SERVICES = {"etcd", "zookeeper", "ranges", "transactions"}


def inspect(client, call, request=b""):
    return client.channel.unary_unary("/quorate.v1.Operator/Inspect")(encode([(1, call), (2, request)]), timeout=60, metadata=client.metadata)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("role")
    (logins := folder / "logins").write_text("operator:one\n")
    with RangeCluster(folder / "c", 1, ["--bcrypt-cost=4", f"--audit-log-output={folder}/c/audit.log"], node_type=RawAndTxnNode) as made:
        tree = Tree(made, f"file:{logins}")
        made.start()
        RawClient(made).put(b"raw", b"value")
        TxnClient(made).put(b"txn", b"value")
        with tree.client(timeout=40) as znodes:
            znodes.create("/znode", b"value")
        root = enable(made, "operator:one")
        root.put(b"key", b"value")
        add_user(root, "job", ROLE)
        add_user(root, "guest", "backup")
        yield made


def test_it_backs_up_every_service(cluster, tmp_path):
    repository = Repository(tmp_path / "backups")
    for service in SERVICES:
        assert "permission denied" in repository.run("create", f"--services={service}", f"--user=guest:{PASSWORD}", at=cluster, code=1)
    repository.create(cluster, JOB)
    metrics = cluster.nodes[0].get("/metrics")[1]
    for service in SERVICES:
        assert f'quorate_backup_restorable_timestamp_seconds{{service="{service}"}} 1' in metrics
    assert "all records are readable" in quorate("snapshot", "save", tmp_path / "file", f"--endpoints={cluster.endpoints}", JOB)
    subprocess.run(["etcdctl", f"--endpoints={cluster.endpoints}", JOB, f"--dial-timeout={CALL_SECONDS}s", "snapshot", "save",
                    tmp_path / "etcdctl"], check=True, capture_output=True)
    records = map(json.loads, (cluster.directory / "audit.log").read_text().splitlines())
    assert {"backup/etcd", "backup/zookeeper", "ranges/dump", "txn-ranges/page"} <= {
        record.get("call") for record in records if record.get("user") == "job" and record["result"] == "success"}

    with RangeCluster(tmp_path / "new", 1, node_type=RawAndTxnNode) as new:
        tree = Tree(new)
        repository.restore(new)
        Cluster.start(new)
        assert login(new.endpoints).range(b"key").kvs[0].value == b"value"
        with tree.client(timeout=40) as znodes:
            assert znodes.get("/znode")[0] == b"value"


def test_it_can_neither_write_nor_change_members_or_users(cluster):
    job = login(cluster.endpoints, "job")
    member = encode([(1, job.status().header.member_id)])
    requests = {
        "KV/Put": encode([(1, b"key")]), "KV/DeleteRange": encode([(1, b"key")]), "KV/Range": encode([(1, b"key")]),
        "KV/Txn": encode([(2, encode([(2, encode([(1, b"key")]))]))]), "KV/Compact": encode([(1, 1)]),
        "Cluster/MemberAdd": encode([(1, b"http://127.0.0.1:1")]), **{f"Cluster/Member{verb}": member for verb in ("Remove", "Update", "Promote")},
        "Maintenance/Alarm": encode([(1, 1), (3, 1)]), "Maintenance/Defragment": b"", "Maintenance/MoveLeader": member, "Maintenance/Downgrade": b"",
        "Auth/AuthDisable": b"", "Auth/UserList": b"", "Auth/UserGrantRole": encode([(1, b"job"), (2, b"root")]),
        **{f"Auth/{verb}": encode([(1, b"job"), (2, b"new")]) for verb in ("UserAdd", "UserChangePassword", "UserRevokeRole")},
        **{f"Auth/{verb}": encode([(1, ROLE.encode())]) for verb in ("UserDelete", "RoleAdd", "RoleDelete", "RoleRevokePermission")},
        "Auth/RoleGrantPermission": encode([(1, ROLE.encode()), (2, encode([(1, 2), (2, b"key")]))]),
    }
    calls = [(f"/etcdserverpb.{method}", request) for method, request in requests.items()]
    calls += [(f"/quorate.v1.Membership/{verb}", b"") for verb in ("AddLearner", "Set")]
    commands = [(name, b"") for name in ("node/demote", "node/recover", "node/usage", "replicas/compare", "etcd/standby", "ranges/order",
                                         "ranges/plan", "ranges/hot-keys", "ranges/delete-set-aside", "txn-ranges/order", "txn-ranges/gc")]
    commands += [("txn-ranges/timestamp", encode([(1, 1 << 62)])), ("txn-ranges/hold", encode([(1, b"ticdc")]))]
    calls += [("/quorate.v1.Operator/Command", encode([(1, name.encode()), (2, request)])) for name, request in commands]
    calls += [("/quorate.v1.Operator/Inspect", encode([(1, b"node/recover")]))]
    assert not [call for call in calls if code_of(cluster.endpoints, *call, job.metadata) != DENIED]
    # Inspect has no ReadIndex, so it could miss a revocation.
    assert b"needs the method" in inspect(job, b"ranges/dump")
    assert "permission denied" in quorate("top", f"--endpoints={cluster.endpoints}", JOB)


def test_the_log_gives_it_no_token_of_another_user(cluster, tmp_path):
    repository = Repository(tmp_path / "backups")
    with repository.archiver(cluster, JOB):
        repository.wait_until_archived("etcd", "zookeeper")
        root = login(cluster.endpoints)
        root.put(b"after", b"the login")
        repository.wait_until_archived()
    job = login(cluster.endpoints, "job")
    prefix, index = root.metadata[0][1].split(".")
    request = encode([(1, 4), (3, int(index) - 1), (4, job.status().header.raft_term)])
    log = inspect(job, b"backup/etcd", request)
    assert b"the login" in log and prefix.encode() not in log
    repository.create(cluster, JOB)
    repository.run("verify")


def test_user_apply_grants_and_revokes_it(cluster, tmp_path):
    at = f"--endpoints={cluster.endpoints}"

    def may_back_up(line):
        (tmp_path / "users").write_text(line)
        assert "authentication is enabled" in quorate("user", "apply", tmp_path / "users", "--passwords", tmp_path, at)
        return "created backup" in quorate("backup", "create", tmp_path / "backups", at, f"--user=nightly:{PASSWORD}")

    for name in ("root", "nightly"):
        (tmp_path / name).write_text(PASSWORD)
    assert may_back_up("nightly backup\n")
    assert not may_back_up("nightly read /app/\n")
    assert ROLE not in auth(login(cluster.endpoints), "UserGet", pb.AuthUserGetRequest(name="nightly")).roles
    with pytest.raises(grpc.RpcError, match="permission denied"):
        login(cluster.endpoints, "nightly").put(b"/app/key", b"")
