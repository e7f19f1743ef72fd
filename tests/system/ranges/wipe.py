"""Disks are wiped in turn, each as soon as `quorate member can-stop` allows it."""

import concurrent.futures
import itertools
import random
import threading

from ranges import RangeCluster
from raw_client import RawClient

KEYS = 500


def write(cluster, stop, draw):
    """Returns the acknowledged pairs. Each key is written once."""
    client, ledger = RawClient(cluster), {}
    for number in itertools.count():
        if stop.wait(0.02):
            return ledger
        key, value = draw.randbytes(2) + b"%d" % number, draw.randbytes(2000 if number < KEYS else 20)
        client.put(key, value)
        ledger[key] = value


def split_and_merge(cluster, stop, draw):
    while not stop.wait(0.3):
        ranges = cluster.ask("list") or []
        if len(ranges) > draw.randint(4, 12):
            cluster.run_range("merge", draw.choice(ranges[1:])["id"], "--wait", 3)
        else:
            cluster.run_range("split", "--hex", draw.randbytes(2).hex(), "--wait", 3)


def check_wipe(directory, options):
    """Five nodes with slow snapshots, splits and merges. A random disk is wiped whenever the cluster allows it."""
    draw, stop = random.Random(options.seed), threading.Event()
    flags = ["--snapshot-bytes-per-second=400000", "--snapshot-catchup-entries=20", "--range-split-load=0"]
    with RangeCluster(directory / "cluster", 5, flags) as cluster, concurrent.futures.ThreadPoolExecutor() as threads:
        cluster.start()
        writer, splitter = (threads.submit(work, cluster, stop, random.Random(draw.random())) for work in (write, split_and_merge))
        try:
            for _ in range(options.wipes):
                victim = draw.choice(cluster.nodes)
                ended = cluster.member("can-stop", victim.peer_url, "--wait", 120)
                while "no member" in ended.stderr and victim.alive:  # it has not joined yet
                    ended = cluster.member("can-stop", victim.peer_url, "--wait", 120)
                assert ended.returncode == 0, ended.stdout + ended.stderr
                assert victim.alive, victim.log()[-2000:]
                cluster.replace(victim)
        finally:
            stop.set()
        splitter.result()
        ledger, found = writer.result(), RawClient(cluster).everything()
        lost = [key for key, value in ledger.items() if found.get(key) != value]
        assert not lost, f"{len(lost)} of {len(ledger)} acknowledged keys are lost, such as {lost[0]}"
        print(f"  {options.wipes} disks were wiped, and all {len(ledger)} acknowledged keys are there")
