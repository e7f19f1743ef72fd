"""The steady load of the soak test. All writers take their writes from one sequence, so the services get the same shares at any rate."""

import concurrent.futures
import contextlib
import logging
import math
import queue
import random
import threading
import time

from datasets import WriteFailed

WRITERS = 32
MAX_BACKLOG_SECONDS = 30  # the writers make up for a stall of this length
MAX_FAILING_SECONDS = 300  # of one write


def each_key_once(datasets):
    return ((dataset, number) for dataset in datasets.values() for number in range(dataset.keys))


def random_keys(datasets):
    mix = [dataset for dataset in datasets.values() for _ in range(dataset.write_weight)]
    while True:
        dataset = random.choice(mix)
        yield dataset, random.randrange(dataset.keys)


class Connection(contextlib.ExitStack):
    """Connects at the first write. It reconnects only if it must, because that frees whatever the member has leaked for it."""

    def __init__(self, dataset):
        super().__init__()
        self.dataset, self.write = dataset, None

    def try_write(self, number):
        try:
            if self.write is None:
                self.write = self.enter_context(self.dataset.writer())
            self.write(number)
            return True
        except WriteFailed as error:
            logging.warning("%s: %s", self.dataset.service, error)
        except (OSError, AssertionError) as error:
            logging.warning("%s: reconnects after %r", self.dataset.service, error)
            self.close()
            self.write = None
        return False


class Writers:
    """Makes the writes of `sequence(datasets)`, at `rate` per second. Each is repeated until it succeeds. Use as a context manager."""

    def __init__(self, datasets, sequence, rate=math.inf):
        self.datasets, self.rate = datasets, rate
        self.lock = threading.Lock()  # for the next two
        self.writes, self.due = sequence(datasets), time.monotonic()
        self.latencies = {service: queue.SimpleQueue() for service in datasets}
        self.is_over = threading.Event()
        self.pool = concurrent.futures.ThreadPoolExecutor(WRITERS, "writer")

    def __enter__(self):
        self.writers = [self.pool.submit(self._run) for _ in range(WRITERS)]
        return self

    def __exit__(self, *_):
        self.is_over.set()
        self.pool.shutdown()

    def wait(self, seconds):
        """Returns True as soon as all writes are done. Raises the exception of a writer that has given up."""
        done, running = concurrent.futures.wait(self.writers, seconds)
        for writer in done:
            writer.result()
        return not running

    def take_latencies(self):
        """For each service, the seconds that each write since the last call took."""
        return {service: [latencies.get() for _ in range(latencies.qsize())] for service, latencies in self.latencies.items()}

    def _next_write(self):
        """Waits until it is due. None at the end."""
        with self.lock:
            write = next(self.writes, None)
            due = self.due = max(self.due + 1 / self.rate, time.monotonic() - MAX_BACKLOG_SECONDS)
        return None if self.is_over.wait(due - time.monotonic()) else write

    def _run(self):
        with contextlib.ExitStack() as stack:
            connections = {dataset: stack.enter_context(Connection(dataset)) for dataset in self.datasets.values()}
            for dataset, number in iter(self._next_write, None):
                began = time.monotonic()
                while not connections[dataset].try_write(number):
                    assert time.monotonic() < began + MAX_FAILING_SECONDS, f"a write to {dataset.service} keeps failing; see workloads.log"
                    if self.is_over.wait(0.2):
                        return
                self.latencies[dataset.service].put(time.monotonic() - began)
