"""Starts and kills programs that use the C++ library: the examples, and tests/system/library/member."""

import contextlib
import pathlib
import re
import select
import subprocess
import threading
import time

from processes import ROOT, wait_until

BUILT = ROOT / "build" / "library"  # by build_with_library of ./dev


class Program:
    """A process in a directory of its own. It may answer each line of its input with one line."""

    def __init__(self, name, directory, log_directory=None):
        self.name = name
        self.directory = pathlib.Path(directory)
        self.directory.mkdir(exist_ok=True)
        self.log_path = (log_directory or self.directory) / f"{name}.log"
        self.process = None
        self.asking = threading.Lock()

    def run(self, *command):
        with open(self.log_path, "a") as log:
            self.process = subprocess.Popen([str(word) for word in command], cwd=self.directory, bufsize=0, stdin=subprocess.PIPE,
                                            stdout=subprocess.PIPE, stderr=log)
        return self

    def ask(self, line, seconds=120):
        """Raises OSError if the process has ended."""
        process = self.process
        with self.asking:
            process.stdin.write(f"{line}\n".encode())
            assert select.select([process.stdout], [], [], seconds)[0], f"{self.name} does not answer '{line[:50]}'"
            answer = process.stdout.readline().decode()
        if not answer.endswith("\n"):
            raise BrokenPipeError(f"{self.name} has ended with {process.wait()}: {self.log_path.read_text()[-2000:]}")
        return answer[:-1]

    def close(self):
        """Ends the input. The program must then close its node and end well."""
        self.process.stdin.close()
        assert self.process.wait(60) == 0, self.log_path.read_text()

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def peak_memory_mib(self):
        return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{self.process.pid}/status").read_text())[1]) >> 10


@contextlib.contextmanager
def killed_at_end(programs):
    """Also kills the programs that are appended to the list meanwhile."""
    try:
        yield programs
    finally:
        for program in programs:
            program.kill()


@contextlib.contextmanager
def repeating(*actions):
    """Calls each action again and again, on a thread of its own. Raises the first exception of any at the end."""
    ended, failures = threading.Event(), []

    def repeat(action):
        try:
            while not ended.is_set():
                action()
                time.sleep(0.002)
        except BaseException as failure:
            failures.append(failure)

    threads = [threading.Thread(target=repeat, args=[action]) for action in actions]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        ended.set()
        for thread in threads:
            thread.join()
    if failures:
        raise failures[0]


def read_counter(counter):
    """The value of examples/counter, once it has a leader."""
    return int(wait_until(lambda: re.fullmatch(r"\d+", counter.ask("")), f"{counter.name} reads")[0])


def check_counter(program, directory):
    """Three processes of examples/counter count together, end well, and print nothing but their answers."""
    with killed_at_end([Program(name, directory).run(program, name) for name in "abc"]) as counters:
        assert [read_counter(counter) for counter in counters] == [0, 0, 0]
        assert [counter.ask("5") for counter in counters] == ["5", "10", "15"]
        for counter in counters:
            counter.close()
            assert counter.process.stdout.read() == b"" and counter.log_path.read_text() == ""
