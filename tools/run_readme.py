#!/usr/bin/env python3
"""Runs the commands that a document gives to its reader: every ```sh block, in order, in one shell that stops at the first
command that fails. A ```console block is a transcript and is not run.

An ```output block shows all that the ```sh block before it prints, on stdout and stderr. The real output must match it:

    <n2>     any word; the page shows a sample
    ...      any text, also none or several lines

Runs of blanks, and empty lines, do not count. If the commands have the comment `# repeat until ...`, they run in a subshell,
again and again, until their output matches. In a block that shows no output, only the line with that comment does, until it succeeds.

    tools/run_readme.py [--list] [--section HEADING] [--without COMMAND]... [FILE]
"""

import argparse
import pathlib
import re
import shlex
import subprocess
import sys

BLOCK = re.compile(r"^```(sh|output)\n(.*?)^```", re.S | re.M)
NOTATION = re.compile(r"(<[^<>\s]+>|^\.\.\.\n|\.\.\.)", re.M)
REPEATS = "# repeat until "
REPEAT_SECONDS = 120

# The script needs only bash and sed, because tests/portable runs it on systems without Python.
PRELUDE = r"""set -euo pipefail
printed=$(mktemp)
# A failure may end the shell while its output is redirected. Descriptor 9 is then the original one.
trap 'cat "$printed" 2>/dev/null >&9 || cat "$printed"; rm -f "$printed"' EXIT
has_printed() { [[ $(sed -E 's/[[:space:]]+/ /g; s/^ //; s/ $//; /^$/d' "$printed")$'\n' =~ $1 ]]; }
differs() { printf 'ERROR: the page shows\n%s\nbut the commands printed\n' "$1" && exit 1; }"""


def pattern_of(shown):
    """A POSIX regular expression for the outputs that match `shown`."""
    def translate(part):
        if not NOTATION.fullmatch(part):
            return re.sub(r"[][\\.^$*+?(){}|]", r"\\\g<0>", part)
        return {"...\n": "(.*\n)?", "...": ".*"}.get(part, "[^[:space:]]+")

    lines = "".join(" ".join(line.split()) + "\n" for line in shown.splitlines() if line.strip())
    return "^" + "".join(map(translate, NOTATION.split(lines))) + "$"


def blocks(text):
    """(line, commands, the output that the page shows or None) for each sh block."""
    found = []
    for block in BLOCK.finditer(text):
        line = text.count("\n", 0, block.start()) + 1
        if block[1] == "sh":
            found.append([line, block[2], None])
        else:
            assert found and found[-1][2] is None, f"the output at line {line} has no sh block"
            found[-1][2] = block[2]
    return found


def repeated(command: str) -> str:
    """The script that runs one line until it succeeds. As in a terminal, a pipeline has the status of its last command."""
    return (f"repeat_ends=$((SECONDS + {REPEAT_SECONDS}))\nuntil (set +o pipefail\n{command}); do\n"
            "((SECONDS < repeat_ends)) || exit 1\nsleep 0.5\ndone\n")


def script_of(line, commands, shown):
    """The script for one block. It announces the block before it runs."""
    announce = f"echo '--- block at line {line}'\n"
    if shown is None:
        commands = "".join(repeated(one) if REPEATS in one else one for one in commands.splitlines(keepends=True))
        return f"{announce}set -x\n{commands}{{ set +x; }} 2>/dev/null"
    matches, differs = f"has_printed {shlex.quote(pattern_of(shown))}", f"differs {shlex.quote(shown)}"
    if REPEATS in commands:
        run = (f'repeat_ends=$((SECONDS + {REPEAT_SECONDS}))\nuntil (\n{commands}) >"$printed" 2>&1 && {matches}; do\n'
               f"((SECONDS < repeat_ends)) || {differs}\nsleep 0.2\ndone")
    else:
        run = f'{{\n{commands}}} 9>&1 >"$printed" 2>&1\n{matches} || {differs}'
    return f"""{announce}printf '$ %s' {shlex.quote(commands)}\n{run}\ncat "$printed" && : >"$printed\""""


def section(text, heading):
    """Blanks the lines before the section, so that its lines keep their numbers."""
    before, found, rest = text.partition(f"\n## {heading}\n")
    assert found, f"there is no section `{heading}`"
    return "\n" * (before + found).count("\n") + rest.partition("\n## ")[0]


def script(text):
    return "\n".join([PRELUDE, *(script_of(*block) for block in blocks(text))])


def main():
    parser = argparse.ArgumentParser(description="Runs the sh blocks of a document, and compares their output with the one that it shows.")
    parser.add_argument("--list", action="store_true", help="print the script instead of running it")
    parser.add_argument("--section", metavar="HEADING", help="run only the blocks under this second-level heading")
    parser.add_argument("--without", metavar="COMMAND", action="append", default=[], help="leave this line out: something else runs it, or it only waits")
    parser.add_argument("file", nargs="?", default="README.md")
    arguments = parser.parse_args()
    root = pathlib.Path(__file__).resolve().parent.parent
    text = (root / arguments.file).read_text()
    if arguments.section:
        text = section(text, arguments.section)
    for command in arguments.without:
        assert f"\n{command}\n" in text, f"{arguments.file} has no line `{command}`"
        text = text.replace(f"\n{command}\n", "\n:\n")
    if not blocks(text):
        print(f"{arguments.file} has no sh block")
        return 1
    if arguments.list:
        print(script(text))
        return 0
    return subprocess.run(["bash", "-c", script(text)], cwd=root, stdin=subprocess.DEVNULL).returncode


if __name__ == "__main__":
    sys.exit(main())
