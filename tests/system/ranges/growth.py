"""A cluster grows, loses a node for good, and then loses the majority of some ranges. A checked history runs meanwhile."""

import contextlib
import time

from processes import wait_for
from ranges import Load, RangeCluster, range_finder
from under_faults import History, wait_whole

PATIENCE_SECONDS = 600


@contextlib.contextmanager
def timed(what):
    began = time.monotonic()
    yield
    print(f"  {what} after {time.monotonic() - began:.1f} s", flush=True)


def is_even(counts):
    """Within 5 % of the mean. With few ranges, one more or less is even too."""
    mean = sum(counts) / len(counts)
    return all(abs(count - mean) <= max(0.05 * mean, 1.5) for count in counts)


def wait_even(cluster):
    def shares():
        time.sleep(0.3)
        known = cluster.shares()
        return {field: [known.get(node.name, {}).get(field, 0) for node in cluster.nodes] for field in ("replicas", "leaders")}

    def even_shares():
        for node in cluster.nodes:
            assert node.alive, f"{node.name} ended by itself; its log ends:\n{node.log()[-2500:]}"
        return all(map(is_even, (found := shares()).values())) and found

    try:
        print(f"  {wait_for(even_shares, PATIENCE_SECONDS, 'even shares')}")
    except AssertionError as error:
        raise AssertionError(f"{error}; the nodes have {shares()}") from error


def wait_still(cluster):
    def is_still():
        before = places()
        time.sleep(1.5)
        return places() == before and not any(step for *_, step in before)

    def places():
        return [(one["voters"], one["leader"], one["step"]) for one in cluster.ranges()]

    wait_for(is_still, PATIENCE_SECONDS, "ranges stop moving")


def grow_and_repair(cluster, count):
    with timed(f"{count} ranges on five nodes, with leaders and replicas within 5 % of even,"):
        cluster.split_evenly(count)
        cluster.split_at([b"history/again/%06d" % number for number in range(0, 2000, 20_000 // count)])
        wait_even(cluster)
    with timed("a sixth node has its share"):
        cluster.add_node().start()
        wait_even(cluster)
    lost = cluster.leader()
    with timed(f"{lost.name} is killed for good, and all ranges have three replicas again"):
        lost.kill()
        cluster.nodes.remove(lost)
        wait_whole(cluster, PATIENCE_SECONDS)
    with timed("it is removed, and nothing moves any more"):
        cluster.range("drain", lost.name, "--remove", "--wait", PATIENCE_SECONDS)
        wait_still(cluster)
    wait_even(cluster)


def lose_majority(cluster):
    """Two nodes are down. Exactly the puts to ranges with two replicas there fail. The client has no timeout that counts."""
    ranges = cluster.ranges()
    range_of, down = range_finder(ranges), set(ranges[0]["voters"][:2])
    for name in down:
        cluster.node(name).kill()
    with Load(cluster, clients=200, total=200, timeout="1h") as load:
        load.finish(seconds=180)
    puts = load.puts()
    for put in puts:
        has_majority = not down <= set(range_of(put.key)["voters"])
        assert bool(put.error) != has_majority, f"{put} in {range_of(put.key)}, while {down} are down"
    failed = [put for put in puts if put.error]
    print(f"  {' and '.join(sorted(down))} are down: {len(puts) - len(failed)} puts succeed; {len(failed)} to ranges without a majority "
          f"fail within {max(put.ended - put.began for put in failed):.1f} s, such as: {failed[0].error}")
    # A leader may have proposed the write before it learnt of the loss.
    unclear = [put for put in failed if "has no majority" not in put.error and "may still take effect" not in put.error]
    assert not unclear, unclear[:3]
    cluster.start()


def check_growth(directory, options):
    """Five nodes share the ranges; a sixth is added; one is killed for good; two more are down."""
    cluster = RangeCluster(directory, 5, [f"--range-dead-after={3 if options.quick else 10}s", "--range-split-load=0"])
    try:
        with History(cluster.start(), "-clients=4", "-pause=10ms") as history:
            grow_and_repair(cluster, options.ranges)
            lose_majority(cluster)
            history.judge()
    finally:
        cluster.kill_all()
