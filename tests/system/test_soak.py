"""The verdict of `./dev check soak`, on invented samples of one hour."""

import random

import pytest

from soak.trends import QUANTITIES, findings, rate_finding

FOR_EVERY_PROTOCOL = False

#: Functions of the minute.
BOUNDED = {
    "flat": lambda minute: 100,
    "a cache that fills": lambda minute: 5 * min(minute, 35),
    "a cache that fills ever more slowly": lambda minute: 100 * (1 - 0.5 ** (minute / 6)),
    "sawtooth": lambda minute: 100 + 8 * (minute % 7),
    "one step": lambda minute: 100 + 50 * (minute > 40),
    "spikes": lambda minute: 100 + 10 * minute * (minute % 5 < 1),
    "noise": lambda minute: random.Random(minute).gauss(100, 5),
}


def problems(quantity, curve, subject="n1", minutes=60, gigabytes=0):
    """All other series are flat. A curve returns None for a missing value."""
    samples = [{"at": at, **{name: {"n1": 1} for name in (*QUANTITIES, "successes")},
                quantity: {} if curve(at / 60) is None else {subject: curve(at / 60)}} for at in range(5, 60 * minutes + 1, 5)]
    return [problem for _, problem in findings(samples, restarted=["n2"], gigabytes=gigabytes) if problem]


@pytest.mark.parametrize("shape", BOUNDED)
def test_bounded_use_passes(shape):
    assert not problems("memory", BOUNDED[shape])


@pytest.mark.parametrize("shape", BOUNDED)
def test_a_leak_on_top_of_it_fails(shape):
    assert problems("memory", lambda minute: BOUNDED[shape](minute) + minute) == ["keeps growing"]


@pytest.mark.parametrize("quantity", QUANTITIES)
def test_each_quantity_is_judged(quantity):
    assert problems(quantity, lambda minute: minute) == ["keeps growing"]


def test_a_longer_run_finds_a_slower_leak():
    assert not problems("memory", lambda minute: minute / 10)
    assert problems("memory", lambda minute: minute / 10, minutes=120)


def test_a_sawtooth_that_is_slower_than_a_period_hides_a_leak_until_the_run_is_longer():
    assert not problems("memory", lambda minute: 8 * (minute % 17) + minute)
    assert problems("memory", lambda minute: 8 * (minute % 17) + minute, minutes=120)


def test_of_a_restarted_member_only_the_disk_is_judged():
    assert not problems("memory", lambda minute: minute, "n2")
    assert problems("disk", lambda minute: minute, "n2")


def test_the_disk_of_a_large_store_may_drift_but_not_leak():
    assert not problems("disk", lambda minute: 2000 + 5 * minute, gigabytes=1)
    assert problems("disk", lambda minute: 2000 + 20 * minute, gigabytes=1) == ["keeps growing"]


def test_the_writers_must_make_up_for_a_stall():
    def problem(rate_until):
        return rate_finding([{"at": at, "rate": {"all": rate}} for at, rate in rate_until.items()], target=100)[1]

    assert problem({5: 100, 15: 0, 20: 300}) is None
    assert problem({5: 100, 15: 0, 20: 200}) == "is too low"


def test_a_workload_may_pause_but_not_stop():
    assert not problems("successes", lambda minute: int(not 40 < minute < 45))
    assert problems("successes", lambda minute: int(minute < 45)) == ["made no progress"]


def test_the_backup_may_have_no_gap_after_the_warm_up():
    assert not problems("gaps", lambda minute: int(minute < 5))
    assert problems("gaps", lambda minute: int(40 < minute < 45)) == ["was not continuous"]


def test_missing_samples_do_not_pass():
    assert problems("data", lambda minute: None) == ["was never measured"]
    assert problems("data", lambda minute: 1 if minute < 45 else None) == ["has too few samples"]
    assert set(problems("data", lambda minute: 1, minutes=0)) == {"was never measured"}
