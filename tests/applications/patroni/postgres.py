"""Members of a PostgreSQL cluster that Patroni keeps, and what each of them says about itself."""

import bisect
import datetime
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import threading
import time

import psycopg2

from processes import free_ports, wait_for

TTL = 20  # seconds until a dead primary loses the leader key; Patroni's smallest value
LOOP_WAIT = 5
RETRY_TIMEOUT = 5
PASSWORD = "database-secret"
USER = "postgres"  # PostgreSQL does not run as root


def as_user(command):
    return command if os.geteuid() != 0 else ["setpriv", f"--reuid={USER}", f"--regid={USER}", "--init-groups", *command]


class Member:
    """One Patroni with its PostgreSQL, in a process group of its own."""

    def __init__(self, directory, name, etcd, programs):
        self.name = name
        self.directory = pathlib.Path(directory) / name
        self.log_path = self.directory / "log"
        self.port, self.rest_port = free_ports(2)
        self.programs = programs
        self.process = None
        self.directory.mkdir()
        self.directory.chmod(0o700)
        (self.directory / "config").write_text(json.dumps(self.configuration(etcd)))  # JSON is YAML too
        if os.geteuid() == 0:
            for path in (self.directory, self.directory / "config"):
                shutil.chown(path, USER, USER)

    def configuration(self, etcd):
        return {
            "scope": "demo", "name": self.name, "etcd3": etcd,
            "restapi": {"listen": f"127.0.0.1:{self.rest_port}", "connect_address": f"127.0.0.1:{self.rest_port}"},
            "bootstrap": {
                "dcs": {"ttl": TTL, "loop_wait": LOOP_WAIT, "retry_timeout": RETRY_TIMEOUT,
                        "postgresql": {"use_pg_rewind": True, "parameters": {"shared_buffers": "16MB", "max_connections": 30}}},
                "initdb": ["data-checksums", {"encoding": "UTF8"}, {"locale": "C"}],
                "pg_hba": ["host all all 127.0.0.1/32 scram-sha-256", "host replication all 127.0.0.1/32 scram-sha-256"]},
            "postgresql": {
                "listen": f"127.0.0.1:{self.port}", "connect_address": f"127.0.0.1:{self.port}",
                "data_dir": str(self.directory / "data"), "bin_dir": str(self.programs.postgresql),
                "pgpass": str(self.directory / "pgpass"),
                "parameters": {"unix_socket_directories": str(self.directory)},
                "authentication": {"superuser": {"username": "postgres", "password": PASSWORD},
                                   "replication": {"username": "copy", "password": PASSWORD}}},
        }

    def start(self):
        python = os.path.realpath(sys.executable)  # Patroni starts it again as USER, who may not follow a link through root's home
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                as_user([python, str(self.programs.patroni), str(self.directory / "config")]), stdout=log,
                stderr=log, stdin=subprocess.DEVNULL, cwd="/", start_new_session=True,
                env={**os.environ, "PYTHONPATH": str(self.programs.modules), "PYTHONDONTWRITEBYTECODE": "1", "HOME": "/"})

    def kill(self):
        """As if the machine had lost its power: Patroni and PostgreSQL end at once."""
        pid_file = self.directory / "data" / "postmaster.pid"
        server = int(pid_file.read_text().split()[0]) if pid_file.exists() else None
        if self.process is not None:
            self.process.kill()
            self.process.wait()
        if server is not None:
            children = subprocess.run(["ps", "-o", "pid=", "--ppid", str(server)], capture_output=True, text=True).stdout.split()
            for pid in [server, *map(int, children)]:
                try:
                    os.kill(pid, signal.SIGKILL)
                except ProcessLookupError:
                    pass
            wait_for(lambda: not pathlib.Path(f"/proc/{server}").exists(), 10, f"PostgreSQL of {self.name} is dead")

    def most_errors(self, seconds):
        """The largest number of errors and warnings that Patroni has logged within this time."""
        stamps = re.findall(r"(?m)^(\S+ \S+),\d+ (?:ERROR|WARNING): ", self.log_path.read_text(errors="replace"))
        times = sorted(datetime.datetime.fromisoformat(stamp).timestamp() for stamp in stamps)
        return max((bisect.bisect_left(times, begin + seconds) - number for number, begin in enumerate(times)), default=0)

    def connect(self):
        return psycopg2.connect(host="127.0.0.1", port=self.port, user="postgres", password=PASSWORD, dbname="postgres",
                                connect_timeout=2, options="-c statement_timeout=2000")


class Observer:
    """Asks each member all the time whether it takes writes.

    Two primaries at once are proven if one member says so between two such answers of another, which did not stop in between.
    """

    def __init__(self, members):
        self.members = members
        self.answers = {member.name: [] for member in members}  # (begin, end, "primary", "replica" or None)
        self.is_over = False
        self.threads = [threading.Thread(target=self.watch, args=(member,), daemon=True) for member in members]
        for thread in self.threads:
            thread.start()

    def watch(self, member):
        connection = None
        while not self.is_over:
            begin, said = time.monotonic(), None
            try:
                connection = connection or member.connect()
                connection.autocommit = True
                with connection.cursor() as cursor:
                    cursor.execute("SELECT pg_is_in_recovery()")
                    said = "replica" if cursor.fetchone()[0] else "primary"
            except psycopg2.Error:
                connection = None
            self.answers[member.name].append((begin, time.monotonic(), said))
            time.sleep(0.05)

    def primary(self, since=0.0):
        """The member whose newest answer, begun after `since`, says that it is the primary."""
        for member in self.members:
            newest = self.answers[member.name][-1:]
            if newest and newest[0][0] >= since and newest[0][2] == "primary":
                return member
        return None

    def replicas(self):
        return [member for member in self.members if [each[2] for each in self.answers[member.name][-1:]] == ["replica"]]

    def longest_silence(self, since):
        """Seconds without a primary."""
        times = sorted(begin for answers in self.answers.values() for begin, _, said in answers if said == "primary")
        times = [each for each in times if each >= since]
        return max((after - before for before, after in zip(times, times[1:])), default=0.0)

    def reigns(self):
        """(name, begin, end) of each time during which a member was primary in all its answers."""
        found = []
        for name, answers in self.answers.items():
            first = last = None
            for begin, end, said in [*answers, (0, 0, None)]:
                if said == "primary":
                    first, last = first or end, begin
                elif first is not None:
                    found.append((name, first, last))
                    first = None
        return found

    def two_primaries(self):
        reigns = self.reigns()
        return [(one, other) for one in reigns for other in reigns
                if one[0] < other[0] and max(one[1], other[1]) < min(one[2], other[2])]

    def stop(self):
        self.is_over = True
        for thread in self.threads:
            thread.join()
