"""The verdict of a soak test, as a pure function of its samples. A sample is {"at": seconds, quantity: {subject: value}}.

The run is cut into five periods, and the first two are the warm-up. The *floor* of a period is its 10th percentile, which ignores spikes and
the teeth of a sawtooth. A series *keeps growing* if each floor exceeds the one before by more than a tolerance. A single step therefore passes,
and so does a cache that is full after three periods.
"""

import dataclasses
import itertools

PERIODS, WARM_UP_PERIODS = 5, 2
MIN_SAMPLES = 5  # in a period
MIN_SHARE_OF_RATE = 0.9  # that the writers must reach in spite of the faults


@dataclasses.dataclass(frozen=True)
class Quantity:
    label: str
    tolerance: float  # from one period to the next
    relative_tolerance: float = 0
    tolerance_per_gigabyte: float = 0  # of data: compactions and moving replicas shift the floors of a larger store further
    survives_restarts: bool = False

    def keeps_growing(self, levels, gigabytes):
        tolerance = self.tolerance + self.tolerance_per_gigabyte * gigabytes
        return all(after - before > tolerance + self.relative_tolerance * before for before, after in itertools.pairwise(levels))


#: The workloads keep the data bounded. If it grows nevertheless, then compaction, expiry or garbage collection has failed.
QUANTITIES = {
    "memory": Quantity("memory (MiB)", 2, tolerance_per_gigabyte=8),
    "descriptors": Quantity("descriptors", 2, tolerance_per_gigabyte=8),
    "threads": Quantity("threads", 0),
    "disk": Quantity("disk (MiB)", 10, tolerance_per_gigabyte=190, survives_restarts=True),
    "cpu": Quantity("CPU (% of a core)", 0.2, relative_tolerance=0.2),
    "data": Quantity("data (MiB)", 8, tolerance_per_gigabyte=42),  # the sizes of ranges are estimates
    "objects": Quantity("objects", 5),
}


def subjects(samples, quantity):
    return list(dict.fromkeys(subject for sample in samples for subject in sample.get(quantity, ())))


def series(samples, quantity, subject):
    """Pairs of a time and a value."""
    return [(sample["at"], sample[quantity][subject]) for sample in samples if subject in sample.get(quantity, ())]


def periods(samples, quantity, subject):
    """The values in each period after the warm-up."""
    points, end = series(samples, quantity, subject), samples[-1]["at"]
    return [[value for at, value in points if period < at / end * PERIODS <= period + 1] for period in range(WARM_UP_PERIODS, PERIODS)]


def rate_finding(samples, target):
    """A line about the mean rate of writes, and its problem or None."""
    points = [(0, 0), *series(samples, "rate", "all")]
    writes = sum(rate * (end - start) for (start, _), (end, rate) in itertools.pairwise(points))
    mean = writes / samples[-1]["at"]
    return f"writes per second over the whole run: {mean:.0f} of {target:.0f}", "is too low" if mean < MIN_SHARE_OF_RATE * target else None


def findings(samples, restarted, gigabytes=0):
    """Yields a line about each series, and its problem or None. `restarted` names the members that faults may restart."""
    for name in (*QUANTITIES, "successes"):
        if not subjects(samples, name):
            yield name, "was never measured"
    for name, quantity in QUANTITIES.items():
        for subject in subjects(samples, name):
            if subject in restarted and not quantity.survives_restarts:
                continue
            parts = periods(samples, name, subject)
            if min(map(len, parts)) < MIN_SAMPLES:
                yield f"{quantity.label}, {subject}", "has too few samples"
                continue
            floors = [sorted(part)[len(part) // 10] for part in parts]
            yield f"{quantity.label}, {subject}: {floors}", "keeps growing" if quantity.keeps_growing(floors, gigabytes) else None
    for workload in subjects(samples, "successes"):
        counts = list(map(sum, periods(samples, "successes", workload)))
        yield f"successes, {workload}: {counts}", None if all(counts) else "made no progress"
    for subject in subjects(samples, "gaps"):
        counts = list(map(sum, periods(samples, "gaps", subject)))
        yield f"samples with a gap, {subject}: {counts}", "was not continuous" if any(counts) else None
