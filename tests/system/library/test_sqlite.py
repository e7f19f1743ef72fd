"""A real database on the library: examples/sqlite, on disks of a fixed size."""

import concurrent.futures
import contextlib
import pathlib
import re
import sqlite3
import subprocess
import time

import pytest

from library_members import killed_at_end, repeating
from processes import wait_for, wait_until
from small_disks import small_disks
from sqlite_members import PROGRAM, Sqlite, leader_first, listed

ROW_BYTES = 100_000
#: Each member computes the rows, so the log stays small.
ADD_TWO_MEGABYTES = ("WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 20) "
                     f"INSERT INTO blobs(data) SELECT randomblob({ROW_BYTES}) FROM n")
CHECKSUM = "SELECT count(*), sum(unicode(hex(substr(data, 1, 1))) * id) FROM blobs"


def on_disk(name, tmp_path, directory):
    """A member whose data is in `directory`, and whose backups are in `tmp_path`."""
    directory.mkdir()
    (tmp_path / name).symlink_to(directory)
    return Sqlite(name, tmp_path)


@contextlib.contextmanager
def cluster(members):
    with killed_at_end(members):
        for member in members:
            member.start(members)
        members[0].execute("CREATE TABLE IF NOT EXISTS blobs(id INTEGER PRIMARY KEY, data)")
        members[:] = leader_first(members)
        yield members


@contextlib.contextmanager
def cluster_on(tmp_path, directories):
    with cluster([on_disk(name, tmp_path, directory) for name, directory in zip("abc", directories, strict=False)]) as members:
        yield members


def fill(member, megabytes):
    for _ in range(megabytes // 2):
        member.execute(ADD_TWO_MEGABYTES)
    member.query("SELECT 1")  # a commit


def update(member, megabytes):
    """Rewrites a few rows, with so much log."""
    for number in range(10 * megabytes):
        member.execute(f"UPDATE blobs SET data = '{number:x<{ROW_BYTES}}' WHERE id = {1 + number % 10}")


def join(members, new):
    members[0].request("PUT", f"/members/{new.name}", new.address)
    members.append(new)
    return new.start([members[0], new], "join")


def logged(member, pattern):
    return wait_until(lambda: re.search(pattern, member.log()), f"{member.name} logs {pattern}")


def test_a_database_that_fills_most_of_the_disk_is_sent_and_backed_up_under_writes(tmp_path):
    with small_disks(tmp_path, [200] * 4) as disks, cluster_on(tmp_path, disks) as members:
        leader = members[0]
        fill(leader, 120)
        update(leader, 20)
        counts = []
        with repeating(lambda: counts.append(leader.send("POST", "/execute", "UPDATE blobs SET data = randomblob(100) WHERE id = 11"))):
            new = join(members, on_disk("d", tmp_path, disks[3]))
            backup = pathlib.Path(leader.request("POST", "/backups"))
            wait_until(lambda: "d" in leader.voters(), "d votes")
        assert counts and set(counts) == {(200, "")}
        assert "snapshot installed" in new.log() and new.query(CHECKSUM) == leader.query(CHECKSUM)
        assert backup.stat().st_size > 115e6

    restored = Sqlite("x", tmp_path)
    subprocess.run([PROGRAM, "restore", "x", backup, *listed([restored])], cwd=tmp_path, check=True)
    with cluster([restored]):
        assert restored.query("SELECT count(*) FROM blobs") == "1200"
    with contextlib.closing(sqlite3.connect(tmp_path / "x/group-1/machine-1/main.db")) as file:
        assert file.execute("PRAGMA integrity_check").fetchall() == [("ok",)]


def test_short_commands_that_write_much_fill_no_disk(tmp_path):
    with small_disks(tmp_path, [200] * 3) as disks, cluster_on(tmp_path, disks) as members:
        leader, late, _ = members
        late.kill()
        fill(leader, 120)
        assert late.start(members).query(CHECKSUM) == leader.query(CHECKSUM), "it applies all these commands at once"
        responses = (leader.send("POST", "/execute", ADD_TWO_MEGABYTES) for _ in range(100))
        _, refusal = next(response for response in responses if response[0] != 200)
        assert "disk is full" in refusal and "stopped" not in refusal, refusal
        assert len({member.query(CHECKSUM) for member in members}) == 1


def test_a_backup_to_the_data_disk_leaves_the_reserve_alone(tmp_path):
    with small_disks(tmp_path, [200]) as (disk,), cluster([Sqlite("a", disk, tmp_path)]) as (member,):
        fill(member, 100)
        status, text = member.send("POST", "/backups")
        assert status == 500 and re.search(r"lacks \d+ bytes.*another disk", text), text
        assert [path.name for path in disk.iterdir()] == ["a"]
        update(member, 5)


def test_a_follower_catches_up_from_the_log_if_that_is_smaller_than_the_database(tmp_path):
    with cluster([Sqlite(name, tmp_path) for name in "abc"]) as members:
        leader, late, _ = members
        fill(leader, 100)
        late.kill()
        update(leader, 110)
        leader.query("SELECT 1")
        assert leader.metric("quorate_group_saved_bytes") > 100e6
        assert late.start(members).query(CHECKSUM) == leader.query(CHECKSUM)
        assert "snapshot" not in late.log()


def test_a_follower_without_room_for_a_snapshot_keeps_its_state_and_both_sides_say_why(tmp_path):
    with small_disks(tmp_path, [200] * 3) as disks, cluster_on(tmp_path, disks) as members:
        leader, late, _ = members
        fill(leader, 120)
        late.query("SELECT 1")
        late.kill()
        update(leader, 60)  # no write fails, so the log has yielded
        late.start(members)
        remedy = r" cannot catch up: its disk has no room.* missing_bytes=(\d+) next=.free that space or enlarge the disk"
        missing = int(logged(late, "this member" + remedy)[1])
        assert int(logged(leader, "a member" + remedy)[1]) == missing and 50e6 < missing < 130e6
        assert (tmp_path / late.name / "group-1/machine-1/main.db").stat().st_size > 100e6
        update(leader, 40)
        size = (200 << 20) + missing + (10 << 20)
        subprocess.run(["mount", "-o", f"remount,size={size * 6 // 5}", (tmp_path / late.name).resolve().parent], check=True)
        assert late.query(CHECKSUM) == leader.query(CHECKSUM)
        assert "the library" not in leader.log()


def test_a_commit_writes_only_the_sessions_that_have_changed(tmp_path):
    with cluster([Sqlite("a", tmp_path)]) as (member,):
        def written_bytes():
            return int(re.search(r"wchar: (\d+)", pathlib.Path(f"/proc/{member.process.pid}/io").read_text())[1])

        sessions = [member.request("POST", "/sessions") for _ in range(100)]
        replies = [member.execute("SELECT hex(randomblob(50000))", Session=session, Number=1) for session in sessions]
        member.query("SELECT 1")
        before = written_bytes()
        for number in range(2, 22):
            member.execute("INSERT INTO blobs(data) VALUES(1)", Session=sessions[0], Number=number)
            member.query("SELECT 1")
        assert written_bytes() - before < 2 * 100 * 100_000, "twenty commits, and at most one has the whole table"
        member.kill()
        member.start([member])
        assert [member.execute("SELECT 0", Session=session, Number=1) for session in sessions] == replies
        assert member.execute("INSERT INTO blobs(data) VALUES(1); SELECT 0", Session=sessions[0], Number=21) == ""


def test_writes_and_other_reads_go_on_beside_a_long_query(tmp_path):
    slow = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1e15) SELECT count(*) FROM n, (SELECT count(*) FROM blobs)"
    with concurrent.futures.ThreadPoolExecutor() as pool, cluster([Sqlite(name, tmp_path) for name in "abc"]) as (a, b, _):
        endless = pool.submit(b.send, "POST", "/query", slow)
        threads = pathlib.Path(f"/proc/{b.process.pid}/task")
        wait_until(lambda: any("quorate-read" in path.read_text() for path in threads.glob("*/comm")), "a reader")
        for count in range(1, 40):
            (a if count % 2 else b).execute("INSERT INTO blobs(data) VALUES(1)")
            assert b.query("SELECT count(*) FROM blobs") == str(count)
        assert not endless.done()


def test_a_member_is_promoted_and_demoted_and_all_are_told(tmp_path):
    with cluster([Sqlite(name, tmp_path) for name in "abc"]) as members:
        a, b, _ = members
        d = Sqlite("d", tmp_path)
        b.request("PUT", "/members/d?learner", d.address)
        members.append(d.start([a, d], "join"))
        logged(d, r"the members are a b c d\(learner\)\n")
        wait_until(lambda: b.status("learner") == [["d", d.address, f"http://localhost:{d.port}"]], "the metadata")

        b.request("POST", "/members/d/promote")
        assert b.voters() == ["a", "b", "c", "d"]
        for member in members:
            logged(member, "the members are a b c d\n")
        b.request("POST", f"/members/{a.name}/demote")
        assert a.name not in b.voters()
        a.execute("INSERT INTO blobs(data) VALUES(1)")
        assert a.status("leader") != [[a.name]]

        b.request("PUT", "/members/d?learner", d.address)
        b.request("PUT", f"/members/{a.name}", a.address)
        assert b.voters() == ["a", "b", "c"]
        assert b.send("POST", "/members/x/promote") == (400, "the cluster has no member 'x'")


def test_demoting_cancels_the_promotion_of_a_new_member_and_keeps_the_last_voter(tmp_path):
    with cluster([Sqlite("a", tmp_path)]) as members:
        (a,) = members
        assert a.send("POST", "/members/a/demote") == (400, "'a' is the last voter")
        b = Sqlite("b", tmp_path)
        a.request("PUT", "/members/b", b.address)
        a.request("POST", "/members/b/demote")
        members.append(b.start([a, b], "join"))
        logged(b, r"the members are a b\(learner\)\n")
        b.execute("INSERT INTO blobs(data) VALUES(1)")
        b.kill()
        a.execute("INSERT INTO blobs(data) VALUES(2)")


def test_a_cluster_begins_with_an_existing_database(tmp_path):
    def load(member, directory):
        command = [PROGRAM, "import", member.name, directory, *listed(members)]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    (tmp_path / "old").mkdir()
    members = [Sqlite(name, tmp_path) for name in "abc"]
    assert "has no data to import" in load(members[0], "old").stderr
    assert "No such file" in load(members[0], "missing").stderr
    with contextlib.closing(sqlite3.connect(tmp_path / "old/main.db")) as file:
        file.executescript("CREATE TABLE users(name); INSERT INTO users VALUES('alice')")
    assert [load(member, "old").returncode for member in members] == [0, 0, 0]
    with cluster(members):
        members[1].execute("INSERT INTO users VALUES('bob')")
        assert join(members, Sqlite("d", tmp_path)).query("SELECT * FROM users") == "alice\nbob"


def test_sql_that_would_differ_between_members_is_refused(tmp_path):
    with cluster([Sqlite("a", tmp_path)]) as (member,):
        member.execute("INSERT INTO blobs VALUES(1, 1)")
        for sql in ("COMMIT", "PRAGMA synchronous = OFF", "ATTACH 'x' AS x", "CREATE TEMP TABLE t(i)", "CREATE TABLE temp.t(i)",
                    "DROP TABLE quorate_commit", "SELECT changes()", "VACUUM", "SELEC", "ANALYZE", "SELECT * FROM dbstat",
                    "CREATE TABLE t(a DEFAULT (total_changes())); INSERT INTO t DEFAULT VALUES", "SELECT fts3_tokenizer('simple')",
                    "CREATE TABLE t(i INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO t VALUES(0x7FFFFFFFFFFFFFFF), (NULL)",
                    "CREATE TABLE t(i INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO sqlite_sequence VALUES('t', 1)",
                    "INSERT INTO blobs VALUES(2, 2); INSERT OR ROLLBACK INTO blobs VALUES(1, 1)"):
            assert member.send("POST", "/execute", sql)[0] == 400, sql
        assert member.send("POST", "/query", "DELETE FROM blobs")[0] == 400
        assert member.query("SELECT * FROM blobs -- a comment") == "1|1"
        member.execute("CREATE TABLE t(i INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO t SELECT value FROM json_each('[1]');"
                       "ALTER TABLE t RENAME TO u; DROP TABLE u")


@contextlib.contextmanager
def real_disks(directory, count, size_bytes):
    """Like small_disks(), but with ext4 on the machine's disk."""
    with contextlib.ExitStack() as mounts:
        points = [directory / f"disk{number}" for number in range(count)]
        for point in points:
            image = point.with_suffix(".img")
            point.mkdir()
            mounts.callback(image.unlink)
            subprocess.run(["mkfs.ext4", "-q", "-m0", "-N1000", "-Jsize=16", image, f"{size_bytes >> 10}k"], check=True, capture_output=True)
            subprocess.run(["mount", "-o", "loop", image, point], check=True)
            mounts.callback(subprocess.run, ["umount", "-l", point])
        yield [point / "data" for point in points]


@pytest.mark.long
def test_three_gigabytes_on_disks_of_four(tmp_path):
    """With -s, it prints the latencies of one writer during each step."""
    def under_writes(name, action):
        seconds = []

        def write():
            began = time.monotonic()
            assert leader.send("POST", "/execute", f"UPDATE counts SET n = n + 1 WHERE id = {len(seconds) % 100}") == (200, "")
            seconds.append(time.monotonic() - began)

        began = time.monotonic()
        with repeating(write):
            action()
        seconds.sort()
        print(f"{name}: {time.monotonic() - began:.0f} s, {len(seconds)} writes, p50 {1000 * seconds[len(seconds) // 2]:.1f} ms, "
              f"p99 {1000 * seconds[len(seconds) * 99 // 100]:.1f} ms, slowest {1000 * seconds[-1]:.0f} ms", flush=True)

    with real_disks(tmp_path, 4, 4 << 30) as disks, cluster_on(tmp_path, disks) as members:
        leader = members[0]
        leader.execute("CREATE TABLE counts(id INTEGER PRIMARY KEY, n); WITH n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 99) "
                       "INSERT INTO counts SELECT i, 0 FROM n")
        fill(leader, 2980)
        update(leader, 70)
        leader, late, _ = leader_first(members)
        assert leader.metric("quorate_group_saved_bytes") > 2.98e9
        under_writes("nothing else", lambda: time.sleep(20))

        late.kill()
        update(leader, 100)
        under_writes("a follower catches up", lambda: late.start(members).query("SELECT 1"))
        assert "snapshot" not in late.log()

        new = on_disk("d", tmp_path, disks[3])
        under_writes("a member joins", lambda: join(members, new) and wait_for(lambda: "d" in leader.voters(), 900, "d votes"))
        assert new.query(CHECKSUM) == leader.query(CHECKSUM)
        under_writes("a backup", lambda: leader.request("POST", "/backups"))
        (backup,) = tmp_path.glob("*.backup")
        assert backup.stat().st_size > 2.98e9
        backup.unlink()
