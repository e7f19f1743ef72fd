"""`quorate sim` for users: scenarios by name, a single run, a smaller run, wrong flags."""

import subprocess

import pytest

from processes import BINARY

FOR_EVERY_PROTOCOL = False


def sim(*words):
    return subprocess.run([BINARY, "sim", *words], capture_output=True, text=True, timeout=60)


def test_the_scenarios_are_listed_and_each_can_be_played():
    listed = sim("list")
    assert listed.returncode == 0
    scenarios = [line.split()[:2] for line in listed.stdout.splitlines()]
    assert {"five_node_election", "replicate_z5", "divergent_log", "split_vote", "minority_halts"} <= {
        name for name, _ in scenarios}
    for name, protocol in scenarios:
        played = sim("play", name, "--protocol", protocol)
        loses_writes = protocol == "async_copy"  # on purpose
        assert played.returncode == (1 if loses_writes else 0), name
        assert played.stdout.splitlines()[-1] == (
            "a rule was broken" if loses_writes else "as recorded; no rule was broken"), name


def test_a_run_and_its_scenario_are_the_same_every_time():
    first, told = sim("run", "--seed", "7"), sim("run", "--seed", "7", "--trace")
    assert first.returncode == told.returncode == 0
    assert first.stdout.splitlines()[-2:] == told.stdout.splitlines()[-2:]
    assert told.stdout == sim("run", "--seed", "7", "--trace").stdout


def test_flags_describe_a_smaller_run():
    words = ("run", "--seed", "7", "--groups", "1", "--clients", "2", "--watchers", "0", "--safety-ms", "500",
             "--faults", "power_loss@100/1/50,partition@200.5/2/80", "--trace")
    told = sim(*words)
    assert told.returncode == 0
    assert told.stdout.count("FAULT") == 2
    summary = told.stdout.split("\nFaults that happened:\n")[1]
    assert "100.0 ms  n1   power loss\n" in summary and "200.5 ms  n2   partition\n" in summary
    assert "Checked after every event:\n" in summary
    assert told.stdout == sim(*words).stdout


def test_a_clean_run_cannot_be_shrunk():
    result = sim("shrink", "--seed", "7")
    assert (result.returncode, result.stdout) == (0, "clean: there is nothing to shrink\n")


@pytest.mark.parametrize("words, said", [
    (("play", "no_such_scenario"), "sim list"),
    (("run", "--faults", "smash@1/1"), "crash@412/2/87"),
    (("run", "--groups", "0"), "1 to 64"),
    (("run", "--clients", "0"), "1 to 100"),
    (("run", "--inject-bug", "commit_regress"), "injected-bugs"),
])
def test_wrong_flags_are_refused_in_one_line(words, said):
    result = sim(*words)
    assert result.returncode == 2
    assert len(result.stderr.splitlines()) == 1
    assert said in result.stderr
