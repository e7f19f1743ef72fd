"""The rows of ZooKeeper's protocol, its four-letter words and its AdminServer, and the commands that work on a tree."""

import contextlib
import functools
import http.client
import itertools
import pathlib
import socket
import struct
import tempfile
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from launchers import processes, systems
from launchers import zookeeper_wire as wire
from survey_rows import Job, Operation, Row, Setup, Suite, run_command

#: An opcode and a body.
type Request = tuple[int, bytes]

CREATE, DELETE, EXISTS, GET_DATA, SET_DATA, GET_ACL, SET_ACL, SYNC = 1, 2, 3, 4, 5, 6, 7, 9
PING, GET_CHILDREN2, MULTI, REMOVE_WATCHES, CREATE_CONTAINER, MULTI_READ = 11, 12, 14, 18, 19, 22
SET_WATCHES, GET_EPHEMERALS, COUNT_DESCENDANTS, ADD_WATCH, WHO_AM_I = 101, 103, 104, 106, 107
PERSISTENT, EPHEMERAL, SEQUENTIAL, CONTAINER = 0, 1, 2, 4

SESSION_TIMEOUT_MS = 600_000  # the clients do not ping
VALUE = b"v" * 300
OPEN_ACL = wire.acl(wire.OPEN_ACL)
ANY_VERSION = struct.pack(">i", -1)


def create(path: str, mode: int = PERSISTENT, value: bytes = b"") -> Request:
    return CREATE_CONTAINER if mode == CONTAINER else CREATE, wire.text(path) + wire.data(value) + OPEN_ACL + struct.pack(">i", mode)


def delete(path: str) -> Request:
    return DELETE, wire.text(path) + ANY_VERSION


def set_data(path: str, value: bytes = VALUE) -> Request:
    return SET_DATA, wire.text(path) + wire.data(value) + ANY_VERSION


def read(opcode: int, path: str, watches: bool = False) -> Request:
    return opcode, wire.text(path) + bytes([watches])


def multi(parts: Iterable[Request], opcode: int = MULTI) -> Request:
    return opcode, wire.transaction(opcode, [(*part, "") for part in parts])[1]


def set_watches(paths: Iterable[str]) -> Request:
    """Restores data watches that have missed nothing."""
    return SET_WATCHES, struct.pack(">q", 1 << 62) + wire.vector([wire.text(path) for path in paths]) + wire.vector([]) * 2


def send(link: Any, *requests: Request) -> None:
    for opcode, body in requests:
        if (error := link.ask(opcode, body, "")[2]) != 0:
            raise RuntimeError(f"the request {opcode} failed with the error {error}")


def create_all(link: Any, requests: Iterable[Request]) -> None:
    send(link, *map(multi, itertools.batched(requests, 500, strict=False)))


class Server:
    def __init__(self, setup: Setup, node: Any, admin_port: int, cleanup: contextlib.ExitStack) -> None:
        self.setup = setup
        self.node = node
        self.admin_port = admin_port
        self.cleanup = cleanup
        self.start()
        self.link = self.connect()
        self.paths = [f"/data/{name}" for name in setup.names("znodes", setup.size)]
        values = setup.values("znodes")
        create_all(self.link, [create("/data"), *(create(path, value=next(values)) for path in self.paths)])

    def pids(self) -> list[int]:
        return [self.node.process.pid] if self.node.alive else []

    def start(self) -> None:
        self.node.start()
        processes.wait_for(self.node.serves, 120, "the server serves")

    def connect(self) -> Any:
        link = wire.Link(self.node.tree_port, SESSION_TIMEOUT_MS)
        self.cleanup.callback(link.socket.close)
        return link

    def new_path(self) -> pathlib.Path:
        return pathlib.Path(tempfile.mkdtemp(dir=self.setup.directory)) / "new"


@contextlib.contextmanager
def open_server(setup: Setup) -> Iterator[Server]:
    """A standalone server with `setup.size` znodes under /data."""
    node_type = systems.RealZookeeper if setup.is_original else systems.ZookeeperApiMember
    with processes.Cluster(setup.directory, 1, binary=setup.binary, node_type=node_type) as cluster, contextlib.ExitStack() as cleanup:
        [node], [admin_port] = cluster.nodes, processes.free_ports(1)
        settings = ["admin.enableServer=true", "admin.serverAddress=127.0.0.1", f"admin.serverPort={admin_port}", "4lw.commands.whitelist=*",
                    f"maxSessionTimeout={SESSION_TIMEOUT_MS}"]
        if setup.is_original:
            node.settings, node.memory_mib = settings, 1024
        else:
            (setup.directory / "zoo.cfg").write_text("\n".join([f"dataDir={setup.directory}", f"clientPort={node.tree_port}", *settings]))
            node.extra_flags = [f"--zookeeper-config={setup.directory}/zoo.cfg", "--zookeeper-backup-users=everyone"]
        yield Server(setup, node, admin_port, cleanup)


def on_paths(requests: Callable[[str], list[Request]]) -> Callable[[Server], Operation]:
    """Each operation takes another znode of /data."""
    return lambda server: lambda number: send(server.link, *requests(server.paths[number % len(server.paths)]))


def same(*requests: Request) -> Callable[[Server], Operation]:
    return lambda server: lambda _: send(server.link, *requests)


def add_and_remove_watch(path: str) -> list[Request]:
    recursive_mode, any_type = struct.pack(">i", 1), struct.pack(">i", 3)
    return [(ADD_WATCH, wire.text(path) + recursive_mode), (REMOVE_WATCHES, wire.text(path) + any_type)]


def restore_watches(server: Server) -> Operation:
    link = server.connect()
    requests = [set_watches(paths) for paths in itertools.batched(server.paths[::2], 3000, strict=False)]  # clients send 128 KiB at a time
    return lambda _: send(link, *requests)


@functools.cache
def owner_of_ephemerals(server: Server) -> Any:
    """A session with many ephemeral znodes under /members, and one under /locks."""
    link = server.connect()
    members = (create(f"/members/{name}", EPHEMERAL) for name in server.setup.names("members", server.setup.size))
    create_all(link, [create("/members"), create("/locks"), create("/locks/mine", EPHEMERAL), *members])
    return link


def ephemerals(prefix: str) -> Callable[[Server], Operation]:
    def prepare(server: Server) -> Operation:
        link = owner_of_ephemerals(server)
        return lambda _: send(link, (GET_EPHEMERALS, wire.text(prefix)))

    return prepare


def close_owner(server: Server) -> Operation:
    link = owner_of_ephemerals(server)
    return lambda _: link.close()


def measure_usage(server: Server) -> Operation:
    return lambda _: run_command(server.setup.binary, "usage", "--service=zookeeper", f"--endpoints={server.node.endpoint}")


def start_after_kill(server: Server) -> Operation:
    server.node.kill()
    return lambda _: server.start()


def export(server: Server) -> pathlib.Path:
    path = server.new_path()
    run_command(server.setup.binary, "export", "zookeeper", server.node.data_dir, f"--to={path}")
    return path


def export_tree(server: Server) -> Operation:
    server.node.stop()
    return lambda _: export(server)


def import_tree(server: Server) -> Operation:
    server.node.stop()
    source = export(server)
    return lambda _: run_command(server.setup.binary, "import", "zookeeper", source, f"--data-dir={server.new_path()}")


def examine_directory(server: Server) -> Operation:
    server.node.stop()
    return lambda _: run_command(server.setup.binary, "doctor", f"--data-dir={server.node.data_dir}")


TREE = Suite(10_000, "znodes", "ZooKeeper", open_server, [
    Row("zookeeper/ping", Job.CONSTANT, same((PING, b""))),
    Row("zookeeper/exists", Job.CONSTANT, on_paths(lambda path: [read(EXISTS, path)])),
    Row("zookeeper/get-data", Job.CONSTANT, on_paths(lambda path: [read(GET_DATA, path)])),
    Row("zookeeper/get-acl", Job.CONSTANT, on_paths(lambda path: [(GET_ACL, wire.text(path))])),
    Row("zookeeper/multi-read", Job.CONSTANT, on_paths(lambda path: [multi([read(GET_DATA, path)] * 100, MULTI_READ)])),
    Row("zookeeper/get-children", Job.LINEAR, same(read(GET_CHILDREN2, "/data"))),
    Row("zookeeper/count-descendants", Job.LINEAR, same((COUNT_DESCENDANTS, wire.text("/data")))),
    Row("zookeeper/who-am-i", Job.CONSTANT, same((WHO_AM_I, b""))),
    Row("zookeeper/sync", Job.CONSTANT, same((SYNC, wire.text("/")))),
    Row("zookeeper/set-data", Job.CONSTANT, on_paths(lambda path: [set_data(path)])),
    Row("zookeeper/set-data-100k", Job.CONSTANT, same(set_data("/data", b"v" * 100_000))),
    Row("zookeeper/set-acl", Job.CONSTANT, on_paths(lambda path: [(SET_ACL, wire.text(path) + OPEN_ACL + ANY_VERSION)])),
    Row("zookeeper/create-delete", Job.CONSTANT, same(create("/data/brief", EPHEMERAL), delete("/data/brief"))),
    Row("zookeeper/create-sequential", Job.CONSTANT, same(create("/data/item-", SEQUENTIAL))),
    Row("zookeeper/create-container", Job.CONSTANT, same(create("/container", CONTAINER), delete("/container"))),
    Row("zookeeper/multi", Job.CONSTANT, on_paths(lambda path: [multi([set_data(path)] * 100)])),
    Row("zookeeper/watch-event", Job.CONSTANT, on_paths(lambda path: [read(EXISTS, path, watches=True), set_data(path)])),
    Row("zookeeper/add-remove-watch", Job.CONSTANT, on_paths(add_and_remove_watch)),
    Row("zookeeper/set-watches", Job.LINEAR, restore_watches, is_once=True),
    Row("zookeeper/session", Job.CONSTANT, lambda server: lambda _: server.connect().close()),
    # ZooKeeper does not start again after the rows with many ephemeral znodes.
    Row("command/usage-znodes", Job.LINEAR, measure_usage, has_original=False),
    Row("zookeeper/start-after-kill", Job.LINEAR, start_after_kill, is_once=True),
    Row("zookeeper/ephemerals", Job.LINEAR, ephemerals("/")),
    Row("zookeeper/ephemerals-of-parent", Job.CONSTANT, ephemerals("/locks/")),
    Row("zookeeper/ephemerals-of-name", Job.LINEAR, ephemerals("/members/abc")),
    Row("zookeeper/close-with-ephemerals", Job.LINEAR, close_owner, is_once=True),
    Row("command/export-zookeeper", Job.LINEAR, export_tree, is_once=True, has_original=False),
    Row("command/import-zookeeper", Job.LINEAR, import_tree, is_once=True, has_original=False),
    Row("command/doctor-data-dir", Job.LINEAR, examine_directory, is_once=True, has_original=False),
])


@contextlib.contextmanager
def open_busy_server(setup: Setup) -> Iterator[Server]:
    """Each of `setup.size` sessions watches one znode."""
    with open_server(setup) as server:
        for path in server.paths:
            send(server.connect(), read(EXISTS, path, watches=True))
        yield server


def word(name: str) -> Callable[[Server], Operation]:
    def ask(server: Server) -> bytes:
        with socket.create_connection(("127.0.0.1", server.node.tree_port), timeout=60) as connection:
            connection.sendall(name.encode())
            return b"".join(iter(lambda: connection.recv(1 << 20), b""))

    return lambda server: lambda _: ask(server)


def admin(command: str) -> Callable[[Server], Operation]:
    def prepare(server: Server) -> Operation:
        connection = server.cleanup.enter_context(contextlib.closing(http.client.HTTPConnection("127.0.0.1", server.admin_port, timeout=60)))

        def ask(_: int) -> None:
            connection.request("GET", f"/commands/{command}")
            response = connection.getresponse()
            if not response.read() or response.status != 200:
                raise RuntimeError(f"/commands/{command}: status {response.status}")

        return ask

    return prepare


#: Both the four-letter words and the AdminServer have these.
COMMANDS = {**dict.fromkeys(["ruok", "isro", "srvr", "mntr", "conf", "envi", "dirs", "wchs"], Job.CONSTANT),
            **dict.fromkeys(["stat", "cons", "dump", "wchc", "wchp"], Job.LINEAR)}

MONITORING = Suite(500, "connections", "ZooKeeper", open_busy_server, [
    *(Row(f"word/{name}", job, word(name)) for name, job in COMMANDS.items()),
    *(Row(f"admin/{name}", job, admin(name)) for name, job in COMMANDS.items()),
])
