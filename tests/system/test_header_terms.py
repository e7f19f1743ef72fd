"""Each header has its member's term at the time of sending. Patroni 4 takes a member whose term falls for a stale one."""

import concurrent.futures
import contextlib
import queue

import grpc

from etcd_client import Client, pb
from processes import Cluster, wait_until
from test_auth import auth
from test_websockets import encoded, post


def event_from(client, key, revision):
    """The two responses of a new watch."""
    stream = client.watch(iter([pb.WatchRequest(create_request={"key": key, "start_revision": revision})]))
    responses = [next(stream), next(stream)]
    stream.cancel()
    assert responses[1].events
    return responses


def elect(cluster, client):
    """Moves the leader, and writes nothing. Returns when the client's member knows the new term."""
    old_term = client.status(60).header.raft_term

    def has_moved():
        leader = cluster.leader()
        other = next(node for node in cluster.nodes if node is not leader)
        with contextlib.suppress(grpc.RpcError):
            Client(leader.endpoint).move_leader(Client(other.endpoint).status().header.member_id)
            return client.range(b"k").header.raft_term > old_term

    wait_until(has_moved, "another leader")


def test_the_term_never_falls(tmp_path):
    with Cluster(tmp_path / "c") as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        node = cluster.start().nodes[0]
        client = Client(node.endpoint)
        terms = []

        def see(*responses):
            terms.extend(int(one["header"]["raft_term"]) if isinstance(one, dict) else one.header.raft_term for one in responses)
            assert terms == sorted(terms)

        requests = queue.Queue()
        standing = client.watch(iter(requests.get, None))
        requests.put(pb.WatchRequest(create_request={"key": b"other"}))
        see(next(standing))
        for number in range(3):
            name = b"election-%d" % number
            holder, waiter = (client.lease_grant(600, timeout=60).ID for _ in range(2))
            see(post(node, "/v3/election/campaign", {"name": encoded(name), "lease": holder}))
            campaign = pool.submit(post, node, "/v3/election/campaign", {"name": encoded(name), "lease": waiter})
            wait_until(lambda: client.range(name, 60, range_end=name + b"0").count == 2, "the second campaign waits")
            written = client.put(b"k", b"", 60)
            see(written, *event_from(client, b"k", written.header.revision))

            elect(cluster, client)
            see(client.range(b"k", 60), *event_from(client, b"k", written.header.revision))
            requests.put(pb.WatchRequest(progress_request={}))
            see(next(standing))
            see(client.range(b"k", serializable=True), client.status(), client.hash_kv(), client.lease_keep_alive(waiter, 60))
            see(client.call("Cluster", "MemberList", pb.MemberListRequest(), pb.MemberListResponse), auth(client, "UserList"))
            see(post(node, "/v3/election/leader", {"name": encoded(name)}))
            client.lease_revoke(holder, 60)
            see(campaign.result(60))
        requests.put(None)
        assert len(set(terms)) >= 4
