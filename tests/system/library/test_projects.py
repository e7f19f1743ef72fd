"""The three ways into a user's project, and the rules for the public headers."""

import json
import os
import re
import shutil
import subprocess

import pytest

from library_members import BUILT, check_counter
from processes import ROOT

PREFIX = BUILT / "prefix"
HEADERS = sorted((PREFIX / "include/quorate").glob("*.h"))
COUNTER = ROOT / "examples/counter"
JOBS = min(os.cpu_count(), 4)  # a compiler needs up to 1.6 GB
WITHOUT_OPENSSL = "-DCMAKE_DISABLE_FIND_PACKAGE_OpenSSL=ON"


def run(*command, **options):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, **options)
    assert done.returncode == 0, done.stdout[-4000:] + done.stderr[-4000:]
    return done.stdout


def configure_outside(folder, way, *settings):
    run("cmake", "-G", "Unix Makefiles", "-S", ROOT / "tests/system/library/outside", "-B", folder, f"-DSOURCES={ROOT}", f"-DWAY={way}",
        "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON", *settings)
    return folder


def build(folder, *targets):
    run("cmake", "--build", folder, "-j", JOBS, *(["--target", *targets] if targets else []))


def cache_of(folder):
    """The settings that a user sees."""
    lines = re.findall(r"^([\w-]+):(?!INTERNAL|STATIC)\w+=(.*)$", (folder / "CMakeCache.txt").read_text(), re.M)
    return dict(lines)


def commands_of(folder):
    return {entry["file"]: entry["command"].split() for entry in json.loads((folder / "compile_commands.json").read_text())}


def libraries_of(program):
    return set(re.findall(r"NEEDED\s+lib([\w+]+)\.so", run("objdump", "-p", program))) - {"c", "m", "gcc_s", "stdc++"}


def build_with_pkg_config(prefix, package, source, program, *flags):
    (folder,) = prefix.glob("lib*/**/pkgconfig")
    words = run("pkg-config", "--cflags", "--libs", package, env={**os.environ, "PKG_CONFIG_PATH": str(folder)}).split()
    run("g++", "-std=c++17", *flags, source, "-o", program, *words)
    return program


def test_the_headers_are_at_most_ten_and_include_only_the_standard_library():
    assert 0 < len(HEADERS) <= 10
    for header in HEADERS:
        for included in re.findall(r"^\s*#\s*include\s*(\S+)", header.read_text(), re.M):
            assert re.fullmatch(r'<[a-z_]+>|<std(bool|def|int)\.h>|"quorate/\w+\.h"', included), f"{header.name}: {included}"


@pytest.mark.parametrize("compiler", ["g++", "clang++-22"])
def test_each_header_compiles_alone_as_cpp17(compiler):
    for header in HEADERS:
        run(compiler, "-std=c++17", "-fsyntax-only", "-Werror", "-Wall", "-Wextra", "-Wpedantic", "-Wshadow", "-Wconversion",
            f"-I{PREFIX / 'include'}", "-x", "c++", "-", input=f"#include <quorate/{header.name}>\n")


def test_a_program_links_only_the_standard_libraries_openssl_and_zstd():
    assert libraries_of(BUILT / "counter/counter") <= {"ssl", "crypto", "zstd"}


@pytest.mark.parametrize("wanted, is_found", [("0.7", True), ("0.8", True), ("0.99", False)])
def test_find_package_accepts_this_release_for_an_earlier_one(tmp_path, wanted, is_found):
    (tmp_path / "CMakeLists.txt").write_text(f"cmake_minimum_required(VERSION 4.4)\nproject(user CXX)\nfind_package(quorate {wanted})\n"
                                             'message(STATUS "found: ${quorate_FOUND}")\n')
    assert f"found: {is_found:d}" in run("cmake", "-S", tmp_path, "-B", tmp_path / "build", f"-DCMAKE_PREFIX_PATH={PREFIX}")


def test_pkg_config_gives_a_program_and_a_shared_object(tmp_path):
    shared = build_with_pkg_config(PREFIX, "quorate", COUNTER / "counter.cc", tmp_path / "counter.so", "-shared", "-fPIC", "-Wl,-z,defs")
    run("g++", shared, "-o", tmp_path / "counter")
    check_counter(tmp_path / "counter", tmp_path)
    build_with_pkg_config(PREFIX, "quorate-simulate", COUNTER / "counter_test.cc", tmp_path / "counter_test")


@pytest.mark.parametrize("way", ["FetchContent", "add_subdirectory"])
def test_a_subproject_has_only_the_library_and_changes_nothing_of_the_users(tmp_path, way):
    """It compiles nothing. The long tests do."""
    alone = configure_outside(tmp_path / "alone", "")
    both = configure_outside(tmp_path / "both", way)
    before, after = cache_of(alone), cache_of(both)
    changed = [name for name in after if name not in before or after[name] != before[name]]
    assert [name for name in changed if not re.match("WAY|QUORATE_|FETCHCONTENT_|OPENSSL_|PKG_CONFIG_|pkgcfg_lib__OPENSSL", name)] == []

    users = str(COUNTER / "counter.cc")
    assert set(commands_of(both)[users]) - set(commands_of(alone)[users]) <= {f"-I{ROOT}/include", "-pthread"}
    assert "-std=c++17" in commands_of(both)[users]
    assert not any("-Werror" in command for command in commands_of(both).values())

    targets = run("cmake", "--build", both, "--target", "help")
    assert not re.search("server|rocksdb|proto\\b|etcd|zookeeper|ranges|quorate_\\w+_test", targets), targets
    planned = run("make", "-C", both, "--dry-run", "--keep-going", "--ignore-errors")
    assert "quorate_library_runtime" in planned and "quorate_library_sim" not in planned


@pytest.mark.parametrize("installs_quorate", ["OFF", "ON"])
def test_a_parent_project_exports_a_static_library_that_links_ours(tmp_path, installs_quorate):
    folder = configure_outside(tmp_path, "FetchContent", "-DEXPORTS=ON", f"-DQUORATE_INSTALL={installs_quorate}")
    assert "quorate::quorate" in (folder / "outside-targets.cmake").read_text()
    planned = run("make", "-C", folder, "--dry-run", "--keep-going", "--ignore-errors")
    assert ("quorate_library_sim" in planned) == (installs_quorate == "ON")


@pytest.mark.long
def test_the_sqlite_example_builds_outside_the_checkout(tmp_path):
    """With the installed library, and with the checkout's last commit."""
    shutil.copytree(ROOT / "examples/sqlite", tmp_path / "sqlite")
    for name, setting in ("installed", f"-DCMAKE_PREFIX_PATH={PREFIX}"), ("fetched", f"-DQUORATE_GIT={ROOT.as_uri()}"):
        run("cmake", "-S", tmp_path / "sqlite", "-B", tmp_path / name, setting, "-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_CXX_FLAGS_DEBUG=")
        build(tmp_path / name)
        run(tmp_path / name / "sqlite_test", 1)


@pytest.mark.long
def test_the_library_alone_is_built_and_installed_from_nothing(tmp_path):
    run("cmake", "-S", ROOT, "-B", tmp_path / "build", "-DQUORATE_LIBRARY_ONLY=ON", "-DQUORATE_CCACHE=")
    build(tmp_path / "build")
    run("cmake", "--install", tmp_path / "build", "--prefix", tmp_path / "prefix")
    run("cmake", "-S", COUNTER, "-B", tmp_path / "found", f"-DCMAKE_PREFIX_PATH={tmp_path / 'prefix'}")
    build(tmp_path / "found")
    run("ctest", "--test-dir", tmp_path / "found", "--output-on-failure")
    check_counter(tmp_path / "found/counter", tmp_path / "by-cmake")
    program = build_with_pkg_config(tmp_path / "prefix", "quorate", COUNTER / "counter.cc", tmp_path / "counter")
    check_counter(program, tmp_path / "by-pkg-config")


@pytest.mark.long
def test_fetch_content_builds_the_library_without_openssl_and_zstd(tmp_path):
    folder = configure_outside(tmp_path / "build", "FetchContent", WITHOUT_OPENSSL, "-DQUORATE_ZSTD=OFF", "-DCMAKE_BUILD_TYPE=Debug",
                               "-DCMAKE_CXX_FLAGS=-Wall -Wconversion -Werror", "-DCMAKE_CXX_FLAGS_DEBUG=")
    build(folder)
    assert not list(folder.rglob("libquorate_simulate.a"))
    assert libraries_of(folder / "libshared_counter.so") == set()
    check_counter(folder / "counter", tmp_path)
    build(folder, "counter_test")
    run(folder / "counter_test")


def test_the_tutorial_shows_the_code_of_the_example():
    blocks = re.findall(r"^```cpp\n(.*?)^```", (ROOT / "docs/library/README.md").read_text(), re.M | re.S)
    for block, name in zip(blocks, ["counter.h", "counter.cc", "counter_test.cc"], strict=True):
        assert (COUNTER / name).read_text().endswith(block), name
