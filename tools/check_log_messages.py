#!/usr/bin/env python3
"""Checks that the troubleshooting table has each warning and error that the server logs, and each finding of a member.
Prints one line per violation; exit code 1 if there is any.

A message is a C++ expression. One of the messages in the table's first column must contain its string literals, in their order.
Each branch of a conditional expression is a message of its own. A variable stands for the values that its file assigns to it.
Any other expression without a literal is a violation, unless FORWARDED or COMPOSED explains it.
"""

import pathlib
import re
import sys
from collections.abc import Iterator

PAGE = "docs/operating/troubleshooting.md"
# The library, the simulator, the backup commands, the migration's checks and the doctor do not write to the server's log.
OTHER_PROGRAMS = re.compile(r"_test\.cc$|/(library|testing|simulator|sim|archive|backup|follow|doctor)/|/(event_log|absence)\.(h|cc)$")

STRING = r'"(?:[^"\\\n]|\\.)*"'
TOKEN = re.compile(rf"//.*|{STRING}|'(?:[^'\\\n]|\\.)'|[\w.]+(?:(?:::|->)[\w.]+)*|\S")
# The text that comes before a message.
SITE = re.compile(
    r"(?<!void )\bwarn\(|\b(?:log|events)(?:_|\(\))?(?:\.|->)error\((?!\))"
    r"|\b(?:Level::(?:warn|error|fatal)|Severity::(?:warning|error))\b[^,;]*,(?:\s*\.message =)?"
    r"|\.headline =(?!=)"
)
# (file, expression): the message is a parameter, and this text comes before the argument of each caller.
FORWARDED = {
    ("serve.cc", "message"): r"\bwarn\(",
    ("bootstrap.cc", "message"): r"\n +report\(",
    ("start_decision.cc", "message"): r"return wait_because\(",
    ("tls_setup.cc", "rejection"): r"logged_tls_reports\([\w.]+,",
    ("node.cc", "finding.headline"): r"\.headline =(?!=)",
    ("health_monitor.cc", "finding.headline"): r"\.headline =(?!=)",
}
# (file, start of the expression): its words are in a table or in another file, where this text comes before them.
COMPOSED = {
    ("backup_status.cc", "texts.headline"): r'\n    \{"\w+",(?= "the backup)',
    ("resource_findings.cc", "users + fill"): r'\{Resource::\w+, \w+, "[^"]*",',
    ("member_findings.cc", "unreachable_headline"): r"unreachable_headline\(const [^{]*\{\s*return",
    ("member_findings.cc", '"member " + name + " " +'): r'\{RefusalCode::\w+, \w+, "\w+",',
    ("fault_file.cc", "kChanged"): r"kChanged =",
    ("consistency_check.cc", "headline"): r"headlines_\[[^]]*\] =",
}


def expression_at(text: str, start: int) -> list[str]:
    """The tokens up to the end of the argument or statement. Each bracket with its content becomes one token."""
    tokens: list[str] = []
    depth = 0
    for token in (found[0] for found in TOKEN.finditer(text, start) if not found[0].startswith("//")):
        if depth == 0 and token in (",", ";", ")", "}"):
            break
        if depth == 0:
            tokens.append(token)
        else:
            tokens[-1] += token
        depth += (token in ("(", "[", "{")) - (token in (")", "]", "}"))
    return tokens


def branches(tokens: list[str]) -> Iterator[list[str]]:
    """The values of `a ? b : c`, without its conditions."""
    branch: list[str] = []
    for token in tokens:
        if token == ":":
            yield branch
        branch = [] if token in ("?", ":") else [*branch, token]
    yield branch


def literals(branch: list[str]) -> list[str]:
    """The fixed parts of a message. Adjacent literals are one part."""
    parts = "".join(token[1:-1] if token.startswith('"') else "\n" for token in branch).split("\n")
    return [words for part in parts if (words := part.strip(" :;,."))]


class Sources:
    def __init__(self, files: dict[str, str]) -> None:
        self.files = files

    def after(self, pattern: str | re.Pattern[str], names: list[str]) -> Iterator[tuple[str, int, list[str]]]:
        """(file, line, tokens) of each branch of each expression that follows the pattern."""
        for name in names:
            text = self.files[name]
            for site in re.finditer(pattern, text):
                for branch in branches(expression_at(text, site.end())):
                    yield name, text.count("\n", 0, site.end()) + 1, branch

    def resolve(self, name: str, line: int, branch: list[str]) -> list[tuple[str, int, list[str]]]:
        """The places that spell out this message. It is its own place if there is no other."""
        file, expression = pathlib.PurePath(name).name, " ".join(branch)
        composed = [pattern for (one, start), pattern in COMPOSED.items() if one == file and expression.startswith(start)]
        if pattern := FORWARDED.get((file, expression)) or "".join(composed):
            near = [name] if file == "bootstrap.cc" else list(self.files)
            places = [place for place in self.after(pattern, near) if literals(place[2])]
        elif re.fullmatch(r"\w+", expression):
            places = list(self.after(rf"(?<![.\w]){expression} =(?!=)", [name]))
        else:
            places = []
        return places or [(name, line, branch)]

    def messages(self) -> list[tuple[str, int, list[str]]]:
        return [place for site in self.after(SITE, list(self.files)) for place in self.resolve(*site)]


def listed_messages(page: str) -> list[str]:
    rows = [line for line in page.splitlines() if line.startswith("| `")]
    spans = [span for row in rows for _, span in re.findall(r"(``?)(.+?)\1", row.split(" | ")[0])]
    return [span.replace("`", "").strip() for span in spans]


def violations(files: dict[str, str], page: str) -> list[str]:
    listed = listed_messages(page)
    found = set()
    for name, line, branch in Sources(files).messages():
        parts = [part.replace("`", "") for part in literals(branch)]
        if not parts:
            found.add(f"{name}:{line}: cannot tell the text of the message `{' '.join(branch)}`; see tools/check_log_messages.py")
        elif not any(re.search(".*".join(map(re.escape, parts)), message) for message in listed):
            found.add(f"{name}:{line}: {PAGE} lacks the message: {' ... '.join(parts)}")
    return sorted(found)


def main() -> int:
    root = pathlib.Path(__file__).resolve().parent.parent
    names = [str(path.relative_to(root)) for pattern in ("*.h", "*.cc") for path in (root / "src").rglob(pattern)]
    files = {name: (root / name).read_text() for name in names if not OTHER_PROGRAMS.search(name)}
    found = violations(files, (root / PAGE).read_text())
    print("\n".join(found) if found else "log messages: the troubleshooting table has every warning and error")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
