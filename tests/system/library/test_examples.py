"""The programs of examples/, as they are."""

import functools
import subprocess
import time

import pytest

from ipv6_host import ipv6_host  # noqa: F401
from library_members import BUILT, Program, check_counter, killed_at_end, read_counter, repeating
from power import three_domains
from processes import wait_until
from sqlite_members import PROGRAM, Sqlite, listed


class Producer:
    """Adds rows in a session, and repeats each request until it has an answer."""

    def __init__(self, member, added):
        self.member, self.added = member, added
        member.execute("CREATE TABLE IF NOT EXISTS jobs(id INTEGER PRIMARY KEY, text)")
        self.session = member.request("POST", "/sessions")
        self.number = 0

    def add(self):
        self.number += 1
        self.added[self.repeat(self.member)] = f"{self.session}/{self.number}"

    def repeat(self, member):
        insert = f"INSERT INTO jobs(text) VALUES('{self.session}/{self.number}') RETURNING id"
        return member.execute(insert, Session=self.session, Number=self.number)


def jobs_of(member):
    """The text of each row, by its id."""
    return dict(line.split("|") for line in member.query("SELECT * FROM jobs").splitlines())


class Crash:
    """Three directories, and a way to end all processes in them at once."""

    def __init__(self, directories, domains=()):
        self.directories, self.domains = directories, domains

    def under_load(self, programs, start, progress):
        """Crashes and starts all programs twice. progress() is a number that the load raises."""
        for is_last in (False, False, True):
            time.sleep(1.5)  # a machine on disk commits about once a second
            before = progress()
            wait_until(lambda: progress() > before + 20, "the load goes on")
            if is_last:
                return
            for domain in self.domains:
                domain.lose_power()
            for program in programs:
                program.kill()
            for domain in self.domains:
                domain.unmount()
                domain.mount()
            for program in programs:
                start(program)


@pytest.fixture
def power(tmp_path):
    yield from three_domains(tmp_path)


@pytest.fixture(params=["kill", "power_loss"])
def crash(request, tmp_path):
    if request.param == "kill":
        return Crash([tmp_path] * 3)
    domains = request.getfixturevalue("power")
    return Crash([domain.mount_point for domain in domains], domains)


def test_the_counter_counts(tmp_path):
    check_counter(BUILT / "counter/counter", tmp_path)


def test_the_counter_needs_no_ipv4(ipv6_host, tmp_path):
    check_counter(BUILT / "counter/counter", tmp_path)


def test_the_counter_keeps_every_answered_command(crash, tmp_path):
    answers, doubts = [], []

    def start(counter):
        return counter.run(BUILT / "counter/counter", counter.name)

    def add(counter):
        process = counter.process
        try:
            answers.append(int(counter.ask("1")))
        except ValueError:
            doubts.append(counter)
        except OSError:
            doubts.append(counter)
            wait_until(lambda: counter.process is not process, "the restart")

    with killed_at_end([start(Program(name, place, tmp_path)) for name, place in zip("abc", crash.directories)]) as counters:
        with repeating(*(functools.partial(add, counter) for counter in counters)):
            crash.under_load(counters, start, lambda: len(answers))
        assert len(set(answers)) == len(answers), "a lost command's value was given again"
        for counter in counters:
            assert max(answers) <= read_counter(counter) <= len(answers) + len(doubts)


def test_sqlite_has_each_job_exactly_once(crash, tmp_path):
    with killed_at_end([Sqlite(name, place, tmp_path) for name, place in zip("abc", crash.directories)]) as members:
        for member in members:
            member.start(members)
        added = {}
        early = Producer(members[0], added)
        early.add()
        with repeating(*(Producer(member, added).add for member in members)):
            crash.under_load(members, lambda member: member.start(members), lambda: len(added))
        for member in members:
            assert early.repeat(member) == next(iter(added))
            assert jobs_of(member) == added


@pytest.fixture
def members(tmp_path):
    with killed_at_end([Sqlite(name, tmp_path) for name in "abc"]) as made:
        for member in made:
            member.start(made)
        yield made


def test_a_member_of_sqlite_is_replaced_under_load(members, tmp_path):
    a, b, c = members
    added = {}
    with repeating(Producer(b, added).add):
        wait_until(lambda: len(added) > 20 and a.voters() == ["a", "b", "c"], "the first jobs")
        c.kill()
        a.request("DELETE", "/members/c")
        d = Sqlite("d", tmp_path)
        members.append(d)
        a.request("PUT", "/members/d", d.address)
        d.start([a, d], "join")
        wait_until(lambda: d.voters() == ["a", "b", "d"], "the new member votes")
    a.kill()
    Producer(d, added).add()
    assert jobs_of(d) == added


def test_a_backup_of_sqlite_begins_a_new_cluster(members, tmp_path):
    a, b, c = members
    added = {}
    producer = Producer(a, added)
    for _ in range(3):
        producer.add()
    first, second, third = added
    c.execute(f"DELETE FROM jobs WHERE id = {second}")
    backup = b.request("POST", "/backups")
    for member in members:
        member.kill()
    members[:] = [Sqlite(name, tmp_path) for name in "xyz"]
    for member in members:
        subprocess.run([PROGRAM, "restore", member.name, backup, *listed(members)], cwd=tmp_path, check=True)
        member.start(members)
    assert producer.repeat(members[0]) == third
    assert list(jobs_of(members[1])) == [first, third]
    producer.member = members[2]
    producer.add()
    assert list(jobs_of(members[0])) == [first, third, list(added)[-1]]


@pytest.mark.parametrize("example", ["counter", "locks", "sharded", "sqlite"])
def test_the_simulation_finds_nothing(example):
    subprocess.run([BUILT / example / f"{example}_test"], check=True)


@pytest.mark.long
def test_long_simulations_on_disk_and_in_memory_find_nothing():
    subprocess.run([BUILT / "sqlite/sqlite_test", "300"], check=True)
    subprocess.run(["cmake", "--build", BUILT / "member", "--target", "store_test"], check=True)
    subprocess.run([BUILT / "member/store_test", "2000"], check=True)
