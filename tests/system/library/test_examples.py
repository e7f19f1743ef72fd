"""The programs of examples/, as they are."""

import functools
import http.client
import subprocess
import time

import pytest

from ipv6_host import ipv6_host  # noqa: F401
from library_members import BUILT, Program, check_counter, killed_at_end, read_counter, repeating
from power import three_domains
from processes import free_ports, wait_for


class Queue(Program):
    def __init__(self, name, directory, log_directory=None):
        super().__init__(name, directory, log_directory)
        self.port, peer_port = free_ports(2)
        self.address = f"127.0.0.1:{peer_port}"

    def start(self, members, verb="start"):
        return self.run(BUILT / "queue/queue", verb, self.name, self.port, *listed(members))

    def attempt(self, method, path, body="", **headers):
        """The answer's text in a list. None if the request should be repeated."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        try:
            connection.request(method, path, None if method == "GET" else body, headers)
            answer = connection.getresponse()
            text = answer.read().decode()
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()
        assert answer.status in (200, 503, 504), f"{method} {path}: {answer.status} {text}"
        return [text.strip()] if answer.status == 200 else None

    def request(self, method, path, body="", **headers):
        return wait_for(lambda: self.attempt(method, path, body, **headers), 120, f"{self.name}: {method} {path}")[0]

    def jobs(self):
        """The text of each job, by its id."""
        return dict(line.split(" ", 1) for line in self.request("GET", "/jobs").splitlines())

    def voters(self):
        return sorted(line.split()[1] for line in self.request("GET", "/status").splitlines() if line.startswith("voter "))


class Producer:
    """Adds jobs in a session, and repeats each request until it has an answer."""

    def __init__(self, queue, added):
        self.queue, self.added = queue, added
        self.session = queue.request("POST", "/sessions")
        self.number = 0

    def add(self):
        self.number += 1
        self.added[self.repeat(self.queue)] = f"{self.session}/{self.number}"

    def repeat(self, queue):
        return queue.request("POST", "/jobs", f"{self.session}/{self.number}", Session=self.session, Number=self.number)


def listed(queues):
    return [f"{queue.name}={queue.address}" for queue in queues]


class Crash:
    """Three directories, and a way to end all processes in them at once."""

    def __init__(self, directories, domains=()):
        self.directories, self.domains = directories, domains

    def under_load(self, programs, start, progress):
        """Crashes and starts all programs twice. progress() is a number that the load raises."""
        for is_last in (False, False, True):
            time.sleep(1.5)  # a machine on disk commits about once a second
            before = progress()
            wait_for(lambda: progress() > before + 20, 60, "the load goes on")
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
            wait_for(lambda: counter.process is not process, 60, "the restart")

    with killed_at_end([start(Program(name, place, tmp_path)) for name, place in zip("abc", crash.directories)]) as counters:
        with repeating(*(functools.partial(add, counter) for counter in counters)):
            crash.under_load(counters, start, lambda: len(answers))
        assert len(set(answers)) == len(answers), "a lost command's value was given again"
        for counter in counters:
            assert max(answers) <= read_counter(counter) <= len(answers) + len(doubts)


def test_the_queue_has_each_job_exactly_once(crash, tmp_path):
    with killed_at_end([Queue(name, place, tmp_path) for name, place in zip("abc", crash.directories)]) as queues:
        for queue in queues:
            queue.start(queues)
        added = {}
        early = Producer(queues[0], added)
        early.add()
        with repeating(*(Producer(queue, added).add for queue in queues)):
            crash.under_load(queues, lambda queue: queue.start(queues), lambda: len(added))
        for queue in queues:
            assert early.repeat(queue) == next(iter(added))
            assert queue.jobs() == added


@pytest.fixture
def queues(tmp_path):
    with killed_at_end([Queue(name, tmp_path) for name in "abc"]) as made:
        for queue in made:
            queue.start(made)
        yield made


def test_a_member_of_the_queue_is_replaced_under_load(queues, tmp_path):
    a, b, c = queues
    added = {}
    with repeating(Producer(b, added).add):
        wait_for(lambda: len(added) > 20 and a.voters() == ["a", "b", "c"], 60, "the first jobs")
        c.kill()
        a.request("DELETE", "/members/c")
        d = Queue("d", tmp_path)
        queues.append(d)
        a.request("PUT", "/members/d", d.address)
        d.start([a, d], "join")
        wait_for(lambda: d.voters() == ["a", "b", "d"], 60, "the new member votes")
    a.kill()
    Producer(d, added).add()
    assert d.jobs() == added


def test_a_backup_of_the_queue_begins_a_new_cluster(queues, tmp_path):
    a, b, c = queues
    added = {}
    producer = Producer(a, added)
    for _ in range(3):
        producer.add()
    first, second, third = added
    assert b.request("POST", "/leases") == f"{first} {added[first]}"
    assert c.request("DELETE", f"/jobs/{second}") == second
    backup = b.request("POST", "/backups")
    for queue in queues:
        queue.kill()
    queues[:] = [Queue(name, tmp_path) for name in "xyz"]
    for queue in queues:
        subprocess.run([BUILT / "queue/queue", "restore", queue.name, backup, *listed(queues)], cwd=tmp_path, check=True)
        queue.start(queues)
    assert producer.repeat(queues[0]) == third
    assert list(queues[1].jobs()) == [first, third]
    producer.queue = queues[2]
    producer.add()
    assert list(queues[0].jobs()) == [first, third, list(added)[-1]], "Step::index goes on rising"


@pytest.mark.parametrize("example", ["counter", "locks", "queue", "sharded"])
def test_the_simulation_finds_nothing(example):
    subprocess.run([BUILT / example / f"{example}_test"], check=True)


@pytest.mark.long
def test_long_simulations_on_disk_and_in_memory_find_nothing():
    subprocess.run([BUILT / "queue/queue_test", "300"], check=True)
    subprocess.run(["cmake", "--build", BUILT / "member", "--target", "store_test"], check=True)
    subprocess.run([BUILT / "member/store_test", "2000"], check=True)
