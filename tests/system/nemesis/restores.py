"""A continuous backup during the faults, whose archiver and S3 server are killed too. Restores must equal the recorded history."""

import contextlib
import random
import threading
import time

from etcd_client import Client
from processes import Cluster
from repository import S3Server, utc
from watchers import ALL

CLOCK_ERROR_MS = 1000  # a leader with a wrong clock estimates the majority's time


def state_at(trail, revision):
    events = {event.kv.key: event for event in trail if event.kv.mod_revision <= revision}
    return [event.kv for _, event in sorted(events.items()) if event.type == event.PUT]


class Restores(contextlib.ExitStack):
    def __init__(self, cluster, directory, seed):
        super().__init__()
        self.directory, self.rng, self.kills = directory, random.Random(f"{seed} restores"), 0
        self.server = self.enter_context(S3Server(directory / "s3"))
        self.bucket = self.server.repository()
        self.archiver = self.enter_context(self.bucket.archiver(cluster, "--interval=300ms", "--snapshot-interval=30s"))
        self.ends = threading.Event()
        self.killer = threading.Thread(target=self.kill_repeatedly)
        self.killer.start()
        self.callback(self.stop_killing)

    def kill_repeatedly(self):
        while not self.ends.wait(self.rng.uniform(3, 10)):
            victim = self.server if self.kills % 3 == 1 else self.archiver
            victim.kill()
            self.kills += 1
            self.ends.wait(self.rng.uniform(0, 3))
            victim.start()

    def stop_killing(self):
        self.ends.set()
        self.killer.join()

    def check(self, load, count):
        """Restores a random time, and then a random revision before it, in turns. Raises AssertionError at a violation."""
        self.stop_killing()
        self.bucket.wait_until_archived()
        self.archiver.kill()
        self.bucket.run("verify")
        trail, windows = load.scribes[0].trail(), self.bucket.windows()
        puts = [one for one in load.recording.operations if one.kind == "put" and one.outcome == "ok"]
        covered = sum(one["to_ms"] - one["from_ms"] for one in windows) * 10**6
        assert covered > (puts[-1].returned - puts[0].returned) / 2, f"the backups cover less than half of the run: {windows}"
        restored = refused = 0
        while restored < count:
            (window,) = self.rng.choices(windows, [one["to_ms"] - one["from_ms"] for one in windows])
            moment = self.rng.randint(window["from_ms"], window["to_ms"])
            revision = self.restore(f"--to-time={utc(moment)}", trail)
            if revision is None:
                assert (refused := refused + 1) <= count, "most times are ambiguous"
                continue
            restored += 2
            at, error = moment * 10**6 - time.time_ns() + time.monotonic_ns(), CLOCK_ERROR_MS * 10**6
            for put in puts:
                assert put.invoked < at + error if put.revision <= revision else put.returned > at - error, f"{utc(moment)} gives revision {revision}: {put}"
            earlier = self.rng.randint(window["version"], max(revision, window["version"]))
            assert self.restore(f"--to-revision={earlier}", trail) == earlier
        print(f"{restored} restores from {len(windows)} backups equal the history; {self.kills} kills of the archiver and the S3 server; "
              f"{self.bucket.run('list').count('gap:')} gaps")

    def restore(self, target, trail):
        """Returns the revision; None if the clock went back at that time."""
        with Cluster(self.directory / "restored", 1) as cluster:
            output = self.bucket.restore(cluster, target, "--keep-revisions", code=None)
            if "is ambiguous for" in output:
                print(output.strip())
                return None
            assert "restored member" in output, output
            revision = int(output.split()[2].rstrip(","))
            with contextlib.closing(Client(cluster.start().endpoints)) as client:  # leases may have expired since
                assert list(client.range(ALL, range_end=ALL, revision=revision).kvs) == state_at(trail, revision), f"{target} restores other keys"
            return revision
