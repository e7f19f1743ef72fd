"""Runs a load on a store, and records what happens."""

import contextlib
import json
import math
import os
import pathlib
import shutil
import subprocess
import threading
import time

import figures
from processes import cpu_seconds

PROGRESS_SAMPLES = 10
MIN_FREE_BYTES = 5e9
STALL_SECONDS = 180  # without any response, after which a run is given up
RETURN_SECONDS = 3600
QUIET_CORES = 0.15
MAX_QUIET_WAIT_SECONDS = 30
# Real API servers have their own CPUs. Without priority, the client's one thread gets as much as each of the members' many threads,
# and reads its watches too slowly. Only root may raise a priority.
CLIENT_PRIORITY = ["nice", "-n", "-10"] if os.geteuid() == 0 else []


class Kubeload:
    """A process of peers/kubeload. A thread passes each line of its output to `handle`."""

    def __init__(self, mode, settings, handle):
        self.process = subprocess.Popen([*CLIENT_PRIORITY, os.environ["QUORATE_PEER_KUBELOAD"], mode, json.dumps(settings)],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.reader = threading.Thread(target=self.read, args=[handle], daemon=True)
        self.reader.start()

    def read(self, handle):
        for line in self.process.stdout:
            handle(json.loads(line))

    def check(self):
        if not self.reader.is_alive():
            self.close()
            raise RuntimeError(self.process.stderr.read().strip() or f"kubeload ended with code {self.process.returncode}")

    def close(self):
        self.process.kill()
        self.reader.join()
        self.process.wait()


def idle_cpu_seconds():
    """Of the whole machine, including the waits for the disk."""
    idle, waiting = pathlib.Path("/proc/stat").read_text().split()[4:6]
    return (int(idle) + int(waiting)) / os.sysconf("SC_CLK_TCK")


class Trial:
    """Times are in seconds since its start. Lists and compactions start on schedule while any method waits."""

    def __init__(self, store, load, settings):
        self.store = store
        self.load = load
        self.began = time.time()
        self.samples = []  # one per second
        self.spans = []  # phases, lists and compactions
        self.figures = {}
        self.down = set()  # members that were killed on purpose
        self.probes = {}  # by member
        self.probe_ms = {}  # by member's name: the longest since the last sample
        self.pending_commands = []
        self.next_list = self.next_compaction = math.inf
        self.lists = 0
        self.previous_round = None  # the sample at the time of the last compaction
        self.compacted_bytes = 0
        self.client = Kubeload("load", settings | store.client_settings(store.nodes) | {"servers": load.servers, "objects": load.objects}, self.handle)

    def close(self):
        for process in self.client, *self.probes.values():
            process.close()

    def now(self):
        return time.time() - self.began

    def say(self, text):
        print(f"{self.now():6.0f} s  {text}", flush=True)

    def handle(self, line):
        line["time"] -= self.began
        match line.pop("kind"):
            case "sample":
                self.add_sample(line)
            case "span":
                self.add_span(line)
            case "check":
                self.figures["checked_events"] = line["events"]
            case "done":
                self.pending_commands.remove(line["name"])

    def add_sample(self, sample):
        sample["probe_ms"], self.probe_ms = self.probe_ms, {}
        self.samples.append(sample | {
            "members": {member.name: member.sample() for member in self.store.nodes},
            "logical_bytes": sample["live_bytes"] + sample["superseded_bytes"] - self.compacted_bytes,
            "client_cpu_seconds": cpu_seconds(self.client.process), "idle_cpu_seconds": idle_cpu_seconds()})
        if len(self.samples) % PROGRESS_SAMPLES == 0:
            self.say(figures.Window(self.samples[-PROGRESS_SAMPLES - 1:]).progress())

    def add_span(self, span):
        """Its `time` is its end."""
        self.spans.append(span)
        self.say(f"{span['name']}: {span['seconds']:.1f} s")

    @contextlib.contextmanager
    def phase(self, name):
        """Yields a window, which has its samples afterwards."""
        self.next_sample()
        window, first, began = figures.Window([]), len(self.samples) - 1, self.now()
        try:
            yield window
        finally:
            self.add_span({"name": name, "time": self.now(), "seconds": self.now() - began, "is_phase": True})
        self.next_sample()
        window.samples = self.samples[first:]

    def send(self, name, **arguments):
        self.pending_commands.append(name)
        print(json.dumps({"name": name, **arguments}), file=self.client.process.stdin, flush=True)

    def wait_until(self, condition, what, seconds=math.inf, pause=0.1):
        deadline = self.now() + seconds
        while not condition():
            self.check_health()
            if self.now() > deadline:
                raise RuntimeError(f"not within {seconds} s: {what}")
            if self.now() >= self.next_list:
                self.next_list += self.load.list_periods * self.load.period_seconds / self.load.servers
                self.start_list()
            if self.now() >= self.next_compaction:
                self.next_compaction += self.load.period_seconds
                self.start_compaction()
            time.sleep(pause)

    def run_for(self, seconds):
        end = self.now() + seconds
        self.wait_until(lambda: self.now() >= end, "the time is over")

    def next_sample(self):
        count = len(self.samples)
        self.wait_until(lambda: len(self.samples) > count, "the client reports", STALL_SECONDS)
        return self.samples[-1]

    def wait_until_quiet(self, max_seconds):
        """Lets the members finish their background work, so that it does not count for the next phase."""
        for _ in range(max_seconds):
            self.next_sample()
            if figures.Window(self.samples[-2:]).server_cores() < QUIET_CORES:
                return

    def check_health(self):
        for member in self.store.nodes:
            if member.cgroup.oom_kills():
                raise RuntimeError(f"{member.name} exceeded its {member.cgroup.limit_bytes >> 20} MiB of memory; --memory-gib sets the limit")
            if not member.alive and member not in self.down:
                raise RuntimeError(f"{member.name} ended with code {member.process.returncode}: {member.log()[-1000:]}")
        for process in self.client, *self.probes.values():
            process.check()
        if shutil.disk_usage(self.store.directory).free < MIN_FREE_BYTES:
            raise RuntimeError(f"less than {MIN_FREE_BYTES / 1e9:g} GB of disk are free; QUORATE_BENCH_DIR selects another disk")
        if len(self.samples) > STALL_SECONDS and self.samples[-STALL_SECONDS]["revision"] == self.samples[-1]["revision"]:
            errors = figures.Window(self.samples[-STALL_SECONDS:]).errors()
            raise RuntimeError(f"no progress for {STALL_SECONDS} s; pending: {self.pending_commands}; errors: {errors.most_common(3)}")

    def preload(self):
        with self.phase("preload") as window:
            self.send("preload", history=self.load.preloaded_history_bytes())
            self.wait_until(lambda: not self.pending_commands, "the store is filled")
        self.figures |= {"preload_s": window.seconds(), "preload_cpu_s": window.server_cores() * window.seconds()}
        self.wait_until_quiet(MAX_QUIET_WAIT_SECONDS)
        self.previous_round = self.samples[-1]
        for member in self.store.nodes:
            self.start_probe(member)

    def start_probe(self, member):
        def handle(line):
            self.probe_ms[member.name] = max(line["ms"], self.probe_ms.get(member.name, 0))

        self.probes[member] = Kubeload("probe", self.store.client_settings([member]), handle)

    def offer(self, rates):
        """Starts the load. The first list and the first compaction both come within a third of the period."""
        self.send("offer", rates=rates)
        self.run_for(2)  # the client allocates its memory
        self.next_compaction = self.now() + 1 + self.load.period_seconds / 6
        if self.load.list_periods:
            self.next_list = self.now() + 2

    def start_list(self):
        self.send("list", server=self.lists % self.load.servers)
        self.lists += 1

    def start_compaction(self):
        target, self.previous_round = self.previous_round, self.samples[-1]
        if self.load.kept_history_bytes:
            excess = self.samples[-1]["superseded_bytes"] - self.load.kept_history_bytes
            target = next(sample for sample in reversed(self.samples) if sample["superseded_bytes"] <= excess)
        self.compacted_bytes = target["superseded_bytes"]
        self.send("compact", revision=target["revision"])

    def count(self, name):
        return sum(span["name"] == name for span in self.spans)

    def settle(self):
        """Stops the load. The client then checks that no watch has missed an event."""
        self.next_list = self.next_compaction = math.inf
        self.send("settle")
        self.wait_until(lambda: not self.pending_commands, "all responses and events have arrived")

    def release(self, member):
        """Allows the member to end."""
        self.down.add(member)
        self.probes.pop(member).close()

    def kill(self, member):
        self.release(member)
        member.kill()

    def restart(self, member):
        """Returns the seconds until it serves."""
        began = self.now()
        member.start()
        self.down.remove(member)
        self.wait_until(member.serves, f"{member.name} serves", RETURN_SECONDS, pause=0.3)
        self.say(f"{member.name} serves after {self.now() - began:.1f} s")
        self.start_probe(member)
        return self.now() - began
