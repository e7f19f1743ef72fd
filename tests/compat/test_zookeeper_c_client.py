"""Debian's C client of ZooKeeper (libzookeeper-mt2), which many programs in C, C++, PHP and Perl use."""

import ctypes
import queue

import pytest

from processes import CALL_SECONDS, wait_until
from zookeeper_tree import running_tree

CONNECTED = 3
CHANGED = 3
NO_NODE = -101
BAD_VERSION = -103
EPHEMERAL = 1
Watcher = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_int, ctypes.c_int, ctypes.c_char_p, ctypes.c_void_p)


class Stat(ctypes.Structure):
    _fields_ = [*((name, ctypes.c_int64) for name in ("czxid", "mzxid", "ctime", "mtime")),
                *((name, ctypes.c_int32) for name in ("version", "cversion", "aversion")), ("ephemeral_owner", ctypes.c_int64),
                ("data_length", ctypes.c_int32), ("num_children", ctypes.c_int32), ("pzxid", ctypes.c_int64)]


class Names(ctypes.Structure):
    _fields_ = [("count", ctypes.c_int32), ("data", ctypes.POINTER(ctypes.c_char_p))]


class Session:
    """A connection of the C client. Its functions return the codes of the library, 0 for success."""

    def __init__(self, hosts):
        self.library = ctypes.CDLL("libzookeeper_mt.so.2")
        self.library.zoo_set_debug_level(1)
        self.library.zookeeper_init.restype = ctypes.c_void_p
        self.library.zoo_client_id.restype = ctypes.POINTER(ctypes.c_int64)
        self.events = queue.Queue()
        self.watcher = Watcher(lambda handle, kind, state, path, context: self.events.put((kind, path)))
        self.handle = ctypes.c_void_p(self.library.zookeeper_init(hosts.encode(), None, 10_000, None, None, 0))
        self.wait_connected()

    def wait_connected(self):
        wait_until(lambda: self.library.zoo_state(self.handle) == CONNECTED, "the C client is connected")

    def identity(self):
        return self.library.zoo_client_id(self.handle)[0]

    def create(self, path, value, flags=0):
        open_acl = ctypes.byref(ctypes.c_char.in_dll(self.library, "ZOO_OPEN_ACL_UNSAFE"))
        return self.library.zoo_create(self.handle, path, value, len(value), open_acl, flags, None, 0)

    def get(self, path, watcher=None):
        """(code, value, stat)"""
        buffer, size, stat = ctypes.create_string_buffer(1000), ctypes.c_int(1000), Stat()
        code = self.library.zoo_wget(self.handle, path, watcher, None, buffer, ctypes.byref(size), ctypes.byref(stat))
        return code, buffer.raw[:max(size.value, 0)], stat

    def set(self, path, value, version=-1):
        return self.library.zoo_set(self.handle, path, value, len(value), version)

    def children(self, path):
        names = Names()
        assert self.library.zoo_get_children(self.handle, path, 0, ctypes.byref(names)) == 0
        return sorted(names.data[number] for number in range(names.count))

    def delete(self, path):
        return self.library.zoo_delete(self.handle, path, -1)

    def close(self):
        return self.library.zookeeper_close(self.handle)


@pytest.fixture
def tree(tmp_path):
    with running_tree(tmp_path / "cluster") as made:
        yield made


def test_the_c_client_reads_writes_and_watches_and_keeps_its_session(tree):
    session = Session(",".join(f"127.0.0.1:{port}" for port in tree.ports))
    assert session.create(b"/c", b"one") == 0
    assert session.create(b"/c/alive", b"", EPHEMERAL) == 0
    code, value, stat = session.get(b"/c", session.watcher)
    assert (code, value, stat.version, stat.num_children) == (0, b"one", 0, 1)
    assert session.set(b"/c", b"two", version=7) == BAD_VERSION
    assert session.set(b"/c", b"two", version=0) == 0
    assert session.events.get(timeout=CALL_SECONDS) == (CHANGED, b"/c")
    identity = session.identity()
    tree.lose_leader()
    session.wait_connected()
    # The first call may meet the connection that was lost.
    wait_until(lambda: session.get(b"/c/alive")[0] == 0, "the client is served again")
    assert session.get(b"/c/alive")[2].ephemeral_owner == session.identity() == identity
    assert session.children(b"/c") == [b"alive"]
    assert session.delete(b"/c/alive") == 0
    assert session.get(b"/c/alive")[0] == NO_NODE
    assert session.close() == 0
