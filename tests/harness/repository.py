"""`quorate backup` and `quorate restore` as processes, and a real S3 server for them."""

import datetime
import json
import os
import subprocess
import time
import urllib.request

from processes import BINARY, HANG_SECONDS, ROOT, free_ports, wait_for, wait_until

MINIO = ROOT / "build/peers/minio/bin/minio"  # provide_minio in ./dev


def utc(unix_ms):
    return f"{datetime.datetime.fromtimestamp(unix_ms // 1000, datetime.timezone.utc):%Y-%m-%dT%H:%M:%S}.{unix_ms % 1000:03}Z"


def now_ms():
    """A time that is after all finished writes, and before all later ones."""
    now = time.time_ns() // 10**6
    time.sleep(0.002)
    return now


class Daemon:
    """A process that can be killed and started again. Use as a context manager."""

    def __init__(self, command, environment, log_path):
        self.command, self.environment, self.log_path = list(map(str, command)), os.environ | environment, log_path

    def start(self):
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(self.command, env=self.environment, stdout=log, stderr=log)
        return self

    def kill(self):
        self.process.kill()
        self.process.wait()

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.kill()


class S3Server(Daemon):
    def __init__(self, directory):
        assert MINIO.exists(), "run: bash -c 'source ./dev && provide_minio'"
        (directory / "bucket").mkdir(parents=True)
        self.url = f"http://127.0.0.1:{free_ports(1)[0]}"
        self.variables = {"AWS_ENDPOINT_URL": self.url, "AWS_ACCESS_KEY_ID": "tester", "AWS_SECRET_ACCESS_KEY": "a/secret+key"}
        super().__init__([MINIO, "server", "--quiet", "--address", self.url.removeprefix("http://"), directory],
                         {"MINIO_ROOT_USER": "tester", "MINIO_ROOT_PASSWORD": "a/secret+key", "MINIO_BROWSER": "off", "MINIO_UPDATE": "off",
                          "HOME": str(directory.parent)}, directory.with_suffix(".log"))

    def start(self):
        def is_ready():
            try:
                return urllib.request.urlopen(f"{self.url}/minio/health/cluster", timeout=5).status == 200
            except OSError:
                return False

        super().start()
        wait_until(is_ready, "the S3 server")
        return self

    def add_objects(self, prefix, count):
        subprocess.run(["curl", "-fsS", "--noproxy", "*", "-X", "PUT", "--data", "", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "tester:a/secret+key",
                        "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", f"{self.url}/bucket/{prefix}[1-{count}]"], check=True)

    def repository(self):
        return Repository("s3://bucket/some/prefix", dict(self.variables))


class Repository:
    def __init__(self, location, variables=None):
        self.location, self.variables = location, variables or {}

    def run(self, verb, *flags, at=None, code=0):
        """Returns the output, or all that a failed command printed. `code` is the expected exit code; None accepts any."""
        command = [BINARY, *([] if verb == "restore" else ["backup"]), verb, self.location, *flags, *([f"--endpoints={at.endpoints}"] if at else [])]
        done = subprocess.run(list(map(str, command)), env=os.environ | self.variables, capture_output=True, text=True, timeout=900)
        assert code in (None, done.returncode), f"{command[1:]}: {done.stdout}{done.stderr}"
        return done.stdout + (done.stderr if done.returncode else "")

    def create(self, cluster, *flags):
        """Returns the backup's id."""
        return self.run("create", *flags, at=cluster).partition("created backup ")[2].split()[0]

    def archiver(self, cluster, *flags):
        return Daemon([BINARY, "backup", "run", self.location, f"--endpoints={cluster.endpoints}", *flags], self.variables, cluster.directory / "archiver.log")

    def windows(self, service="etcd"):
        listed = self.run("list", "-w", "json", code=None)
        return [one for one in json.loads(listed)["windows"] if one["service"] == service] if listed.startswith("{") else []

    def wait_until_archived(self, *services, seconds=HANG_SECONDS):
        now = now_ms()
        for service in services or ["etcd"]:
            wait_for(lambda: any(one["to_ms"] > now for one in self.windows(service)), seconds, f"{service} is archived", max_pause=0.25)

    def restore(self, cluster, *flags, code=0):
        """Restores each node, and returns the last output."""
        shared = ("--name=", "--data-dir=", "--initial-cluster=", "--initial-cluster-token=", "--consensus=", "--zookeeper-consensus=")
        return [self.run("restore", *flags, *(word for word in node.arguments() if word.startswith(shared)), code=code) for node in cluster.nodes][-1]
