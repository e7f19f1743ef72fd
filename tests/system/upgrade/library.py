"""Members of the library are upgraded one at a time, and go back, while commands run. Each mix transfers leadership and moves a group.

QUORATE_OLD_MEMBER is tests/system/library/member, built with the last release. `./dev verify upgrade/library` builds it, and runs this.
"""

import os

import pytest

from library_members import killed_at_end, repeating
from processes import wait_for
from test_machines import NODE, Member, Session, start

OLD_RELEASE = "0.8"
UNSUPPORTED_RELEASE = "0.7"  # only the old program can be held at it


def restart(member, program, **options):
    member.close()
    member.program = program
    member.start(**options).state(1)


def use_all_calls(members):
    """Each member takes the leadership of group 1, and moves group 2 to its neighbour and back to all."""
    for member, neighbour in zip(members, [*members[1:], members[0]], strict=True):
        member.call(f"transfer {member.name}")
        member.call(f"place_group 2 {neighbour.name}", NODE)
        wait_for(lambda member=member: "needs no recovery" in member.attempt("plan_recovery 2", NODE)[1], 60, "the survey finds the group")
        member.call("place_group 2 a b c", NODE)


@pytest.mark.parametrize("protocol", ["raft", "multi_paxos"])
def test_a_rolling_upgrade_and_the_way_back_lose_no_command(tmp_path, protocol):
    new, old = Member.program, os.environ["QUORATE_OLD_MEMBER"]
    with killed_at_end([Member(name, tmp_path) for name in "abc"]) as members:
        for member in members:
            member.program = old
        start(members, protocol=protocol, election_timeout_ms=400)
        steady, moved = Session(members[0]), Session(members[0], group=2)
        for program, hold in (new, OLD_RELEASE), (old, ""), (new, ""):
            for number, member in enumerate(members):
                with repeating(lambda other=members[number - 1]: steady.submit(other)):
                    restart(member, program, max_cluster_version=hold)
                    use_all_calls(members)
                assert moved.submit(member) == str(moved.commands)
        assert {(member.state(1)[0], member.state(2)[0]) for member in members} == {(steady.commands, moved.commands)}


def test_a_hold_at_an_unsupported_release_must_be_released_first(tmp_path):
    new, old = Member.program, os.environ["QUORATE_OLD_MEMBER"]
    with killed_at_end([Member(name, tmp_path) for name in "abc"]) as members:
        for member in members:
            member.program = old
        start(members, max_cluster_version=UNSUPPORTED_RELEASE)
        early, session = members[0], Session(members[1])
        session.submit(members[1])
        early.close()
        early.program = new
        early.start(max_cluster_version="")
        wait_for(lambda: "release that hold first" in early.log_path.read_text(), 120, "the refusal")
        early.kill()
        early.program = old
        early.start().state(1)
        for program in old, new:
            for member in members:
                restart(member, program, max_cluster_version="")
        assert {member.state(1)[0] for member in members} == {session.commands}
