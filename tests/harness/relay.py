"""Forwards bytes between connections: relay.py LISTENER HOST PORT. LISTENER is the number of an inherited listening socket,
or HOST:PORT to listen at. Lines on its standard input control the faults.

    delay SECONDS   each piece waits so long, in order
    delay SECONDS IP  the same, only in the connections from that address
    jitter SECONDS  each piece waits up to so much longer, still in order
    rate MBIT       each direction of each connection carries at most so many Mbit/s
    corrupt CHANCE  flips one bit of a piece with this probability (after TCP's checksum, so it arrives)
    clear           ends all

It ends when its standard input closes.
"""

import asyncio
import random
import socket
import sys


class Faults:
    def __init__(self):
        self.delay = 0.0
        self.delays_by_source = {}
        self.jitter = 0.0
        self.corrupt = 0.0
        self.mbit = 0.0
        self.random = random.Random(1)

    def order(self, line):
        word, *rest = line.split()
        if word == "clear":
            self.delay = self.jitter = self.corrupt = self.mbit = 0.0
            self.delays_by_source.clear()
        elif word == "delay" and len(rest) > 1:
            self.delays_by_source[rest[1]] = float(rest[0])
        elif word == "delay":
            self.delay = float(rest[0])
        elif word == "jitter":
            self.jitter = float(rest[0])
        elif word == "rate":
            self.mbit = float(rest[0])
        elif word == "corrupt":
            self.corrupt = float(rest[0])

    def touch(self, piece):
        if not self.corrupt or self.random.random() >= self.corrupt:
            return piece
        damaged = bytearray(piece)
        damaged[self.random.randrange(len(damaged))] ^= 1 << self.random.randrange(8)
        return bytes(damaged)


async def carry(faults, source, reader, writer):
    """One direction. Each piece has its own delay, so a delay does not limit the rate."""
    pieces = asyncio.Queue(maxsize=1024)
    loop = asyncio.get_running_loop()

    async def receive():
        while piece := await reader.read(65536):
            await pieces.put((loop.time() + faults.delays_by_source.get(source, faults.delay) + random.uniform(0, faults.jitter), piece))
            if faults.mbit:
                await asyncio.sleep(8 * len(piece) / (faults.mbit * 1e6))
        await pieces.put((0, b""))

    receiver = asyncio.create_task(receive())
    try:
        while True:
            due, piece = await pieces.get()
            if not piece:
                break
            if (wait := due - loop.time()) > 0:
                await asyncio.sleep(wait)
            writer.write(faults.touch(piece))
            await writer.drain()
    finally:
        receiver.cancel()


async def serve(faults, host, port, reader, writer):
    """If one direction of a connection ends, the relay ends both, as when a process dies."""
    writers = [writer]
    try:
        onward_reader, onward = await asyncio.open_connection(host, port)
        writers.append(onward)
        source = (writer.get_extra_info("peername") or [None])[0]
        tasks = [asyncio.create_task(carry(faults, source, reader, onward)),
                 asyncio.create_task(carry(faults, source, onward_reader, writer))]
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
    except OSError:
        pass
    finally:
        for open_writer in writers:
            open_writer.close()


def listening(text):
    if text.isdigit():
        listener = socket.socket(fileno=int(text))
    else:
        host, port = text.rsplit(":", 1)
        listener = socket.create_server((host, int(port)))
    listener.setblocking(False)
    return listener


async def main(listener, host, port):
    faults = Faults()
    server = await asyncio.start_server(
        lambda reader, writer: serve(faults, host, int(port), reader, writer), sock=listening(listener))
    orders = asyncio.StreamReader()
    loop = asyncio.get_running_loop()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(orders), sys.stdin)
    while line := (await orders.readline()).decode().strip():
        faults.order(line)
    server.close()


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
