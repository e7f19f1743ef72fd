"""The modelled clusters. The rates are estimates, not a trace."""

import dataclasses
import math

OBJECT_BYTES = {"pods": 9800, "leases": 530}  # mean of key and value
RESOURCES = 60  # of a cluster without custom resources
NODE_STATUS_SECONDS = 300
LEASE_SECONDS = 10


@dataclasses.dataclass(frozen=True)
class Load:
    objects: dict  # their number, for each watched resource. The store's name for nodes is "minions"
    rates: dict  # requests per second, by kind
    period_seconds: float  # between two compactions
    servers: int = 3
    list_periods: float = 1  # between two full lists of one API server; 0: there are none
    kept_history_bytes: int = 0  # by each compaction; 0: since the previous one

    def scaled(self, size=1, rate=1, time=1):
        return dataclasses.replace(
            self, objects={name: math.ceil(size * count) for name, count in self.objects.items()},
            rates={kind: rate * each for kind, each in self.rates.items()}, period_seconds=time * self.period_seconds,
            kept_history_bytes=int(size * self.kept_history_bytes))

    def preloaded_history_bytes(self):
        """By default that of one period, so that the first compaction has the usual work."""
        bytes_per_second = sum(size * self.rates.get(name, 0) for name, size in OBJECT_BYTES.items())
        return self.kept_history_bytes or int(self.period_seconds * bytes_per_second)


def cluster(nodes, pods, pod_writes, **more):
    objects = {"pods": pods, "minions": nodes, "leases": nodes}
    idle = {f"idle{number}": 0 for number in range(RESOURCES - len(objects))}
    return Load(objects | idle, {"pods": pod_writes, "leases": nodes / LEASE_SECONDS, "minions": nodes / NODE_STATUS_SECONDS,
                                 "events": 0.7 * pod_writes, "gets": 0.7 * pod_writes, "consistent_lists": 3}, **more)


MEDIUM = cluster(nodes=2000, pods=30_000, pod_writes=200, period_seconds=60)
LARGE = cluster(nodes=5000, pods=150_000, pod_writes=700, period_seconds=150)
IDLE_NODES = Load({"leases": 100_000}, {"leases": 100_000 / LEASE_SECONDS, "consistent_lists": 1}, period_seconds=20, servers=1, list_periods=0)
# For several compactions in a run of minutes. The lists of the large cluster come as often as in LARGE.
IDLE_NODES_COMPACTED = dataclasses.replace(IDLE_NODES.scaled(rate=0.8), period_seconds=60)
LARGE_COMPACTED = dataclasses.replace(LARGE, period_seconds=60, list_periods=2.5)


def idle_nodes(nodes: int, period_seconds: float) -> Load:
    """A longer period makes each compaction remove more history."""
    return dataclasses.replace(IDLE_NODES.scaled(size=nodes / 100_000, rate=nodes / 100_000), period_seconds=period_seconds)


def huge(gigabytes):
    """The rates of the large cluster, on a store that is half pods and half history."""
    half = int(gigabytes * 1e9 / 2)
    return cluster(nodes=5000, pods=half // OBJECT_BYTES["pods"], pod_writes=700, period_seconds=60, list_periods=0, kept_history_bytes=half)
