"""Overwrites of the same keys for an hour. Old versions and old parts of the log must leave the disk."""

import time

from processes import disk_bytes
from ranges import Load, RangeCluster, TxnNode, figures_of

MB = 10**6
RETENTION = "30s"
KEYS, VALUE_BYTES = 128, 128_000
BOUND_BYTES = 800 * MB  # of one node. Its log takes up to half of it
SLACK_BYTES = 150 * MB  # the log and the record store reserve each new file whole, with about 70 MB
SAMPLE_SECONDS = 2


def watch(cluster, seconds):
    """Returns the most bytes that a node had, for each sixth of the time."""
    peaks = []
    for part in range(1, 7):
        peak, until = 0, time.monotonic() + seconds / 6
        while time.monotonic() < until:
            time.sleep(SAMPLE_SECONDS)
            for node in cluster.nodes:
                assert node.alive, f"{node.name} ended by itself; its log ends:\n{node.log()[-2500:]}"
                peak = max(peak, disk_bytes(node.data_dir))
                assert peak <= BOUND_BYTES, f"{node.name} has {peak // MB} MB; the bound is {BOUND_BYTES // MB} MB"
        peaks.append(peak)
        print(f"  until minute {part * seconds / 360:.1f}: at most {peak // MB} MB on a node", flush=True)
    return peaks


def check_disk(directory, options):
    """Transactions overwrite 16 MB of values at 2 MB a second, with a retention of 30 s. No node's disk may grow beyond a bound."""
    cluster = RangeCluster(directory, 3, [f"--tikv-txn-retention={RETENTION}"], TxnNode)
    try:
        # Each client has keys of its own, so none has a conflict.
        flags = {"keys": KEYS // 2, "value": VALUE_BYTES, "pause": "120ms"}
        with Load(cluster.start(), operation="one-phase", **flags) as one, Load(cluster, operation="two-phase", first=KEYS, **flags) as two:
            peaks = watch(cluster, 60 * options.minutes)
            counts = [figures_of(load.finish()) for load in (one, two)]
        written = VALUE_BYTES * sum(count["operations"] - count["errors"] for count in counts)
        cpu = sum(node.cpu_seconds() for node in cluster.nodes) / (0.6 * options.minutes)
        print(f"  {written // MB:.0f} MB of values went to each node, {written / max(peaks):.1f} times the most that one had; "
              f"{sum(count['errors'] for count in counts):.0f} failures; all nodes together took {cpu:.0f} % of a core")
        if written < 4 * BOUND_BYTES:
            assert options.minutes < 60, "too few writes to prove anything"
            print(f"  too short to prove anything: the bound is {BOUND_BYTES // MB} MB")
            return
        assert max(peaks[4:]) <= max(peaks[:4]) + SLACK_BYTES, "the disk still grows"
    finally:
        cluster.kill_all()
