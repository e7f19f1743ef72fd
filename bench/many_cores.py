"""Measures Quorate beside etcd under the highest load, for a machine with 16 cores or more, and draws a chart.

    ./dev bench cores [--pairs N] [--scale PART] [--svg FILE]

Three members of each system run on this machine, with their default flags. The load grows with the number of cores. With fewer than
about 12, the members and the client compete for them, so the result shows their CPU time and not the limit of one member.
"""

import os

import beside_etcd
import readme
from pairs import Row, alternate

from processes import BINARY


def measure(pairs, scale):
    cores = len(os.sched_getaffinity(0))
    scale *= cores / 2
    puts = beside_etcd.writers(int(50_000 * scale), 100, 100 * max(10, 2 * cores))
    key = beside_etcd.field(1, beside_etcd.key_bytes(7))
    reads = beside_etcd.h2(beside_etcd.RANGE, key, int(75_000 * scale), 100, 10, threads=max(1, cores // 4))
    rows = [("throughput", Row("put-512", "puts of 512 bytes", puts)),
            ("throughput", Row("put-512-tls", "puts of 512 bytes, TLS", puts, has_tls=True)),
            ("reads", Row("range-h2load-tls", "linearizable reads, TLS", reads, has_tls=True)),
            ("events", Row("watch-tls", "1,000 watchers of one key, TLS", beside_etcd.watch("watch", int(300 * scale), 100, 1000), has_tls=True))]
    for metric, row in rows:
        readme.progress(row.what)
        runs = alternate({"quorate": BINARY, "baseline": None}, pairs, lambda program: beside_etcd.run_once(program, row))
        yield readme.result_of(row, metric, "etcd", runs)


if __name__ == "__main__":
    readme.main("cores", __doc__, measure, {"etcd": beside_etcd.peer_version}, svg=readme.ROOT / "build" / "cores.svg")
