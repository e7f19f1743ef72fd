"""The input of link_trial.py: links, clients and steps. Members are named by their site. Site 0 has the leader when the steps begin."""

import dataclasses
import itertools
import math

from routed_network import Link


@dataclasses.dataclass
class Write:
    """Creates keys with random values through one member, and waits for the answers."""

    site: int
    kilobytes: int
    count: int = 1
    in_flight: int = 1

    def __str__(self):
        return f"write {self.count} x {self.kilobytes:,} KB at site {self.site}" + (f", {self.in_flight} at a time" if self.in_flight > 1 else "")


@dataclasses.dataclass
class Pause:
    seconds: float

    def __str__(self):
        return f"pause for {self.seconds:g} s"


@dataclasses.dataclass
class Dropout:
    """Drops a member's packets. Elections are allowed from then on."""

    site: int
    seconds: float
    inbound: bool = True
    outbound: bool = True
    during: Write | None = None  # begins just before the dropout

    def __str__(self):
        direction = "all" if self.inbound and self.outbound else "inbound" if self.inbound else "outbound"
        return f"drop {direction} packets of site {self.site} for {self.seconds:g} s" + (f" during a {self.during}" if self.during else "")


@dataclasses.dataclass
class WrongMtu:
    """The leader's large packets vanish, and it gets a large write. It must give way."""

    seconds: float = 20

    def __str__(self):
        return f"an MTU of 1,200 at site 0 for {self.seconds:g} s"


@dataclasses.dataclass
class AddLearner:
    """Starts a learner, and waits until it has caught up. Its packets are dropped for `dropout_seconds` in each period."""

    link: Link
    dropout_seconds: float = 0
    period_seconds: float = 10
    limit_seconds: float = 120

    def __str__(self):
        dropouts = f", with a dropout of {self.dropout_seconds:g} s every {self.period_seconds:g} s" if self.dropout_seconds else ""
        return f"add a learner behind {self.link}{dropouts}"


@dataclasses.dataclass
class Scenario:
    api: str  # "etcd" or "zookeeper"
    links: dict  # a Link for each pair of sites
    steps: list
    quiet_sites: tuple = ()  # these have no writer and no lease
    leader_rank: int = 0  # of the leader's ID among all IDs; it decides which side of a link connects
    stored_megabytes: int = 0  # in values of 4 KB, before the links get slow
    flags: tuple = ()  # for Quorate and etcd
    max_link_megabytes: float = math.inf  # on all links together; more means that data was sent again

    @property
    def size(self):
        return 1 + max(map(max, self.links))

    def describe_links(self):
        if len(set(self.links.values())) == 1:
            return f"all links: {self.links[0, 1]}"
        return "; ".join(f"{one}-{other}: {link}" for (one, other), link in self.links.items())


def all_links(link, size=3):
    return dict.fromkeys(itertools.combinations(range(size), 2), link)


def remote_site(link, size=3):
    """The last site is behind `link`. The others are close to each other."""
    return {pair: link if size - 1 in pair else Link() for pair in all_links(link, size)}
