"""K-09, O-08: when the leader hangs, or a member is stopped with SIGTERM, clients see a delay but no error."""

import concurrent.futures
import contextlib
import itertools
import subprocess
import threading
import time

import grpc
import pytest

from etcd_client import Client, pb
from network import Relay
from processes import BINARY, CALL_SECONDS, HANG_SECONDS, Cluster, consensus, free_ports, wait_until

pytestmark = pytest.mark.fixed_timeout

#: A member takes a detour if a peer's Relay is not listening yet. The end of a detour breaks the link between two
#: running members, and the writes on a broken link time out, as in etcd.
DIRECT_LINKS = "--peer-detours=false"


def test_writes_and_streams_survive_a_leader_that_hangs(cluster):
    """The leader hangs for 3 s. The next leader takes over its writes; with Multi-Paxos some outcomes stay unknown."""
    old = cluster.leader()
    others = [node for node in cluster.nodes if node is not old]
    clients = [Client(node.endpoint, [("hasleader", "true")]) for node in others]
    lease = clients[0].lease_grant(60).ID
    watch = clients[0].watch(iter([pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"k", range_end=b"l"))]))
    assert next(watch).created
    old.pause()
    try:
        with concurrent.futures.ThreadPoolExecutor(21) as pool:
            puts = [pool.submit(clients[i % 2].put, b"k%d" % i, b"v", timeout=CALL_SECONDS) for i in range(20)]
            renewal = pool.submit(clients[0].lease_keep_alive, lease, timeout=CALL_SECONDS)
            time.sleep(3)  # the time for which it hangs, which this test is about
            old.resume()
            assert renewal.result().TTL == 60
            failures = [put.exception() for put in puts if put.exception()]
    finally:
        old.resume()
    if consensus() != "multipaxos":
        assert not failures, failures
    assert all("request timed out" in failure.details() for failure in failures), failures
    kvs = clients[1].range(b"k", range_end=b"l").kvs
    assert len(kvs) >= 20 - len(failures)
    assert all(kv.version == 1 for kv in kvs), "one was executed twice"
    told = 0
    while told < len(kvs):
        told += len(next(watch).events)


def test_a_write_that_has_begun_is_answered_before_the_node_stops(cluster):
    """The leader hangs while a member that forwarded a write to it is stopped. The member waits for the answer."""
    leader = cluster.leader()
    stopped, other = (node for node in cluster.nodes if node is not leader)
    client = Client(stopped.endpoint)
    client.put(b"k", b"0")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        leader.pause()
        other.pause()
        try:
            put = pool.submit(client.put, b"k", b"1", timeout=CALL_SECONDS)
            wait_until(lambda: stopped.metric("etcd_server_proposals_pending"), "the put has arrived")
            stopped.process.terminate()
            time.sleep(2)  # longer than the node waits for clients without requests
        finally:
            leader.resume()
            other.resume()
        failure = put.exception()
    assert stopped.process.wait(timeout=HANG_SECONDS) == 0
    if consensus() != "multipaxos":  # with Multi-Paxos its outcome is unknown if another leader was elected
        assert failure is None, failure
        assert Client(leader.endpoint).range(b"k").kvs[0].value == b"1"


class Load:
    """Puts by clients that know these members. Like a client library, each waits for a connection and sends a request once."""

    def __init__(self, nodes, threads=4):
        target = "ipv4:" + ",".join(node.endpoint for node in nodes)
        self.channel = grpc.insecure_channel(target, options=[
            ("grpc.enable_http_proxy", 0), ("grpc.lb_policy_name", "round_robin"), ("grpc.use_local_subchannel_pool", 1),
            ("grpc.initial_reconnect_backoff_ms", 50), ("grpc.max_reconnect_backoff_ms", 200)])
        self.put = self.channel.unary_unary(
            "/etcdserverpb.KV/Put", request_serializer=lambda message: message.SerializeToString(),
            response_deserializer=pb.PutResponse.FromString)
        self.failures = []
        self.answered = [0] * threads
        self.ends = threading.Event()
        self.threads = [threading.Thread(target=self.work, args=(i,), daemon=True) for i in range(threads)]
        for thread in self.threads:
            thread.start()

    def work(self, number):
        while not self.ends.is_set():
            key = b"load/%d/%d" % (number, self.answered[number])
            try:
                self.put(pb.PutRequest(key=key, value=b"v"), timeout=CALL_SECONDS, wait_for_ready=True)
                self.answered[number] += 1
            except grpc.RpcError as error:
                self.failures.append((number, error.code(), error.details()))
                return

    def goes_on(self):
        before = sum(self.answered)
        wait_until(lambda: self.failures or sum(self.answered) > before + 50, "writes go on")

    def finish(self):
        self.ends.set()
        for thread in self.threads:
            thread.join()
        return self.failures


def test_writes_on_their_way_to_a_leader_that_stops_succeed(tmp_path):
    """The links are slow, and the leader has no clients of its own to wait for."""
    with Cluster(tmp_path / "cluster", extra_flags=[DIRECT_LINKS]) as cluster, contextlib.ExitStack() as relays:
        for node, port in zip(cluster.nodes, free_ports(3)):
            node.peer_listen = f"http://127.0.0.1:{port}"
            relay = Relay([], f"127.0.0.1:{node.peer_port}", ("127.0.0.1", port))
            relays.callback(relay.end)
            relay.order("delay 0.02")
            relay.order("jitter 0.03")
        for _ in range(3):
            leader = cluster.start().wait_linked().leader()
            load = Load([node for node in cluster.nodes if node is not leader], threads=16)
            load.goes_on()
            assert leader.stop() == 0
            load.goes_on()
            assert not load.finish()


def test_a_rolling_restart_fails_no_write(cluster):
    """The leader is stopped first, so at least two of the stops are stops of a leader."""
    load = Load(cluster.nodes)
    leader = cluster.leader()
    for node in [leader, *(node for node in cluster.nodes if node is not leader)]:
        load.goes_on()
        assert node.stop() == 0
        load.goes_on()
        node.start()
        wait_until(node.healthy, f"{node.name} healthy")
    assert not load.finish()
    kvs = Client(cluster.leader().endpoint).range(b"load/", range_end=b"load0", timeout=CALL_SECONDS).kvs
    assert len(kvs) == sum(load.answered)
    assert all(kv.version == 1 for kv in kvs), "one was executed twice"
    for node in cluster.nodes:
        assert "server stopped" not in node.log()


def test_a_removed_member_completes_its_writes_or_refuses_them_without_effect(cluster):
    """From three members to one. A follower is removed first, and then the leader."""
    def put_until_refused(client, prefix):
        for number in itertools.count():
            try:
                client.put(b"%s/%d" % (prefix, number), b"v", timeout=CALL_SECONDS)
            except grpc.RpcError as error:
                return number, error.details()

    leader = cluster.wait_linked().leader()
    follower, staying = (node for node in cluster.nodes if node is not leader)
    reader = Client(staying.endpoint)

    def count(prefix):
        return reader.range(prefix + b"/", range_end=prefix + b"0", count_only=True).count

    for node in (follower, leader):
        prefixes = [f"{node.name}-{number}".encode() for number in range(16)]
        client = Client(node.endpoint, [("client-api-version", "3.7")])  # as etcd's Go client sends it
        with concurrent.futures.ThreadPoolExecutor(len(prefixes)) as pool:
            writers = [pool.submit(put_until_refused, client, prefix) for prefix in prefixes]
            try:
                wait_until(lambda: all(map(count, prefixes)), "all clients write")
                subprocess.run([BINARY, "member", "remove", node.name, f"--endpoints={staying.endpoint}"], check=True)
                node.process.wait(timeout=HANG_SECONDS)
            finally:
                node.kill()
        for prefix, writer in zip(prefixes, writers):
            acknowledged, error = writer.result()
            assert error == "there is no connection available" or "failed to connect" in error, "the Go client would not repeat it"
            assert count(prefix) == acknowledged
