"""`quorate migrate etcd` follows a real etcd, compares, and takes over. `./dev check follow-etcd` has the long tests."""

import hashlib
import re

import pytest

from etcd_move import Move, SteadyLoad
from processes import BINARY, wait_until

FOR_EVERY_PROTOCOL = False


def test_following_through_crashes_and_the_switch(tmp_path):
    with Move(tmp_path, is_secure=True) as move:
        move.add_users()
        cluster_id = move.raise_etcd_term(10).header.cluster_id
        with SteadyLoad(move, rate=100) as load:
            move.follow("--user=root:secret")
            move.start_standby()
            move.wait_until_equal()
            move.etcd_leader().kill()
            move.wait_for_writes()
            move.start_etcd()
            move.standby.leader().kill()
            move.etcdctl("user", "add", "bob:pw")
            move.etcdctl("user", "grant-role", "bob", "app")
            move.standby.start()
            move.follower.kill()
            move.follow()
            load.wait_for_more(500)
            move.wait_until_equal()

            standby = {"endpoints": move.standby_endpoints}
            assert "yes" in move.etcdctl("get", "writable", "--consistency=s", **standby)
            for words in ("put a b", "get a", "lease grant 5", "user add eve:pw", "compact 1"):
                assert "is a standby of etcd" in move.etcdctl(*words.split(), code=None, **standby)
            assert re.search(r"standby of etcd: \d+ entries behind; equal at revision", move.run(BINARY, "status", code=None, **standby))
            assert "standby of etcd" in move.run(BINARY, "doctor", code=None, **standby)
            assert "\nquorate_standby_differs 0" in move.standby.nodes[0].get("/metrics")[1]

            load.renewed = move.client(move.etcd_leader()).lease_grant(30).ID
            move.etcdctl("put", "renewed", "still", f"--lease={load.renewed:x}")
            assert "equal at revision" in move.migrate("status").finish()
            before = move.client(move.etcd_leader()).status()
            move.switch()
            load.wait_for_more(50)
        client = move.client(move.standby.nodes[0])
        wait_until(lambda: not client.range(b"short/", range_end=b"short0").kvs, "leases expire again")
        assert client.range(b"renewed").kvs[0].value == b"still"
        assert client.status().header.cluster_id == cluster_id
        after = client.status()
        assert min(after.raftTerm, after.header.raft_term, client.range(b"any").header.raft_term) > before.raftTerm
        assert min(after.raftIndex, after.raftAppliedIndex) > before.raftIndex
        move.etcdctl("--user=bob:pw", "put", "app/x", "1")
        wait_until(lambda: all(url in move.etcdctl("member", "list") for url in move.endpoints.split(",")), "the client URLs")
        assert "cannot be undone" in move.migrate("abort").finish(1)
        assert "the switch is complete" in move.cutover().finish()


@pytest.mark.parametrize("step", ["seed", "following", "fenced", "all dead"])
def test_giving_up(tmp_path, step):
    with Move(tmp_path, size=1) as move:
        move.follow().wait_for("the seed is complete")
        if step != "seed":
            move.start_standby()
            move.wait_until_equal()
        if step in ("fenced", "all dead"):
            move.begin_switch("--fence=stop").kill()
            assert "corrupt cluster" in move.etcdctl("put", "a", "b", code=1)
        if step == "all dead":
            move.follower.kill()
            move.standby.kill_all()
        for _ in range(2):
            move.migrate("abort").finish()
            move.assert_etcd_is_untouched()
        assert "was aborted" in move.follow().finish(1)


def test_a_disarm_that_the_follower_has_missed_aborts_the_switch(tmp_path):
    with Move(tmp_path, size=1) as move:
        move.follow()
        move.start_standby()
        move.begin_switch("--fence=stop").kill()
        assert "the switch from etcd has begun" in move.run(BINARY, "status", endpoints=move.standby_endpoints, code=1)
        move.follower.kill()
        move.etcdctl("alarm", "disarm")
        move.follow(f"--disk-reserve-bytes={1 << 60}").wait_for("following etcd")  # it ignores etcd's messages
        assert "Stop all" not in move.cutover("--fence=stop").wait_for("(?s).*retrying").group()


def test_another_etcd_is_not_compared(tmp_path):
    with Move(tmp_path / "one", size=1) as move, Move(tmp_path / "other", size=1) as other:
        move.etcdctl("put", "only", "here")
        move.follow()
        move.start_standby()
        move.follower.kill()
        move.follow(f"--from={other.endpoints}").wait_for("does not belong to the etcd cluster")
        move.follower.kill()
        move.follow()
        move.wait_until_equal()


def test_a_disarm_aborts_the_switch_and_an_interrupted_switch_continues(tmp_path):
    with Move(tmp_path, size=1) as move:
        move.follow()
        move.start_standby()
        command = move.begin_switch("--fence=stop")
        move.etcdctl("alarm", "disarm")
        assert "alarms have changed" in command.finish(1)
        move.etcdctl("put", "after", "disarm")

        command = move.begin_switch()
        move.follower.kill()
        assert "the follower has exited" in command.finish(1)
        move.etcd.kill_all()
        move.follow().wait_for("following etcd")
        move.cutover().finish()
        move.wait_for_writes()
        assert "disarm" in move.etcdctl("get", "after")


def test_a_difference_names_its_key_and_forbids_the_switch(tmp_path):
    with Move(tmp_path, size=1) as move:
        for key in ("a", "m", "z"):
            move.etcdctl("put", key, f"the value of {key}")
        move.follow().wait_for("the seed is complete")
        seed = move.follower_dir / "seed" / "db"
        database = seed.read_bytes()[:-32].replace(b"the value of m", b"the VALUE of m")
        seed.write_bytes(database + hashlib.sha256(database).digest())
        move.start_standby()
        move.follower.wait_for('DIFFERENT: the key "m" has another value')
        assert 'the key "m"' in move.run(BINARY, "status", endpoints=move.standby_endpoints, code=1)
        assert 'the key "m"' in move.cutover().finish(1)
        move.wait_for_writes()


def test_a_promoted_follower_removes_itself(tmp_path):
    with Move(tmp_path, size=1) as move:  # etcd's quorum then includes the follower
        learner = move.follow().wait_for(r"as the learner (\w+)").group(1)
        wait_until(lambda: "promoted" in move.etcdctl("member", "promote", learner, code=None), "the promotion")
        assert "somebody has promoted the follower" in move.follower.finish(1)
        move.assert_etcd_is_untouched()


def test_checks_before_joining(tmp_path):
    with Move(tmp_path, size=1, is_secure=True) as move:
        move.add_users()
        assert "`kubeadm join`" in move.migrate("check", "--accept=auth-bypass,stricter-rights").finish()
        assert "needs the root role" in move.follow("--user=ann:pw").finish(1)
        assert "the follower's disk has" in move.follow(f"--disk-reserve-bytes={1 << 60}").finish(1)
        assert "must begin with https" in move.follow("--peer-url=" + move.peer_url.replace("https", "http")).finish(1)
        is_old = move.etcd_version() < (3, 5, 28)
        findings = move.migrate("check").finish(int(move.etcd_version() < (3, 6)))
        assert not is_old or ("--accept auth-bypass" in findings and "--accept stricter-rights" in findings)
        stranger = type(move.authority)(tmp_path / "stranger")
        assert "does not respond at" in move.follow(f"--peer-trusted-ca-file={stranger.path('ca')}").finish(1)
        move.etcdctl("member", "add", "other", "--learner", "--peer-urls=https://127.0.0.1:1")
        assert "no place for another learner" in move.follow().finish(1)
        move.assert_etcd_is_untouched()
