"""A real etcd cluster, the follower of `quorate migrate etcd`, and a standby."""

import contextlib
import os
import re
import subprocess
import threading
import time

import grpc

from certificates import Authority
from etcd_client import Client, pb
from processes import BINARY, HANG_SECONDS, Cluster, Node, free_ports, wait_for, wait_until, whole_lines
from real_etcd import EtcdNode


class EtcdMember(EtcdNode):
    @property
    def client_urls(self):
        """etcd 3.4 serves only one scheme on a port."""
        return super().client_urls.rsplit(",", maxsplit=1)[-1]

    def arguments(self):
        return [*super().arguments(), "--logger=zap"]


class StandbyMember(Node):
    standby_port = 0

    @property
    def http_endpoint(self):
        return f"127.0.0.1:{self.standby_port}"

    @property
    def standby_url(self):
        return f"{'https' if self.cluster.tls_flags else 'http'}://{self.http_endpoint}"

    def arguments(self):
        return [*super().arguments(), f"--listen-standby-urls=http://{self.http_endpoint},{self.standby_url}"]


class Command:
    """A command of `quorate` in the background."""

    def __init__(self, path, words):
        self.path = path
        with open(path, "w") as output:
            self.process = subprocess.Popen([BINARY, *map(str, words)], stdin=subprocess.DEVNULL,
                                            stdout=output, stderr=output)

    def output(self):
        return whole_lines(self.path)

    def wait_for(self, pattern, seconds=HANG_SECONDS):
        """Waits for `pattern` in the output."""
        def found():
            has_ended = self.process.poll() is not None
            match = re.search(pattern, self.output())
            assert match or not has_ended, f"no {pattern!r} in:\n{self.output()}"
            return match
        try:
            return wait_for(found, seconds, pattern)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.output()}") from None

    def finish(self, code=0, seconds=HANG_SECONDS):
        wait_for(lambda: self.process.poll() is not None, seconds, f"the end of the command that writes {self.path}")
        assert self.process.returncode == code, self.output()
        return self.output()

    def kill(self):
        self.process.kill()
        self.process.wait()


class Move:
    """Use it as a context manager. With `is_secure`, all connections use TLS, and clients authenticate as root."""

    def __init__(self, directory, size=3, is_secure=False, flags=(), etcd=None, shares_addresses=True):
        self.directory = directory
        self.authority = Authority(directory / "tls") if is_secure else None
        tls_flags, self.peer_flags, self.client_flags = [], [], []
        if is_secure:
            self.authority.issue("member", "member")
            self.authority.issue("root", "root")
            tls_flags = [*self.authority.flags("member"), *self.authority.flags("member", "peer-")]
            self.peer_flags = self.authority.flags("member", "peer-")[:3]
            self.client_flags = [f"--cacert={self.authority.path('ca')}", f"--cert={self.authority.path('root')}",
                                 f"--key={self.authority.path('root-key')}"]
        self.etcd = etcd or Cluster(directory / "etcd", size, flags, is_strict=True, tls_flags=tls_flags, node_type=EtcdMember)
        self.standby = Cluster(directory / "standby", len(self.etcd.nodes), flags, tls_flags=self.etcd.tls_flags,
                               node_type=StandbyMember)
        for node, old in zip(self.standby.nodes, self.etcd.nodes):
            node.standby_port, node.client_port = node.client_port, old.client_port if shares_addresses else free_ports(1)[0]
        self.shares_addresses = shares_addresses
        self.accepted = ["supervisor"] if shares_addresses else []
        self.scheme = "https" if self.etcd.tls_flags else "http"
        self.peer_url = f"{self.scheme}://127.0.0.1:{free_ports(1)[0]}"
        self.follower_dir = directory / "follower"
        self.commands = []
        self.follower = None

    def __enter__(self):
        try:
            self.start_etcd()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for command in self.commands:
            command.kill()
        self.etcd.kill_all()
        self.standby.kill_all()

    # ---- clients

    @property
    def endpoints(self):
        """etcd's, and with shared addresses Quorate's after the switch."""
        return ",".join(f"{self.scheme}://{node.endpoint}" for node in self.etcd.nodes)

    @property
    def standby_endpoints(self):
        return ",".join(node.standby_url for node in self.standby.nodes)

    def client(self, node):
        return Client(node.endpoint, credentials=self.authority.credentials("root") if self.authority else None)

    def run(self, program, *words, endpoints=None, code=0):
        """Runs etcdctl or quorate, and returns all its output. `code` may be None."""
        done = subprocess.run([program, *map(str, words), f"--endpoints={endpoints or self.endpoints}", *self.client_flags],
                              capture_output=True, text=True, env={**os.environ, "ETCDCTL_API": "3"}, timeout=60)
        assert code in (None, done.returncode), done
        return done.stdout + done.stderr

    def etcdctl(self, *words, **options):
        return self.run("etcdctl", *words, **options)

    def wait_for_writes(self):
        wait_until(lambda: "OK\n" in self.etcdctl("put", "writable", "yes", code=None), "a write succeeds")

    # ---- etcd

    def start_etcd(self):
        for node in self.etcd.nodes:
            if not node.alive:
                node.start()
        for node in self.etcd.nodes:
            wait_until(lambda node=node: "published local member" in node.log()[node.log_start:], f"etcd's {node.name} is ready")

    @contextlib.contextmanager
    def supervisor(self, delay):
        """Restarts each member of etcd `delay` seconds after it has ended."""
        is_over = threading.Event()

        def supervise(node):
            while not is_over.wait(0.05):
                if not node.alive and not is_over.wait(delay):
                    node.start()
        threads = [threading.Thread(target=supervise, args=(node,)) for node in self.etcd.nodes]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            is_over.set()
            for thread in threads:
                thread.join()

    def etcd_leader(self):
        def is_leader(node):
            try:
                status = self.client(node).status(timeout=2)
                return status.leader == status.header.member_id
            except grpc.RpcError:
                return False
        return wait_until(lambda: next(filter(is_leader, self.etcd.nodes), None), "etcd has a leader")

    def add_users(self):
        for command in ("user add root:secret", "user grant-role root root", "role add app", "user add ann:pw",
                        "role grant-permission app readwrite --prefix app/", "user grant-role ann app", "auth enable"):
            self.etcdctl(*command.split())
        self.accepted += ["auth-bypass", "stricter-rights"]

    def etcd_version(self):
        return tuple(map(int, self.client(self.etcd_leader()).status().version.split(".")))

    def raise_etcd_term(self, term):
        while (status := self.client(leader := self.etcd_leader()).status()).raftTerm < term:
            other = next(node for node in self.etcd.nodes if node is not leader)
            self.client(leader).move_leader(self.client(other).status().header.member_id)
        return status

    def assert_etcd_is_untouched(self):
        self.wait_for_writes()
        wait_until(lambda: self.peer_url not in self.etcdctl("member", "list"), "the learner is gone")
        assert "CORRUPT" not in self.etcdctl("alarm", "list")

    # ---- the steps

    def command(self, *words):
        self.commands.append(Command(self.directory / f"command{len(self.commands)}.log", words))
        return self.commands[-1]

    def migrate(self, verb, *words):
        """Later flags override these."""
        flags = [f"--from={self.endpoints}", f"--to={self.standby_endpoints}", f"--follower-dir={self.follower_dir}",
                 f"--peer-url={self.peer_url}", "--compare-interval=1", "--disk-reserve-bytes=1000000", *self.peer_flags,
                 *self.client_flags, *words]
        return self.command("migrate", "etcd", verb, *{flag.split("=")[0]: flag for flag in flags}.values())

    def follow(self, *words):
        self.follower = self.migrate("start", *words)
        return self.follower

    def start_standby(self):
        self.follower.wait_for("the seed is complete", 600)
        for node in self.standby.nodes:
            self.command("import", "etcd", self.follower_dir / "seed", f"--name={node.name}", f"--data-dir={node.data_dir}",
                         f"--initial-cluster={self.standby.initial_cluster()}",
                         f"--initial-cluster-token={self.standby.token}",
                         *([f"--consensus={self.standby.consensus}"] if self.standby.consensus else [])).finish(seconds=600)
        self.standby.start()
        wait_until(lambda: all(node.cluster_version() >= 4 for node in self.standby.nodes), "the cluster version")

    def wait_until_equal(self, seconds=HANG_SECONDS):
        """Waits for a comparison that includes everything that etcd has now."""
        revision = self.client(self.etcd_leader()).range(b"any").header.revision

        def is_compared():
            output = self.follower.output()
            assert "DIFFERENT" not in output and self.follower.process.poll() is None, output
            return any(int(one) >= revision for one in re.findall(r"revision (\d+): equal", output))
        wait_for(is_compared, seconds, f"a comparison at revision {revision}; see {self.follower.path}")

    def cutover(self, *words, restart_wait=0):
        return self.command("migrate", "etcd", "cutover", f"--follower-dir={self.follower_dir}", *words,
                            *([] if restart_wait is None else [f"--restart-wait={restart_wait}"]),
                            *(f"--accept={name}" for name in self.accepted))

    def begin_switch(self, *words, **options):
        """Returns the command once it waits for etcd to be stopped."""
        command = self.cutover(*words, **options)
        command.wait_for("Stop all etcd members", 600)
        return command

    def switch(self, **options):
        if self.shares_addresses:
            command = self.begin_switch(**options)
            self.etcd.kill_all()
        else:
            command = self.cutover()
        command.finish()
        self.follower.finish()


class SteadyLoad:
    """Puts at `rate` a second, some with leases that expire, a renewed lease, and compactions. It moves to another member
    after a failure. `longest_pause` is the longest time between two acknowledged puts."""

    RENEWED_TTL = 5

    def __init__(self, move, rate, compacts=True):
        self.clients = [move.client(node) for node in move.etcd.nodes + ([] if move.shares_addresses else move.standby.nodes)]
        self.rate, self.compacts = rate, compacts
        self.acknowledged = self.revision = self.current = 0
        self.longest_pause, self.last_success = 0.0, time.monotonic()
        self.renewed = self.clients[0].lease_grant(self.RENEWED_TTL).ID
        self.clients[0].put(b"renewed", b"", lease=self.renewed)
        self._in_flight = threading.Semaphore(200)
        self._stop = threading.Event()
        self._threads = [threading.Thread(target=work, daemon=True) for work in (self._put, self._maintain)]

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._stop.set()
        for thread in self._threads:
            thread.join()

    def wait_for_more(self, count):
        goal = self.acknowledged + count
        wait_until(lambda: self.acknowledged >= goal, f"{count} more puts")

    def _put(self):
        puts = [client.channel.unary_unary("/etcdserverpb.KV/Put", response_deserializer=pb.PutResponse.FromString)
                for client in self.clients]
        due, number = time.monotonic(), 0
        while not self._stop.wait(max(0.0, due - time.monotonic())):
            number += 1
            due = max(due + 1 / self.rate, time.monotonic() - 0.1)
            self._in_flight.acquire()
            request = pb.PutRequest(key=b"load/%d" % (number % 5000), value=b"%256d" % number).SerializeToString()
            future = puts[self.current].future(request, timeout=1, wait_for_ready=True)
            future.add_done_callback(lambda done, member=self.current: self._on_done(done, member))

    def _on_done(self, future, member):
        self._in_flight.release()
        if future.exception():
            self.current = (member + 1) % len(self.clients)
            return
        now = time.monotonic()
        self.longest_pause, self.last_success = max(self.longest_pause, now - self.last_success), now
        self.acknowledged += 1
        self.revision = max(self.revision, future.result().header.revision)

    def _maintain(self):
        marked, marked_at = 1, time.monotonic()
        for tick in iter(lambda: self._stop.wait(0.2) or time.monotonic(), True):
            client = self.clients[self.current]
            try:
                client.lease_keep_alive(self.renewed, timeout=1)
                client.put(b"short/%f" % tick, b"", lease=client.lease_grant(2, timeout=1).ID, timeout=1)
                if self.compacts and tick > marked_at + 4:
                    revision, marked, marked_at = marked, self.revision, tick
                    client.compact(revision, timeout=1)
            except grpc.RpcError:
                pass
