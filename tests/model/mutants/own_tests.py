"""Builds a source with its mutants, and the tests beside it, against the libraries of build/release. Nothing else is compiled again.

The libraries keep their own copy of the source, without mutants. So only the calls of the tests, and of the sources in the same folder
that include its header, reach a mutant.
"""

import json
import pathlib
import shlex
import subprocess
import sys

from conditions import mutated

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
RELEASE = ROOT / "build" / "release"
FOLDER = ROOT / "build" / "own-mutants"


def flags_of(target):
    """The compiler with its flags for a test program, and the linker with its flags and libraries."""
    database = RELEASE / "compile_commands.json"
    entries = [entry for entry in json.loads(database.read_text()) if f"/{target}.dir/" in entry["command"]] if database.exists() else []
    if not entries:
        sys.exit(f"build/release has no {target}: run ./dev test first")
    compiler = [word for word in shlex.split(entries[0]["command"]) if word != "-fno-exceptions"]  # the source may use them
    listed = subprocess.run(["ninja", "-C", RELEASE, "-t", "commands", target], check=True, stdout=subprocess.PIPE, text=True).stdout
    linker = shlex.split(listed.splitlines()[-1].split("&&")[1])
    del linker[linker.index("-o"):linker.index("-o") + 2]
    return compiler[:compiler.index("-o")], [word for word in linker if not word.endswith(".o")]


def callers_of(stem):
    """The other sources in the folder that include the header, themselves or in their own header."""
    include = f'#include "{stem.removeprefix("src/")}.h"'
    sources = {path.with_suffix(".cc") for path in (ROOT / stem).parent.iterdir() if path.suffix in (".h", ".cc") and include in path.read_text()}
    return sorted(path for path in sources - {ROOT / f"{stem}.cc"} if path.exists() and not path.stem.endswith("_test"))


def build_program(stem, mutants):
    """`stem`: a source's path without its suffix. Returns the program and its working directory."""
    test = ROOT / f"{stem}_test.cc"
    if not test.exists():
        sys.exit(f"{stem}_test.cc does not exist: use --safety")
    folder = FOLDER / stem.replace("/", "_")
    copies = [folder / name for name in (f"{stem}.h", f"{stem}.cc") if (ROOT / name).exists()]
    for copy in copies:
        name = str(copy.relative_to(folder))
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(mutated((ROOT / name).read_text(), [mutant for mutant in mutants if mutant.path == name]))
    units = {folder / "all.cc": (*copies, test), folder / "callers.cc": callers_of(stem)}
    compiler, linker = flags_of(f"quorate_{stem.split('/')[1]}_test")
    libraries = sorted({word for word in linker if word.endswith(".a") and not word.startswith("/")})
    subprocess.run(["ninja", "-C", RELEASE, *libraries], check=True)
    for unit, paths in units.items():
        unit.write_text("".join(f'#include "{path}"\n' for path in (HERE / "mutant.h", *paths)))
        subprocess.run([*compiler, "-iquote", folder / "src", "-w", "-c", unit, "-o", unit.with_suffix(".o")], check=True)
    # The first definition wins, so the objects come before the libraries.
    objects = [unit.with_suffix(".o") for unit in units]
    subprocess.run([linker[0], *objects, *linker[1:], "-Wl,--allow-multiple-definition", "-o", folder / "test"], cwd=RELEASE, check=True)
    return str(folder / "test"), str(test.parent)


def build(mutants):
    return [build_program(stem, mutants) for stem in sorted({mutant.path.rpartition(".")[0] for mutant in mutants})]
