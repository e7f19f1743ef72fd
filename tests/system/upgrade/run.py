"""Restarts the nodes of a cluster one after the other with a newer program, back, and forward again, while clients work.

Exit code 0: the two programs work together, and nothing was lost. 1: the output says what is wrong, and where the logs are.
2: wrong arguments. Scenario O-02.
"""

import argparse
import dataclasses
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parent), str(pathlib.Path(__file__).resolve().parents[2] / "harness")]

import grpc  # noqa: E402

from etcd_client import Client  # noqa: E402
from loads import RegisterLoad  # noqa: E402
from processes import FREQUENT_COMPARISONS, Cluster, protocols, wait_for  # noqa: E402
from range_load import RangeLoad  # noqa: E402
from ranges import RangeCluster, RawAndTxnNode  # noqa: E402
from saved_index import check_saved_index  # noqa: E402

REGISTER = "paxos"  # the protocol without a log; its clusters serve the register and not etcd's API
SERVING_SECONDS = 60
NEW_WRITES = 20
#: The trace points that a node counts when it cannot read a message of another node.
DISCARDED = re.compile(r'^quorate_trace_total\{trace_point="([^"]*(?:malformed|critical_field|damaged_(?:frame|handshake))[^"]*)"\}'
                       r" ([1-9]\d*)", re.M)
LOG_END = 1500


@dataclasses.dataclass(frozen=True)
class Program:
    """The program that a node runs."""

    name: str
    binary: str
    flags: tuple
    environment: dict

    @classmethod
    def parse(cls, name, command):
        """`command` as in a shell: `VARIABLE=value build/release/quorate --flag`."""
        words = shlex.split(command)
        environment = {}
        while words and "=" in words[0]:
            variable, _, value = words.pop(0).partition("=")
            environment[variable] = value
        if not words or shutil.which(words[0]) is None:
            raise ValueError(f"no program in `{command}`")
        return cls(name, str(pathlib.Path(words[0]).resolve()), tuple(words[1:]), environment)

    def put_on(self, node, own_flags):
        node.binary = self.binary
        node.extra_flags = [*own_flags, *self.flags]
        node.environment = self.environment

    def protocols(self):
        """The protocols that a cluster can run, with that of the register."""
        return [*protocols(self.binary), REGISTER]


class Upgrade:
    """One cluster that is upgraded."""

    def __init__(self, cluster, old, new, seconds):
        self.cluster = cluster
        self.old = old
        self.new = new
        self.seconds = seconds
        self.is_register = cluster.consensus == REGISTER
        self.load = (RegisterLoad if self.is_register else RangeLoad)(cluster)
        self.own_flags = {node: node.extra_flags for node in cluster.nodes}  # set by the load
        self.began = time.monotonic()
        self.hold = {}  # the variables with which the new program keeps the old cluster version; known after run()

    def run(self, history):
        """Returns what is wrong, worst first. Raises AssertionError if the cluster did not continue."""
        for node in self.cluster.nodes:
            self.old.put_on(node, self.own_flags[node])
        self.cluster.start()
        self.load.start()
        try:
            self.restart_all()
            return self.load.findings(history)
        finally:
            self.load.abandon()

    def restart_all(self):
        self.work()
        leader_first = sorted(self.cluster.nodes, key=lambda node: not node.is_leader())
        *changed, last = leader_first
        for node in changed:
            self.restart(node, self.new)
        old_version, new_version = last.metric("quorate_version"), changed[0].metric("quorate_version")
        assert old_version <= new_version, f"the old program has version {old_version:g}, the new one only {new_version:g}"
        self.wait_for_version(old_version)
        if not self.is_register:  # which has no cluster version
            self.hold = {"ETCD_MAX_CLUSTER_VERSION": self.release_of_cluster()}
        self.restart(last, dataclasses.replace(self.new, name="held new", environment=self.new.environment | self.hold))
        self.wait_for_version(old_version)
        for node in reversed(leader_first):
            self.restart(node, self.old)
        for node in leader_first:
            self.restart(node, self.new)
        self.wait_for_version(new_version)
        self.work()
        for node in leader_first:
            self.check_messages(node)

    def release_of_cluster(self):
        status = subprocess.run([self.new.binary, "status", f"--endpoints={self.cluster.endpoints}"], capture_output=True, text=True)
        found = re.search(r"^cluster version \d+ \(release ([\d.]+)\)", status.stdout, re.M)
        assert found, f"`quorate status` names no release: {status.stdout}{status.stderr}"
        return found[1]

    def restart(self, node, program):
        """Stops the node, starts it with the program, and lets it lead: each version must lead followers of the other."""
        self.check_messages(node)
        code = node.stop()
        assert code == 0, f"{node.name} ended with {code} when it was stopped"
        program.put_on(node, self.own_flags[node])
        node.start()
        self.wait(lambda: node.ready() and node.healthy(), f"{node.name} serves with the {program.name} program")
        self.say(f"{node.name} runs the {program.name} program")
        if not self.is_register:  # which has no leader
            self.wait(lambda: node.is_leader() or self.let_lead(node), f"{node.name} leads with the {program.name} program")
        self.work()

    def say(self, text):
        print(f"{time.monotonic() - self.began:6.1f} s  {text}", flush=True)

    def let_lead(self, node):
        leader = next((other for other in self.cluster.nodes if other.is_leader()), None)
        if leader is None:
            return False
        to, at = Client(node.endpoint), Client(leader.endpoint)
        try:
            at.move_leader(to.status().header.member_id)
        except grpc.RpcError:
            return False  # e.g. no longer the leader; wait() asks again
        finally:
            to.close()
            at.close()
        return True

    def wait(self, condition, what):
        """Also fails at once if a node ends by itself."""
        def checked():
            for node in self.cluster.nodes:
                assert node.alive, f"{node.name} ended by itself with {node.process.returncode}, before: {what}"
            return condition()

        wait_for(checked, SERVING_SECONDS, what)

    def work(self):
        """The clients make progress, and continue for some time."""
        before = self.load.acknowledged()
        self.wait(lambda: all(count >= before[service] + NEW_WRITES for service, count in self.load.acknowledged().items()),
                  f"new writes to {' and '.join(before)}")
        time.sleep(self.seconds)

    def wait_for_version(self, version):
        if self.is_register:
            return
        for node in self.cluster.nodes:
            self.wait(lambda node=node: node.cluster_version() == version,
                      f"{node.name} says that the cluster has version {version:g}")
        self.say(f"the cluster has version {version:g}")

    def check_messages(self, node):
        """A node that cannot read a message discards it. The sender repeats it, so this alone may not be noticed."""
        discarded = DISCARDED.findall(node.get("/metrics")[1])
        assert not discarded, f"{node.name} discarded messages: " + ", ".join(f"{count} x {name}" for name, count in discarded)


def upgrade(options, protocol, directory):
    """Returns what is wrong. The logs and the history stay in `directory`."""
    settings = {"binary": options.new.binary, "consensus": protocol, "environment": FREQUENT_COMPARISONS}
    cluster = Cluster(directory, **settings) if protocol == REGISTER else RangeCluster(directory, node_type=RawAndTxnNode, **settings)
    changed = Upgrade(cluster, options.old, options.new, options.seconds)
    try:
        findings = changed.run(directory / "history")
        if options.old.binary != options.new.binary and not changed.is_register and protocol == options.protocols[0]:
            check_saved_index(directory / "large", options.old.binary, options.new.binary, environment=changed.hold)
            changed.say("a store with a saved index went back and forward")
    except AssertionError as error:
        findings = [str(error)]
    finally:
        cluster.kill_all()
    print(f"{protocol}: {changed.load.summary()}", flush=True)
    for node in cluster.nodes if findings else ():
        print(f"--- the log of {node.name} ends:\n{node.log()[-LOG_END:]}")
    for finding in findings:
        print(f"FINDING: {protocol}: {finding}", flush=True)
    return findings


def parse(arguments):
    parser = argparse.ArgumentParser(prog="./dev upgrade-test REF", description=__doc__.splitlines()[0])
    parser.add_argument("--old", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--new", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--consensus", help="only this protocol; else all that both programs have")
    parser.add_argument("--seconds", type=float, default=5, help="how long the clients work after each restart (5)")
    options = parser.parse_args(arguments)
    try:
        options.old = Program.parse("old", options.old)
        options.new = Program.parse("new", options.new)
    except ValueError as error:
        parser.error(str(error))
    options.protocols = [name for name in options.old.protocols() if name in options.new.protocols()]
    if options.consensus:
        if options.consensus not in options.protocols:
            parser.error(f"--consensus {options.consensus}: the two programs both have {', '.join(options.protocols)}")
        options.protocols = [options.consensus]
    return options


def main(arguments):
    options = parse(arguments)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("upgrade-test: told to end"))
    directory = pathlib.Path(tempfile.mkdtemp(prefix="quorate-upgrade-"))
    print(f"upgrade-test: from {options.old.binary} to {options.new.binary}, in {directory}", flush=True)
    code = 1
    try:
        findings = [finding for name in options.protocols for finding in upgrade(options, name, directory / name)]
        code = 1 if findings else 0
    finally:
        if code == 0:
            shutil.rmtree(directory, ignore_errors=True)
    print(f"NOT CLEAN: logs, histories and data are in {directory}" if code else
          "clean: nothing acknowledged was lost, and no request failed that a client library would not have repeated")
    return code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
