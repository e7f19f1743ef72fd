"""Tests of run_readme.py: each runs a small page."""

import subprocess
import tempfile
import unittest
from unittest import mock

import run_readme


def page(commands, shown=None):
    return f"Text.\n\n```sh\n{commands}\n```\n" + ("" if shown is None else f"\nIt prints:\n\n```output\n{shown}\n```\n")


def run(text):
    with tempfile.TemporaryDirectory() as directory:
        return subprocess.run(["bash", "-c", run_readme.script(text)], cwd=directory, capture_output=True, text=True)


class RunReadme(unittest.TestCase):
    def matches(self, printed, shown):
        return run(page(f"cat <<'END'\n{printed}\nEND", shown)).returncode == 0

    def test_the_whole_output_must_match(self):
        self.assertTrue(self.matches("a\nb", "a\nb"))
        for printed in ("a", "b", "b\na", "a\nbc", "a b", "x\na\nb", "a\nb\nx", ""):
            self.assertFalse(self.matches(printed, "a\nb"), printed)

    def test_blanks_and_empty_lines_do_not_count(self):
        self.assertTrue(self.matches("  a \t b \n\nc", "a    b\nc\n"))

    def test_other_characters_stand_for_themselves(self):
        text = r"""| [a] (b) {1} x<-1 n1 -> n2 $HOME 'c' "d" \x02 ^*+?."""
        self.assertTrue(self.matches(text, text))
        self.assertFalse(self.matches("abc", "a.c"))

    def test_a_sample_stands_for_one_word(self):
        self.assertTrue(self.matches("n1 leads term 12:", "<n2> leads term <3>:"))
        for printed in ("leads term 1:", "n1 n2 leads term 1:", "n1 follows term 1:"):
            self.assertFalse(self.matches(printed, "<n2> leads term <3>:"), printed)

    def test_dots_stand_for_any_text(self):
        for printed in ("a\nb", "a\nx\ny\nb"):
            self.assertTrue(self.matches(printed, "...\na\n...\nb\n..."), printed)
        self.assertFalse(self.matches("a\nxb", "a\n...\nb"))
        self.assertTrue(self.matches("a: one reason", "a: ..."))

    def test_a_difference_shows_both_outputs(self):
        self.assertRegex(run(page("echo $((6 * 7)) >&2", "43")).stdout, r"(?s)line 3.*the page shows\n43\n.*printed\n42\n$")

    def test_a_failing_command_stops_the_page_although_its_output_matches(self):
        for failure in ("false", "fail() { false; }; fail"):
            done = run(page(f"echo $((6 * 7)); {failure}", "42") + page("echo later"))
            self.assertEqual(done.returncode, 1)
            self.assertTrue(done.stdout.endswith("42\n"), done.stdout)
        self.assertEqual(run(page("false")).returncode, 1)

    def test_blocks_share_their_variables(self):
        self.assertEqual(run(page("a=1") + page("b=2; echo $a", "1") + page("echo $b", "2")).returncode, 0)

    def test_repeats_only_a_block_that_says_so(self):
        counts = "echo >>file; wc -l <file"
        self.assertEqual(run(page(counts + "    # repeat until it is 3", "3")).returncode, 0)
        self.assertEqual(run(page(counts, "3")).returncode, 1)

    def test_repeats_a_block_that_fails_but_not_for_ever(self):
        self.assertEqual(run(page("cat file || { echo 1 >file; false; }    # repeat until it exists", "1")).returncode, 0)
        with mock.patch.object(run_readme, "REPEAT_SECONDS", 0):
            self.assertIn("the page shows", run(page("echo 1    # repeat until it is 2", "2")).stdout)

    def test_repeats_one_line_of_a_block_without_output(self):
        block = "echo >>once\necho >>file; (wc -l <file; false) | grep 2    # repeat until it is 2"
        self.assertEqual(run(page(block) + page("wc -l <once", "1")).returncode, 0)
        with mock.patch.object(run_readme, "REPEAT_SECONDS", 0):
            self.assertEqual(run(page("false    # repeat until it succeeds")).returncode, 1)

    def test_rejects_a_page_that_cannot_be_checked(self):
        for text in ("```output\n1\n```\n", page("echo 1", "1") + "```output\n1\n```\n"):
            self.assertRaises(AssertionError, run_readme.script, text)


if __name__ == "__main__":
    unittest.main()
