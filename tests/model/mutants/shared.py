"""Checks that the tests of each user of shared code kill the mutants in shared.txt.

It compiles only the mutated source and its callers in the same folder, and links them before the objects of each test program of
build/release. As a program, it only checks that the mutants exist.
"""

import os
import pathlib
import re
import shlex
import subprocess
import sys

from conditions import mutants_of, mutated
from own_tests import FOLDER, HERE, RELEASE, ROOT, callers_of, flags_of


def read_list():
    """Maps each mutant to its users, which are pairs of a test program and a filter."""
    users = {}
    for line in re.sub(r"#.*", "", (HERE / "shared.txt").read_text()).splitlines():
        if line.startswith(" "):
            users[next(reversed(users))].append(tuple(line.split()))
        elif line:
            path, name = line.split()
            found = [mutant for mutant in mutants_of(path, (ROOT / path).read_text()) if mutant.name == name]
            if not found:
                sys.exit(f"shared.txt: {path} has no mutant {name}; its condition has changed")
            users[found[0]] = []
    return users


def compile_mutant(mutant, target):
    """The callers are compiled too, because those in the same bundle would call their own copy."""
    source = FOLDER / f"{mutant.name}.cc"
    source.parent.mkdir(parents=True, exist_ok=True)
    includes = [HERE / "mutant.h", *callers_of(mutant.path.removesuffix(".cc"))]
    source.write_text("".join(f'#include "{path}"\n' for path in includes) + mutated((ROOT / mutant.path).read_text(), [mutant]))
    subprocess.run([*flags_of(target)[0], "-w", "-c", source, "-o", source.with_suffix(".o")], check=True)
    return source.with_suffix(".o")


def link(target, first_object):
    """Links `target` again. The first definition of a function wins."""
    subprocess.run(["ninja", "-C", RELEASE, target], check=True, stdout=subprocess.DEVNULL)
    listed = subprocess.run(["ninja", "-C", RELEASE, "-t", "commands", target], check=True, stdout=subprocess.PIPE, text=True).stdout
    linker = [word for word in shlex.split(listed.splitlines()[-1].split("&&")[1]) if "--dependency-file" not in word]
    program = FOLDER / target
    linker[linker.index("-o") + 1] = program
    subprocess.run([linker[0], first_object, *linker[1:], "-Wl,--allow-multiple-definition"], cwd=RELEASE, check=True)
    return program


def failed_tests(program, tests, mutant_name):
    done = subprocess.run([program, f"--gtest_filter={tests}"], env={**os.environ, "QUORATE_MUTANT": mutant_name},
                          check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
    failed = sorted(set(re.findall(r"\[  FAILED  \] (\w+\.\w+)", done.stdout)))
    return failed or ([f"{pathlib.Path(program).name} crashes"] if done.returncode else [])


def check():
    """Returns the exit status."""
    status = 0
    for mutant, users in read_list().items():
        print(mutant, flush=True)
        compiled = compile_mutant(mutant, users[0][0])
        programs = {target: link(target, compiled) for target in sorted({target for target, _ in users})}
        for target, tests in users:
            if failed := failed_tests(programs[target], tests, "none"):
                sys.exit(f"FAILED without a mutant: {', '.join(failed)}")
            failed = failed_tests(programs[target], tests, mutant.name)
            print(f"  {tests}: " + (f"killed by {len(failed)}, such as {failed[0]}" if failed else "SURVIVED"), flush=True)
            status |= not failed
    return status


if __name__ == "__main__":
    read_list()
