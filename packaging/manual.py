#!/usr/bin/env python3
"""Copies the manual from the current directory, a checkout, into a package's folder.

A package has no sources or tests. So a link to one of those becomes text with its path in the repository.
"""

import argparse
import pathlib
import re
import shutil

RELATIVE_LINK = re.compile(r"\[([^\[\]]+)\]\(([\w./-]+)(?:#[\w-]*)?\)")


def without_dead_links(page: pathlib.Path, folder: pathlib.Path) -> str:
    """The text of `page`, which is below the absolute path `folder`."""
    def replace(link: re.Match[str]) -> str:
        target = (page.parent / link[2]).resolve()
        source = target.relative_to(folder)
        if target.exists() or not source.exists():  # the latter is no link, but code such as a lambda
            return link[0]
        path = f"`{source}`"
        return path if link[1] == path else f"{link[1]} ({path} in the repository)"

    return RELATIVE_LINK.sub(replace, page.read_text())


def copy_manual(folder: pathlib.Path) -> None:
    """`folder` is an absolute path, and has no other files yet."""
    shutil.copytree("docs", folder / "docs")
    for page in pathlib.Path().glob("*.md"):
        shutil.copy(page, folder)
    for page in folder.rglob("*.md"):
        page.write_text(without_dead_links(page, folder))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=pathlib.Path)
    copy_manual(parser.parse_args().folder.resolve())
