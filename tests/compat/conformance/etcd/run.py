"""./dev check conformance etcd: runs etcd's own test suites on this binary, and on etcd for comparison.

Exit code 0: no test failed but those that `exceptions.txt` names. Logs and results stay in build/conformance.
"""

import argparse
import collections
import concurrent.futures
import json
import os
import pathlib
import sys

from suites import BUILD, FILES, HERE, PROGRAMS, ROOT, TOOLS, System, build, tests

sys.path.insert(0, str(HERE.parent))

from exceptions import Exceptions  # noqa: E402

ETCD = "etcd 3.7.5"


def parse(arguments):
    parser = argparse.ArgumentParser(prog="./dev check conformance etcd", description=__doc__.splitlines()[0])
    parser.add_argument("--peer", action="store_true", help="run etcd too; else its figures are those of the last run with --peer")
    parser.add_argument("--quick", action="store_true", help="the form for CI: fewer kinds of cluster, no slow tests")
    parser.add_argument("--jobs", type=int, default=os.process_cpu_count(), help="tests beside each other (one for each processor)")
    parser.add_argument("--binary", type=pathlib.Path, default=ROOT / "build" / "release" / "quorate")
    parser.add_argument("tests", nargs="*", help="only tests whose names contain one of these texts")
    return parser.parse_args(arguments)


def run(tasks, jobs):
    """Runs tests beside each other. A task is (system, suite, test). Returns the outcomes of each task, as
    {"suite.Test/subtest": outcome}."""
    outcomes = {}
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        running = {pool.submit(system.run, suite, test): (system, suite, test) for system, suite, test in tasks}
        for count, done in enumerate(concurrent.futures.as_completed(running), 1):
            system, suite, _ = task = running[done]
            outcomes[task] = {f"{suite}.{name}": outcome for name, outcome in done.result().items()}
            for name in sorted(name for name, outcome in outcomes[task].items() if outcome == "failed"):
                print(f"{count:4} of {len(running)}  {system.folder.name:8} failed {name}", flush=True)
    return outcomes


def run_all(systems, chosen, jobs):
    """Runs each test once on all systems, side by side so that they share the load of the machine. Keeps the outcomes of each system."""
    outcomes = run([(system, *test) for test in chosen for system in systems], jobs)
    for system in systems:
        flat = {name: outcome for (ran_on, *_), found in outcomes.items() if ran_on is system for name, outcome in found.items()}
        (system.folder / "results.json").write_text(json.dumps(flat, indent=1, sort_keys=True))


def print_table(ours, theirs):
    """Counts for each suite. Then how many of the tests that etcd passes pass here too."""
    print(f"\n{'':10}{'Quorate':^28}{ETCD if theirs else '':^28}")
    print(f"{'suite':10}" + f"{'passed':>9}{'failed':>9}{'skipped':>9} " * (2 if theirs else 1))
    for suite in FILES:
        line = f"{suite:10}"
        for outcomes in (ours, theirs) if theirs else (ours,):
            counts = collections.Counter(outcome for name, outcome in outcomes.items() if name.startswith(suite + "."))
            line += f"{counts['passed']:9}{counts['failed']:9}{counts['skipped']:9} "
        print(line)
    passed = [name for name, outcome in theirs.items() if outcome == "passed"]
    if passed:
        both = sum(ours.get(name) == "passed" for name in passed)
        print(f"\nof {len(passed)} tests that etcd passes, {both} pass here: {100 * both / len(passed):.1f} %")


def main(arguments):
    options = parse(arguments)
    exceptions = Exceptions(HERE / "exceptions.txt")
    sources = build(with_server=options.peer)
    left_out = ["left out", "left out by --quick"] if options.quick else ["left out"]
    chosen = [(suite, test) for suite in FILES for test in tests(sources, suite)
              if not any(exceptions.reason(heading, f"{suite}.{test}") for heading in left_out)
              and (not options.tests or any(text in test for text in options.tests))]
    systems = [System("quorate", options.binary.resolve(), sources, options.quick)]
    if options.peer:
        systems.append(System("etcd", TOOLS / PROGRAMS["etcd"], sources, options.quick))
    run_all(systems, chosen, options.jobs)
    ours, theirs = (json.loads(file.read_text()) if file.exists() else {}
                    for file in (BUILD / name / "results.json" for name in ("quorate", "etcd")))
    # Kept figures of etcd may be those of more tests.
    ran = tuple(f"{suite}.{test}" for suite, test in chosen)
    theirs = {name: outcome for name, outcome in theirs.items() if name.split("/")[0] in ran and (name in ours or not options.quick)}
    print_table(ours, theirs)

    failed = [name for name, outcome in ours.items() if outcome == "failed"]
    failed += [name for name, outcome in theirs.items() if outcome == "passed" and name not in ours]
    unexpected = [name for name in sorted(failed) if not exceptions.reason("differs", name)]
    for title, names in ("expected to fail", set(failed) - set(unexpected)), ("not expected to fail", unexpected):
        print(f"\n{title}: {len(names)}")
        for name in sorted(names):
            print(f"  {name}  ({exceptions.reason('differs', name) or 'etcd: ' + theirs.get(name, 'not run')})")
    return 1 if unexpected else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
