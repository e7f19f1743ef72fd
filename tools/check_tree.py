#!/usr/bin/env python3
"""Rules for all files of the tree, whatever their content. Prints one line per violation; exit code 1 if there is any.

No binaries and no large files (except recorded data directories and small pictures), no absolute paths of a machine, no marks of unfinished
work, no conflict markers. Text ends in one newline and has no trailing blanks. No code searches the text of an error.
No C++ file has `_and_` in its name. Advice is a separate argument of `fail()`. QUORATE_TRY contains no conditional operator.
The web UI's screenshot shows the current version.
"""

import pathlib
import re
import subprocess
import sys

MAX_BYTES = 400_000
MAX_PICTURE_BYTES = 100_000
PICTURE = re.compile(r"docs/pictures/[\w-]+\.webp")  # ./dev screenshots makes them
RECORDED = re.compile(r"(^|/)(testdata|seeds|recorded)/")  # inputs of tests: any bytes
# The words are cut in two, so that this file passes its own rule.
UNFINISHED = re.compile(r"\b(TO" r"DO|FIX" r"ME|XX" r"X|HA" r"CK)\b")
MACHINE_PATH = re.compile(r"(?<![\w.])/(wo" r"rk/|tm" r"p/build|home/\w|root/\w|Users/\w)")
TWO_SUBJECTS = re.compile(r"_and_[^/]*\.(h|cc)$")
CONFLICT = re.compile(r"^(<{7}|>{7}) ")
PROGRAM = re.compile(r"(src|apps|include)/(?!.*_test\.).*\.(cc|h|js)")
SEARCH = r"""(\.(contains|r?find|starts_with|ends_with|substr|includes|startsWith|endsWith|indexOf|match)\(| [=!]==? ["'])"""
MESSAGE = r"((error|refusal|reason|stopped|notice)(\(\))?(\.|->)(text|message)|\b(reason|headline)|\.(cause|without_advice|what)\(\)|strerror\(\w+\)\)?)"
PHRASE = r"""(\.(contains|r?find|starts_with|ends_with)\(| [=!]= )"[^"]*[a-z]:? [a-z]+\b"""
READS_MESSAGE = re.compile(f"{MESSAGE}{SEARCH}|{PHRASE}")
STRING = r'"(?:\\.|[^"\\])*"'
ADVICE_IN_TEXT = re.compile(rf'\bfail\(\s*ErrorCode::\w+,(?:{STRING}|[^";,])*"[^"]*; (use|run|start|try|stop|remove|check|see) ')
LITERAL_OR_COMMENT = rf"{STRING}|'(?:\\.|[^'\\])'|//.*"
TRY_TOKEN = re.compile(rf"{LITERAL_OR_COMMENT}|[()?]")
# These files read text that is not one of our errors, or that comes without a code.
READS_OTHER_TEXT = {
    "src/consensus/multipaxos/describe.cc",  # the notation of scenarios
    "src/consensus/replicated_log/describe.cc",
    "src/server/command_line/command_line.cc",  # errors of CLI11
    "src/server/serve.cc",  # looks for a path, in order not to print it twice
    "src/zookeeper/migration/ensemble_client.cc",  # ZooKeeper's four-letter words
}


def has_conditional(text, start):
    """True if the parentheses that open at `start` contain a conditional operator."""
    depth = 0
    for token in TRY_TOKEN.finditer(text, start):
        if token[0] == "?":
            return True
        if token[0] == "(":
            depth += 1
        elif token[0] == ")":
            depth -= 1
        if depth == 0:
            break
    return False


def check_text(name, text):
    """The violations of one text file."""
    found = []
    needs_codes = PROGRAM.fullmatch(name) and name not in READS_OTHER_TEXT
    for number, line in enumerate(text.splitlines(), 1):
        where = f"{name}:{number}"
        if match := UNFINISHED.search(line):
            found.append(f"{where}: {match.group(1)} (finish it, or file an issue)")
        if MACHINE_PATH.search(line):
            found.append(f"{where}: a path of one machine")
        if CONFLICT.match(line):
            found.append(f"{where}: leftover of a merge")
        if needs_codes and READS_MESSAGE.search(line):
            found.append(f"{where}: reads a message; use a code or a field (docs/internals/design/code.md#error-codes)")
        if line != line.rstrip() and not name.endswith(".md"):
            found.append(f"{where}: trailing blanks")
    if PROGRAM.fullmatch(name) and name.endswith(".cc"):
        for match in ADVICE_IN_TEXT.finditer(text):
            number = text.count("\n", 0, match.end()) + 1
            found.append(f"{name}:{number}: pass the advice as the third argument of fail()")
    if name.endswith((".h", ".cc")):
        for match in re.finditer(r"QUORATE_TRY(?=\()", text):
            if has_conditional(text, match.end()):
                number = text.count("\n", 0, match.start()) + 1
                found.append(f"{name}:{number}: a conditional inside QUORATE_TRY; use `if`, or name the value first")
    if text and not text.endswith("\n"):
        found.append(f"{name}: no newline at the end")
    return found


def check_file(root, name):
    path = root / name
    if not path.is_file() or path.is_symlink():
        return []
    if RECORDED.search(name):
        return []
    if TWO_SUBJECTS.search(name):
        return [f"{name}: name a file after its type, or split it if it has two"]
    data = path.read_bytes()
    if len(data) > MAX_BYTES:
        return [f"{name}: {len(data)} bytes; at most {MAX_BYTES}"]
    if PICTURE.fullmatch(name) and len(data) <= MAX_PICTURE_BYTES:
        return []
    if b"\0" in data:
        return [f"{name}: a binary file"]
    if name == "LICENSE":
        return []
    return check_text(name, data.decode("utf-8", errors="replace"))


def check_public_names(root):
    """The library's types and those of our protobuf messages are both in quorate::v1. The linker would mix two with the same name."""
    def names(pattern, kinds):
        return {name for path in root.glob(pattern) for name in re.findall(rf"^(?:{kinds}) (\w+)", path.read_text(), re.M)}

    both = names("proto/quorate/*.proto", "message|enum") & names("include/quorate/*.h", "struct|class|enum class")
    return [f"proto/quorate: {name} is also a type of the library" for name in sorted(both)]


def check_screenshot(root):
    version = re.search(r"^project\(quorate VERSION (\S+)", (root / "CMakeLists.txt").read_text(), re.M)[1]
    name = "docs/pictures/operate.svg"
    return [] if f">{version}<" in (root / name).read_text() else [f"{name}: does not show version {version}; run ./dev screenshots"]


def main():
    root = pathlib.Path(__file__).resolve().parent.parent
    listing = subprocess.run(["git", "ls-files", "-z"], cwd=root, check=True, capture_output=True).stdout
    names = [name for name in listing.decode().split("\0") if name]
    violations = [violation for name in names for violation in check_file(root, name)] + check_public_names(root) + check_screenshot(root)
    print("\n".join(violations) if violations else f"tree: {len(names)} files in order")
    return 1 if violations else 0


if __name__ == "__main__":
    sys.exit(main())
