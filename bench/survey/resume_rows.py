"""Watches that resume after a restart, behind a long history of other keys. bench/peers/resume has their clients."""

import contextlib
import dataclasses
import os
import subprocess
import time
from collections.abc import Iterator

from etcd_store import Store, open_store, pb
from survey_rows import Job, Operation, Row, Setup, Suite

REVISIONS_PER_WATCH = 30
#: A range of many keys, whose few changes are spread over all of it. No two of its watches have the same end.
WIDE_KEYS = 60_000
WIDE_CHANGES = 1000
WATCHES_PER_WIDE_WATCH = 100


@dataclasses.dataclass
class History:
    store: Store
    first_revision: int
    cleanup: contextlib.ExitStack

    def pids(self) -> list[int]:
        return self.store.pids()


@contextlib.contextmanager
def open_history(setup: Setup) -> Iterator[History]:
    """Each watched key has one put in the middle of the history."""
    with open_store(setup) as store, contextlib.ExitStack() as cleanup:
        wide = store.fill("wide", WIDE_KEYS)
        history = History(store, store.revision() + 1, cleanup)
        watched = [b"quiet/%06d/key" % number for number in range(setup.size)] + setup.random("wide").sample(wide, WIDE_CHANGES)
        setup.random("order").shuffle(watched)
        for part in range(4):
            store.put_history(setup.size * REVISIONS_PER_WATCH // 4, keys=100_000)
            store.grpc_many("Put", (pb.PutRequest(key=key, value=b"event") for key in watched[part::4]))
        yield history


class Clients:
    """A process of bench/peers/resume that has connected."""

    def __init__(self, history: History, *flags: str) -> None:
        self.command = [os.environ["QUORATE_PEER_RESUME"], f"-endpoint={history.store.node.endpoint}", *flags]
        self.process = history.cleanup.enter_context(subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self._next_line()

    def _next_line(self) -> str:
        assert self.process.stdout is not None
        if line := self.process.stdout.readline():
            return str(line).strip()
        raise RuntimeError(f"{' '.join(self.command)}: exit code {self.process.wait()}")

    def ask(self) -> str:
        print(file=self.process.stdin, flush=True)
        return self._next_line()


def resume(history: History, watches: int, *flags: str) -> Operation:
    history.cleanup.close()
    history.store.node.stop()
    history.store.start()
    watchers = Clients(history, f"-watches={watches}", f"-from={history.first_revision}", *flags)
    writer = Clients(history)

    def watch(_: int) -> str:
        before = writer.ask()
        unfinished = watchers.ask()
        return f"{unfinished} watches lack events; the puts' p99 was {before} before, and {writer.ask()} meanwhile"

    time.sleep(1)
    return watch


def quiet_watches(history: History, key: str, end: str) -> Operation:
    return resume(history, history.store.setup.size, f"-key={key}", f"-end={end}")


def wide_watches(history: History) -> Operation:
    watches = max(history.store.setup.size // WATCHES_PER_WIDE_WATCH, 1)
    return resume(history, watches, "-key=wide/", "-end=wide0#", f"-events={WIDE_CHANGES}")


SUITE = Suite(1000, f"watches, and {REVISIONS_PER_WATCH} revisions for each", "etcd", open_history, [
    Row("resume/keys", Job.LINEAR, lambda history: quiet_watches(history, "quiet/#/key", ""), is_once=True),
    Row("resume/prefixes", Job.LINEAR, lambda history: quiet_watches(history, "quiet/#/", "quiet/#0"), is_once=True),
    Row("resume/wide-ranges", Job.LINEAR, wide_watches, is_once=True),
])
