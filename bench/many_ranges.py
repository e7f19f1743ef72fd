"""Measures a key space in many ranges. Nothing is asserted; each figure is printed beside its goal or its rival.

All nodes and the client share one machine, so the rows compare CPU, not rates. bench/README.md explains the rows.

    bench/run ranges [--row NAME] [--quick] [--ranges 100000]
"""

import argparse
import contextlib
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

from pairs import ROOT, counted, cpu_seconds, field_of, print_heading, save

sys.path.insert(0, str(ROOT / "tests" / "harness"))

import idle_groups  # noqa: E402
from beside_etcd import ETCD_QUOTA, QuietEtcdNode  # noqa: E402
from cgroups import cpu_limit  # noqa: E402
from juicefs import Volume  # noqa: E402
from processes import Cluster, wait_for  # noqa: E402
from ranges import GoClient, Load, RangeCluster, RangeNode, RawAndTxnNode, TxnNode, figures_of, go_program, range_finder  # noqa: E402

CLIENTS = 300
FIXED_RANGES = ["--range-split-load=0", "--range-merge-after=1h"]

shown = {}  # the figures of the current row


def show(name, value, note=""):
    shown[name] = value
    print(f"   {name:44} {value:10.2f}   {note}".rstrip(), flush=True)


def finished(load, seconds=3600):
    figures = figures_of(load.finish(seconds))
    assert not figures["errors"], f"{figures}: {load.log_path.read_text()[-1000:]}"
    return figures


def put(cluster, **flags):
    with Load(cluster, **flags) as load:
        return finished(load)


def p99_ms(puts):
    took = sorted(one.ended - one.began for one in puts)
    return 1e3 * took[int(0.99 * (len(took) - 1))]


def wait_balanced(cluster):
    def is_balanced():
        time.sleep(0.5)
        shares = cluster.shares().values()
        return len(shares) == len(cluster.nodes) and all(
            max(counts) - min(counts) <= max(0.1 * max(counts), 2) for counts in ([one[field] for one in shares] for field in ("replicas", "leaders")))

    wait_for(is_balanced, 600, "even shares")
    wait_for(lambda: not any(one["step"] for one in cluster.ranges()), 600, "no step is under way")


def row_idle(directory, options):
    """idle ranges on three nodes; kill -9 of one, and its restart"""
    goals = {"idle_core_percent": "goal: under 1", "kb_per_group": "goal: under 20", "failover_s": "goal: under 2",
             "elections_by_restart": "goal: 0"}
    show("ranges", options.ranges)
    for name, value in idle_groups.of_ranges(directory, options.ranges, options.seconds).items():
        show(name, value, goals.get(name, ""))


def row_dragonboat(directory, options):
    """the same with fewer groups, beside dragonboat"""
    show("groups", options.peer_groups)
    ours = idle_groups.of_ranges(directory / "quorate", options.peer_groups, options.seconds)
    for name, theirs in idle_groups.of_dragonboat(directory / "dragonboat", options.peer_groups, options.seconds).items():
        show(name, ours[name], f"dragonboat {theirs:.2f}" + (f", ratio {ours[name] / theirs:.3f}" if theirs else ""))


def cpu_us_per_put(cluster, work):
    before = cpu_seconds(cluster)
    return 1e6 / work()["operations"] * (cpu_seconds(cluster) - before)


def cpu_of_etcd_put(directory, total):
    """With four connections, as client-go has to each node."""
    program = go_program("load", ROOT / "bench" / "peers")
    with Cluster(directory, extra_flags=["--quota-backend-bytes=-1"]) as cluster:
        command = [program, f"-endpoints={cluster.start().leader().endpoint}", "-connections=4", f"-clients={CLIENTS}", f"-total={total}"]
        return cpu_us_per_put(cluster, lambda: finished(GoClient(command, directory / "load.log")))


def cpu_of_raw_put(directory, total, ranges):
    with RangeCluster(directory, extra_flags=FIXED_RANGES) as cluster:
        cluster.start().split_evenly(ranges)
        wait_balanced(cluster)
        return cpu_us_per_put(cluster, lambda: put(cluster, clients=CLIENTS, total=total))


def row_put(directory, options):
    """CPU of three servers together for a put of 256 bytes, in microseconds; Go clients, distinct keys"""
    total, many = int(150_000 * options.scale), options.load_ranges
    rounds = [(cpu_of_etcd_put(directory / "etcd", total), cpu_of_raw_put(directory / "one", total, 1),
               cpu_of_raw_put(directory / "many", total, many)) for _ in range(options.rounds)]
    for name, values in zip(("etcd's API", "one range", f"{many} ranges"), zip(*rounds)):
        show(name, statistics.median(values), f"({min(values):.1f}..{max(values):.1f})")
    show("one range / etcd's API", statistics.median(one / etcd for etcd, one, _ in rounds), "goal: at most 1.3")
    show(f"{many} ranges / one range", statistics.median(spread / one for _, one, spread in rounds), "goal: at most 2")


def row_nodes(directory, options):
    """the same load on 3, 5 and 7 nodes: a node's CPU for each put of the cluster, in microseconds"""
    cpu = {}
    for size in (3, 5, 7):
        with RangeCluster(directory / str(size), size, FIXED_RANGES) as cluster:
            cluster.start().split_evenly(options.load_ranges)
            wait_balanced(cluster)
            cpu[size] = cpu_us_per_put(cluster, lambda: put(cluster, clients=CLIENTS, total=int(100_000 * options.scale))) / size
        show(f"{size} nodes", cpu[size])
    for size in (5, 7):
        show(f"{size} nodes / 3 nodes", cpu[size] / cpu[3], f"goal: {3 / size:.2f}, at most {1.2 * 3 / size:.2f}")


class NodeOnOneOfThreeHosts(RangeNode):
    def arguments(self):
        return [*super().arguments(), f"--host-label=h{self.number % 3}"]


def row_hosts(directory, options):
    """the same load with 1, 2 and 3 nodes on each of three hosts: CPU for each put of the cluster, in microseconds"""
    loop = {}
    for count in (1, 2, 3):
        with RangeCluster(directory / str(count), 3 * count, FIXED_RANGES, node_type=NodeOnOneOfThreeHosts) as cluster:
            cluster.start().split_evenly(options.load_ranges)
            wait_balanced(cluster)
            assert all(len({cluster.node(name).number % 3 for name in one["voters"]}) == 3 for one in cluster.ranges())
            figures = counted(cluster, lambda: put(cluster, clients=CLIENTS * count, total=int(100_000 * options.scale)))
        loop[count] = figures["loop_us"]
        show(f"{count} on a host: the busiest loop", loop[count], f"{loop[count] / loop[1]:.2f} of one; a whole host: {figures['cpu_us'] / 3:.1f}")


def wait_until_placed(cluster, options):
    """Returns once no range has split or moved for --seconds, or after --placement-timeout. Returns the seconds until the last change."""
    began = changed = time.monotonic()
    places = None
    while time.monotonic() < min(changed + options.seconds, began + options.placement_timeout):
        time.sleep(1)
        if places != (places := [(one["voters"], one["learners"]) for one in cluster.ranges()]):
            changed = time.monotonic()
    return changed - began


def scale_out(directory, options, name, ranges, flags, **load_flags):
    """One load runs throughout, while the cluster grows from 3 to 6 and 9 nodes."""
    periods = {}
    with contextlib.ExitStack() as limits, RangeCluster(directory, 3, ["--client-threads=0", *flags]) as cluster:
        for node in cluster.nodes:
            node.prefix = limits.enter_context(cpu_limit(options.node_cores))
        cluster.start().split_evenly(ranges)
        with Load(cluster, clients=options.clients, **load_flags) as load:
            for size in (3, 6, 9):
                while len(cluster.nodes) < size:
                    node = cluster.add_node()
                    node.prefix = limits.enter_context(cpu_limit(options.node_cores))
                    node.start()
                wait_for(lambda: len(cluster.shares()) == size, 600, "the new nodes have registered")
                placing = wait_until_placed(cluster, options)
                began, before = time.time(), [node.cpu_seconds() for node in cluster.nodes]
                time.sleep(options.seconds)
                used = [(node.cpu_seconds() - earlier) / (time.time() - began) for node, earlier in zip(cluster.nodes, before)]
                periods[size] = began, time.time(), placing, [cores / options.node_cores for cores in used]
            load.finish()
        puts = load.puts()
    rates = {}
    for size, (began, ended, placing, used) in periods.items():
        rates[size] = sum(began <= one.ended < ended and not one.error for one in puts) / (ended - began)
        placed = f"placed in {placing:.0f} s" if placing + options.seconds < options.placement_timeout else f"still changing after {placing:.0f} s"
        show(f"{name}: {size} nodes", rates[size], f"{placed}; the nodes use {min(used):.0%} to {max(used):.0%} of their limits")
    show(f"{name}: 9 nodes / 3 nodes", rates[9] / rates[3], "goal: at least 2.4")
    show(f"{name}: failed puts", sum(bool(one.error) for one in puts), "goal: 0")


def row_scale_out(directory, options):
    """puts a second while three nodes grow to six and nine, each with its own CPU limit"""
    scale_out(directory / "uniform", options, "uniform keys", 54, FIXED_RANGES)
    scale_out(directory / "hot", options, "hot interval", 54, [f"--range-split-load={options.split_load}"], keys=256)


def row_scale(_directory, options):
    """simulated clusters (range_scale.cc): the mean of a node, and the leader of the range table"""
    runs = {}
    for size in options.size or (["5x100"] if options.quick else ["10x10000", "30x10000", "100x10000"]):
        done = subprocess.run([ROOT / "build/release/bench/range_scale", *size.split("x")], check=True, stdout=subprocess.PIPE, text=True)
        runs[size] = dict(line.split() for line in done.stdout.splitlines())
    print(f"   {'nodes x ranges':28}" + "".join(f"{size:>12}" for size in runs))
    for name in runs[size]:
        print(f"   {name:28}" + "".join(f"{float(figures[name]):12.2f}" for figures in runs.values()))


def during(cluster, orders):
    """Runs each order, which returns the first key of its range, under a steady load. Returns the puts before the first order,
    those to the range of a running order, and the other ones beside them."""
    range_of, periods = range_finder(cluster.ranges()), []
    with Load(cluster, clients=10, pause="10ms") as load:
        time.sleep(1)
        warm = time.time()
        time.sleep(4)
        for order in orders:
            began = time.time()
            periods.append((began, range_of(order())["id"], time.time()))
        finished(load)
    calm, own, others = [], [], []
    for one in load.puts():
        if running := [id_ for began, id_, ended in periods if began <= one.ended and one.began <= ended]:
            (own if range_of(one.key)["id"] in running else others).append(one)
        elif warm <= one.began and one.ended < periods[0][0]:
            calm.append(one)
    return calm, own, others


def filled(cluster, ranges, megabytes):
    cluster.start().split_evenly(ranges)
    put(cluster, clients=32, value=4000, total=int(250 * megabytes))
    time.sleep(6)  # for the engine's flush
    return cluster


def row_split(directory, options):
    """splits under load: the p99 of puts in milliseconds"""
    def split(number):
        key = ((2 * number + 1) * 2**64 // (2 * count)).to_bytes(8, "big")
        cluster.range("split", "--hex", key.hex())
        return key

    count = 16
    with RangeCluster(directory, extra_flags=[*FIXED_RANGES, "--range-balance=false"]) as cluster:
        calm, own, others = during(filled(cluster, count, 128 * options.scale), (lambda number=number: split(number) for number in range(count)))
    show("without splits", p99_ms(calm))
    show("other ranges", p99_ms(others))
    show("the range that splits", p99_ms(own), f"goal: at most 50; {len(own)} puts in {count} splits")


def row_move(directory, options):
    """moves of replicas under load, on four nodes: the p99 of puts in milliseconds"""
    def move(one):
        free = next(node.name for node in cluster.nodes if node.name not in one["voters"])
        cluster.range("move", one["id"], "--from", one["voters"][one["id"] % 3], "--to", free)
        return bytes.fromhex(one["start_hex"])

    with RangeCluster(directory, 4, [*FIXED_RANGES, "--range-balance=false"]) as cluster:
        ranges = filled(cluster, 16, 256 * options.scale).ranges()
        calm, own, others = during(cluster, (lambda one=one: move(one) for one in ranges))
    show("without moves", p99_ms(calm))
    show("the range that moves", p99_ms(own))
    show("other ranges", p99_ms(others))
    show(f"seconds of {len(ranges)} moves", max(one.ended for one in others) - min(one.began for one in others))
    show("other ranges / without moves", p99_ms(others) / p99_ms(calm), "goal: at most 2")


def row_large(directory, options):
    """much data on each of three nodes, in values of 16 KB that cannot be compressed"""
    with RangeCluster(directory, extra_flags=["--range-split-load=0"]) as cluster:
        figures = put(cluster.start(), clients=32, value=16_000, total=int(options.gigabytes * 1e9 / 16_000), timeout="2m")
        show("gigabytes", options.gigabytes, f"in {figures['seconds']:.0f} s; {len(cluster.ranges())} ranges")
        show("highest resident memory, MB", max(field_of(node, "status", "VmHWM") for node in cluster.nodes) / 1024, "goal: at most 512")
        for node in cluster.nodes:
            node.stop()
        began = time.monotonic()
        cluster.start()
        show("seconds of a start", time.monotonic() - began)
        time.sleep(options.seconds)
        show(f"MB read until {options.seconds} s after it", max(field_of(node, "io", "rchar") for node in cluster.nodes) / 1e6,
             "goal: not the data")


def compare_latencies(cluster, options, loads, goals):
    """Runs the loads in turn, each with one client. Prints their median times, and the ratios that `goals` names."""
    rounds = [{name: put(cluster, total=int(2000 * options.scale), **flags) for name, flags in loads.items()} for _ in range(options.rounds)]
    for name in loads:
        waited = statistics.median(one[name]["timestamps"] for one in rounds)
        show(name, statistics.median(one[name]["p50"] for one in rounds), f"and {waited:.0f} for timestamps" if waited else "")
    for (name, base), goal in goals.items():
        show(f"{name} / {base}", statistics.median(one[name]["p50"] / one[base]["p50"] for one in rounds), f"goal: at most {goal}")


def row_transaction(directory, options):
    """the time of a transaction beside that of a raw put, in microseconds; the same three nodes, two ranges each"""
    with RangeCluster(directory, extra_flags=FIXED_RANGES, node_type=RawAndTxnNode) as cluster:
        cluster.start()
        for key_space in ("raw", "txn"):
            cluster.split_at([(2**63).to_bytes(8, "big")], key_space=key_space)
        operations = {"one write": "one-phase", "one write in two phases": "two-phase", "two ranges": "async-halves",
                      "two ranges in two phases": "two-halves"}
        loads = {name: {"operation": operation, "pd": ",".join(cluster.addresses_of("txn"))} for name, operation in operations.items()}
        compare_latencies(cluster, options, {"raw put": {}, **loads}, {("one write", "raw put"): 1.5, ("two ranges", "raw put"): 2.5})


def row_reads(directory, options):
    """the CPU of the busiest of three nodes for a get in one hot range, in microseconds"""
    with RangeCluster(directory, extra_flags=FIXED_RANGES, node_type=TxnNode) as cluster:
        put(cluster.start(), operation="one-phase", keys=100, total=2000, clients=1)
        time.sleep(10)  # the age of the reads' timestamps
        busiest = {}
        for kind in ("leader", "replica", "stale"):
            before = [node.cpu_seconds() for node in cluster.nodes]
            reads = put(cluster, operation=f"{kind}-get", keys=100, clients=CLIENTS, total=int(300_000 * options.scale))["operations"]
            busiest[kind] = 1e6 / reads * max(node.cpu_seconds() - earlier for node, earlier in zip(cluster.nodes, before))
            show(f"{kind} reads", busiest[kind])
        for kind in ("replica", "stale"):
            show(f"{kind} reads / leader reads", busiest[kind] / busiest["leader"], "goal: at most 0.5")


def row_versions(directory, options):
    """the time to read a key with 10,000 old versions, and one without, in microseconds"""
    with RangeCluster(directory, extra_flags=[*FIXED_RANGES, "--tikv-txn-retention=1h"], node_type=TxnNode) as cluster:
        cluster.start()
        for key, versions in ((1, 1), (2, 1 + int(10_000 * options.scale)), (3, 1)):
            put(cluster, operation="one-phase", first=key, keys=1, total=versions)
        for read in ("get", "scan"):
            loads = {name: {"operation": read, "first": key, "keys": 1} for name, key in ((read, 1), (f"{read} with old versions", 2))}
            compare_latencies(cluster, options, loads, {(f"{read} with old versions", read): 1.5})


def creates_of(cluster, scheme, addresses, threads, files):
    """Files a second, and the servers' CPU for a file in microseconds."""
    volume = Volume(cluster.directory, f"{scheme}://{','.join(addresses)}/bench")
    before = cpu_seconds(cluster)
    created, rate = volume.mdtest(threads, files // threads)
    return rate, 1e6 * (cpu_seconds(cluster) - before) / created


def row_mdtest(directory, options):
    """files that JuiceFS's mdtest creates in a second, with its metadata in three nodes of ours and of etcd"""
    def ours(threads):
        with RangeCluster(directory / "quorate", node_type=TxnNode) as cluster:
            return creates_of(cluster.start(), "tikv", cluster.tikv_addresses, threads, files)

    def theirs(threads):
        with Cluster(directory / "etcd", binary=go_program("etcd", ROOT / "bench" / "peers"), extra_flags=[ETCD_QUOTA],
                     node_type=QuietEtcdNode) as cluster:
            return creates_of(cluster.start(), "etcd", [node.endpoint for node in cluster.nodes], threads, files)

    files = int(3200 * options.scale)
    for threads in (1, 16):
        rounds = [(*ours(threads), *theirs(threads)) for _ in range(options.rounds)]
        rate, cpu, etcd_rate, etcd_cpu = map(statistics.median, zip(*rounds))
        show(f"--threads {threads}", rate, f"etcd {etcd_rate:.0f}; the servers' CPU for a file: {cpu:.0f} us, etcd {etcd_cpu:.0f} us")
        show(f"--threads {threads}: Quorate / etcd", statistics.median(one[0] / one[2] for one in rounds), "goal: at least 2")


ROWS = {row.__name__.removeprefix("row_").replace("_", "-"): row
        for row in (row_idle, row_dragonboat, row_put, row_nodes, row_hosts, row_scale_out, row_scale, row_split, row_move, row_large,
                    row_transaction, row_reads, row_versions, row_mdtest)}
ONLY_WHEN_NAMED = ("scale-out", "mdtest")


def parse():
    parser = argparse.ArgumentParser(prog="./dev bench ranges", description=__doc__.splitlines()[0])
    parser.add_argument("--row", action="append", choices=ROWS, help="only these rows; scale-out and mdtest run only when named")
    parser.add_argument("--ranges", type=int, default=10_000, help="of the row idle")
    parser.add_argument("--size", action="append", metavar="NODESxRANGES", help="of the row scale; may be repeated")
    parser.add_argument("--peer-groups", type=int, default=1000, help="of the row dragonboat")
    parser.add_argument("--load-ranges", type=int, default=1000, help="of the rows put, nodes and hosts")
    parser.add_argument("--gigabytes", type=float, default=5, help="of the row large")
    parser.add_argument("--seconds", type=int, default=8, help="for which idle nodes are watched, and each size of scale-out is measured")
    parser.add_argument("--node-cores", type=float, default=0.1, help="of the row scale-out: the CPU limit of each node")
    parser.add_argument("--clients", type=int, default=CLIENTS, help="of the row scale-out")
    parser.add_argument("--split-load", type=int, default=300, help="of the row scale-out: --range-split-load for the hot interval")
    parser.add_argument("--placement-timeout", type=int, default=300, help="of the row scale-out: the longest wait for placement, in seconds")
    parser.add_argument("--rounds", type=int, default=3, help="of the rows put, transaction, versions and mdtest")
    parser.add_argument("--scale", type=float, default=1, help="of the number of puts")
    parser.add_argument("--json", help="write the figures to this file")
    parser.add_argument("--quick", action="store_true", help="small sizes, which only show that the rows run")
    if parser.parse_args().quick:
        parser.set_defaults(ranges=300, peer_groups=50, load_ranges=50, gigabytes=0.2, seconds=2, rounds=1, scale=0.05, placement_timeout=2)
    return parser.parse_args()


def main():
    options, results = parse(), {}
    print_heading("ranges", "dragonboat v4, etcd 3.7.5")
    for name in options.row or [name for name in ROWS if name not in ONLY_WHEN_NAMED]:
        print(f"{name}: {ROWS[name].__doc__}", flush=True)
        with tempfile.TemporaryDirectory(prefix="quorate-bench-", dir=os.environ.get("QUORATE_BENCH_DIR")) as directory:
            ROWS[name](pathlib.Path(directory) / name, options)
        results[name] = {"quorate": [shown.copy()]}
        shown.clear()
        save(results, options.json)


if __name__ == "__main__":
    main()
