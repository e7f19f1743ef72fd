#!/usr/bin/env python3
"""docs/internals/scenarios.md from the lists in tests/model/scenarios and the tests that name an ID.

    tools/scenarios.py          writes the document
    tools/scenarios.py --check  fails if it is not what would be written

A test covers a scenario if it has the scenario's ID in a comment or a string. Other code does not count.
"""

import collections
import pathlib
import re
import subprocess
import sys

CATALOGUE = "tests/model/scenarios/catalogue.txt"
FAULTS = "tests/model/scenarios/faults.txt"
DOCUMENT = "docs/internals/scenarios.md"
ID = re.compile(r"\b[A-Z]-\d\d\b")
TESTS = re.compile(r"^src/.*(_test\.cc|_for_test\.h|/testdata/.*)$|^src/(\w+/sim|simulator/(runs|world))/|^tests/(?!model/scenarios/catalogue)")
HEADER = """# Scenarios: failures that real systems had, and where they are tested

Written by `tools/scenarios.py` from `tests/model/scenarios/catalogue.txt` and the tests. Each scenario has an ID, such as R-01.
A test that covers it has this ID in its name or in a comment.

"""


def read_catalogue(path):
    """[(section, [(id, title)])]"""
    sections = []
    for line in path.read_text().splitlines():
        if line.startswith("["):
            sections.append((line.strip("[]"), []))
        elif line and not line.startswith("#"):
            sections[-1][1].append(tuple(line.split(" ", 1)))
    return sections


def find_tests(root):
    """id -> paths, in order."""
    listing = subprocess.run(["git", "ls-files", "-co", "--exclude-standard"], cwd=root, check=True,
                             capture_output=True, text=True).stdout
    where = collections.defaultdict(list)
    for name in sorted(listing.splitlines()):
        if TESTS.match(name) and (root / name).is_file():
            for scenario in set(ID.findall((root / name).read_text(errors="replace"))):
                where[scenario].append(name)
    return where


def render(sections, where):
    lines, tested, open_now = [], 0, 0
    for section, scenarios in sections:
        lines += [f"## {section}", "", "| ID | scenario | status | where |", "|---|---|---|---|"]
        for scenario, line in scenarios:
            paths = where.get(scenario, [])
            title, _, reason = line.partition(" (does not apply: ")
            status = "tested" if paths else "does not apply" if reason else "no test"
            tested += status == "tested"
            open_now += status == "no test"
            place = ", ".join(f"`{path}`" for path in paths) or reason.removesuffix(")")
            lines.append(f"| {scenario} | {title} | {status} | {place} |")
        lines.append("")
    total = sum(len(scenarios) for _, scenarios in sections)
    summary = f"{total} scenarios: {tested} tested, {open_now} without a test, {total - tested - open_now} that do not apply.\n\n"
    return HEADER + summary + "\n".join(lines).rstrip() + "\n"


def render_faults(sections):
    rows = [f"| {section} | {'; '.join(f'**{fault}** {meaning}' for fault, meaning in faults)} |\n" for section, faults in sections]
    return f"\n## Faults\n\nComments name an injected fault by its ID from `{FAULTS}`.\n\n| kind | faults |\n|---|---|\n" + "".join(rows)


def find_cited_faults(root):
    command = ["git", "grep", "--untracked", "-ohwE", "F-[A-Z][0-9]+", "--", "src", "apps", "tests"]
    return set(subprocess.run(command, cwd=root, check=True, capture_output=True, text=True).stdout.split())


def main():
    root = pathlib.Path(__file__).resolve().parent.parent
    sections = read_catalogue(root / CATALOGUE)
    where = find_tests(root)
    unknown = set(where) - {scenario for _, scenarios in sections for scenario, _ in scenarios}
    unknown = {scenario for scenario in unknown if scenario[0] not in "IV"}  # invariants have no list here
    if unknown:
        print(f"{CATALOGUE} does not know {', '.join(sorted(unknown))}")
        return 1
    faults = read_catalogue(root / FAULTS)
    if undefined := find_cited_faults(root) - {fault for _, of_kind in faults for fault, _ in of_kind}:
        print(f"{FAULTS} does not know {', '.join(sorted(undefined))}")
        return 1
    text = render(sections, where) + render_faults(faults)
    document = root / DOCUMENT
    if "--check" in sys.argv[1:]:
        if not document.is_file() or document.read_text() != text:
            print(f"{DOCUMENT} is out of date: tools/scenarios.py writes it")
            return 1
        print(text.splitlines()[5])
        return 0
    document.write_text(text)
    print(text.splitlines()[5])
    return 0


if __name__ == "__main__":
    sys.exit(main())
