"""Computes figures from the samples of a trial, and decides whether a load was sustained."""

import collections
import itertools
import math
import os
import statistics

BUCKETS_PER_DOUBLING = 16  # peers/kubeload/samples.go has the same
WRITES = ("pods", "minions", "leases", "events")
MAX_P99_MS = 1000  # Kubernetes' objective for calls on one object
MAX_LAG_MS = 3000  # after this time, a consistent list gives up


def write_rate(rates):
    return sum(rates.get(kind, 0) for kind in WRITES)


class Window:
    """Consecutive samples. The first one only marks the start."""

    def __init__(self, samples):
        self.samples = samples

    def seconds(self):
        return self.samples[-1]["time"] - self.samples[0]["time"]

    def per_second(self, total_of):
        return (total_of(self.samples[-1]) - total_of(self.samples[0])) / self.seconds()

    def server_cores(self):
        return self.per_second(lambda sample: sum(member["cpu_seconds"] for member in sample["members"].values()))

    def client_cores(self):
        return self.per_second(lambda sample: sample["client_cpu_seconds"])

    def idle_cores(self):
        return self.per_second(lambda sample: sample["idle_cpu_seconds"])

    def other_cores(self):
        """Taken by other programs or by the hypervisor."""
        return max(0, os.cpu_count() - self.server_cores() - self.client_cores() - self.idle_cores())

    def histogram(self, kinds):
        counts = collections.Counter()
        for sample in self.samples[1:]:
            for kind in kinds:
                counts.update(sample["latencies"].get(kind, {}))
        return counts

    def rate(self, kinds=WRITES):
        return self.histogram(kinds).total() / self.seconds()

    def latency_ms(self, quantile, kinds=WRITES):
        counts = self.histogram(kinds)
        remaining = quantile * counts.total()
        for bucket in sorted(counts, key=int):
            remaining -= counts[bucket]
            if remaining <= 0:
                return 2 ** (int(bucket) / BUCKETS_PER_DOUBLING) / 1000
        return 0

    def highest(self, values_of):
        return max((value for sample in self.samples[1:] for value in values_of(sample)), default=0)

    def lag_ms(self):
        """The longest wait for an event, or of a consistent list for its watch."""
        return max(self.highest(lambda sample: map(max, sample["lag_ms"].values())), self.latency_ms(1, ["cache_waits"]))

    def probe_ms(self):
        return self.highest(lambda sample: sample["probe_ms"].values())

    def client_delay_ms(self):
        return self.highest(lambda sample: [sample["client_delay_ms"]])

    def member_peak(self, *names):
        return self.highest(lambda sample: (sum(member[name] for name in names) for member in sample["members"].values()))

    def errors(self):
        return sum((collections.Counter(sample["errors"]) for sample in self.samples[1:]), collections.Counter())

    def shortfalls(self, rates):
        """The reasons why the offered rates were not sustained; empty if they were."""
        reasons = []
        for name, kinds in ("writes", WRITES), ("gets", ["gets"]):
            offered = sum(rates.get(kind, 0) for kind in kinds)
            # Arrivals are random, and some requests are in flight at the end.
            tolerance = 3 * math.sqrt(offered / self.seconds()) + 0.01 * offered
            if self.rate(kinds) < offered - tolerance:
                reasons.append(f"{self.rate(kinds):,.0f} of {offered:,.0f} {name}/s")
            if self.latency_ms(0.99, kinds) >= MAX_P99_MS:
                reasons.append(f"p99 of {name} {self.latency_ms(0.99, kinds):,.0f} ms")
        if self.lag_ms() >= MAX_LAG_MS:
            reasons.append(f"watch lag {self.lag_ms():,.0f} ms")
        return reasons + [f"{count} times: {error}" for error, count in self.errors().most_common(3)]

    def delays(self, prefix=""):
        figures = {"p99_ms": self.latency_ms(0.99), "slowest_write_ms": self.latency_ms(1), "lag_ms": self.lag_ms(), "probe_ms": self.probe_ms(),
                   "client_delay_ms": self.client_delay_ms(), "errors": self.errors().total()}
        return {prefix + name: value for name, value in figures.items()}

    def summary(self, rates):
        return {"sustained": not self.shortfalls(rates), "offered_writes": write_rate(rates), "writes": self.rate(),
                "server_cores": self.server_cores(), "client_cores": self.client_cores(), "idle_cores": self.idle_cores(),
                "other_cores": self.other_cores(), "p50_ms": self.latency_ms(0.5), "get_p99_ms": self.latency_ms(0.99, ["gets"]), **self.delays()}

    def spread(self):
        """How much the worst ten seconds differ from the usual ones."""
        p99s = [Window(self.samples[start:start + 11]).latency_ms(0.99) for start in range(max(1, len(self.samples) - 10))]
        stored = [Window(pair).member_peak("stored_bytes") for pair in itertools.pairwise(self.samples[len(self.samples) // 2:])]
        return {"median_p99_ms": statistics.median(p99s), "worst_p99_ms": max(p99s), "worst_over_median": max(p99s) / statistics.median(p99s),
                "mean_stored_mb": statistics.mean(stored) / 1e6}

    def lists(self, spans):
        """The figures of the full lists that began in this window."""
        times = [(span["time"] - span["seconds"], span["time"]) for span in spans if span["name"] == "list"]
        times = [(start, end) for start, end in times if self.samples[0]["time"] <= start < self.samples[-1]["time"]]
        if not times:
            return {}
        during = [sample for before, sample in itertools.pairwise(self.samples)
                  if any(start < sample["time"] and before["time"] < end for start, end in times)]
        return {"list_s": statistics.median(end - start for start, end in times), **Window([self.samples[0], *during]).delays("list_")}

    def sizes(self):
        last = self.samples[-1]
        stored = statistics.mean(member["stored_bytes"] for member in last["members"].values())
        return {"logical_mb": last["logical_bytes"] / 1e6, "live_mb": last["live_bytes"] / 1e6, "stored_ratio": stored / last["logical_bytes"],
                "peak_disk_mb": self.member_peak("stored_bytes", "log_bytes") / 1e6}

    def progress(self):
        parts = [f"cores: members {self.server_cores():.2f}, client {self.client_cores():.2f}, other {self.other_cores():.2f}",
                 f"MB: logical {self.samples[-1]['logical_bytes'] / 1e6:,.0f}, stored {self.member_peak('stored_bytes') / 1e6:,.0f}, "
                 f"log {self.member_peak('log_bytes') / 1e6:,.0f}, memory {self.member_peak('memory_bytes') / 1e6:,.0f}"]
        if self.rate():
            parts.append(f"{self.rate():,.0f} writes/s; ms: p99 {self.latency_ms(0.99):,.0f}, lag {self.lag_ms():,.0f}, "
                         f"probe {self.probe_ms():,.0f}, client {self.client_delay_ms():,.0f}")
        return "; ".join(parts + [f"{count} times: {error}" for error, count in self.errors().most_common(1)])
