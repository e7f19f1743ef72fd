"""The ZooKeeper client of the soak test. Unlike kazoo, it can abandon a session."""

import struct

from zookeeper_wire import Link, acl, data, text

CREATE, DELETE, EXISTS, GET_DATA, SET_DATA, SET_ACL, AUTH = 1, 2, 3, 4, 5, 7, 100
ANY_VERSION = struct.pack(">i", -1)
OWN_ACL = acl([(31, "auth", "")])


class ZnodeSession(Link):
    """Logs in as a digest user. As a context manager it disconnects at the end, and lets the session expire."""

    def __init__(self, port, timeout_ms, tls, login):
        super().__init__(port, timeout_ms, tls)
        self._require(AUTH, bytes(4) + text("digest") + text(login))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def _require(self, operation, body):
        events, _, error, *_ = self.ask(operation, body, "")
        assert error == 0, f"operation {operation} has failed with {error}"
        return events

    def exists(self, path, watches=False):
        return self.ask(EXISTS, text(path) + bytes([watches]), "")[2] == 0

    def get(self, path):
        """Returns the data, and the encoded Stat."""
        _, _, error, values, stat = self.ask(GET_DATA, text(path) + b"\0", "b")
        assert error == 0, f"reading {path} has failed with {error}"
        return values[0], stat

    def create(self, path, is_ephemeral=False):
        self._require(CREATE, text(path) + data(b"") + OWN_ACL + struct.pack(">i", is_ephemeral))

    def set(self, path, value):
        self._require(SET_DATA, text(path) + data(value) + ANY_VERSION)

    def delete(self, path):
        """Returns the events that came before the response."""
        return self._require(DELETE, text(path) + ANY_VERSION)

    def restrict(self, path):
        """Denies all access to other users."""
        self._require(SET_ACL, text(path) + OWN_ACL + ANY_VERSION)
