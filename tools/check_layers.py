#!/usr/bin/env python3
"""Checks the tree against tools/layers.toml. Rejects includes that it does not allow, cycles between folders (subfolders
included), protocol names in folders that serve all, and what breaks one of the three rules of the tree:

1. The platform and the server include no product, and no product includes another.
2. Inside a product, no folder includes a higher layer. Pure folders include only pure ones.
3. The larger folders have a README.

It also checks that each namespace in src is named after its folder.

    tools/check_layers.py [--root DIR]   one line per violation, exit code 1 if there is any
"""

import argparse
import collections
import pathlib
import re
import sys
import tomllib

INCLUDE = re.compile(r'^\s*#\s*include\s+([<"])([^>"]+)[>"]')
TEST_FILE = re.compile(r"_test\.cc$|_for_test\.h$")  # not part of what ships
NAMESPACE = re.compile(r"^namespace quorate((?:::\w+)*) \{$", re.M)
SOURCE_FILE = re.compile(r"(?!test_.*\.py$|.*_test\.py$).*\.(h|cc|py)")
COMMENT = re.compile(r'//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"', re.S)


def without_comments(text):
    """The text with comments replaced by blanks. Lines and string literals keep their place, because includes use them."""

    def blank(match):
        found = match.group(0)
        return found if found.startswith('"') else re.sub(r"[^\n]", " ", found)

    return COMMENT.sub(blank, text)


def find_cycle(edges):
    """One cycle of the graph {node: set of nodes} as a list whose ends are equal, or None."""
    done, path = set(), []

    def visit(node):
        if node in path:
            cycle = path[path.index(node):]
            first = cycle.index(min(cycle))
            return cycle[first:] + cycle[:first + 1]
        if node in done:
            return None
        path.append(node)
        for target in sorted(edges.get(node, ())):
            cycle = visit(target)
            if cycle:
                return cycle
        path.pop()
        done.add(node)
        return None

    for start in sorted(edges):
        cycle = visit(start)
        if cycle:
            return cycle
    return None


class Layers:
    def __init__(self, root, rules):
        self.root = root
        self.folders = rules["folder"]
        self.pure = rules.get("pure", {"headers": [], "names": []})
        self.external = rules.get("external", [])
        self.pure_name = re.compile(r"\b(" + "|".join(map(re.escape, self.pure["names"])) + r")\b")
        neutral = rules.get("neutral", {"names": [], "folders": []})
        self.neutral_folders = neutral["folders"]
        self.protocol_name = re.compile("|".join(neutral["names"]) or r"(?!)", re.I)
        self.products = rules.get("products", {"names": [], "layers": [], "pure": []})
        self.limits = rules.get("limits")
        self.namespaces = rules.get("namespaces")
        self.violations = []
        self.edges = {}  # directory -> included directory -> the place of one such include

    def check(self):
        self.check_rules()
        for top in ("src", "apps", "tests/model", "tests/system/formats"):
            for path in sorted((self.root / top).rglob("*")):
                if path.suffix in (".h", ".cc"):
                    self.check_file(path)
        for folder in self.neutral_folders:
            for path in sorted((self.root / "src" / folder).rglob("*")):
                if path.is_file() and self.folder_of(path.parent.relative_to(self.root / "src").as_posix()) == folder:
                    self.check_names(path)
        if self.limits:
            self.check_readmes()
        cycle = find_cycle(self.edges)
        if cycle:
            places = ", ".join(self.edges[source][target] for source, target in zip(cycle, cycle[1:]))
            self.violations.append(f"cycle between folders: {' -> '.join(cycle)} ({places})")
        return self.violations

    def check_rules(self):
        for name, rule in self.folders.items():
            for target in rule["may"] + rule.get("test", []):
                if target not in self.folders:
                    self.violations.append(f"tools/layers.toml: {name} may include {target}, which has no entry")
            product, layer = self.product_of(name)
            if product and layer in self.products["pure"] and not rule.get("pure"):
                self.violations.append(f"tools/layers.toml: {name} must be pure, as {layer} is in every product")
            for target in rule["may"]:
                if reason := self.objection(name, target):
                    self.violations.append(f"tools/layers.toml: {name} may not include {target}: {reason}")
        cycle = find_cycle({name: set(rule["may"]) for name, rule in self.folders.items()})
        if cycle:
            self.violations.append(f"tools/layers.toml allows a cycle: {' -> '.join(cycle)}")

    def product_of(self, folder):
        """("etcd", "store") for etcd/store; (None, None) for a folder of no product."""
        top, _, rest = folder.partition("/")
        return (top, rest.partition("/")[0]) if top in self.products["names"] else (None, None)

    def objection(self, folder, target):
        """Why the table must not allow this edge, or None."""
        if self.folders[folder].get("pure") and not self.folders.get(target, {"pure": True}).get("pure"):
            return "a pure folder includes only pure ones"
        if folder.startswith(("apps/", "tests/", "simulator/")):
            return None
        (product, layer), (other_product, other_layer) = self.product_of(folder), self.product_of(target)
        if other_product not in (None, product):
            return f"only programs and src/simulator know {other_product} from outside"
        if "sim" not in folder.split("/") and (other_layer == "sim" or target.startswith(("tests/", "simulator/"))):
            return "a node includes nothing of the simulator"
        heights = {name: height for height, names in enumerate(self.products["layers"]) for name in names.split()}
        if layer in heights and heights.get(other_layer, 0) > heights[layer]:
            return "it is a higher layer of the product"
        return None

    def check_readmes(self):
        sources = collections.Counter(
            path.parent.relative_to(self.root)
            for top in ("src", "apps", "tests", "bench", "tools") for path in (self.root / top).rglob("*")
            if SOURCE_FILE.fullmatch(path.name) and not TEST_FILE.search(path.name))
        for directory, count in sorted(sources.items()):
            if count > self.limits["sources_without_readme"] and not (self.root / directory / "README.md").is_file():
                self.violations.append(f"{directory} has {count} source files: give it a README.md of a few lines")

    def folder_of(self, directory):
        """The folder (an entry of the rules) that a directory belongs to. It includes the subfolders that its entry names."""
        parent, _, last = directory.rpartition("/")
        if directory not in self.folders and last in self.folders.get(parent, {}).get("subfolders", []):
            return parent
        return directory

    def check_file(self, path):
        relative = path.relative_to(self.root)
        directory = relative.parent.as_posix().removeprefix("src/")
        folder = self.folder_of(directory)
        if folder not in self.folders:
            self.violations.append(f"{relative}: folder {folder} has no entry in tools/layers.toml")
            return
        is_test = bool(TEST_FILE.search(relative.name))
        if self.namespaces is not None and relative.parts[0] == "src" and not is_test:
            self.check_namespace(relative, folder, NAMESPACE.findall(path.read_text()))
        for number, line in enumerate(without_comments(path.read_text()).splitlines(), 1):
            where = f"{relative}:{number}"
            include = INCLUDE.match(line)
            if include and include.group(1) == '"':
                self.check_own(where, directory, is_test, include.group(2))
            elif include:
                self.check_external(where, folder, is_test, include.group(2))
            elif self.folders[folder].get("pure") and not is_test:
                name = self.pure["names"] and self.pure_name.search(line)
                if name:
                    self.violations.append(f"{where}: {name.group(1)} in {folder}, which is pure: it comes in through env")

    def check_namespace(self, file, folder, namespaces):
        """Only the last namespace of a file counts. The earlier ones hold forward declarations."""
        if not namespaces:
            return
        names, path = namespaces[-1].split("::")[1:], file.parent.parts[1:]
        exceptions = self.namespaces.get(folder, []) + self.namespaces.get(path[0], [])
        remaining = iter(path)
        is_path = names and all(name in remaining for name in names) and (names[0] == path[0] or not self.product_of(folder)[0])
        if not is_path and "::".join(names) not in exceptions:
            self.violations.append(f"{file}: namespace quorate{namespaces[-1]} is not named after its folder")

    def check_names(self, path):
        for number, line in enumerate(path.read_text().splitlines(), 1):
            name = self.protocol_name.search(line)
            if name:
                self.violations.append(f"{path.relative_to(self.root)}:{number}: {name.group(0)} in a folder that serves "
                                       "every protocol: say what holds of which, not who")

    def check_own(self, where, directory, is_test, target):
        folder = self.folder_of(directory)
        if target.endswith(".pb.h") or target.startswith("quorate/"):
            self.check_external(where, folder, is_test, target)
            return
        if folder.startswith("apps/") and (self.root / folder / target).is_file():
            target = f"{folder}/{target}"  # an application's own headers stand beside it
        elif not (self.root / "src" / target).is_file() and not (target.startswith("tests/") and (self.root / target).is_file()):
            self.violations.append(f'{where}: "{target}" is no file under src/ (includes are written from there)')
            return
        included_directory = pathlib.PurePosixPath(target).parent.as_posix()
        included = self.folder_of(included_directory)
        if included_directory != directory and not is_test:
            self.edges.setdefault(directory, {}).setdefault(included_directory, where)
        if TEST_FILE.search(target) and not is_test:
            self.violations.append(f"{where}: {target} is for tests only")
        if included == folder:
            return
        rule = self.folders[folder]
        if is_test:
            if included not in rule["may"] + rule.get("test", []):
                self.violations.append(f"{where}: a test of {folder} may not include {included} ({target})")
            return
        if included not in rule["may"]:
            self.violations.append(f"{where}: {folder} may not include {included} ({target})")

    def check_external(self, where, folder, is_test, target):
        if re.fullmatch(r"[a-z_0-9]+", target):  # a C++ standard header
            if self.folders[folder].get("pure") and not is_test and target in self.pure["headers"]:
                self.violations.append(f"{where}: <{target}> in {folder}, which is pure")
            return
        for rule in self.external:
            if any(target.endswith(p[1:]) if p[0] == "*" else target.startswith(p) for p in rule["prefixes"]):
                if folder not in rule["folders"] and not (is_test and rule.get("tests")):
                    self.violations.append(f"{where}: {folder} may not include {rule['name']} (<{target}>)")
                return
        self.violations.append(f"{where}: <{target}> belongs to no dependency that tools/layers.toml names")


def main():
    parser = argparse.ArgumentParser(description="Checks the tree against tools/layers.toml.")
    parser.add_argument("--root", type=pathlib.Path, default=pathlib.Path(__file__).resolve().parent.parent)
    root = parser.parse_args().root
    rules = tomllib.loads((root / "tools/layers.toml").read_text())
    violations = Layers(root, rules).check()
    print("\n".join(violations) if violations else "layers: no forbidden edge, no cycle")
    return 1 if violations else 0


if __name__ == "__main__":
    sys.exit(main())
