"""Measures the processes, the data and the workloads of a soak test."""

import collections
import contextlib
import os
import pathlib
import re
import time

from processes import cpu_seconds, disk_bytes

MIB = 1 << 20
#: For each quantity, its unit and the survivor's metric for each subject.
METRICS = {
    "data": (MIB, {"etcd": "etcd_mvcc_db_total_size_in_use_in_bytes", "ranges": "quorate_ranges_size_bytes"}),
    "objects": (1, {"keys": "etcd_debugging_mvcc_keys_total", "watchers": "etcd_debugging_mvcc_watcher_total", "znodes": "quorate_zookeeper_znodes",
                    "sessions": "quorate_zookeeper_sessions", "replicas": "quorate_ranges_replicas"}),
}


class Sampler:
    def __init__(self, deployment, writers, workloads):
        self.deployment, self.writers, self.workloads = deployment, writers, workloads
        self.last_time = time.monotonic()
        self.last_cpu = {}  # for each process, the time and its CPU seconds at the last sample

    def sample(self):
        """Returns {quantity: {subject: value}}, without what a fault hides."""
        sample, deployment = collections.defaultdict(dict), self.deployment
        self._add_writes(sample)
        for node in deployment.nodes:
            self._add_process(sample, node.name, node.process, node.data_dir)
        self._add_process(sample, "backup", deployment.archiver.process, deployment.repository.location)
        self._add_metrics(sample)
        for name, results in self.workloads.take_results().items():
            sample["successes"][name] = len(results)
        return {quantity: {subject: round(value, 2) for subject, value in values.items()} for quantity, values in sample.items()}

    def _add_writes(self, sample):
        then, self.last_time = self.last_time, time.monotonic()
        for service, latencies in self.writers.take_latencies().items():
            sample["successes"][f"writes to {service}"] = len(latencies)
            sample["rate"][service] = len(latencies) / (self.last_time - then)
            if latencies:
                latencies.sort()
                sample["p50"][service], sample["p99"][service] = (1000 * latencies[int(share * len(latencies))] for share in (0.5, 0.99))
        sample["rate"]["all"] = sum(sample["rate"].values())

    def _add_process(self, sample, name, process, directory):
        cgroup = self.deployment.cgroups[name]
        sample["cgroup"][name] = (cgroup.used_bytes() + cgroup.cache_bytes()) / MIB
        sample["disk"][name] = disk_bytes(directory) / MIB
        with contextlib.suppress(OSError, KeyError):  # it has exited
            status = dict(re.findall(r"(\w+):\s+(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text()))
            sample["memory"][name] = (int(status["RssAnon"]) + int(status["VmSwap"])) / 1024
            sample["threads"][name] = int(status["Threads"])
            sample["descriptors"][name] = len(os.listdir(f"/proc/{process.pid}/fd"))
            now, used = time.monotonic(), cpu_seconds(process)
            if process in self.last_cpu:
                then, used_then = self.last_cpu[process]
                sample["cpu"][name] = 100 * (used - used_then) / (now - then)
            self.last_cpu[process] = now, used

    def _add_metrics(self, sample):
        page = self.deployment.survivor.get("/metrics")[1]
        for service, restorable in re.findall(r'\nquorate_backup_restorable_timestamp_seconds{service="(\w+)"} (\S+)', page):
            if float(restorable) > 0:
                sample["backup_age"][service] = time.time() - float(restorable)
        sample["gaps"]["backup"] = int('task="window"} 1' in page)  # of quorate_backup_failing, for any service
        for quantity, (unit, metrics) in METRICS.items():
            for subject, metric in metrics.items():
                if values := re.findall(rf"\n{metric}(?:{{.*}})? (\S+)", page):
                    sample[quantity][subject] = sum(map(float, values)) / unit
