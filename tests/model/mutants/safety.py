"""Reads safety.txt. As a program, it only checks that the folders and exceptions in that list exist."""

import pathlib
import re
import sys

HERE = pathlib.Path(__file__).resolve().parent
SOURCES = HERE.parents[2] / "src"


def read_rules():
    """Maps each listed folder to its area, and each exception to None. The paths have no suffix."""
    rules, area, folder = {}, None, None
    for line in re.sub(r"#.*", "", (HERE / "safety.txt").read_text()).splitlines():
        match line.split():
            case []:
                pass
            case ["except", *names]:
                rules.update({folder / name: None for name in names})
            case [heading] if heading.startswith("["):
                area = heading.strip("[]")
            case [name]:
                folder = SOURCES / name
                rules[folder] = area
            case _:
                sys.exit(f"safety.txt: cannot read the line '{line}'")
    for path in rules:
        if not any(path.with_suffix(suffix).exists() for suffix in ("", ".h", ".cc")):
            sys.exit(f"safety.txt: {path.relative_to(SOURCES)} does not exist")
    return rules


def safety_files():
    """Maps each file that guards safety, relative to src, to its area. The most specific rule decides."""
    rules, files = read_rules(), {}
    for path in sorted([*SOURCES.rglob("*.h"), *SOURCES.rglob("*.cc")]):
        if area := next((rules[scope] for scope in (path.with_suffix(""), *path.parents) if scope in rules), None):
            files[str(path.relative_to(SOURCES))] = area
    return files


if __name__ == "__main__":
    read_rules()
