"""./dev check nemesis: injects real faults into real nodes while clients work, then checks everything that the clients saw.

Exit code 0: clean. 1: a violation: a lost, reordered or invented write, read or watch event, nodes that differ, a node that
died by itself, or a cluster that did not recover. 2: too few kinds of fault for a result.
"""

import argparse
import collections
import contextlib
import pathlib
import random
import shutil
import signal
import sys
import tempfile
import time

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parent), str(pathlib.Path(__file__).resolve().parents[2] / "harness")]

from faults import KINDS  # noqa: E402
from field import Field  # noqa: E402
from processes import BINARY, choose_consensus, consensus  # noqa: E402
from restores import Restores  # noqa: E402
from schedule import strikes  # noqa: E402
from second_judge import disagreement  # noqa: E402
from verdict import judge  # noqa: E402
from workload import Workload  # noqa: E402

LEAST_KINDS = 6
CLIENTS = 10
PAUSE = 0.01
TIMEOUT = 1.5
NEW_WRITES = 5


def parse(arguments):
    kinds = {kind.name: kind for kind in KINDS}
    parser = argparse.ArgumentParser(prog="./dev check nemesis", description=__doc__.splitlines()[0])
    parser.add_argument("--minutes", type=float, default=3, help="how long faults are injected (3)")
    parser.add_argument("--seed", type=int, default=1, help="decides the schedule: kinds, victims, amounts (1)")
    parser.add_argument("--nodes", type=int, default=3, choices=(3, 5), help="of the cluster (3)")
    parser.add_argument("--kinds", default=",".join(kinds), help="only these, separated by commas: " + ", ".join(kinds))
    parser.add_argument("--restores", type=int, default=50, help="points to restore from a continuous backup; 0: no backup (50)")
    parser.add_argument("--no-skips", action="store_true", help="inject every kind, and fail if this machine cannot")
    parser.add_argument("--keep", action="store_true", help="logs and history stay, also of a clean run")
    parser.add_argument("--binary", type=pathlib.Path, default=BINARY)
    parser.add_argument("--consensus", help="the protocol of the cluster, of those of `quorate protocol list`")
    options = parser.parse_args(arguments)
    try:
        choose_consensus(options.consensus)
    except ValueError as error:
        parser.error(str(error))
    wanted = options.kinds.split(",")
    if unknown := [name for name in wanted if name not in kinds]:
        parser.error(f"--kinds: there is no fault `{unknown[0]}`; there are: {', '.join(kinds)}")
    options.kinds = [kinds[name] for name in wanted]
    return options


class Nemesis:
    def __init__(self, options, field, load):
        self.options = options
        self.field = field
        self.load = load
        self.counts = collections.Counter()

    def inject(self):
        """Injects faults until time is up, and on a slow machine until enough kinds have had their turn. Raises AssertionError at a violation."""
        kinds = [kind for kind in self.options.kinds if kind.needs not in self.field.missing]
        for kind in self.options.kinds:
            if kind not in kinds:
                print(f"skipped: {kind.name} ({self.field.missing[kind.needs]})")
        if self.options.no_skips:
            assert kinds == self.options.kinds, "this machine cannot inject every kind of fault"
        least = len(kinds) if self.options.no_skips else LEAST_KINDS if len(kinds) >= LEAST_KINDS else 0
        began = time.monotonic()
        for strike in strikes(self.options.seed, kinds, self.field.names):
            at = time.monotonic() - began
            if at > self.options.minutes * 60 and len(self.counts) >= least:
                return
            print(f"{at:6.1f} s  ", end="", flush=True)
            back = self.carry_out(strike)
            print(f"; held {strike.seconds:.1f} s, whole again {back:.1f} s later", flush=True)

    def carry_out(self, strike):
        """Begins, holds and ends the faults. Then waits for a whole cluster and new writes, and returns the seconds that this
        took."""
        faults = []
        try:
            for kind, who, seed in strike.faults:
                time.sleep(strike.apart if faults else 0)
                taken = [fault.node for fault in faults]
                victim = self.field.resolve(who)
                fault = kind(self.field, victim if victim not in taken else self.field.others(victim)[0],
                             random.Random(seed))
                print(f"{' + ' if faults else ''}{kind.name}: {fault.begin()}", end="", flush=True)
                faults.append(fault)
                self.counts[kind.name] += 1
            time.sleep(strike.seconds - strike.apart if len(faults) == 2 else strike.seconds)
        finally:
            for fault in reversed(faults):
                fault.end()
        ended = time.monotonic()
        self.field.recover(set().union(*(fault.may_die for fault in faults)))
        self.load.wait_for_puts(NEW_WRITES)
        return time.monotonic() - ended


def torture(nemesis, history, restores):
    """The first violation, or an empty text."""
    try:
        nemesis.inject()
        finding = judge(nemesis.load, history) or disagreement(nemesis.load, history)
        if restores and not finding:
            restores.check(nemesis.load, nemesis.options.restores)
    except AssertionError as error:
        nemesis.load.write(history)
        return str(error) or repr(error)
    return finding


def summary(nemesis):
    recording = nemesis.load.recording
    faults = ", ".join(f"{kind.name} {nemesis.counts[kind.name]}" for kind in KINDS)
    return (f"{recording.count('ok')} operations acknowledged, {recording.count('unknown')} unknown, "
            f"{recording.count('refused')} refused; {nemesis.field.leader_changes()} leader changes; faults: {faults}")


def run(options, directory):
    """Prints the result and returns the exit code."""
    with Field(directory, options.binary, options.nodes) as field:
        load = Workload(field.cluster, clients=CLIENTS, seed=options.seed, pause=PAUSE, timeout=TIMEOUT).start()
        nemesis = Nemesis(options, field, load)
        try:
            with Restores(field.cluster, directory, options.seed) if options.restores else contextlib.nullcontext() as restores:
                finding = torture(nemesis, directory / "history", restores)
        finally:
            load.abandon()
        field.keeps_disks = bool(finding)
        kinds = sum(1 for count in nemesis.counts.values() if count)
        if finding:
            print(f"\nFINDING: {finding}\nLogs, history and disks are in {directory}; the same schedule again: "
                  f"./dev check nemesis --seed {options.seed} --minutes {options.minutes:g} --nodes {options.nodes} --consensus {consensus()}")
        if not finding and kinds < LEAST_KINDS:
            print(f"NOT CLEAN: {kinds} kinds of fault; {LEAST_KINDS} are the least that prove anything")
        print(f"{'clean' if not finding and kinds >= LEAST_KINDS else 'NOT CLEAN'}: seed {options.seed}, {summary(nemesis)}")
    return 1 if finding else 2 if kinds < LEAST_KINDS else 0


def main(arguments):
    options = parse(arguments)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("nemesis: told to end"))
    directory = pathlib.Path(tempfile.mkdtemp(prefix="quorate-nemesis-"))
    print(f"nemesis: {options.nodes} nodes of {options.binary}, {consensus()}, seed {options.seed}, {options.minutes:g} minutes, "
          f"in {directory}", flush=True)
    code = 1
    try:
        code = run(options, directory)
    finally:
        if code != 1 and not options.keep:
            shutil.rmtree(directory, ignore_errors=True)
    return code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
