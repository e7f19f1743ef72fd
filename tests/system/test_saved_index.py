"""A large store starts from its saved index. `./dev upgrade-test` runs the same steps with two programs."""

from processes import BINARY
from saved_index import check_saved_index

FOR_EVERY_PROTOCOL = False


def test_a_large_store_keeps_its_data_over_restarts_a_compaction_and_a_snapshot(tmp_path):
    check_saved_index(tmp_path / "cluster", old=BINARY, new=BINARY)
