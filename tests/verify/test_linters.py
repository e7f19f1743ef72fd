"""Each linter of ./dev verify finds a fault in a new file, and leaves old files alone even if they have moved."""

import pathlib
import shutil
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
GO_PROGRAM = 'package main\n\nimport "fmt"\n\nfunc main() { fmt.Printf("%s\\n", ARGUMENT) }\n'
CASES = [  # the step's function, a file, its content with and without a fault, and a word of the finding
    ("lint_python", "a.py", "import os\n", "", "F401"),
    ("lint_python", "a.py", "def f(x):\n    return x\n", "def f(x: int) -> int:\n    return x\n", "no-untyped-def"),
    ("lint_cpp", "a_test.cc", "double half(int n) { return 1.0 * (n / 2); }\n", "double half(int n) { return n / 2.0; }\n", "integer-division"),
    ("lint_cpp", "a.h", "inline int f(int n) { return n - n; }\n", "inline int f(int n) { return n - 1; }\n", "redundant-expression"),
    ("lint_shell", "script", "#!/usr/bin/env bash\nrm $1\n", '#!/usr/bin/env bash\nrm "$1"\n', "SC2086"),
    ("lint_go", "main.go", GO_PROGRAM.replace("ARGUMENT", "1"), GO_PROGRAM.replace("ARGUMENT", '"1"'), "wrong type"),
    ("lint_javascript", "a.js", "export const a = { b: 1, b: 2 };\n", "export const a = { b: 1 };\n", "no-dupe-keys"),
]


@pytest.mark.parametrize(("step", "name", "faulty", "clean", "finding"), CASES, ids=[case[-1] for case in CASES])
def test_a_fault_fails_only_in_a_new_file(tmp_path, step, name, faulty, clean, finding):
    def run(script):
        return subprocess.run(["bash", "-c", script], cwd=tmp_path, capture_output=True, text=True, check=False)

    def lint():
        return run(f"source tests/verify/steps; before_linters=HEAD; {step}")

    (tmp_path / "tests/verify").mkdir(parents=True)
    for file in "dev", "tests/verify/steps", ".gitignore", ".clang-tidy", "ruff.toml", "compile_flags.txt":
        shutil.copy(ROOT / file, tmp_path / file)
    (tmp_path / "go.mod").write_text("module sample\n")
    commit = "git add -A && git -c user.name=test -c user.email=test@example.com commit -qm state"
    assert run(f"git init -q && {commit}").returncode == 0

    (tmp_path / name).write_text(clean)
    passed = lint()
    assert passed.returncode == 0, passed.stdout + passed.stderr
    (tmp_path / name).write_text(faulty)
    failed = lint()
    assert failed.returncode != 0 and finding in failed.stdout + failed.stderr, failed.stdout + failed.stderr
    assert run(f"{commit} && mkdir moved && git mv {name} moved/").returncode == 0
    assert lint().returncode == 0
