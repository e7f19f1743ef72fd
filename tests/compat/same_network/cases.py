"""The named cases."""

import dataclasses

from link_scenario import AddLearner, Dropout, Pause, Scenario, Write, WrongMtu, all_links, remote_site
from routed_network import CUT, Link

REGIONS = {(0, 1): 30, (0, 2): 70, (1, 2): 140}
LARGE_WRITES = 4 * [Write(0, 1000), Pause(4)]
FEW_ENTRIES = ("--snapshot-count=20", "--snapshot-catchup-entries=10")


def regions(loss_percent):
    return {pair: Link(round_trip_ms, 1000, loss_percent) for pair, round_trip_ms in REGIONS.items()}


ETCD_CASES = {
    "three-regions": Scenario("etcd", regions(0), LARGE_WRITES),
    "lossy-regions": Scenario("etcd", regions(0.5), LARGE_WRITES),
    "large-writes": Scenario("etcd", all_links(Link(30, 5)), LARGE_WRITES),
    "steady-writes": Scenario("etcd", all_links(Link(30, 5)), [Write(0, 100, 100, 1)]),
    "forwarded-writes": Scenario("etcd", all_links(Link(200, 3)), [Write(2, 30, 73, 32)]),
    "bursts": Scenario("etcd", remote_site(Link(200, 5)), [Write(1, 300, 5, 2), Pause(3), Write(0, 1000, 3, 3), Pause(3), Write(2, 100, 36, 16)]),
    "quiet-member": Scenario("etcd", remote_site(Link(30, 3)), [Write(0, 1000), Pause(10)], quiet_sites=(2,), max_link_megabytes=3.3),
    "hiccups": Scenario("etcd", all_links(Link(2, 100)), 3 * [Dropout(1, 1.5), Pause(8)]),
    "wrong-mtu": Scenario("etcd", all_links(Link(30, 100)), [WrongMtu(), Pause(3)], quiet_sites=(0,)),
    "slow-detour": Scenario("etcd", {(0, 1): Link(2, 1000), (0, 2): CUT, (1, 2): Link(30, 3)}, 2 * [Write(0, 1000), Pause(6)]),
    "new-member": Scenario("etcd", all_links(Link()), [AddLearner(Link(30, 20))], stored_megabytes=40, flags=FEW_ENTRIES),
    "new-member-dropouts": Scenario("etcd", all_links(Link()), [AddLearner(Link(30, 20), 0.7)], stored_megabytes=40, flags=FEW_ENTRIES),
}
CASES = ETCD_CASES | {f"{name}-zookeeper": dataclasses.replace(ETCD_CASES[name], api="zookeeper")
                      for name in ("three-regions", "lossy-regions", "large-writes", "forwarded-writes", "hiccups")}
#: The originals have no detours, so Quorate runs alone, and must lose nothing.
CASES_WITHOUT_ORIGINAL = {"slow-detour"}
