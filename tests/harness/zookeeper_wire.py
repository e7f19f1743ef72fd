"""A raw client of ZooKeeper's protocol, and random operations with decoded answers, to compare two servers."""

import random
import socket
import struct
import time

from processes import CALL_SECONDS

#: Below a node of the conversation's own.
PATHS = ["", "/a", "/a/b", "/a/b/c", "/a/s", "/e", "/e/x", "/d", "/bad//path", "/a/", "/a/../b"]
OPEN_ACL = [(31, "world", "anyone")]
USERS = [b"user:password", b"no colon", b""]
#: Errors after which a server may close the connection: unimplemented and AuthFailed.
ENDING = [-6, -115]
NO_AUTH = -102
#: Requests whose xid says what they are.
XIDS = {11: -2, 100: -4, 101: -8, 105: -8}
ACLS = [OPEN_ACL, OPEN_ACL, OPEN_ACL, [(31, "auth", "")], [(1, "world", "anyone")], [], [(31, "nonsense", "x")],
        [(31, "digest", "no colon")], [(31, "ip", "127.0.0.1")], [(31, "ip", "not an address")],
        [(3, "digest", "other:hash"), (1, "world", "anyone"), (1, "world", "anyone")]]

def text(value):
    return struct.pack(">i", -1) if value is None else struct.pack(">i", len(value)) + value.encode()


def data(value):
    return struct.pack(">i", -1) if value is None else struct.pack(">i", len(value)) + value


def vector(items):
    return struct.pack(">i", len(items)) + b"".join(items)


def acl(entries):
    return vector([struct.pack(">i", bits) + text(scheme) + text(who) for bits, scheme, who in entries])


class Fields:
    """Decodes an answer. Times are left out, and zxids are relative to the first one of the connection."""

    def __init__(self, content, first_zxid):
        self.content = content
        self.first_zxid = first_zxid

    def take(self, form):
        size = struct.calcsize(">" + form)
        values = struct.unpack(">" + form, self.content[:size])
        self.content = self.content[size:]
        return values[0] if len(values) == 1 else values

    def i(self):
        return self.take("i")

    def b(self):
        size = self.i()
        if size == -1:
            return None
        value, self.content = self.content[:size], self.content[size:]
        return value

    def zxid(self, value):
        return value - self.first_zxid if value >= self.first_zxid else value

    def s(self):
        """A Stat."""
        created, changed, _, _, *versions, owner, length, children, child_changed = self.take("qqqqiiiqiiq")
        return (self.zxid(created), self.zxid(changed), *versions, owner != 0, length, children, self.zxid(child_changed))

    def n(self):
        """Names, whose order is not defined."""
        return sorted(self.b() for _ in range(self.i()))

    def a(self):
        """An access list."""
        return [(self.i(), self.b(), self.b()) for _ in range(self.i())]

    def w(self):
        """A client's identities, whose order is not defined."""
        return sorted((self.b(), self.b()) for _ in range(self.i()))

    def m(self):
        """The results of a multi."""
        results = []
        while True:
            kind, done, error = self.take("i?i")
            if done:
                return results
            results.append((kind, error, [getattr(self, field)() for field in {
                -1: "i", 1: "b", 15: "bs", 5: "s", 4: "bs", 8: "n"}.get(kind, "")]))


class Link:
    """A connection with a session of its own. `tls` is an ssl.SSLContext."""

    def __init__(self, port, timeout_ms=10_000, tls=None):
        self.port = port
        self.tls = tls
        self.timeout = timeout_ms
        self.session = 0
        self.password = bytes(16)
        self.xid = 0
        self.first_zxid = 0
        self.connect()
        self.first_zxid = self.ask(3, text("/") + b"\0", "")[1]

    def connect(self):
        """Opens the session, or continues it."""
        self.socket = socket.create_connection(("127.0.0.1", self.port), timeout=CALL_SECONDS)
        if self.tls:
            self.socket = self.tls.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.send(struct.pack(">iqiq", 0, 0, self.timeout, self.session) + data(self.password) + b"\0")
        answer = self.receive()
        _, self.timeout, self.session = struct.unpack(">iiq", answer[:16])
        self.password = answer[20:36]

    def close(self):
        """Ends the session, so that it does not take a zxid later."""
        self.ask(-11, b"", "")
        self.socket.close()

    def send(self, content):
        self.socket.sendall(struct.pack(">i", len(content)) + content)

    def receive(self):
        def exactly(size):
            got = bytearray()
            while len(got) < size:
                part = self.socket.recv(size - len(got))
                if not part:
                    raise ConnectionError("the server closed the connection")
                got += part
            return bytes(got)
        return exactly(struct.unpack(">i", exactly(4))[0])

    def ask(self, kind, body, answer):
        """(events that came first, zxid, error, fields and what follows them). `answer`: the kinds of the fields, as methods of
        Fields."""
        self.xid += 1
        wanted = XIDS.get(kind, self.xid)
        self.send(struct.pack(">ii", wanted, kind) + body)
        events = []
        while True:
            content = self.receive()
            xid, zxid, error = struct.unpack(">iqi", content[:16])
            fields = Fields(content[16:], self.first_zxid)
            if xid == -1:
                events.append((fields.zxid(zxid), fields.i(), fields.i(), fields.b(), fields.content))
                continue
            assert xid == wanted, (xid, wanted)
            values = [getattr(fields, field)() for field in answer] if error == 0 else []
            return events, fields.zxid(zxid), error, values, fields.content

    def set_at_once(self, path, versions):
        """Sends one setData for each version in a single packet. Yields the error of each answer."""
        requests = [struct.pack(">ii", 1, 5) + text(path) + data(b"x") + struct.pack(">i", version) for version in versions]
        self.socket.sendall(b"".join(map(data, requests)))
        for _ in requests:
            yield struct.unpack(">iqi", self.receive()[:16])[2]

    def has_ended(self):
        """True if the server soon answers nothing any more. Then the client connects again."""
        self.socket.settimeout(0.3)  # ZooKeeper closes the connection, and we first wait some time for the client to do that
        try:
            for _ in range(3):
                self.ask(11, b"", "")
                time.sleep(0.1)  # ZooKeeper may still answer the first one
        except OSError:
            self.socket.close()
            self.connect()
            return True
        self.socket.settimeout(CALL_SECONDS)
        return False


class Dice(random.Random):
    """Chooses operations on paths below `root`."""

    def __init__(self, root, link):
        super().__init__(root)
        self.root = root
        self.link = link
        self.first_zxid = link.first_zxid
        self.user = self.choice(USERS)  # one for each connection: ZooKeeper does not define the order of several

    def path(self, paths=None):
        return text(self.root + self.choice(paths or PATHS))

    def may_read(self, path):
        return self.link.ask(4, path + b"\0", "")[2] != NO_AUTH


def create(dice):
    kind = dice.choice([1, 15, 19, 21])
    flags = {19: [4], 21: [5, 6]}.get(kind, [0, 0, 0, 1, 2, 3])
    content = dice.path() + data(dice.choice([None, b"", b"xyz"])) + acl(dice.choice(ACLS))
    content += struct.pack(">i", dice.choice(flags)) + (struct.pack(">q", dice.choice([0, 100_000])) if kind == 21 else b"")
    return kind, content, "b" if kind == 1 else "bs"


def delete(dice):
    return 2, dice.path() + struct.pack(">i", dice.choice([-1, -1, 0, 1])), ""


def set_data(dice):
    return 5, dice.path() + data(dice.choice([None, b"", b"12345"])) + struct.pack(">i", dice.choice([-1, -1, 0, 1])), "s"


def check(dice):
    return 13, dice.path() + struct.pack(">i", dice.choice([-1, -1, 0, 1])), ""


def transaction(kind, parts):
    body = b"".join(struct.pack(">i?i", part, False, -1) + content for part, content, _ in parts)
    return kind, body + struct.pack(">i?i", -1, True, -1), "m"


def read(dice):
    kind, answer = dice.choice([(3, "s"), (4, "bs"), (8, "n"), (12, "ns")])
    return kind, dice.path() + dice.choice([b"\0", b"\1"]), answer


def set_watches(dice):
    """As after a reconnection: for the data, for nodes that do not exist, for the children, and both kinds of persistent ones.

    Unreadable znodes are left out, because ZooKeeper before 3.9.6 reports their events (CVE-2026-59739).
    """
    kind, lists = dice.choice([(101, 3), (105, 5)])
    paths = [vector(list(filter(dice.may_read, [dice.path(PATHS[:8]) for _ in range(dice.randrange(3))]))) for _ in range(lists)]
    return kind, struct.pack(">q", dice.first_zxid + dice.randrange(150)) + b"".join(paths), ""


def authenticate(dice):
    user = ("digest", dice.user)
    scheme, credentials = dice.choice([user, user, user, ("ip", b""), ("world", b"anyone"), ("nonsense", b"x")])
    return 100, struct.pack(">i", 0) + text(scheme) + data(credentials), ""


def reconfigure(dice):
    """Neither server allows it."""
    return 16, text(dice.choice([None, "server.2=localhost:2888:3888"])) + text(None) + text(None) + struct.pack(">q", -1), "bs"


def operation(dice):
    """(type, body, kinds of the answer's fields)"""
    roll = dice.random()
    if roll < 0.3:
        return create(dice)
    if roll < 0.4:
        return delete(dice)
    if roll < 0.5:
        return set_data(dice)
    if roll < 0.6:
        return transaction(14, [dice.choice([create, delete, set_data, check])(dice) for _ in range(dice.randrange(4))])
    if roll < 0.63:
        return transaction(22, [(dice.choice([4, 8]), dice.path() + b"\0", "") for _ in range(dice.randrange(4))])
    if roll < 0.66:
        return 7, dice.path() + acl(dice.choice(ACLS)) + struct.pack(">i", dice.choice([-1, 0, 1])), "s"
    if roll < 0.69:
        return 6, dice.path(), "as"
    if roll < 0.71:
        return 9, dice.path(), "b"
    if roll < 0.73:
        return 104, dice.path(), "i"
    if roll < 0.75:
        return 103, dice.path(["", "/a", "/e"]), "n"
    if roll < 0.77:
        return 106, dice.path(PATHS[:8]) + struct.pack(">i", dice.choice([0, 1])), "i"
    if roll < 0.81:
        return dice.choice([17, 18]), dice.path(PATHS[:8]) + struct.pack(">i", dice.choice([1, 2, 3, 4, 5])), ""
    if roll < 0.84:
        return authenticate(dice)
    if roll < 0.87:
        return set_watches(dice)
    if roll < 0.9:
        return dice.choice([(107, b"", "w"), (11, b"", ""), reconfigure(dice), (99, b"", "")])
    return read(dice)


def conversation(port, root, count):
    """Yields each of `count` random operations below a new node `root`, with its answer and whether the connection ended."""
    link = Link(port)
    for path in (root, root + "/top"):
        link.ask(1, text(path) + data(b"") + acl(OPEN_ACL) + struct.pack(">i", 0), "b")
    dice = Dice(root + "/top", link)
    try:
        for _ in range(count):
            kind, body, answer = operation(dice)
            answered = link.ask(kind, body, answer)
            yield (kind, body), answered + (answered[2] in ENDING and link.has_ended(),)
    finally:
        link.close()
