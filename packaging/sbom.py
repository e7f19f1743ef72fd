"""sbom.py VERSION FILE...: prints a CycloneDX 1.5 software bill of materials. Each FILE stands for the Debian package that has it."""

import json
import os
import platform
import subprocess
import sys
import urllib.parse


def output_of(*command):
    return subprocess.run(command, capture_output=True, text=True).stdout


def package_of(path):
    """dpkg knows a library of Debian 12 either under /lib or under /usr/lib."""
    real = os.path.realpath(path)
    found = output_of("dpkg-query", "--search", real, real.removeprefix("/usr"))
    if not found:
        sys.exit(f"sbom.py: no Debian package has {path}")
    return found.split(":")[0]


def component_of(package):
    """Vulnerability scanners look up the source package, which is the qualifier `upstream`."""
    version, architecture, source = output_of("dpkg-query", "--show", "--showformat=${Version} ${Architecture} ${source:Package}\n", package).split()[:3]
    release = platform.freedesktop_os_release()
    qualifiers = urllib.parse.urlencode({"arch": architecture, "distro": f"{release['ID']}-{release['VERSION_ID']}", "upstream": source})
    url = f"pkg:deb/{release['ID']}/{urllib.parse.quote(package)}@{urllib.parse.quote(version)}?{qualifiers}"
    return {"type": "library", "bom-ref": package, "name": package, "version": version, "purl": url}


def main(version, *files):
    packages = sorted({package_of(path) for path in files})
    quorate = {"type": "application", "bom-ref": "quorate", "name": "quorate", "version": version, "licenses": [{"license": {"id": "Apache-2.0"}}]}
    print(json.dumps({"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1, "metadata": {"component": quorate},
                      "components": [component_of(package) for package in packages],
                      "dependencies": [{"ref": "quorate", "dependsOn": packages}]}, indent=2))


if __name__ == "__main__":
    main(*sys.argv[1:])
