"""The library as a guest in somebody's process: closing, exceptions, leadership, child processes and threads."""

import os
import pathlib
import signal

import pytest

from certificates import Authority
from library_members import BUILT, Program, killed_at_end
from processes import free_ports, wait_until
from test_machines import NODE, Member, Session, listed


class Guest(Program):
    """A process of member/guest.cc."""

    def __init__(self, directory):
        super().__init__("a", directory)
        self.address = f"127.0.0.1:{free_ports(1)[0]}"

    def start(self, *switches):
        return self.run(BUILT / "member/guest", self.address, *switches)

    def call(self, line):
        code, _, value = self.ask(line).partition(" ")
        assert code == "ok", f"{line}: {value}"
        return value

    def wait_for_answer(self, line, answer="ok"):
        wait_until(lambda: self.ask(line) == answer, f"'{line}' answers '{answer}'")

    def wait_for_log(self, text):
        wait_until(lambda: text in self.log_path.read_text(), f"the log has '{text}'")


@pytest.fixture
def guest(tmp_path):
    with killed_at_end([Guest(tmp_path)]) as (made,):
        yield made


@pytest.mark.parametrize("switch", ["", "on_loop"])
def test_close_succeeds_although_a_callback_keeps_retrying(guest, switch):
    guest.start(switch).call("submit 1 add")
    guest.call("retry 1")
    guest.call("close")
    guest.call("open_again")
    guest.close()


@pytest.mark.parametrize("switch", ["", "on_loop"])
def test_close_fails_and_the_directory_stays_locked_while_a_state_machine_hangs(guest, switch):
    guest.start("impatient", switch).call("begin 1 hang")
    guest.wait_for_answer("hanging", "ok 1")
    assert "Options::close_timeout" in guest.ask("close")
    guest.call("destroy")
    assert "in use" in guest.ask("open_again")
    guest.call("release")
    guest.wait_for_answer("open_again")


def test_exceptions_of_callbacks_are_logged_and_ignored(guest):
    guest.start("throwing").call("begin_and_throw 1 add")
    guest.wait_for_log("a callback threw: then")
    guest.wait_for_log("a callback threw: on_leader")
    guest.call("submit 1 add")
    guest.close()
    guest.start("throwing", "full")
    assert "the disk is full" in guest.ask("submit 1 add")
    guest.wait_for_log("a callback threw: frees_space")


def test_a_leader_is_announced_after_its_earlier_commands_and_again_when_it_stops(guest):
    guest.start().call("release")
    for command in ["hang"] + ["add"] * 9:
        guest.call(f"submit 1 {command}")
    guest.kill()
    guest.start().wait_for_answer("is_leader 1")
    guest.wait_for_answer("hanging", "ok 1")
    assert guest.call("leaders") == ""
    guest.call("release")
    guest.wait_for_answer("leaders", "ok 'a'@10")
    guest.call("close")
    assert guest.call("leaders") == "'a'@10 ''@10"


def test_a_member_restarts_while_a_forked_helper_survives(guest):
    guest.start().call("submit 1 add")
    helper = int(guest.call("fork"))
    assert helper > 0
    try:
        kept = [os.readlink(path) for path in pathlib.Path(f"/proc/{helper}/fd").iterdir() if int(path.name) > 2]
        assert [name for name in kept if not name.startswith("pipe:")] == []
        guest.call("submit 1 add")
        assert "in use" in guest.ask("open_again")
        guest.kill()
        guest.start().call("submit 1 add")
    finally:
        os.kill(helper, signal.SIGKILL)


def test_a_thousand_groups_need_at_most_sixteen_threads(guest):
    guest.start().call("submit_to_all 1000")
    assert len(os.listdir(f"/proc/{guest.process.pid}/task")) <= 16
    guest.close()


def test_a_slow_state_machine_delays_others_only_when_the_pool_is_full(guest):
    guest.start("two_threads").call("submit_to_all 3")
    guest.call("begin 1 hang")
    guest.wait_for_answer("hanging", "ok 1")
    guest.call("submit 2 add")
    guest.call("begin 2 hang")
    guest.wait_for_answer("hanging", "ok 2")
    guest.call("begin 3 hang")
    guest.call("submit_with_thread 4 add")
    assert guest.call("hanging") == "2"
    guest.call("release")
    guest.wait_for_answer("hanging", "ok 3")
    guest.close()


def test_tls_keeps_out_a_member_with_a_certificate_for_another_host(tmp_path):
    authority = Authority(tmp_path / "authority")
    authority.issue("right", "right")
    authority.issue("wrong", "wrong", hosts="IP:192.0.2.1,DNS:other.example")
    with killed_at_end([Member(name, tmp_path) for name in "abc"]) as members:
        for member, name in zip(members, ["right", "right", "wrong"]):
            member.start(members=listed(members), timeout_ms=1_000, bootstrap_with_majority=True, certificate=authority.path(name),
                         key=authority.path(f"{name}-key"), authority=authority.path("ca"))
        a, b, c = members
        assert Session(a).submit(b) == "1"
        wait_until(lambda: f"is not valid for the member at {c.address}" in c.log_path.read_text(), "c is refused")
        assert c.attempt("read")[0] == "not_done"
        assert c.attempt("remove_member b", NODE)[0] != "ok"
        assert a.call("voters", NODE).split() == ["a", "b", "c"]
