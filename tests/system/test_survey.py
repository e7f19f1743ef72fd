"""bench/survey runs on a tiny scale, and lists the rows that lose."""

import subprocess
import sys

from processes import BINARY, ROOT

FOR_EVERY_PROTOCOL = False

SURVEY = ROOT / "bench" / "survey"
sys.path.append(str(SURVEY))

from survey_rows import Cost, Job  # noqa: E402
from survey_table import Result, growing_rows, slower_rows  # noqa: E402


def survey(*arguments):
    return subprocess.run([sys.executable, "-B", SURVEY / "survey.py", f"--binary={BINARY}", *arguments], capture_output=True, text=True, timeout=300)


def test_times_a_row_of_each_server_interface_at_two_sizes():
    rows = ["grpc/list-page", "gateway/put", "command/snapshot-save", "zookeeper/get-data", "admin/srvr", "raw/get", "txn/commit"]
    done = survey("--alone", "--scale=0.01", "--seconds=0.01", *(f"--row={row}" for row in rows))
    assert done.returncode == 0, done.stderr
    lines = [line.split() for line in done.stdout.splitlines() if "/" in line.partition(" ")[0]]
    assert [line[0] for line in lines] == rows
    assert all(len(line) == 2 + 4 * 2 for line in lines), "the name, the job, and two times with units for each size"


def test_refuses_a_pattern_that_matches_no_row():
    done = survey("--row=grpc/nothing")
    assert done.returncode == 2 and "--row grpc/nothing" in done.stderr


def result(name, job, ours, original=()):
    """The times are the same as the CPU times."""
    return Result(name, job, [Cost(one, one) for one in ours], [Cost(one, one) for one in original])


def test_lists_the_worst_rows_first():
    results = [result("level", Job.CONSTANT, [1, 1.1], [1, 1]), result("slower", Job.LINEAR, [1, 12], [1, 6]),
               result("scans", Job.CONSTANT, [1, 10], [1, 1]), result("quadratic", Job.LINEAR, [1, 50])]
    assert [line.split()[0] for line in slower_rows(results)] == ["scans", "slower"]
    assert [line.split()[0] for line in growing_rows(results)] == ["scans", "quadratic"]
