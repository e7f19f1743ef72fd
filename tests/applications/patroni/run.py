"""./dev check patroni: PostgreSQL under Patroni 4, with its state in three nodes of Quorate over TLS, with a user.

Kills Quorate's leader, then PostgreSQL's primary, then both at once. Exit code 0: there were never two primaries, the death of
a node of Quorate changed nothing, a new primary came within Patroni's own times, and no Patroni logged a flood of errors.
1: something else happened.
"""

import argparse
import collections
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "harness"))

from certificates import Authority  # noqa: E402
from postgres import LOOP_WAIT, TTL, USER, Member, Observer  # noqa: E402
from processes import Cluster, wait_for  # noqa: E402

PROMOTION = 10  # seconds that PostgreSQL may take to become primary, on a busy machine
FLOOD = 50  # errors and warnings of one Patroni within 10 s; a killed node causes about ten
Programs = collections.namedtuple("Programs", "patroni modules postgresql")


def parse(arguments):
    parser = argparse.ArgumentParser(prog="./dev check patroni", description=__doc__.splitlines()[0])
    parser.add_argument("--patroni", type=pathlib.Path, required=True, help="folder into which pip has installed Patroni")
    parser.add_argument("--postgresql", type=pathlib.Path, help="folder with PostgreSQL's programs (Debian's newest)")
    parser.add_argument("--rounds", type=int, default=2, help="how often each fault comes (2)")
    parser.add_argument("--keep", action="store_true", help="logs and data stay")
    return parser.parse_args(arguments)


def etcdctl(node, *words):
    subprocess.run(["etcdctl", f"--endpoints={node.endpoint}", *words], check=True, stdout=subprocess.DEVNULL,
                   env={**os.environ, "ETCDCTL_API": "3"})


def create_user(node):
    """The user `patroni` may use only Patroni's keys."""
    etcdctl(node, "user", "add", "root:secret")
    etcdctl(node, "user", "grant-role", "root", "root")
    etcdctl(node, "role", "add", "patroni")
    etcdctl(node, "role", "grant-permission", "patroni", "readwrite", "--prefix", "/service/")
    etcdctl(node, "user", "add", "patroni:state-secret")
    etcdctl(node, "user", "grant-role", "patroni", "patroni")
    etcdctl(node, "auth", "enable")


class Trial:
    def __init__(self, cluster, members):
        self.cluster = cluster
        self.members = members
        self.observer = Observer(members)

    def wait_whole(self):
        wait_for(lambda: self.observer.primary() and len(self.observer.replicas()) == len(self.members) - 1, 180,
                 "one primary and its replicas")
        return self.observer.primary()

    def kill_leader(self):
        """Returns the seconds without a primary."""
        before = self.wait_whole()
        time.sleep(3 * LOOP_WAIT)  # until Patroni has nothing more to write: a write would hide an event with an old term
        since = time.monotonic()
        leader = self.cluster.leader()
        leader.kill()
        wait_for(lambda: time.monotonic() > since + TTL + LOOP_WAIT, 2 * TTL, "the leader key would have ended")
        assert self.observer.primary() is before, f"the primary was {before.name}, and is another now"
        leader.start()
        self.cluster.wait_healthy()
        return self.observer.longest_silence(since)

    def kill_primary(self, also_leader=False):
        """Returns the seconds until there was a new one."""
        old = self.wait_whole()
        leader = self.cluster.leader()
        if also_leader:
            leader.kill()
        old.kill()
        since = time.monotonic()
        new = wait_for(lambda: self.observer.primary(since), TTL + LOOP_WAIT + PROMOTION, "a new primary")
        took = time.monotonic() - since
        assert new is not old
        if also_leader:
            leader.start()
            self.cluster.wait_healthy()
        old.start()
        self.wait_whole()
        return took


def run(options, directory):
    directory.chmod(0o755)
    authority = Authority(directory / "certificates")
    authority.issue("server", "server")
    authority.issue("client", "client")
    if os.geteuid() == 0:
        shutil.chown(authority.path("client-key"), USER)
    programs = Programs(options.patroni.resolve() / "bin/patroni", options.patroni.resolve(),
                        options.postgresql or max(pathlib.Path("/usr/lib/postgresql").glob("*/bin")))
    flags = [*authority.flags("server"), *authority.flags("server", "peer-")]
    with Cluster(directory / "quorate", tls_flags=flags) as cluster:
        cluster.start()
        create_user(cluster.nodes[0])
        # Patroni asks for the members before it logs in, which etcd refuses since 3.6.9: so it uses these hosts as they are.
        etcd = {"use_proxies": True, "protocol": "https", "username": "patroni",
                "password": "state-secret", "cacert": str(authority.path("ca")), "cert": str(authority.path("client")),
                "key": str(authority.path("client-key"))}
        # Each begins with another node, so that one of them moves when the leader is killed.
        hosts = [node.endpoint for node in cluster.nodes]
        members = [Member(directory, f"pg{number + 1}", {**etcd, "hosts": hosts[number:] + hosts[:number]}, programs) for number in range(3)]
        trial = Trial(cluster, members)
        try:
            for member in members:
                member.start()
            print(f"primary: {trial.wait_whole().name}", flush=True)
            for _ in range(options.rounds):
                print(f"Quorate's leader killed: same primary, which answered again after {trial.kill_leader():.1f} s at most",
                      flush=True)
                print(f"primary killed: a new one after {trial.kill_primary():.1f} s", flush=True)
                print(f"both killed: a new primary after {trial.kill_primary(also_leader=True):.1f} s", flush=True)
        finally:
            trial.observer.stop()
            for member in members:
                member.kill()
        twice = trial.observer.two_primaries()
        print(f"two primaries at once: {len(twice)} times, in {sum(map(len, trial.observer.answers.values()))} answers")
        assert not twice, twice
        errors = {member.name: member.most_errors(seconds=10) for member in members}
        print(f"most errors and warnings within 10 s: {errors}")
        assert max(errors.values()) < FLOOD, "a Patroni has logged a flood of errors"


def main():
    options = parse(sys.argv[1:])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # the members must not stay
    directory = pathlib.Path(tempfile.mkdtemp(prefix="quorate-patroni-"))
    try:
        run(options, directory)
    except AssertionError as error:
        print(f"FAILED: {error}\nlogs: {directory}")
        return 1
    if options.keep:
        print(f"logs: {directory}")
    else:
        shutil.rmtree(directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())
