"""The rows of the library, through its interfaces for C++ and for C. library_calls.cc makes the calls."""

import contextlib
import dataclasses
import functools
import subprocess
from collections.abc import Iterator

from launchers import ROOT, processes
from survey_rows import Job, Operation, Row, Setup, Suite

PROGRAM = ROOT / "build" / "release" / "bench" / "library_calls"
LANGUAGES = ("c++", "c")
CALLS = {"submit": Job.CONSTANT, "submit-once": Job.CONSTANT, "submit-1000": Job.CONSTANT, "read": Job.CONSTANT, "read-local": Job.CONSTANT,
         "read-stale": Job.CONSTANT, "session": Job.CONSTANT, "status": Job.CONSTANT, "metrics": Job.CONSTANT, "save": Job.LINEAR,
         "backup": Job.LINEAR, "reopen": Job.LINEAR}


@dataclasses.dataclass
class Members:
    """A cluster of one member for each language."""

    programs: dict[str, subprocess.Popen[str]]

    def pids(self) -> list[int]:
        return [program.pid for program in self.programs.values()]

    def call(self, language: str, line: str) -> None:
        program = self.programs[language]
        assert program.stdout is not None
        print(line, file=program.stdin, flush=True)
        if not program.stdout.readline():
            raise RuntimeError(f"library_calls {language}: {line}: exit code {program.wait()}")


@contextlib.contextmanager
def open_members(setup: Setup) -> Iterator[Members]:
    with contextlib.ExitStack() as cleanup:
        members = Members({})
        for language, port in zip(LANGUAGES, processes.free_ports(len(LANGUAGES)), strict=True):
            command = [str(PROGRAM), language, str(setup.directory / language), f"127.0.0.1:{port}", str(setup.seed)]
            members.programs[language] = cleanup.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
            members.call(language, f"grow {setup.size}")
        yield members


def calling(language: str, name: str, members: Members) -> Operation:
    return lambda _: members.call(language, name)


SUITE = Suite(10_000, "entries of the library's state machine", None, open_members, [
    Row(f"{language}/{name}", job, functools.partial(calling, language, name)) for language in LANGUAGES for name, job in CALLS.items()])
