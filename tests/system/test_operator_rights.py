"""In a cluster with a ZooKeeper tree, only operators change the members or the users, on every route."""

import contextlib
import json
import subprocess
import tempfile
import urllib.error
import urllib.request

import grpc
import pytest
from kazoo.exceptions import NoAuthError
from kazoo.security import make_digest_acl

from certificates import Authority
from etcd_client import Client, pb
from processes import BINARY, Cluster, Node, free_ports, wait_until
from raw_client import encode
from real_zookeeper import ZookeeperServer, running
from test_auth import PASSWORD, add_user, auth, enable, login
from test_backup_rights import ROOT_USER, quorate
from test_page_access import ask as ask_page
from test_websockets import ask, connect, post
from zookeeper_servers import SUPER_USER, client
from zookeeper_tree import Tree

FOR_EVERY_PROTOCOL = False
LOGIN = "keeper:one"
DENIED = grpc.StatusCode.PERMISSION_DENIED
SECRET = b"a-private-value"
URL = b"http://127.0.0.1:1"
#: They are checked before their arguments, so an operator gets another error than a stranger.
CHANGES = {
    **{f"/etcdserverpb.Cluster/Member{verb}": b"" for verb in ("Add", "Remove", "Update", "Promote")},
    **{f"/quorate.v1.Membership/{verb}": b"" for verb in ("AddLearner", "Set")},
    **{f"/etcdserverpb.Auth/{verb}": b"" for verb in (
        "AuthEnable", "UserAdd", "UserDelete", "UserChangePassword", "UserGrantRole", "UserRevokeRole", "RoleAdd", "RoleDelete",
        "RoleGrantPermission", "RoleRevokePermission")},
}
CALLS = [("Command", name) for name in ("node/demote", "node/recover", "replicas/compare", "etcd/standby")] + [("Inspect", "node/recover")]


class Joiner(Node):
    def arguments(self):
        return [word for word in super().arguments() if not word.startswith("--initial-cluster")]


def code_of(endpoint, path, request=b"", metadata=(), credentials=None):
    with contextlib.closing(Client(endpoint, credentials=credentials, options=[("grpc.default_authority", "localhost")])) as link:
        try:
            link.channel.unary_unary(path)(request, timeout=60, metadata=metadata)
        except grpc.RpcError as error:
            return error.code()
    return grpc.StatusCode.OK


def is_operator(endpoint, **options):
    code = code_of(endpoint, "/etcdserverpb.Cluster/MemberRemove", encode([(1, 1)]), **options)
    assert code in (DENIED, grpc.StatusCode.NOT_FOUND)
    return code != DENIED


def with_login(text):
    return [("quorate-login", text.encode().hex())]


def hide_a_znode(link):
    link.create("/private", SECRET, acl=[make_digest_acl("alice", "secret", all=True)])


@pytest.fixture(scope="module")
def tree(tmp_path_factory):
    """n3 has neither ZooKeeper's flags nor a tree."""
    folder = tmp_path_factory.mktemp("rights")
    (logins := folder / "logins").write_text(LOGIN + "\n")
    with Cluster(folder / "c") as cluster:
        made = Tree(cluster, f"file:{logins}")
        made.logins, made.ports = logins, made.ports[:2]
        cluster.nodes[2].extra_flags = []
        cluster.start()
        with made.client(timeout=40) as link:
            hide_a_znode(link)
        yield made


def test_zookeeper_gives_a_stranger_neither_the_tree_nor_the_servers(tmp_path):
    quorum, election = free_ports(2)
    line = f"server.1=127.0.0.1:{quorum}:{election}"
    server = ZookeeperServer(tmp_path / "zookeeper", f"initLimit=10\nsyncLimit=5\nreconfigEnabled=true\nstandaloneEnabled=false\n{line}\n", 1)
    with running(server), client(server, timeout=40) as link:
        hide_a_znode(link)
        with pytest.raises(NoAuthError):
            link.get("/private")
        with pytest.raises(NoAuthError):
            link.reconfig("server.2=127.0.0.1:1:2:observer;3", None, None)


def test_every_member_refuses_a_stranger_and_admits_an_operator(tree):
    requests = [*CHANGES.items(), *((f"/quorate.v1.Operator/{method}", encode([(1, name.encode())])) for method, name in CALLS)]
    for node in tree.cluster.nodes:
        for path, request in requests:
            for claim in ((), with_login("keeper:two"), with_login("keeper:"), [("token", "login:" + b"keeper:two".hex())]):
                assert code_of(node.endpoint, path, request, claim) == DENIED, (node.name, path, request, claim)
        assert is_operator(node.endpoint, metadata=with_login(LOGIN))
    for path, request in requests:
        assert code_of(tree.cluster.nodes[0].endpoint, path, request, with_login(LOGIN)) != DENIED, (path, request)


def test_the_gateway_websockets_and_the_web_ui(tree):
    node, request = tree.cluster.nodes[0], {"peerURLs": [URL.decode()], "isLearner": True}
    for path in ("/v3/cluster/member/add", "/v3beta/cluster/member/add", "/v3/auth/enable"):
        with pytest.raises(urllib.error.HTTPError, match="403"):
            post(node, path, request)
    with connect(node, "/v3/cluster/member/add") as socket:
        assert "permission denied" in json.dumps(ask(socket, request))
    assert ask_page(node, "znode?path=/")[0] == 403

    operator = login(node.endpoint, *LOGIN.split(":"))
    assert "private" in ask_page(node, "znode?path=/", operator)[1]
    remove = urllib.request.Request(f"http://{node.endpoint}/v3/cluster/member/remove", b"{}", {"Authorization": operator.metadata[0][1]})
    with pytest.raises(urllib.error.HTTPError, match="404"):
        urllib.request.urlopen(remove, timeout=60)
    with pytest.raises(grpc.RpcError, match="authentication is not enabled"):
        login(node.endpoint, "keeper", "two")


def test_a_stranger_still_has_etcds_api_but_finds_no_znode_in_it(tree, tmp_path):
    leader = tree.cluster.leader()
    stranger = Client(leader.endpoint)
    stranger.put(b"key", b"a-public-value", timeout=60)
    assert len(stranger.call("Cluster", "MemberList", pb.MemberListRequest(), pb.MemberListResponse, 60).members) == 3
    assert not auth(stranger, "AuthStatus").enabled
    stranger.move_leader(stranger.status(60).header.member_id, 60)
    snapshot = b"".join(stranger.channel.unary_stream("/etcdserverpb.Maintenance/Snapshot")(b"", timeout=60))
    assert b"a-public-value" in snapshot and SECRET not in snapshot
    at = f"--endpoints={tree.cluster.endpoints}"
    assert "permission denied" in quorate("backup", "create", tmp_path / "backups", "--services=zookeeper", at)
    assert "--zookeeper-backup-users" in quorate("member", "remove", "n2", at)


def test_only_a_node_with_the_login_joins_and_copies_the_tree(tmp_path):
    (logins := tmp_path / "logins").write_text(f"# the members' login\n{LOGIN}\r\n")
    with Cluster(tmp_path / "c", 1) as cluster:
        made = Tree(cluster, f"file:{logins}")
        first = cluster.start().nodes[0]
        with made.client(timeout=40) as link:
            hide_a_znode(link)
        made.ports += free_ports(1)
        joiner = Joiner(cluster, "n2", *free_ports(2), cluster.directory / "n2")
        cluster.known.append(joiner)
        joiner.trusts_everyone = False
        joiner.extra_flags = [f"--join={first.endpoint}", f"--zookeeper-listen=127.0.0.1:{made.ports[1]}", *made.protocol]
        assert joiner.start().process.wait(60) != 0 and "permission denied" in joiner.log()
        assert URL.decode().removesuffix("1") + str(joiner.peer_port) not in quorate("member", "list", f"--endpoints={first.endpoint}")

        joiner.extra_flags.append(f"--zookeeper-backup-users=file:{logins}")
        wait_until(joiner.start().ready, "the node has joined")
        with made.client(1, timeout=40, auth_data=[("digest", "alice:secret")]) as link:
            assert link.retry(link.get, "/private")[0] == SECRET
        remove = ["member", "remove", "n2", f"--endpoints={first.endpoint}"]
        assert "permission denied" in quorate(*remove)
        wait_until(lambda: subprocess.run([BINARY, *remove, f"--zookeeper-login-file={logins}"]).returncode == 0, "n2 is removed")


def test_a_member_that_only_stores_a_tree_guards_it(tmp_path):
    with Cluster(tmp_path / "c", 1) as cluster:
        (node,) = cluster.start().nodes
        assert is_operator(node.endpoint), "without a tree, everybody may change the members"
        node.stop()
        made = Tree(cluster, None)
        cluster.start()
        with made.client(timeout=40) as link:
            hide_a_znode(link)
        assert not is_operator(node.endpoint)
        node.stop()
        node.extra_flags = []
        cluster.start()
        assert not is_operator(node.endpoint)


def test_only_an_operator_makes_a_root_who_is_then_an_operator(tmp_path):
    with Cluster(tmp_path / "c", 1, ["--bcrypt-cost=4"], environment={"JVMFLAGS": SUPER_USER}) as cluster:
        (config := tmp_path / "zoo.cfg").write_text(f"dataDir={tmp_path}/data\nclientPort={free_ports(1)[0]}\n")
        (node,) = cluster.nodes
        node.extra_flags = [f"--zookeeper-config={config}"]
        cluster.start()
        with pytest.raises(grpc.RpcError, match="permission denied"):
            enable(cluster)
        for words in (f"user add root:{PASSWORD}", "user grant-role root root", "auth enable"):
            subprocess.run(["etcdctl", f"--endpoints={node.endpoint}", "--command-timeout=60s", "--user=super:secret", *words.split()], check=True)
        root = login(node.endpoint)
        add_user(root, "guest", "guest")
        assert is_operator(node.endpoint, metadata=root.metadata)
        assert not is_operator(node.endpoint, metadata=login(node.endpoint, "guest").metadata + with_login("super:secret"))
        assert "user name is empty" in quorate("member", "add", "n2", URL.decode(), f"--endpoints={node.endpoint}")
        assert "n2" in quorate("member", "add", "n2", URL.decode(), f"--endpoints={node.endpoint}", ROOT_USER)
        auth(root, "AuthDisable")
        assert not is_operator(node.endpoint, metadata=root.metadata)


def test_the_socket_of_a_follower_is_enough(tmp_path):
    with tempfile.TemporaryDirectory(dir="/tmp") as folder, Cluster(tmp_path / "c", 2) as cluster:
        Tree(cluster, None)
        for node in cluster.nodes:
            node.extra_flags += [f"--listen-client-urls={node.client_urls},unix:{folder}/{node.name}"]
        leader = cluster.start().leader()
        socket = next(f"unix:{folder}/{node.name}" for node in cluster.nodes if node is not leader)
        assert is_operator(socket) and not is_operator(socket, metadata=[("grpcgateway-accept", "*/*")])
        wait_until(lambda: subprocess.run([BINARY, "member", "add", "n3", URL.decode(), f"--endpoints={socket}"]).returncode == 0, "n3 is added")
        assert URL.decode() in quorate("member", "list", f"--endpoints={leader.endpoint}")


@pytest.mark.parametrize("threads", [0, 2])
def test_a_peer_certificate_counts_but_no_other_of_its_ca(tmp_path, threads):
    peers, others = Authority(tmp_path / "peers"), Authority(tmp_path / "others", "other")
    peers.issue("member", "member")
    peers.issue("elsewhere", "member", hosts="DNS:elsewhere.example")
    peers.issue("client", "member", usage="clientAuth")
    others.issue("alike", "member")
    (both := tmp_path / "both.pem").write_text(peers.text + others.text)
    flags = [*peers.flags("member", "peer-"), *peers.flags("member")[:2], f"--trusted-ca-file={both}"]
    with Cluster(tmp_path / "c", 1, tls_flags=flags, environment={"ETCD_CLIENT_THREADS": str(threads)}) as cluster:
        Tree(cluster, None)
        (node,) = cluster.start().nodes
        assert is_operator(node.endpoint, credentials=peers.credentials("member"))
        alike = grpc.ssl_channel_credentials(peers.text.encode(), others.path("alike-key").read_bytes(), others.path("alike").read_bytes())
        for credentials in (peers.credentials("elsewhere"), peers.credentials("client"), alike, None):
            assert not is_operator(node.endpoint, credentials=credentials)
        # The web UI calls with the member's certificate.
        assert not is_operator(node.endpoint, credentials=peers.credentials("member"), metadata=[("grpcgateway-accept", "*/*")])


def test_etcds_api_at_the_port_for_tikv(tmp_path):
    (logins := tmp_path / "logins").write_text(LOGIN + "\n")
    with Cluster(tmp_path / "c", 1) as cluster:
        Tree(cluster, f"file:{logins}")
        port = f"127.0.0.1:{free_ports(1)[0]}"
        cluster.nodes[0].extra_flags += [f"--tikv-raw-listen={port}", "--tikv-serve-etcd-api"]
        cluster.start()
        assert not is_operator(port) and is_operator(port, metadata=with_login(LOGIN))
        assert subprocess.run([BINARY, "range", "split", "m", f"--endpoints={cluster.endpoints}"]).returncode == 0
