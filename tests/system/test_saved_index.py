"""A large store starts from its saved index. `./dev upgrade-test` runs the same steps with two programs."""

import os

from processes import BINARY
from saved_index import check_saved_index

FOR_EVERY_PROTOCOL = False


def flip_a_bit(file):
    data = bytearray(file.read_bytes())
    data[len(data) // 2] ^= 1
    file.write_bytes(data)


def test_a_large_store_keeps_its_data_over_restarts_damage_a_compaction_and_a_snapshot(tmp_path):
    check_saved_index(tmp_path / "cluster", old=BINARY, new=BINARY, damages=[flip_a_bit, os.remove])
