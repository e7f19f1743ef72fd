"""The text, tables and pictures of docs/start/benchmarks.md. Each section yields its paragraphs. No result is written by hand."""

import types

import disk_rows
from report import MAX_SLOWDOWN, Comparison, Metric, Report

CPU = Metric("server CPU", "cpu_us", "µs")
P50 = Metric("p50", "p50", "ms", 1e-3)
P99 = Metric("p99", "p99", "ms", 1e-3)
RATE = Metric("throughput", "rate", "ops/s", is_higher_better=True)
FAILOVER = Metric("time to first write", "p50", "ms", 1e-3)


def sizes(scale):
    """The sizes that the jobs use and the text names."""
    return types.SimpleNamespace(idle_ranges=int(10_000 * scale), large_puts=int(disk_rows.LARGE_PUTS * scale), groups=int(1000 * scale),
                                 catch_up_gib=0.5 * scale, large_gb=0.6 * scale, huge_gb=30 * scale, memory_gib=4)


def summary(report, size):
    """The README shows this picture without the page's text, so each panel names its own conditions."""
    latency = P50._replace(title="median latency")
    return report.picture(
        "benchmarks", "Summary of the tables below",
        Comparison("put-1", "etcd API: sequential puts", latency, "Values of 256 bytes"),
        Comparison("put-1000", "etcd API: 1,000 concurrent puts", RATE, "Values of 256 bytes"),
        Comparison("slow-sync", "etcd API: steady 1,000 puts/s, slow syncs", latency, "Each sync is delayed by 4 ms"),
        Comparison("large/store", f"etcd API: backup of {size.large_gb:g} GB", Metric("time", "backup, s", "s"), "One member, which also serves puts"),
        Comparison("kill", "etcd API: failover after kill -9 of the leader", FAILOVER,
                   "Quorate reacts to the closed socket; etcd's timeout is 1,000 ms"),
        Comparison("stop", "etcd API: failover after the leader freezes", FAILOVER,
                   "Default timeouts: Quorate adaptive from 250 ms, etcd 1,000 ms"),
        Comparison("zookeeper/set-1", "ZooKeeper API: sequential sets", latency, "Values of 100 bytes, after a warm-up"),
        Comparison("zookeeper/set-1000", "ZooKeeper API: 1,000 concurrent sets", RATE, "Values of 100 bytes, after a warm-up"))


def introduction(report, setup):
    command = "./dev bench page" + (f" --scale {setup['scale']:g}" if setup["scale"] != 1 else "")
    yield "# Benchmarks"
    yield "<!-- Generated: edit bench/page_text.py, and run ./dev bench page --render. -->"
    yield (f"`{command}` wrote this page on {setup['date']}, from commit {setup['commit']}. The machine has {setup['cores']} cores\n"
           f"({setup['cpu']}), and `fdatasync` takes {setup['fdatasync_us']} µs. Baselines: {setup['servers']}.")
    yield summary(report, sizes(setup["scale"]))
    yield ("Unless stated otherwise, three servers run on loopback and one disk, and sync every write on a majority. They share the cores with the client,\n"
           "which often limits throughput. The most reliable metric is **server CPU** per operation, summed over the servers.")
    yield ("The systems take turns. A cell has the median and range of the runs; without a range, it is a single run, and its p99 is approximate.\n"
           "Ratios are Quorate / baseline. A shared machine's speed can change twofold within minutes. So rows are not comparable, and a single run's ratio is uncertain.\n"
           "`bench/README.md` lists more benchmarks, and `quorate bench put --stages` measures your own cluster.")


def etcd(report, size):
    yield "## Quorate vs. etcd"
    yield "Both systems use their default settings, with two exceptions: etcd logs only errors, and the storage quotas are raised."
    yield "### Large values and slow disks"
    yield report.versus(
        "etcd", ("put-16k", f"One member, {size.large_puts:,} puts of 16 KB", RATE, Metric("written to the device", "device_mb", "GB", 1e-3)),
        ("slow-sync", "Slow syncs, 1,000 puts/s", P50, P99),
        ("slow-sync-full", "Slow syncs, 1,000 clients", RATE))
    yield "Written bytes include the background work after the last put. Slow syncs take 4 ms longer, as on a network volume; those rows use small values."
    yield "### Small values and failover"
    yield "Values have 256 bytes, and each run lasts seconds."
    yield report.versus(
        "etcd", ("put-1", "Sequential puts", P50, CPU), ("put-1000", "1,000 concurrent puts", RATE, CPU),
        ("range-h2load", "1,000 concurrent linearizable reads (`h2load`)", RATE), ("watch", "Events for 1,000 watchers", RATE),
        ("kill", "Leader killed", FAILOVER), ("stop", "Leader frozen", FAILOVER))
    yield ("**The election timeouts differ.** By default, etcd's is 1,000 ms, while Quorate's adapts to the network, down to 250 ms. A frozen leader costs about\n"
           "one timeout, so that row compares the defaults. `./dev bench etcd --row stop-fixed` gives both systems 1,000 ms.\n"
           "A killed leader's connections are reset. Quorate then starts an election at once, while etcd waits for its timeout.")


def zookeeper(report, _size):
    yield "## Quorate vs. ZooKeeper"
    yield ("Values have 100 bytes. Both systems are warmed up for sets and gets, but the JVM may still get faster in longer runs.\n"
           "ZooKeeper has its default heap of 1,000 MB. In the row of new sessions, it opens its cheaper local sessions, while Quorate replicates them.")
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
    yield (f"The leader submits 16-byte commands. Baselines: {versions}; only dragonboat runs many groups, and none takes snapshots.\n"
           "Quorate batches commands by itself; libraft needs much less CPU if its caller does. `apply_on_loop` is Quorate with that option.")
    yield report.picture("benchmarks-libraries", "CPU and throughput of each library",
                         *(Comparison(source, what, metric) for source, what, *both in workloads for metric in both))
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
    yield "These ratios vary widely."


def large_store(report, size):
    restart = Metric("restart after `kill -9`", "start after kill -9, s", "s"), Metric("memory after the restart", "memory after it, MB", "MB")
    works = {"paged list": "Listing all keys", "backup": "Backup", "HashKV": "`HashKV`", "new member": "Start and catch-up of a new member"}
    yield "## Large databases"
    yield "One member holds incompressible 4 KB values, and restarts with a cold page cache. Memory after the restart excludes mapped files."
    yield report.versus(
        "etcd", ("large/store", f"Store of {size.large_gb:g} GB", *restart),
        *(("large/store", what, Metric("time", f"{name}, s", "s"), Metric("p99 of other puts", f"{name}: p99 of small puts, ms", "ms"))
          for name, what in works.items()))
    yield "Quorate [paces a catch-up](../internals/design/storage.md#background-work) while it has clients, as it does here."
    if "huge" in report.results:
        yield "`./dev bench page --job huge` adds a member in a cgroup, whose limit includes the page cache:"
        yield report.alone(("huge/store", f"{size.huge_gb:g} GB, {size.memory_gib} GiB of memory", Metric("time to load", "fill, s", "s"),
                            Metric("peak memory while loading", "fill: peak memory, MB", "MB"),
                            Metric("disk space", "fill: disk, GB", "GB"), *restart))


def conformance(report):
    yield "## Conformance suites"
    yield ("`./dev check conformance etcd --peer` and `./dev check conformance zookeeper` run other projects' tests on Quorate and on the original.\n"
           "Subtests count as tests. A test that fails unexpectedly runs once more, alone.")
    yield report.suites(("etcd-suites/common", "etcd: `common`"), ("etcd-suites/e2e", "etcd: a part of `e2e`"),
                        ("zookeeper-suites/kazoo", "kazoo"), ("zookeeper-suites/go", "go-zookeeper: integration tests"))
    yield "[The suites' page](../../tests/compat/README.md) says which tests run, and where the reasons for the failures are listed."


def write(setup, results):
    """Returns the report with all files. `results` has those of each job."""
    report = Report(results, f"Quorate {setup['commit']} on {setup['cores']} cores, {setup['date']}.")
    size = sizes(setup["scale"])
    sections = [*etcd(report, size), *zookeeper(report, size), *ranges(report, size), *libraries(report, size, setup["libraries"]),
                *background(report, size), *large_store(report, size), *conformance(report)]
    losses = ["## Where Quorate loses", "\n".join(report.losses) or "In none of the measured rows."]
    report.files["start/benchmarks.md"] = "\n\n".join([*introduction(report, setup), *losses, *sections]) + "\n"
    return report
