"""The real etcd refuses a directory whose data Quorate has, and the way back that Quorate names keeps all writes."""

import itertools
import os
import re
import shutil
import signal

import pytest

from processes import BINARY, Cluster, Node, wait_until
from real_etcd import etcd_command
from test_restore_runbook import FAST_ETCD, QUICK, TOOL, etcdctl, files, kill_library, put, refusal, run, run_advice, value

FOR_EVERY_PROTOCOL = False
NOTICE = "README-Quorate-has-the-data-do-not-delete-proxy.txt"


class Member(Node):
    """Runs either program with the same flags, like a manifest in which only the image changes."""

    is_etcd = False

    def arguments(self):
        words = super().arguments()
        if self.is_etcd:
            return [*etcd_command(self, words), *FAST_ETCD]
        return [*words, *QUICK]

    def serves(self):
        """Starts the member. False if it exits instead of becoming healthy."""
        self.start()
        wait_until(lambda: self.healthy() or not self.alive, "it serves or exits")
        return self.alive

    def serves_as_etcd(self):
        self.is_etcd = True
        try:
            return self.serves()
        finally:
            self.is_etcd = False


@pytest.fixture
def member(tmp_path):
    with Cluster(tmp_path / "cluster", size=1, node_type=Member, consensus="") as cluster:
        yield cluster.nodes[0]


def assert_etcd_refuses(member):
    before = files(member.data_dir)
    assert not member.serves_as_etcd()
    said = member.log()[member.log_start:]
    assert member.process.returncode > 0 and NOTICE in said, said
    assert files(member.data_dir) == before


def write_with_etcd(member):
    assert member.serves_as_etcd(), member.log()
    put(member, b"etcd")
    member.kill()


def write_with_quorate(member):
    assert member.serves(), member.log()
    put(member, b"quorate")
    member.kill()


def go_back(member):
    """Runs the commands of the notice, without a shell, and starts etcd."""
    text = (member.data_dir / NOTICE).read_text().replace("\\\n", "")
    values = {"DIR": str(member.data_dir), "NAME": member.name, "PEER_URL": member.peer_url}
    for program, words in re.findall(r"^  (\w+) (.*)", text, re.MULTILINE):
        run({"quorate": BINARY, "etcdutl": TOOL}[program], *re.sub("|".join(values), lambda name: values[name[0]], words).split())
    member.data_dir /= "back"
    member.extra_flags = []
    assert member.serves_as_etcd(), member.log()


@pytest.mark.parametrize("wal", [None, "wal", "cluster/n1/member/wal"])
def test_a_trial_is_undone_with_its_writes_and_can_be_repeated(member, tmp_path, wal):
    member.extra_flags = [f"--wal-dir={tmp_path / wal}"] if wal else []
    write_with_etcd(member)
    write_with_quorate(member)
    assert re.search("took over etcd's data directory.*quorate snapshot save", member.log())
    assert_etcd_refuses(member)
    member.extra_flags.append("--force-new-cluster")
    assert_etcd_refuses(member)

    go_back(member)
    assert value(member) == b"quorate"
    assert etcdctl(member.endpoint, "get", "a", "--rev=2") == b"a\netcd\n"
    put(member, b"etcd again")
    member.kill()
    assert member.serves() and value(member) == b"etcd again"


def test_the_way_back_works_if_quorate_has_never_served(member):
    write_with_etcd(member)
    member.extra_flags = ["--listen-peer-urls=http://192.0.2.1:2380"]  # not an address of this machine
    assert not member.serves()
    member.extra_flags = []
    assert_etcd_refuses(member)
    go_back(member)
    assert value(member) == b"etcd"


@pytest.mark.parametrize("has_wal_dir", [False, True])
def test_after_a_crash_at_any_step_etcd_has_all_data_or_refuses(member, tmp_path, has_wal_dir):
    library, disk, original = kill_library(tmp_path), tmp_path / "disk", tmp_path / "original"
    member.data_dir = disk / "data"
    member.extra_flags = [f"--wal-dir={disk / 'wal'}"] if has_wal_dir else []
    write_with_etcd(member)
    for file in [*disk.rglob("*.wal"), *disk.rglob("*.tmp")]:
        os.truncate(file, 65536)  # the rest has only zeros
    shutil.copytree(disk, original)
    outcomes = []
    for step in itertools.count(1):
        member.environment = {"LD_PRELOAD": str(library), "KILL_AFTER_RENAME": str(step)}
        if member.serves():
            break
        assert member.process.returncode == -signal.SIGKILL, member.log()
        member.environment = {}
        latest = b"etcd"
        outcomes.append(member.serves_as_etcd())
        if member.alive:
            assert value(member) == latest, step
            latest = b"after the crash"
            put(member, latest)
            member.kill()
        assert member.serves() and value(member) == latest, step
        member.kill()
        assert_etcd_refuses(member)
        shutil.rmtree(disk)
        shutil.copytree(original, disk)
    assert outcomes.count(True) > 1 and outcomes.count(False) > 5


def test_etcd_refuses_what_quorate_has_created_imported_or_restored(member, tmp_path):
    write_with_etcd(member)
    run(BINARY, "import", "etcd", member.data_dir, f"--data-dir={tmp_path / 'copy'}")
    assert member.serves_as_etcd(), "an import may be a rehearsal"
    member.kill()
    member.data_dir = tmp_path / "created"
    write_with_quorate(member)
    run(BINARY, "snapshot", "save", tmp_path / "file", f"--data-dir={member.data_dir}")
    run(BINARY, "snapshot", "restore", tmp_path / "file", f"--data-dir={tmp_path / 'restored'}")
    for name in ("copy", "created", "restored"):
        member.data_dir = tmp_path / name
        assert_etcd_refuses(member)


def test_a_start_adds_the_fence_that_an_earlier_release_did_not_make(member):
    write_with_etcd(member)
    write_with_quorate(member)
    for name in ("proxy", NOTICE):
        (member.data_dir / name).unlink()
    write_with_quorate(member)
    assert_etcd_refuses(member)


def test_etcd_with_a_new_data_directory_does_not_erase_the_wal(member, tmp_path):
    member.extra_flags = [f"--wal-dir={tmp_path / 'wal'}"]
    write_with_quorate(member)
    own, member.data_dir = member.data_dir, tmp_path / "new"
    assert not member.serves_as_etcd()
    member.data_dir = own
    assert member.serves() and value(member) == b"quorate"


@pytest.mark.parametrize("how", ["import", "force"])
def test_one_of_several_members_is_fenced_only_once_quorate_serves_its_data(member, how):
    assert member.serves_as_etcd()
    etcdctl(member.endpoint, "member", "add", "e2", "--learner", "--peer-urls=http://127.0.0.1:1")
    member.kill()
    said = refusal(member)
    write_with_etcd(member)
    of_etcd = member.data_dir
    if how == "import":
        run_advice("with other members.*`(quorate import etcd [^`]*)`", said)
        member.data_dir = of_etcd / "imported"
    else:
        member.extra_flags = ["--force-new-cluster"]
    assert member.serves() and value(member) == b"etcd"
    member.kill()
    member.data_dir = of_etcd
    assert_etcd_refuses(member)


def test_an_import_in_place_needs_no_writable_parent_and_is_not_repeated(member):
    write_with_etcd(member)
    of_etcd = member.data_dir
    member.data_dir = of_etcd / "imported"
    run(BINARY, "import", "etcd", of_etcd, f"--data-dir={member.data_dir}", f"--name={member.name}",
        f"--initial-cluster={member.name}={member.peer_url}")
    (of_etcd / "proxy.new").mkdir()  # unlike permissions, this also stops root from writing the fence
    write_with_quorate(member)
    assert "etcd could still start in the parent directory" in member.log()
    member.data_dir = of_etcd
    assert "was already imported" in refusal(member)
