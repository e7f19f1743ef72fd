"""The audit log of real clients, through every way into a member."""

import contextlib
import http.client
import json
import ssl
import urllib.parse

import grpc
import pytest
import websocket

from backups import etcdctl
from certificates import Authority
from etcd_client import Client, pb
from processes import Cluster, free_ports, wait_until
from test_auth import PASSWORD, add_user, enable, login, permit
from test_backup_rights import quorate
from test_websockets import ask, connect, encoded, post
from zookeeper_tree import Tree
from zookeeper_wire import Link, acl, text

FOR_EVERY_PROTOCOL = False
VALUE = b"a-private-value"


def test_who_did_what(tmp_path):
    path = tmp_path / "audit.log"
    with Cluster(tmp_path / "c", 1, [f"--audit-log-output={path}", "--log-level=error", "--bcrypt-cost=4"]) as cluster:
        tree = Tree(cluster)
        node = cluster.nodes[0].start()
        wait_until(node.healthy, "the member serves")  # at this level, it does not log that it is ready

        def as_user(name, *words, check=True):
            return etcdctl(f"--user={name}:{PASSWORD}", *words, endpoint=node.endpoint, check=check).stdout

        with tree.client(auth_data=[("digest", f"bob:{PASSWORD}")]) as client:
            client.create("/znode", VALUE)
        post(node, "/v3/kv/put", {"key": encoded(b"gateway"), "value": encoded(VALUE)})
        lease = int(post(node, "/v3/lease/grant", {"TTL": 600})["ID"])
        post(node, "/v3/lock/lock", {"name": encoded(b"lock"), "lease": lease})
        post(node, "/v3/election/campaign", {"name": encoded(b"election"), "lease": lease, "value": encoded(VALUE)})

        root = enable(cluster)
        add_user(root, "alice", "app")
        permit(root, "app", b"/app/", b"/app0")
        alice = login(node.endpoint, "alice")
        revision = alice.put(b'/app/"\n\xff', VALUE).header.revision
        alice.range(b"/app/only-read")
        alice.txn(pb.TxnRequest(success=[{"request_range": {"key": b"/app/only-read"}}]))
        alice.txn(pb.TxnRequest(compare=[{"key": b"/app/absent", "target": "VALUE", "value": VALUE}],
                                success=[{"request_put": {"key": b"/app/not-taken"}}],
                                failure=[{"request_put": {"key": b"/app/taken", "value": VALUE}}]))
        as_user("alice", "del", "--prefix", "/app/")
        as_user("alice", "get", "/billing", check=False)
        for name in ("alice", PASSWORD):
            with pytest.raises(grpc.RpcError):
                login(node.endpoint, name, PASSWORD + "?")
        with pytest.raises(grpc.RpcError):
            Client(node.endpoint, [("token", "forged-token.1")]).put(b"forged", VALUE)
        with connect(node, "/v3/watch") as socket:
            assert ask(socket, {"create_request": {"key": encoded(b"watched")}})["result"]["canceled"]

        root.lease_revoke(lease)
        as_user("root", "snapshot", "save", tmp_path / "snapshot.db")
        for name in ("alice", "root"):
            said = quorate("backup", "create", tmp_path / name, "--services=etcd", f"--endpoints={node.endpoint}", f"--user={name}:{PASSWORD}")
            assert ("created backup" if name == "root" else "permission denied") in said, said
        request = pb.MemberAddRequest(peerURLs=["http://127.0.0.1:1"], isLearner=True)
        member = root.call("Cluster", "MemberAdd", request, pb.MemberAddResponse, 60).member.ID
        assert 'quorate_audit_dropped_records_total{reason="queue_full"} 0' in node.get("/metrics")[1]
        assert node.stop() == 0

    log = path.read_text(encoding="ascii")
    records = [json.loads(line) for line in log.splitlines()]

    def expect(user, operation, result="success", **fields):
        wanted = {"user": user, "operation": operation, "result": result, **fields}
        assert wanted in [{name: record.get(name) for name in wanted} for record in records], log

    expect("127.0.0.1,bob", "create", znode="/znode")
    expect(None, "KV/Put", changes=[{"op": "put", "key": "gateway"}])
    expect(None, "Lease/LeaseGrant", lease=f"{lease:x}", ttl=600)
    for name in ("lock", "election"):
        expect(None, "KV/Txn", changes=[{"op": "put", "key": f"{name}/{lease:x}", "lease": f"{lease:x}"}])
    expect(None, "Auth/AuthEnable")
    expect("root", "Auth/UserAdd", target_user="alice")
    expect("root", "Auth/UserGrantRole", target_user="alice", role="app")
    expect("root", "Auth/RoleGrantPermission", role="app", permission="readwrite", key="/app/", range_end="/app0")
    expect("alice", "KV/Put", changes=[{"op": "put", "key": r'/app/"\x0a\xff'}], revision=revision)
    expect("alice", "KV/Txn", changes=[{"op": "put", "key": "/app/taken"}])
    expect("alice", "KV/DeleteRange", changes=[{"op": "delete", "key": "/app/", "range_end": "/app0", "deleted": 2}])
    expect("alice", "KV/Range", "denied", key="/billing")
    expect(None, "Auth/Authenticate", target_user="alice")
    expect(None, "Auth/Authenticate", "denied", target_user="alice")
    expect(None, "Auth/Authenticate", "denied", unknown_user=True)
    expect(None, "KV/Put", "denied", error="etcdserver: invalid auth token")
    expect(None, "Watch/Watch", "denied", key="watched")
    expect("root", "Lease/LeaseRevoke", lease=f"{lease:x}")
    expect("root", "Maintenance/Snapshot", "started")
    expect("root", "Maintenance/Snapshot")
    expect("alice", "Operator/Inspect", "denied", call="backup/etcd")
    expect("root", "Operator/Inspect", call="backup/etcd")
    expect("root", "Cluster/MemberAdd", member=f"{member:x}", peer_urls=["http://127.0.0.1:1"], learner=True)

    assert all(record["remote"].startswith("127.0.0.1:") for record in records if "zxid" not in record)
    for absent in (VALUE.decode(), PASSWORD, dict(alice.metadata)["token"], "forged-token", "only-read", "not-taken"):
        assert absent not in log
    assert sum(record["operation"] == "KV/Txn" and record.get("user") == "alice" for record in records) == 1
    assert path.stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize("threads", [0, 2])
def test_every_route_names_the_certificate_and_only_grpc_logs_it_in(tmp_path, threads):
    path, authority, (tikv_port,) = tmp_path / "audit.log", Authority(tmp_path / "certificates"), free_ports(1)
    authority.issue("member", "member")
    authority.issue("visitor", "root")
    (logins := tmp_path / "logins").write_text(f"keeper:{PASSWORD}\n")
    tls = ssl.create_default_context(cafile=authority.path("ca"))
    tls.load_cert_chain(authority.path("visitor"), authority.path("visitor-key"))
    flags = [f"--audit-log-output={path}", "--ui-write", "--bcrypt-cost=4", f"--client-threads={threads}",
             f"--tikv-raw-listen=127.0.0.1:{tikv_port}", "--tikv-serve-etcd-api", "--tikv-trust-client-urls", *authority.flags("member", "tikv-")[:3]]
    with Cluster(tmp_path / "c", 1, flags, tls_flags=[*authority.flags("member"), "--peer-auto-tls"]) as cluster:
        cluster.mixes_client_threads = False
        tree = Tree(cluster, f"file:{logins}")
        (node,), (secure_port, admin_port) = cluster.nodes, free_ports(2)
        node.extra_flags += [f"--zookeeper-secure-listen=127.0.0.1:{secure_port}", f"--zookeeper-admin-listen=127.0.0.1:{admin_port}"]
        cluster.start()

        def send(target, body, **headers):
            with contextlib.closing(http.client.HTTPSConnection(node.endpoint, timeout=60, context=tls)) as link:
                link.request("POST", target, body, headers)
                return "{}:{}".format(*link.sock.getsockname()), link.getresponse().status

        direct, through_tikv = (Client(at, credentials=authority.credentials("visitor")) for at in (node.endpoint, f"127.0.0.1:{tikv_port}"))
        direct.put(b"grpc", b"", timeout=60)
        through_tikv.put(b"tikv", b"", timeout=60)
        send("/v3/kv/put", json.dumps({"key": encoded(b"gateway")}))
        send("/v3/lock/unlock", json.dumps({"key": encoded(b"grpc")}))
        with contextlib.closing(websocket.create_connection(f"wss://{node.endpoint}/v3/kv/put", 60, sslopt={"context": tls}, http_no_proxy=["*"])) as socket:
            ask(socket, {"key": encoded(b"websocket")})
        visitor, _ = send("/ui/change/put", urllib.parse.urlencode({"key": b"page".hex(), "revision": 0, "value": ""}), **{"X-Quorate-Page": "1"})
        files = [f"--cacert={authority.path('ca')}", f"--cert={authority.path('visitor')}", f"--key={authority.path('visitor-key')}"]
        assert "created backup" in quorate("backup", "create", tmp_path / "backups", "--services=zookeeper", f"--endpoints={node.endpoint}",
                                           f"--zookeeper-login-file={logins}", *files)
        tree.ports = [secure_port]
        with tree.client(timeout=40, use_ssl=True, ca=authority.path("ca"), certfile=authority.path("visitor"), keyfile=authority.path("visitor-key")) as client:
            client.create("/znode")
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", admin_port, timeout=60)) as link:
            link.request("GET", "/commands/snapshot", headers={"Authorization": f"digest keeper:{PASSWORD}"})
            link.getresponse().read()

        enable(cluster, f"keeper:{PASSWORD}")
        direct.put(b"as-root", b"", timeout=60)
        with pytest.raises(grpc.RpcError, match="user name is empty"):
            through_tikv.put(b"refused", b"", timeout=60)
        for accept in ("*/*", ""):
            assert send("/v3/kv/put", json.dumps({"key": encoded(b"refused")}), Accept=accept)[1] == 400
        assert node.stop() == 0

    log = path.read_text()
    records = [json.loads(line) for line in log.splitlines()]

    def find(**fields):
        found = [record for record in records if fields.items() <= record.items()]
        assert found, f"{fields}\n{log}"
        return found[0]

    for key in ("grpc", "tikv", "gateway", "websocket"):
        assert "user" not in find(changes=[{"op": "put", "key": key}], certificate="root")
    find(operation="KV/DeleteRange", certificate="root")
    find(changes=[{"op": "put", "key": "page"}], certificate="member", forwarded_for=visitor, forwarded_certificate="root")
    find(call="backup/zookeeper", certificate="root", login="keeper")
    assert "CN=root" in find(znode="/znode")["user"]
    find(operation="AdminServer/snapshot", user="keeper")
    find(operation="Auth/Authenticate", target_user="keeper", result="success")
    find(operation="Auth/AuthEnable", login="keeper")
    find(changes=[{"op": "put", "key": "as-root"}], user="root")
    assert PASSWORD not in log and PASSWORD.encode().hex() not in log


def test_a_stranger_cannot_rotate_a_change_away(tmp_path):
    path = tmp_path / "audit.log"
    with Cluster(tmp_path / "c", 1, [f"--audit-log-output={path}", "--audit-log-max-megabytes=1", "--audit-log-max-backups=1"]) as cluster:
        tree = Tree(cluster)
        node = cluster.start().nodes[0]
        Client(node.endpoint).put(b"kept", b"", 60)
        link = Link(tree.ports[0])
        for _ in range(1000):
            assert link.ask(7, text("/" + "é" * 500) + acl([(31, "digest", "é" * 500 + ":x")]) + bytes(4), "")[2] != 0
        assert node.stop() == 0
    records = [json.loads(line) for file in tmp_path.glob("audit*.log") for line in file.read_text().splitlines()]
    assert '"key":"kept"' in path.read_text()
    assert sum(record.get("dropped", record.get("result") == "failure") for record in records) == 1000, "each is recorded or counted"
