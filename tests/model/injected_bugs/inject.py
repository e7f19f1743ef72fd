#!/usr/bin/env python3
"""Applies the made-up next version, and then the injected bugs of this folder, to a copy of src. README.md describes their format.

    inject.py           only checks that each bug applies, and that some check must find it
    inject.py FOLDER    also updates the copy in FOLDER, and prints the names of the bugs
"""

import dataclasses
import itertools
import pathlib
import re
import sys

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
NEXT_VERSION = HERE / "next_version.txt"
CHECKS = ("tests/model/sim/injected.txt", "tests/model/explore/injected.txt")
#: The keywords that give new code, and those that they may follow.
FOLLOWS = {"with": ("replace",), "insert": ("before", "after", "declare"), "declare": ("before", "after")}
LITERAL_OR_COMMENT = re.compile(r'''"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\])'|//.*|/\*(?s:.*?)\*/''')


class ListError(Exception):
    """A mistake in a list of bugs, or a replacement that does not apply."""


@dataclasses.dataclass
class Replacement:
    """Puts `prefix` and `suffix` around the code that `pattern` matches. The old code always stays, for runs without the bug."""
    where: str  # in the list
    bug: str
    file: str
    keyword: str  # replace, skip, before or after
    pattern: str
    prefix: str = ""
    suffix: str = ""

    def add_code(self, keyword, code):
        is_active = f'::quorate::injected_bugs::is_active("{self.bug}")'
        if keyword == "with":
            conversion = "static_cast<bool>" if code in ("true", "false") else ""
            self.prefix, self.suffix = f"({is_active} ? ({code}) : {conversion}(", "))"
        elif keyword == "skip":
            self.prefix, self.suffix = f"if (!{is_active}) {{ ", " }"
        elif keyword == "insert":
            self.prefix += f" if ({is_active}) {{ {code} }} "
        else:
            self.prefix += f" {code} "

    def span_in(self, code):
        """The offsets for the prefix and the suffix."""
        matches = list(re.finditer(regex_of(self.pattern), code))
        if len(matches) != 1:
            lines = ", ".join(str(code.count("\n", 0, match.start()) + 1) for match in matches)
            problem = f"has this code more than once (lines {lines})" if matches else "does not have this code"
            raise ListError(f"{self.where}: {self.bug}: {self.file} {problem}: {self.pattern}")
        start, end = matches[0].span(1)
        return {"before": (start, start), "after": (end, end)}.get(self.keyword, (start, end))


def regex_of(pattern):
    """Matches the pattern's tokens with any white space between them. Group 1 is the part in backquotes, or else the whole."""
    def of_token(token):
        if token == "...":
            return "[^;]*?"
        return rf"\b{token}\b" if re.match(r"\w", token) else re.escape(token)

    parts = pattern.split("`") if "`" in pattern else ("", pattern, "")
    left, marked, right = (r"\s*".join(map(of_token, re.findall(r"\.\.\.|\w+|\S", part))) for part in parts)
    return r"\s*".join(filter(None, (left, f"({marked})", right)))


def parse(name, text):
    """The replacements of the list `name`."""
    replacements, bug, file, previous = [], None, None, None
    for line in re.finditer(r"^ *([^#\s]\S*)(.*(?:\n {3,}\S.*)*)", text, re.M):
        where = "%s:%d" % (name, text.count("\n", 0, line.start()) + 1)
        keyword, rest = line[1], " ".join(line[2].split())
        if re.fullmatch(r"\w+:", keyword):
            bug, file = keyword[:-1], None
        elif keyword == "in" and bug:
            file = rest
        elif keyword in ("replace", "skip", "before", "after") and file and rest.count("`") in (0, 2):
            replacements.append(Replacement(where, bug, file, keyword, rest))
        elif previous not in FOLLOWS.get(keyword, ()):
            raise ListError(f"{where}: unexpected line: {keyword} {rest}")
        if keyword == "skip" or keyword in FOLLOWS:
            replacements[-1].add_code(keyword, rest)
        previous = keyword
    for replacement in replacements:
        if not replacement.prefix:
            raise ListError(f"{replacement.where}: {replacement.bug}: the new code is missing")
    return replacements


def inject(source, replacements):
    """The source with these replacements. Each line keeps its number."""
    code = LITERAL_OR_COMMENT.sub(lambda match: re.sub(".", " ", match[0]) if match[0][0] == "/" else match[0], source)
    placed = [(*replacement.span_in(code), replacement) for replacement in replacements]
    placed.sort(key=lambda one: (one[0], one[0] != one[1], -one[1]))  # at one offset: insertions, then from the outside in
    for (_, end, first), (inner_start, inner_end, second) in itertools.combinations(placed, 2):
        if inner_start < end < inner_end:
            raise ListError(f"{second.where}: {second.bug}: the code overlaps that of {first.bug}; one must contain the other")
    additions = [(end, one.suffix) for _, end, one in reversed(placed)] + [(start, one.prefix) for start, _, one in placed]
    for offset, text in reversed(sorted(additions, key=lambda addition: addition[0])):
        source = source[:offset] + text + source[offset:]
    return source


def inject_all(replacements, earlier=None):
    """The new text of each changed file. `earlier` has the texts that other replacements have changed already."""
    texts, errors = dict(earlier or {}), []
    for file in sorted({one.file for one in replacements}):
        own = [one for one in replacements if one.file == file]
        try:
            texts[ROOT / file] = inject(texts.get(ROOT / file) or (ROOT / file).read_text(), own)
        except FileNotFoundError:
            errors += [f"{one.where}: {one.bug}: there is no file {file}" for one in own]
        except ListError as error:
            errors.append(str(error))
    if errors:
        raise ListError("\n".join(errors))
    return texts


def check_listed(bugs):
    listed = {name for path in CHECKS for name in re.findall(r"^\w+", (ROOT / path).read_text(), re.M)}
    if names := bugs ^ listed:
        raise ListError(f"{', '.join(sorted(names))}: a bug needs both a replacement and a line in {' or '.join(CHECKS)}")


def update_copy(original, folder, texts):
    """Makes `folder` a copy of the C++ files in `original`, with `texts` for some. Unchanged files keep their times."""
    def sources_in(top):
        return {path.relative_to(top) for path in top.rglob("*") if path.suffix in (".h", ".cc")}

    names = sources_in(original)
    for name in sources_in(folder) - names:
        (folder / name).unlink()
    for name in names:
        source, copy = original / name, folder / name
        origin = f'#line 1 "{source}"\n'  # for the messages of the compiler and of assertions
        text = f'#include "{HERE}/active_bug.h"\n{origin}{texts[source]}' if source in texts else origin + source.read_text()
        if not copy.exists() or copy.read_text() != text:
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_text(text)


def main(arguments):
    if len(arguments) > 1 or (arguments and pathlib.Path(arguments[0]).name != "injected"):
        sys.exit(f"{__doc__}\nFOLDER is overwritten, so its name must be `injected`.")
    try:
        lists = {path: parse(path.relative_to(ROOT), path.read_text()) for path in sorted(HERE.glob("*.txt"))}
        with_next_version = inject_all(lists.pop(NEXT_VERSION))
        replacements = [one for listed in lists.values() for one in listed]
        bugs = {one.bug for one in replacements}
        texts = inject_all(replacements, with_next_version)
        check_listed(bugs)
    except ListError as error:
        sys.exit(f"{error}\nERROR: the injected bugs do not apply. {HERE.relative_to(ROOT)}/README.md explains how to update them.")
    if arguments:
        update_copy(ROOT / "src", pathlib.Path(arguments[0]), texts)
        print(",".join(sorted(bugs)))
    else:
        print(f"injected bugs: {len(bugs)} apply, with {len(replacements)} replacements in {len(texts)} files")


if __name__ == "__main__":
    main(sys.argv[1:])
