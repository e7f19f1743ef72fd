"""./dev check soak: runs all services under steady load and mild faults, and fails if a resource keeps growing.

Exit code 0: passed. 1: failed, or not finished. See docs/internals/testing.md#soak-test.
"""

import argparse
import json
import logging
import pathlib
import shutil
import signal
import sys
import time
import traceback

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path[1:1] = [str(TESTS / "harness"), str(TESTS / "system" / "nemesis")]

import phases  # noqa: E402
from datasets import open_datasets  # noqa: E402
from deployment import Deployment  # noqa: E402
from plots import draw  # noqa: E402
from processes import ROOT, choose_consensus, consensus, whole_lines  # noqa: E402
from trends import findings, rate_finding  # noqa: E402

SHARE_OF_SUSTAINED_RATE = 1 / 3
#: Backups in a run. Each period of the verdict has several, so their sawtooth does not move its floor.
CYCLES, MIN_CYCLE_SECONDS = 18, 10
#: An estimate for four members with their logs and garbage, the backups with their logs, and two restored copies.
BASE_DISK_GB, DISK_GB_PER_GB = 5, 25


def positive(text):
    if not float(text) > 0:
        raise argparse.ArgumentTypeError("must be above 0")
    return float(text)


def parse():
    parser = argparse.ArgumentParser(prog="./dev check soak", description=__doc__.splitlines()[0])
    parser.add_argument("--minutes", type=positive, default=90, help="duration of the steady load (90)")
    parser.add_argument("--gigabytes", type=positive, default=1, help="size of the values in all services, before replication (1)")
    parser.add_argument("--memory-mib", type=positive, default=1024, help="memory limit of each member, and of the backup (1024)")
    parser.add_argument("--rate", type=positive, help="writes per second (a third of the sustained rate, which is measured first)")
    parser.add_argument("--seed", type=int, default=1, help="decides the faults (1)")
    parser.add_argument("--consensus", help="the protocol of the cluster, of those of `quorate protocol list`")
    parser.add_argument("--without-ranges", action="store_true", help="only etcd and ZooKeeper; the members then use blob files")
    parser.add_argument("--inject-leak", action="store_true", help="one member leaks memory and descriptors, so the run must fail")
    parser.add_argument("--output", type=pathlib.Path, metavar="DIR", default=ROOT / "build" / "soak" / time.strftime("%Y%m%d-%H%M%S"),
                        help="a new directory for samples, logs and data (build/soak/TIME)")
    parser.add_argument("--from", dest="earlier", type=pathlib.Path, metavar="DIR", help="run nothing; judge and plot this output")
    parser.add_argument("--plot", type=pathlib.Path, metavar="FILE", help="an SVG or PNG file (soak.svg in the output)")
    options = parser.parse_args()
    if options.earlier and not (options.earlier / "run.json").exists():
        parser.error(f"--from: {options.earlier} has no run.json")
    if not options.earlier and options.output.exists():
        parser.error(f"--output: {options.output} exists already")
    try:
        choose_consensus(options.consensus)
    except ValueError as error:
        parser.error(str(error))
    return options


def check_free_space(options):
    folder = next(parent for parent in options.output.resolve().parents if parent.exists())
    free, needed = shutil.disk_usage(folder).free / 1e9, BASE_DISK_GB + DISK_GB_PER_GB * options.gigabytes
    if free < needed:
        sys.exit(f"{folder} has {free:.0f} GB free, but the run needs {needed:.0f} GB; delete earlier runs, or choose another --output")


def title_of(options, rate, sustained_rate):
    parts = [f"Soak test: {consensus()}", f"{options.gigabytes:g} GB of data", f"{options.memory_mib:g} MiB per member", f"{rate:.0f} writes/s"]
    if sustained_rate:
        parts[-1] += f" (the machine sustains {sustained_rate:.0f})"
    if options.without_ranges:
        parts.append("without ranges")
    if options.inject_leak:
        parts.append("with an injected leak")
    return ", ".join(parts)


def run(options):
    """Leaves samples.jsonl and run.json in the output."""
    def save(**facts):
        about.update(facts)
        (options.output / "run.json").write_text(json.dumps(about))

    check_free_space(options)
    about, data_bytes = {}, int(options.gigabytes * 1e9)
    deployment = Deployment(options.output.resolve(), has_ranges=not options.without_ranges, data_bytes=data_bytes,
                            memory_bytes=int(options.memory_mib) << 20, cycle_seconds=max(MIN_CYCLE_SECONDS, round(60 * options.minutes / CYCLES)))
    print(f"output: {options.output}", flush=True)
    logging.basicConfig(filename=options.output / "workloads.log", format="%(asctime)s %(threadName)s: %(message)s")
    if options.inject_leak:
        deployment.inject_leak()
    save(problem="has not finished", gigabytes=options.gigabytes, restarted=[node.name for node in deployment.others(deployment.survivor)])
    try:
        with deployment, open_datasets(deployment, data_bytes) as datasets:
            phases.fill(deployment, datasets)
            rate, sustained_rate = options.rate, None
            if rate is None:
                sustained_rate = phases.measure_rate(deployment, datasets)
                rate = SHARE_OF_SUSTAINED_RATE * sustained_rate
            save(rate=rate, title=title_of(options, rate, sustained_rate))
            phases.soak(deployment, datasets, rate, options)
            phases.finish_backup(deployment, datasets)
            phases.check_replicas(deployment)
            phases.check_restore(deployment, datasets)
        save(problem=None)
    except Exception as error:  # whatever has failed, the samples of a long run are still judged and plotted
        traceback.print_exc()
        save(problem=f"has stopped: {error}")


def report(output, plot):
    """Prints the verdict and draws the plots. Returns the exit code."""
    about = json.loads((output / "run.json").read_text())
    samples = list(map(json.loads, whole_lines(output / "samples.jsonl").splitlines()))
    found = list(findings(samples, about["restarted"], about["gigabytes"]))
    if samples:
        found.append(rate_finding(samples, about["rate"]))
        draw(samples, about["restarted"], about["title"], plot)
        print("floors and successes in the last three fifths of the run:", *(f"  {line}" for line, _ in found), f"plots: {plot}", sep="\n")
    problems = [f"FAILED: {line} {problem}" for line, problem in [*found, ("the run", about["problem"])] if problem]
    print("\n".join(problems) or "passed: nothing keeps growing, all workloads made progress, and the restored data is equal")
    return 1 if problems else 0


def main():
    options = parse()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the members are stopped
    if not options.earlier:
        run(options)
    output = options.earlier or options.output
    return report(output, options.plot or output / "soak.svg")


if __name__ == "__main__":
    sys.exit(main())
