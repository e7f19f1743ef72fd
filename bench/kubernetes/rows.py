"""The rows. Each begins with a preloaded store, and adds to the trial's figures as it goes, so they survive a failure."""

import collections
import math

import figures
import loads

Row = collections.namedtuple("Row", "what load run members systems", defaults=(3, ("quorate", "etcd")))

AWAY_SECONDS = 90
AFTERMATH_SECONDS = 8  # clients reconnect within 6 s, and members can be changed 5 s after they have connected
COMPACTION_PERIODS = 30, 90, 300  # in seconds; the last is that of Kubernetes
SEARCH_PRECISION = 1.2
MIN_FACTOR = 1 / 8


def hold(trial, rates, seconds):
    """Offers the rates, and returns the window of the first seconds. The load goes on."""
    trial.offer(rates)
    with trial.phase(f"{figures.write_rate(rates):,.0f} writes/s") as window:
        trial.run_for(seconds - 0.5)  # the phase ends with the next sample
    shortfalls = window.shortfalls(rates)
    trial.say(f"not sustained: {'; '.join(shortfalls)}" if shortfalls else "sustained")
    return window


def steady(trial, periods):
    window = hold(trial, trial.load.rates, periods * trial.load.period_seconds)
    trial.figures |= window.summary(trial.load.rates)
    return window


def bring_back(trial, member, name):
    with trial.phase(name) as window:
        trial.figures[f"{name}_s"] = trial.restart(member)
        trial.run_for(AFTERMATH_SECONDS)
    trial.figures |= window.delays(f"{name}_")


def medium(trial, options):
    window = steady(trial, options.periods or 1)
    trial.settle()
    trial.figures |= window.lists(trial.spans)


def large(trial, options):
    window = steady(trial, options.periods or 2 / 3)
    if window.rate() < 0.9 * figures.write_rate(trial.load.rates):
        trial.say("no follower is killed, because the store is already far behind")
        trial.settle()
        return
    follower = trial.store.follower()
    with trial.phase("follower away"):
        trial.kill(follower)
        trial.run_for(AWAY_SECONDS * options.time_scale)
    trial.figures |= window.lists(trial.spans)
    bring_back(trial, follower, "return")
    trial.settle()


def maintenance(trial, options):
    """Four compactions that remove history, and most of a period after the last."""
    window = steady(trial, options.periods or 3.9)
    trial.figures |= window.spread()
    trial.settle()


def size(trial, _options):
    """A shutdown writes what is only in memory and in the log."""
    member, = trial.store.nodes
    trial.release(member)
    member.stop()
    trial.restart(member)


def largest_factor(is_sustained, first, limit):
    """Doubles or halves the factor until the result changes, and then bisects. Returns 0 if not even MIN_FACTOR is sustained."""
    passed, failed, factor = 0, math.inf, first
    while MIN_FACTOR <= factor <= limit and failed > SEARCH_PRECISION * passed:
        if is_sustained(factor):
            passed = factor
        else:
            failed = factor
        if failed == math.inf:
            factor *= 2
        elif passed == 0:
            factor /= 2
        else:
            factor = math.sqrt(passed * failed)
    return passed


def search(trial, options, first=2, limit=math.inf):
    """Varies the rates on one store. Each step has a compaction and, if the load has lists, one API server's list."""
    def is_sustained(factor):
        rates = trial.load.scaled(rate=factor).rates
        window = hold(trial, rates, (options.periods or 1 / trial.load.servers) * trial.load.period_seconds)
        trial.settle()
        trial.wait_until_quiet(AFTERMATH_SECONDS)
        if factor == limit:
            trial.figures |= window.summary(rates)
        return not window.shortfalls(rates)

    trial.figures["largest_sustained_writes"] = largest_factor(is_sustained, first, limit) * figures.write_rate(trial.load.rates)


def idle_nodes(trial, options):
    search(trial, options, first=1, limit=1)


def huge(trial, options):
    steady(trial, options.periods or 1)
    leader = trial.store.leader()
    with trial.phase("failover") as window:
        trial.kill(leader)
        trial.run_for(AFTERMATH_SECONDS)
    trial.figures |= window.delays("failover_")
    bring_back(trial, leader, "return")
    follower = trial.store.follower()
    trial.kill(follower)
    trial.store.replace(follower)
    bring_back(trial, follower, "replacement")
    if options.list_huge:
        with trial.phase("full list") as window:
            trial.start_list()
            trial.wait_until(lambda: trial.count("list") or trial.count("failed list"), "the list ends")
        trial.figures |= window.lists(trial.spans)
    trial.wait_until(lambda: trial.count("compaction") >= 3, "three compactions")
    trial.run_for(AFTERMATH_SECONDS)
    trial.settle()
    trial.figures["compactions"] = trial.count("compaction")


def rows(gigabytes):
    return {
        "medium": Row("2,000 nodes and 30,000 pods", loads.MEDIUM, medium),
        "large": Row(f"5,000 nodes and 150,000 pods; then a follower is away for {AWAY_SECONDS} s", loads.LARGE, large),
        "size": Row("the large store on one member, at rest", loads.LARGE, size, members=1),
        "idle-nodes": Row("the leases of 100,000 nodes, with one watcher", loads.IDLE_NODES, idle_nodes),
        "maintenance-idle": Row("8,000 leases a second, through four compactions", loads.IDLE_NODES_COMPACTED, maintenance),
        **{f"maintenance-{seconds}s": Row(f"80,000 idle nodes, with a compaction every {seconds} s", loads.idle_nodes(80_000, seconds), maintenance)
           for seconds in COMPACTION_PERIODS},
        "maintenance-large": Row("5,000 nodes, through four compactions", loads.LARGE_COMPACTED, maintenance),
        "search": Row("the largest sustained rate on the medium store", loads.MEDIUM, search),
        "huge": Row(f"{gigabytes:g} GB, half of it history; a killed leader and a replaced member", loads.huge(gigabytes), huge, systems=["quorate"]),
    }
