"""Lost disks, new addresses and the placement of groups, with processes of member/member.cc."""

import os
import shutil

import pytest

from bad_sectors import BLOCK_BYTES, mounted_disk
from certificates import Authority
from library_members import BUILT, killed_at_end, repeating
from processes import free_ports, wait_until
from small_disks import fill, small_disks
from test_machines import NODE, Member, Session, force_save, join, leader_first, listed, members, start, wait_for_voters  # noqa: F401

QUICK = {"election_timeout_ms": 400}


def files_of(member):
    return member.directory / member.name


def wipe(member):
    member.kill()
    shutil.rmtree(files_of(member))


def recover(member):
    options = {**member.options, "recover": True}
    member.run(BUILT / "member/member", f"name={member.name}", *(f"{name}={value}" for name, value in options.items()))
    return member.process.communicate(timeout=120)[0].decode().strip()


def failure_of(member):
    """Waits until the node has stopped, or has failed to open. Returns the reason."""
    def attempt():
        try:
            code, text = member.attempt("voters", NODE)
        except OSError:
            return member.log_path.read_text().splitlines()[-1]
        return code == "stopped" and text
    return wait_until(attempt, f"{member.name} stops")


def wait_until_ready(*members):
    for member in members:
        wait_until(lambda member=member: member.call("ready", NODE) == "yes", f"{member.name} is ready")


def move(*members):
    for member, port in zip(members, free_ports(len(members))):
        member.kill()
        member.address = f"127.0.0.1:{port}"


@pytest.mark.parametrize("protocol", ["raft", "multi_paxos", "zab"])
def test_one_survivor_goes_on_and_the_former_members_stop(members, protocol):
    start(members, protocol=protocol, **QUICK)
    a, b, c = members
    session = Session(a)
    force_save(session, a)
    b.kill()  # so that the command commits only when it is on c's disk
    session.submit(a)
    expected = c.state()
    c.kill()
    assert "is running" in recover(c)
    a.kill()
    assert [recover(c), recover(c)] == ["ok", "ok"]
    assert c.start().state() == expected
    assert c.call(f"once {session.id} {session.commands} add") == str(session.commands), "the sessions are kept too"
    for old in (a, b):
        assert "removed" in failure_of(old.start())
    c.kill()
    for old in (a, b):
        old.kill()
        assert "stopped permanently" in failure_of(old.start())
    members[:] = [c.start()]
    new = join(members, "d", protocol=protocol, **QUICK)
    wait_for_voters(c, "cd")
    assert new.state() == expected


def test_a_recovery_needs_all_stored_members_down_and_stops_those_that_the_survivor_never_knew(members):
    start(members, **QUICK)
    a, b, c = members
    e = join(members, "e", **QUICK)
    wait_for_voters(a, "abce")
    c.kill()
    c.options["members"] = listed([c])
    assert "is running" in recover(c)
    d = join(members, "d", **QUICK)
    wait_for_voters(a, "abcde")
    for member in (a, b, d, e):
        member.kill()
    assert recover(c) == "ok"
    c.start()
    assert "removed" in failure_of(d.start())


@pytest.mark.parametrize("has_hosted", [False, True])
def test_a_recovery_deletes_a_group_whose_state_has_not_reached_the_survivor(members, has_hosted):
    start(members, timeout_ms=1_500, **QUICK)
    a, b, c = members
    number = 2 if has_hosted else 3
    c.call(f"place_group {number} a", NODE)
    Session(c).submit(c)
    wait_until(lambda: has_hosted == ("files of a group were deleted" in c.log_path.read_text()), "c has left the group")
    a.kill()
    wait_until(lambda: "still moving" in c.attempt(f"place_group {number} c", NODE)[1], "the move begins")
    b.kill(), c.kill()
    assert recover(c) == "ok"
    assert c.start().state()[0] == 1
    assert f'a group is not available why="group {number} was deleted"' in c.log_path.read_text()


def test_two_members_without_their_directories_found_no_second_cluster(members):
    start(members, **QUICK)
    a, b, c = members
    wipe(b)  # first, so that the command commits only when it is on c's disk
    Session(c).submit(c)
    c.kill()
    wipe(a)
    a.start(timeout_ms=2_000), b.start()
    code, text = a.attempt("submit add")
    assert code == "not_done" and "Options::bootstrap_with_majority" in text
    c.start()
    assert all("lost its data" in failure_of(member) for member in (a, b))
    for member in members:
        member.kill()
    assert "stopped permanently" in failure_of(a.start())
    assert recover(c) == "ok" and c.start().state()[0] == 1


def test_a_majority_founds_a_cluster_if_it_is_told_to(members):
    for member in members[:2]:
        member.start(members=listed(members), bootstrap_with_majority=True, **QUICK)
    assert Session(members[0]).submit(members[1]) == "1"


def test_members_move_one_at_a_time_all_at_once_and_to_each_others_addresses(members):
    start(members, **QUICK)
    a, b, c = members
    session = Session(a)
    for member in (c, b):  # the others keep their old lists
        move(member)
        wait_until_ready(member.start(members=listed(members)))
    a.kill()
    session.submit(b), session.submit(c)
    move(a, b, c)
    start(members)
    wait_until_ready(a, b, c)
    a.kill(), b.kill()
    a.address, b.address = b.address, a.address
    wait_until_ready(a.start(members=listed(members)), b.start(members=listed(members)))
    c.kill()
    assert session.submit(a) == "3"


def test_with_tls_a_member_moves_to_a_host_that_was_announced(members, tmp_path):
    authority = Authority(tmp_path / "tls")
    a, b, c = members

    def start_at_its_host(member):
        authority.issue(member.name, member.name, f"IP:{member.address.split(':')[0]}")
        return member.start(members=listed(members), certificate=authority.path(member.name),
                            key=authority.path(f"{member.name}-key"), authority=authority.path("ca"), **QUICK)

    wait_until_ready(*[start_at_its_host(member) for member in members])
    c.state()
    c.kill()
    c.address = c.address.replace("127.0.0.1", "127.0.0.3")
    assert a.attempt(f"update_member c {b.address}", NODE)[0] == "refused"
    a.call(f"update_member {listed([c])}", NODE)
    wait_until_ready(start_at_its_host(c))
    a.kill()
    assert Session(b).submit(c) == "1"


def test_a_member_whose_state_machine_has_stopped_is_not_ready_and_stays_bounded(members):
    start(members, **QUICK)
    a, b, c = members
    a.close()
    wait_until_ready(a.start(broken=True))
    Session(b).submit(b, "throw")
    wait_until(lambda: a.call("ready", NODE) == "no", "the member is not ready")
    wait_until(lambda: b.call("leader") in ("b", "c"), "the stopped member gives up leadership")
    b.call(f"pipeline {Session(b).id} 240 add " + "x" * 500_000)
    assert sum(path.stat().st_size for path in files_of(a).rglob("*") if path.is_file()) < 80 << 20
    Session(a, group=2).submit(a)
    a.close()
    assert a.start(broken=False).state() == c.state()


@pytest.mark.skipif(os.geteuid() != 0, reason="mounting a small file system needs root")
def test_a_member_with_a_full_disk_is_not_ready_and_shows_no_frozen_state(members, tmp_path):
    with small_disks(tmp_path, [300]) as (disk,):
        members[0] = Member("a", disk)
        full, other, _ = members
        start(members, timeout_ms=2000, save_after_bytes=64 << 20, **QUICK)
        wait_until_ready(full)
        other.call("transfer b")
        earlier_log = full.log_path.read_text()
        filler = fill(disk, 8)
        session = Session(other)
        for _ in range(200):
            session.submit(other, "add " + "x" * 50_000)
        # Readiness is about all groups, and another one may lag first: the full disk has given it a new leader.
        wait_until(lambda: 'other members service="group 1"' in full.log_path.read_text().removeprefix(earlier_log), "group 1 is behind")
        assert full.call("ready", NODE) == "no"
        code, text = full.attempt("read_local")
        assert code == "not_done" and "its disk is full" in text
        assert full.call("read_stale") != other.call("read")
        filler.unlink()
        wait_until_ready(full)
        assert full.call("read_local") == other.call("read")


def test_a_group_moves_under_load_returns_and_is_deleted(members):
    start(members, **QUICK)
    a, b, c = members
    d, e = join(members, "d", **QUICK), join(members, "e", **QUICK)
    wait_for_voters(a, "abcde")
    load = Session(c)
    force_save(load, c)
    with repeating(lambda: load.submit(c)):
        for hosts in ("a b c", "c d e", "a +c"):
            b.call(f"place_group 1 {hosts}", NODE)
    for former in (b, d, e):
        wait_until(lambda former=former: not (files_of(former) / "group-1").exists(), f"{former.name} deletes its files")
        assert former.attempt("read") == ("stopped", "group 1 is not placed on this member, but on a")
    assert a.state() == c.state() == (load.commands, 0, 0)
    assert c.attempt("transfer c")[0] == "refused", "a learner does not lead"
    wait_until(lambda: b.attempt("can_stop a", NODE) == ("not_done", "group 1 would have no quorum without a"), "a must not stop")
    assert b.attempt("place_group 1 a nobody", NODE)[0] == "refused"

    b.call("place_group 1 a d e", NODE)
    a.kill()
    b.call("remove_member a", NODE)
    assert load.submit(d) == str(load.commands)
    assert e.state()[0] == int(e.call("save")) == load.commands
    e.kill()
    b.call("delete_group 1", NODE)
    wait_until(lambda: d.attempt("submit add") == ("stopped", "group 1 was deleted"), "the calls fail")
    e.start()
    for host in (d, e):
        wait_until(lambda host=host: not (files_of(host) / "group-1").exists(), f"{host.name} deletes its files")
    b.call("place_group 1 b d", NODE)
    assert Session(b).submit(b) == b.call("timeline") == "1", "the number is used again, for an empty group"
    assert Session(b, group=2).submit(d) == "1"


def test_a_learner_serves_and_never_votes(members):
    start(members, **QUICK)
    learner = Member("d", members[0].directory)
    members[0].call(f"add_learner {listed([learner])}", NODE)
    members.append(learner)
    wait_until_ready(learner.start(join=True, members=listed(members), **QUICK))
    assert Session(learner).submit(learner) == "1"
    assert learner.call("voters", NODE) == "a b c"


def test_the_commands_of_a_session_keep_their_order_when_the_leader_is_killed(members):
    start(members, timeout_ms=60_000, **QUICK)
    leader, caller, other = leader_first(members)
    count = 10_000
    caller.process.stdin.write(f"1 pipeline {Session(caller).id} {count} add\n".encode())
    wait_until(lambda: other.state()[0] > 0, "the commands begin")
    leader.kill()
    assert caller.process.stdout.readline().decode().split() == ["ok", *map(str, range(1, count + 1))]


@pytest.mark.parametrize("is_prover_up", [True, False])
def test_two_disks_are_rolled_back(members, is_prover_up):
    start(members, **QUICK)
    a, b, c = members
    session = Session(c)
    for member in (a, b):
        member.kill()
        shutil.copytree(files_of(member), f"{files_of(member)}-copy")
    wait_until_ready(a.start(), b.start())
    b.kill()  # so that each command is on c's disk
    c.state()
    for _ in range(20):
        session.submit(c)
    expected = c.state()
    if not is_prover_up:
        c.kill()
    for member in (a, b):
        wipe(member)
        shutil.move(f"{files_of(member)}-copy", files_of(member))
    wait_until_ready(a.start(), b.start())
    if is_prover_up:
        assert a.state() == b.state() == c.state() == expected
        return
    assert "is quarantined: its history forked" in failure_of(c.start())
    assert a.state() == b.state() != expected
    for member in members:
        member.kill()
    recover(c)
    assert c.start(members=listed([c])).state() == expected


def test_a_member_repairs_unreadable_blocks_and_old_records(tmp_path):
    with mounted_disk(tmp_path / "disk") as disk, \
            killed_at_end([Member("a", disk.root), Member("b", tmp_path), Member("c", tmp_path)]) as members:
        start(members, **QUICK)
        a, b, _ = members
        session = Session(b)
        old_records = {path: path.read_bytes() for path in files_of(a).glob("records.*")}

        def put_old_records_back():
            for path, content in old_records.items():
                path.write_bytes(content)

        def break_log():
            disk.break_block(min((files_of(a) / "log").iterdir()), 2 * BLOCK_BYTES)

        for damage in (break_log, put_old_records_back):
            for _ in range(3):
                force_save(session, b)
            assert a.state() == b.state()
            a.kill()
            damage()
            a.start()
            wait_until_ready(a)
            assert a.state() == b.state() == (session.commands, 0, 0)
