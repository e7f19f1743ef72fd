"""The C interface and its shared library."""

import os
import re
import subprocess
import sys

from library_members import BUILT, Program, killed_at_end, read_counter
from processes import ROOT, free_ports, wait_until

PREFIX = BUILT / "prefix"
(LIBRARY,) = PREFIX.glob("lib*/**/libquorate_c.so")
FINDS_LIBRARY = ["env", f"LD_LIBRARY_PATH={LIBRARY.parent}"]
COUNTERS = [[BUILT / "counter/counter"], [BUILT / "counter/counter_c"], [*FINDS_LIBRARY, sys.executable, ROOT / "examples/counter/counter.py"]]


def run(*command, **options):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=300, **options)
    assert done.returncode == 0, done.stdout[-4000:] + done.stderr[-4000:]
    return done.stdout


def test_the_library_exports_exactly_the_functions_of_the_header():
    declared = re.findall(r"^\w[\w *]* (quorate_\w+)\(", (PREFIX / "include/quorate/c.h").read_text(), re.M)
    exported = {line.split()[-1] for line in run("nm", "-D", "--defined-only", LIBRARY).splitlines()}
    assert {re.sub(r"@+QUORATE_1(\.\d+)?$", "", name) for name in exported if not name.startswith("QUORATE_1")} == set(declared)
    assert re.search(r"SONAME\s+libquorate_c\.so\.1$", run("objdump", "-p", LIBRARY), re.M)


def test_every_function_works_from_c99(tmp_path):
    flags = run("pkg-config", "--cflags", "--libs", "quorate-c", env={**os.environ, "PKG_CONFIG_PATH": str(LIBRARY.parent / "pkgconfig")})
    run("gcc", "-std=c99", "-Werror", "-Wall", "-Wpedantic", "-Wconversion", "-Wstrict-prototypes", "-pthread",
        ROOT / "tests/system/library/c_interface_test.c", "-o", tmp_path / "test", *flags.split())
    run(*FINDS_LIBRARY, tmp_path / "test", *(f"127.0.0.1:{port}" for port in free_ports(3)), cwd=tmp_path)


def test_counters_in_three_languages_share_a_cluster_and_load_each_others_snapshots(tmp_path):
    def start(commands):
        return killed_at_end([Program(name, tmp_path).run(*command, name) for name, command in zip("abc", commands)])

    def has_snapshot(counter):
        return any((tmp_path / counter.name).glob("group-1/state-*"))

    with start(COUNTERS) as counters:
        assert [read_counter(counter) for counter in counters] == [0, 0, 0]
        for counter in counters:
            wait_until(lambda: counter.ask("5 apples").isdigit(), "a command")
        for _ in range(70):  # a snapshot is due after 64 MiB
            wait_until(lambda: counters[1].ask("1".ljust(1_000_000)).isdigit(), "a large command")
        wait_until(lambda: all(map(has_snapshot, counters)), "the snapshots")
        (value,) = {read_counter(counter) for counter in counters}
        assert value >= 85
        for counter in counters:
            counter.close()
    with start(COUNTERS[1:] + COUNTERS[:1]) as counters:
        assert [read_counter(counter) for counter in counters] == [value] * 3
