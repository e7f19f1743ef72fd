"""The directories that examples/counter wrote with each format version of the library open.

formats/clusters/library-VERSION.tar.xz.base64 has its three members. To write them, build the example with that version's commit, and run:

    PYTHONPATH=tests/harness python3 tests/system/library/test_stored_counters.py VERSION COUNTER
"""

import pathlib
import sys
import tempfile

import pytest

from archives import ARCHIVES, pack, unpack
from library_members import BUILT, Program, killed_at_end, read_counter

VERSIONS = [3, 4, 5, 6, 7]


def start(program, folder, names):
    return [Program(name, folder, folder.parent).run(program, name) for name in names]


@pytest.mark.parametrize("version", VERSIONS)
def test_the_directories_of_each_version_open(tmp_path, version):
    folder = unpack(ARCHIVES / f"library-{version}.tar.xz.base64", tmp_path / "members")
    with killed_at_end(start(BUILT / "counter/counter", folder, "abc")) as counters:
        assert [read_counter(counter) for counter in counters] == [12, 12, 12]
        assert [counter.ask("1") for counter in counters] == ["13", "14", "15"]


def write(version, program):
    """One command is followed by a clean stop. The member `a` misses the other one, which is followed by a kill."""
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name) / "members"
        with killed_at_end(start(program, folder, "abc")) as counters:
            assert [read_counter(counter) for counter in counters] == [0, 0, 0] and counters[0].ask("5") == "5"
            for counter in counters:
                counter.close()
        with killed_at_end(start(program, folder, "bc")) as counters:
            assert read_counter(counters[0]) == 5 and counters[0].ask("7") == "12"
        pack(folder, ARCHIVES / f"library-{version}.tar.xz.base64")


if __name__ == "__main__":
    write(int(sys.argv[1]), pathlib.Path(sys.argv[2]).resolve())
