"""Finds the conditions of a C++ source, and the mistakes that somebody could make in them.

It relies on clang-format: binary operators have spaces around them, and the brackets of templates have none.
"""

import dataclasses
import hashlib
import re

COMMENT_OR_LITERAL = re.compile(r"""//[^\n]*|/\*.*?\*/|R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\])*"|(?<!\w)'(?:\\.|[^'\\])*'""", re.S)
LOGICAL = re.compile(r"\s(&&|\|\|)\s")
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

    def replacement(self, text):
        """The operand with its run-time switch (mutant.h)."""
        operand, switch = text[self.start:self.end], f'<0x{self.name}>("{self.name}"'
        if self.change in ("true", "false"):
            return f"::quorate::mutants::choose{switch}, static_cast<bool>({operand}), {self.change})"
        order = ORDER.search(top_level(blanked(operand)))
        sides = [operand[:order.start()], operand[order.end():]]
        low, high = sides if "<" in order[1] else reversed(sides)
        return f"::quorate::mutants::compare{switch}, ({low}), ({high}), {str('=' not in order[1]).lower()})"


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


def conditions(code):
    """The offsets of the conditions of `if`, and of the results of `return` that are comparisons or logical expressions."""
    for found in re.finditer(r"\b(if \(|return )", code):
        start = found.end()
        flat = top_level(code[start:start + 2000])
        if found[1] == "return ":
            flat = flat.partition(";")[0]
            if not LOGICAL.search(flat) and not ORDER.search(flat):
                continue
        skipped = flat.rfind(";") + 1  # an init-statement
        if not re.search(r"\s[=?]\s|,", flat[skipped:]):
            yield start + skipped, start + len(flat)


def mistakes(code, start, end, forced="false"):
    """Yields (start, end, change). An operand of && or || is forgotten, a whole condition never holds, or a bound is off by one."""
    start, end = end - len(code[start:end].lstrip()), start + len(code[start:end].rstrip())
    flat = top_level(code[start:end])
    if re.fullmatch(r"\(_*\)", flat):
        yield from mistakes(code, start + 1, end - 1, forced)
        return
    for operator, neutral in (("||", "false"), ("&&", "true")):
        cuts = [found.start(1) for found in LOGICAL.finditer(flat) if found[1] == operator]
        if cuts:
            for first, last in zip([-2, *cuts], [*cuts, len(flat)]):
                yield from mistakes(code, start + first + 2, start + last, neutral)
            return
    if "QUORATE_INJECTED_BUG" in code[start:end]:
        return
    yield start, end, forced
    if (order := ORDER.search(flat)) and not re.search(r"\s[=!]=\s", flat):
        yield start, end, order[1][0] + ("" if "=" in order[1] else "=")


def mutants_of(path, text):
    """All mutants of a source. Two of them may overlap."""
    code, found = blanked(text), []
    for condition in conditions(code):
        if re.search(r"\bconstexpr\b[^;{}]*\) (const )?\{[^}]*$", code[max(0, condition[0] - 600):condition[0]]):
            continue
        for start, end, change in mistakes(code, *condition):
            operand = " ".join(text[start:end].split())
            equal = sum(other.operand == operand and other.change == change for other in found)
            found.append(Mutant(path, text.count("\n", 0, start) + 1, start, end, operand, change, equal))
    return found


def mutated(text, mutants):
    """The source with these mutants, which must not overlap."""
    for mutant in sorted(mutants, key=lambda mutant: -mutant.start):
        text = text[:mutant.start] + mutant.replacement(text) + text[mutant.end:]
    return text
