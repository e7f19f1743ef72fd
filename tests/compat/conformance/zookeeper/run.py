"""./dev check conformance zookeeper: runs the test suites of kazoo and go-zookeeper on ZooKeeper and on this binary.

Exit code 0: each test that passes with ZooKeeper passes here, but for those that `exceptions.txt` names. Logs and results stay
in build/conformance/zookeeper.
"""

import argparse
import collections
import concurrent.futures
import json
import os
import pathlib
import sys

from suites import HERE, ROOT, VERSION, GoZookeeper, Kazoo, System

sys.path.insert(0, str(HERE.parent))

from exceptions import Exceptions  # noqa: E402


def parse(arguments):
    parser = argparse.ArgumentParser(prog="./dev check conformance zookeeper", description=__doc__.splitlines()[0])
    parser.add_argument("--quick", action="store_true", help="the form for CI: without ZooKeeper, and without slow tests")
    parser.add_argument("--jobs", type=int, default=os.process_cpu_count(), help="tests beside each other (one for each processor)")
    parser.add_argument("--binary", type=pathlib.Path, default=ROOT / "build" / "release" / "quorate")
    parser.add_argument("--jars", type=pathlib.Path, default=os.environ.get("QUORATE_PEER_ZOOKEEPER", "build/peers/zookeeper"),
                        help="the folder with ZooKeeper's jars (QUORATE_PEER_ZOOKEEPER)")
    parser.add_argument("tests", nargs="*", help="only files of kazoo's tests, and tests of go-zookeeper, whose names contain one of "
                                                 "these texts")
    return parser.parse_args(arguments)


def run(tasks, jobs):
    """Runs tests beside each other. A task is (system, suite, name). Returns the outcomes for each system."""
    outcomes = collections.defaultdict(dict)
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        running = {pool.submit(suite.run, system, name): (system, name) for system, suite, name in tasks}
        for count, done in enumerate(concurrent.futures.as_completed(running), 1):
            system, name = running[done]
            found = done.result()
            outcomes[system.name] |= found
            failed = sorted(test for test, outcome in found.items() if outcome == "failed")
            print(f"{count:4} of {len(running)}  {system.name:10}{name}: {len(found) - len(failed)} of {len(found)}",
                  *(f"failed {test}" for test in failed), sep="\n                ", flush=True)
    return outcomes


def run_all(systems, parts, jobs):
    """Runs each part of the suites once on all systems, side by side so that they share the load of the machine."""
    outcomes = run([(system, suite, name) for suite, name in parts for system in systems], jobs)
    for system in systems:
        (system.folder / "results.json").write_text(json.dumps(outcomes[system.name], indent=1, sort_keys=True))
    return [outcomes[system.name] for system in systems]


def print_table(columns):
    """Counts for each file of kazoo's tests, and for go-zookeeper's. `columns`: a title and the outcomes of each system."""
    def row_of(name):
        return ".".join(name.split(".")[:2]) if name.startswith("kazoo.") else "go"

    print(f"\n{'':24}" + "".join(f"{title:^28}" for title in columns))
    print(f"{'tests':24}" + f"{'passed':>9}{'failed':>9}{'skipped':>9} " * len(columns))
    for row in sorted({row_of(name) for outcomes in columns.values() for name in outcomes}) + ["all"]:
        line = f"{row:24}"
        for outcomes in columns.values():
            counts = collections.Counter(outcome for name, outcome in outcomes.items() if row in ("all", row_of(name)))
            line += f"{counts['passed']:9}{counts['failed']:9}{counts['skipped']:9} "
        print(line)


def main(arguments):
    options = parse(arguments)
    exceptions = Exceptions(HERE / "exceptions.txt")
    left_out = ["left out", "left out by --quick"] if options.quick else ["left out"]
    # The quick form does not wait for what is known to be missing.
    suites = Kazoo(exceptions.names("differs") if options.quick else ()), GoZookeeper()
    parts = [(suite, name) for suite in suites for name in suite.parts()
             if not any(exceptions.reason(heading, name) for heading in left_out)
             and (not options.tests or any(text in name for text in options.tests))]
    systems = [System("quorate", {"PATH": f"{HERE}:{os.environ['PATH']}", "QUORATE_BINARY": str(options.binary.resolve()),
                                  "ZOOKEEPER_CLASSPATH": "none"})]
    if not options.quick:
        # A server of a test runs for seconds, so that its compiler must not take longer than the test.
        systems.append(System("zookeeper", {"ZOOKEEPER_CLASSPATH": f"{options.jars.resolve()}/*",
                                            "JAVA_TOOL_OPTIONS": "-Xmx256m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"}))
    ours, *theirs = run_all(systems, parts, options.jobs)
    print_table({"Quorate": ours} | {f"ZooKeeper {VERSION}": outcomes for outcomes in theirs})

    wanted = [name for name, outcome in theirs[0].items() if outcome == "passed"] if theirs else list(ours)
    failed = [name for name in wanted if ours.get(name) != "passed" and (theirs or ours[name] == "failed")]
    unexpected = [name for name in sorted(failed) if not exceptions.reason("differs", name)]
    for title, names in ("expected", set(failed) - set(unexpected)), ("not expected", unexpected):
        print(f"\n{'pass only with ZooKeeper' if theirs else 'failed'}, {title}: {len(names)}")
        for name in sorted(names):
            print(f"  {name}  ({exceptions.reason('differs', name) or ours.get(name, 'not run')})")
    return 1 if unexpected else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
