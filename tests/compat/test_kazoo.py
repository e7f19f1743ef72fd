"""Runs the unmodified kazoo, a client of ZooKeeper, on a cluster with --zookeeper-listen."""

import queue
import threading

import pytest
from kazoo.client import KazooState
from kazoo.exceptions import (BadVersionError, NoAuthError, NodeExistsError, NoNodeError, NotEmptyError,
                              RolledBackError, RuntimeInconsistency)
from kazoo.protocol.states import EventType
from kazoo.security import make_digest_acl

from processes import CALL_SECONDS
from zookeeper_tree import running_tree


@pytest.fixture(scope="module")
def tree(tmp_path_factory):
    with running_tree(tmp_path_factory.mktemp("kazoo") / "cluster") as made:
        yield made


@pytest.fixture
def zk(tree):
    with tree.client() as client:
        yield client


def test_nodes_are_created_read_changed_and_deleted(zk):
    assert zk.create("/basic", b"one") == "/basic"
    data, stat = zk.get("/basic")
    assert (data, stat.version, stat.data_length, stat.children_count) == (b"one", 0, 3, 0)
    assert stat.czxid == stat.mzxid and stat.ephemeralOwner == 0
    assert zk.set("/basic", b"two!", version=0).version == 1
    with pytest.raises(BadVersionError):
        zk.set("/basic", b"three", version=0)
    zk.ensure_path("/basic/a/b")
    zk.create("/basic/c")
    assert sorted(zk.get_children("/basic")) == ["a", "c"]
    assert zk.get_children("/basic", include_data=True)[1].cversion == 2
    with pytest.raises(NotEmptyError):
        zk.delete("/basic")
    with pytest.raises(NodeExistsError):
        zk.create("/basic")
    with pytest.raises(NoNodeError):
        zk.create("/absent/child")
    zk.delete("/basic", recursive=True)
    assert zk.exists("/basic") is None


def test_every_server_has_what_was_written_after_a_sync(tree, zk):
    zk.create("/everywhere", b"x")
    for number in range(len(tree.ports)):
        with tree.client(number) as other:
            other.sync("/everywhere")
            assert other.get("/everywhere")[0] == b"x"


def test_sequence_numbers_count_up_and_ephemerals_end_with_their_session(tree, zk):
    zk.create("/queue")
    with tree.client() as other:
        first = other.create("/queue/n-", sequence=True, ephemeral=True)
        second = zk.create("/queue/n-", sequence=True)
        assert (first, second) == ("/queue/n-0000000000", "/queue/n-0000000001")
        zk.sync("/queue")
        assert zk.exists(first).ephemeralOwner == other.client_id[0]
    zk.sync("/queue")
    assert zk.get_children("/queue") == ["n-0000000001"]


def test_watches_tell_each_change_once_and_before_the_new_data(tree, zk):  # W-09
    seen = queue.Queue()
    zk.create("/watched", b"0")
    zk.get("/watched", watch=seen.put)
    zk.get_children("/watched", watch=seen.put)
    zk.exists("/watched/child", watch=seen.put)
    with tree.client() as other:
        other.set("/watched", b"1")
        other.set("/watched", b"2")
        other.create("/watched/child")
    events = [seen.get(timeout=CALL_SECONDS) for _ in range(3)]
    assert [(event.type, event.path) for event in events] == [
        (EventType.CHANGED, "/watched"), (EventType.CREATED, "/watched/child"), (EventType.CHILD, "/watched")]
    assert seen.empty()


def test_watch_recipes_follow_a_node_and_its_children(zk):
    values, children = queue.Queue(), queue.Queue()
    zk.create("/followed", b"a")
    zk.DataWatch("/followed", lambda data, stat: values.put(data))
    zk.ChildrenWatch("/followed", lambda names: children.put(sorted(names)))
    assert (values.get(timeout=CALL_SECONDS), children.get(timeout=CALL_SECONDS)) == (b"a", [])
    zk.set("/followed", b"b")
    assert values.get(timeout=CALL_SECONDS) == b"b"
    zk.create("/followed/x")
    assert children.get(timeout=CALL_SECONDS) == ["x"]


def test_a_transaction_happens_completely_or_not_at_all(zk):
    transaction = zk.transaction()
    transaction.create("/multi", b"1")
    transaction.create("/multi/child")
    transaction.set_data("/multi", b"2", version=0)
    transaction.check("/multi", version=1)
    created, child, stat, checked = transaction.commit()
    assert (created, child, stat.version, checked) == ("/multi", "/multi/child", 1, True)
    failing = zk.transaction()
    failing.delete("/multi/child")
    failing.check("/multi", version=7)
    failing.create("/multi/other")
    results = failing.commit()
    assert [type(result) for result in results] == [RolledBackError, BadVersionError, RuntimeInconsistency]
    assert zk.get_children("/multi") == ["child"]


def test_an_acl_counts_for_clients_with_the_password(tree, zk):
    zk.create("/secret", b"x", acl=[make_digest_acl("user", "password", all=True)])
    with pytest.raises(NoAuthError):
        zk.get("/secret")
    with tree.client(auth_data=[("digest", "user:password")]) as other:
        other.sync("/secret")
        assert other.get("/secret")[0] == b"x"


def test_many_requests_in_flight_are_answered_in_order(zk):
    zk.create("/pipelined", b"")
    results = []
    for i in range(500):
        results.append(zk.set_async("/pipelined", str(i).encode()))
        results.append(zk.get_async("/pipelined"))
    for i in range(500):
        assert results[2 * i].get(timeout=CALL_SECONDS).version == i + 1
        assert results[2 * i + 1].get(timeout=CALL_SECONDS)[0] == str(i).encode()


def test_a_lock_has_one_holder(tree):
    holders, most = [], []

    def work(number):
        with tree.client(number % len(tree.ports)) as client:
            for _ in range(5):
                with client.Lock("/lock", str(number)):
                    holders.append(number)
                    most.append(len(holders))
                    client.get_children("/lock")
                    holders.remove(number)

    threads = [threading.Thread(target=work, args=(number,)) for number in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(timeout=120)
    assert most == [1] * 20


def test_four_letter_words(tree, zk):
    assert tree.ask(0, "ruok") == "imok"
    assert sorted(tree.ask(number, "srvr").split("Mode: ")[1].split()[0] for number in range(3)) == [
        "follower", "follower", "leader"]
    assert "zk_znode_count\t" in tree.ask(1, "mntr")
    assert zk.server_version()[:2] == (3, 9)


def test_a_session_moves_to_another_server_when_the_leader_is_killed(tree):  # E-08
    leader = tree.leader()
    others = [number for number in range(len(tree.ports)) if number != leader]
    states, values = queue.Queue(), queue.Queue()
    # The client begins at the leader, and then has the others to go to.
    with tree.client(leader, *others, randomize_hosts=False) as client, tree.client(*others) as other_client:
        client.add_listener(states.put)
        session = client.client_id
        client.create("/alive", b"", ephemeral=True)
        client.create("/announced", b"old")
        client.DataWatch("/announced", lambda data, stat: values.put(data))
        assert values.get(timeout=CALL_SECONDS) == b"old"
        tree.cluster.nodes[leader].kill()
        assert states.get(timeout=CALL_SECONDS) == KazooState.SUSPENDED
        assert states.get(timeout=CALL_SECONDS) == KazooState.CONNECTED
        assert client.client_id == session
        other_client.retry(other_client.sync, "/alive")
        assert other_client.retry(other_client.exists, "/alive").ephemeralOwner == session[0]
        other_client.retry(other_client.set, "/announced", b"new")
        assert values.get(timeout=CALL_SECONDS) == b"new"
    tree.cluster.nodes[leader].start()
    tree.cluster.wait_healthy()
