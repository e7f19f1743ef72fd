"""A job of `./dev bench page`: counts the tests of outside suites that pass on the original, and those of them that pass on Quorate.

It fails if a test fails that the suite's `exceptions.txt` does not name.
"""

import argparse
import collections
import json
import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
#: For each original: the flags that make its runner compare both systems, and the folder below which it leaves their results.
RUNNERS = {"etcd": (["--peer"], "build/conformance"), "zookeeper": ([], "build/conformance/zookeeper")}


def passed_tests(folder: pathlib.Path) -> set[str]:
    """The names of the tests that have passed. Each starts with its suite and a dot."""
    outcomes = json.loads((folder / "results.json").read_text())
    return {name for name, outcome in outcomes.items() if outcome == "passed"}


def count_by_suite(tests: set[str]) -> collections.Counter[str]:
    return collections.Counter(name.partition(".")[0] for name in tests)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("original", choices=RUNNERS)
    parser.add_argument("--json", type=pathlib.Path, required=True, help="write the counts to this file")
    options = parser.parse_args()
    flags, results = RUNNERS[options.original]
    subprocess.run([sys.executable, "-B", ROOT / "tests/compat/conformance" / options.original / "run.py", *flags], check=True)
    theirs = passed_tests(ROOT / results / options.original)
    ours = count_by_suite(theirs & passed_tests(ROOT / results / "quorate"))
    options.json.write_text(json.dumps({suite: {"quorate": [{"passed": ours[suite]}], "original": [{"passed": count}]}
                                        for suite, count in count_by_suite(theirs).items()}, indent=1))


if __name__ == "__main__":
    main()
