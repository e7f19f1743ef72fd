"""The library's promises about machines, with three processes of member/member.cc."""

import os
import re
import signal

import pytest

from certificates import Authority
from library_members import BUILT, Program, killed_at_end, repeating
from processes import free_ports, wait_for, wait_until

NODE = 0  # in the place of a group's number
SPARE_MIB = 128  # the most memory that a member may use beside its state


class Member(Program):
    program = BUILT / "member/member"

    def __init__(self, name, directory):
        super().__init__(name, directory)
        self.address = f"127.0.0.1:{free_ports(1)[0]}"
        self.options = {}

    def start(self, **options):
        """The options stay for later starts."""
        self.options.update(options)
        return self.run(self.program, f"name={self.name}", *(f"{name}={value}" for name, value in self.options.items()))

    def attempt(self, call, group=1):
        """The code, which may be "ok", and the value or the error's text."""
        code, _, text = self.ask(f"{group} {call}").partition(" ")
        return code, text

    def call(self, call, group=1):
        """The value. Repeats the call while it has had no effect, and also after `unknown` if that is safe."""
        again = ["not_done"] if call.startswith("submit") else ["not_done", "unknown"]
        code, text = wait_until(lambda: (answer := self.attempt(call, group))[0] not in again and answer, f"{self.name}: {call[:50]}")
        assert code == "ok", f"{self.name}: {call[:50]}: {code}: {text}"
        return text

    def state(self, group=1):
        """The count, the size in MiB and the hash."""
        return tuple(map(int, self.call("read", group).split()))


class Session:
    def __init__(self, member, group=1):
        self.group = group
        self.id = member.call("open_session", group)
        self.commands = 0

    def submit(self, member, command="add"):
        self.commands += 1
        return member.call(f"once {self.id} {self.commands} {command}", self.group)


def listed(members):
    return " ".join(f"{member.name} {member.address}" for member in members)


def start(members, **options):
    for member in members:
        member.start(members=listed(members), **options)
    for member in members:
        member.state(1), member.state(2)


def leader_first(members, group=1):
    leader = wait_until(lambda: members[0].call("leader", group), "a leader")
    return sorted(members, key=lambda member: member.name != leader)


def join(members, name, **options):
    """Adds a member and starts it. Does not wait for its vote."""
    new = Member(name, members[0].directory)
    members[0].call(f"add_member {listed([new])}", NODE)
    members.append(new)
    return new.start(join=True, members=listed([members[0], new]), **options)


def wait_for_voters(member, names):
    wait_for(lambda: sorted(member.call("voters", NODE).split()) == list(names), 600, f"the voters are {names}")


def force_save(session, member):
    """Logs more than the members' save_after_bytes."""
    for _ in range(4):
        session.submit(member, "add " + "x" * 30_000)


@pytest.fixture
def members(tmp_path):
    with killed_at_end([Member(name, tmp_path) for name in "abc"]) as made:
        yield made


@pytest.mark.parametrize("options", [{"protocol": "raft"}, {"protocol": "multi_paxos"}, {"protocol": "zab"}, {"apply_on_loop": True}],
                         ids=["raft", "multi_paxos", "zab", "on_loop"])
def test_a_repeated_command_is_applied_once_also_after_a_save_and_a_kill_of_all(members, options):
    start(members, **options)
    session = Session(members[0])
    first = f"once {session.id} 1 add"
    assert session.submit(members[0]) == "1"
    assert [member.call(first) for member in members] == ["1", "1", "1"]
    force_save(session, members[1])
    for member in members:
        member.kill()
    start(members)
    assert [member.call(first) for member in members] == ["1", "1", "1"]
    assert {member.state() for member in members} == {(session.commands, 0, 0)}
    members[1].call(f"close_session {session.id}")
    assert members[2].attempt(first)[0] == "session_expired"


def test_a_command_of_five_seconds_changes_no_term_and_delays_no_other_group(members):
    start(members, timeout_ms=60_000, election_timeout_ms=2_000)
    terms = [member.call("term") for member in members]
    a, b, _ = members
    a.process.stdin.write(b"1 submit sleep 5\n")
    for _ in range(20):
        b.call("submit add", group=2)
    assert a.process.stdout.readline() == b"ok 1\n"
    assert [member.state()[0] for member in members] == [1, 1, 1]
    assert [member.call("term") for member in members] == terms


def test_an_exception_stops_only_its_group_and_the_repaired_program_goes_on(members):
    start(members, broken=True)
    assert members[0].call("submit add") == "1"
    assert members[0].attempt("submit throw")[0] == "unknown"
    for is_restarted in (False, True):
        for member in members:
            if is_restarted:
                member.kill()
                member.start()
            wait_until(lambda: member.attempt("term")[0] == "stopped", "the group stops")
            code, text = member.attempt("submit add")
            step = re.search(r"broken at step (\d+)", text)[1]
            assert code == "stopped" and len(re.findall(rf"\b{step}\b", text)) >= 2, f"the library names the index too: {text}"
        Session(members[0], group=2).submit(members[1])
    for member in members:
        member.close()
    start(members, broken=False)
    assert members[2].call("submit add") == "3"
    assert members[2].state(group=2)[0] == 2


def test_the_others_go_on_if_only_the_machine_of_the_leader_throws(members):
    start(members)
    a, b, c = members
    a.close()
    a.start(broken=True).call("transfer a")
    session = Session(b)
    assert [session.submit(b, "throw"), session.submit(c)] == ["1", "2"]
    wait_until(lambda: b.call("leader") in ("b", "c"), "the stopped member gives up leadership")
    force_save(session, b)
    a.close()
    assert a.start(broken=False).state() == b.state()


def test_the_version_rises_when_the_last_member_is_upgraded(members):
    start(members)
    session = Session(members[0])
    for member in members:
        assert {session.submit(other, "version") for other in members} == {"1"}
        member.close()
        member.start(version=2).state()
    wait_until(lambda: session.submit(members[0], "version") == "2", "version 2")
    members[2].close()
    members[2].start(version=1)
    assert session.submit(members[0], "version") == "2"
    wait_until(lambda: stopped_by_version(members[2]), "the old program stops")


def stopped_by_version(member):
    try:
        code, text = member.attempt("term")
    except OSError as error:  # Node::group has failed
        code, text = "stopped", str(error)
    return code == "stopped" and "version" in text


def test_a_backup_with_its_sessions_begins_a_new_cluster(members, tmp_path):
    start(members)
    session = Session(members[0])
    session.submit(members[0], "grow 3")
    expected = members[0].state()
    leader_first(members)[1].call(f"backup {tmp_path / 'backup'}")
    session.submit(members[0])
    for member in members:
        member.close()
    members[:] = [Member(name, tmp_path) for name in "xyz"]
    start(members, restore=tmp_path / "backup")
    assert {member.state() for member in members} == {expected}
    assert members[1].call(f"once {session.id} 1 grow 3") == "1"
    assert members[2].call("submit add") == "2"


def test_a_leader_that_is_removed_stops_and_the_others_go_on(members):
    start(members)
    leader, *others = leader_first(members)
    session = Session(leader)
    others[0].call(f"remove_member {leader.name}", NODE)
    wait_until(lambda: leader.attempt("voters", NODE)[0] == "stopped", "the removed node stops")
    assert leader.attempt("submit add")[0] == "stopped"
    leader.close()
    assert [session.submit(member) for member in others] == ["1", "2"]


def test_without_a_majority_only_local_reads_work(members):
    start(members, timeout_ms=3_000)
    leader, *others = leader_first(members)
    Session(leader).submit(leader)
    for member in others:
        member.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, member.process.pid, os.WSTOPPED)  # until then, its other threads still answer
    assert leader.attempt("read")[0] == "not_done"
    assert leader.call("read_local").split()[0] == "1"


def test_a_member_that_restarts_alone_has_its_snapshot_but_serves_only_stale_reads(members):
    start(members)
    leader, *others = leader_first(members)
    Session(leader).submit(leader)
    assert int(leader.call("save")) >= 1
    for member in (leader, *others):
        member.kill()
    leader.start(members=listed(members), timeout_ms=2_000)
    assert leader.call("read_stale").split()[0] == "1"
    assert leader.attempt("read_local")[0] == "not_done"


@pytest.mark.parametrize("mib", [40, pytest.param(1024, marks=pytest.mark.long)])
def test_a_new_member_gets_a_large_state_under_load(members, mib, tmp_path):
    """The cluster begins from a backup. So no log has the command that made the state, and only a snapshot can bring it."""
    patient = {"timeout_ms": 120_000, "election_timeout_ms": 3_000}
    with killed_at_end([Member("source", tmp_path)]) as (source,):
        start([source], **patient)
        source.call(f"submit grow {mib}")
        source.call(f"backup {tmp_path / 'backup'}")
        _, _, digest = source.state()
        assert source.peak_memory_mib() < mib + SPARE_MIB
    start(members, restore=tmp_path / "backup", **patient)
    a, b, c = members
    load = Session(b)
    term = a.call("term")
    with repeating(lambda: load.submit(b)):
        new = join(members, "d", **patient)
        wait_for_voters(a, "abcd")
        new.state()
    assert load.commands > 0 and a.call("term") == term
    assert {member.state() for member in members} == {(1 + load.commands, mib, digest)}
    assert max(member.peak_memory_mib() for member in members) < mib + SPARE_MIB
    new.kill()
    assert new.start().state() == c.state()


def test_tls_keeps_out_a_member_with_a_certificate_of_another_authority(members, tmp_path):
    ours, other = Authority(tmp_path / "ours"), Authority(tmp_path / "other")
    a, b, c = members

    def start_with(member, authority):
        authority.issue(member.name, member.name)
        member.start(members=listed(members), timeout_ms=3_000, certificate=authority.path(member.name),
                     key=authority.path(f"{member.name}-key"), authority=ours.path("ca"))

    for member in members:
        start_with(member, ours)
    session = Session(a)
    assert [session.submit(member) for member in members] == ["1", "2", "3"]
    c.close()
    start_with(c, other)
    assert session.submit(b) == "4"
    assert c.attempt("read")[0] == "not_done"
