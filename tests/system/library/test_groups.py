"""Groups that move and lose their majority, with processes of member/member.cc."""

import concurrent.futures
import contextlib
import itertools
import random
import re
import signal
import time

import pytest

from library_members import repeating
from processes import HANG_SECONDS, wait_until
from test_machines import NODE, Member, Session, force_save, join, listed, members, start, wait_for_voters  # noqa: F401
from test_operations import QUICK, files_of, recover, wait_until_ready

PLACEMENTS = [" ".join(names) for names in itertools.combinations("abcdef", 3)]


def start_with(members, names, **options):
    members += [Member(name, members[0].directory) for name in names]
    start(members, **options)
    return members


def wait_until_erased(group, *hosts):
    wait_until(lambda: not any((files_of(host) / f"group-{group}").exists() for host in hosts), "the files are deleted")


def wait_until_left(*hosts):
    wait_until(lambda: all("files of a group were deleted" in host.log_path.read_text() for host in hosts), "the group has left")


@pytest.mark.parametrize("delay", ["open", "load"])
def test_a_move_waits_for_the_new_state_machines_and_can_be_canceled(members, tmp_path, delay):
    a, b, c, *new = start_with(members, "def", timeout_ms=1_500, **QUICK)
    a.call("place_group 2 a b c", NODE)
    wait_until_left(*new)
    session = Session(a, group=2)
    session.submit(a)
    for host in (a, b, c):
        host.state(2), host.call("save", 2)
    if delay == "load":
        for host in new:
            (tmp_path / f"{host.name}.slow").touch()
    for host in new if delay == "open" else ():
        host.close()
        host.start(groups=1)

    wait_until(lambda: "still moving" in a.attempt("place_group 2 d e f", NODE)[1], "the move waits")
    assert session.submit(a) == str(session.commands)
    assert a.call("hosts", 2) == "moving d e f"
    wait_until(lambda: len(re.findall("is not running|applied 0", b.call("move_progress 2", NODE))) == 3, "the progress shows the reason")
    b.close()
    b.start(timeout_ms=60_000)
    for _ in range(3):  # the queued calls must not undo the cancellation
        b.call("begin_move 2 d e f", NODE)
    assert b.attempt("cancel_move 2", NODE) == ("ok", "")
    assert b.attempt("cancel_move 2", NODE) == ("refused", "group 2 is not moving") and b.call("hosts", 2) == "a b c"

    for host in new:
        (tmp_path / f"{host.name}.slow").unlink(missing_ok=True)
        host.close()
        host.start(groups=2)
    a.call("place_group 2 d e f", NODE)
    wait_until_erased(2, a, b, c)
    assert session.submit(new[0]) == str(session.commands)


@pytest.mark.parametrize("returns", [True, False])
def test_a_half_copied_group_is_reported_and_the_others_are_recovered(members, returns):
    a, b, c, d = start_with(members, "d", save_after_bytes=1 << 30, **QUICK)
    Session(a).submit(a)
    b.call(f"place_group 3 b c {'a' if returns else 'd'}", NODE)
    for member in members:
        member.close()
        member.start(groups=3)
    b.call(f"pipeline {Session(b, group=3).id} 32 add " + "x" * 1_000_000, 3)
    b.call("place_group 3 b c d", NODE)
    a.close()
    wait_until_ready(a.start(groups=2))  # without its state machine the move cannot end, however fast the copy is

    def written():
        return float(re.search(r";quorate_log_written_bytes_total (.*?);", a.call("metrics", NODE))[1])

    limit = written() + 12_000_000
    wait_until(lambda: b.call("begin_move 3 a b c", NODE) or "moving" in b.call("hosts", 3), "the move begins")
    deadline = time.monotonic() + HANG_SECONDS
    while written() < limit:
        assert time.monotonic() < deadline
    for member in (b, c, d):
        member.process.send_signal(signal.SIGKILL)
    a.close()

    assert recover(a) == "ok"
    assert "group 3 has only an incomplete copy" in a.log_path.read_text()
    assert a.start(groups=3).state()[0] == 1
    assert a.attempt("read_local", 3)[0] == "stopped" and a.attempt("place_group 3 a", NODE)[0] == "refused"
    plan, description = a.call("plan_recovery 3", NODE).split(" ", 1)
    assert "may be far behind" in description
    a.call(f"recover_group 3 {plan}", NODE)
    assert 0 < a.state(3)[0] <= 32
    join(members, "e", **QUICK)
    wait_for_voters(a, "ae")


@pytest.mark.parametrize("protocol", ["raft", "multi_paxos", "zab"])
def test_one_group_is_recovered_and_its_former_hosts_do_not_serve(members, protocol):
    a, b, c, d, e = start_with(members, "de", protocol=protocol, timeout_ms=2_000, **QUICK)
    c.call("place_group 2 c d e", NODE)
    session, other = Session(c, group=2), Session(a)
    force_save(session, c)
    wait_until(lambda: "needs no recovery" in a.attempt("plan_recovery 2", NODE)[1], "a healthy group has no plan")
    e.kill()  # so that the next command is on c's disk
    session.submit(c)
    d.kill(), c.kill()
    wait_until_ready(c.start())  # it no longer knows that the command is committed

    with repeating(lambda: other.submit(b)):
        plan, description = wait_until(lambda: (answer := a.attempt("plan_recovery 2", NODE))[0] == "ok" and answer[1], "a plan").split(" ", 1)
        assert "continue on c alone" in description and "d does not respond;e does not respond" in description
        wait_until(lambda: "out of date" in a.attempt("recover_group 2 1", NODE)[1], "another plan is refused")
        for _ in range(2):
            a.call(f"recover_group 2 {plan}", NODE)
        a.call("place_group 2 a b c", NODE)
    assert a.call(f"once {session.id} 5 add", 2) == "5" and session.submit(a) == "6" and a.call("timeline", 2) == "1"

    for member in (a, b, c):
        member.kill()
    d.start(), e.start()  # a majority of the old timeline
    assert d.attempt("submit add", 2)[0] == e.attempt("read_local", 2)[0] == "not_done"
    a.start(), b.start()
    wait_until_erased(2, d, e)
    assert a.state(2)[0] == 6


def test_a_source_that_has_lost_its_copy_since_the_plan_starts_no_timeline(members):
    a, b, c = start_with(members, "", timeout_ms=1_500, **QUICK)
    a.call("place_group 2 a c +b", NODE)
    session = Session(a, group=2)
    for _ in range(5):  # so that a usually discards the beginning of its log
        session.submit(b), a.call("save", 2)
        time.sleep(0.1)
    b.kill()
    session.submit(a), a.call("save", 2)
    a.close(), c.kill()
    a.start(groups=1), b.start()
    plan, description = a.call("plan_recovery 2", NODE).split(" ", 1)
    assert "continue on a alone" in description and "waits until the state machine on a runs" in description
    wait_until(lambda: "must open the group" in a.attempt(f"recover_group 2 {plan}", NODE)[1], "the recovery begins")
    a.close()
    for state in files_of(a).glob("group-2/state-*"):
        state.unlink()

    def restart_and_recover():
        a.kill()
        a.start(groups=2)
        with contextlib.suppress(OSError):
            return a.attempt(f"recover_group 2 {plan}", NODE)[0] == "ok" or "has lost entries" in a.log_path.read_text()

    wait_until(restart_and_recover, "the source has noticed the loss, or still has its whole log")
    if "has lost entries" in a.log_path.read_text():
        a.call("recover_group 2 " + a.call("plan_recovery 2", NODE).split()[0], NODE)
    a.call("place_group 2 a b", NODE)
    assert a.state(2)[0] > 0


def test_a_member_finds_a_majority_of_which_it_knows_nobody(members):
    a, b, c, d, e = start_with(members, "de", **QUICK)
    e.kill()
    members[:] = [c, d, e, a, b]
    for old, name, voters in ((a, "f", "bcdef"), (b, "g", "cdefg")):
        wait_until_ready(join(members, name, **QUICK))
        c.call(f"remove_member {old.name}", NODE)
        old.kill()
        members.remove(old)
        wait_for_voters(c, voters)
    wait_until(lambda: c.attempt("can_stop d", NODE)[0] == "ok", "the groups have followed the removal")
    c.kill(), d.kill()
    assert Session(e.start(members=listed(members))).submit(e) == "1"


def test_a_session_keeps_its_order_when_a_command_finds_no_room(members):
    start(members[:1], timeout_ms=60_000)
    assert members[0].call(f"overflow {Session(members[0]).id}") == "65 retried:66 retried:67"


class Shard:
    """A client of one group. It finds the hosts by trying, and checks that each command is applied exactly once."""

    def __init__(self, members, number):
        self.members, self.number, self.hosts = list(members), number, None
        self.session = Session(members[0], number)

    def submit(self):
        """Returns the seconds that the command took."""
        began = time.monotonic()
        self.session.commands += 1
        while time.monotonic() < began + 120:
            with contextlib.suppress(OSError):
                code, text = self.members[0].attempt(f"once {self.session.id} {self.session.commands} add {'x' * 1000}", self.number)
                if code not in ("not_done", "unknown", "stopped"):
                    assert (code, text) == ("ok", str(self.session.commands))
                    return time.monotonic() - began
            self.members.append(self.members.pop(0))
        raise TimeoutError(f"group {self.number} takes no command")

    def move(self, admin, hosts):
        """Returns the longest pause."""
        pauses = []
        with repeating(lambda: pauses.append(self.submit())):
            for _ in range(600):
                with contextlib.suppress(OSError):
                    admin.attempt(f"begin_move {self.number} {hosts}", NODE)
                    if admin.attempt("hosts", self.number) == ("ok", hosts):
                        break
                time.sleep(0.2)
            else:
                raise TimeoutError(admin.call(f"move_progress {self.number}", NODE))
        return max([*pauses, self.submit()])


@pytest.mark.long
def test_300_moves_of_100_groups_under_load_and_with_kills(members):
    start_with(members, "def", groups=100, timeout_ms=3_000)
    shards = [Shard(members, number) for number in range(1, 101)]
    kills = []

    def move(shard):
        hosts = shard.hosts = random.choice([one for one in PLACEMENTS if one != shard.hosts])
        return shard.move(random.choice(members), hosts)

    def kill_one():
        kills.append(random.choice(members))
        kills[-1].kill()
        time.sleep(random.random())
        assert all(member.process.poll() is None for member in members if member is not kills[-1])
        kills[-1].start()
        time.sleep(0.5)

    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        pauses = sorted(pause for _ in range(2) for pause in pool.map(move, shards))
        print(f"pause of 200 moves without faults: median {pauses[100]:.2f} s, longest {pauses[-1]:.2f} s")
        assert pauses[-1] < 1  # this check is not a part of CI, and needs a machine that is not overloaded
        with repeating(kill_one):
            pauses = [pause for _ in range(3) for pause in pool.map(move, shards)]
    for shard in shards:
        assert {member.state(shard.number)[0] for member in members if member.name in shard.hosts} == {shard.session.commands}
    print(f"300 moves with {len(kills)} kills: longest pause {max(pauses):.2f} s; {sum(shard.session.commands for shard in shards)} commands in all")
