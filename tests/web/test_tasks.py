"""The checks of the course's tasks, without a browser. lesson_tasks.mjs has the attempts."""

import subprocess

import pytest
from processes import ROOT
from solutions import SOLUTIONS


@pytest.mark.parametrize("name", SOLUTIONS)
def test_a_task_passes_with_its_solution_and_explains_near_misses(play, name):
    script = ROOT / "tests/web/lesson_tasks.mjs"
    done = subprocess.run(["node", "--test-reporter=tap", script, play, name], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert f"{name}.{len(SOLUTIONS[name])} is solved" in done.stdout
