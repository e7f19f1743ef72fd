#!/usr/bin/env python3
"""Checks the paths in documents. Prints one line per violation; exit code 1 if there is any.

ARCHITECTURE.md is under 300 lines, and every path in backquotes in it exists. Its table
of changes names at most three files a row, and the text to search for is in one of them. In all documents, a path in
backquotes that begins with a folder of this repository exists, and so does the target of every relative link. The anchor
of a link to a document is one of its headings. The documents and anchors that source files cite under docs/ exist too.
The index of the design pages links to each of them.
"""

import itertools
import pathlib
import re
import subprocess
import sys

MAX_LINES = {"ARCHITECTURE.md": 299}
CHANGES = "| to change | open | search for |"  # the head of ARCHITECTURE.md's table of changes
MAX_FILES = 3  # that a row of it may name
DECISIONS = "docs/internals/design/README.md"
CODE = re.compile(r"`([^`\n]+)`")
LINK = re.compile(r"\]\(([^)\s]+)\)")
PATH = re.compile(r"[\w.{},*-]+(/[\w.{},*-]+)*/?")
FENCE = re.compile(r"^(```|~~~).*?^\1", re.S | re.M)
HEADING = re.compile(r"^#{1,6} +(.+?) *$", re.M)
CITATION = re.compile(r"\bdocs/[\w./-]+\.md\b(?:#[\w-]+)?")
LITERAL_BREAK = re.compile(r'"\n\s*"')  # between two parts of a string
SOURCES = ["*.h", "*.cc", "*.js", "*.py", "packaging", "dev", "Dockerfile", "tests/verify", ":!*.md",
           ":!tools/check_*_test.py"]  # the tests of the checks make up documents


def expand(pattern):
    """`a/{b,c}.h` as ["a/b.h", "a/c.h"]."""
    pieces = [piece[1:-1].split(",") if piece.startswith("{") else [piece]
              for piece in re.split(r"(\{[^{}]*\})", pattern)]
    return ["".join(choice) for choice in itertools.product(*pieces)]


def exists(base, pattern):
    return any(base.glob(pattern.rstrip("/"))) if "*" in pattern else (base / pattern).exists()


def anchors(text):
    """The anchors of a document's headings, as GitHub makes them. A repeated one gets -1, -2 and so on."""
    found = set()
    for heading in HEADING.findall(FENCE.sub("", text)):
        anchor = re.sub(r"[^\w -]", "", LINK.sub("", heading).lower()).replace(" ", "-")
        numbered = (f"{anchor}-{number}" if number else anchor for number in itertools.count())
        found.add(next(one for one in numbered if one not in found))
    return found


class Documents:
    def __init__(self, root, names, sources=()):
        self.root = root
        self.names = names
        self.sources = sources
        self.top = {path.name for path in root.iterdir() if path.is_dir()} - {"build", ".git"}
        self.violations = []

    def check(self):
        for name in self.names:
            text = (self.root / name).read_text()
            lines = text.count("\n")
            if lines > MAX_LINES.get(name, lines):
                self.violations.append(f"{name}: {lines} lines, at most {MAX_LINES[name]}")
            if name == "ARCHITECTURE.md":
                self.check_changes(text)
            if name == DECISIONS:
                self.check_index(name, text)
            text = FENCE.sub(lambda match: "\n" * match.group(0).count("\n"), text)
            for number, line in enumerate(text.splitlines(), 1):
                for code in CODE.findall(line):
                    self.check_path(f"{name}:{number}", code, strict=name == "ARCHITECTURE.md")
                for link in LINK.findall(line):
                    self.check_link(f"{name}:{number}", name, link)
        for name in self.sources:
            self.check_citations(name, (self.root / name).read_text())
        return self.violations

    def check_citations(self, name, text):
        """A string may continue on the next line, also in the middle of a citation."""
        number = 1
        for line in LITERAL_BREAK.sub("\0", text).split("\n"):
            for citation in CITATION.findall(line.replace("\0", "")):
                path, _, anchor = citation.partition("#")
                self.check_target(f"{name}:{number}: {citation}", self.root / path, anchor)
            number += 1 + line.count("\0")

    def check_changes(self, text):
        """Each row of the table of changes leads to the place."""
        rows = text.partition(CHANGES)[2].splitlines()[2:]
        for row in itertools.takewhile(lambda line: line.startswith("|"), rows):
            change, files, wanted = [cell.strip() for cell in row.strip("|").split("|")]
            names = CODE.findall(files)
            wanted = wanted.strip("`")
            if not 0 < len(names) <= MAX_FILES:
                self.violations.append(f"ARCHITECTURE.md: \"{change}\" names {len(names)} files, at most {MAX_FILES}")
            elif not any(wanted in (self.root / file).read_text() for file in names if (self.root / file).is_file()):
                self.violations.append(f"ARCHITECTURE.md: \"{change}\": `{wanted}` is in none of its files")

    def check_index(self, name, text):
        """The index links to each document of its folder."""
        index = pathlib.PurePath(name)
        for page in map(pathlib.PurePath, self.names):
            if page.parent == index.parent and page != index and page.name not in LINK.findall(text):
                self.violations.append(f"{name}: {page.name} is not listed")

    def check_path(self, where, code, strict):
        if "#" in code and CITATION.fullmatch(code):
            path, _, anchor = code.partition("#")
            self.check_target(f"{where}: `{code}`", self.root / path, anchor)
        if not PATH.fullmatch(code) or "/" not in code or code.startswith("build/"):
            return
        for path in expand(code):
            if not strict and path.split("/")[0] not in self.top:
                continue
            if not exists(self.root, path) and not exists(self.root / "src", path):
                self.violations.append(f"{where}: `{path}` does not exist")

    def check_link(self, where, name, link):
        if re.match(r"[a-z]+:", link):
            return
        path, _, anchor = link.partition("#")
        document = self.root / name
        self.check_target(f"{where}: the link {link}", document.parent / path if path else document, anchor)

    def check_target(self, what, target, anchor):
        if not target.exists():
            self.violations.append(f"{what} leads nowhere")
        elif anchor and target.suffix == ".md" and anchor not in anchors(target.read_text()):
            self.violations.append(f"{what} leads to no heading")


def tracked(root, patterns):
    listing = subprocess.run(["git", "ls-files", *patterns], cwd=root, check=True, capture_output=True, text=True).stdout
    return [name for name in listing.splitlines() if (root / name).is_file()]


def main():
    root = pathlib.Path(__file__).resolve().parent.parent
    names = tracked(root, ["*.md"])
    violations = Documents(root, names, tracked(root, SOURCES)).check()
    print("\n".join(violations) if violations else f"documents: {len(names)}, every path in them exists")
    return 1 if violations else 0


if __name__ == "__main__":
    sys.exit(main())
