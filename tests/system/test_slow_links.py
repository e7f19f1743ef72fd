"""Slow and interrupted links between the members, with real TCP. `./dev check same-network` has more cases, and compares with the originals."""

import contextlib
import os

import pytest

from link_scenario import AddLearner, Dropout, Pause, Scenario, Write, all_links, remote_site
from link_trial import run_trial
from network import Unavailable
from processes import HANG_SECONDS, Cluster
from ranges import RangeCluster
from raw_client import RawClient
from routed_network import Link, RoutedNetwork
from systems import QUORATE

FOR_EVERY_PROTOCOL = False
pytestmark = pytest.mark.fixed_timeout

SLOW = Link(round_trip_ms=30, mbit=4)  # 1,000 KB take twice the election timeout


@contextlib.contextmanager
def skipped_without_router():
    try:
        yield
    except Unavailable as error:
        pytest.skip(f"this machine cannot slow down networks: {error}")


def assert_loses_nothing(scenario, folder):
    with skipped_without_router():
        assert dict(run_trial(scenario, QUORATE, folder).losses) == {}


@pytest.mark.parametrize("api", ["etcd", "zookeeper"])
def test_a_large_write_does_not_depose_the_leader(tmp_path, api):
    assert_loses_nothing(Scenario(api, all_links(SLOW), [Write(0, 1000), Pause(1)]), tmp_path)


def test_a_member_without_clients_gets_a_large_entry_over_a_slow_link(tmp_path):
    assert_loses_nothing(Scenario("etcd", remote_site(Link(30, 3)), [Write(0, 1000)], quiet_sites=(1, 2), max_link_megabytes=2.9), tmp_path)


@pytest.mark.parametrize("api", ["etcd", "zookeeper"])
def test_a_large_write_is_not_sent_back_to_the_follower_that_forwarded_it(tmp_path, api):
    assert_loses_nothing(Scenario(api, remote_site(SLOW), [Write(2, 1000)], quiet_sites=(0, 1), max_link_megabytes=2.9), tmp_path)


@pytest.mark.parametrize("api", ["etcd", "zookeeper"])
def test_a_short_dropout_of_a_follower_fails_no_write(tmp_path, api):
    assert_loses_nothing(Scenario(api, all_links(Link()), [Dropout(1, 1.5), Pause(1)]), tmp_path)


def test_a_snapshot_is_sent_once_despite_dropouts(tmp_path):
    learner = AddLearner(Link(30, 10), dropout_seconds=0.7, period_seconds=3, limit_seconds=HANG_SECONDS)
    flags = ("--snapshot-count=20", "--snapshot-catchup-entries=10")
    assert_loses_nothing(Scenario("etcd", all_links(Link()), [learner], quiet_sites=(1, 2), stored_megabytes=8, flags=flags, max_link_megabytes=12), tmp_path)


def test_a_large_write_to_a_range_causes_no_election_and_is_sent_once(tmp_path):
    def count_extra_elections(cluster):
        return sum(node.metric("quorate_ranges_elections_total") - node.metric("quorate_ranges_transfers_total") for node in cluster.nodes)

    with skipped_without_router(), RoutedNetwork(["n1", "n2", "n3"]) as network, RangeCluster(tmp_path) as cluster:
        network.attach(cluster)
        for node in cluster.nodes:
            node.tikv_port = node.tikv_ports["raw"] = network.expose_port(node)
        cluster.founders = Cluster.initial_cluster(cluster)  # with the new addresses
        client = RawClient(cluster.start().wait_linked())
        for (one, other), link in all_links(SLOW).items():
            network.set_link(cluster.nodes[one].name, cluster.nodes[other].name, link)
        client.put(b"small", b"before")
        elections, carried = count_extra_elections(cluster), network.carried_bytes()
        client.put(b"large", os.urandom(10**6))
        client.put(b"small", b"after")
        assert count_extra_elections(cluster) <= elections
        assert network.carried_bytes() - carried < 2.9 * 10**6
