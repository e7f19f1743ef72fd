"""Each linter of ./dev verify finds a fault in a new file, and leaves old files alone even if they have moved.

The checks of the syntax apply to all files.
"""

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
SYNTAX_CASES = [  # the step's function, a file, and a content that is wrong without its last character
    ("verify_cpp_syntax", "tests/fuzz/a.cc", "int f() { return 1; }"),
    ("verify_other_syntax", "a.py", "f(1)"),
    ("verify_other_syntax", "a.go", "package a\nfunc f() {}"),
    ("verify_other_syntax", "a.mjs", "f(1)"),
    ("verify_other_syntax", "A.java", "class A extends Missing {}"),
    ("verify_other_syntax", "a.rs", "use missing::Thing;"),
]
COMMIT = "git add -A && git -c user.name=test -c user.email=test@example.com commit -qm state"


@pytest.fixture
def run(tmp_path):
    """Runs a script in a repository that has only the steps and their settings."""
    def run_script(script):
        return subprocess.run(["bash", "-c", script], cwd=tmp_path, capture_output=True, text=True, check=False)

    (tmp_path / "tests/verify").mkdir(parents=True)
    for file in "dev", "tests/verify/steps", ".gitignore", ".clang-tidy", "ruff.toml", "compile_flags.txt":
        shutil.copy(ROOT / file, tmp_path / file)
    (tmp_path / "go.mod").write_text("module sample\n")
    assert run_script(f"git init -q && {COMMIT}").returncode == 0
    return run_script


@pytest.mark.parametrize(("step", "name", "faulty", "clean", "finding"), CASES, ids=[case[-1] for case in CASES])
def test_a_fault_fails_only_in_a_new_file(tmp_path, run, step, name, faulty, clean, finding):
    def lint():
        return run(f"source tests/verify/steps; before_linters=HEAD; {step}")

    (tmp_path / name).write_text(clean)
    passed = lint()
    assert passed.returncode == 0, passed.stdout + passed.stderr
    (tmp_path / name).write_text(faulty)
    failed = lint()
    assert failed.returncode != 0 and finding in failed.stdout + failed.stderr, failed.stdout + failed.stderr
    assert run(f"{COMMIT} && mkdir moved && git mv {name} moved/").returncode == 0
    assert lint().returncode == 0


def test_a_batch_tolerates_equal_names_and_shows_the_file_with_the_fault(tmp_path, run):
    lint = "source tests/verify/steps; before_linters=HEAD; lint_cpp"
    for name in "abcde":
        (tmp_path / f"{name}.cc").write_text("int twice(int n) { return n + n; }\n")
    assert run(lint).returncode == 0
    (tmp_path / "d.cc").write_text("\nint none(int n) { return n - n; }\n")
    failed = run(lint)
    assert failed.returncode != 0 and "d.cc:2:" in failed.stdout, failed.stdout + failed.stderr


@pytest.mark.parametrize(("step", "name", "content"), SYNTAX_CASES, ids=[case[1] for case in SYNTAX_CASES])
def test_a_syntax_error_fails_in_code_that_the_gate_does_not_build(tmp_path, run, step, name, content):
    (tmp_path / name).parent.mkdir(exist_ok=True)
    (tmp_path / name).write_text(content)
    passed = run(f"tests/verify/steps {step}")
    assert passed.returncode == 0, passed.stdout + passed.stderr
    (tmp_path / name).write_text(content[:-1])
    failed = run(f"tests/verify/steps {step}")
    assert failed.returncode != 0 and name in failed.stdout + failed.stderr, failed.stdout + failed.stderr
