"""./dev check large-requests: requests over very many keys go to three members with the default election time-out.

For each request it prints the longest loop iteration of any member, in CPU time.
Exit code 0: all answers are right, and there was no election.
"""

import argparse
import contextlib
import json
import pathlib
import queue
import struct
import subprocess
import sys
import tempfile
import time
import urllib.request

import grpc

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "harness"))

from etcd_client import Client, pb  # noqa: E402
from large_work import put_many  # noqa: E402
from processes import Cluster, free_ports, wait_for, wait_until  # noqa: E402
from zookeeper_tree import Tree  # noqa: E402
from zookeeper_wire import Link, acl, data, text, transaction, vector  # noqa: E402

PREFIX = {"key": b"/registry/", "range_end": b"/registry0"}
KEY = b"/registry/pods/default/pod-%08d"
LEASE = 77
PUT = pb.RequestOp(request_put=pb.PutRequest(key=b"other", value=b"v"))
ALL_EXIST = pb.Compare(target="MOD", result="GREATER", mod_revision=0, **PREFIX)
ALL_VALUES = pb.Compare(target="VALUE", result="EQUAL", value=b"v", **PREFIX)
TIMEOUT = 300


class WideRequests:
    """The steps run in the order of STEPS. Each asserts its answer."""

    def __init__(self, leader, follower, keys):
        self.leader = leader
        self.follower = follower
        self.keys = keys

    def txn(self, **fields):
        answer = self.leader.txn(pb.TxnRequest(**fields), timeout=TIMEOUT)
        assert answer.succeeded
        return answer.responses

    def is_idle(self):
        with contextlib.suppress(grpc.RpcError):
            return self.leader.put(b"other", b"v") and self.follower.put(b"other", b"v")

    def fill(self):
        self.leader.lease_grant(100_000, LEASE)
        put_many(self.leader, [KEY % i for i in range(self.keys)], b"v", lease=LEASE)

    def put_and_range(self):
        found = self.txn(success=[PUT, pb.RequestOp(request_range=pb.RangeRequest(**PREFIX))])[1].response_range
        assert len(found.kvs) == found.count == self.keys

    def put_and_oldest_key(self):
        oldest = pb.RangeRequest(limit=1, sort_order="ASCEND", sort_target="CREATE", **PREFIX)
        found = self.txn(success=[PUT, pb.RequestOp(request_range=oldest)])[1].response_range
        assert len(found.kvs) == 1 and found.more and found.count == self.keys

    def compares_in_a_write(self):
        self.txn(compare=[ALL_EXIST] * 128, success=[PUT])

    def compares_in_a_read(self):
        self.txn(compare=[ALL_EXIST] * 128)

    def nested_compares(self):
        fifth = pb.Compare(target="MOD", result="GREATER", mod_revision=0, key=KEY % 0, range_end=KEY % (self.keys // 5))
        nested = self.txn(success=[PUT, *[pb.RequestOp(request_txn=pb.TxnRequest(compare=[fifth] * 64))] * 16])[1:]
        assert all(one.response_txn.succeeded for one in nested)

    def value_compare_in_a_write(self):
        self.txn(compare=[ALL_VALUES], success=[PUT])

    def value_compare_in_a_read(self):
        self.txn(compare=[ALL_VALUES])

    def keys_of_the_lease(self):
        for client in (self.leader, self.follower):
            answer = client.call("Lease", "LeaseTimeToLive", pb.LeaseTimeToLiveRequest(ID=LEASE, keys=True),
                                 pb.LeaseTimeToLiveResponse, TIMEOUT)
            assert answer.TTL > 0 and len(answer.keys) == self.keys and answer.keys[-1] == KEY % (self.keys - 1)

    def watched_delete(self):
        requests = queue.Queue()
        requests.put(pb.WatchRequest(create_request=pb.WatchCreateRequest(prev_kv=True, **PREFIX)))
        watch = self.leader.watch(iter(requests.get, None))
        assert next(watch).created
        answer = self.leader.delete(**PREFIX, prev_kv=True, timeout=TIMEOUT)
        assert answer.deleted == len(answer.prev_kvs) == self.keys
        events = next(watch).events
        assert len(events) == self.keys and events[-1].prev_kv.value == b"v"
        requests.put(None)
        watch.cancel()

    def fill_again(self):
        put_many(self.leader, [KEY % i for i in range(self.keys)], b"v", lease=LEASE)

    def revoke(self):
        self.leader.lease_revoke(LEASE, timeout=TIMEOUT)
        assert self.follower.range(**PREFIX, count_only=True).count == 0

    def compact(self):
        self.leader.compact(self.leader.put(b"other", b"v").header.revision, physical=True, timeout=TIMEOUT)


STEPS = ("fill", "put_and_range", "put_and_oldest_key", "compares_in_a_write", "compares_in_a_read", "nested_compares",
         "value_compare_in_a_write", "value_compare_in_a_read", "keys_of_the_lease", "watched_delete", "fill_again", "revoke", "compact")
SLOW_WRITES = ("compares_in_a_write", "nested_compares")


class WideZnodeRequests:
    """One session has as many ephemeral nodes in one folder. The steps run in the order of ZNODE_STEPS."""

    def __init__(self, tree, nodes):
        self.tree = tree
        self.leader = tree.leader()
        self.paths = [f"/folder/node-{i:08}" for i in range(nodes)]
        self.link = Link(tree.ports[self.leader], timeout_ms=40_000)

    def ask(self, kind, body, link=None):
        _, _, error, _, answer = (link or self.link).ask(kind, body, "")
        assert error == 0, error
        return answer

    def assert_count(self, kind, body):
        assert struct.unpack_from(">i", self.ask(kind, body))[0] == len(self.paths)

    def create_znodes(self):
        def create(path, flags):
            return 1, text(path) + data(b"v") + acl([(31, "world", "anyone")]) + struct.pack(">i", flags), ""
        self.ask(*create("/folder", 0)[:2])
        for begin in range(0, len(self.paths), 1000):
            self.ask(*transaction(14, [create(path, 1) for path in self.paths[begin:begin + 1000]])[:2])

    def get_children(self):
        self.assert_count(8, text("/folder") + b"\0")

    def get_all_children_number(self):
        self.assert_count(104, text("/folder"))

    def get_ephemerals(self):
        self.assert_count(103, text("/"))

    def set_watches(self):
        self.watcher = Link(self.tree.ports[self.leader], timeout_ms=40_000)
        for begin in range(0, len(self.paths), 5000):  # 128 KiB, as ZooKeeper's client sends them
            paths = vector([text(path) for path in self.paths[begin:begin + 5000]])
            self.ask(101, struct.pack(">q", 1 << 62) + paths + vector([]) + vector([]), self.watcher)

    def four_letter_words(self):
        for word in ("mntr", "stat", "cons", "wchs", "wchc", "wchp", "dump"):
            assert self.tree.ask(self.leader, word)

    def admin_lists(self):
        def get(command):
            with urllib.request.urlopen(f"http://127.0.0.1:{self.tree.admin_ports[self.leader]}/commands/{command}", timeout=TIMEOUT) as page:
                return json.load(page)
        assert [sorted(paths) for paths in get("dump")["session_id_to_ephemeral_paths"].values()] == [self.paths]
        [(session, paths)] = get("wchc")["session_id_to_watched_paths"].items()
        assert sorted(paths) == self.paths
        assert get("wchp")["path_to_session_ids"] == {path: [int(session)] for path in self.paths}
        assert get("wchs")["num_total_watches"] == len(self.paths)

    def close_watcher(self):
        self.watcher.close()
        wait_until(lambda: "zk_watch_count\t0\n" in self.tree.ask(self.leader, "mntr"), "the watches are removed")

    def close_session(self):
        self.link.close()
        time.sleep(1)  # the records are written after the answer


ZNODE_STEPS = ("create_znodes", "get_children", "get_all_children_number", "get_ephemerals", "set_watches", "four_letter_words",
               "admin_lists", "close_watcher", "close_session")


def tree_with_admin_servers(cluster):
    tree = Tree(cluster)
    tree.admin_ports = free_ports(len(cluster.nodes))
    for node, port in zip(cluster.nodes, tree.admin_ports):
        node.extra_flags.append(f"--zookeeper-admin-listen=127.0.0.1:{port}")
    return tree


@contextlib.contextmanager
def wide_requests(cluster, keys):
    leader = cluster.leader()
    follower = next(node for node in cluster.nodes if node is not leader)
    with contextlib.closing(Client(leader.endpoint)) as first, contextlib.closing(Client(follower.endpoint)) as second:
        yield WideRequests(first, second, keys)


def take_longest_iteration(files):
    """In seconds."""
    longest = 0
    for path in files:
        with open(path, "r+b", buffering=0) as file:
            longest = max(longest, int.from_bytes(file.read(8), sys.byteorder))
            file.seek(0)
            file.write(bytes(8))
    return longest / 1e9


def run_steps(requests, steps, term, files):
    first_term = term()
    take_longest_iteration(files)
    for step in steps:
        began = time.monotonic()
        remark = ""
        try:
            getattr(requests, step)()
        except grpc.RpcError as error:
            # Three members on a busy machine may need more than the 7 s that a write has. They still execute it.
            if step not in SLOW_WRITES or error.details() != "etcdserver: request timed out":
                raise
            remark = " (timed out)"
            wait_for(requests.is_idle, TIMEOUT, "the transaction is executed")
        took = time.monotonic() - began
        print(f"{step:26} {took:5.1f} s, longest loop iteration {take_longest_iteration(files) * 1000:4.0f} ms{remark}", flush=True)
        if term() != first_term:
            sys.exit(f"VIOLATION there was an election during {step}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=500_000)
    parser.add_argument("--api", choices=("etcd", "zookeeper"), help="only the requests of this API")
    options = parser.parse_args()
    flags = [f"--max-command-work={256 * options.keys}"]  # SLOW_WRITES exceed the default
    with tempfile.TemporaryDirectory() as name, Cluster(pathlib.Path(name) / "cluster", extra_flags=flags) as cluster:
        library = pathlib.Path(name) / "loop_time.so"
        subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_name("loop_time.c")], check=True)
        files = [pathlib.Path(name) / node.name for node in cluster.nodes]
        for node, file in zip(cluster.nodes, files):
            file.write_bytes(bytes(8))
            node.environment = {"LD_PRELOAD": str(library), "LOOP_TIME_FILE": str(file)}
        tree = tree_with_admin_servers(cluster)
        cluster.start()
        with wide_requests(cluster, options.keys) as requests:
            def terms():
                with tree.client() as client:  # a new session takes a zxid, which begins with the term
                    return requests.leader.status().raftTerm, client.exists("/") and client.last_zxid >> 32

            if options.api != "zookeeper":
                run_steps(requests, STEPS, terms, files)
            if options.api != "etcd":
                run_steps(WideZnodeRequests(tree, options.keys), ZNODE_STEPS, terms, files)
    print(f"clean: {options.keys} keys, no election")


if __name__ == "__main__":
    main()
