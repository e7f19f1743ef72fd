"""All four services go back to the last release while the cluster version is held. Once it has risen, only a restore leads back.

    held_version.py OLD NEW

It follows docs/operating/upgrades.md. run.py does the rolling restarts under load. Both programs may have the same version.
"""

import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "harness"))

from etcd_client import Client, pb  # noqa: E402
from processes import Cluster, wait_for  # noqa: E402
from ranges import RangeCluster, RawAndTxnNode  # noqa: E402
from raw_client import RawClient, TxnClient  # noqa: E402
from saved_index import wait_flushed  # noqa: E402
from zookeeper_tree import Tree  # noqa: E402

OLD_RELEASE, OLD_VERSION = "0.8", 7
UNSUPPORTED_HOLD = {"ETCD_MAX_CLUSTER_VERSION": "0.7"}  # only the old program accepts it
HOLD = {"ETCD_MAX_CLUSTER_VERSION": OLD_RELEASE}
FLAGS = ["--snapshot-catchup-entries=1", "--log-segment-bytes=8388608", "--range-balance=false"]
SERVICES = 4
VALUE_SIZES = 15 * [100, 1500, 8000, 200_000]  # for table files and for blob files


def compressible(key, size):
    return (b'{"kind": "Pod", "name": "%s"}' % key * (size // 20))[:size]


def trace_count(node, point):
    return node.metric(f'quorate_trace_total{{trace_point="{point}"}}')


def files_of(node):
    return {path: hashlib.sha256(path.read_bytes()).digest() for path in node.data_dir.rglob("*") if path.is_file()}


def defragment(node):
    wait_flushed(node)
    Client(node.endpoint).call("Maintenance", "Defragment", pb.DefragmentRequest(), pb.DefragmentResponse, timeout=120)


def roll_back_similar_values(old, new):
    """These values share a dictionary. Trial cannot show that, because nodes with ranges train none."""
    common = os.urandom(4500) + bytes(5000)
    values = {b"k%03d" % number: common + os.urandom(500) for number in range(500)}
    with tempfile.TemporaryDirectory() as directory, Cluster(directory, 1, binary=new) as cluster:
        cluster.environment = HOLD
        cluster.start()
        node, = cluster.nodes
        etcd = Client(node.endpoint)
        for key, value in values.items():
            etcd.put(key, value)
        defragment(node)
        assert node.stop() == 0
        node.binary = old
        cluster.start()
        etcd = Client(node.endpoint)
        assert all(etcd.range(key).kvs[0].value == value for key, value in values.items())
    print("the old program reads similar values", flush=True)


def expect_exit(node, text):
    assert node.start().process.wait(timeout=120) != 0
    assert text in node.log()[node.log_start:], node.log()[node.log_start:]


def refuse_an_unsupported_hold(old, new):
    """Neither an upgraded member nor a new one ends the hold. Once it is released, both can run."""
    with tempfile.TemporaryDirectory() as directory, Cluster(directory, binary=old, environment=UNSUPPORTED_HOLD) as cluster:
        upgraded, *others = cluster.start().nodes
        etcd = Client(others[0].endpoint)
        etcd.put(b"key", b"value")
        assert upgraded.stop() == 0
        before = files_of(upgraded)
        upgraded.binary = new
        expect_exit(upgraded, "release that hold first")
        cluster.environment = {}
        expect_exit(upgraded, "release that hold first")
        assert files_of(upgraded) == before
        upgraded.binary = old
        cluster.start()

        added = cluster.add_node()
        added.binary = new
        add = [old, "member", "add", added.name, added.peer_url, f"--endpoints={others[0].endpoint}"]
        wait_for(lambda: subprocess.run(add, capture_output=True).returncode == 0, 120, "the new member is added")
        expect_exit(added, "release that hold first")
        cluster.nodes.remove(added)
        etcd.put(b"later", b"")
        assert others[0].cluster_version() == OLD_VERSION - 1

        for node in others:
            assert node.stop() == 0
            cluster.start()
        wait_for(lambda: "!needs-version 7" in (upgraded.data_dir / "identity").read_text(), 120, "the hold has ended")
        assert upgraded.stop() == 0
        upgraded.binary = new
        cluster.start()
        cluster.nodes.append(added)
        wait_for(added.start().ready, 120, "the new member is ready")
        assert Client(upgraded.endpoint).range(b"key").kvs[0].value == b"value"
    print("a hold at an unsupported release had to be released first", flush=True)


class Trial:
    def __init__(self, cluster, old, new):
        self.cluster, self.old, self.new = cluster, old, new
        self.tree = Tree(cluster)
        self.written = {}  # each service has these pairs

    def quorate(self, *words):
        done = subprocess.run([self.new, *map(str, words)], capture_output=True, text=True)
        assert done.returncode == 0, f"{words}: {done.stdout}{done.stderr}"

    def start(self, binary):
        for node in self.cluster.nodes:
            node.binary = binary
        self.cluster.start()

    def roll(self, binary):
        for node in self.cluster.nodes:
            assert node.stop() == 0
            node.binary = binary
            self.cluster.start()

    def wait_for_version(self, version):
        wait_for(lambda: all(node.cluster_version() == version for node in self.cluster.nodes), 60, f"cluster version {version}")

    def write(self, period):
        etcd, raw, txn = Client(self.cluster.nodes[0].endpoint), RawClient(self.cluster), TxnClient(self.cluster)
        with self.tree.client(0) as tree:
            for number, size in enumerate(VALUE_SIZES):
                key = f"/data/{period}-{number}".encode()
                value = self.written[key] = compressible(key, size)
                for client in (etcd, raw, txn):
                    client.put(key, value)
                tree.create(key.decode(), value, makepath=True)

    def compact(self):
        """Compacts etcd's history at a large deletion, and then the storage engines."""
        etcd = Client(self.cluster.nodes[0].endpoint)
        for batch in range(50):
            puts = [pb.PutRequest(key=b"gone/%d/%0100d" % (batch, number), value=bytes(1000)) for number in range(100)]
            etcd.txn(pb.TxnRequest(success=[pb.RequestOp(request_put=put) for put in puts]))
        etcd.compact(etcd.delete(b"gone/", range_end=b"gone0").header.revision, physical=True, timeout=60)
        for node in self.cluster.running:
            defragment(node)

    def work_and_send_snapshots(self, period, receiver):
        """One member misses the writes, and returns with the program `receiver`."""
        away = self.cluster.nodes[-1]
        assert away.stop() == 0
        self.write(period)
        self.compact()
        away.binary = receiver
        self.cluster.start()
        wait_for(lambda: trace_count(away, "group.snapshot_installed") >= SERVICES, 120, "a snapshot for each service")

    def check(self, what):
        for number, node in enumerate(self.cluster.nodes):
            etcd = Client(node.endpoint)
            assert etcd.range(b"gone/", range_end=b"gone0", count_only=True).count == 0
            with self.tree.client(number) as tree:
                tree.sync("/")
                for key, value in self.written.items():
                    assert etcd.range(key).kvs[0].value == tree.get(key.decode())[0] == value, f"{node.name}: {key}"
        assert RawClient(self.cluster).everything() == TxnClient(self.cluster).everything() == self.written
        compare = [self.new, "replica", "compare", f"--endpoints={self.cluster.endpoints}"]
        wait_for(lambda: subprocess.run(compare, capture_output=True).returncode == 0, 120, "all replicas are equal")
        for node in self.cluster.nodes:  # a repair from the peers would hide unreadable files
            assert not list(node.data_dir.glob("engine.damaged-*")), f"{node.name} could not read its records"
        print(f"all data is there {what}", flush=True)

    def try_and_roll_back(self):
        self.cluster.environment = HOLD
        self.start(self.old)
        self.write("before")
        self.roll(self.new)
        self.work_and_send_snapshots("trial", receiver=self.new)
        self.check("during the trial")
        self.wait_for_version(OLD_VERSION)
        self.write("logged")
        self.cluster.kill_all()
        self.start(self.old)
        self.check("after a crash and a rollback")

        self.roll(self.new)
        self.work_and_send_snapshots("mixed", receiver=self.old)
        self.roll(self.old)
        self.check("after a rolling rollback that began with snapshots")

    def finish_and_refuse_the_old_program(self):
        self.cluster.environment = {}
        self.roll(self.new)
        new_version = self.cluster.nodes[0].metric("quorate_version")
        self.wait_for_version(new_version)
        self.work_and_send_snapshots("final", receiver=self.new)
        self.cluster.kill_all()
        if new_version == OLD_VERSION:
            self.start(self.old)
            self.check("after a rollback without a hold")
            self.roll(self.new)
            return
        for node in self.cluster.nodes:
            before = files_of(node)
            node.binary = self.old
            expect_exit(node, "use a newer binary")
            assert files_of(node) == before
        self.start(self.new)
        self.check("after the old program was refused")

    def go_back_through_a_backup(self):
        repository = self.cluster.directory / "backups"
        self.quorate("backup", "create", repository, f"--endpoints={self.cluster.endpoints}")
        self.cluster.kill_all()
        for node in self.cluster.nodes:
            shutil.rmtree(node.data_dir)
            flags = [word for word in node.arguments() if word.startswith(("--name=", "--data-dir=", "--initial-cluster"))]
            self.quorate("restore", repository, *flags)
        self.cluster.environment = HOLD
        self.start(self.new)
        self.wait_for_version(OLD_VERSION)
        self.check("after a restore")
        self.roll(self.old)
        self.write("restored")
        self.check("after the rollback of the restored cluster")


def main(old, new):
    refuse_an_unsupported_hold(old, new)
    roll_back_similar_values(old, new)
    with (tempfile.TemporaryDirectory() as directory,
          RangeCluster(directory, extra_flags=FLAGS, node_type=RawAndTxnNode, binary=new, consensus="") as cluster):
        trial = Trial(cluster, old, new)
        trial.try_and_roll_back()
        trial.finish_and_refuse_the_old_program()
        trial.go_back_through_a_backup()


if __name__ == "__main__":
    main(*sys.argv[1:])
