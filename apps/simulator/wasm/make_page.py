#!/usr/bin/env python3
"""Writes the lessons and the playground as one file that needs no server: apps/simulator/wasm/make_page.py SIMULATOR.WASM PAGE.HTML

A browser refuses to load modules and WebAssembly for a page opened from disk, so everything is inlined.
"""

import base64
import pathlib
import re
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
PAGE = HERE.parent / "page"
MODULES = {file.name: file for file in PAGE.rglob("*.js")} | {"server.js": HERE / "server.js", "simulator.mjs": HERE / "simulator.mjs"}
IMPORT = re.compile(r'^import \{ (.*) \} from ".*/(.*)";\n', re.M)
EXPORT = re.compile(r"^export ((?:async )?function|class|const) ([\w$]+)", re.M)
# The page cannot make network requests, not even to its own host.
POLICY = ("default-src 'none'; script-src 'unsafe-inline' 'wasm-unsafe-eval'; style-src 'unsafe-inline'; img-src data:; "
          "base-uri 'none'; form-action 'none'")


def add_module(name, done):
    """Appends the dependencies of `name`, and then the module itself, as functions that return their exports."""
    if name in done:
        return
    done[name] = ""  # a cycle would find an empty module
    text = MODULES[name].read_text()
    imports = IMPORT.findall(text)
    for _, needed in imports:
        add_module(needed, done)
    exported = ", ".join(found[1] for found in EXPORT.findall(text))
    inside = EXPORT.sub(r"\1 \2", IMPORT.sub("", text))
    taken = "".join(f'const {{ {names.replace(" as ", ": ")} }} = modules["{needed}"];\n' for names, needed in imports)
    del done[name]  # it must come after the modules that it needs
    done[name] = f'modules["{name}"] = (() => {{\n{taken}{inside}return {{ {exported} }};\n}})();\n'


def compress(file):
    """Returns the file in gzip format. Zopfli's output is about 5 % smaller than zlib's."""
    return subprocess.run(["zopfli", "--i1", "-c", file], check=True, stdout=subprocess.PIPE).stdout


def make_page(simulator):
    modules = {}
    add_module("main.js", modules)
    packed = base64.b64encode(compress(simulator)).decode()
    icon = base64.b64encode((PAGE / "icon.svg").read_bytes()).decode()
    page = (PAGE / "index.html").read_text()
    for old, new in {
        '<meta charset="utf-8">': f'<meta charset="utf-8">\n<meta http-equiv="Content-Security-Policy" content="{POLICY}">',
        'href="icon.svg"': f'href="data:image/svg+xml;base64,{icon}"',
        '<link rel="stylesheet" href="look.css">': f"<style>\n{(PAGE / 'look.css').read_text()}</style>",
        '<link rel="stylesheet" href="style.css">': f"<style>\n{(PAGE / 'style.css').read_text()}</style>",
        '<script type="module" src="main.js"></script>\n': "",
        "</body>": f'<script type="text/plain" id="simulator">{packed}</script>\n<script type="module">\nconst modules = {{}};\n'
                   f"{''.join(modules.values())}</script>\n</body>",
    }.items():
        if page.count(old) != 1:
            raise SystemExit(f"index.html must have {old} once")
        page = page.replace(old, new)
    return page


if __name__ == "__main__":
    simulator, page = map(pathlib.Path, sys.argv[1:])
    page.parent.mkdir(exist_ok=True)
    page.write_text(make_page(simulator))
