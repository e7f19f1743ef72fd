"""A bare gRPC client for the register of Basic Paxos. Its messages are flat, so it writes and reads them itself."""

import random
import time

import grpc

SERVICE = "/quorate.v1.Register/"


def field(number, content):
    return bytes([number << 3 | 2]) + varint(len(content)) + content if content else b""


def varint(value):
    out = bytearray()
    while value >= 0x80:
        out.append(value & 0x7F | 0x80)
        value >>= 7
    return bytes(out + bytes([value]))


def fields(message):
    """number -> value of a flat message of varints and bytes."""
    found, at = {}, 0

    def number():
        nonlocal at
        value = shift = 0
        while True:
            byte = message[at]
            at += 1
            value |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80:
                return value

    while at < len(message):
        tag = number()
        if tag & 7 == 2:
            size = number()
            found[tag >> 3] = message[at:at + size]
            at += size
        else:
            found[tag >> 3] = number()
    return found


class Register:
    """A client that asks one node after the other until one answers."""

    def __init__(self, nodes):
        self.channels = [grpc.insecure_channel(node.endpoint, options=[
            ("grpc.enable_http_proxy", 0), ("grpc.initial_reconnect_backoff_ms", 50),
            ("grpc.max_reconnect_backoff_ms", 200), ("grpc.use_local_subchannel_pool", 1)]) for node in nodes]
        self.calls = [{name: channel.unary_unary(SERVICE + name) for name in ("Propose", "Learn")}
                      for channel in self.channels]

    def ask(self, name, request, patience=60):
        deadline = time.monotonic() + patience
        at = random.randrange(len(self.calls))
        while True:
            try:
                return fields(self.calls[at % len(self.calls)][name](request, timeout=5))
            except grpc.RpcError as error:
                if time.monotonic() > deadline or error.code() == grpc.StatusCode.INVALID_ARGUMENT:
                    raise
                at += 1
                time.sleep(0.01)

    def propose(self, key, value):
        return self.ask("Propose", field(1, key) + field(2, value)).get(1, b"")

    def learn(self, key):
        answer = self.ask("Learn", field(1, key))
        return answer.get(2, b"") if answer.get(1) else None

    def close(self):
        for channel in self.channels:
            channel.close()
