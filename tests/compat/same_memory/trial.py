"""Runs one load on one system, with a memory cgroup for each member."""

import contextlib
import dataclasses
import json
import os
import shutil
import subprocess
import tempfile
import time

from cgroups import memory_limits
from loads import describe
from processes import Cluster, wait_for

START_SECONDS = 300


@dataclasses.dataclass
class Outcome:
    stages_served: int = 0
    failure: str = ""
    has_lost_member: bool = False
    keys: int = 0
    long_removals: int = 0
    peak_mib: int = 0

    def __str__(self):
        note = ", a removal outlasted the request timeout" if self.long_removals else ""
        return f"{f'fails at stage {self.stages_served + 1}' if self.failure else 'serves'} ({self.peak_mib} MiB{note})"


class Trial:
    def __init__(self, cluster, cgroups, clients):
        self.cluster = cluster
        self.cgroups = dict(zip(cluster.nodes, cgroups))
        self.clients = clients
        self.running = list(cluster.nodes)
        self.outcome = Outcome()

    def start(self, nodes):
        def is_settled():
            time.sleep(0.1)
            return self.losses() or all(node.serves() for node in self.running)

        for node in nodes:
            node.start()
        wait_for(is_settled, START_SECONDS, "all members serve")

    def restart(self):
        self.cluster.kill_all()
        self.start(self.running)
        # The first client uses a follower, and the second the leader. The last member can stop without disturbing them.
        self.running.sort(key=lambda node: not node.is_leader())
        self.running[:2] = reversed(self.running[:2])

    def upgrade(self):
        for node in self.running:
            node.binary = None
        self.restart()

    def stop_follower(self):
        self.running.pop().stop()

    def start_follower(self):
        stopped = [node for node in self.cluster.nodes if node not in self.running]
        self.running += stopped
        self.start(stopped)

    def ask_clients(self, stage):
        endpoints = [node.address for node in self.running]
        with contextlib.suppress(BrokenPipeError):  # they have reported a failure between two stages
            self.clients.stdin.write(json.dumps([{**one, "endpoints": endpoints} for one in stage]).encode() + b"\n")
        result = json.loads(self.clients.stdout.readline())
        self.outcome.keys, self.outcome.long_removals = result["keys"], result["long_removals"]
        assert not result["failure"], result["failure"]

    def losses(self):
        killed = [f"{node.name} was killed for its memory" for node, cgroup in self.cgroups.items() if cgroup.oom_kills()]
        return killed or [f"{node.name} has exited with {node.process.returncode}" for node in self.running if not node.alive]

    def run(self, stages, is_verbose):
        own = {"restart": self.restart, "upgrade": self.upgrade, "stop-follower": self.stop_follower, "start-follower": self.start_follower}
        self.restart()
        if self.losses():
            raise RuntimeError(f"{self.losses()} before the load:\n{self.running[0].log()[-2000:]}")
        try:
            for stage in stages:
                began = time.monotonic()
                own.get(stage[0]["action"], lambda: self.ask_clients(stage))()
                assert not self.losses()
                self.outcome.stages_served += 1
                if is_verbose:
                    memory = ", ".join(f"{cgroup.used_bytes() >> 20} (peak {cgroup.peak_bytes >> 20})" for cgroup in self.cgroups.values())
                    print(f"    {describe(stage)}: {time.monotonic() - began:.1f} s, {memory} MiB", flush=True)
        except AssertionError as error:
            time.sleep(1)  # clients notice a crash before the process has ended
            losses = self.losses()
            self.outcome.failure = ", ".join(losses) or str(error)
            self.outcome.has_lost_member = bool(losses)
        self.outcome.peak_mib = max(cgroup.peak_bytes for cgroup in self.cgroups.values()) >> 20
        return self.outcome


def run_trial(load, member_types, options, logs, flags=()):
    """After a failure, the members' logs and metrics are in the folder `logs`."""
    command = [os.environ["QUORATE_PEER_CLIENTS"], load.api]
    # The data must be on a disk: files in a tmpfs would count as the member's memory.
    with Cluster(tempfile.mkdtemp(dir=options.directory), load.members, flags, binary=options.binary,
                 node_type=member_types[load.api]) as cluster, memory_limits(cluster.nodes, load.memory_mib << 20) as cgroups, \
            subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as clients:
        for node in cluster.nodes:
            node.memory_mib = load.memory_mib
            node.binary = options.last_release if load.begins_with_last_release else None
        try:
            outcome = Trial(cluster, cgroups, clients).run(load.stages, options.verbose)
        finally:
            clients.kill()
        if outcome.failure:
            logs.mkdir(parents=True, exist_ok=True)
            for node in cluster.nodes:
                shutil.copy(node.log_path, logs)
                (logs / f"{node.name}.metrics").write_text(node.get("/metrics")[1])
        return outcome
