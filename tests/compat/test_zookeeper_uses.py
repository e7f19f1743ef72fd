"""The most common uses of ZooKeeper, with kazoo, while leaders are killed: a lock, service discovery, and configuration."""

import concurrent.futures
import contextlib
import functools
import itertools
import subprocess
import sys
import threading

import pytest
from kazoo.exceptions import KazooException

from processes import wait_until
from zookeeper_tree import running_tree

#: A service that registers itself and then does nothing. Arguments: hosts, path.
INSTANCE = """
import sys, time
from kazoo.client import KazooClient
client = KazooClient(sys.argv[1], timeout=6)
client.start(timeout=60)
client.retry(client.create, sys.argv[2], b"", ephemeral=True, makepath=True)
print("registered", flush=True)
time.sleep(3600)
"""


@pytest.fixture(scope="module")
def tree(tmp_path_factory):
    with running_tree(tmp_path_factory.mktemp("uses") / "cluster") as made:
        yield made


@contextlib.contextmanager
def at_work(count, work):
    """Runs work(number, is_over) in threads until the end of the block."""
    is_over = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        running = [pool.submit(work, number, is_over) for number in range(count)]
        try:
            yield
        finally:
            is_over.set()
    for done in running:
        done.result()


def test_a_lock_never_has_two_holders(tree):
    """Each holder writes entries, and each entry needs the holder's node in the lock. So the entries of one holder stand together."""
    with tree.client() as client:
        client.ensure_path("/entries")
    turns = []  # of holders that wrote all their entries

    def write_entry(client, lock, holder):
        transaction = client.transaction()
        transaction.check(f"{lock.path}/{lock.node}", version=-1)
        transaction.create("/entries/e-", holder.encode(), sequence=True)
        checked, _ = transaction.commit()
        if checked is not True:
            raise checked

    def work(number, is_over):
        with tree.client() as client:
            for turn in itertools.count():
                if is_over.is_set():
                    return
                lock = client.Lock("/locks/resource_1")
                # A client whose connection or session is lost gives up, and begins again.
                with contextlib.suppress(KazooException), lock:
                    for _ in range(3):
                        client.retry(write_entry, client, lock, f"{number}.{turn}")
                    turns.append(turn)

    with at_work(3, work):
        for _ in range(3):
            tree.lose_leader()
            before = len(turns)
            wait_until(lambda: len(turns) >= before + 5, "the lock is taken again")
    with tree.client() as client:
        client.sync("/entries")
        entries = [client.get(f"/entries/{name}")[0] for name in sorted(client.get_children("/entries"))]
    holders = [holder for holder, _ in itertools.groupby(entries)]
    assert len(holders) >= len(turns) >= 15
    assert len(holders) == len(set(holders)), holders


def test_a_dead_service_disappears_and_a_living_one_stays(tree):
    hosts = ",".join(f"127.0.0.1:{port}" for port in tree.ports)
    instance = subprocess.Popen([sys.executable, "-c", INSTANCE, hosts, "/services/payment/instance_1"], stdout=subprocess.PIPE,
                                text=True)
    try:
        assert instance.stdout.readline() == "registered\n"
        lists = []
        with tree.client() as client, tree.client(timeout=30) as living:
            living.create("/services/payment/instance_2", ephemeral=True)
            client.sync("/services/payment")
            client.ChildrenWatch("/services/payment", lambda names: lists.append(sorted(names)))
            wait_until(lambda: lists[-1] == ["instance_1", "instance_2"], "both are listed")
            instance.kill()
            tree.lose_leader()
            wait_until(lambda: lists[-1] == ["instance_2"], "only the living one is listed")
            assert all("instance_2" in names for names in lists)
        # The living one has left, and no server lists it any more.
        for number in range(len(tree.ports)):
            with tree.client(number) as client:
                client.sync("/services/payment")
                assert client.get_children("/services/payment") == []
    finally:
        instance.kill()
        instance.wait()


def note(values, data, _):
    """Called by kazoo with the data and the stat of a node."""
    values.append(int(data))


def test_every_watcher_sees_the_last_configuration(tree):
    with contextlib.ExitStack() as stack:
        writer = stack.enter_context(tree.client())
        writer.create("/config/database_url", b"0", makepath=True)
        seen = [[] for _ in range(6)]
        for number, values in enumerate(seen):
            watcher = stack.enter_context(tree.client(number % len(tree.ports), (number + 1) % len(tree.ports)))
            watcher.sync("/config")
            watcher.DataWatch("/config/database_url", functools.partial(note, values))
        written = itertools.count(1)

        def work(number, is_over):
            while not is_over.is_set():
                writer.retry(writer.set, "/config/database_url", str(next(written)).encode())

        with at_work(1, work):
            for _ in range(3):
                tree.lose_leader()
        last = next(written) - 1
        for values in seen:
            wait_until(lambda: values[-1] == last, f"a watcher sees {last}; it saw {values[-5:]}")
            assert values == sorted(values)
