"""Requests for very many keys run in slices. Each gives the right answer, and small puts continue beside them."""

import pytest

from etcd_client import Client
from large_work import STEPS, Scene, SmallPuts
from processes import Cluster
from wide_requests import STEPS as WIDE_STEPS, ZNODE_STEPS, WideZnodeRequests, tree_with_admin_servers, wide_requests

pytestmark = pytest.mark.fixed_timeout

FOR_EVERY_PROTOCOL = False


def test_large_requests_beside_small_puts(tmp_path):
    with Cluster(tmp_path / "cluster", extra_flags=["--quota-backend-bytes=-1"]) as cluster:
        cluster.start()
        leader = cluster.leader()
        client = Client(leader.endpoint)
        scene = Scene(client, keys=6000, big_values=3)
        scene.fill()
        with SmallPuts(leader.endpoint) as puts:
            for step in STEPS:
                getattr(scene, step)()
        assert puts.latencies and not puts.failures
        client.close()


def test_wide_requests_are_answered_in_pieces(tmp_path):
    """`./dev check large-requests` with just enough keys that each answer takes several steps."""
    with Cluster(tmp_path / "cluster") as cluster:
        cluster.start()
        with wide_requests(cluster, 25_000) as requests:
            for step in WIDE_STEPS:
                getattr(requests, step)()


def test_wide_requests_for_znodes_get_whole_answers(tmp_path):
    """Each answer takes several slices. The unit tests of src/zookeeper/service count the work of a slice."""
    with Cluster(tmp_path / "cluster") as cluster:
        tree = tree_with_admin_servers(cluster)
        cluster.start()
        requests = WideZnodeRequests(tree, 10_000)
        for step in ZNODE_STEPS:
            getattr(requests, step)()
