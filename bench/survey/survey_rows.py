"""The suites and rows of the survey, and the measurement of one row."""

import contextlib
import ctypes
import dataclasses
import enum
import itertools
import pathlib
import random
import resource
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Protocol

MIN_CALLS = 20
LONG_CALL_SECONDS = 5  # such an operation is not repeated after its warm-up

#: Gets the number of the call, from 0. If it returns a str, the survey prints that as a remark.
type Operation = Callable[[int], object]


class Job(enum.Enum):
    """The factor by which an operation's job grows at ten times the size."""

    CONSTANT = 1
    LINEAR = 10


@dataclasses.dataclass(frozen=True)
class Setup:
    directory: pathlib.Path
    size: int
    seed: int
    binary: pathlib.Path
    is_original: bool

    def random(self, purpose: str) -> random.Random:
        """Gives the same numbers to both systems, whichever rows run."""
        return random.Random(f"{self.seed} {purpose}")

    def values(self, purpose: str) -> Iterator[bytes]:
        """Values of about 300 bytes with a long tail. They compress to a half."""
        dice = self.random(purpose)
        while True:
            yield dice.randbytes(min(1 + int(dice.lognormvariate(4.7, 0.8)), 4000)).hex().encode()

    def names(self, purpose: str, count: int) -> list[str]:
        """Distinct names of several lengths, in no order."""
        dice = self.random(purpose)
        return [f"{dice.randbytes(dice.randint(3, 12)).hex()}-{number}" for number in range(count)]


class Subject(Protocol):
    """A running system with its data."""

    def pids(self) -> list[int]: ...


@dataclasses.dataclass(frozen=True)
class Row[S]:
    name: str
    job: Job
    prepare: Callable[[S], Operation]  # its time does not count
    is_once: bool = False  # the operation uses up what was prepared
    has_original: bool = True


@dataclasses.dataclass(frozen=True)
class Suite[S: Subject]:
    """Rows that share a subject. They run in their order, and none needs an earlier one."""

    size: int
    unit: str
    original: str | None
    open: Callable[[Setup], contextlib.AbstractContextManager[S]]
    rows: Sequence[Row[S]]


@dataclasses.dataclass(frozen=True)
class Cost:
    """Of one operation. The CPU time is that of the subject and of the commands that the operation ran. NaN: it failed."""

    median_seconds: float
    cpu_seconds: float
    remark: str = ""


def run_command(*words: object) -> None:
    """Fails with the command's message unless its exit code is 0."""
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=600)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(map(str, words))}: exit code {done.returncode}: {done.stderr[-1000:]}")


_LIBC = ctypes.CDLL(None)


def _cpu_seconds(subject: Subject) -> float:
    """Reads the CPU clocks, because /proc counts only in steps of 10 ms."""
    commands = resource.getrusage(resource.RUSAGE_CHILDREN)
    seconds = commands.ru_utime + commands.ru_stime
    for pid in subject.pids():
        clock = ctypes.c_int()
        if _LIBC.clock_getcpuclockid(pid, ctypes.byref(clock)) != 0:
            raise RuntimeError(f"the process {pid} has ended")
        seconds += time.clock_gettime(clock.value)
    return seconds


def _wait_until_idle(subject: Subject) -> None:
    """Lets the background work of earlier rows end, for at most three seconds."""
    for _ in range(150):
        before = _cpu_seconds(subject)
        time.sleep(0.02)
        if _cpu_seconds(subject) - before < 0.001:
            return


def _repeat(subject: Subject, operation: Operation, numbers: Iterator[int], seconds: float) -> Cost:
    """A few calls say little, so fewer than MIN_CALLS get four times as long."""
    times: list[float] = []
    cpu_before, start = _cpu_seconds(subject), time.perf_counter()
    while not times or time.perf_counter() - start < (seconds if len(times) >= MIN_CALLS else 4 * seconds):
        began = time.perf_counter()
        result = operation(next(numbers))
        times.append(time.perf_counter() - began)
    return Cost(statistics.median(times), (_cpu_seconds(subject) - cpu_before) / len(times), result if isinstance(result, str) else "")


def measure[S: Subject](subject: S, row: Row[S], seconds: float) -> Cost:
    """Repeats the row's operation for `seconds`, after half of that as a warm-up."""
    operation = row.prepare(subject)
    _wait_until_idle(subject)
    numbers = itertools.count()
    first = _repeat(subject, operation, numbers, 0 if row.is_once else seconds / 2)
    if row.is_once or first.median_seconds > LONG_CALL_SECONDS:
        return first
    return _repeat(subject, operation, numbers, seconds)
