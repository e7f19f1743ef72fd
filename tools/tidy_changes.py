"""Runs clang-tidy on the sources that differ from a commit, each within its bundle, which takes a fraction of the time of single files.

    tidy_changes.py BUILD COMMIT     BUILD must be configured for clang
"""

import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]


def folders_of(unit):
    """The folders of the sources in a translation unit. A header is checked with the sources of its folder."""
    sources = re.findall(r'#include "(.*\.cc)"', unit.read_text()) if unit.suffix == ".cxx" else [unit]
    return {pathlib.Path(source).parent for source in sources}


def findings_of(build, unit):
    ended = subprocess.run(["clang-tidy-19", "-p", build, "--quiet", unit], capture_output=True, text=True)
    return (ended.stdout or ended.stderr or f"{unit}: clang-tidy failed") if ended.returncode else ""


def main(build, commit):
    names = subprocess.check_output(["git", "diff", "--name-only", commit, "--", "*.h", "*.cc", ":!*_test.*"], cwd=ROOT, text=True)
    changed = {(ROOT / name).parent for name in names.split()}
    units = {pathlib.Path(entry["file"]) for entry in json.loads(pathlib.Path(build, "compile_commands.json").read_text())}
    chosen = sorted(unit for unit in units if folders_of(unit) & changed)
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        findings = "".join(pool.map(lambda unit: findings_of(build, unit), chosen))
    print(f"{findings}clang-tidy: checked {len(chosen)} of {len(units)} translation units")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
