"""An on-disk state machine with copy_to (member/blob.h), on small disks and slow links."""

import contextlib
import re
import shutil
import signal
import subprocess

from library_members import killed_at_end
from network import Relay
from processes import HANG_SECONDS, free_ports, wait_for, wait_until
from small_disks import small_disks
from test_machines import NODE, Member, Session, join, leader_first, listed, wait_for_voters


@contextlib.contextmanager
def cluster(members, **options):
    with killed_at_end(members):
        for member in members:
            member.start(members=listed(members), on_disk=True, groups=1, **options)
        for member in members:
            member.state()
        yield leader_first(members)


@contextlib.contextmanager
def on_small_disks(tmp_path, megabytes):
    with small_disks(tmp_path, [megabytes] * 3) as directories:
        members = [Member(name, tmp_path) for name in "abc"]
        for member, directory in zip(members, directories, strict=True):
            member.options["directory"] = directory
        with cluster(members) as started:
            yield started


@contextlib.contextmanager
def behind_relays(members):
    """Each member is reached through a relay."""
    relays = []
    try:
        for member in members:
            (port,) = free_ports(1)
            member.options["listen"] = f"127.0.0.1:{port}"
            relays.append(Relay([], member.address, ("127.0.0.1", port)))
        yield relays
    finally:
        for relay in relays:
            relay.end()


def logged(member, pattern, seconds=HANG_SECONDS):
    return wait_for(lambda: re.search(pattern, member.log_path.read_text()), seconds, f"{member.name} logs {pattern}")


def write_log(member, megabytes):
    session = Session(member)
    for number in range(1, megabytes + 1):
        member.call(f"large {session.id} {number} 1000000")


def test_a_copy_that_does_not_fit_fails_only_its_transfer_or_backup(tmp_path):
    with on_small_disks(tmp_path, 200) as members, killed_at_end(members):
        leader = members[0]
        leader.call("submit grow 120")
        write_log(leader, 20)
        join(members, "d", on_disk=True, groups=1)
        logged(leader, r"cannot send a snapshot.*the disk lacks \d+ bytes for a copy.*freeze")
        code, text = members[1].attempt(f"backup {tmp_path / 'backup'}")
        assert code == "io" and "the disk lacks" in text
        for count, member in enumerate(members[:3], 22):
            assert member.call("submit add") == str(count)
            assert not list(member.options["directory"].glob("group-1/copy-*"))
        assert not list(tmp_path.glob("backup*"))

        for member in members[:3]:
            subprocess.run(["mount", "-o", "remount,size=500m", member.options["directory"].parent], check=True)
        wait_for_voters(leader, "abcd")
        assert members[3].state() == (24, 120)


def test_a_start_removes_temporary_files_before_it_writes(tmp_path):
    with on_small_disks(tmp_path, 100) as (leader, other, _):
        leader.call("submit grow 5")
        other.state()
        other.call("save")
        other.kill()
        group = other.options["directory"] / "group-1"
        for name in "copy-3", "machine-7":
            (group / name).mkdir()
        (group / "state-7-new").touch()
        for name, size in ("copy-3", 10 << 20), ("machine-7", None):
            subprocess.run(["fallocate", "-l", str(size or shutil.disk_usage(group).free), group / name / "data"], check=True)
        assert shutil.disk_usage(group).free == 0
        assert other.start().state() == (1, 5)
        assert sorted(path.name for path in group.iterdir() if path.is_dir()) == ["machine-1"]


def test_a_snapshot_is_compressed_and_survives_a_dropout(tmp_path):
    members = [Member(name, tmp_path) for name in "abc"]
    with behind_relays(members) as relays, cluster(members) as (leader, late, _):
        late.kill()
        leader.call("submit grow 30")
        write_log(leader, 110)
        leader.call("save")
        for relay in relays:
            relay.order("rate 0.2")
        late.start()
        logged(late, "receiving a snapshot")
        late.process.send_signal(signal.SIGSTOP)
        wait_until(lambda: f'quorate_peer_linked{{member="{late.name}"}} 0' in leader.call("metrics", NODE), "the link is down")
        late.process.send_signal(signal.SIGCONT)
        for relay in relays:
            relay.order("clear")
        sent = logged(late, r"snapshot installed.* bytes=(\d+) wire_bytes=(\d+)")
        assert int(sent[1]) > 30 << 20 > 50 * int(sent[2])
        assert "snapshot not installed" not in late.log_path.read_text()
        assert late.state() == (111, 30)


def test_the_retry_of_a_large_command_waits_for_the_first_attempt(tmp_path):
    members = [Member(name, tmp_path) for name in "ab"]
    with behind_relays(members) as relays, cluster(members, timeout_ms=2000, max_command_bytes=4 << 20) as (leader, follower):
        def sent_bytes():
            return int(re.search(r"quorate_peer_sent_bytes_total\S* (\d+)", follower.call("metrics", NODE))[1])

        session = Session(follower)
        for relay in relays:
            relay.order("rate 5")
        command = f"large {session.id} 1 3000000"
        assert follower.attempt(command)[0] == "unknown"
        assert follower.call(command) == "1"
        assert sent_bytes() < 4_000_000
        assert leader.state() == (1, 0)


def test_one_call_has_its_own_timeout(tmp_path):
    with cluster([Member(name, tmp_path) for name in "abc"], timeout_ms=1000) as (_, follower, _):
        follower.call("burst 1 sleep 2500")
        code, text = follower.attempt("within 50 submit add")
        assert code in ("unknown", "not_done") and "within 50 ms" in text
        assert follower.attempt("within 60000 submit add")[0] == "ok", "it outlasts Options::timeout"


def test_the_backlog_counts_the_entries_in_the_job_queue(tmp_path):
    with cluster([Member(name, tmp_path) for name in "abc"]) as (leader, follower, _):
        def backlog():
            return int(re.search(r"quorate_group_backlog_entries\{\S* (\d+)", follower.call("metrics", NODE))[1])

        assert backlog() == 0
        leader.call("burst 1000 sleep 3")
        wait_until(lambda: backlog() > 0, "a backlog")
        wait_until(lambda: backlog() == 0 and follower.state()[0] == 1000, "its end")


def test_a_state_machine_is_destroyed_on_its_own_thread(tmp_path):
    with cluster([Member("a", tmp_path)]) as (member,):
        member.call("submit add")
        member.close()
        assert re.findall("destroyed .*", member.log_path.read_text()) == ["destroyed on its own thread"]


def test_outdated_files_are_named_with_a_remedy_that_works(tmp_path):
    with cluster([Member(name, tmp_path) for name in "abc"]) as (leader, other, _):
        leader.call("submit add")
        other.state()
        other.call("save")
        other.close()
        files = tmp_path / other.name / "group-1/machine-1"
        (files / "count").unlink()
        assert other.start().process.wait(60) != 0
        logged(other, f"the files in '{files}' are not those of this member's last commit.*deleted or replaced.*move that directory aside")
        files.rename(tmp_path / "aside")
        assert other.start().process.wait(60) != 0
        logged(other, "is missing; open the node again")
        assert other.start().state() == (1, 0)
