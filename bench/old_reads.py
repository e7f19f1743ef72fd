"""Counts old reads: one client writes a value, and as soon as it has the answer, another client reads it at another server."""

import contextlib
import itertools
import multiprocessing
import time

ROUNDS = 240  # each has all six pairs of servers
PAUSE_SECONDS = 0.03  # before each write
LOAD_PAUSE_SECONDS = 0.001  # between two writes of the steady load


def write_steadily(make_writer, has_begun):
    write = make_writer()
    due = time.monotonic()
    while True:
        write(b"x")
        has_begun.set()
        due = max(due + LOAD_PAUSE_SECONDS, time.monotonic())
        time.sleep(max(due - time.monotonic(), 0))


@contextlib.contextmanager
def steady_load(make_writer):
    """Up to 1,000 writes a second, from a process of its own. `make_writer` is called there."""
    context = multiprocessing.get_context("spawn")  # gRPC does not survive a fork
    has_begun = context.Event()
    process = context.Process(target=write_steadily, args=(make_writer, has_begun), daemon=True)
    process.start()
    try:
        if not has_begun.wait(60):
            raise RuntimeError("the steady load has not begun")
        yield
        if not process.is_alive():
            raise RuntimeError("the steady load has ended early")
    finally:
        process.kill()
        process.join()


def count(writers, readers, scale, make_load_writer=None):
    """`writers` and `readers` have a function for each server: write(value), and read(), which returns the value."""
    pairs = list(itertools.permutations(range(len(writers)), 2)) * max(int(ROUNDS * scale), 1)
    old = 0
    with steady_load(make_load_writer) if make_load_writer else contextlib.nullcontext():
        for number, (writer, reader) in enumerate(pairs):
            time.sleep(PAUSE_SECONDS)
            value = b"%d" % number
            writers[writer](value)
            old += readers[reader]() != value
    return {"operations": len(pairs), "old_per_1000": 1000 * old / len(pairs)}
