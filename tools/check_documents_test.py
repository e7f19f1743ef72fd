"""Tests of check_documents.py, and of check_tree.py beside it: each test makes one violation."""

import pathlib
import tempfile
import unittest

import check_documents
import check_tree


def violations(documents, files=()):
    with tempfile.TemporaryDirectory() as directory:
        root = pathlib.Path(directory)
        for name, text in [(name, "") for name in files] + list(documents.items()):
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        names = [name for name in documents if name.endswith(".md")]
        return check_documents.Documents(root, names, [name for name in documents if name not in names]).check()


class CheckDocuments(unittest.TestCase):
    def test_accepts_paths_that_exist(self):
        text = "`src/log/wal.h`, `log/wal.{h,cc}`, `src/log/*.h`, `put`, `/health`, [here](src/log/wal.h#top)\n"
        self.assertEqual(violations({"ARCHITECTURE.md": text}, ["src/log/wal.h", "src/log/wal.cc"]), [])

    def test_names_a_path_that_does_not_exist(self):
        found = violations({"ARCHITECTURE.md": "\nsee `log/gone.h`\n"}, ["src/log/wal.h"])
        self.assertEqual(found, ["ARCHITECTURE.md:2: `log/gone.h` does not exist"])

    def test_names_one_of_several_in_braces(self):
        found = violations({"ARCHITECTURE.md": "`log/wal.{h,cc}`\n"}, ["src/log/wal.h"])
        self.assertEqual(found, ["ARCHITECTURE.md:1: `log/wal.cc` does not exist"])

    def test_other_documents_are_held_to_paths_of_this_tree(self):
        found = violations({"README.md": "`src/gone` and `etcd/other`\n"}, ["src/log/wal.h"])
        self.assertEqual(found, ["README.md:1: `src/gone` does not exist"])

    def test_does_not_read_code_blocks(self):
        self.assertEqual(violations({"ARCHITECTURE.md": "```\n`src/gone`\n```\n"}), [])

    def test_names_a_link_that_leads_nowhere(self):
        self.assertEqual(len(violations({"docs/a.md": "[x](b.md) [y](https://example.org/z)\n"})), 1)

    def test_accepts_anchors_of_headings(self):
        text = "# etcd's `zoo.cfg`, again\n## TLS\n## TLS\n[x](#etcds-zoocfg-again) [y](a.md#tls-1)\n"
        self.assertEqual(violations({"docs/a.md": text, "a.cc": "// See docs/a.md#tls.\n"}), [])

    def test_follows_a_citation_across_the_lines_of_a_string(self):
        source = 'f("see docs/"\n  "a.md#tls");\nf("see docs/a.md#"\n  "gone");\n'
        self.assertEqual(violations({"docs/a.md": "## TLS\n", "a.cc": source}), ["a.cc:3: docs/a.md#gone leads to no heading"])

    def test_names_an_anchor_without_a_heading(self):
        found = violations({"a.md": "[x](b.md#gone)\n", "b.md": "```sh\n# gone\n```\n"})
        self.assertEqual(found, ["a.md:1: the link b.md#gone leads to no heading"])
        self.assertEqual(len(violations({"a.md": "[x](#gone)\n"})), 1)

    def test_names_a_broken_citation_in_a_source(self):
        found = violations({"a.cc": '// docs/gone.md\n"see docs/a.md#gone"\n'}, ["docs/a.md"])
        self.assertEqual(found, ["a.cc:1: docs/gone.md leads nowhere", "a.cc:2: docs/a.md#gone leads to no heading"])

    def test_names_a_broken_anchor_in_backquotes(self):
        found = violations({"README.md": "`docs/a.md#here` `docs/a.md#gone`\n", "docs/a.md": "# Here\n"})
        self.assertEqual(found, ["README.md:1: `docs/a.md#gone` leads to no heading"])

    def test_limits_the_length_of_the_architecture(self):
        self.assertIn("300 lines", violations({"ARCHITECTURE.md": "x\n" * 300})[0])

    def test_names_a_decision_that_the_index_lacks(self):
        index = check_documents.DECISIONS
        pages = {index.replace("README", name): "" for name in ("a", "b")}
        self.assertEqual(violations({index: "[A](a.md)\n", **pages}), [f"{index}: b.md is not listed"])

    def test_holds_the_table_of_changes_to_the_files(self):
        head = "| to change | open | search for |\n|---|---|---|\n"
        right = head + "| x | `a.md` | `here` |\n"
        self.assertEqual(violations({"ARCHITECTURE.md": right, "a.md": "it is here\n"}), [])
        self.assertIn("in none of its files", violations({"ARCHITECTURE.md": right, "a.md": "gone\n"})[0])
        four = head + "| x | `a.md`, `a.md`, `a.md`, `a.md` | `here` |\n"
        self.assertIn("at most 3", violations({"ARCHITECTURE.md": four, "a.md": "here\n"})[0])


class CheckTree(unittest.TestCase):
    def one(self, text, *words):
        found = check_tree.check_text("a.cc", text)
        self.assertEqual(len(found), 1, found)
        for word in words:
            self.assertIn(word, found[0])

    def test_accepts_ordinary_text(self):
        self.assertEqual(check_tree.check_text("a.cc", "int home;  // see src/wo" "rk/x.h and /tmp\n"), [])

    def test_rejects_decisions_that_read_messages(self):
        for line in ['done.error().text.contains("refused")', "error->text.find(';')", 'reason == "removed"', 'line.contains("lost data")']:
            self.assertIn("reads a message", check_tree.check_text("src/a.cc", line + "\n")[0])
            self.assertEqual(check_tree.check_text("src/a_test.cc", line + "\n"), [])
        self.assertEqual(check_tree.check_text("src/a.cc", 'if (url.starts_with("unix:")) print(error.text);\n'), [])

    def test_rejects_what_has_no_place(self):
        self.one("// TO" + "DO: later\n", "a.cc:1", "finish it")
        self.one('auto path = "/wo' + 'rk/main";\n', "path of one machine")
        self.one("<<<<<<< HEAD\n", "merge")
        self.one("int x; \n", "trailing blanks")
        self.one("int x;", "newline")


if __name__ == "__main__":
    unittest.main()
