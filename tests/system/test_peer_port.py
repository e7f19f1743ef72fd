"""Attacks the peer port with frames that are built by hand (docs/internals/formats/peer.md): forged hellos, and hostile members.

Member nN listens at 127.0.0.1N. All connections come from 127.0.0.1, so every certificate with hosts has that address too.
"""

import contextlib
import random
import re
import shutil
import socket
import ssl
import struct
import subprocess
import threading

import pytest

from certificates import Authority
from etcd_client import Client
from processes import BINARY, Cluster, consensus, wait_until

FOR_EVERY_PROTOCOL = False

QUICK = ["--log-segment-bytes=8388608"]
HELLO, REFUSAL, HEARTBEAT, MESSAGE, QUESTION, MEMBERS = 1, 2, 3, 5, 6, 7
# A new mount namespace would keep the disks of other tests mounted. Then these could not mount them anew after a power loss.
DETACH_TEST_DISKS = "grep '^/dev/loop.*/test_.* xfs ' /proc/self/mounts | cut -d ' ' -f 2 | xargs -r umount --lazy --no-canonicalize"


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def frame(kind, body, channel=0, group=0, length=None):
    head = struct.pack("<IBBHQQI", len(body) if length is None else length, kind, channel, 0, group, 1, crc32c(body))
    return head + struct.pack("<I", crc32c(head)) + body


def question(urls=""):
    return frame(QUESTION, b"quorpeer\1\0" + (bytes([len(urls)]) + urls.encode() if urls else b""))


def ids_of(node):
    """Of its cluster and itself."""
    line = next(line for line in node.log().splitlines() if '"starting"' in line)
    return [int(re.search(f'"{name}":"([0-9a-f]+)"', line)[1], 16) for name in ("cluster", "member")]


def hello(node, sender, attempt=1, cluster=None, versions=(1, 1)):
    own_cluster, to = ids_of(node)
    name = consensus().encode()
    return frame(HELLO, b"quorpeer" + struct.pack("<HHIQQQQQ", *versions, len(name), cluster or own_cluster, sender, to, 1, attempt) +
                 name + struct.pack("<IIQQIB", 0, 0, 7, 7, 1000, 10))


def connect(node, name):
    context = ssl.create_default_context(cafile=node.authority.path("ca"))
    context.load_cert_chain(node.authority.path(name), node.authority.path(f"{name}-key"))
    link = socket.create_connection((node.peer_host, node.peer_port), timeout=60, source_address=("127.0.0.1", 0))
    return context.wrap_socket(link, server_hostname=node.peer_host)


def answer(link):
    """"accepted", "members", "closed", or the text of a refusal."""
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        if got := link.recv(4096):
            return {HELLO: "accepted", MEMBERS: "members"}.get(got[4]) or got[42:].decode(errors="replace")
    return "closed"


def ask(node, name, request):
    with connect(node, name) as link:
        link.sendall(request)
        return answer(link)


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    made = Authority(tmp_path_factory.mktemp("certificates"))
    for number in (1, 2, 3, 9):
        made.issue(f"n{number}", f"n{number}", f"IP:127.0.0.1,IP:127.0.0.1{number}")
    made.issue("client", "alice", "", usage="clientAuth")
    made.issue("client-on-n2", "alice", "IP:127.0.0.1,IP:127.0.0.12", usage="clientAuth")
    made.issue("only-n1", "n1", "", usage="clientAuth")
    made.issue("only-n2", "n2", "", usage="clientAuth")
    return made


def place(node, authority, number, *flags):
    node.authority = authority
    node.peer_host = f"127.0.0.1{number}"
    node.extra_flags = [*authority.flags(f"n{number}", "peer-"), *flags]


def member(node, *words):
    done = subprocess.run([BINARY, "member", *words, f"--endpoints={node.endpoint}"], capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@contextlib.contextmanager
def awaiting_n2(directory, authority, *flags):
    """n1, and the id of n2, which is a learner that has not started."""
    with Cluster(directory, size=1, tls_flags=["--auto-tls"], extra_flags=QUICK) as cluster:
        place(cluster.nodes[0], authority, 1, *flags)
        node = cluster.start().nodes[0]
        added = subprocess.run(["etcdctl", f"--endpoints={node.endpoint}", "member", "add", "n2", "--learner",
                                "--peer-urls=https://127.0.0.12:1"], check=True, capture_output=True, text=True, timeout=60)
        yield node, int(added.stdout.split()[1], 16)


def test_a_forged_hello_is_refused(tmp_path, authority):
    with awaiting_n2(tmp_path / "cluster", authority) as (node, n2):
        for request in (hello(node, n2), hello(node, n2, cluster=5), hello(node, 5), question()):
            said = ask(node, "client", request)
            assert "names no host" in said and "--peer-cert-allowed-cn" in said and "--peer-skip-client-san-verification" in said
            assert not any(f"{secret:x}" in said for secret in ids_of(node))
        assert "only for clients" in ask(node, "client-on-n2", hello(node, n2))
        for request in (hello(node, n2), question("https://127.0.0.12:1")):
            assert "is not valid for the member at 127.0.0.12:1; issue one" in ask(node, "n9", request)
            assert "is not valid for the member at 127.0.0.12:1, but for n1" in ask(node, "n1", request)
        assert "wrong certificate: `alice` names no host" in node.log()
        assert ask(node, "n9", question()) == "members", "a node may ask before it is added"
        assert ask(node, "n2", hello(node, n2)) == "accepted"


def test_an_allowed_name_speaks_for_any_member_unless_it_is_that_of_another(tmp_path, authority):
    with awaiting_n2(tmp_path / "cluster", authority, "--peer-cert-allowed-cn=n1,n2") as (node, n2):
        assert ask(node, "client", hello(node, n2)) == "closed"
        for name in ("n1", "only-n1"):
            assert "but for n1" in ask(node, name, hello(node, n2))
        assert ask(node, "only-n2", hello(node, n2)) == "accepted"


@pytest.mark.parametrize("flag, name", [("--peer-skip-client-san-verification", "client"), ("--peer-cert-allowed-cn=n1", "only-n1"),
                                        ("--peer-cert-allowed-hostname=127.0.0.19", "n9"), (None, "client-on-n2")])
def test_the_flags_of_etcd_let_other_certificates_in(tmp_path, authority, flag, name):
    own = [f"--peer-client-cert-file={authority.path('only-n1')}", f"--peer-client-key-file={authority.path('only-n1-key')}"]
    with awaiting_n2(tmp_path / "cluster", authority, *([flag] if flag else own)) as (node, n2):
        assert ask(node, name, hello(node, n2)) == "accepted"


def test_a_member_that_was_away_accepts_a_leader_that_has_moved(tmp_path, authority):
    with Cluster(tmp_path / "cluster", tls_flags=["--auto-tls"], extra_flags=QUICK) as cluster:
        for node in cluster.nodes:
            place(node, authority, node.number)
        moved, other, away = cluster.start().nodes
        away.stop()
        member(other, "update", moved.name, f"https://127.0.0.19:{moved.peer_port}")
        moved.stop()
        place(moved, authority, 9, "--initial-cluster-state=existing")
        wait_until(moved.start().healthy, "it runs at its new address")
        subprocess.run(["etcdctl", f"--endpoints={moved.endpoint},{other.endpoint}", "move-leader", f"{ids_of(moved)[1]:x}"],
                       check=True, capture_output=True, timeout=60)
        away.extra_flags.append("--initial-cluster-state=existing")
        wait_until(away.start().healthy, "it follows the leader")


def test_hostile_frames_do_no_harm(tmp_path, authority):
    """The attacker has a member's certificate."""
    rng = random.Random(46)
    with awaiting_n2(tmp_path / "cluster", authority) as (node, n2):
        for request, expected in [(hello(node, n2, cluster=5), "wrong cluster"), (hello(node, 5), "unknown node"),
                                  (hello(node, n2, versions=(9, 9)), "speaks peer protocol 9"),
                                  (frame(HELLO, b"quorpeer\1"), "closed"), (frame(HELLO, b"", length=513), "closed"),
                                  (frame(QUESTION, b"", length=2**32 - 1), "closed"), (frame(99, b""), "closed"),
                                  (frame(MESSAGE, b"early", 1, 1) + hello(node, 5), "unknown node")]:
            assert expected in ask(node, "n2", request)
        beat = frame(HEARTBEAT, bytes(32))
        messages = [frame(MESSAGE, bytes(rng.choice([0, 1, 2, 3, 8, 10, 255, rng.randrange(256)]) for _ in range(rng.randrange(40))),
                          rng.randint(1, 4), rng.choice([0, 1, 1, 1, 2, 2**32 + 1, 2**64 - 1])) for _ in range(2000)]
        last_frames = [frame(MESSAGE, b"", 1, 1, length=(16 << 20) + 1), frame(MESSAGE, b"", 9, 1), question(), frame(HEARTBEAT, b"1")]
        for attempt, last in enumerate(last_frames, 1):
            with connect(node, "n2") as link:
                link.sendall(hello(node, n2, attempt))
                assert answer(link) == "accepted"
                link.sendall(beat + b"".join(messages[attempt - 1::len(last_frames)]) + last)
                while answer(link) != "closed":
                    pass
        Client(node.endpoint).put(b"still", b"served", timeout=60)
        assert node.stop() == 0


def name_server(udp, names):
    """Answers every question for PTR records with `names`, and others with no record."""
    with contextlib.suppress(OSError):
        while True:
            query, client = udp.recvfrom(512)
            asked = query[12:query.index(0, 12) + 5]
            labels = [b"".join(bytes([len(part)]) + part.encode() for part in name.split(".")) + b"\0" for name in names]
            records = [struct.pack(">HHHIH", 0xC00C, 12, 1, 5, len(one)) + one for one in labels if asked[-3] == 12]
            udp.sendto(query[:2] + struct.pack(">HHHHH", 0x8180, 1, len(records), 0, 0) + asked + b"".join(records), client)


@pytest.mark.parametrize("source", ["hosts", "dns"])
def test_a_wildcard_may_match_the_second_name_of_an_address(tmp_path, authority, source):
    """As for a pod behind two services."""
    if shutil.which("unshare") is None or subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode != 0:
        pytest.skip("needs the right to mount")
    names = ["pod.clients.test", "pod.peers.test"]
    resolver = f"127.53.{random.randrange(256)}.{random.randrange(1, 255)}"
    (tmp_path / "resolv.conf").write_text(f"nameserver {resolver}\n")
    (tmp_path / "hosts").write_text("127.0.0.11 n1.peers.test n2.peers.test\n" +
                                    "".join(f"127.0.0.1 {name}\n" for name in names if source == "hosts"))
    authority.issue("wildcard", "peer", "DNS:*.peers.test")
    with socket.socket(type=socket.SOCK_DGRAM) as udp, Cluster(tmp_path / "cluster", size=2, extra_flags=QUICK, tls_flags=[
            "--auto-tls", *authority.flags("wildcard", "peer-")]) as cluster:
        udp.bind((resolver, 53))
        threading.Thread(target=name_server, args=(udp, names), daemon=True).start()
        for node in cluster.nodes:
            node.peer_host, node.peer_listen = f"{node.name}.peers.test", f"https://127.0.0.11:{node.peer_port}"
            node.prefix = ["unshare", "--mount", "sh", "-c", f"{DETACH_TEST_DISKS}; mount --bind {tmp_path}/hosts /etc/hosts && "
                           f'mount --bind {tmp_path}/resolv.conf /etc/resolv.conf && exec "$@"', "sh"]
        cluster.start()
