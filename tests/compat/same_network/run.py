"""Compares Quorate with etcd and ZooKeeper on slow, lossy and interrupted links, with real TCP. See README.md."""

import argparse
import collections
import concurrent.futures
import itertools
import pathlib
import random
import shutil
import signal
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "harness"))

from cases import CASES, CASES_WITHOUT_ORIGINAL
from generator import Generator
from link_scenario import AddLearner, Pause
from link_trial import copy_with_tcp, run_trial
from processes import BINARY, ROOT, choose_consensus
from ranges import go_program
from systems import ORIGINAL, QUORATE
from table import COLUMNS, TRANSFER_COLUMNS, row_of, table, transfer_row_of

RUNS = 5  # at most, to see whether a difference repeats
REPEATS = 3  # with fewer, a load at the limit of both systems would often look like a difference
MAX_COPY_RATIO = 1.2
NEVER_ALLOWED = {"member", "duplicate"}  # these count at once
NOT_COMPARED = {"leader", "progress", "learner", "traffic", "catch-up time", "catch-up bytes"}  # these count even if the original has them too
ORIGINAL_NAMES = {"etcd": "etcd", "zookeeper": "ZooKeeper"}


class Comparison:
    def __init__(self, name, scenario, options):
        self.name, self.scenario, self.options = name, scenario, options
        self.logs = options.directory / name.replace(" ", "-")
        self.systems = {"Quorate": QUORATE} | ({} if name in CASES_WITHOUT_ORIGINAL else {ORIGINAL_NAMES[scenario.api]: ORIGINAL})
        self.runs = []  # an Outcome by system
        self.rows, self.transfer_rows = [], []  # of the first run

    def announce(self, step):
        if not isinstance(step, Pause):
            print(f"    {step}", flush=True)

    def run(self):
        """Runs all systems at the same time, each in a network of its own."""
        learner = next((step for step in self.scenario.steps if isinstance(step, AddLearner)), None)
        with concurrent.futures.ThreadPoolExecutor(len(self.systems) + 1) as threads:
            trials = {system: threads.submit(run_trial, self.scenario, members, self.logs / f"{system}-{len(self.runs) + 1}",
                                             self.announce if members is QUORATE and not self.runs else lambda step: None)
                      for system, members in self.systems.items()}
            copying = learner and threads.submit(copy_with_tcp, learner, self.scenario.stored_megabytes)
        outcomes = {system: trial.result() for system, trial in trials.items()}
        rows = [row_of(self.name, system, outcome) for system, outcome in outcomes.items()]
        print(table(COLUMNS, rows, indent=4))
        self.rows = self.rows or rows
        if learner:
            self.compare_with_copy(outcomes, copying.result())
        for system, outcome in outcomes.items():
            for what, messages in outcome.losses.items():
                print(f"    {system}, {what}: {messages[0]}" + (f" (and {len(messages) - 1} more)" if len(messages) > 1 else ""))
        self.runs.append(outcomes)

    def compare_with_copy(self, outcomes, copy):
        transfers = {system: outcome.catch_up for system, outcome in outcomes.items()} | {"TCP copy": copy}
        rows = [transfer_row_of(self.name, system, transfer, copy) for system, transfer in transfers.items()]
        print(table(TRANSFER_COLUMNS, rows, indent=4))
        self.transfer_rows = self.transfer_rows or rows
        ours = outcomes["Quorate"]
        for what, ratio in ("time", ours.catch_up.seconds / copy.seconds), ("bytes", ours.catch_up.bytes / copy.bytes):
            if ratio > MAX_COPY_RATIO:
                ours.losses[f"catch-up {what}"].append(f"{ratio:.2f} times that of a TCP copy; the goal is {MAX_COPY_RATIO}")

    def differences(self):
        """In how many runs Quorate lost each thing that the original never lost."""
        theirs = {what for run in self.runs for system, outcome in run.items() if system != "Quorate" for what in outcome.losses}
        return collections.Counter(what for run in self.runs for what in run["Quorate"].losses
                                   if what not in theirs or what in NOT_COMPARED | NEVER_ALLOWED)

    def judge(self):
        began = time.monotonic()
        print(f"{self.name}: {self.scenario.size} members, {ORIGINAL_NAMES[self.scenario.api]}'s API; {self.scenario.describe_links()}", flush=True)
        shutil.rmtree(self.logs, ignore_errors=True)
        self.run()
        while self.may_repeat() and not self.is_decided():
            print("    again, to see whether the difference repeats", flush=True)
            self.run()
        differences = self.differences()
        has_failed = any(count >= REPEATS or what in NEVER_ALLOWED for what, count in differences.items())
        verdict = "FAILED" if has_failed else "rare" if differences else "both" if self.runs[0]["Quorate"].losses else "ok"
        details = "".join(f"; {what} in {count} of {len(self.runs)} runs" for what, count in differences.items())
        print(f"{verdict} {self.name}{details} ({time.monotonic() - began:.0f} s)\n", flush=True)
        if verdict == "ok":
            shutil.rmtree(self.logs)
        return verdict

    def may_repeat(self):
        runs_left = RUNS - len(self.runs)
        return runs_left > 0 and any(count + runs_left >= REPEATS for count in self.differences().values())

    def is_decided(self):
        """True if no further run of the original can excuse a difference."""
        return any(what in NEVER_ALLOWED or (count >= REPEATS and what in NOT_COMPARED) for what, count in self.differences().items())


def chosen_scenarios(options):
    chooses_seeds = options.seed is not None or options.minutes is not None or options.seeds is not None
    runs_everything = not options.names and not chooses_seeds
    for name in CASES if runs_everything or options.names == ["cases"] else options.names:
        yield name, CASES[name]
    if not (chooses_seeds or runs_everything):
        return
    first = random.randrange(10**6) if options.seed is None else options.seed
    end = time.monotonic() + 60 * (options.minutes or 30)
    for seed in itertools.islice(itertools.count(first), options.seeds):
        yield f"seed {seed}", Generator(seed).scenario()
        if time.monotonic() > end:
            return


def parse_options():
    parser = argparse.ArgumentParser(prog="./dev check same-network", description=__doc__,
                                     epilog="QUORATE_BINARY in the environment names another build of quorate to test.")
    parser.add_argument("names", nargs="*", metavar="CASE", help=f"`cases` for all named cases, or some of: {', '.join(CASES)}")
    parser.add_argument("--seed", type=int, help="of the first generated scenario; the next one has the next seed (random)")
    parser.add_argument("--minutes", type=float, help="start no generated scenario after this time (30)")
    parser.add_argument("--seeds", type=int, help="stop after this many generated scenarios")
    parser.add_argument("--consensus", help="the protocol of Quorate's clusters")
    parser.add_argument("--directory", type=pathlib.Path, default=ROOT / "build" / "same-network", help="for data, and logs of failures")
    options = parser.parse_args()
    if options.names != ["cases"] and (unknown := set(options.names) - set(CASES)):
        parser.error(f"no such case: {', '.join(unknown)}")
    return options


def main():
    options = parse_options()
    choose_consensus(options.consensus)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # removes the members and their namespaces
    for program in "router", "steady":
        go_program(program)
    print(f"testing {BINARY}\n")
    verdicts, rows, transfer_rows = collections.defaultdict(list), [], []
    for name, scenario in chosen_scenarios(options):
        comparison = Comparison(name, scenario, options)
        verdicts[comparison.judge()].append(name)
        rows += comparison.rows
        transfer_rows += comparison.transfer_rows
    print(table(COLUMNS, rows), end="\n\n")
    if transfer_rows:
        print(table(TRANSFER_COLUMNS, transfer_rows), end="\n\n")
    print("; ".join(f"{len(names)} {verdict}" + ("" if verdict == "ok" else f" ({', '.join(names)})") for verdict, names in verdicts.items()))
    if "FAILED" in verdicts:
        sys.exit(f"The logs are in {options.directory}. Replay a case by its name, or a seed with --seed N --seeds 1.")


if __name__ == "__main__":
    main()
