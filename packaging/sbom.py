"""Prints a CycloneDX 1.5 software bill of materials, and copies the licenses of its components."""

import argparse
import dataclasses
import json
import os
import pathlib
import platform
import shutil
import subprocess
import sys
import urllib.parse


@dataclasses.dataclass
class Component:
    name: str
    version: str
    url: str
    licenses: list  # of paths

    def describe(self):
        return {"type": "library", "bom-ref": self.name, "name": self.name, "version": self.version, "purl": self.url}

    def copy_licenses(self, folder):
        if not self.licenses:
            sys.exit(f"sbom.py: {self.name} has no license file")
        (folder / self.name).mkdir(parents=True, exist_ok=True)
        for path in self.licenses:
            shutil.copyfile(path, folder / self.name / path.name)


def output_of(*command):
    return subprocess.run(command, capture_output=True, text=True).stdout


def package_of(path):
    """dpkg knows a library of Debian 12 either under /lib or under /usr/lib."""
    real = os.path.realpath(path)
    found = output_of("dpkg-query", "--search", real, real.removeprefix("/usr"))
    if not found:
        sys.exit(f"sbom.py: no Debian package has {path}")
    return found.split(":")[0]


def debian_component(package, sysroot):
    """Vulnerability scanners look up the source package, which is the qualifier `upstream`."""
    version, architecture, source = output_of("dpkg-query", "--show", "--showformat=${Version} ${Architecture} ${source:Package}\n", package).split()[:3]
    release = platform.freedesktop_os_release()
    qualifiers = urllib.parse.urlencode({"arch": architecture, "distro": f"{release['ID']}-{release['VERSION_ID']}", "upstream": source})
    url = f"pkg:deb/{release['ID']}/{urllib.parse.quote(package)}@{urllib.parse.quote(version)}?{qualifiers}"
    return Component(package, version, url, [pathlib.Path(f"{sysroot}/usr/share/doc/{package}/copyright")])


def gcc_component(version: str) -> Component:
    """libstdc++ and libgcc. Debian's file has their license, which is the same in every version."""
    return Component("gcc", version, f"pkg:generic/gcc@{version}", [pathlib.Path("/usr/share/doc/libstdc++6/copyright")])


def go_component(name, version, folder):
    licenses = [path for path in pathlib.Path(folder).iterdir() if path.name.startswith(("LICENSE", "NOTICE", "PATENTS"))]
    return Component(name, version, f"pkg:golang/{name}@{urllib.parse.quote(version)}", licenses)


def go_components(module):
    """The standard library and the modules that are linked into the tools of a Go module."""
    def go(*words):
        return subprocess.check_output(["go", "-C", module, *words], text=True).splitlines()

    version, root = go("env", "GOVERSION", "GOROOT")
    linked = go("list", "-buildvcs=false", "-deps", "-f", "{{with .Module}}{{.Path}} {{.Version}} {{.Dir}}{{end}}", "tool")
    modules = [go_component(*line.split(maxsplit=2)) for line in sorted(set(linked))]
    return [go_component("stdlib", version.removeprefix("go"), root), *modules]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("version")
    parser.add_argument("files", nargs="+", help="each stands for the Debian package that has it")
    parser.add_argument("--sysroot", default="", help="where those packages are unpacked")
    parser.add_argument("--gcc", metavar="VERSION", help="also describes the runtime libraries of this GCC")
    parser.add_argument("--go-tools", metavar="MODULE", help="also describes the tools of the Go module in this folder")
    parser.add_argument("--licenses", type=pathlib.Path, help="gets a folder for each component")
    options = parser.parse_args()

    components = [debian_component(package, options.sysroot) for package in sorted({package_of(path) for path in options.files})]
    if options.gcc:
        components.append(gcc_component(options.gcc))
    if options.go_tools:
        components += go_components(options.go_tools)
    if options.licenses:
        for component in components:
            component.copy_licenses(options.licenses)
    quorate = {"type": "application", "bom-ref": "quorate", "name": "quorate", "version": options.version,
               "licenses": [{"license": {"id": "Apache-2.0"}}]}
    print(json.dumps({"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1, "metadata": {"component": quorate},
                      "components": [component.describe() for component in components],
                      "dependencies": [{"ref": "quorate", "dependsOn": [component.name for component in components]}]}, indent=2))


if __name__ == "__main__":
    main()
