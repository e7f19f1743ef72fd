"""A large store starts from its saved index. `./dev upgrade-test` runs the same steps with two programs."""

import os

from processes import BINARY, Cluster, wait_until
from saved_index import SAVED, check_saved_index, fill

FOR_EVERY_PROTOCOL = False


def flip_a_bit(file):
    data = bytearray(file.read_bytes())
    data[len(data) // 2] ^= 1
    file.write_bytes(data)


def test_a_large_store_keeps_its_data_over_restarts_damage_a_compaction_and_a_snapshot(tmp_path):
    check_saved_index(tmp_path / "cluster", old=BINARY, new=BINARY, damages=[flip_a_bit, os.remove])


def test_a_failed_save_is_logged_with_its_reason(tmp_path):
    with Cluster(tmp_path / "cluster", size=1) as cluster:
        node = cluster.start().nodes[0]
        (node.data_dir / "engine" / "keys-1a.index").mkdir()
        fill(node)
        wait_until(lambda: "cannot save the key index" in node.log(), "the warning")
        assert "keys-1a.index" in node.log()
        assert node.metric(SAVED) == 0
