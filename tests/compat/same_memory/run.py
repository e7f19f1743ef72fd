"""Compares Quorate with etcd and ZooKeeper under ordinary loads, in real memory cgroups. See README.md."""

import argparse
import collections
import itertools
import pathlib
import random
import re
import resource
import signal
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "harness"))

from generator import Generator
from loads import CAPACITY_LOADS, FIXED_LOADS, describe
from processes import BINARY, ROOT
from systems import ORIGINAL, QUORATE
from trial import run_trial

NAMED_LOADS = FIXED_LOADS | CAPACITY_LOADS
#: A refusal, the flag that lifts it, and its value as a multiple of the memory. With it, the load must pass in the same cgroup.
LISTED_DIFFERENCES = [
    (r"--max-client-memory-bytes|watch: .* -125", "--max-client-memory-bytes", 1),
    (r"(create|set): .* -125", "--memory-limit-bytes", 1.5),  # ZooKeeper can fill more of its memory with large znodes
]
#: A busy machine causes these in any system, so they count only if they happen twice.
TIMEOUTS = re.compile(r"request timed out|leader changed|no leader")


class Comparison:
    def __init__(self, name, load, options):
        self.name, self.load, self.options = name, load, options
        self.outcomes = {}

    def run(self, label, member_types, *flags):
        logs = self.options.directory / f"{self.name}/{label}".replace(" ", "-")
        flags = [*self.options.flag, *flags] if member_types is QUORATE else []
        self.outcomes[label] = run_trial(self.load, member_types, self.options, logs, flags)
        return self.outcomes[label]

    def judge_capacity(self):
        ours, theirs = self.run("quorate", QUORATE), self.run(self.load.api, ORIGINAL)
        self.load.summary = f"holds {ours.keys:,} against {theirs.keys:,}"
        return "ok" if not ours.failure and ours.keys > theirs.keys else "FAILED"

    def judge_service(self):
        ours = self.run("quorate", QUORATE)
        if TIMEOUTS.search(ours.failure):
            ours = self.run("quorate again", QUORATE)
        depends_on_original = ours.failure and not ours.has_lost_member and not self.load.is_required
        if depends_on_original or not (self.options.lazy or self.load.fills_the_store):
            self.run(self.load.api, ORIGINAL)
        if not ours.failure:
            return "ok"
        if not depends_on_original:
            return "FAILED"
        if self.outcomes[self.load.api].stages_served <= ours.stages_served:
            return "neither"
        return "listed" if self.is_lifted_by_flag(ours) else "FAILED"

    def is_lifted_by_flag(self, refusal):
        flags = [f"{flag}={int(factor * self.load.memory_mib) << 20}"
                 for text, flag, factor in LISTED_DIFFERENCES if re.search(text, refusal.failure)]
        return flags and not self.run("quorate with the flag", QUORATE, *flags).failure

    def judge(self):
        began = time.monotonic()
        verdict = self.judge_capacity() if self.name in CAPACITY_LOADS else self.judge_service()
        results = ", ".join(f"{label} {outcome}" for label, outcome in self.outcomes.items())
        print(f"{verdict:7} {heading(self.name, self.load)}: {results}; {time.monotonic() - began:.0f} s", flush=True)
        for label, outcome in self.outcomes.items():
            if outcome.failure:
                print(f"        {label}: {describe(self.load.stages[outcome.stages_served])}: {outcome.failure}", flush=True)
        return verdict


def heading(name, load):
    return f"{name} ({load.api}, {load.members} x {load.memory_mib} MiB) {load.summary}".strip()


def chosen_loads(options):
    chooses_seeds = options.seed is not None or options.minutes is not None or options.loads is not None
    runs_everything = not options.names and not chooses_seeds
    for name in NAMED_LOADS if runs_everything else options.names:
        yield name, NAMED_LOADS[name]
    if not (chooses_seeds or runs_everything):
        return
    first = random.randrange(10**6) if options.seed is None else options.seed
    end = time.monotonic() + 60 * (options.minutes or 30)
    for seed in itertools.islice(itertools.count(first), options.loads):
        yield f"seed {seed}", Generator(seed).load()
        if time.monotonic() > end:
            return


def parse_options():
    parser = argparse.ArgumentParser(prog="./dev check same-memory", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"fixed loads: {', '.join(NAMED_LOADS)}")
    parser.add_argument("--seed", type=int, help="of the first generated load; the next load has the next seed (random)")
    parser.add_argument("--minutes", type=float, help="start no generated load after this time (30)")
    parser.add_argument("--loads", type=int, help="stop after this many generated loads")
    parser.add_argument("--lazy", action="store_true", help="run the original only if the verdict depends on it")
    parser.add_argument("--binary", type=pathlib.Path, default=BINARY, help="the build of quorate to test")
    parser.add_argument("--flag", action="append", default=[], help="for Quorate's members, as in --flag=--client-threads=2")
    parser.add_argument("--last-release", type=pathlib.Path, metavar="BINARY", help="the build that fills a store before an upgrade")
    parser.add_argument("--directory", type=pathlib.Path, default=ROOT / "build" / "same-memory", help="for data, and logs of failures")
    parser.add_argument("--verbose", action="store_true", help="print the time and memory of each stage")
    options = parser.parse_args()
    if unknown := set(options.names) - set(NAMED_LOADS):
        parser.error(f"no such load: {', '.join(unknown)}")
    return options


def main():
    options = parse_options()
    options.directory.mkdir(parents=True, exist_ok=True)
    resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # removes the members and their cgroups
    verdicts = collections.Counter()
    for name, load in chosen_loads(options):
        if load.begins_with_last_release and not options.last_release:
            print(f"skipped {heading(name, load)}: it needs --last-release")
            verdicts["skipped"] += 1
        else:
            verdicts[Comparison(name, load, options).judge()] += 1
    print(", ".join(f"{count} {verdict}" for verdict, count in verdicts.items()))
    if verdicts["FAILED"]:
        sys.exit(f"The logs are in {options.directory}. Replay a load by its name, or with --seed N --loads 1.")


if __name__ == "__main__":
    main()
