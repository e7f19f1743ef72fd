"""`./dev verify` on made-up steps in a small repository: whatever goes wrong must fail its step and the run."""

import pathlib
import re
import shutil
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PREAMBLE = """
cmake_minimum_required(VERSION 4.4)
project(verify LANGUAGES NONE)
enable_testing()
include(step.cmake)
phase(1)
step(setup gate RUN true)
"""


class Checkout:
    def __init__(self, folder, steps):
        self.folder = folder
        shutil.copytree(ROOT / "tests/verify", folder / "tests/verify")
        shutil.copy(ROOT / "dev", folder)
        shutil.copy(ROOT / ".gitignore", folder)
        (folder / "tests/verify/CMakeLists.txt").write_text(PREAMBLE + steps)
        (folder / "source").write_text("first")
        subprocess.run(["git", "init"], cwd=folder, check=True, capture_output=True)

    def verify(self, *arguments):
        """The outcome of each selected step, except `setup`. Checks that the exit code agrees with them."""
        ended = subprocess.run([self.folder / "dev", "verify", *arguments], capture_output=True, text=True)
        outcomes = dict(re.findall(r"^ +\d+ s  (\S+) +(.*?) *$", ended.stdout, re.M))
        assert outcomes.pop("setup", "Passed") == "Passed"
        assert (ended.returncode == 0) == all(outcome == "Passed" for outcome in outcomes.values()), ended
        return outcomes


def test_only_all_and_names_select_the_slow_steps(tmp_path):
    checkout = Checkout(tmp_path, "step(fast gate RUN true)\nstep(slow/one all RUN true)\nstep(slower all RUN true)")
    assert set(checkout.verify()) == {"fast"}
    assert set(checkout.verify("slow")) == {"slow/one"}
    assert set(checkout.verify("--all")) == {"fast", "slow/one", "slower"}


def test_a_missing_program_fails_its_step_and_those_that_need_it(tmp_path):
    checkout = Checkout(tmp_path, "step(one gate RUN build/missing)\nstep(two gate NEEDS one RUN true)\nstep(other gate RUN true)")
    assert checkout.verify() == {"one": "Failed", "two": "Not Run", "other": "Passed"}


def test_a_hung_step_fails(tmp_path):
    checkout = Checkout(tmp_path, "step(hung gate RUN in_own_network sleep 600)\nset_tests_properties(hung PROPERTIES TIMEOUT 1)")
    assert checkout.verify() == {"hung": "Timeout"}


@pytest.mark.parametrize("module, outcome", [
    ("def test_it(): pass", "Passed"),
    ("def test_it(): pytest.skip('no program')", "Failed"),
    ("@pytest.mark.skipif(True, reason='no root')\ndef test_it(): pass", "Failed"),
    ("pytest.importorskip('missing')\ndef test_it(): pass", "Failed"),
    ("@pytest.mark.timeout(1)\ndef test_it(): time.sleep(600)", "Failed"),
    ("# no test at all", "Failed"),
])
def test_a_module_passes_only_if_its_tests_ran(tmp_path, monkeypatch, module, outcome):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    checkout = Checkout(tmp_path, "step(module gate RUN run_pytest test_module.py)")
    (tmp_path / "test_module.py").write_text(f"import pytest, time\n{module}\n")
    assert checkout.verify() == {"module": outcome}


def test_a_use_after_free_fails_the_step_although_the_test_does_not_notice_it(tmp_path):
    checkout = Checkout(tmp_path, 'step(sanitized gate RUN with_sanitizer asan sh -c "./node || true")')
    source = "int main() { int* freed = new int(0); delete freed; return *freed; }"
    subprocess.run(["clang++-22", "-fsanitize=address", "-o", tmp_path / "node", "-xc++", "-"], input=source, text=True, check=True)
    assert checkout.verify() == {"sanitized": "Failed"}
    assert "heap-use-after-free" in (tmp_path / "build/verify/logs/sanitized.log").read_text()


def test_a_phase_waits_for_the_one_before(tmp_path):
    checkout = Checkout(tmp_path, 'step(one gate RUN sh -c "sleep 1 && touch built")\nphase(1)\nstep(two gate LONG RUN test -f built)')
    assert checkout.verify() == {"one": "Passed", "two": "Passed"}


def test_failed_steps_are_repeated_after_a_change(tmp_path):
    checkout = Checkout(tmp_path, "step(good gate RUN true)\nstep(bad all RUN grep second source)")
    assert checkout.verify("--all") == {"good": "Passed", "bad": "Failed"}
    assert checkout.verify("good") == {"good": "Passed"}
    (tmp_path / "source").write_text("second")
    assert checkout.verify("--failed") == {"bad": "Passed"}
    assert checkout.verify("--failed") == {}


def test_a_step_that_passed_while_the_files_changed_runs_again(tmp_path):
    checkout = Checkout(tmp_path, 'step(edit gate RUN sh -c "echo second >source")\nphase(1)\nstep(untouched gate RUN verify_untouched)')
    assert checkout.verify() == {"edit": "Passed", "untouched": "Failed"}
    (tmp_path / "source").write_text("first")
    assert "edit" in checkout.verify("--resume")


def test_a_run_resumes_only_on_the_same_files(tmp_path):
    checkout = Checkout(tmp_path, "step(one gate RUN true)\nstep(two all RUN true)")
    assert set(checkout.verify()) == {"one"}
    assert set(checkout.verify("--all", "--resume")) == {"two"}
    assert checkout.verify("--all", "--resume") == {}
    (tmp_path / "source").write_text("second")
    assert set(checkout.verify("--all", "--resume")) == {"one", "two"}
    (tmp_path / "new_source").write_text("not yet known to git")
    assert set(checkout.verify("--resume")) == {"one"}
