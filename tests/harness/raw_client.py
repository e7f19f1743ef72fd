"""A few unary calls of TiKV's RawKV and of its transactions, without generated code. Each request finds its range anew, and is repeated until it succeeds."""

import collections
import contextlib
import functools

import grpc

from processes import CALL_SECONDS, wait_until


def _varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + _varint(number >> 7)


def encode(fields):
    """`fields`: pairs of a number and an integer or bytes."""
    return b"".join(_varint(number << 3) + _varint(value) if isinstance(value, int) else _varint(number << 3 | 2) + _varint(len(value)) + value
                    for number, value in fields)


def decode(message):
    """The values of each field."""
    fields, at = collections.defaultdict(list), 0

    def varint():
        nonlocal at
        at += 1
        return byte if (byte := message[at - 1]) < 128 else byte & 127 | varint() << 7

    while at < len(message):
        tag, value = varint(), varint()
        if tag & 7 == 2:
            value, at = message[at:at + value], at + value
        fields[tag >> 3].append(value)
    return fields


def memcomparable(key):
    """The form of a key in the bounds of a transactional range."""
    groups = (key[at:at + 8] for at in range(0, len(key) + 1, 8))
    return b"".join(group.ljust(8, b"\0") + bytes([247 + len(group)]) for group in groups)


def _connect(address):
    """A channel that shares its connection with no other."""
    return grpc.insecure_channel(address, [("grpc.max_receive_message_length", -1), ("grpc.use_local_subchannel_pool", 1)])


class DiskFull(Exception):
    pass


class _Client:
    key_space = None
    raises_if_full = False

    def __init__(self, cluster):
        self.cluster = cluster
        self.channels = {}

    def _call(self, address, path, fields):
        if address not in self.channels:
            self.channels[address] = _connect(address)
        return decode(self.channels[address].unary_unary(path)(encode(fields), timeout=CALL_SECONDS))

    def _call_once(self, address, path, fields):
        """Uses a new connection. An idle channel may notice only at its next call that the node has restarted, and that call fails."""
        with _connect(address) as channel:
            return decode(channel.unary_unary(path)(encode(fields), timeout=CALL_SECONDS))

    def inspect(self, call):
        """Makes an admin call through the method that is open to all users. Returns the error's text."""
        return b"".join(self._call_once(self.cluster.running[0].endpoint, "/quorate.v1.Operator/Inspect", [(1, call)])[3]).decode()

    def known_addresses(self):
        """The addresses of all stores and of all members of PD."""
        pd = self.cluster.addresses_of(self.key_space)[0]
        stores = {decode(store)[2][0] for store in self._call_once(pd, "/pdpb.PD/GetAllStores", [])[2]}
        members = {decode(member)[4][0].partition(b"//")[2] for member in self._call_once(pd, "/pdpb.PD/GetMembers", [])[2]}
        return {address.decode() for address in stores | members}

    def _bound(self, key):
        return key

    def locate(self, key):
        """The address of the leader of the key's range, the context of a request to it, and the end of the range."""
        pd = self.cluster.addresses_of(self.key_space)[0]
        found = self._call(pd, "/pdpb.PD/GetRegion", [(2, self._bound(key))])
        region, leader = decode(found[2][0]), found[3][0]
        store = decode(self._call(pd, "/pdpb.PD/GetStore", [(2, decode(leader)[2][0])])[2][0])
        return store[2][0].decode(), encode([(1, region[1][0]), (2, region[4][0]), (3, leader)]), b"".join(region[3])

    def _try(self, method, key, fields):
        try:
            address, context, end = self.locate(key)
            answer = self._call(address, f"/tikvpb.Tikv/{method}", [(1, context), *fields])
        except (grpc.RpcError, IndexError):  # a node is down, or does not know the range yet
            return None
        if self.raises_if_full and answer[1] and decode(answer[1][0])[15]:
            raise DiskFull(method)
        return None if answer[1] else (answer, end)

    def _ask(self, method, key, *fields):
        """The answer, and the end of the key's range."""
        return wait_until(lambda: self._try(method, key, fields), f"{method} of {key}")

    def send(self, method, key, *fields):
        """Any call, to the range of `key`. Returns the errors in its answer."""
        return self._ask(method, key, *fields)[0][2]


class RawClient(_Client):
    key_space = "raw"

    def put(self, key, value, ttl=0):
        wait_until(lambda: not self._ask("RawPut", key, (2, key), (3, value), (5, ttl))[0][2], f"a put of {key}")

    def timestamp(self):
        """Only on the port for transactions."""
        with _connect(self.cluster.tikv_addresses[0]) as channel:
            parts = decode(decode(next(channel.stream_stream("/pdpb.PD/Tso")(iter([encode([(2, 1)])]), timeout=CALL_SECONDS)))[3][0])
        return parts[1][0] << 18 | parts[2][0]

    def ttl(self, key):
        return sum(self._ask("RawGetKeyTTL", key, (2, key))[0][3])

    def wait_until_applied(self, nodes):
        """Waits until the replicas on these nodes have all acknowledged writes. A replica read succeeds only then."""
        def is_current(node, start):
            with contextlib.suppress(grpc.RpcError, IndexError):  # as in _try()
                found = decode(self.locate(start)[1])
                context = encode([(1, found[1][0]), (2, found[2][0]), (12, 1)])  # the range, its epoch, and replica_read
                answer = self._call(f"127.0.0.1:{node.tikv_ports['raw']}", "/tikvpb.Tikv/RawGet", [(1, context), (2, start or b"\0")])
                return not answer[1] and not answer[2]

        for one in self.cluster.ranges():
            for node in nodes:
                if node.name in one["voters"]:
                    wait_until(functools.partial(is_current, node, bytes.fromhex(one["start_hex"])), f"range {one['id']} on {node.name}")

    def everything(self):
        pairs, start = {}, b""
        while True:
            answer, start = self._ask("RawScan", start, (2, start), (3, 10_000))
            pairs |= {pair[2][0]: b"".join(pair[3]) for pair in map(decode, answer[2])}
            if not start:
                return pairs


class TxnClient(_Client):
    """It takes each step of a transaction by itself, so a test can stop between two. It resolves no locks."""

    key_space = "txn"

    def _bound(self, key):
        return memcomparable(key)

    def timestamp(self):
        def ask():
            with _connect(self.cluster.addresses_of("txn")[0]) as channel, contextlib.suppress(grpc.RpcError):
                answer = next(channel.stream_stream("/pdpb.PD/Tso")(iter([encode([(2, 1)])]), timeout=CALL_SECONDS))
                parts = decode(decode(answer)[3][0])
                return parts[1][0] << 18 | sum(parts[2])
            return None

        return wait_until(ask, "a timestamp")

    def continue_above(self, timestamp):
        """Makes all later timestamps greater."""
        self._call_once(self.cluster.running[0].endpoint, "/quorate.v1.Operator/Command", [(1, b"txn-ranges/timestamp"), (2, encode([(1, timestamp)]))])

    def raise_safe_point(self, to):
        self._call_once(self.cluster.addresses_of("txn")[0], "/pdpb.PD/UpdateGCSafePoint", [(2, to)])

    def hold(self, name, at, ttl_s):
        self._call_once(self.cluster.addresses_of("txn")[0], "/pdpb.PD/UpdateServiceGCSafePoint", [(2, name), (3, ttl_s), (4, at)])

    def lock(self, key, start, primary, ttl_ms):
        """A pessimistic lock."""
        errors = self._ask("KvPessimisticLock", key, (2, encode([(1, 5), (2, key)])), (3, primary), (4, start), (5, ttl_ms), (6, start))[0][2]
        assert not errors, errors

    def prewrite(self, key, value, start, primary=None, ttl_ms=3000, min_commit_ts=0):
        """A value of None deletes the key."""
        mutation = encode([(1, 1), (2, key)] if value is None else [(2, key), (3, value)])
        errors = self._ask("KvPrewrite", key, (2, mutation), (3, primary or key), (4, start), (5, ttl_ms), (10, min_commit_ts))[0][2]
        assert not errors, errors

    def commit(self, key, start, end):
        errors = self._ask("KvCommit", key, (2, start), (3, key), (4, end))[0][2]
        assert not errors, errors

    def put(self, key, value):
        self.prewrite(key, value, start := self.timestamp())
        self.commit(key, start, self.timestamp())

    def everything(self):
        pairs, start, now = {}, b"", self.timestamp()
        while True:
            answer, end = self._ask("KvScan", start, (2, start), (3, 10_000), (4, now))
            pairs |= {pair[2][0]: b"".join(pair[3]) for pair in map(decode, answer[2])}
            if not end:
                return pairs
            start = b"".join(end[at:at + end[at + 8] - 247] for at in range(0, len(end), 9))
