"""Neither the follower nor the switch of `quorate migrate etcd` can hurt etcd or its clients."""

import contextlib
import http.client
import os
import re
import socket
import ssl
import subprocess
import threading
import time
import urllib.request

import grpc
import pytest

from etcd_client import pb
from etcd_move import Move
from processes import BINARY, Node, free_ports, wait_until
from real_etcd import etcd_output

FOR_EVERY_PROTOCOL = False


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def revoke(authority, name):
    """Returns the path of a revocation list."""
    (authority.directory / "index").touch()
    (authority.directory / "crl.cnf").write_text("[ca]\ndefault_ca = own\n[own]\ndatabase = index\ndefault_md = sha256\n")
    for words in (f"-revoke {name}.pem", "-gencrl -crldays 1 -out crl.pem"):
        subprocess.run(f"openssl ca -config crl.cnf -cert ca.pem -keyfile ca-key.pem {words}".split(), cwd=authority.directory,
                       check=True, capture_output=True)
    return authority.path("crl")


def test_nobody_reaches_etcd_through_the_follower(tmp_path):
    with Move(tmp_path, size=1, is_secure=True) as move, socket.create_server(("127.0.0.1", 0)) as trap:
        authority, etcd = move.authority, move.client(move.etcd.nodes[0])
        authority.issue("elsewhere", "app", hosts="IP:127.0.0.9")
        authority.issue("hostless", "app", hosts="")
        authority.issue("client", "app", usage="clientAuth")
        authority.issue("revoked", "member")
        type(authority)(authority.directory, "other").issue("stranger", "member")
        learner = int(move.follow(f"--peer-crl-file={revoke(authority, 'revoked')}").wait_for(r"as the learner (\w+)").group(1), 16)
        move.start_standby()
        before = etcd.status()
        heartbeat = b"\x08\x08\x10" + varint(learner) + b"\x18" + varint(before.leader) + b"\x20" + varint(2**64 - 1)

        def is_served(name, body=heartbeat, path="/raft", source="127.0.0.1", reply_to=move.etcd.nodes[0].peer_url):
            context = ssl.create_default_context(cafile=authority.path("ca"))
            if name:
                context.load_cert_chain(authority.path(name), authority.path(f"{name}-key"))
            connection = http.client.HTTPSConnection(move.peer_url.split("/")[-1], context=context, source_address=(source, 0))
            with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
                connection.request("POST", path, body, {"X-Etcd-Cluster-ID": f"{before.header.cluster_id:x}",
                                                        "X-Server-Version": before.version, "X-PeerURLs": reply_to})
                return connection.getresponse().status == 204
            return False

        for path in ("/raft", "/raft/snapshot"):
            for name in ("elsewhere", "hostless", "client", "revoked", "stranger", None):
                assert not is_served(name, path=path), name
            assert not is_served("elsewhere", path=path, source="127.0.0.9")
        # Not even a member's certificate gets a message in.
        assert is_served("member") and is_served("root", reply_to=f"http://127.0.0.1:{trap.getsockname()[1]}")
        assert is_served("member", os.urandom(1000)) and not is_served("member", bytes(32 << 20))
        move.wait_for_writes()
        move.wait_until_equal()
        assert etcd.status().raftTerm == before.raftTerm
        trap.setblocking(False)
        pytest.raises(BlockingIOError, trap.accept)

        move.follower.kill()
        move.follow("--peer-cert-allowed-cn=member").wait_for("following etcd")
        assert is_served("member") and not is_served("root")


def test_the_checks_stop_the_switch_before_the_fence(tmp_path):
    with Move(tmp_path, size=1, is_secure=True, shares_addresses=False) as move, socket.create_server(("127.0.0.1", 0)) as other:
        move.client(move.etcd.nodes[0]).put(b"large", bytes(900_000))
        move.follow()
        move.start_standby()
        node, taken = move.standby.nodes[0], f"127.0.0.1:{other.getsockname()[1]}"

        def findings(*flags):
            node.kill()
            node.extra_flags = flags
            move.standby.start()
            refusal = move.cutover().finish(1)
            assert "Raising" not in refusal
            return set(re.findall(r"^- ([\w-]+):", refusal, re.MULTILINE))

        assert findings(f"--listen-client-urls=https://192.0.2.1:1,https://{node.endpoint}") == {"listen-url"}
        assert findings("--listen-metrics-urls=http://192.0.2.1:1", "--quota-backend-bytes=1000000") == {"listen-url", "space"}
        assert findings(f"--listen-client-urls=https://{taken}") == {"address-in-use", "client-url", "supervisor"}
        move.standby.tls_flags = [flag for flag in move.standby.tls_flags if not flag.startswith(("--trusted", "--client"))]
        assert findings(f"--advertise-client-urls=https://127.0.0.3:{node.client_port}") == {"certificate", "client-url", "weaker-tls"}
        assert "--accept client-url" in move.migrate("check", "--accept=certificate,weaker-tls").finish(1)
        move.wait_for_writes()

        # Success is reported only once the advertised URL works.
        command = move.cutover("--accept=certificate,client-url,weaker-tls")
        command.wait_for("Writing through")
        assert "run `cutover`" in move.migrate("status").finish(1)
        node.kill()
        assert command.process.poll() != 0
        command.kill()
        node.extra_flags = []
        move.standby.start()
        move.cutover().finish()


def test_an_interrupted_switch_checks_again(tmp_path):
    with Move(tmp_path, size=1, shares_addresses=False) as move:
        move.follow()
        move.start_standby()
        move.begin_switch("--fence=stop", "--accept=supervisor").kill()
        move.standby.kill_all()
        move.standby.nodes[0].extra_flags = ["--listen-metrics-urls=http://192.0.2.1:1"]
        move.standby.start()
        for flags in ([], ["--fence=stop", "--accept=supervisor"]):
            assert "cannot listen" in move.cutover(*flags).finish(1)
        move.migrate("abort").finish()
        move.assert_etcd_is_untouched()


def test_an_etcd_that_would_regain_its_quorum_is_refused(tmp_path):
    with Move(tmp_path, size=1) as move:
        move.etcd.nodes[0].stop()
        move.etcd.nodes[0].extra_flags = ["--force-new-cluster"]
        move.start_etcd()
        assert "runs with --force-new-cluster" in move.migrate("check").finish(1)


def test_an_endpoint_that_does_not_answer_http_is_a_finding(tmp_path):
    usage = etcd_output("--help")
    other = f"http://127.0.0.1:{free_ports(1)[0]}"
    has_http_port = "--listen-client-http-urls" in usage
    with Move(tmp_path, size=1) as move:
        move.migrate("check").finish()  # /v2/keys/ is not found
        assert "--accept unchecked" in move.migrate("check", f"--from={move.endpoints},{other}").finish(1)
        if has_http_port:
            move.etcd.nodes[0].stop()
            move.etcd.nodes[0].extra_flags = [f"--listen-client-http-urls={other}"]
            move.start_etcd()
            assert "--accept unchecked" in move.migrate("check").finish(1)
        move.migrate("check", f"--from={move.endpoints},{other}", "--accept=unchecked").finish()


def test_a_metrics_port_that_is_taken_late_leaves_the_clients_alone(tmp_path):
    with Move(tmp_path, size=1, shares_addresses=False) as move:
        node, port = move.standby.nodes[0], free_ports(1)[0]
        node.extra_flags = [f"--listen-metrics-urls=http://127.0.0.1:{port}"]
        move.follow()
        move.start_standby()
        command = move.begin_switch("--fence=stop", "--accept=supervisor")
        with socket.create_server(("127.0.0.1", port)):
            move.etcd.kill_all()
            command.finish()
            assert "cannot open a port" in move.run(BINARY, "doctor", endpoints=node.endpoint, code=1)
        wait_until(lambda: "serving clients" in node.log(), "all ports are open")
        assert len(re.findall(f"serving client traffic.*{node.endpoint}", node.log())) == 1


def test_a_restart_delays_the_switch_and_there_is_a_way_back(tmp_path):
    with Move(tmp_path) as move:
        move.etcdctl("put", "last", "write")
        move.follow()
        move.start_standby()
        assert "--accept supervisor" in move.migrate("cutover").finish(1)
        command = move.begin_switch(restart_wait=3600)
        members = move.etcd.nodes
        kept = next(node for node in members if "https://127.0.0.1:0" in node.log())
        move.etcd.kill_all()
        command.wait_for("Watching for a restart")
        kept.start()
        command.wait_for("etcd has started again")
        kept.kill()

        abort = move.migrate("abort")
        abort.wait_for(f"restart its member {kept.name} once with --force-new-cluster")
        abort.kill()
        move.etcd.nodes, kept.extra_flags = [kept], ["--force-new-cluster"]
        move.start_etcd()
        move.migrate("abort").finish()
        move.assert_etcd_is_untouched()
        assert "write" in move.etcdctl("get", "last")
        kept.stop()
        kept.extra_flags = []
        move.start_etcd()
        new = next(node for node in members if node is not kept)
        move.etcdctl("member", "add", new.name, f"--peer-urls={new.peer_url}")
        move.etcd.nodes, new.data_dir, new.extra_flags = [kept, new], tmp_path / "empty", ["--initial-cluster-state=existing"]
        move.start_etcd()
        move.wait_for_writes()


def test_a_lock_has_one_holder_while_a_supervisor_restarts_etcd(tmp_path):
    """The first holder knows only etcd, and the second only Quorate. The writers try all members."""
    ttl, is_over, written, renewals = 4, threading.Event(), {}, []
    with Move(tmp_path, shares_addresses=False) as move:
        move.follow()
        move.start_standby()
        move.wait_until_equal()
        lease = move.client(move.etcd_leader()).lease_grant(ttl).ID
        move.client(move.etcd_leader()).put(b"lock", b"first", lease=lease)

        def repeat(node, work):
            client = move.client(node)
            while not is_over.wait(0.02):
                with contextlib.suppress(grpc.RpcError, StopIteration):
                    work(client, time.monotonic())

        def renew(client, now):
            if client.lease_keep_alive(lease, timeout=1).TTL > 0:
                renewals.append(now + ttl)

        def write(client, now):
            client.put(key := b"load/%r" % now, b"", timeout=1)
            written[key] = time.monotonic()

        threads = [threading.Thread(target=repeat, args=(node, renew)) for node in move.etcd.nodes]
        threads += [threading.Thread(target=repeat, args=(node, write)) for node in move.etcd.nodes + move.standby.nodes]
        try:
            with move.supervisor(delay=0.5):
                for thread in threads:
                    thread.start()
                wait_until(lambda: len(written) > 50, "writes")
                move.switch()
                assert "has replaced answers at" in move.run(BINARY, "doctor", endpoints=move.standby.endpoints, code=1)
                move.etcd.kill_all()
                second = move.client(move.standby.nodes[0])
                wait_until(lambda: not second.range(b"lock").kvs, "the lock is free")
                freed_at = time.monotonic()
        finally:
            is_over.set()
            for thread in threads:
                thread.join()
        assert max(renewals) < freed_at, "the first holder still had the lock"
        assert set(written) <= {pair.key for pair in second.range(b"load/", range_end=b"load0").kvs}
        times = sorted(written.values())
        print(f"\n{len(times)} writes; they paused for {max(after - before for before, after in zip(times, times[1:])):.2f} s")
        move.etcd.kill_all()
        assert "has replaced" not in move.run(BINARY, "doctor", endpoints=move.standby.endpoints, code=None)


def test_a_nested_transaction_under_nospace_is_followed(tmp_path):
    with Move(tmp_path, size=1) as move:
        move.follow()
        move.start_standby()
        etcd = move.client(move.etcd.nodes[0])
        etcd.call("Maintenance", "Alarm", pb.AlarmRequest(action=1, memberID=1, alarm=1), pb.AlarmResponse)
        with contextlib.suppress(grpc.RpcError):
            etcd.txn(pb.TxnRequest(success=[{"request_txn": {"success": [{"request_put": {"key": b"nested"}}]}}]))
        move.etcdctl("alarm", "disarm")
        move.wait_for_writes()
        move.wait_until_equal()


@pytest.mark.parametrize("snapshot_count", [2, 1000])
def test_keys_of_the_v2_api_are_dropped_only_on_request(tmp_path, snapshot_count):
    if not re.search(r"Version: 3\.[45]\.", etcd_output("--version")):
        pytest.skip("this etcd has no v2 API")
    with Move(tmp_path, size=1, flags=["--enable-v2", f"--snapshot-count={snapshot_count}"]) as move:
        move.migrate("check").finish()
        urllib.request.urlopen(urllib.request.Request(f"{move.endpoints}/v2/keys/old", b"value=1", method="PUT")).close()
        for _ in range(6):
            move.wait_for_writes()
        assert "--accept v2-data" in move.migrate("check").finish(1)
        move.etcd.nodes[0].stop()
        words = "import", "etcd", move.etcd.nodes[0].data_dir, f"--data-dir={tmp_path / 'imported'}"
        assert "--accept v2-data" in move.command(*words).finish(1)
        move.command(*words, "--accept=v2-data").finish()
        move.standby.extra_flags = []
        old = move.etcd.nodes[0]
        node = Node(move.standby, old.name, old.client_port, old.peer_port, old.data_dir)
        move.standby.nodes = move.standby.known = [node]
        node.start()
        assert node.process.wait(60) != 0 and "--accept v2-data" in node.log()
