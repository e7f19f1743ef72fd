"""Measures one build, and writes docs/start/benchmarks.md with its pictures. This takes an hour on two idle cores.

Each job runs another benchmark's script. Its results are saved in build/bench, in a folder named after the checksum of the programs and
the scale. A later run of the same build measures only what is missing. A job that fails is shown as not measured.
"""

import argparse
import contextlib
import datetime
import hashlib
import json
import os
import pathlib
import platform
import re
import signal
import subprocess
import sys
import tempfile
import time

import beside_etcd
import beside_zookeeper
import library
import page_text
from pairs import ROOT, calibrate

from processes import BINARY

SAVED = ROOT / "build" / "bench"
ONLY_WHEN_NAMED = "huge"  # it needs about 45 GB of disk
TIMEOUT_SECONDS = 400  # of a job at scale 1, except the following
LONG_TIMEOUT_SECONDS = {"huge": 7200, "etcd-suites": 3600, "zookeeper-suites": 3600}


def jobs(scale):
    """The script of each job, with its arguments."""
    def rows(script, pairs, part, *names):
        return {name: f"{script} --row={name} --pairs={pairs} --scale={part * scale:g}" for name in names}

    size = page_text.sizes(scale)
    return {
        **rows("beside_etcd", 3, 5, "put-1"),
        **rows("beside_etcd", 3, 1, "put-1000", "range-h2load", "watch", "slow-sync-full"),
        **rows("beside_etcd", 3, 0.3, "kill", "stop"),
        **rows("beside_etcd", 1, 1, "put-16k", "slow-sync"),
        "flush": f"beside_etcd --row=flush --alone --scale={scale:g}",
        "catch-up": f"beside_etcd --row=catch-up --alone --scale={size.catch_up_gib:g}",
        "zookeeper": f"beside_zookeeper --warm --pairs=2 --scale={0.2 * scale:g}",
        "zookeeper-kill": "beside_zookeeper --row=kill --pairs=2",
        **rows("beside_zookeeper", 1, 0.5, "connect"),
        "idle": f"many_ranges --row=idle --ranges={size.idle_ranges} --seconds=6",
        "put": f"many_ranges --row=put --rounds=1 --load-ranges={size.groups} --scale={0.4 * scale:g}",
        "transaction": f"many_ranges --row=transaction --rounds=1 --scale={0.5 * scale:g}",
        "move": f"many_ranges --row=move --scale={scale:g}",
        "one-group": f"library --row=one-group --rounds=2 --milliseconds={max(100, int(1500 * scale))}",
        "many-groups": f"library --row=many-groups --rounds=1 --groups={size.groups} --milliseconds={max(100, int(2000 * scale))} --idle-seconds=3",
        "large": f"large_store --gigabytes={size.large_gb:g} --row=start --row=list --row=backup --row=hash --row=member",
        "huge": f"large_store --gigabytes={size.huge_gb:g} --alone --memory-gib={size.memory_gib} --row=start",
        "etcd-suites": "conformance etcd",
        "zookeeper-suites": "conformance zookeeper",
    }


def describe_setup(scale):
    cpu = re.search(r"^model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text(), re.M)
    commit = subprocess.run(["git", "-C", ROOT, "describe", "--always", "--abbrev=8", "--exclude=*", "--dirty"], capture_output=True, text=True)
    return {"commit": commit.stdout.strip(), "date": datetime.date.today().isoformat(), "scale": scale,
            "cpu": cpu[1] if cpu else platform.machine(), "cores": len(os.sched_getaffinity(0)), "fdatasync_us": round(calibrate()),
            "servers": f"etcd {beside_etcd.peer_version()}, ZooKeeper {beside_zookeeper.peer_version()}", "libraries": library.VERSIONS}


def open_folder(scale):
    """The folder for this build's results. It becomes the latest."""
    programs = BINARY.read_bytes() + library.PROGRAM.read_bytes()
    setup = SAVED / f"{hashlib.sha256(programs).hexdigest()[:12]}-{scale:g}" / "setup.json"
    if not setup.exists():
        setup.parent.mkdir(parents=True, exist_ok=True)
        setup.write_text(json.dumps(describe_setup(scale), indent=1))
    (SAVED / "latest").unlink(missing_ok=True)
    (SAVED / "latest").symlink_to(setup.parent.name)
    return setup.parent


def run_job(command, result, timeout_seconds):
    """Writes `result` and returns True if the job succeeds. In any case, its servers and their data are gone afterwards."""
    script, *arguments = command.split()
    partial = result.with_suffix(".partial")
    os.sync()  # the previous job's writes must not slow this one
    with tempfile.TemporaryDirectory(dir=os.environ.get("QUORATE_BENCH_DIR", SAVED)) as directory:
        job = subprocess.Popen([sys.executable, "-B", ROOT / "bench" / f"{script}.py", *arguments, f"--json={partial}"],
                               env=os.environ | {"QUORATE_BENCH_DIR": directory}, stdin=subprocess.DEVNULL, process_group=0)
        try:
            job.wait(timeout_seconds)
        except subprocess.TimeoutExpired:
            print(f"no result within {timeout_seconds:.0f} s", flush=True)
        finally:
            for how in signal.SIGINT, signal.SIGKILL:  # the first lets it clean up
                with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
                    os.killpg(job.pid, how)
                    job.wait(30)
    if job.returncode != 0 or not partial.exists():
        return False
    partial.replace(result)
    return True


def measure(scale, named):
    """Runs the named jobs, or else those without results. Returns the names of those that have failed."""
    folder, commands, failed = open_folder(scale), jobs(scale), []
    for name in named or [name for name in commands if name != ONLY_WHEN_NAMED and not (folder / f"{name}.json").exists()]:
        print(f"== {name}: {commands[name]}", flush=True)
        began = time.monotonic()
        if not run_job(commands[name], folder / f"{name}.json", max(scale, 1) * LONG_TIMEOUT_SECONDS.get(name, TIMEOUT_SECONDS)):
            failed.append(name)
        print(f"== {name}: {'FAILED' if name in failed else 'done'} after {time.monotonic() - began:.0f} s", flush=True)
    return failed


def render(folder, docs):
    """Writes the page and its pictures. Returns the jobs whose figures are missing."""
    saved = {path.stem: json.loads(path.read_text()) for path in folder.glob("*.json")}
    report = page_text.write(saved.pop("setup"), saved)
    for name, content in report.files.items():
        (docs / name).parent.mkdir(parents=True, exist_ok=True)
        (docs / name).write_text(content)
        print(f"wrote {docs / name}")
    return report.missing


def main():
    parser = argparse.ArgumentParser(prog="./dev bench page", description=__doc__)
    parser.add_argument("--scale", type=float, default=1.0, help="of durations and sizes; at least 0.02 (1)")
    parser.add_argument("--job", action="append", choices=jobs(1), help=f"run only these, also again; {ONLY_WHEN_NAMED} runs only when named")
    parser.add_argument("--render", action="store_true", help="build and measure nothing: write the page from build/bench/latest")
    parser.add_argument("--docs", type=pathlib.Path, default=ROOT / "docs", metavar="FOLDER", help="write there instead of into docs")
    arguments = parser.parse_args()
    if arguments.scale < 0.02:
        parser.error("--scale must be at least 0.02")
    if arguments.render and not (SAVED / "latest").exists():
        parser.error(f"--render: there are no results in {SAVED}")
    if not arguments.render and not os.environ.get("QUORATE_PEER_LOAD"):
        parser.error("etcd's Go client (bench/peers/load) could not be built")
    for how in signal.SIGINT, signal.SIGTERM:  # both end the running job, also if a shell has started this in the background
        signal.signal(how, signal.default_int_handler)
    failed = [] if arguments.render else measure(arguments.scale, arguments.job)
    missing = render(SAVED / "latest", arguments.docs).union(failed)
    if missing.intersection(arguments.job or missing):
        sys.exit(f"failed or not measured: {', '.join(sorted(missing))}")


if __name__ == "__main__":
    main()
