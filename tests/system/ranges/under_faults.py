"""Clients at full speed on tiny ranges, while nodes are killed, lose power, are added and drained."""

import pathlib
import re
import subprocess

from processes import HANG_SECONDS, wait_for
from range_faults import Faults, Operator
from ranges import GoClient, RangeNode, TxnNode, figures_of, go_program

HERE = pathlib.Path(__file__).resolve().parent
RECORDS = 10_000  # of 1 KB
#: The core workloads of YCSB. The two with inserts come last.
WORKLOADS = {
    "A": {"readproportion": 0.5, "updateproportion": 0.5},
    "B": {"readproportion": 0.95, "updateproportion": 0.05},
    "C": {"readproportion": 1},
    "F": {"readproportion": 0.5, "readmodifywriteproportion": 0.5},
    "D": {"readproportion": 0.95, "insertproportion": 0.05, "requestdistribution": "latest"},
    "E": {"scanproportion": 0.95, "insertproportion": 0.05, "maxscanlength": 100},
}


def tiny_ranges(max_bytes):
    return [f"--range-max-bytes={max_bytes}", "--range-merge-after=3s", "--range-dead-after=20s"]


class History(GoClient):
    """go/history with these flags."""

    def __init__(self, cluster, *flags):
        super().__init__([go_program("history"), f"-pd={','.join(cluster.tikv_addresses)}", *flags], cluster.directory / "history.log")

    def judge(self):
        counts = figures_of(self.finish())
        assert counts["written"] >= 100, f"too few writes to prove anything: {counts}"
        print("  linearizable, and no acknowledged write is lost: {calls:.0f} calls, {failed:.0f} failed; requests to write: "
              "{written:.0f} acknowledged, {refused:.0f} refused, {unknown:.0f} without an answer".format(**counts), flush=True)


def wait_whole(cluster, seconds=HANG_SECONDS):
    """Returns the ranges when they cover all keys, and each has a leader and three replicas on running nodes."""
    names = {node.name for node in cluster.running}

    def flaws():
        ranges = cluster.ranges()
        starts = [one["start_hex"] for one in ranges[1:]] + [""]
        return [one for one, start in zip(ranges, starts)
                if one["end_hex"] != start or one["leader"] not in names or len(names & set(one["voters"])) < 3]

    try:
        wait_for(lambda: not flaws(), seconds, "three replicas and a leader for each range")
    except AssertionError as error:
        raise AssertionError(f"{error}; for example not {flaws()[:3]}") from error
    return cluster.ranges()


def conclude(faults, operator):
    ranges = wait_whole(faults.cluster)
    faults.check_alive()
    print(f"  {len(ranges)} ranges at the end; {sum(faults.counts.values())} faults; seen: "
          + ", ".join(f"{count} {name}" for name, count in operator.seen.items()))
    assert all(operator.seen.values()), "too few changes of ranges to prove anything"


def check_history(directory, options):
    """client-go: puts, gets, deletes, compare-and-swap and scans, checked for linearizability."""
    with Faults(directory, 4 if options.quick else 5, tiny_ranges(32_768), options.seed) as faults:
        with History(faults.cluster.start()) as history:
            with Operator(faults.cluster, options.seed) as operator:
                faults.inject(options.seconds, least=6 if options.quick else len(faults.kinds))
            history.judge()
        conclude(faults, operator)


def start_ycsb(cluster, **properties):
    settings = {"tikv.pd": ",".join(cluster.tikv_addresses), "tikv.type": cluster.key_space, "tikv.conncount": 2, "threadcount": 32,
                "dataintegrity": "true", "requestdistribution": "zipfian", "readproportion": 0, "updateproportion": 0, **properties}
    return GoClient([go_program("ycsb", HERE), *(f"{name}={value}" for name, value in settings.items())], cluster.directory / "ycsb.log")


def counts_of(output):
    """The number of operations of each kind, from go-ycsb's table."""
    return {name: int(count) for name, count in re.findall(r"^([A-Z_]+) +- Takes\(s\): [\d.]+, Count: (\d+)", output, re.M)}


def count_keys(cluster):
    command = [go_program("count"), ",".join(cluster.tikv_addresses), cluster.key_space]
    return int(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)


def check_ycsb(directory, options, node_type=RangeNode):
    """go-ycsb, workloads A to F. It checks each value that it reads, and no record may be missing after a workload."""
    with Faults(directory, 5, tiny_ranges(262_144), options.seed, node_type) as faults:
        cluster = faults.cluster.start()
        with start_ycsb(cluster, dotransactions="false", recordcount=RECORDS, threadcount=40) as loader:
            wait_for(lambda: loader.process.poll() is not None, 300, "the records are loaded")
            loader.finish()
        next_record = keys = count_keys(cluster)
        assert keys == RECORDS, f"{keys} of {RECORDS} records were loaded"
        with Operator(cluster, options.seed) as operator:
            for name, properties in WORKLOADS.items():
                # go-ycsb's zipfian also draws the record `insertcount`, and an update would create it.
                with start_ycsb(cluster, recordcount=next_record, insertcount=next_record - 1, operationcount=10**7, **properties) as ycsb:
                    faults.inject(options.seconds / len(WORKLOADS), least=2)
                    counts = counts_of(ycsb.finish())
                least, keys = keys + counts.get("INSERT", 0), count_keys(cluster)
                next_record += counts.get("INSERT", 0) + counts.get("INSERT_ERROR", 0)
                print(f"  workload {name}: {counts}; {keys} records", flush=True)
                assert counts.get("TOTAL", 0) >= 100, "too few operations to prove anything"
                assert least <= keys <= next_record, f"there must be {least} to {next_record} records"
        conclude(faults, operator)


def check_ycsb_txn(directory, options):
    """go-ycsb with transactions, workloads A to F. It asks for one-phase commit and async commit."""
    check_ycsb(directory, options, TxnNode)
