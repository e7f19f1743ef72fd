"""The phases of a soak test, in their order. Each raises AssertionError if the cluster fails."""

import concurrent.futures
import json
import pathlib
import subprocess
import time

from deployment import MILD_FAULTS, LONG_TIMEOUT_SECONDS
from processes import BINARY, wait_for
from sampler import Sampler
from schedule import strikes
from workloads import Workloads
from writers import Writers, each_key_once, random_keys

SAMPLE_SECONDS = 5
SECONDS_BETWEEN_FAULTS = 45
LOGGED_SERVICES = ("etcd", "zookeeper")  # a continuous backup has only snapshots of the others


def say(text):
    print(f"{time.strftime('%H:%M:%S')}  {text}", flush=True)


def count_writes(writers):
    return sum(map(len, writers.take_latencies().values()))


def fill(deployment, datasets):
    """Writes each key, and starts the continuous backup."""
    left = sum(dataset.keys for dataset in datasets.values())
    say(f"loading the data with {left} writes")
    with Writers(datasets, each_key_once) as writers:
        while not writers.wait(15):
            deployment.check_members()
            left -= count_writes(writers)
            say(f"{left} writes are left")
    say("taking the first backup")
    deployment.start_backup()


def machine_ticks():
    """The idle time and the total time of all processors."""
    user, nice, system, idle, iowait, *others = map(int, pathlib.Path("/proc/stat").read_text().split()[1:9])
    return idle + iowait, user + nice + system + idle + iowait + sum(others)


def measure_rate(deployment, datasets):
    """Returns the writes per second without a limit and without faults, over one cycle of background work."""
    say(f"measuring the sustained rate for {deployment.cycle_seconds} s")
    with Workloads(deployment, datasets):
        began, ticks = time.monotonic(), machine_ticks()
        with Writers(datasets, random_keys) as writers:
            writers.wait(deployment.cycle_seconds)
        idle, total = (after - before for before, after in zip(ticks, machine_ticks()))
        deployment.check_members()
        deployment.check_backup()
        # A rate at which the backup falls behind is not sustained. So the time that it needs to catch up counts too.
        deployment.repository.wait_until_archived(*LOGGED_SERVICES, seconds=LONG_TIMEOUT_SECONDS)
        seconds = time.monotonic() - began
    rate = count_writes(writers) / seconds
    assert rate > 0, "no write has succeeded; see workloads.log"
    say(f"{rate:.0f} writes/s, with the processors {1 - idle / total:.0%} busy; the backup had all writes after {seconds:.0f} s")
    return rate


def soak(deployment, datasets, rate, options):
    """Injects faults and writes samples until the time is up."""
    def inject():
        for strike in strikes(options.seed, [kind for kind in MILD_FAULTS if kind.needs not in deployment.missing], deployment.names):
            if workloads.is_over.wait(min(SECONDS_BETWEEN_FAULTS, deployment.cycle_seconds)):
                return
            deployment.check_members()
            say(f"minute {(time.monotonic() - began) / 60:5.1f}  {deployment.suffer(strike)}")

    say(f"{options.minutes:g} minutes at {rate:.0f} writes/s")
    seconds = 60 * options.minutes
    with concurrent.futures.ThreadPoolExecutor() as pool, Writers(datasets, random_keys, rate) as writers, \
            Workloads(deployment, datasets) as workloads, open(options.output / "samples.jsonl", "w") as file:
        sampler, began = Sampler(deployment, writers, workloads), time.monotonic()
        nemesis = pool.submit(inject)
        while time.monotonic() < began + seconds and not nemesis.done():
            writers.wait(min(SAMPLE_SECONDS, seconds / 60))
            deployment.check_backup()
            print(json.dumps({"at": round(time.monotonic() - began, 1), **sampler.sample()}), file=file, flush=True)
    nemesis.result()


def finish_backup(deployment, datasets):
    """Stops the continuous backup once it has the last write. So a restore replays a log that was written under load."""
    repository = deployment.repository
    repository.wait_until_archived(*LOGGED_SERVICES, seconds=LONG_TIMEOUT_SECONDS)
    deployment.check_backup()
    deployment.archiver.kill()
    for service in datasets:
        if service not in LOGGED_SERVICES:
            repository.create(deployment.cluster, f"--services={service}")
    print(repository.run("list"), end="")


def check_replicas(deployment):
    say("comparing the replicas")
    deployment.check_members()
    compare = [BINARY, "replica", "compare", f"--endpoints={deployment.cluster.endpoints}"]
    wait_for(lambda: subprocess.run(compare).returncode == 0 or time.sleep(5), LONG_TIMEOUT_SECONDS, "equal replicas")


def check_restore(deployment, datasets):
    """Stops the cluster. One that is restored from the repository must have the same data."""
    say("reading all data")
    originals = {service: dataset.digest(deployment.cluster) for service, dataset in datasets.items()}
    deployment.check_members()
    deployment.cluster.kill_all()
    say("restoring a new cluster")
    restored = deployment.restore()
    for service, dataset in datasets.items():
        original, copy = originals[service], dataset.digest(restored)
        assert original.size_bytes == dataset.size_bytes, f"{service} has {original.size_bytes} bytes, but {dataset.size_bytes} were written"
        assert copy == original, f"{service} was {original}, but is restored as {copy}"
        say(f"{service}: all {copy.size_bytes / 1e6:.0f} MB are restored")
    restored.kill_all()
    for service in datasets:
        say(f"verifying all backups of {service}")
        deployment.repository.run("verify", f"--services={service}")
