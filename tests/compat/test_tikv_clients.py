"""TiKV's unmodified clients for Go, Python and Java, on tiny ranges that split while they work."""

import os
import pathlib
import subprocess

import pytest

import tikv_python
from certificates import Authority
from processes import wait_until
from ranges import RangeCluster, go_program
from real_zookeeper import SHORT_LIVED

FOR_EVERY_PROTOCOL = False  # ranges always use Raft
CLIENTS = os.environ.get("QUORATE_PEER_TIKV")
needs_clients = pytest.mark.skipif(CLIENTS is None, reason="./dev test NAME fetches TiKV's clients")


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with RangeCluster(tmp_path_factory.mktemp("tikv") / "cluster", 3, ["--range-max-bytes=4096"]) as cluster:
        yield cluster.start()


def run(*command):
    return subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=600)


def assert_passes(ended):
    assert (ended.returncode, ended.stdout) == (0, "passed\n"), ended.stderr[-4000:]


def stale_routes(cluster):
    return sum(node.metric('quorate_tikv_region_errors_total{key_space="raw",error="epoch_not_match"}') for node in cluster.running)


def region_errors(cluster):
    return [line for node in cluster.running for line in node.get("/metrics")[1].splitlines() if line.startswith("quorate_tikv_region_errors_total")]


def test_go_client(nodes):
    before = stale_routes(nodes)
    assert_passes(run(go_program("rawcheck"), "-pd", ",".join(nodes.tikv_addresses)))
    assert stale_routes(nodes) > before


@needs_clients
def test_java_client(nodes):
    program = pathlib.Path(__file__).with_name("tikv") / "RawCalls.java"
    assert_passes(run("java", *SHORT_LIVED, "-cp", f"{CLIENTS}/java/*", program, ",".join(nodes.tikv_addresses)))


def test_python_client(nodes):
    client = tikv_python.RawClient.connect(nodes.tikv_addresses)
    client.put(b"python/one", b"1")
    assert client.get(b"python/one") == b"1"
    client.delete(b"python/one")
    assert client.get(b"python/one") is None

    pairs = {}
    before = stale_routes(nodes)
    for first in range(10):
        more = {b"python/%03d" % number: b"value %d" % number * 10 for number in range(first, 400, 10)}
        client.batch_put(more)
        pairs |= more
        nodes.split_at([b"python/%03d" % (40 * first + 5)])
        assert dict(client.batch_get(list(pairs))) == pairs
    assert stale_routes(nodes) > before

    def without_region_errors(scan):
        """This client's raw scan skips a range whose route is stale (docs/ranges/README.md). A get refreshes the routes."""
        def attempt():
            client.batch_get(list(pairs))
            errors, result = region_errors(nodes), scan()
            return region_errors(nodes) == errors and [result]
        return wait_until(attempt, "a scan during which no range moves or splits")[0]

    assert without_region_errors(lambda: client.scan(b"python/100", b"python/300", 150)) == sorted(pairs.items())[100:250]
    client.delete_range(b"python/002", b"python/398")
    client.batch_delete([b"python/000", b"python/399"])
    assert without_region_errors(lambda: client.scan_keys(b"python/", b"python0", 100)) == [b"python/001", b"python/398"]
    with pytest.raises(Exception, match="column families"):
        client.put(b"python/one", b"1", cf="lock")


def test_a_transactional_client_fails_before_it_writes(nodes):
    client = tikv_python.TransactionClient.connect(nodes.tikv_addresses)
    with pytest.raises(Exception, match="TimestampRequest channel is closed"):  # the client has no class for it
        client.begin()


def test_only_certificates_with_an_allowed_name_get_in(tmp_path):
    authority = Authority(tmp_path / "certificates")
    for name in ("server", "friend", "stranger"):
        authority.issue(name, name)
    flags = [f"--tikv-cert-file={authority.path('server')}", f"--tikv-key-file={authority.path('server-key')}",
             f"--tikv-trusted-ca-file={authority.path('ca')}", "--tikv-cert-allowed-cn=other,friend", "--tikv-trust-client-urls"]
    with RangeCluster(tmp_path / "cluster", 1, flags) as cluster:
        node = cluster.start().nodes[0]

        def check_as(name):
            return run(go_program("rawcheck"), "-pd", node.tikv_address, "-steps", 50, "-ca", authority.path("ca"),
                       "-cert", authority.path(name), "-key", authority.path(f"{name}-key"))

        assert_passes(check_as("friend"))
        assert check_as("stranger").returncode != 0
        wait_until(lambda: "rejected connection of a TiKV client" in node.log(), "a line about the refused client")
        authority.issue("server", "server", hosts="DNS:elsewhere")  # the node reads it without a restart
        wait_until(lambda: check_as("friend").returncode != 0, "the new certificate")
