"""Users and their rights on real nodes: what must hold while requests are running, and what must never be stored."""

import concurrent.futures
import os
import queue
import re
import subprocess
import threading
import time
import urllib.request

import grpc
import pytest

from etcd_client import Client, pb
from processes import BINARY, CALL_SECONDS, Cluster, consensus, wait_until
from ranges import RangeCluster
from raw_client import decode, encode

FOR_EVERY_PROTOCOL = False

PASSWORD = "correct-horse-battery"


def auth(client, method, request=None, answer=None, timeout=CALL_SECONDS):
    request = request or getattr(pb, f"Auth{method.removeprefix('Auth')}Request")()
    answer = answer or getattr(pb, type(request).__name__.replace("Request", "Response"))
    return client.call("Auth", method, request, answer, timeout)


def login(endpoint, name="root", password=PASSWORD):
    client = Client(endpoint)
    token = auth(client, "Authenticate", pb.AuthenticateRequest(name=name, password=password)).token
    client.metadata = [("token", token)]
    return client


def add_user(client, name, role, password=PASSWORD):
    auth(client, "UserAdd", pb.AuthUserAddRequest(name=name, password=password))
    if role != "root":
        auth(client, "RoleAdd", pb.AuthRoleAddRequest(name=role))
    auth(client, "UserGrantRole", pb.AuthUserGrantRoleRequest(user=name, role=role))


def permit(client, role, key, end=b""):
    request = pb.AuthRoleGrantPermissionRequest(name=role)
    request.perm.permType = 2
    request.perm.key = key
    request.perm.range_end = end
    auth(client, "RoleGrantPermission", request)


def enable(cluster, operator=None):
    """Returns a client of the user root. `operator`: the NAME:PASSWORD that a cluster with a tree demands."""
    first = login(cluster.nodes[0].endpoint, *operator.split(":")) if operator else Client(cluster.nodes[0].endpoint)
    wait_until(lambda: all(node.cluster_version() >= 1 for node in cluster.nodes), "the cluster has a version")
    add_user(first, "root", "root")
    auth(first, "AuthEnable")
    return login(cluster.nodes[0].endpoint)


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "cluster", extra_flags=["--bcrypt-cost=4"]) as cluster:
        yield cluster.start()


def code_of(call):
    try:
        call()
    except grpc.RpcError as error:
        return error.code().name, error.details()
    return "OK", ""


def test_no_request_passes_after_its_right_was_withdrawn(cluster):
    """K-05. Each round: clients of all nodes write and read, the right is withdrawn, and from the answer on nothing passes."""
    root = enable(cluster)
    add_user(root, "u", "r")
    passed = []
    for _ in range(10):
        permit(root, "r", b"a", b"b")
        stop = threading.Event()
        began = []  # times at which successful requests began
        errors = set()

        def work(endpoint):
            client = login(endpoint, "u")
            number = 0
            while not stop.is_set():
                number += 1
                start = time.monotonic()
                code = code_of(lambda: client.put(b"a1", b"x") if number % 2 else client.range(b"a", range_end=b"b"))
                if code[0] == "OK":
                    began.append(start)
                errors.add(code)
                if "old" in code[1] or "invalid auth token" in code[1]:
                    client = login(endpoint, "u")

        threads = [threading.Thread(target=work, args=(node.endpoint,)) for node in cluster.nodes for _ in range(2)]
        for thread in threads:
            thread.start()
        wait_until(lambda: len(began) > 50, "requests pass")
        auth(root, "RoleRevokePermission", pb.AuthRoleRevokePermissionRequest(role="r", key=b"a", range_end=b"b"))
        answered = time.monotonic()
        try:
            wait_until(lambda: ("PERMISSION_DENIED", "etcdserver: permission denied") in errors, "a request is denied")
            time.sleep(0.5)
        finally:
            stop.set()
        for thread in threads:
            thread.join()
        passed += [start - answered for start in began if start > answered]
    assert not passed, f"requests that began so many seconds after the withdrawal passed: {passed}"


def test_every_member_knows_a_token_at_once(cluster):
    enable(cluster)
    for _ in range(20):
        client = login(cluster.nodes[0].endpoint)
        for node in cluster.nodes[1:]:
            other = Client(node.endpoint, client.metadata)
            other.range(b"a", serializable=True)
            assert next(other.watch(iter_once(pb.WatchRequest(create_request={"key": b"a"})))).created
            other.close()
            request = urllib.request.Request(f"http://{node.endpoint}/v3/watch", b'{"create_request": {"key": "YQ=="}}',
                                             {"Authorization": client.metadata[0][1]})
            with urllib.request.urlopen(request, timeout=60) as stream:
                assert b'"created":true' in stream.readline()
    revision = auth(client, "AuthStatus").authRevision
    assert revision > 1
    wait_until(lambda: cluster.nodes[0].metric("etcd_debugging_auth_revision") == revision, "the metric shows it")


def iter_once(request):
    requests = queue.Queue()
    requests.put(request)
    return iter(requests.get, None)


def test_a_running_watch_ends_with_the_right_to_read(cluster):
    """W-11. Also GHSA-xg4h-6gfc-h4m8: a user who may read one key could watch all keys from it on."""
    root = enable(cluster)
    add_user(root, "u", "r")
    permit(root, "r", b"a")
    permit(root, "r", b"b")
    for node in cluster.nodes:
        requests = queue.Queue()
        stream = login(node.endpoint, "u").watch(iter(requests.get, None))
        for key in (b"a", b"b", b"c"):
            requests.put(pb.WatchRequest(create_request={"key": key}))
        assert [next(stream).watch_id for _ in range(2)] == [0, 1]
        refused = next(stream)
        assert refused.created and refused.canceled and refused.watch_id == -1
        assert refused.cancel_reason == "rpc error: code = PermissionDenied desc = etcdserver: permission denied"
        requests.put(pb.WatchRequest(create_request={"key": b"a", "range_end": b"\0"}))
        assert next(stream).cancel_reason == refused.cancel_reason
        auth(root, "RoleRevokePermission", pb.AuthRoleRevokePermissionRequest(role="r", key=b"a"))
        root.put(b"a", b"not for u")
        root.put(b"b", b"for u")
        ended = next(stream)
        assert ended.canceled and ended.watch_id == 0 and not ended.events
        assert "permission denied" in ended.cancel_reason
        assert next(stream).events[0].kv.key == b"b"
        requests.put(None)
        permit(root, "r", b"a")


def test_passwords_are_stored_nowhere(cluster):
    """CVE-2021-28235: a password could be read from a server that had checked it."""
    root = enable(cluster)
    auth(root, "UserChangePassword", pb.AuthUserChangePasswordRequest(name="root", password="another-" + PASSWORD))
    client = login(cluster.nodes[1].endpoint, password="another-" + PASSWORD)
    assert code_of(lambda: root.put(b"a", b"b")) == ("UNAUTHENTICATED", "etcdserver: invalid auth token")
    client.put(b"a", b"b")
    token = client.metadata[0][1].split(".")[0]
    for node in cluster.nodes:
        assert PASSWORD not in node.get("/metrics")
    for node in cluster.nodes:
        node.stop()
    for node in cluster.nodes:
        for path in [node.log_path, *node.data_dir.rglob("*")]:
            if path.is_file():
                assert PASSWORD.encode() not in path.read_bytes(), path
        assert token.encode() not in node.log_path.read_bytes()


def test_own_commands_take_a_user(cluster, tmp_path):
    root = enable(cluster)
    add_user(root, "u", "r")

    def run(*words, **variables):
        done = subprocess.run([BINARY, *words, f"--endpoints={cluster.endpoints}"], capture_output=True, text=True,
                              stdin=subprocess.DEVNULL, env={**os.environ, **variables}, timeout=60)
        return done.returncode, done.stdout + done.stderr

    commands = (["status"], ["member", "list"], ["snapshot", "save", tmp_path / "backup"], ["bench", "put", "--total", "10"])
    for command in commands:
        code, said = run(*command)
        assert code == 1 and "--user NAME:PASSWORD" in said and "ETCDCTL_USER" in said, said
        for user, variables in (([f"--user=root:{PASSWORD}"], {}), (["--user=root", f"--password={PASSWORD}"], {}),
                                ([], {"ETCDCTL_USER": "root", "ETCDCTL_PASSWORD": PASSWORD}),
                                ([], {"ETCDCTL_USER": "root", "ETCDCTL_PASSWORD": PASSWORD + "\n"})):
            code, said = run(*command, *user, **variables)
            assert code == 0 and PASSWORD not in said, said
        code, said = run(*command, "--user=root:wrong")
        assert code == 1 and "invalid user ID or password" in said, said
    code, said = run("snapshot", "save", tmp_path / "backup", f"--user=u:{PASSWORD}")
    assert code == 1 and "needs the root role" in said, said
    assert "ETCDCTL_PASSWORD" in run("status", "--user=root")[1]
    auth(root, "AuthDisable")
    # etcdctl accepts a user then, too. Other members learn a moment later that authentication is off.
    wait_until(lambda: run("status", f"--user=root:{PASSWORD}")[0] == 0, "a user is accepted while authentication is off")


def test_authentication_survives_restarts(cluster):
    enable(cluster)
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        node.start()
    cluster.wait_healthy()
    assert code_of(lambda: Client(cluster.nodes[2].endpoint).range(b"a"))[1] == "etcdserver: user name is empty"
    login(cluster.nodes[2].endpoint).put(b"a", b"b")


def test_a_restored_cluster_keeps_authentication_on(cluster, tmp_path):
    root = enable(cluster)
    add_user(root, "u", "r")
    permit(root, "r", b"a")
    root.put(b"a", b"1")
    root.put(b"b", b"2")
    stream = root.channel.unary_stream(
        "/etcdserverpb.Maintenance/Snapshot", request_serializer=lambda message: message.SerializeToString(),
        response_deserializer=pb.SnapshotResponse.FromString)
    path = tmp_path / "snapshot"
    path.write_bytes(b"".join(piece.blob for piece in stream(pb.SnapshotRequest(), metadata=root.metadata)))
    denied = code_of(lambda: list(stream(pb.SnapshotRequest(), metadata=login(cluster.nodes[0].endpoint, "u").metadata)))
    assert denied == ("PERMISSION_DENIED", "etcdserver: permission denied")
    with Cluster(tmp_path / "restored", size=3) as restored:
        for node in restored.nodes:
            subprocess.run([BINARY, "snapshot", "restore", path, f"--consensus={consensus()}", f"--name={node.name}",
                            f"--data-dir={node.data_dir}", f"--initial-cluster={restored.initial_cluster()}",
                            f"--initial-cluster-token={restored.token}"], check=True)
        for node in restored.nodes[:2]:  # users can log in and write before the last member has started
            node.start()
        endpoint = restored.nodes[0].endpoint
        wait_until(lambda: code_of(lambda: login(endpoint, "u").range(b"a"))[0] == "OK", "a user logs in")
        user = login(endpoint, "u")
        assert user.range(b"a").kvs[0].value == b"1"
        assert code_of(lambda: user.range(b"b"))[0] == "PERMISSION_DENIED"
        login(endpoint).put(b"a", b"3")


def test_logins_do_not_delay_others(tmp_path):
    """Each password takes a quarter of a second of CPU time. Meanwhile others write as usual."""
    with Cluster(tmp_path / "cluster", size=1, extra_flags=["--bcrypt-cost=12"]) as cluster:
        root = enable(cluster.start())
        stop = threading.Event()
        endpoint, refusals = cluster.nodes[0].endpoint, []

        def attack(number):
            client = Client(endpoint)
            while not stop.is_set():
                refusals.append(code_of(lambda: auth(client, "Authenticate", pb.AuthenticateRequest(name=f"user{number}", password="guess"))))

        threads = [threading.Thread(target=attack, args=(number,)) for number in range(8)]
        for thread in threads:
            thread.start()
        overtaken = 0
        try:
            wait_until(lambda: refusals, "the first login is refused")
            for _ in range(100):
                before = len(refusals)
                root.put(b"a", b"b")
                overtaken += len(refusals) > before
        finally:
            stop.set()
        for thread in threads:
            thread.join()
        assert overtaken < 50, "most puts have waited for a login"


def test_an_unknown_user_costs_as_much_time_as_a_wrong_password(tmp_path):
    """Time of the node's processor, because that of a busy machine's clock says nothing."""
    with Cluster(tmp_path / "cluster", size=1, extra_flags=["--bcrypt-cost=11"]) as cluster:
        enable(cluster.start())
        node = cluster.nodes[0]
        client = Client(node.endpoint)

        def cost(name):
            before = node.cpu_seconds()
            for _ in range(5):
                code = code_of(lambda: auth(client, "Authenticate", pb.AuthenticateRequest(name=name, password="x")))
                assert code == ("INVALID_ARGUMENT",
                                "etcdserver: authentication failed, invalid user ID or password")
            return node.cpu_seconds() - before

        known, unknown = cost("root"), cost("nobody")
        assert 0.5 < unknown / known < 2, (known, unknown)


def test_each_method_needs_its_right(cluster):
    """CVE-2026-33413: MemberList, Alarm, lease and other calls were open to everybody."""
    root = enable(cluster)
    add_user(root, "u", "r")
    calls = {
        "Cluster/MemberList": (pb.MemberListRequest(), "OK"),
        "Cluster/MemberAdd": (pb.MemberAddRequest(peerURLs=["http://127.0.0.1:1"]), "PERMISSION_DENIED"),
        "Cluster/MemberRemove": (pb.MemberRemoveRequest(ID=1), "PERMISSION_DENIED"),
        "Cluster/MemberUpdate": (pb.MemberUpdateRequest(ID=1, peerURLs=["http://127.0.0.1:1"]), "PERMISSION_DENIED"),
        "Cluster/MemberPromote": (pb.MemberPromoteRequest(ID=1), "PERMISSION_DENIED"),
        "Maintenance/Alarm": (pb.AlarmRequest(), "OK"),
        "Maintenance/Status": (pb.StatusRequest(), "OK"),
        "Maintenance/Defragment": (pb.DefragmentRequest(), "PERMISSION_DENIED"),
        "Maintenance/Hash": (pb.HashRequest(), "PERMISSION_DENIED"),
        "Maintenance/HashKV": (pb.HashKVRequest(), "PERMISSION_DENIED"),
        "Maintenance/MoveLeader": (pb.MoveLeaderRequest(targetID=1), "PERMISSION_DENIED"),
        "Lease/LeaseGrant": (pb.LeaseGrantRequest(TTL=100), "OK"),
        "Lease/LeaseLeases": (pb.LeaseLeasesRequest(), "OK"),
        "Lease/LeaseTimeToLive": (pb.LeaseTimeToLiveRequest(ID=5), "OK"),
        "Lease/LeaseRevoke": (pb.LeaseRevokeRequest(ID=5), "NOT_FOUND"),
        "KV/Compact": (pb.CompactionRequest(revision=1), "PERMISSION_DENIED"),
        "KV/Range": (pb.RangeRequest(key=b"a"), "PERMISSION_DENIED"),
    }
    for node in cluster.nodes:
        user, nobody = login(node.endpoint, "u"), Client(node.endpoint)
        forged = Client(node.endpoint, [("token", "abcdefghijklmnop.7")])
        for name, (request, expected) in calls.items():
            service, method = name.split("/")
            answer = getattr(pb, type(request).__name__.replace("Request", "Response"))
            assert code_of(lambda: user.call(service, method, request, answer))[0] == expected, name
            assert code_of(lambda: nobody.call(service, method, request, answer)) == (
                "INVALID_ARGUMENT", "etcdserver: user name is empty"), name
            assert code_of(lambda: forged.call(service, method, request, answer)) == (
                "UNAUTHENTICATED", "etcdserver: invalid auth token"), name
        assert not auth(nobody, "AuthStatus").enabled == 0


def test_keys_of_a_lease_are_shown_only_to_their_readers(cluster):
    """CVE-2023-32082: LeaseTimeToLive named keys that the user could not read."""
    root = enable(cluster)
    add_user(root, "u", "r")
    permit(root, "r", b"a")
    root.lease_grant(100, 5)
    root.put(b"a", b"", lease=5)

    def keys(client):
        return client.call("Lease", "LeaseTimeToLive", pb.LeaseTimeToLiveRequest(ID=5, keys=True),
                           pb.LeaseTimeToLiveResponse).keys

    for node in cluster.nodes:
        user = login(node.endpoint, "u")
        assert list(keys(user)) == [b"a"]
        assert user.lease_keep_alive(5).TTL == 100
    root.put(b"secret", b"", lease=5)
    for node in cluster.nodes:
        user = login(node.endpoint, "u")
        assert code_of(lambda: keys(user)) == ("PERMISSION_DENIED", "etcdserver: permission denied")
        assert code_of(lambda: user.lease_keep_alive(5))[0] == "PERMISSION_DENIED"
        assert code_of(lambda: user.lease_revoke(5))[0] == "PERMISSION_DENIED"
        assert re.match("PERMISSION", code_of(lambda: user.put(b"a", b"", lease=5))[0])


def strangers_successes(node, voter):
    """Starts `node`. Clients without a user call it from before its start until it is ready."""
    calls = {"maintenance/snapshot": "{}", "maintenance/status": "{}", "cluster/member/list": "{}",
             "maintenance/defragment": "{}", "lease/timetolive": '{"ID": 5, "keys": true}',
             "lease/keepalive": '{"ID": 5}', "cluster/member/remove": f'{{"ID": "{voter}"}}'}
    stop = threading.Event()

    def succeeds(path):
        while not stop.wait(0.005):
            try:
                with urllib.request.urlopen(f"http://{node.endpoint}/v3/{path}", calls[path].encode(), 60) as answer:
                    if b'"error"' not in answer.readline():
                        return True
            except OSError:
                pass
        return False

    with concurrent.futures.ThreadPoolExecutor(len(calls)) as pool:
        results = pool.map(succeeds, calls)
        try:
            node.start()
            wait_until(node.ready, "it is ready")
        finally:
            stop.set()
        return [path for path, has_succeeded in zip(calls, results) if has_succeeded]


def test_a_member_that_catches_up_gives_strangers_nothing(cluster):
    """One member was down when authentication was turned on, and one is new."""
    first = Client(cluster.nodes[0].endpoint)
    wait_until(lambda: all(node.cluster_version() >= 1 for node in cluster.nodes), "the cluster has a version")
    add_user(first, "root", "root")
    voter = Client(cluster.nodes[1].endpoint).status().header.member_id
    cluster.nodes[2].stop()
    auth(first, "AuthEnable")
    root = login(cluster.nodes[0].endpoint)
    root.lease_grant(600, 5)
    root.put(b"secret", b"1", lease=5)
    assert strangers_successes(cluster.nodes[2], voter) == []
    new = cluster.add_node()
    add = pb.MemberAddRequest(peerURLs=[new.peer_url])
    wait_until(lambda: code_of(lambda: root.call("Cluster", "MemberAdd", add, pb.MemberAddResponse))[0] == "OK",
               "the links are old enough for a new member")
    assert strangers_successes(new, voter) == []


def test_a_member_that_has_missed_auth_enable_runs_no_command_of_a_stranger(tmp_path):
    """Without a quorum it cannot learn that the caller is not root."""
    def result_of(method, call):
        try:
            response = decode(Client(stale.endpoint).channel.unary_unary(f"/quorate.v1.Operator/{method}")(encode([(1, call)]), timeout=60))
        except grpc.RpcError as error:
            return error.code()
        return b"".join(response[3]).decode()

    commands = [b"ranges/read-set-aside", b"ranges/delete-set-aside", b"ranges/dump", b"ranges/order", b"ranges/plan", b"ranges/hot-keys", b"replicas/compare"]
    with RangeCluster(tmp_path / "c", 3, ["--bcrypt-cost=4"]) as cluster, concurrent.futures.ThreadPoolExecutor(len(commands)) as pool:
        first, stale = Client(cluster.start().nodes[0].endpoint), cluster.nodes[2]
        wait_until(lambda: all(node.cluster_version() >= 1 for node in cluster.nodes), "the cluster has a version")
        stale.stop()
        add_user(first, "root", "root")
        auth(first, "AuthEnable")
        cluster.kill_all()
        stale.start()
        wait_until(lambda: result_of("Inspect", b"ranges/set-aside") == "", "it lets a stranger inspect it")
        for call in commands:
            assert "needs the method" in result_of("Inspect", call)
        assert set(pool.map(lambda call: result_of("Command", call), commands)) == {grpc.StatusCode.UNAVAILABLE}


def test_a_watch_outlives_its_token(tmp_path):
    with Cluster(tmp_path / "cluster", size=1, extra_flags=["--bcrypt-cost=4"]) as cluster:
        root = enable(cluster.start())
        add_user(root, "u", "r")
        permit(root, "r", b"a")
        requests = queue.Queue()
        stream = login(cluster.nodes[0].endpoint, "u").watch(iter(requests.get, None))
        requests.put(pb.WatchRequest(create_request={"key": b"a"}))
        assert next(stream).created
        auth(root, "UserChangePassword", pb.AuthUserChangePasswordRequest(name="u", password="new"))  # ends the token
        requests.put(pb.WatchRequest(create_request={"key": b"a"}))
        assert "invalid auth token" in next(stream).cancel_reason
        auth(root, "RoleAdd", pb.AuthRoleAddRequest(name="other"))
        root.put(b"a", b"1")
        assert next(stream).events[0].kv.value == b"1"


def test_a_crash_just_after_auth_enable_gives_strangers_no_backup(tmp_path):
    with Cluster(tmp_path / "c", 2, ["--bcrypt-cost=4", "--election-timeout=500"]) as cluster:  # so both logs have each committed entry
        Client(cluster.start().nodes[0].endpoint).put(b"secret", b"1")
        wait_until(lambda: all(node.metric("etcd_disk_backend_commit_duration_seconds_count") for node in cluster.nodes), "a saved state")
        enable(cluster)
        for node in cluster.nodes:
            cluster.kill_all()
            node.start()
            wait_until(lambda: node.get("/version")[0] == 200, "it has started")
            with pytest.raises(grpc.RpcError):
                list(Client(node.endpoint).channel.unary_stream("/etcdserverpb.Maintenance/Snapshot")(b"", timeout=60))
