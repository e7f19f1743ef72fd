"""etcd's own test suites: built from its published modules, and each test run as a process with a network of its own. As a program: builds
them."""

import os
import pathlib
import re
import shutil
import subprocess

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[3]
BUILD = ROOT / "build" / "conformance"
TOOLS = BUILD / "bin"
SOURCES = "go.etcd.io/etcd/tests/v3"
PROGRAMS = {"etcd": "server", "etcdctl": "etcdctl", "etcdutl": "etcdutl"}  # name in the suites, and the module's name
SECONDS = 240  # for one process; the slowest test takes etcd a minute

# The files of each suite whose tests are run.
FILES = {
    "common": ["*_test.go"],
    "e2e": ["ctl_v3_*_test.go", "v3_curl_*_test.go", "http_health_check_test.go", "metrics_test.go", "v3_cipher_suite_test.go",
            "cmux_test.go"],
}

# With -test.v=test2json each line of a result begins with this byte, also when a test has written half a line before.
RESULT = re.compile(r"\x16\s*--- (PASS|FAIL|SKIP): (\S+) \(")
OUTCOMES = {"PASS": "passed", "FAIL": "failed", "SKIP": "skipped"}
# After a failure a suite skips the rest of its process with this text.
AFTER_FAILURE = "Found leaked goroutined BEFORE test"


def go(*arguments):
    environment = {**os.environ, "GOFLAGS": "-buildvcs=false " + os.environ.get("GOFLAGS", ""), "GOTOOLCHAIN": "local"}
    return subprocess.run(["go", *arguments], cwd=HERE, env=environment, check=True, stdout=subprocess.PIPE, text=True).stdout


def build(with_server):
    """Builds the suites and etcd's programs, and returns the folder with the suites' sources."""
    TOOLS.mkdir(parents=True, exist_ok=True)
    modules = [module for program, module in PROGRAMS.items() if program != "etcd" or with_server]
    go("build", "-o", f"{TOOLS}/", *(f"go.etcd.io/etcd/{module}/v3" for module in modules))
    go("test", "-c", "-tags", "e2e", "-o", f"{TOOLS}/", *(f"{SOURCES}/{suite}" for suite in FILES))
    return pathlib.Path(go("list", "-m", "-f", "{{.Dir}}", SOURCES).strip())


def tests(sources, suite):
    """The names of a suite's tests, in the order of its files."""
    files = sorted({file for pattern in FILES[suite] for file in (sources / suite).glob(pattern)})
    names = [name for file in files for name in re.findall(r"^func (Test\w+)\(\w+ \*testing\.T\)", file.read_text(), re.M)]
    return [name for name in names if name != "TestMain"]


class System:
    """The system that the suites test: a binary called `etcd`, with etcd's own etcdctl and etcdutl beside it."""

    def __init__(self, name, binary, sources, quick):
        self.folder = BUILD / name
        self._sources = sources
        self._quick = quick
        shutil.rmtree(self.folder, ignore_errors=True)
        (self.folder / "bin").mkdir(parents=True)
        for program, module in PROGRAMS.items():
            (self.folder / "bin" / program).symlink_to(binary if program == "etcd" else TOOLS / module)

    def run(self, suite, test):
        """Runs one test and returns the outcomes of its innermost subtests. Subtests that were skipped only because another had failed
        before run again, each alone."""
        outcomes, skipped = self._process(suite, test)
        for name in skipped:
            outcomes |= self._process(suite, name)[0]
        return innermost(outcomes)

    def _process(self, suite, name):
        # The suites look for ../fixtures, and put unix sockets into their working directory.
        log = f"{suite}.{name.replace('/', '.')}"[:200]
        work = self.folder / "work" / log
        (work / "run").mkdir(parents=True)
        (work / "tmp").mkdir()
        (work / "fixtures").symlink_to(self._sources / "fixtures")
        pattern = "/".join(f"^{re.escape(part)}$" for part in name.split("/"))
        command = [TOOLS / f"{suite}.test", f"-bin-dir={self.folder / 'bin'}", "-test.v=test2json", f"-test.run={pattern}",
                   f"-test.timeout={SECONDS}s"]
        environment = {**os.environ, "TMPDIR": str(work / "tmp"), "E2E_TEST_MINIMAL": str(self._quick).lower()}
        # All processes of a test end with it, because they have a process namespace of their own.
        inside = ["unshare", *(["--map-root-user"] if os.geteuid() != 0 else []), "--net", "--pid", "--fork", "--kill-child",
                  "--mount-proc", "sh", "-c", 'ip link set lo up; "$@"', "sh"]
        output = self.folder / f"{log}.log"
        with output.open("wb") as file:
            subprocess.run([*inside, *command], cwd=work / "run", env=environment, stdin=subprocess.DEVNULL, stdout=file,
                           stderr=subprocess.STDOUT)
        shutil.rmtree(work, ignore_errors=True)
        return read(output.read_text(errors="replace"), name)


def read(text, name):
    """The outcomes in the output of a test, and the names of those that were skipped because of an earlier failure."""
    outcomes = {test: OUTCOMES[word] for word, test in RESULT.findall(text)}
    parts = re.split(r"\x16=== (?:RUN|NAME|CONT) +(\S+)\n", text)
    # A process that ended early has no result for the tests that were running.
    for test in parts[1::2] or [name]:
        outcomes.setdefault(test, "failed")
    return outcomes, [test for test, said in zip(parts[1::2], parts[2::2]) if AFTER_FAILURE in said and test != name]


def innermost(outcomes):
    """Without the tests that only report for their subtests. One that failed by itself stays."""
    def below(name):
        return [outcome for other, outcome in outcomes.items() if other.startswith(name + "/")]
    return {name: outcome for name, outcome in outcomes.items()
            if not below(name) or outcome == "failed" and "failed" not in below(name)}


if __name__ == "__main__":
    build(with_server=False)
