"""Tests of inject.py."""

import os
import pathlib
import re
import tempfile
import unittest

import inject


def injected(source, **bugs):
    """The source with these bugs. A bug's name stands for the condition that it is active."""
    text = "".join(f"{name}: A bug.\n  in file.cc\n  {lines}\n" for name, lines in bugs.items())
    return re.sub(r'[:\w]+is_active\("(\w+)"\)', r"\1", inject.inject(source, inject.parse("list", text)))


class InjectTest(unittest.TestCase):
    def test_matches_whole_tokens_and_ignores_comments_and_line_breaks(self):
        self.assertEqual(injected("f(aa + b, a +  // a + b\n b);", X="replace a+b\n  with 0"),
                         "f(aa + b, (X ? (0) : (a +  // a + b\n b)));")

    def test_several_bugs_change_one_statement(self):
        self.assertEqual(injected("a.f(a);", X="replace `a`.f\n  with b", Y="skip a.f( ... );", Z="before a.f\n  insert g();\n    h();"),
                         " if (Z) { g(); h(); } if (!Y) { (X ? (b) : (a)).f(a); }")

    def test_reports_what_does_not_apply(self):
        for lines, message in [("skip h();", "list:3: X: file.cc does not have this code"),
                               ("skip f( ... c);", "does not have this code"),
                               ("replace a\n  with 0", r"more than once \(lines 1, 2\)"),
                               ("replace a + b\n  with 0\n  replace b + c\n  with 0", "overlaps"),
                               ("replace c", "the new code is missing"),
                               ("replace c\n  insert h();", "list:4: unexpected line")]:
            with self.subTest(lines), self.assertRaisesRegex(inject.ListError, message):
                injected("f(a);\ng(a + b + c);", X=lines)

    def test_the_copy_changes_only_where_it_must(self):
        with tempfile.TemporaryDirectory() as first, tempfile.TemporaryDirectory() as second:
            original, copy = pathlib.Path(first), pathlib.Path(second)
            for name in ("same.h", "gets_bug.h", "loses_bug.h", "deleted.h"):
                (original / name).write_text("correct")
            inject.update_copy(original, copy, {original / "loses_bug.h": "wrong"})
            for path in copy.iterdir():
                os.utime(path, (0, 0))
            (original / "deleted.h").unlink()
            inject.update_copy(original, copy, {original / "gets_bug.h": "wrong"})
            self.assertEqual({path.name: path.stat().st_mtime > 0 for path in copy.iterdir()},
                             {"same.h": False, "gets_bug.h": True, "loses_bug.h": True})
