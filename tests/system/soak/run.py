"""./dev check soak: runs all services under steady load and mild faults, and fails if a resource keeps growing.

Exit code 0: passed. 1: failed, or not finished. See docs/internals/soak.md.
"""

import argparse
import concurrent.futures
import json
import logging
import pathlib
import signal
import subprocess
import sys
import time

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path[1:1] = [str(TESTS / "harness"), str(TESTS / "system" / "nemesis")]

from deployment import MILD_FAULTS, Deployment  # noqa: E402
from plots import draw  # noqa: E402
from processes import BINARY, ROOT, choose_consensus, consensus, wait_for, whole_lines  # noqa: E402
from sampler import Sampler  # noqa: E402
from schedule import strikes  # noqa: E402
from trends import findings  # noqa: E402
from workloads import Workloads  # noqa: E402

SAMPLE_SECONDS = 5
SECONDS_BETWEEN_FAULTS = 45


def positive(text):
    if not float(text) > 0:
        raise argparse.ArgumentTypeError("must be above 0")
    return float(text)


def parse():
    parser = argparse.ArgumentParser(prog="./dev check soak", description=__doc__.splitlines()[0])
    parser.add_argument("--minutes", type=positive, default=60, help="duration of the load (60)")
    parser.add_argument("--rate", type=positive, default=100, help="steady writes per second; watches, leases and sessions scale with it (100)")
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


def soak(deployment, options):
    """Writes samples until the time is up. Raises AssertionError if a process exits by itself, or the cluster does not recover."""
    def inject():
        for strike in strikes(options.seed, [kind for kind in MILD_FAULTS if kind.needs not in deployment.missing], deployment.names):
            if workloads.is_over.wait(SECONDS_BETWEEN_FAULTS):
                return
            deployment.recover(may_die=())
            print(f"minute {(time.monotonic() - began) / 60:5.1f}  {deployment.suffer(strike)}", flush=True)

    with concurrent.futures.ThreadPoolExecutor() as pool, Workloads(deployment, options.rate) as workloads, \
            open(options.output / "samples.jsonl", "w") as file:
        sampler, began = Sampler(deployment, workloads), time.monotonic()
        nemesis = pool.submit(inject)
        while time.monotonic() < began + 60 * options.minutes and not nemesis.done():
            time.sleep(SAMPLE_SECONDS)
            assert deployment.archiver.process.poll() is None, "the backup has exited; see archiver.log"
            print(json.dumps({"at": round(time.monotonic() - began, 1), **sampler.sample()}), file=file, flush=True)
    nemesis.result()


def check_data(deployment):
    deployment.recover(may_die=())
    compare = [BINARY, "replica", "compare", f"--endpoints={deployment.cluster.endpoints}"]
    wait_for(lambda: subprocess.run(compare).returncode == 0, 120, "equal replicas")
    deployment.archiver.kill()
    deployment.repository.run("verify")


def run(options):
    """Leaves samples.jsonl and run.json in the output."""
    def save(problem):
        (options.output / "run.json").write_text(json.dumps({
            "title": f"Soak test: {consensus()}, up to {options.rate:g} writes/s{', without ranges' * options.without_ranges}"
                     f"{', with an injected leak' * options.inject_leak}",
            "restarted": [node.name for node in deployment.others(deployment.survivor)], "problem": problem}))

    deployment = Deployment(options.output.resolve(), has_ranges=not options.without_ranges)
    print(f"output: {options.output}", flush=True)
    logging.basicConfig(filename=options.output / "workloads.log", format="%(asctime)s %(threadName)s: %(message)s")
    if options.inject_leak:
        deployment.inject_leak()
    save("has not finished")
    try:
        with deployment:
            soak(deployment, options)
            check_data(deployment)
        save(None)
    except AssertionError as error:
        save(f"has stopped: {error}")


def report(output, plot):
    """Prints the verdict and draws the plots. Returns the exit code."""
    about = json.loads((output / "run.json").read_text())
    samples = list(map(json.loads, whole_lines(output / "samples.jsonl").splitlines()))
    found = list(findings(samples, about["restarted"]))
    if samples:
        draw(samples, about["restarted"], about["title"], plot)
        print("floors and successes in the last three fifths of the run:", *(f"  {line}" for line, _ in found), f"plots: {plot}", sep="\n")
    problems = [f"FAILED: {line} {problem}" for line, problem in [*found, ("the run", about["problem"])] if problem]
    print("\n".join(problems) or "passed: nothing keeps growing, and all workloads made progress")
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
