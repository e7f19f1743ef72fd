"""The text, tables and pictures of docs/start/benchmarks.md. Each section yields its paragraphs. No result is written by hand."""

import types

import chart
import disk_rows
from report import MAX_SLOWDOWN, Metric, Report

CPU = Metric("server CPU", "cpu_us", "µs")
P50 = Metric("p50", "p50", "ms", 1e-3)
P99 = Metric("p99", "p99", "ms", 1e-3)
RATE = Metric("throughput", "rate", "ops/s", is_higher_better=True)
FAILOVER = Metric("time to first write", "p50", "ms", 1e-3)
CORES = Metric("server CPU", "server_cores", "cores")


def sizes(scale):
    """The sizes that the jobs use and the text names."""
    return types.SimpleNamespace(idle_ranges=int(10_000 * scale), large_puts=int(disk_rows.LARGE_PUTS * scale), groups=int(1000 * scale),
                                 catch_up_gib=0.5 * scale, large_gb=0.6 * scale, huge_gb=30 * scale, memory_gib=4)


def introduction(report, setup):
    command = "./dev bench page" + (f" --scale {setup['scale']:g}" if setup["scale"] != 1 else "")
    yield "# Benchmarks"
    yield "<!-- Generated: edit bench/page_text.py, and run ./dev bench page --render. -->"
    yield (f"`{command}` wrote this page on {setup['date']}, from commit {setup['commit']}. The machine has {setup['cores']} cores\n"
           f"({setup['cpu']}), and `fdatasync` takes {setup['fdatasync_us']} µs. Baselines: {setup['servers']}.")
    yield report.picture(
        "benchmarks", "Summary of the tables below", chart.bars,
        ("kubernetes-medium/medium", "etcd API: Kubernetes with 2,000 nodes", CORES),
        ("slow-sync", "etcd API: steady 1,000 puts/s, slow syncs", P50._replace(title="median latency")),
        ("put-1", "etcd API: sequential puts", P50._replace(title="median latency")),
        ("put-1000", "etcd API: 1,000 concurrent puts", RATE),
        ("kill", "etcd API: failover after kill -9 of the leader", FAILOVER),
        ("stop", "etcd API: failover after the leader freezes", FAILOVER),
        ("zookeeper/set-1", "ZooKeeper API: sequential sets", P50._replace(title="median latency")),
        ("zookeeper/set-1000", "ZooKeeper API: 1,000 concurrent sets", RATE))
    yield ("Unless stated otherwise, three servers run on loopback and one disk, and sync every write on a majority. They share the cores with the client,\n"
           "which often limits throughput. The most reliable metric is **server CPU** per operation, summed over the servers.")
    yield ("The systems take turns. A cell has the median and range of the runs; without a range, it is a single run, and its p99 is approximate.\n"
           "Ratios are Quorate / baseline. A shared machine's speed can change twofold within minutes. So rows are not comparable, and a single run's ratio is uncertain.\n"
           "`bench/README.md` lists more benchmarks, and `quorate bench put --stages` measures your own cluster.")


def kubernetes(report):
    p99, lag = Metric("p99 of writes", "p99_ms", "ms"), Metric("longest watch lag", "lag_ms", "ms")
    usual = CORES, p99, lag, Metric("full list", "list_s", "s"), Metric("peak memory of a member", "peak_memory_mb", "MB")
    largest = Metric("largest sustained load", "largest_sustained_writes", "writes/s", is_higher_better=True, needs_sustained_load=False)
    yield "### Kubernetes load"
    yield ("Three modelled API servers write, watch, list and compact over TLS. Their objects derive from ones that a real API server stored; pods have about 10 KB.\n"
           "Each member has 2 GiB, including its page cache, which the peak memory leaves out. Latency counts from the time when a request was due.\n"
           "A load is **sustained** if the store serves the offered rate without errors, with p99 under 1 s and watch lag under 3 s.\n"
           "`bench/kubernetes/README.md` describes the model.")
    yield report.versus(
        "etcd", ("kubernetes-medium/medium", "2,000 nodes, 30,000 pods", *usual),
        ("kubernetes-incompressible/medium-incompressible", "2,000 nodes, incompressible values", CORES, p99),
        ("kubernetes-search/search", "30,000 pods, rising rates", largest),
        ("kubernetes-large/large", "5,000 nodes, 150,000 pods", *usual, Metric("a follower serves after 90 s away", "return_s", "s")),
        ("kubernetes-size/size", "150,000 pods and their history", Metric("stored / logical size, without the log", "stored_ratio", "")),
        ("kubernetes-idle-nodes/idle-nodes", "100,000 idle nodes: 10,000 writes/s, one watcher", largest, CORES, p99))
    yield report.saved_picture("benchmarks-kubernetes", "Quorate with 5,000 nodes: latency, watch lag, memory and disk over time", "kubernetes-large/large")


def etcd(report, size):
    yield "## Quorate vs. etcd"
    yield from kubernetes(report)
    yield "### Large values and slow disks"
    yield report.versus(
        "etcd", ("put-16k", f"One member, {size.large_puts:,} puts of 16 KB", RATE, Metric("written to the device", "device_mb", "GB", 1e-3)),
        ("slow-sync", "Slow syncs, 1,000 puts/s", P50, P99),
        ("slow-sync-full", "Slow syncs, 1,000 clients", RATE))
    yield "Written bytes include the background work after the last put. Slow syncs take 4 ms longer, as on a network volume; those rows use small values."
    yield "### Small values and failover"
    yield "Values have 256 bytes, and each run lasts seconds. See also the results with [Kubernetes](../etcd/kubernetes.md#end-to-end-test)."
    yield report.versus(
        "etcd", ("put-1", "Sequential puts", P50, CPU), ("put-1000", "1,000 concurrent puts", RATE, CPU),
        ("range-h2load", "1,000 concurrent linearizable reads (`h2load`)", RATE), ("watch", "Events for 1,000 watchers", RATE),
        ("kill", "Leader killed", FAILOVER), ("stop", "Leader frozen", FAILOVER))
    yield "A killed leader's connections are reset, which starts an election in Quorate at once. A frozen one costs each system's default election timeout."


def zookeeper(report, _size):
    yield "## Quorate vs. ZooKeeper"
    yield ("Values have 100 bytes. Both systems are warmed up for sets and gets, but the JVM may still get faster in longer runs.\n"
           "ZooKeeper opens its cheaper local sessions, while Quorate replicates them.")
    yield report.versus(
        "ZooKeeper", ("zookeeper/set-1", "Sequential sets", P50), ("zookeeper/set-1000", "1,000 concurrent sets", RATE),
        ("zookeeper/set-1500", "50 clients × 30 pipelined sets", RATE, CPU), ("zookeeper/get-1500", "50 clients × 30 pipelined gets", RATE),
        ("connect", "New sessions", CPU), ("zookeeper-kill/kill", "Leader killed", Metric(FAILOVER.title, "first_write_ms", "ms")))


def ranges(report, size):
    yield "## Ranges"
    yield "TiKV itself was not measured. Transaction latencies exclude the requests for timestamps."
    yield report.alone(
        ("idle", f"{size.idle_ranges:,} idle ranges", Metric("CPU per node", "idle_core_percent", "% of a core"),
         Metric("memory per range", "kb_per_group", "KB"), Metric("failover after `kill -9`", "failover_s", "s")),
        ("put", "Server CPU per put", Metric("one range", "one range", "µs"), Metric(f"{size.groups:,} ranges", f"{size.groups} ranges", "µs")),
        ("transaction", "p50 of one client", Metric("raw put", "raw put", "µs"), Metric("transaction, one write", "one write", "µs"),
         Metric("two ranges, async commit", "two ranges", "µs"), Metric("two ranges, two-phase commit", "two ranges in two phases", "µs")))


def libraries(report, size, versions):
    def metrics(in_flight):
        return Metric("CPU per commit", f"cpu_us_{in_flight}_in_flight", "µs"), RATE._replace(figure=f"rate_{in_flight}_in_flight")

    workloads = [("one-group", "Library, one command in flight", *metrics(1)), ("one-group", "Library, 1,000 commands in flight", *metrics(1000))]
    yield "## Raft libraries"
    yield (f"The leader submits 16-byte commands. Baselines: {versions}; only dragonboat runs many groups.\n"
           "Quorate batches commands by itself; libraft needs much less CPU if its caller does. `apply_on_loop` is Quorate with that option.")
    yield report.picture("benchmarks-libraries", "CPU and throughput of each library", chart.bars,
                         *((source, what, metric) for source, what, *both in workloads for metric in both))
    yield report.versus(None, *workloads, ("many-groups", f"Library, {size.groups:,} busy groups", *metrics(1)))


def background(report, size):
    def p99(*figures):
        return (Metric("p99", figure, "ms") for figure in figures)

    yield "## Background work"
    yield f"A few clients make small puts, with short pauses. A ratio above {MAX_SLOWDOWN} counts as a loss."
    yield report.slowdowns(
        ("flush", "RocksDB flushes or compacts, at 4 MB/s of puts", *p99("p99_ms", "p99_without_ms")),
        ("catch-up", f"A follower catches up on {size.catch_up_gib:g} GiB", *p99("p99_ms", "p99_before_ms")),
        ("large/store", f"A new member receives {size.large_gb:g} GB",
         *p99("new member: p99 of small puts, ms", "before the new member: p99 of small puts, ms")),
        ("move", "Other ranges move", *p99("other ranges", "without moves")),
        ("move", "The put's own range moves", *p99("the range that moves", "without moves")))
    yield "These ratios vary widely. In [other runs](../internals/measurements.md#latency-while-replicas-move), moves tripled the p99."


def large_store(report, size):
    restart = Metric("restart after `kill -9`", "start after kill -9, s", "s"), Metric("memory after the restart", "memory after it, MB", "MB")
    works = {"paged list": "Listing all keys", "backup": "Backup", "HashKV": "`HashKV`", "new member": "Start and catch-up of a new member"}
    yield "## Large databases"
    yield "One member holds incompressible 4 KB values, and restarts with a cold page cache. Memory after the restart excludes mapped files."
    yield report.versus(
        "etcd", ("large/store", f"Store of {size.large_gb:g} GB", *restart),
        *(("large/store", what, Metric("time", f"{name}, s", "s"), Metric("p99 of other puts", f"{name}: p99 of small puts, ms", "ms"))
          for name, what in works.items()))
    yield "Quorate [paces a catch-up](../internals/decisions/paced-transfers.md) while it has clients, as it does here."
    if "huge" in report.results:
        yield "`./dev bench page --job huge` adds a member in a cgroup, whose limit includes the page cache:"
        yield report.alone(("huge/store", f"{size.huge_gb:g} GB, {size.memory_gib} GiB of memory", Metric("time to load", "fill, s", "s"),
                            Metric("peak memory while loading", "fill: peak memory, MB", "MB"),
                            Metric("disk space", "fill: disk, GB", "GB"), *restart))


def write(setup, results):
    """Returns the report with all files. `results` has those of each job."""
    report = Report(results, f"Quorate {setup['commit']} on {setup['cores']} cores, {setup['date']}.")
    size = sizes(setup["scale"])
    sections = [*etcd(report, size), *zookeeper(report, size), *ranges(report, size), *libraries(report, size, setup["libraries"]),
                *background(report, size), *large_store(report, size)]
    losses = ["## Where Quorate loses", "\n".join(report.losses) or "In none of the measured rows."]
    report.files["start/benchmarks.md"] = "\n\n".join([*introduction(report, setup), *losses, *sections]) + "\n"
    return report
