"""Rows of beside_etcd.py that depend on the disk: large values, and slow syncs."""

import os
import pathlib
import time

from go_load import load
from pairs import Row, counted, field_of

RATE = 1000  # puts a second
MAX_BACKLOG_US = 500_000  # a system that is 5 % too slow has this backlog after the 10 s of a run
LARGE_PUTS = 120_000
QUIET_SECONDS = 6  # longer than the time between two flushes

#: Delays each sync by 4 ms. With the seccomp filter, other system calls do not stop. strace relies on the filter only after a
#: thread's first traced call, so it also traces the calls with which the threads of glibc and of Go begin.
SLOW_SYNCS = ["strace", "-D", "-f", "--seccomp-bpf", "-qqq", "-o", "/dev/null", "-e", "trace=fdatasync,fsync,set_robust_list,sigaltstack",
              "-e", "inject=fdatasync,fsync:delay_enter=4000"]


def device_bytes(directory):
    """The bytes that all processes have written to the directory's block device, after a sync. 0 if it has none, as in an overlay."""
    os.sync()
    device = directory.stat().st_dev
    counters = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    return 512 * int(counters.read_text().split()[6]) if counters.exists() else 0


def wait_for_background_work(node):
    """Returns when the node has written less than 1 MB in QUIET_SECONDS."""
    written = []
    while len(written) <= QUIET_SECONDS or written[-1] - written[-1 - QUIET_SECONDS] > 1e6:
        time.sleep(1)
        written.append(field_of(node, "io", "wchar"))


def large_values(operations):
    """CPU and bytes include the flushes and compactions that are due after the last put. `written_mb` counts only this process."""
    def measure(cluster, leader, directory):
        def work():
            figures = load([leader], "put", operations, 8, 64, "-value=16384", "-content=random")
            wait_for_background_work(leader)
            return figures

        device, written = device_bytes(directory), field_of(leader, "io", "wchar")
        return counted(cluster, work) | {"device_mb": (device_bytes(directory) - device) / 1e6,
                                         "written_mb": (field_of(leader, "io", "wchar") - written) / 1e6}

    return measure


def small_values(operations, clients, *flags):
    return lambda cluster, leader, directory: counted(
        cluster, lambda: load(cluster.nodes, "put", operations, 6, clients, "-content=random", *flags))


def steady_small_values(operations):
    def measure(cluster, leader, directory):
        figures = small_values(operations, 600, f"-rate={RATE}")(cluster, leader, directory)
        # Latency counts from the time when a put was due, so it shows a backlog.
        return figures | {"sustained": figures["p99"] < MAX_BACKLOG_US}

    return measure


def rows(scale):
    return [
        Row("put-16k", "one member, puts of 16 KB to new keys at full speed", large_values(int(LARGE_PUTS * scale)), members=1, most_pairs=1),
        Row("slow-sync", "each sync delayed by 4 ms, 1,000 puts/s", steady_small_values(int(10_000 * scale)), prefix=SLOW_SYNCS),
        Row("slow-sync-full", "each sync delayed by 4 ms, 1,000 clients", small_values(int(60_000 * scale), 1000), prefix=SLOW_SYNCS),
    ]
