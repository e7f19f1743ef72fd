"""When a load counts as sustained, and how the largest one is found."""

import math

import pytest

from figures import BUCKETS_PER_DOUBLING, Window
from rows import SEARCH_PRECISION, largest_factor

FAST, SLOW = (str(round(BUCKETS_PER_DOUBLING * math.log2(microseconds))) for microseconds in (5000, 4_000_000))


@pytest.mark.parametrize("last_second, reason", [
    ({}, None),
    ({"latencies": {"pods": {FAST: 900, SLOW: 100}}}, None),
    ({"latencies": {"pods": {FAST: 700, SLOW: 300}}}, "p99 of writes"),
    ({"latencies": {}}, "950 of 1,000 writes/s"),
    ({"latencies": {"pods": {FAST: 1000}, "cache_waits": {SLOW: 1}}}, "watch lag"),
    ({"lag_ms": {"pods": [1, 3000]}}, "watch lag"),
    ({"errors": {"list: compacted": 1}}, "list: compacted")])
def test_one_bad_second_can_fail_a_load(last_second, reason):
    samples = [{"time": time, "latencies": {"pods": {FAST: 1000}}, "lag_ms": {"pods": [1, 1]}, "errors": {}} for time in range(21)]
    samples[-1] |= last_second
    found = Window(samples).shortfalls({"pods": 1000})
    assert [reason in each for each in found] == ([True] if reason else [])


@pytest.mark.parametrize("capacity", [0.2, 1, 2, 3.3, 50])
def test_search_ends_just_below_the_capacity(capacity):
    assert capacity / SEARCH_PRECISION < largest_factor(lambda factor: factor <= capacity, 2, math.inf) <= capacity


def test_search_ends_at_its_bounds():
    assert largest_factor(lambda _: True, 1, 1) == 1
    assert largest_factor(lambda _: False, 1, 1) == 0
