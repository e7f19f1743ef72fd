"""./dev bench backup: what a continuous backup costs, how fast its log is replayed, and backup and restore beside etcd's tools."""

import argparse
import concurrent.futures
import os
import pathlib
import resource
import statistics
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests" / "harness"))

from etcd_client import Client  # noqa: E402
from fake_aws import FakeAws  # noqa: E402
from processes import Cluster, Node  # noqa: E402
from ranges import figures_of  # noqa: E402
from real_etcd import EtcdNode  # noqa: E402
from repository import Repository, S3Server  # noqa: E402
from zookeeper_tree import Tree  # noqa: E402

VALUE_BYTES = 100_000


def put(cluster, **flags):
    words = [f"-{name}={value}" for name, value in flags.items()]
    return figures_of(subprocess.check_output([os.environ["QUORATE_PEER_LOAD"], f"-endpoints={cluster.endpoints}", *words], text=True))


def timed(action, *arguments):
    """Seconds, and the command's CPU seconds."""
    began, cpu = time.monotonic(), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    action(*arguments)
    return time.monotonic() - began, sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - cpu


def archive(folder, options):
    def measure():
        """The p99 in ms, and the highest age of the last restorable point."""
        load, lag = pool.submit(put, cluster, rate=2000, clients=32, total=2000 * options.seconds), 0
        while not load.done():
            lag = max(lag, time.time() - cluster.nodes[0].metric('quorate_backup_restorable_timestamp_seconds{service="etcd"}'))
            time.sleep(0.37)
        return load.result()["p99"] / 1000, lag

    with S3Server(folder / "s3") as server, Cluster(folder / "c") as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        cluster.start()
        bucket, runs = server.repository(), []
        for _ in range(options.pairs):
            alone = measure()[0]
            with bucket.archiver(cluster):
                bucket.wait_until_archived()
                time.sleep(1)
                runs.append((alone, *measure()))
    alone, beside, lags = zip(*runs)
    print(f"archive: at 2,000 puts/s at most {max(lags):.2f} s behind (goal 2); p99 in ms {beside} with it, {alone} without: "
          f"{statistics.median(beside) / statistics.median(alone):.2f} times (goal 1.2)")


def replay(folder, options):
    repository = Repository(folder / "repository")
    with Cluster(folder / "old", 1) as old, repository.archiver(old.start()):
        repository.wait_until_archived()
        put(old, clients=256, total=options.writes)
        repository.wait_until_archived()
    assert len(repository.windows()) == 1, "the archiver fell behind, and took a new snapshot"
    seconds, cpu = timed(repository.restore, Cluster(folder / "new", 1))
    print(f"replay: {options.writes / seconds:,.0f} writes/s (goal 100,000), {options.writes / cpu:,.0f} per CPU second")


def size(folder, options):
    def etcdctl(*words):
        subprocess.run(["etcdctl", "snapshot", *words], check=True, capture_output=True)

    repository = Repository(folder / "repository")
    for name, node_type in (("Quorate", Node), ("etcd", EtcdNode)):
        with Cluster(folder / "old", 1, ["--quota-backend-bytes=8000000000"], node_type=node_type) as old:
            client = Client(old.start().endpoints)
            for number in range(int(options.gigabytes * 1e9 / VALUE_BYTES)):
                client.put(b"%d" % number, os.urandom(VALUE_BYTES), timeout=60)  # incompressible
            saved = timed(repository.create, old) if node_type is Node else timed(etcdctl, "save", folder / "db", f"--endpoints={old.endpoints}")
        with Cluster(folder / "new", 1) as new:
            restored = timed(repository.restore, new) if node_type is Node else timed(etcdctl, "restore", folder / "db", f"--data-dir={new.directory}/etcd")
        print("size: {}, {} GB: backup {:.1f} s ({:.1f} s CPU), restore {:.1f} s ({:.1f} s CPU)".format(name, options.gigabytes, *saved, *restored))


def idle(folder, _):
    with FakeAws() as aws, Cluster(folder / "c", 1) as cluster:
        Tree(cluster)
        with aws.repository().archiver(cluster.start()):
            time.sleep(10)
            aws.requests.clear()
            time.sleep(120)
            print(f"idle: {aws.requests.total() / 2} requests a minute for two services (goal 24); in two minutes {dict(aws.requests)}")


def fetch(folder, _):
    with FakeAws() as aws, Cluster(folder / "old", 1) as old, Cluster(folder / "new", 1) as new:
        bucket, client = aws.repository(), Client(old.start().endpoints)
        with bucket.archiver(old, "--interval=1ms"):
            bucket.wait_until_archived()
            while len(aws.objects) < 3605:  # an hour's segments, and the snapshot
                client.put(os.urandom(1), os.urandom(100))
            bucket.wait_until_archived()
        aws.latency = 0.03
        aws.requests.clear()
        seconds, cpu = timed(bucket.restore, new)
        assert Client(new.start().endpoints).range(b"\0", range_end=b"\0").kvs == client.range(b"\0", range_end=b"\0").kvs
        print(f"fetch: an hour of log is restored in {seconds:.1f} s (goal 10), with {aws.requests.total()} requests of 30 ms and {cpu:.1f} s CPU")


def main():
    rows = {row.__name__: row for row in (archive, replay, size, idle, fetch)}
    parser = argparse.ArgumentParser(prog="./dev bench backup", description=__doc__)
    parser.add_argument("--row", action="append", choices=rows)
    parser.add_argument("--pairs", type=int, default=5, help="of runs with and without the archiver (5)")
    parser.add_argument("--seconds", type=int, default=10, help="of each such run (10)")
    parser.add_argument("--writes", type=int, default=500_000, help="to replay (500,000)")
    parser.add_argument("--gigabytes", type=float, default=2, help="to back up and restore (2)")
    options = parser.parse_args()
    for name in options.row or rows:
        with tempfile.TemporaryDirectory(prefix="quorate-bench-") as folder:
            rows[name](pathlib.Path(folder), options)


if __name__ == "__main__":
    main()
