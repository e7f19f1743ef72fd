"""The commands of docs/operating/helm.md."""

import pathlib
import re

GUIDE = pathlib.Path(__file__).resolve().parents[2] / "docs/operating/helm.md"
BLOCKS = re.findall(r"^ *```sh\n(.*?)^ *```", GUIDE.read_text(), re.S | re.M)


def block_with(text):
    found = [block for block in BLOCKS if text in block]
    assert len(found) == 1, f"{len(found)} blocks of {GUIDE.name} contain {text!r}"
    return found[0]


def fill_in(block, placeholders):
    """Replaces each word in capitals. The key for MY-CLAIM is my_claim."""
    return re.sub(r"\b[A-Z][A-Z-]+\b", lambda word: str(placeholders[word[0].lower().replace("-", "_")]), block)
