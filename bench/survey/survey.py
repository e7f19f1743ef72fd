"""Times each feature through each interface, at a usual size and at ten times that, beside the original if there is one."""

import argparse
import fnmatch
import math
import os
import pathlib
import resource
import sys
import tempfile
from typing import Any

import etcd_rows
import library_rows
import resume_rows
import tikv_rows
import zookeeper_rows
from launchers import processes
from survey_rows import Cost, Row, Setup, Suite, measure
from survey_table import HEADING, Result, summary

SUITES: list[Suite[Any]] = [etcd_rows.SUITE, resume_rows.SUITE, zookeeper_rows.TREE, zookeeper_rows.MONITORING, tikv_rows.SUITE, library_rows.SUITE]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--row", action="append", metavar="PATTERN", help="run only the rows that match, such as 'grpc/*' or '*/put'; repeatable")
    parser.add_argument("--list", action="store_true", help="print the names of the rows")
    parser.add_argument("--binary", type=pathlib.Path, default=processes.BINARY, help="the quorate program; it does not affect the library's rows")
    parser.add_argument("--alone", action="store_true", help="do not run the originals")
    parser.add_argument("--scale", type=float, default=1, help="multiplies all sizes (default: 1)")
    parser.add_argument("--seconds", type=float, default=0.2, help="how long an operation is repeated (default: 0.2)")
    parser.add_argument("--seed", type=int, default=1, help="of the keys and values (default: 1)")
    options = parser.parse_args()
    names = [row.name for suite in SUITES for row in suite.rows]
    for pattern in options.row or []:
        if not fnmatch.filter(names, pattern):
            parser.error(f"--row {pattern}: no row matches; --list prints their names")
    if not 0.01 <= options.scale <= 100:
        parser.error(f"--scale {options.scale}: must be from 0.01 to 100")
    return options


def try_to_measure(subject: Any, row: Row[Any], seconds: float) -> Cost:
    """One row's failure must not lose the results of the others."""
    try:
        return measure(subject, row, seconds)
    except Exception as error:  # each client library has its own
        return Cost(math.nan, math.nan, f"failed: {error!r:.500}")


def run_suite(suite: Suite[Any], rows: list[Row[Any]], options: argparse.Namespace) -> list[Result]:
    results = {row.name: Result(row.name, row.job) for row in rows}
    compared = [row for row in rows if row.has_original and suite.original and not options.alone]
    usual = int(suite.size * options.scale)
    print(f"-- {usual:,} and {10 * usual:,} {suite.unit}" + (f", beside {suite.original}" if compared else ""), flush=True)
    for size in usual, 10 * usual:
        for is_original in (False, True) if compared else (False,):
            with (tempfile.TemporaryDirectory(prefix="quorate-bench-", dir=os.environ.get("QUORATE_BENCH_DIR")) as directory,
                  suite.open(Setup(pathlib.Path(directory), size, options.seed, options.binary.resolve(), is_original)) as subject):
                for row in compared if is_original else rows:
                    if sys.stderr.isatty():
                        print(f"{row.name}, {size:,}, {suite.original if is_original else 'Quorate'}", end="\033[K\r", file=sys.stderr)
                    result = results[row.name]
                    (result.original if is_original else result.ours).append(try_to_measure(subject, row, options.seconds))
    print(*(result.line() for result in results.values()), sep="\n", flush=True)
    return list(results.values())


def main() -> None:
    options = parse_options()
    chosen = [(suite, [row for row in suite.rows if any(fnmatch.fnmatch(row.name, one) for one in options.row or ["*"])]) for suite in SUITES]
    if options.list:
        print(*(row.name for _, rows in chosen for row in rows), sep="\n")
        return
    _, max_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max_files, max_files))  # for thousands of connections
    print(HEADING)
    results = [result for suite, rows in chosen if rows for result in run_suite(suite, rows, options)]
    print(summary(results), end="")
    if any(math.isnan(cost.cpu_seconds) for result in results for cost in result.ours):
        sys.exit("a row has failed on Quorate; see the remarks")


if __name__ == "__main__":
    main()
