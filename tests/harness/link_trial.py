"""Runs a scenario of link_scenario.py on one system, in a RoutedNetwork and with peer TLS. Each member has the clients of go/steady."""

import collections
import concurrent.futures
import contextlib
import dataclasses
import json
import os
import re
import shutil
import subprocess
import tempfile
import threading
import time

import grpc

from certificates import Authority
from etcd_client import Client, pb
from link_scenario import AddLearner, Dropout, Pause, Write, WrongMtu
from processes import Cluster, free_ports, wait_for
from ranges import go_program
from routed_network import RoutedNetwork
from zookeeper_servers import ask

START_SECONDS = 120
SETTLE_SECONDS = 2  # for the members and TCP to measure the new round trips
WATCH_SECONDS = 45  # for the watchers to see the last write
POLL_SECONDS = 0.25
VALUE_BYTES = 4000
ELECTED = '"to":"leader"'
TRANSFER = "transferring leadership to a better member"


@dataclasses.dataclass
class Transfer:
    seconds: float
    bytes: int


@dataclasses.dataclass
class Outcome:
    #: Messages, by what was lost: "write", "bulk write", "lease" (or session), "watch", "leader" (to load alone), "learner" (it did not
    #: catch up), "progress" (a stuck leader stayed), "traffic" (too much), "member" (it exited), and "duplicate" (a write took effect twice).
    losses: dict = dataclasses.field(default_factory=lambda: collections.defaultdict(list))
    new_leaders: int = 0
    latencies_ms: list = dataclasses.field(default_factory=list)
    longest_pause: float = 0
    link_bytes: int = 0
    catch_up: Transfer | None = None


class Clients:
    """go/steady in a member's namespace."""

    def __init__(self, node, api, writers):
        self.node = node
        self.process = subprocess.Popen([*node.prefix, go_program("steady"), api, node.address, node.name, *(one.name for one in writers)],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env={**os.environ, "GOMAXPROCS": "1"})
        self._read_report()

    def _read_report(self):
        line = self.process.stdout.readline()
        assert line, f"the clients of {self.node.name} have exited"
        return json.loads(line)

    def ask(self, action, **fields):
        print(json.dumps({"action": action, **fields}), file=self.process.stdin, flush=True)
        return self._read_report()

    def close(self):
        self.process.kill()
        self.process.communicate()


@contextlib.contextmanager
def repeated(action, seconds):
    """Calls `action` in another thread, after each pause of `seconds`."""
    has_ended = threading.Event()

    def repeat():
        while not has_ended.wait(seconds):
            action()

    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        work = thread.submit(repeat)
        try:
            yield
        finally:
            has_ended.set()
        work.result()


def drop_packets(network, name, seconds, **directions):
    with network.changed(name, loss_percent=100, **directions):
        time.sleep(seconds)


@contextlib.contextmanager
def measured_transfer(network, name, step):
    """The dropouts of an AddLearner at the node `name`. Yields a Transfer, which is filled in at the end."""
    transfer, began = Transfer(0, 0), time.monotonic()
    with repeated(lambda: step.dropout_seconds and drop_packets(network, name, step.dropout_seconds), step.period_seconds - step.dropout_seconds):
        yield transfer
        transfer.seconds, transfer.bytes = time.monotonic() - began, network.carried_bytes(to=name)


def copy_with_tcp(step, megabytes):
    """Measures a copy of the data of an AddLearner over one plain connection."""
    data = bytes(megabytes * 10**6)
    with RoutedNetwork(["from", "to"]) as network, network.socket("to") as listener, network.socket("from") as sender, \
            concurrent.futures.ThreadPoolExecutor(1) as thread:
        network.set_link("from", "to", step.link)
        listener.bind((network.address("to"), 0))
        listener.listen()
        with measured_transfer(network, "to", step) as transfer:
            sender.connect(listener.getsockname())
            thread.submit(sender.sendall, data)
            with listener.accept()[0] as receiver, receiver.makefile("rb") as stream:
                assert len(stream.read(len(data))) == len(data)
    return transfer


class Trial:
    def __init__(self, scenario, cluster, network, stack):
        self.scenario, self.cluster, self.network, self.stack = scenario, cluster, network, stack
        self.outcome = Outcome()
        self.authority = Authority(cluster.directory / "certificates")
        self.authority.issue("peer", "peer", ",".join(f"IP:{network.address(name)}" for name in network.names))
        self.has_tree = scenario.api == "zookeeper"  # its leader counts, which in Quorate need not be that of etcd's API
        self.admins = {}
        self.sites = []  # the members, by site
        self.clients = []  # likewise
        self.terms = set()  # those in which a leader was seen

    def attach(self, node):
        self.network.attach_node(node)
        node.use_peer_tls(self.authority, "peer")
        if self.has_tree:
            node.tree_port = self.network.expose_port(node)
        self.admins[node] = self.stack.enter_context(contextlib.closing(Client(node.endpoint)))

    def status(self, node):
        with contextlib.suppress(grpc.RpcError):
            return self.admins[node].status()
        return pb.StatusResponse()

    def term_led_by(self, node):
        """None unless the member leads."""
        if self.has_tree:
            found = re.search(r"Zxid: (\w+)\nMode: leader", ask(node.tree_port, "srvr"))
            # Quorate's zxids have no epoch, so its elections are counted in the log.
            return found and (node.name, int(found[1], 16) >> 32, node.log().count(ELECTED))
        status = self.status(node)
        return status.raftTerm if status.leader and status.leader == status.header.member_id else None

    def leader(self):
        return wait_for(lambda: next(filter(self.term_led_by, self.cluster.nodes), None), START_SECONDS, "a leader")

    def note_terms(self):
        self.terms.update(filter(None, map(self.term_led_by, self.sites)))

    def count_transfers(self):
        """Only those that may be deliberate: if all links are equal, no member is better than the leader."""
        are_links_equal = len(set(self.scenario.links.values())) == 1
        return 0 if are_links_equal else sum(node.log().count(TRANSFER) for node in self.sites)

    def move_leader_by_rank(self):
        ids = {node: wait_for(lambda: self.status(node).header.member_id, START_SECONDS, f"the ID of {node.name}") for node in self.cluster.nodes}
        wanted = sorted(ids, key=ids.get)[self.scenario.leader_rank]

        def has_moved():
            with contextlib.suppress(grpc.RpcError):
                self.admins[self.leader()].move_leader(ids[wanted])
            return self.leader() is wanted

        wait_for(has_moved, START_SECONDS, f"{wanted.name} leads")

    def start(self):
        for node in self.cluster.nodes:
            self.attach(node)
        for node in self.cluster.nodes:
            node.start()
        wait_for(lambda: time.sleep(POLL_SECONDS) or all(node.serves() for node in self.cluster.nodes), START_SECONDS, "all members serve")
        if not self.has_tree:
            self.move_leader_by_rank()
        leader = self.leader()
        self.sites = sorted(self.cluster.nodes, key=lambda node: node is not leader)
        writers = [node for site, node in enumerate(self.sites) if site not in self.scenario.quiet_sites]
        self.clients = [self.stack.enter_context(contextlib.closing(Clients(node, self.scenario.api, writers))) for node in self.sites]
        if self.scenario.stored_megabytes:
            self.clients[0].ask("create", count=self.scenario.stored_megabytes * 10**6 // VALUE_BYTES, bytes=VALUE_BYTES, in_flight=64)
        for (one, other), link in self.scenario.links.items():
            self.network.set_link(self.sites[one].name, self.sites[other].name, link)
        return [clients for clients in self.clients if clients.node in writers]

    def write(self, step):
        self.clients[step.site].ask("create", count=step.count, bytes=1000 * step.kilobytes, in_flight=step.in_flight)

    def drop(self, step):
        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            writing = step.during and thread.submit(self.write, step.during)
            time.sleep(0.2)
            drop_packets(self.network, self.sites[step.site].name, step.seconds, inbound=step.inbound, outbound=step.outbound)
        if writing:
            writing.result()

    def shrink_mtu(self, step):
        leader = self.leader()
        with concurrent.futures.ThreadPoolExecutor(1) as thread, self.network.changed(leader.name, mtu=1200):
            thread.submit(self.put_unjudged, leader)
            time.sleep(step.seconds)
            if not any(self.term_led_by(node) for node in self.sites if node is not leader):
                self.outcome.losses["progress"].append(f"no other member leads after {step.seconds:g} s")

    def put_unjudged(self, node):
        with contextlib.suppress(grpc.RpcError):
            self.admins[node].put(b"large", os.urandom(10 * VALUE_BYTES))

    def add_learner(self, step):
        node = type(self.sites[0])(self.cluster, self.network.names[-1], *free_ports(2), self.cluster.directory / "learner")
        node.extra_flags = ["--initial-cluster-state=existing"]
        self.attach(node)
        for other in self.sites:
            self.network.set_link(node.name, other.name, step.link)
        leader = self.leader()
        self.admins[leader].call("Cluster", "MemberAdd", pb.MemberAddRequest(peerURLs=[node.peer_url], isLearner=True), pb.MemberAddResponse)
        self.cluster.nodes.append(node)
        self.cluster.known.append(node)
        revision = self.admins[leader].range(b"none").header.revision
        deadline = time.monotonic() + step.limit_seconds
        with measured_transfer(self.network, node.name, step) as self.outcome.catch_up:
            node.start()
            while self.status(node).header.revision < revision:
                if time.monotonic() > deadline or not node.alive:
                    self.outcome.losses["learner"].append(f"it has not caught up within {step.limit_seconds:g} s")
                    break
                time.sleep(POLL_SECONDS)

    def take_steps(self, on_step):
        actions = {Write: self.write, Pause: lambda step: time.sleep(step.seconds), Dropout: self.drop, WrongMtu: self.shrink_mtu,
                   AddLearner: self.add_learner}
        self.note_terms()
        transfers, allows_elections = self.count_transfers(), False
        with repeated(self.note_terms, 2 * POLL_SECONDS):
            for step in self.scenario.steps:
                on_step(step)
                allows_elections |= isinstance(step, (Dropout, WrongMtu))
                actions[type(step)](step)
                self.note_terms()
                if not allows_elections and len(self.terms) - 1 > self.count_transfers() - transfers:
                    self.outcome.losses.setdefault("leader", [f"deposed without a dropout, by the end of: {step}"])
        self.outcome.new_leaders = max(0, len(self.terms) - 1)

    def await_watchers(self, written):
        """`written`: the number of the last acknowledged write of each key."""
        deadline = time.monotonic() + WATCH_SECONDS
        for clients in self.clients:
            while any(clients.ask("report")["seen"].get(key, 0) < number for key, number in written.items()):
                if time.monotonic() > deadline:
                    self.outcome.losses["watch"].append(f"{clients.node.name}: no event for the last write within {WATCH_SECONDS} s")
                    break
                time.sleep(POLL_SECONDS)

    def collect_reports(self):
        for clients in self.clients:
            report = clients.ask("report")
            for what, errors in report["losses"].items():
                self.outcome.losses[what] += [f"{clients.node.name}: {error}" for error in errors]
            self.outcome.latencies_ms += report["latencies_ms"]
            self.outcome.longest_pause = max(self.outcome.longest_pause, report["longest_pause"])
        for node in self.cluster.nodes:
            if not node.alive:
                self.outcome.losses["member"].append(f"{node.name} has exited with {node.process.returncode}")

    def run(self, on_step):
        writers = self.start()
        time.sleep(SETTLE_SECONDS)
        for clients in writers:
            clients.ask("start")
        bytes_before = self.network.carried_bytes()
        self.take_steps(on_step)
        with concurrent.futures.ThreadPoolExecutor(len(writers)) as threads:
            written = dict(threads.map(lambda clients: (f"/{clients.node.name}", clients.ask("stop")["acknowledged"]), writers))
        self.await_watchers(written)
        self.outcome.link_bytes = self.network.carried_bytes() - bytes_before
        if self.outcome.link_bytes > self.scenario.max_link_megabytes * 10**6:
            self.outcome.losses["traffic"].append(f"the links carried {self.outcome.link_bytes / 10**6:.1f} MB; the limit is {self.scenario.max_link_megabytes:g}")
        self.collect_reports()
        return self.outcome


def run_trial(scenario, member_types, logs, on_step=lambda step: None):
    """`member_types`: QUORATE or ORIGINAL of systems.py. The members' logs end up in the folder `logs`."""
    logs.mkdir(parents=True, exist_ok=True)
    with RoutedNetwork(f"n{number + 1}" for number in range(scenario.size + 1)) as network, \
            Cluster(tempfile.mkdtemp(dir=logs), scenario.size, scenario.flags, node_type=member_types[scenario.api]) as cluster, \
            contextlib.ExitStack() as stack:
        try:
            return Trial(scenario, cluster, network, stack).run(on_step)
        finally:
            for log in cluster.directory.glob("*.log"):
                shutil.copy(log, logs)
