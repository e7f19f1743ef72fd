"""./dev check juicefs: a JuiceFS with its metadata in three nodes of Quorate. It needs root, for the mount.

A tree is copied into it again and again, while the node with the most leaders is killed and ranges split. A new mount must then show
the same trees, and JuiceFS's fsck and gc must find nothing. Exit code 0: clean. 1: a finding; the logs stay.
"""

import argparse
import collections
import concurrent.futures
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(1, str(TESTS / "harness"))

from juicefs import Volume  # noqa: E402
from ranges import RangeCluster, TxnNode  # noqa: E402

FLAGS = ["--range-max-bytes=65536", "--tikv-txn-retention=1m"]
#: JuiceFS has these warnings with any store for its metadata.
UNRELATED = ["Set storage tier", "cache-size is 0", "Metadata backup is disabled", "CAP_SYS_RESOURCE"]


def parse():
    parser = argparse.ArgumentParser(prog="./dev check juicefs", description=__doc__.splitlines()[0])
    parser.add_argument("--source", type=pathlib.Path, default=TESTS.parent / "src", help="the tree (src)")
    parser.add_argument("--rounds", type=int, default=5, help="how often a node is killed (5)")
    return parser.parse_args()


def run(*command):
    ended = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert ended.returncode == 0, f"{' '.join(map(str, command))}: {ended.stdout[-2000:]}"


def copy_until(enough, source, point):
    """Returns the names of the copies. Each gets its name by a rename."""
    names = []
    while not names or not enough.is_set():
        run("cp", "-a", source, point / "incomplete")
        names.append((point / "incomplete").rename(point / f"copy-{len(names)}").name)
    return names


def kill_leaders(cluster, rounds):
    for _ in range(rounds):
        time.sleep(2)
        ranges = cluster.ranges()
        name, leaders = collections.Counter(one["leader"] for one in ranges if one["leader"]).most_common(1)[0]
        assert len(cluster.running) == len(cluster.nodes), "a node ended by itself"
        cluster.node(name).kill()
        print(f"killed {name}, which led {leaders} of {len(ranges)} ranges", flush=True)
        time.sleep(2)
        cluster.start()


def copy_under_faults(cluster, source, point, rounds):
    enough = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        copying = pool.submit(copy_until, enough, source, point)
        try:
            kill_leaders(cluster, rounds)
        finally:
            enough.set()
        return copying.result()


def warnings_in(output):
    """JuiceFS and the client-go in it have a format each."""
    lines = re.findall(r"(?:<(?:WARNING|ERROR)>: |\[(?:WARN|ERROR)\] )(.*)", output)
    return [line for line in lines if not any(text in line for text in UNRELATED)]


def check_volume(volume):
    output = volume.run("fsck", volume.url) + volume.run("fsck", "--path=/", "--recursive", volume.url)
    own = warnings_in("\n".join(line for line in output.splitlines() if " juicefs[" in line))
    assert not own, f"fsck: {own[:5]}"
    volume.run("gc", "--delete", volume.url)
    summary = re.search(r"scanned \d+ objects.*", volume.run("gc", volume.url))[0]
    assert ", 0 leaked" in summary and ", 0 skipped" in summary, f"gc: {summary}"
    print(f"fsck finds nothing; gc: {summary}", flush=True)


def print_warnings(volume):
    """By the line of code that wrote them. The kills cause some."""
    lines = warnings_in(volume.log_path.read_text())
    by_place = collections.defaultdict(list)
    for line in lines:
        by_place[tuple(re.findall(r"\w+\.go:\d+", line)[:1])].append(line)
    print(f"{len(lines)} warnings in JuiceFS's log")
    for same in by_place.values():
        print(f"  {len(same):5} like {same[0][:200]}")


def check(cluster, options):
    volume = Volume(cluster.directory, f"tikv://{','.join(cluster.tikv_addresses)}/volume")
    with volume.mounted() as point:
        copies = copy_under_faults(cluster, options.source, point, options.rounds)
        run("cp", "-al", point / copies[0], point / "links")
        run("rm", "-r", point / copies[0])
    check_volume(volume)
    with volume.mounted() as point:
        for name in ["links", *copies[1:]]:
            run("diff", "-r", "--no-dereference", options.source, point / name)
        assert not (point / copies[0]).exists(), "a removed tree is back"
    ranges = len(cluster.ranges())
    print(f"{len(copies)} copies of {sum(1 for _ in options.source.rglob('*'))} files and folders equal their source; {ranges} ranges")
    assert ranges > 1, "no range has split: take a larger tree"
    print_warnings(volume)


def main():
    options = parse()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("juicefs: told to end"))
    cluster = RangeCluster(tempfile.mkdtemp(prefix="quorate-juicefs-"), 3, FLAGS, TxnNode)
    try:
        check(cluster.start(), options)
    except AssertionError as error:
        print(f"FINDING: {error}\nLogs and disks are in {cluster.directory}")
        return 1
    finally:
        cluster.kill_all()
    shutil.rmtree(cluster.directory)
    print("clean: juicefs")
    return 0


if __name__ == "__main__":
    sys.exit(main())
