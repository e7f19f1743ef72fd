"""Finds the conditions of a C++ source, and the mistakes that somebody could make in them.

It relies on clang-format: binary operators have spaces around them, and the brackets of templates have none.
"""

import dataclasses
import hashlib
import re

COMMENT_OR_LITERAL = re.compile(r"""//[^\n]*|/\*.*?\*/|R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\])*"|(?<!\w)'(?:\\.|[^'\\])*'""", re.S)
LOGICAL = re.compile(r"\s(&&|\|\|)\s")
EXIT = re.compile(r"\)\s+(\{\s+)?(return|continue|break)\b")
ORDER = re.compile(r"\s([<>]=?)\s")


@dataclasses.dataclass(frozen=True)
class Mutant:
    """A change of one operand of a condition: `text[start:end]` of the file `path`."""
    path: str
    line: int
    start: int
    end: int
    operand: str  # on one line
    change: str  # "true", "false", or the comparison that replaces the operand's
    occurrence: int = 0  # among the equal mutants of its file

    @property
    def name(self):
        """Eight hexadecimal digits, which stay the same when other lines change."""
        return hashlib.sha256(f"{self.path} {self.operand} {self.change} {self.occurrence}".encode()).hexdigest()[:8]

    def __str__(self):
        return f"{self.name} {self.path}:{self.line}: `{self.operand}` -> {self.change}"

    def edits(self, text):
        """Yields (offset, characters to remove, text to insert), which put the operand into its run-time switch (mutant.h)."""
        switch = f'<0x{self.name}>("{self.name}"'
        if self.change in ("true", "false"):
            yield self.start, 0, f"::quorate::mutants::choose{switch}, {self.change}, static_cast<bool>("
        else:
            order = ORDER.search(top_level(blanked(text[self.start:self.end])))
            yield self.start, 0, f'::quorate::mutants::compare{switch}, "{order[1]}", ('
            yield self.start + order.start(1), len(order[1]), "), ("
        yield self.end, 0, "))"


def blanked(text):
    """The text with filler in place of its comments and literals."""
    return COMMENT_OR_LITERAL.sub(lambda found: (" " if found[0][0] == "/" else "_") * len(found[0]), text)


def top_level(code):
    """The code with filler between brackets. It ends before the first closing bracket that has no opening one."""
    result, depth = [], 0
    for character in code:
        depth -= character in ")]}"
        if depth < 0:
            break
        result.append("_" if depth else character)
        depth += character in "([{"
    return "".join(result)


def start_of_ternary(code, end):
    """The offset at which the condition before a question mark begins."""
    depth = 0
    for start in range(end, 0, -1):
        is_after_separator = re.search(r"([,;]|\s[-+|]?=\s|[?:]\s|\}\n|\breturn )\Z", code[max(0, start - 8):start])
        if depth == 0 and (is_after_separator or code[start - 1] in "([{"):
            return start
        depth += (code[start - 1] in ")]}") - (code[start - 1] in "([{")


def conditions(code):
    """Yields (start, end, is_guard) for each `if`, `while` and `?:`, and each logical expression that is returned or assigned.

    A guard is a condition under which something is done, as opposed to an early exit.
    """
    for found in re.finditer(r"\b(if|while) \(|\breturn |\s=\s", code):
        start = found.end()
        flat = top_level(code[start:start + 2000])
        if not found[1]:
            flat = flat.partition(";")[0]
            if not LOGICAL.search(flat) and not ORDER.search(flat):
                continue
        skipped = flat.rfind(";") + 1  # an init-statement
        if not re.search(r"\s[=?]\s|,|^\w+ \w+\{", flat[skipped:]) and flat != "true":
            end = start + len(flat)
            yield start + skipped, end, found[1] == "if" and not EXIT.match(code, end)
    for found in re.finditer(r"(?<!>)\s\?\s(?!_)", code):  # not a type trait, and not a choice between texts
        yield start_of_ternary(code, found.start()), found.start(), True


def mistakes(code, start, end, forced):
    """Yields (start, end, change). An operand of && or || is forgotten, a whole condition is constant, or a bound is off by one."""
    start, end = end - len(code[start:end].lstrip()), start + len(code[start:end].rstrip())
    flat = top_level(code[start:end])
    if re.fullmatch(r"\(_*\)", flat):
        yield from mistakes(code, start + 1, end - 1, forced)
        return
    for operator, neutral in (("||", "false"), ("&&", "true")):
        cuts = [found.start(1) for found in LOGICAL.finditer(flat) if found[1] == operator]
        if cuts:
            for first, last in zip([-2, *cuts], [*cuts, len(flat)]):
                yield from mistakes(code, start + first + 2, start + last, [neutral])
            return
    yield from ((start, end, value) for value in forced)
    if (order := ORDER.search(flat)) and not re.search(r"\s[=!]=\s", flat):
        yield start, end, order[1][0] + ("" if "=" in order[1] else "=")


def mutants_of(path, text):
    """All mutants of a source. Two of them may overlap."""
    code, found = blanked(text), []
    for first, last, is_guard in conditions(code):
        for start, end, change in mistakes(code, first, last, ["false", "true"] if is_guard else ["false"]):
            operand = " ".join(text[start:end].split())
            equal = sum(other.operand == operand and other.change == change for other in found)
            found.append(Mutant(path, text.count("\n", 0, start) + 1, start, end, operand, change, equal))
    return found


def mutated(text, mutants):
    """The source with these mutants. Of two that begin at the same offset, the longer one is outside, and a comparison is inside."""
    inner_first = sorted(mutants, key=lambda mutant: (mutant.end, mutant.change in ("true", "false")))
    for offset, removed, inserted in sorted((edit for mutant in inner_first for edit in mutant.edits(text)), key=lambda edit: -edit[0]):
        text = text[:offset] + inserted + text[offset + removed:]
    return text
