"""F-D6, C-02: bytes of a stopped node's log are changed. It gets its data from the others, or waits and gives the reason.

Real processes, real disks. The log's bytes are those of docs/internals/formats/log.md.
"""

import struct
import time

import pytest

from etcd_client import Client
from processes import Cluster, file_sizes, wait_until
from test_members import grow
from test_snapshot import wait_equal

HEADER_BYTES = 4096
HEAD_BYTES = 16
FRAME_WITH_ENTRIES = 1


def segment(node):
    """The first file of the log."""
    files = [path for path in sorted((node.data_dir / "log").iterdir())
             if path.read_bytes()[HEADER_BYTES:HEADER_BYTES + 4] != b"\0\0\0\0"]
    assert files, "no segment has frames"
    return files[0]


def frames(content):
    """(offset, size, size of the description) of each frame, in order."""
    at = HEADER_BYTES
    while True:
        _, start, size, meta = struct.unpack_from("<IIII", content, at)
        if start == 0:
            return
        yield at, size, meta
        at += size


def damage(node, part):
    """Flips one bit in the middle of the log, in the payload of an entry or in the head of a frame. Returns the old byte."""
    path = segment(node)
    whole = path.read_bytes()
    with_payload = [(at, meta) for at, size, meta in frames(whole)
                    if whole[at + HEAD_BYTES] == FRAME_WITH_ENTRIES and size > HEAD_BYTES + meta + 20]
    at, meta = with_payload[len(with_payload) // 2]
    place = at + HEAD_BYTES + meta + 10 if part == "payload" else at + 5
    content = bytearray(whole)
    content[place] ^= 0x10
    path.write_bytes(content)
    return path, whole


def damage_value(node, key):
    """Flips one bit of the value that was put last under the key, wherever the log has it."""
    for path in reversed(sorted((node.data_dir / "log").iterdir())):
        content = bytearray(path.read_bytes())
        at = content.rfind(key)
        if at >= 0:
            content[at + len(key) + 10] ^= 0x10
            path.write_bytes(content)
            return
    raise AssertionError(f"{node.name} has {key} nowhere in its log")


def damage_last_write(node):
    """Flips one bit of the last frame of a group. Erases the marks after its batch, which would show that it was durable."""
    path = segment(node)
    content = bytearray(path.read_bytes())
    found = list(frames(content))
    last = max(number for number, (at, _, _) in enumerate(found) if content[at + HEAD_BYTES] == FRAME_WITH_ENTRIES)
    content[found[last][0] + HEAD_BYTES + 1] ^= 0x10
    for at, size, _ in found[last + 2:]:
        content[at:at + size] = bytes(size)
    path.write_bytes(content)


def damage_table(node):
    """Changes some bytes of the largest file of the record store."""
    def written():  # a new table is empty at first
        return {path: size for path, size in file_sizes(node.data_dir / "engine", "*.sst").items() if size > 0}

    tables = wait_until(written, "the engine has written tables")
    largest = max(tables, key=tables.get)
    with open(largest, "r+b") as file:
        at = tables[largest] // 3
        file.seek(at)
        content = file.read(64)
        file.seek(at)
        file.write(bytes(byte ^ 0x10 for byte in content))


def put(cluster, name, count=200):
    client = Client(cluster.leader().endpoint)
    for i in range(count):
        client.put(f"{name}/{i:04}".encode(), f"{i} ".encode().ljust(300, b"."))
    client.close()


def wait_for_damage_report(node):
    """On a slow machine the node has flushed its records and discarded the damaged entry. Then it reports that nothing is missing."""
    reports = ("the write-ahead log is damaged", "damage in the log has already been repaired")
    wait_until(lambda: any(report in node.log()[node.log_start:] for report in reports), "the node reports the damage")


def fill_all_logs(cluster):
    """A put is confirmed when a majority has it. This also waits for the other member."""
    put(cluster, "before")
    for node in cluster.nodes:
        wait_until(lambda: b"before/0199" in segment(node).read_bytes(), f"the log of {node.name} has the last put")


@pytest.mark.parametrize("part", ["payload", "head"])
def test_a_damaged_node_repairs_itself_from_the_others(cluster, part):
    fill_all_logs(cluster)
    victim = next(node for node in cluster.nodes if node is not cluster.leader())
    victim.kill()
    damage(victim, part)
    put(cluster, "meanwhile")
    victim.start()
    wait_for_damage_report(victim)
    cluster.wait_healthy()
    wait_until(lambda: victim.metric("quorate_groups_in_repair") == 0, "repaired")
    wait_equal(cluster)
    # From now on the node counts: writes succeed with it and one other node, without the third.
    third = next(node for node in cluster.nodes if node not in (victim, cluster.leader()))
    third.kill()
    put(cluster, "after", count=20)
    # Its loss is repaired durably: another start waits for no other node.
    third.start()
    victim.kill()
    victim.start()
    cluster.wait_healthy()
    assert "waiting for log repair" not in victim.log()[victim.log_start:]
    assert "the write-ahead log is damaged" not in victim.log()[victim.log_start:], "it is told once"
    wait_equal(cluster)


def test_repairs_later_members_and_replicas_without_a_member_list(cluster):
    """An empty replica starts with the members that its node was created with. There are four members now."""
    put(cluster, "before")
    founder = next(node for node in cluster.nodes if node is not cluster.leader())
    joined = grow(cluster)
    put(cluster, "grown")
    for victim in (joined, founder):
        victim.kill()
        damage(victim, "head")
        put(cluster, f"without/{victim.name}")
        victim.start()
        wait_until(lambda: "the write-ahead log is damaged" in victim.log()[victim.log_start:], "the node says so")
        cluster.wait_healthy()
        wait_until(lambda: victim.metric("quorate_groups_in_repair") == 0, "repaired")
        wait_equal(cluster)


def test_a_damaged_record_store_is_replaced_from_the_others(cluster):  # N-08
    put(cluster, "before", count=2000)
    victim = next(node for node in cluster.nodes if node is not cluster.leader())
    victim.stop()  # an orderly stop: the records are in files
    damage_table(victim)
    put(cluster, "meanwhile")
    victim.start()
    wait_until(lambda: "the record store is damaged" in victim.log()[victim.log_start:], "the node says so")
    cluster.wait_healthy()
    wait_equal(cluster)
    assert list(victim.data_dir.glob("engine.damaged-*")), "nothing is thrown away"
    victim.kill()
    victim.start()
    cluster.wait_healthy()
    wait_equal(cluster)


@pytest.mark.parametrize("what", ["log", "records"])
def test_the_scrub_finds_damage_under_a_running_node(tmp_path, what):
    """Nobody reads the damaged data. The scrub finds it: the node stops and gives the reason. At its next start the others
    repair it (F-D6)."""
    with Cluster(tmp_path / "cluster", extra_flags=["--scrub-interval=1s"]) as cluster:
        cluster.start()
        victim, third = [node for node in cluster.nodes if node is not cluster.leader()]
        third.kill()  # so that the logs keep what it lacks
        put(cluster, "before", count=2000)
        if what == "log":
            damage(victim, "payload")
        else:
            damage_table(victim)
        wait_until(lambda: not victim.alive, f"it stops; its log ends:\n{victim.log()[-1500:]}")
        text = victim.log()[victim.log_start:]
        assert "this node cannot continue" in text
        assert ("has a wrong checksum" if what == "log" else "the record store is damaged") in text
        third.start()
        wait_until(third.ready, "a majority")
        put(cluster, "meanwhile")
        victim.start()
        cluster.wait_healthy()
        wait_until(lambda: victim.metric("quorate_groups_in_repair") == 0, "repaired")
        wait_equal(cluster)
        time.sleep(2.5)  # and another reading finds nothing
        assert victim.alive, victim.log()[-1500:]


def test_each_log_may_have_lost_another_payload(cluster):
    """C-15: no log is whole, so no node could lead. But each entry is whole on two of them."""
    fill_all_logs(cluster)
    put(cluster, "later", 1)  # a slow follower may have all damaged values in its last write, which is another case
    for node in cluster.nodes:
        wait_until(lambda node=node: b"later/0000" in segment(node).read_bytes(), f"the log of {node.name} goes on")
    cluster.kill_all()
    for node, key in zip(cluster.nodes, (b"before/0185", b"before/0175", b"before/0180")):
        damage_value(node, key)
    for node in cluster.nodes:
        node.start()
    for node in cluster.nodes:
        wait_for_damage_report(node)
    cluster.wait_healthy()
    wait_equal(cluster)
    for node in cluster.nodes:
        wait_until(lambda node=node: node.metric("quorate_groups_in_repair") == 0, "nothing is to be repaired")
        if "waiting for log repair" in node.log()[node.log_start:]:  # else its records had the value: then nothing is lost
            assert 'quorate_trace_total{trace_point="group.log_repaired"} 1' in node.get("/metrics")[1], node.name
    client = Client(cluster.leader().endpoint)
    values = [kv.value for kv in client.range(b"before/", range_end=b"before0").kvs]
    assert values == [f"{i} ".encode().ljust(300, b".") for i in range(200)]
    client.close()


def test_a_damaged_majority_waits_and_says_so(cluster):
    fill_all_logs(cluster)
    cluster.kill_all()
    kept = {node.name: damage(node, "head") for node in cluster.nodes[:2]}
    for node in cluster.nodes:
        node.start()
    for node in cluster.nodes[:2]:
        wait_until(lambda: "this member is waiting for log repair from its peers" in node.log()[node.log_start:], "its log says so")
        text = node.log()[node.log_start:]
        assert str(kept[node.name][0].name) in text and "offset" in text, "the place is named"
        assert "restore a backup" in text, "and what to do"
        wait_until(lambda: node.get("/health")[0] == 503, "not healthy")
        assert "LOG DAMAGED" in node.get("/health")[1]
        assert node.metric("quorate_groups_in_repair") == 1
    # The third one logs that it waits; no other node can help it.
    wait_until(lambda: "waiting for a majority" in cluster.nodes[2].log()[cluster.nodes[2].log_start:], "it waits")
    assert not any(node.is_leader() for node in cluster.nodes)
    # One of them gets its bytes back. Nothing was deleted meanwhile, so all of them recover.
    lucky = cluster.nodes[0]
    lucky.kill()
    path, whole = kept[lucky.name]
    path.write_bytes(whole)
    lucky.start()
    cluster.wait_healthy()
    wait_equal(cluster)
    client = Client(lucky.endpoint)
    assert client.range(b"before/", range_end=b"before0").count == 200
    client.close()
