"""Makes a scenario from a seed: first load alone, and then dropouts."""

import math
import random

from link_scenario import Dropout, Pause, Scenario, Write, all_links, remote_site
from routed_network import Link

SEGMENT_BYTES = 1448
MAX_LOAD_SECONDS = 6  # that a step's data takes on the slowest link


def bytes_per_second(link):
    """The line's rate, or what cubic reaches with the link's loss (Mathis et al., 1997)."""
    line = link.mbit * 10**6 / 8 or math.inf
    if not link.loss_percent:
        return line
    return min(line, 1.2 * SEGMENT_BYTES / (link.round_trip_ms / 1000 * math.sqrt(link.loss_percent / 100)))


class Generator:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.api = self.random.choice(["etcd", "etcd", "zookeeper"])
        self.size = self.random.choice([3, 3, 3, 3, 5]) if self.api == "etcd" else 3
        self.links = self.random.choice([self.equal_links, self.one_remote_site, self.regions])()

    def link(self):
        choose = self.random.choice
        return Link(choose([5, 10, 30, 70, 140, 200]), choose([2, 3, 5, 10, 20, 100, 1000]), choose([0, 0, 0, 0.1, 0.5, 1]))

    def equal_links(self):
        return all_links(self.link(), self.size)

    def one_remote_site(self):
        return remote_site(self.link(), self.size)

    def regions(self):
        return {pair: self.link() for pair in all_links(None, self.size)}

    def site(self):
        return self.random.randrange(self.size)

    def write(self):
        budget_kilobytes = min(4000, MAX_LOAD_SECONDS * min(map(bytes_per_second, self.links.values())) / 1000)
        kilobytes = self.random.choice([size for size in (4, 30, 100, 300, 1000, 1000) if size <= budget_kilobytes])
        count = max(1, int(self.random.uniform(0.3, 1) * budget_kilobytes / kilobytes))
        fewest_in_flight = math.ceil(count / 20)  # so that the round trips do not take longer than the data
        return Write(self.site(), kilobytes, count, min(count, fewest_in_flight * self.random.choice([1, 2, 8])))

    def dropout(self):
        inbound, outbound = self.random.choice([(True, True), (True, True), (True, False), (False, True)])
        during = self.write() if self.random.random() < 0.3 else None
        return Dropout(self.site(), self.random.choice([0.3, 0.7, 1.2, 1.5, 2, 3]), inbound, outbound, during)

    def scenario(self):
        steps = []
        for _ in range(self.random.randint(1, 3)):
            steps += [self.write(), Pause(3)]
        for _ in range(self.random.randint(0, 2)):
            steps += [self.dropout(), Pause(8)]
        quiet_sites = (self.site(),) if self.random.random() < 0.25 else ()
        return Scenario(self.api, self.links, steps, quiet_sites, leader_rank=self.site())
