"""Starts, kills, stops and queries real `quorate serve` processes on loopback, for the system tests."""

import contextlib
import itertools
import json
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import sys
import time
import urllib.request

ROOT = pathlib.Path(__file__).resolve().parents[2]
BINARY = pathlib.Path(os.environ.get("QUORATE_BINARY", ROOT / "build" / "release" / "quorate"))
FIXED_TIMEOUT = "--election-timeout=1000"  # without it the time-out adapts
#: These limits only end a test that hangs. They claim nothing about speed.
HANG_SECONDS = 180  # for a state or a process. It outlasts the warning about a slow disk, which one slow sync raises for a minute
CALL_SECONDS = 60  # for one request


def protocols(binary=BINARY):
    """The binary's consensus protocols that keep a log, as etcd's API requires; the first is the default."""
    listed = subprocess.run([binary, "protocol", "list"], check=True, capture_output=True, text=True).stdout.split()
    return [name for name in listed if name != "paxos"]


def consensus():
    """The protocol of the tests' clusters: QUORATE_CONSENSUS, which every --consensus of a test sets."""
    return os.environ.get("QUORATE_CONSENSUS") or protocols()[0]


def choose_consensus(name):
    """Sets the protocol of all later clusters, also in child processes. None: no change. Fails if there is no such
    protocol."""
    if name is not None:
        known = protocols()
        if name not in known:
            raise ValueError(f"--consensus {name}: unknown protocol; {BINARY} has {', '.join(known)}")
        os.environ["QUORATE_CONSENSUS"] = name


#: Ports below the range from which the system takes those of outgoing connections and of port 0 (32768 and above). Each
#: process begins elsewhere.
_PORTS = itertools.cycle(random.Random(os.getpid()).sample(range(10_000, 32_768), 20_000))


def free_ports(count):
    """Ports that nobody listens on. No later call gives the same ones."""
    return list(itertools.islice(filter(_is_free, _PORTS), count))


def _is_free(port):
    with socket.socket() as s:
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            s.bind(("0.0.0.0", port))
        except OSError:
            return False
        return True


def wait_until(condition, what):
    """Returns condition()'s first true value. A costly condition is checked less often, to leave the processors to the nodes."""
    return wait_for(condition, HANG_SECONDS, what, max_pause=0.25)


def wait_for(condition, seconds, what, max_pause=0.02):
    """Like wait_until(), with a limit of its own: for measurements, and for work that may take longer than HANG_SECONDS."""
    deadline = time.monotonic() + seconds
    while True:
        began = time.monotonic()
        value = condition()
        if value:
            return value
        now = time.monotonic()
        if now > deadline:
            raise AssertionError(f"not within {seconds} s: {what}")
        time.sleep(min(max(0.02, 3 * (now - began)), max_pause))


def output_when_well(*words):
    """What `quorate status` or `quorate doctor` prints, which must find no problem. It waits while a disk is called slow."""
    def output():
        done = subprocess.run([BINARY, *words], capture_output=True, text=True, timeout=120)
        assert done.returncode == 0 or (done.returncode == 1 and "the disk is slow" in done.stdout), done
        return done.returncode == 0 and done.stdout

    return wait_until(output, f"`quorate {' '.join(words)}` finds no problem")


def file_sizes(directory, pattern="*"):
    """Path and size of each file in a directory. A running node may remove some of them meanwhile."""
    sizes = {}
    for path in sorted(pathlib.Path(directory).glob(pattern)):
        try:
            sizes[path] = path.stat().st_size
        except FileNotFoundError:
            pass  # removed between the two calls
    return sizes


def disk_bytes(directory):
    """The space that the files under a directory take."""
    total = 0
    for folder, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += 512 * os.stat(os.path.join(folder, name)).st_blocks
    return total


def cpu_seconds(process):
    """User and system time."""
    fields = pathlib.Path(f"/proc/{process.pid}/stat").read_text().rsplit(") ", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def is_traced(process):
    """Whether a tracer has attached to each thread of a process."""
    for path in pathlib.Path(f"/proc/{process.pid}/task").glob("*/status"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
            if "TracerPid:\t0\n" in path.read_text():
                return False
    return True


def whole_lines(path):
    """A log without the line that is being written. Even a single write becomes visible page by page."""
    text = path.read_text(errors="replace") if path.exists() else ""
    return text[:text.rfind("\n") + 1]


#: The environment of nodes that compare their replicas all the time. A false alarm quarantines one.
FREQUENT_COMPARISONS = {"ETCD_COMPARE_INTERVAL": "2s"}
#: The environment of nodes whose loop reads the clients' sockets itself.
NO_CLIENT_THREADS = {"ETCD_CLIENT_THREADS": "0"}


def client_threads_of(number):
    """The environment that gives a node with this number its client threads: see Cluster.mixes_client_threads."""
    return {"ETCD_CLIENT_THREADS": "2"} if number % 2 else NO_CLIENT_THREADS


class Node:
    def __init__(self, cluster, name, client_port, peer_port, data_dir):
        self.cluster = cluster
        self.name = name
        self.client_port = client_port
        self.peer_port = peer_port
        self.data_dir = pathlib.Path(data_dir)
        self.log_path = cluster.directory / f"{name}.log"
        self.peer_host = "127.0.0.1"
        self.peer_listen = None  # set if a relay listens at peer_url and forwards to this address
        self.prefix = []  # words before the command, e.g. to run it in a network namespace
        self.binary = None  # if it runs another one than the cluster
        self.extra_flags = []
        self.environment = {}  # of this node only
        self.trusts_everyone = True  # if it serves ZooKeeper, any client may still change members and users
        self.process = None
        self.log_start = 0  # characters of the log at the last start

    @property
    def number(self):
        """1 for n1."""
        return int(self.name[1:])

    @property
    def endpoint(self):
        return f"127.0.0.1:{self.client_port}"

    @property
    def http_endpoint(self):
        """Where get() asks."""
        return self.endpoint

    @property
    def peer_url(self):
        return f"{'https' if self.cluster.tls_flags else 'http'}://{self.peer_host}:{self.peer_port}"

    @property
    def client_urls(self):
        """With TLS the port serves both kinds of clients, so that get() needs no certificate."""
        return f"http://{self.endpoint}" + (f",https://{self.endpoint}" if self.cluster.tls_flags else "")

    def arguments(self):
        return [
            *self.prefix,
            str(self.binary or self.cluster.binary),
            "serve",
            f"--name={self.name}",
            f"--data-dir={self.data_dir}",
            f"--listen-client-urls={self.client_urls}",
            f"--advertise-client-urls={self.client_urls.rsplit(',', maxsplit=1)[-1]}",
            f"--listen-peer-urls={self.peer_listen or self.peer_url}",
            f"--initial-advertise-peer-urls={self.peer_url}",
            f"--initial-cluster={self.cluster.initial_cluster()}",
            f"--initial-cluster-token={self.cluster.token}",
            *([f"--consensus={self.cluster.consensus}"] if self.cluster.consensus else []),
            *([] if self.cluster.is_strict else ["--strict-reconfig-check=false"]),
            *([FIXED_TIMEOUT] if self.cluster.has_fixed_timeout else []),
            *self.cluster.tls_flags,
            *self.cluster.extra_flags,
            *self.extra_flags,
        ]

    def start(self):
        assert self.process is None or self.process.poll() is not None, f"{self.name} runs already"
        self.log_start = len(self.log())
        threads = client_threads_of(self.number) if self.cluster.mixes_client_threads else {}
        arguments = self.arguments()
        flags = {str(word).partition("=")[0] for word in arguments}
        is_open = self.trusts_everyone and "--zookeeper-listen" in flags and "--zookeeper-backup-users" not in flags
        operators = {"ETCD_ZOOKEEPER_BACKUP_USERS": "everyone"} if is_open else {}
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                arguments, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env={**threads, **operators, **os.environ, **self.cluster.environment, **self.environment})
        return self

    @property
    def alive(self):
        return self.process is not None and self.process.poll() is None

    def kill(self):
        """kill -9, as the kernel does when memory runs out."""
        if self.alive:
            self.process.kill()
            self.process.wait()

    def stop(self):
        """Sends SIGTERM and returns the exit code."""
        if self.alive:
            self.process.terminate()
            try:
                self.process.wait(timeout=HANG_SECONDS)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()
                raise AssertionError(f"{self.name} did not stop on SIGTERM; log: {self.log()[-2000:]}")
        return self.process.returncode if self.process else None

    def pause(self):
        """Returns when the signal has taken effect. Until then the node still answers."""
        self.process.send_signal(signal.SIGSTOP)
        while self._state() not in ("T", "t", None):
            time.sleep(0.001)

    def _state(self):
        """As in ps: T if a signal has stopped it, t if a tracer has. None if it has ended."""
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            return pathlib.Path(f"/proc/{self.process.pid}/stat").read_text().rsplit(") ", 1)[1][0] if self.alive else None

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def log(self):
        return whole_lines(self.log_path)

    def get(self, path, timeout=CALL_SECONDS):
        """(status, body) of an HTTP GET on the client port; (0, "") if it does not answer."""
        if self._state() == "T":
            return 0, ""
        try:
            with urllib.request.urlopen(f"http://{self.http_endpoint}{path}", timeout=timeout) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()
        except OSError:
            return 0, ""

    def ready(self):
        """True if it has logged that it is ready: its own name and URLs are committed."""
        return self.alive and "ready to serve client requests" in self.log()[self.log_start:]

    def healthy(self):
        return self.alive and self.get("/health")[0] == 200

    def linked(self):
        """True if its connections to all other members are up. So each of them has stored this incarnation of it."""
        links = [line for line in self.get("/metrics")[1].splitlines() if line.startswith("etcd_network_active_peers{")]
        return bool(links) and all(line.endswith(" 1") for line in links)

    def is_leader(self):
        return self.alive and "\netcd_server_is_leader 1" in self.get("/metrics")[1]

    def metric(self, name):
        """The value of an unlabelled series, 0 if it is absent."""
        for line in self.get("/metrics")[1].splitlines():
            if line.startswith(name + " "):
                return float(line.split()[1])
        return 0.0

    def cluster_version(self):
        """The cluster's version as this node knows it; 0 if it does not answer."""
        status, body = self.get("/version")
        return int(json.loads(body).get("quorate", 0)) if status == 200 else 0

    def cpu_seconds(self):
        return cpu_seconds(self.process)

    def resident_bytes(self):
        pages = int(pathlib.Path(f"/proc/{self.process.pid}/statm").read_text().split()[1])
        return pages * os.sysconf("SC_PAGE_SIZE")

    def peak_resident_bytes(self):
        return int(pathlib.Path(f"/proc/{self.process.pid}/status").read_text().partition("VmHWM:")[2].split()[0]) << 10


class Cluster:
    """`size` nodes under `directory`. Use as a context manager: everything is killed at the end.

    `consensus`: the value of --consensus. If it is not given, the chosen protocol; if it is "", the nodes get no such flag.
    `tls_flags`: if given, members and clients connect with TLS.
    `node_type`: the class of the nodes, for programs with another command line.
    `is_strict`: members change only when connections are 5 s old, which is the default for users. Else they change at once.
    """

    #: True in tests with the mark `fixed_timeout` (conftest.py). All others run with the default, adaptive election timeout.
    has_fixed_timeout = False
    #: True in modules of tests: the nodes with odd numbers have client threads, and the others have none, on any machine.
    #: ETCD_CLIENT_THREADS in the environment sets the number for all nodes instead.
    mixes_client_threads = False

    def __init__(self, directory, size=3, extra_flags=(), data_dirs=None, binary=BINARY, environment=None,
                 consensus=None, is_strict=False, tls_flags=(), node_type=Node):
        self.directory = pathlib.Path(directory)
        self.directory.mkdir(parents=True, exist_ok=True)
        self.binary = binary
        self.consensus = os.environ.get("QUORATE_CONSENSUS", "") if consensus is None else consensus
        self.is_strict = is_strict
        self.token = f"test-{os.getpid()}"
        self.extra_flags = list(extra_flags)
        self.tls_flags = list(tls_flags)
        self.environment = dict(environment or {})
        ports = free_ports(2 * size)
        self.nodes = [
            node_type(self, f"n{i + 1}", ports[2 * i], ports[2 * i + 1],
                      data_dirs[i] if data_dirs else self.directory / f"n{i + 1}")
            for i in range(size)
        ]
        self.known = list(self.nodes)  # including removed ones

    def initial_cluster(self):
        return ",".join(f"{node.name}={node.peer_url}" for node in self.nodes)

    def add_node(self):
        """A new node, not started, for a cluster that it was added to (--initial-cluster-state=existing)."""
        number = 1 + max(node.number for node in self.known)
        client_port, peer_port = free_ports(2)
        node = Node(self, f"n{number}", client_port, peer_port, self.directory / f"n{number}")
        node.extra_flags = ["--initial-cluster-state=existing"]
        self.nodes.append(node)
        self.known.append(node)
        return node

    @property
    def endpoints(self):
        return ",".join(node.endpoint for node in self.nodes)

    def start(self):
        for node in self.nodes:
            if not node.alive:
                node.start()
        return self.wait_healthy()

    def wait_healthy(self, seconds=HANG_SECONDS):
        for node in self.nodes:
            wait_for(node.ready, seconds, f"{node.name} ready; its log ends:\n{node.log()[-1500:]}")
        # A linearizable read on each node, so that each has executed what the others published.
        for node in self.nodes:
            wait_for(node.healthy, seconds, f"{node.name} healthy; its log ends:\n{node.log()[-1500:]}")
        return self

    def wait_linked(self, seconds=HANG_SECONDS):
        """Waits until every node is connected to every other one. Healthy nodes may be connected only to the leader."""
        for node in self.nodes:
            wait_for(node.linked, seconds, f"{node.name} linked to all")
        return self

    def leader(self, seconds=HANG_SECONDS):
        return wait_for(lambda: next((node for node in self.nodes if node.is_leader()), None), seconds, "a leader")

    def kill_all(self):
        for node in self.known:
            if node.alive:
                node.process.send_signal(signal.SIGCONT)
                node.process.kill()
        for node in self.known:
            if node.process:
                node.process.wait()

    def __enter__(self):
        return self

    def __exit__(self, error_type=None, *_):
        self.kill_all()
        if error_type is not None:  # the test's output is all that remains of a failure in CI
            for log in sorted(self.directory.glob("*.log")):
                print(f"---- the end of {log}", *whole_lines(log).splitlines()[-20:], sep="\n", file=sys.stderr)
        shutil.rmtree(self.directory, ignore_errors=True)
