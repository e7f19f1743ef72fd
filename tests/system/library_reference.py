"""Makes the library's reference from the `///` comments of include/quorate. A public name without a comment is an error."""

import pathlib
import re

INCLUDE = pathlib.Path(__file__).resolve().parents[2] / "include" / "quorate"
ORDER = ["state_machine.h", "node.h", "options.h", "group.h", "pending.h", "result.h", "status.h", "simulate.h"]
#: Former names of headers. Each only includes the new one.
#: The C interface is its own reference.
C_HEADER = "c.h"
#: These need no comment: constructors for the library, moves, overloads for constants, and the protocol of co_await.
SELF_EVIDENT = re.compile(r"detail::|operator(=|\*|->)|&&( other)?\) noexcept|const&$|await_(suspend|resume)")


def declarations(lines, indent):
    """Each declaration at this depth: its comment, its code on one line without a body, and the number of its last line."""
    comment, code = [], []
    for number, line in enumerate(lines):
        if not code and not re.match(indent + r"(///|[\w\[~])", line):
            comment = []
            continue
        text, _, behind = line.strip().partition("///< ")
        if text.startswith("///"):
            comment.append(text[4:])
            continue
        code.append(text.strip())
        if behind or text.endswith((";", "{", "}")):
            whole = re.split(r" : \w+_\(|(?<!=) \{(?: |$|\})|[;,]$", " ".join(code).replace("[[nodiscard]] ", ""))[0]
            yield "\n".join(comment) or behind, whole, number
            comment, code = [], []


def name_of(code):
    code = re.sub(r"^template <.*?> ", "", code)
    return (re.match(r"(?:enum class|class|struct|using) ([\w<>]+)", code) or re.search(r"(\w+)\(", code))[1]


def members(lines):
    public = re.split(r"^ private:|^\};", "\n".join(lines), flags=re.M)[0]
    for comment, code, _ in declarations(public.splitlines(), "  "):
        assert comment or SELF_EVIDENT.search(code), f"no comment explains `{code}`"
        if comment:
            yield f"- `{code}`<br>\n  " + comment.replace("\n", "\n  ")


def header(name):
    text = re.sub(r"^namespace detail \{.*?^\}  // namespace detail$", "", (INCLUDE / name).read_text(), flags=re.M | re.S)
    yield f"## `<quorate/{name}>`"
    yield re.sub(r"^///? ?", "", re.search(r"(^//.*\n)+", text, re.M)[0], flags=re.M).strip()
    lines = text.partition("namespace quorate::v1 {")[2].splitlines()
    for comment, code, last in declarations(lines, ""):
        assert comment, f"no comment explains `{code}`"
        yield from (f"### `{name_of(code)}`", f"```cpp\n{code}\n```", comment)
        if re.search(r"(class|struct) [\w<>]+( : \w+)?$", code):
            yield "\n".join(members(lines[last + 1:]))


def parts():
    assert sorted([*ORDER, C_HEADER]) == sorted(path.name for path in INCLUDE.iterdir())
    return [part for name in ORDER for part in header(name)]
