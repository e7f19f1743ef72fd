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
set(parts first second)
phase(start 1)
step(setup needed RUN true)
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

    def refusal(self, *arguments):
        """The message with which the run ends before its first step, on one line."""
        ended = subprocess.run([self.folder / "dev", "verify", *arguments], capture_output=True, text=True)
        assert ended.returncode != 0 and "Passed" not in ended.stdout, ended
        return " ".join(ended.stderr.split())


def test_only_all_parts_and_names_select_the_slow_steps(tmp_path):
    checkout = Checkout(tmp_path, "step(fast gate RUN true)\nstep(built needed RUN true)\n"
                                  "step(slow/one first NEEDS built RUN true)\nstep(slower second RUN true)")
    assert set(checkout.verify()) == {"fast"}
    assert set(checkout.verify("slow")) == {"built", "slow/one"}
    assert set(checkout.verify("--part", "first")) == {"built", "slow/one"}
    assert set(checkout.verify("--part=second")) == {"slower"}
    assert set(checkout.verify("--part", "first", "--part", "second")) == {"built", "slow/one", "slower"}
    assert set(checkout.verify("--all")) == {"fast", "built", "slow/one", "slower"}
    assert "the parts are: first second" in checkout.refusal("--part", "third")


def test_a_module_must_be_assigned_to_the_gate_or_to_a_part(tmp_path):
    checkout = Checkout(tmp_path, "assign(gate system old)\nmodules_of(modules system)\nstep(old ${scope_of_system/old} RUN true)")
    (tmp_path / "tests/system").mkdir()
    assert "tests/system/test_old.py does not exist" in checkout.refusal()
    (tmp_path / "tests/system/test_old.py").touch()
    assert checkout.verify() == {"old": "Passed"}
    (tmp_path / "tests/system/test_new.py").touch()
    assert "tests/system/test_new.py is new" in checkout.refusal()


def test_the_workflow_and_the_guide_have_every_part():
    parts = re.search(r"^set\(parts (.*)\)$", (ROOT / "tests/verify/CMakeLists.txt").read_text(), re.M)[1].split()
    assert f"part: [{', '.join(parts)}]" in (ROOT / ".github/workflows/nightly.yml").read_text()
    rows = re.findall(r"^\| (`.*?`) \|", (ROOT / "CONTRIBUTING.md").read_text(), re.M)
    assert re.findall(r"`(.*?)`", " ".join(rows)) == parts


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


def test_a_phase_waits_for_the_one_before_and_has_its_own_time(tmp_path):
    checkout = Checkout(tmp_path, 'step(one gate RUN sh -c "sleep 1 && touch built")\nphase(later 1)\nstep(two gate LONG RUN test -f built)')
    assert checkout.verify() == {"one": "Passed", "two": "Passed"}
    assert re.findall(r"\d min  (.*)", (tmp_path / "build/verify/phases.txt").read_text()) == ["start", "later", "in all"]


def test_failed_steps_are_repeated_after_a_change(tmp_path):
    checkout = Checkout(tmp_path, "step(good gate RUN true)\nstep(bad first RUN grep second source)")
    assert checkout.verify("--all") == {"good": "Passed", "bad": "Failed"}
    assert checkout.verify("good") == {"good": "Passed"}
    (tmp_path / "source").write_text("second")
    assert checkout.verify("--failed") == {"bad": "Passed"}
    assert checkout.verify("--failed") == {}


def test_a_step_that_passed_while_the_files_changed_runs_again(tmp_path):
    checkout = Checkout(tmp_path, 'step(edit gate RUN sh -c "echo second >source")\nphase(later 1)\nstep(untouched gate RUN verify_untouched)')
    assert checkout.verify() == {"edit": "Passed", "untouched": "Failed"}
    (tmp_path / "source").write_text("first")
    assert "edit" in checkout.verify("--resume")


def test_a_run_resumes_only_on_the_same_files(tmp_path):
    checkout = Checkout(tmp_path, "step(one gate RUN true)\nstep(two first RUN true)")
    assert set(checkout.verify()) == {"one"}
    assert set(checkout.verify("--all", "--resume")) == {"two"}
    assert checkout.verify("--all", "--resume") == {}
    (tmp_path / "source").write_text("second")
    assert set(checkout.verify("--all", "--resume")) == {"one", "two"}
    (tmp_path / "new_source").write_text("not yet known to git")
    assert set(checkout.verify("--resume")) == {"one"}
