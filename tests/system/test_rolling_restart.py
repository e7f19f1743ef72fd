"""Restarts in turn keep the quorum. Each node has its own network namespace, and a hosts file that is never updated."""

import contextlib

import pytest

from certificates import Authority
from network import PEER_PORT, Network, Unavailable, run
from processes import Cluster, wait_until
from test_network_cut import writes_again
from test_peer_port import DETACH_TEST_DISKS, QUICK

FOR_EVERY_PROTOCOL = False

NAMES = ["n1", "n2", "n3"]


@contextlib.contextmanager
def named_cluster(directory, flags=(), tls_flags=()):
    """(network, running cluster in it)"""
    try:
        with Network(NAMES) as network, Cluster(directory / "cluster", extra_flags=[*QUICK, *flags], tls_flags=tls_flags) as cluster:
            run("unshare", "--mount", "true")
            network.attach(cluster)
            (directory / "hosts").write_text("".join(f"{network.address(name)} {name}.peers.test\n" for name in NAMES))
            for node in cluster.nodes:
                node.peer_host = f"{node.name}.peers.test"
                node.peer_listen = f"{'https' if tls_flags else 'http'}://0.0.0.0:{PEER_PORT}"
                node.prefix = [*node.prefix, "unshare", "--mount", "sh", "-c",
                               f'{DETACH_TEST_DISKS}; mount --bind {directory}/hosts /etc/hosts && exec "$@"', "sh"]
            yield network, cluster.start()
    except Unavailable as error:
        pytest.skip(f"this machine has no namespaces: {error}")


@pytest.mark.parametrize("variant", ["tls", "no detours"])
def test_members_find_each_other_at_new_addresses_without_dns(tmp_path, variant):
    settings = {"flags": ["--peer-detours=false"]}
    if variant == "tls":
        authority = Authority(tmp_path / "certificates")
        authority.issue("peer", "peer", "DNS:*.peers.test")
        settings = {"tls_flags": ["--auto-tls", *authority.flags("peer", "peer-"), "--peer-skip-client-san-verification"]}
    with named_cluster(tmp_path, **settings) as (network, cluster):
        n1, n2, n3 = cluster.nodes
        for node in (n3, n2):
            node.stop()
            network.move(node.name)
            node.start()
            wait_until(lambda: node.get("/readyz")[0] == 200, f"{node.name} is ready")
        n1.stop()
        for node in (n2, n3):
            writes_again([node], b"without n1")


@pytest.mark.parametrize("detours, reason", [("true", "only through n1"), ("false", "has no link to")])
def test_the_only_link_between_the_others_may_not_stop(tmp_path, detours, reason):
    with named_cluster(tmp_path, [f"--peer-detours={detours}"]) as (network, cluster):
        n1, n2, _ = cluster.nodes
        n2.stop()
        network.drop("n2", "n3")
        network.drop("n3", "n2")
        n2.start()

        def is_explained():
            status, text = n1.get("/can-stop")
            assert status != 200
            return reason in text

        wait_until(is_explained, "a refusal that names the link")
        network.heal()
        wait_until(lambda: n1.get("/can-stop")[0] == 200, "n1 may stop")
