"""A cluster of real processes that serve ranges, and the Go programs that use it. As a program: builds those of `go`, or the named ones."""

import bisect
import collections
import functools
import json
import pathlib
import re
import shutil
import subprocess
import sys

from processes import ROOT, Cluster, Node, free_ports, wait_until

GO_MODULE = pathlib.Path(__file__).resolve().parent / "go"
GO_PROGRAMS = ROOT / "build" / "go"


@functools.cache
def go_program(name, module=GO_MODULE):
    """Builds the program in the folder `name` of a Go module, unless it is up to date. Returns its path."""
    program = GO_PROGRAMS / module.relative_to(ROOT) / name
    subprocess.run(["go", "build", "-buildvcs=false", "-o", program, "."], cwd=module / name, check=True)
    return program


def figures_of(line):
    """The numbers in a line of NAME=NUMBER pairs."""
    return {name: float(value) for name, value in (pair.split("=") for pair in line.split())}


class RangeNode(Node):
    key_spaces = ("raw",)

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.tikv_ports = dict(zip(self.key_spaces, free_ports(len(self.key_spaces))))
        self.tikv_port = self.tikv_ports[self.key_spaces[0]]
        self.joins = ""  # the client addresses through which it joins; empty for a founding member

    @property
    def tikv_address(self):
        return f"127.0.0.1:{self.tikv_port}"

    def arguments(self):
        words = [*super().arguments(), *(f"--tikv-{name}-listen=127.0.0.1:{port}" for name, port in self.tikv_ports.items())]
        if self.joins:
            return [*(word for word in words if not word.startswith("--initial-cluster")), f"--join={self.joins}"]
        return words


class NodeInZone(RangeNode):
    def arguments(self):
        return [*super().arguments(), f"--range-zone={'cab'[self.number % 3]}"]


class TxnNode(RangeNode):
    key_spaces = ("txn",)


class RawAndTxnNode(RangeNode):
    key_spaces = ("raw", "txn")


class RangeCluster(Cluster):
    """Takes the arguments of Cluster. `quorate range` asks the nodes that run."""

    def __init__(self, directory, size=3, extra_flags=(), node_type=RangeNode, **others):
        super().__init__(directory, size, extra_flags, node_type=node_type, **others)
        self.node_type = node_type
        self.key_space = node_type.key_spaces[0]  # that of tikv_addresses
        self.founders = super().initial_cluster()

    def initial_cluster(self):
        return self.founders

    @property
    def running(self):
        return [node for node in self.nodes if node.alive]

    @property
    def tikv_addresses(self):
        """Clients take these as the addresses of PD."""
        return [node.tikv_address for node in self.running]

    def addresses_of(self, key_space):
        """Like tikv_addresses, for nodes with both key spaces."""
        return [f"127.0.0.1:{node.tikv_ports[key_space]}" for node in self.running]

    def node(self, name):
        return next(node for node in self.known if node.name == name)

    def start(self):
        """Returns when each range has a leader."""
        super().start()
        wait_until(lambda: (ranges := self.ask("list")) and all(one["leader"] for one in ranges), "a leader for each range")
        return self

    def add_node(self):
        """A new node, not started. It joins by itself."""
        name = f"n{1 + max(node.number for node in self.known)}"
        node = self.node_type(self, name, *free_ports(2), self.directory / name)
        node.joins = ",".join(other.endpoint for other in self.running)
        self.nodes.append(node)
        self.known.append(node)
        return node

    def member(self, *words):
        """Runs `quorate member WORD...`, and returns the ended process."""
        endpoints = ",".join(node.endpoint for node in self.running)
        return subprocess.run([self.binary, "member", *map(str, words), f"--endpoints={endpoints}"], capture_output=True, text=True)

    def replace(self, old):
        """Wipes the node's disk, removes the member, and starts a new node. Returns it without waiting for it."""
        old.kill()
        if old.data_dir.exists():  # a joining node creates it only after the cluster has added the member
            shutil.rmtree(old.data_dir)
        self.nodes.remove(old)
        wait_until(lambda: (ended := self.member("remove", old.peer_url)).returncode == 0 or "no member" in ended.stderr, f"the removal of {old.name}")
        return self.add_node().start()

    def run_range(self, *words, at=None):
        """Runs `quorate range WORD...` against the nodes `at`, and returns the ended process."""
        endpoints = ",".join(node.endpoint for node in at or self.running)
        return subprocess.run([self.binary, "range", *map(str, words), f"--endpoints={endpoints}"], capture_output=True, text=True)

    def range(self, *words, at=None):
        """Like run_range(), but it must succeed. Returns its output."""
        ended = self.run_range(*words, at=at)
        assert ended.returncode == 0, f"quorate range {' '.join(map(str, words))}: {ended.stderr[-1500:]}"
        return ended.stdout

    def ask(self, *words, at=None):
        """The answer of `quorate range WORD... -w json`; None if it fails."""
        ended = self.run_range(*words, "-w", "json", at=at)
        return json.loads(ended.stdout) if ended.returncode == 0 else None

    def ranges(self):
        return wait_until(lambda: self.ask("list"), "the list of ranges")

    def shares(self):
        """`quorate range list-nodes`, by name."""
        return {node["name"]: node for node in wait_until(lambda: self.ask("list-nodes"), "the list of nodes")}

    def bytes_fetched_by(self, command, at=None):
        """What `quorate COMMAND` receives on all its connections. It is given the nodes `at`, or else one node."""
        trace = self.directory / "fetched.trace"
        endpoints = ",".join(node.endpoint for node in at or self.running[:1])
        subprocess.run(["strace", "-f", "--seccomp-bpf", "-e", "trace=recvfrom", "-s0", "-o", trace, self.binary, command, f"--endpoints={endpoints}"],
                       capture_output=True)
        return sum(map(int, re.findall(r"recvfrom.* = (\d+)$", trace.read_text(), re.M)))

    def split_at(self, keys, seconds=300, key_space=None):
        """`keys` are bytes. Nodes with both key spaces need `key_space`."""
        path = self.directory / "split-keys"
        path.write_text("".join(key.hex() + "\n" for key in keys))
        self.range("split", "--hex", "--file", path, "--wait", seconds, *(["--key-space", key_space] if key_space else []))

    def split_evenly(self, count, seconds=300):
        """Cuts the keys of go/load into `count` ranges."""
        if count > 1:
            self.split_at([(part * 2**64 // count).to_bytes(8, "big") for part in range(1, count)], seconds)


class GoClient:
    """A Go program that works until its input is closed. Use as a context manager: it is killed at the end."""

    def __init__(self, command, log_path):
        self.log_path = log_path
        with open(log_path, "ab") as log:
            self.process = subprocess.Popen(list(map(str, command)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)

    def finish(self, seconds=300):
        """Ends its work, and returns its output. It must succeed."""
        output = self.process.communicate(timeout=seconds)[0]
        assert self.process.returncode == 0, f"{self.process.args[0]}: {output[-6000:] or self.log_path.read_text()[-1500:]}"
        return output

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()


#: `began` and `ended` are Unix times in seconds. `error` is empty after a success.
Put = collections.namedtuple("Put", "key began ended error")


class Load(GoClient):
    """go/load with these flags."""

    def __init__(self, cluster, **flags):
        self.trace = cluster.directory / "load.trace"
        super().__init__([go_program("load"), f"-pd={','.join(cluster.tikv_addresses)}", f"-trace={self.trace}",
                          *(f"-{name}={value}" for name, value in flags.items())], cluster.directory / "load.log")

    def puts(self):
        """After finish()."""
        lines = (line.split(" ", 3) for line in self.trace.read_text().splitlines())
        return [Put(int(key).to_bytes(8, "big"), int(began) / 1e9, int(ended) / 1e9, "".join(error)) for key, began, ended, *error in lines]


class Bank(GoClient):
    """go/bank. Its accounts exist when it is made."""

    ACCOUNTS = 1000

    def __init__(self, cluster):
        super().__init__(self.command(cluster), cluster.directory / "bank.log")
        wait_until(lambda: self.process.poll() is not None or " open\n" in self.log_path.read_text(), "the accounts are open")

    @classmethod
    def command(cls, cluster):
        return [go_program("bank"), f"-pd={','.join(cluster.tikv_addresses)}", f"-accounts={cls.ACCOUNTS}"]

    @staticmethod
    def key(account):
        return b"bank/%04d" % account

    @classmethod
    def split(cls, cluster, count):
        cluster.split_at([cls.key(part * cls.ACCOUNTS // count) for part in range(1, count)])

    @classmethod
    def audit(cls, cluster):
        """The sum must be right. Returns how many accounts have had a transfer."""
        with GoClient([*cls.command(cluster), "-audit"], cluster.directory / "audit.log") as auditor:
            return figures_of(auditor.finish())["changed"]


def range_finder(ranges):
    """Returns a function from a key to its element of `ranges`."""
    starts = [bytes.fromhex(one["start_hex"]) for one in ranges]
    return lambda key: ranges[bisect.bisect_right(starts, key) - 1]


if __name__ == "__main__":
    for program in sys.argv[1:] or sorted(main.parent.name for main in GO_MODULE.glob("*/main.go")):
        go_program(program)
