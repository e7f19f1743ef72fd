"""The client programs of five languages: how each is built and run. As a program: builds all."""

import pathlib
import shutil
import subprocess
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
BUILD = HERE.parents[2] / "build" / "full_speed"


def jars():
    return f"{BUILD}/java:{BUILD}/java/lib/*"


# Name, needed tools, commands that build it (each in its folder here), command that runs it.
CLIENTS = {
    "go": (["go"], [["go", "build", "-buildvcs=false", "-o", f"{BUILD}/go", "."]], [f"{BUILD}/go"]),
    "java": (["javac", "mvn"], [
        ["mvn", "-q", "-B", "dependency:copy-dependencies", f"-DoutputDirectory={BUILD}/java/lib"],
        ["javac", "-cp", jars(), "-d", f"{BUILD}/java", "FullSpeed.java"]], ["java", "-Xmx1g", "-cp", jars(), "FullSpeed"]),
    "node": (["node", "npm"], [
        ["cp", "-r", ".", f"{BUILD}/node"],
        ["npm", "ci", "--silent", "--prefix", f"{BUILD}/node"]], ["node", f"{BUILD}/node/full_speed.js"]),
    "rust": (["cargo"], [["cargo", "build", "--quiet", "--locked", "--target-dir", f"{BUILD}/rust"]],
             [f"{BUILD}/rust/debug/full_speed"]),
    "python": ([], [], [sys.executable, f"{HERE}/full_speed.py"]),
}


def build(name):
    """Builds a client unless it was built from these sources before. Returns False if it cannot be built."""
    tools, commands, _ = CLIENTS[name]
    BUILD.mkdir(parents=True, exist_ok=True)
    if missing := [tool for tool in tools if shutil.which(tool) is None]:
        print(f"no {name} client: {' and '.join(missing)} not installed", file=sys.stderr)
        return False
    sources = b"".join(path.read_bytes() for path in sorted((HERE / name).rglob("*")) if path.is_file())
    stamp = BUILD / f"{name}.built"
    if stamp.exists() and stamp.read_bytes() == sources:
        return True
    began = time.monotonic()
    if name != "go":
        (BUILD / name).mkdir(parents=True, exist_ok=True)
    for command in commands:
        if subprocess.run(command, cwd=HERE / name).returncode != 0:
            print(f"no {name} client: `{' '.join(command)}` failed in {HERE / name}", file=sys.stderr)
            return False
    stamp.write_bytes(sources)
    print(f"built the {name} client in {time.monotonic() - began:.0f} s", flush=True)
    return True


if __name__ == "__main__":
    sys.exit(0 if all([build(name) for name in sys.argv[1:] or CLIENTS]) else 1)
