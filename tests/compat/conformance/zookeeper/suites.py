"""The test suites of kazoo and go-zookeeper. Each file of kazoo's tests, and each test of go-zookeeper's, runs as a process with a
network of its own."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import venv
import xml.etree.ElementTree

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[3]
BUILD = ROOT / "build" / "conformance" / "zookeeper"
VERSION = "3.9.6"  # of the ZooKeeper that bench/peers/zookeeper/pom.xml names


class System:
    """The system that the suites test. They start servers with `java`: the one that `environment` puts on the PATH."""

    def __init__(self, name, environment):
        self.name = name
        self.folder = BUILD / name
        self._environment = environment
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)

    def run(self, name, command, environment):
        """Runs a command in an empty folder, and returns what it prints."""
        # All processes of a test end with it, because they have a process namespace of their own. And the test ends with this program.
        inside = ["setpriv", "--pdeathsig", "KILL", "unshare", *(["--map-root-user"] if os.geteuid() != 0 else []), "--net", "--pid",
                  "--fork", "--kill-child", "--mount-proc", "sh", "-c", 'ip link set lo up; "$@"', "sh"]
        log = self.folder / f"{name}.log"
        # Servers put sockets below it, whose paths must be short.
        with log.open("wb") as file, tempfile.TemporaryDirectory(prefix="zk-", ignore_cleanup_errors=True) as work:
            subprocess.run([*inside, *command], cwd=work, env={**os.environ, "TMPDIR": work, **environment, **self._environment},
                           stdin=subprocess.DEVNULL, stdout=file, stderr=subprocess.STDOUT)
        return log.read_text(errors="replace")


class Kazoo:
    """Tests are named kazoo.FILE.CLASS.TEST. `left_out`: names of classes or tests."""

    PYTHON = BUILD / "python" / "bin" / "python"
    SECONDS = 120  # for one test; the slowest takes ZooKeeper 45 s

    def __init__(self, left_out=()):
        self._choice = " and ".join(f"not {name.split('.')[-1]}" for name in left_out if name.startswith("kazoo."))
        wanted = (HERE / "requirements.txt").read_text()
        installed = BUILD / "requirements.txt"
        if not installed.exists() or installed.read_text() != wanted:
            print("installing kazoo and what its tests need under build/conformance/zookeeper", flush=True)
            venv.create(self.PYTHON.parents[1], clear=True, with_pip=True)
            subprocess.run([self.PYTHON, "-m", "pip", "install", "-q", "--disable-pip-version-check", "--no-compile", "-r",
                            HERE / "requirements.txt"], check=True)
            installed.write_text(wanted)
        self._folder = next(self.PYTHON.parents[1].glob("lib/*/site-packages/kazoo/tests"))

    def parts(self):
        """The parts that can run by themselves. The longest first, so that nothing waits for it at the end."""
        files = sorted(self._folder.glob("test_*.py"), key=lambda file: file.stat().st_size, reverse=True)
        return [f"kazoo.{file.stem.removeprefix('test_')}" for file in files]

    def run(self, system, name):
        """The outcomes of a file of tests."""
        file = name.removeprefix("kazoo.")
        report = system.folder / f"{name}.xml"
        # CI and ZOOKEEPER_VERSION tell the suite for which version it chooses its tests.
        system.run(name, [self.PYTHON, "-m", "pytest", "-p", "no:cacheprovider", "-p", "patient_start", f"--timeout={self.SECONDS}",
                          f"--junitxml={report}", "-k", self._choice, f"{self._folder}/test_{file}.py"],
                   {"CI": "true", "ZOOKEEPER_VERSION": VERSION, "PYTHONPATH": str(HERE)})
        return read_report(report.read_text()) if report.exists() else {name: "failed"}


def read_report(text):
    """The outcomes in a report of pytest."""
    outcomes = {}
    for case in xml.etree.ElementTree.fromstring(text).iter("testcase"):
        name = re.sub(r"^(.*\.)?test_", "kazoo.", case.get("classname")) + "." + case.get("name")
        kinds = {child.tag for child in case}
        outcomes[name] = "failed" if kinds & {"failure", "error"} else "skipped" if "skipped" in kinds else "passed"
    return outcomes


class GoZookeeper:
    """Tests are named go.TEST. Tests without a server are left out."""

    MODULE = "github.com/go-zookeeper/zk"
    PROGRAM = BUILD / "zk.test"
    SECONDS = 400  # one test writes 20,000 times, one after the other

    def __init__(self):
        """Its function for `srvr` wants the date of the server's build as ZooKeeper 3.5 wrote it, and each test needs that function. So
        a copy of the sources with today's form is compiled."""
        described = subprocess.run(["go", "mod", "download", "-json", self.MODULE], cwd=HERE, check=True, stdout=subprocess.PIPE)
        sources = BUILD / "go-zookeeper"
        shutil.rmtree(sources, ignore_errors=True)
        shutil.copytree(json.loads(described.stdout)["Dir"], sources, copy_function=shutil.copyfile)
        sources.chmod(0o755)
        words = sources / "flw.go"
        words.write_text(words.read_text().replace(r"\d\d/\d\d/\d\d\d\d", r"\d\d\d\d-\d\d-\d\d").replace("01/02/2006", "2006-01-02"))
        subprocess.run(["go", "test", "-c", "-o", self.PROGRAM, "."], cwd=sources, check=True,
                       env={**os.environ, "GOFLAGS": "-buildvcs=false -mod=mod", "GOTOOLCHAIN": "local"})

    def parts(self):
        names = subprocess.run([self.PROGRAM, "-test.list", "^TestIntegration_"], check=True, capture_output=True, text=True)
        return [f"go.{name}" for name in names.stdout.split()]

    def run(self, system, name):
        text = system.run(name, [self.PROGRAM, "-test.v", f"-test.run=^{name.removeprefix('go.')}$", f"-test.timeout={self.SECONDS}s"],
                          {"ZOOKEEPER_BIN_PATH": str(HERE)})
        outcome = re.search(r"^--- (PASS|SKIP): ", text, re.M)
        return {name: {"PASS": "passed", "SKIP": "skipped"}[outcome.group(1)] if outcome else "failed"}
