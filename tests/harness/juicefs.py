"""A JuiceFS volume whose blocks are in a local folder. The program sends no usage report, and opens no port for debugging."""

import contextlib
import os
import re
import subprocess

from processes import ROOT, free_ports, wait_until

PROGRAM = ROOT / "build" / "peers" / "juicefs" / "bin" / "juicefs"


class Volume:
    """Formats one with its metadata at `url`. All output goes to juicefs.log in `directory`."""

    def __init__(self, directory, url):
        self.directory, self.url = directory, url
        self.log_path = directory / "juicefs.log"
        self.run("format", "--storage=file", f"--bucket={directory}/blocks", "--trash-days=0", url, "volume")

    @staticmethod
    def command(*words):
        return [PROGRAM, "--no-agent", "--no-color", *map(str, words)]

    def run(self, *words):
        """It must succeed. Returns its output."""
        ended = subprocess.run(self.command(*words), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=1800,
                               env={**os.environ, "JFS_GC_SKIPPEDTIME": "0"})  # else gc skips the blocks of the last hour
        with open(self.log_path, "a") as log:
            log.write(ended.stdout)
        assert ended.returncode == 0, f"juicefs {words[0]}: {ended.stdout[-2000:]}"
        return ended.stdout

    def client_flags(self):
        """For the commands that are a whole client. Only they would send a report."""
        return ["--no-usage-report", "--cache-dir=memory", "--cache-size=0", "--backup-meta=0", f"--metrics=127.0.0.1:{free_ports(1)[0]}"]

    @contextlib.contextmanager
    def mounted(self):
        """Gives the mount point. Each mount is a new client, with empty caches."""
        point = self.directory / "mount"
        point.mkdir(exist_ok=True)
        with open(self.log_path, "a") as log:
            process = subprocess.Popen(self.command("mount", *self.client_flags(), self.url, point), stdout=log, stderr=log)
        try:
            wait_until(lambda: os.path.ismount(point) or process.poll() is not None, "the volume is mounted")
            assert os.path.ismount(point), f"juicefs mount: {self.log_path.read_text()[-2000:]}"
            yield point
        finally:
            subprocess.run(["umount", "--lazy", point], capture_output=True)
            try:
                process.wait(60)
            finally:
                process.kill()

    def mdtest(self, threads, files):
        """Each thread creates so many empty files. Returns the number of all files, and their rate."""
        output = self.run("mdtest", *self.client_flags(), f"--threads={threads}", "--depth=0", f"--files={files}", self.url, "/mdtest")
        created, rate = re.search(r"Created (\d+) files in \S+ \(([\d.]+) files/s\)", output).groups()
        return int(created), float(rate)
