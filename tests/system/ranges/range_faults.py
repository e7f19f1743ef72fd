"""Faults for a cluster that serves ranges, and an operator who splits, merges and moves ranges meanwhile."""

import collections
import contextlib
import itertools
import random
import subprocess
import threading
import time

from power import PowerDomain
from processes import HANG_SECONDS, wait_until
from ranges import RangeCluster, RangeNode


class Faults:
    """A cluster whose nodes have disks of their own, where the machine allows that. Use as a context manager."""

    def __init__(self, directory, size, flags, seed, node_type=RangeNode):
        self.cluster = RangeCluster(directory, size, flags, node_type)
        self.random = random.Random(seed)
        self.disks = {}
        self.counts = collections.Counter()
        self.kinds = [self.add_node, self.kill_one, self.cut_power_of_one, self.pause_one, self.drain_node,
                      self.cut_power_of_all, self.kill_two, self.restart_one]
        self.turns = itertools.cycle(self.kinds)

    def __enter__(self):
        for node in self.cluster.nodes:
            self.give_disk(node)
        if not self.disks:
            print("  this machine gives no loop devices: nodes are killed instead of losing power")
        return self

    def __exit__(self, failure, *_):
        self.cluster.kill_all()
        for disk in self.disks.values():
            if failure:
                disk.unmount()  # its image stays
            else:
                disk.remove()

    def give_disk(self, node):
        with contextlib.suppress(subprocess.CalledProcessError, OSError):
            self.disks[node.name] = PowerDomain(self.cluster.directory, node.name)
            node.data_dir = self.disks[node.name].mount_point / "data"

    def inject(self, seconds, least=1):
        """Takes the kinds in turn, for so long and at least so often. The cluster is whole after each fault."""
        began = time.monotonic()
        for count in itertools.count():
            if count >= least and time.monotonic() - began >= seconds:
                return
            time.sleep(self.random.uniform(0.5, 2))
            self.check_alive()
            kind, at = next(self.turns), time.monotonic()
            victims = kind()
            self.check_alive(but=victims)
            self.cluster.start()
            self.counts[kind.__name__] += 1
            print(f"  {at - began:5.1f} s  {kind.__name__.replace('_', ' ')}: {' '.join(node.name for node in victims)}; "
                  f"whole again after {time.monotonic() - at:.1f} s", flush=True)

    def check_alive(self, but=()):
        for node in self.cluster.nodes:
            assert node.alive or node in but, f"{node.name} ended by itself; its log ends:\n{node.log()[-2500:]}"

    def pick(self, count):
        return self.random.sample(self.cluster.nodes, count)

    def kill(self, victims):
        for node in victims:
            node.kill()
        time.sleep(self.random.uniform(0, 2.5))
        return victims

    def cut_power(self, victims):
        disks = [self.disks[node.name] for node in victims if node.name in self.disks]
        for disk in disks:
            disk.lose_power()
        self.kill(victims)
        for disk in disks:
            disk.unmount()
            disk.mount()
        return victims

    def kill_one(self):
        return self.kill(self.pick(1))

    def kill_two(self):
        return self.kill(self.pick(2))

    def cut_power_of_one(self):
        return self.cut_power(self.pick(1))

    def cut_power_of_all(self):
        return self.cut_power(self.cluster.nodes)

    def pause_one(self):
        """Long enough for elections. Afterwards the node takes itself for the leader of ranges that have another."""
        node, = self.pick(1)
        node.pause()
        time.sleep(self.random.uniform(2, 4))
        node.resume()
        return [node]

    def restart_one(self):
        node, = self.pick(1)
        assert node.stop() == 0, f"{node.name} did not stop cleanly; its log ends:\n{node.log()[-2500:]}"
        return [node]

    def add_node(self):
        """It does not wait for the node's share, so the next faults hit moves."""
        node = self.cluster.add_node()
        self.give_disk(node)
        node.start()
        return [node]

    def drain_node(self):
        """Another node loses power while the replicas move."""
        leaving, other = self.pick(2)
        wait_until(lambda: self.cluster.run_range("drain", leaving.name, "--no-wait").returncode == 0, f"{leaving.name} drains")
        time.sleep(self.random.uniform(0, 0.5))
        self.cut_power([other])
        self.cluster.start()
        self.cluster.nodes.remove(leaving)
        self.cluster.range("drain", leaving.name, "--remove", "--wait", 300)
        leaving.kill()
        return [leaving]


class Operator(threading.Thread):
    """Gives random orders, which may fail. Counts the changes that it sees in the list of ranges, whoever caused them."""

    def __init__(self, cluster, seed):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.random = random.Random(seed)
        self.ended = threading.Event()
        self.seen = collections.Counter(splits=0, merges=0, moves=0)
        self.voters = {}

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, error, *_):
        deadline = time.monotonic() + HANG_SECONDS  # during a short series of faults, all orders of one kind may have failed
        while not error and not all(self.seen.values()) and time.monotonic() < deadline:
            time.sleep(0.1)
        self.ended.set()
        self.join()

    def run(self):
        gone = set()  # a node that is behind may list them again
        while not self.ended.wait(0.2):
            if not (ranges := self.cluster.running and self.cluster.ask("list", "--wait", 2)):
                continue
            before, self.voters = self.voters, {one["id"]: one["voters"] for one in ranges if one["id"] not in gone}
            gone |= before.keys() - self.voters.keys()
            self.seen.update(splits=len(self.voters.keys() - before.keys()), merges=len(before.keys() - self.voters.keys()),
                             moves=sum(bool(set(before.get(id_, ())) - set(voters)) for id_, voters in self.voters.items()))
            self.cluster.run_range(*self.order(self.random.choice(ranges)), "--wait", 1)

    def order(self, one):
        names = [node.name for node in self.cluster.nodes]
        return self.random.choice([
            ("merge", one["id"]),
            ("merge", one["id"]),
            ("split", "--hex", one["start_hex"] + "35"),
            ("move", one["id"], "--voters", ",".join(self.random.sample(names, 3))),
            ("move", one["id"], "--leader", self.random.choice(one["voters"]))])
