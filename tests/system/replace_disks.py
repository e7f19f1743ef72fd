"""./dev check replace-disks: replaces the disks of three servers of a zoo.cfg in turn, while clients of both APIs write.

The next disk goes at the first sign of the new server. The signs take turns: `srvr`, `ruok`, /readyz, /health and a linearizable read.
Exit code 0: every server has every acknowledged write at the end.
"""

import argparse
import contextlib
import itertools
import logging
import pathlib
import shutil
import sys
import tempfile
import threading
import time
import urllib.request

import grpc
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "harness"))

from etcd_client import Client  # noqa: E402
from processes import free_ports, wait_for  # noqa: E402
from zookeeper_servers import Ensemble, ask, client  # noqa: E402


def page_is_ok(server, path):
    try:
        return urllib.request.urlopen(f"http://{server.endpoint}{path}", timeout=2).status == 200
    except OSError:
        return False


def serves_reads(server):
    with contextlib.closing(Client(server.endpoint)) as link, contextlib.suppress(grpc.RpcError):
        return link.range(b"health", timeout=2) is not None


SIGNS = [("srvr", lambda server: "Mode: " in ask(server.port, "srvr")),
         ("ruok", lambda server: ask(server.port, "ruok") == "imok"),
         ("/readyz", lambda server: page_is_ok(server, "/readyz")),
         ("/health", lambda server: page_is_ok(server, "/health")),
         ("a read", serves_reads)]


def write_keys(server, acknowledged, stop):
    with contextlib.closing(Client(server.endpoint)) as link:
        for number in itertools.count():
            key = f"w/{server.port}-{number}".encode()
            try:
                link.put(key, b"x", timeout=2)
                acknowledged.add(key)
            except grpc.RpcError:
                time.sleep(0.05)
            if stop.wait(0.005):
                return


def write_znodes(servers, writer, acknowledged, stop):
    with client(*servers, timeout=30) as link:
        for number in itertools.count():
            name = f"{writer}-{number}"
            with contextlib.suppress(KazooException, KazooTimeoutError):
                link.create_async(f"/{name}").get(timeout=2)
                acknowledged.add(name)
            if stop.wait(0.005):
                return


def missing_writes(server, keys, znodes):
    with contextlib.closing(Client(server.endpoint)) as store, client(server, timeout=30) as tree:
        found = {one.key for one in store.range(b"w/", range_end=b"w0", keys_only=True, timeout=60).kvs}
        tree.retry(tree.sync, "/")
        return (keys - found) | (znodes - set(tree.retry(tree.get_children, "/")))


def replace_in_turn(servers, count):
    for number, server, (name, sign) in zip(range(1, count + 1), itertools.cycle(servers), itertools.cycle(SIGNS)):
        began = time.monotonic()
        server.end()
        shutil.rmtree(server.folder / "data" / "quorate")
        server.start()
        wait_for(lambda: sign(server), 60, f"replacement {number}: {name} shows that {server.folder} serves")
        print(f"{number} of {count}: server.{server.folder.name}, {name} after {time.monotonic() - began:.1f} s", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--replacements", type=int, default=100)
    options = parser.parse_args()
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    folder = pathlib.Path(tempfile.mkdtemp(prefix="quorate-disks-"))
    ensemble = Ensemble(folder, 3, "4lw.commands.whitelist=*\n")
    ensemble.list(3)
    servers = ensemble.servers
    keys, znodes, stop = set(), set(), threading.Event()
    with contextlib.ExitStack() as at_end:
        for server, port in zip(servers, free_ports(3)):
            server.endpoint = f"127.0.0.1:{port}"
            server.flags = [f"--listen-client-urls=http://{server.endpoint}", f"--advertise-client-urls=http://{server.endpoint}"]
            server.start()
            at_end.callback(server.end)
        for server in servers:
            server.wait()
        writers = [threading.Thread(target=write_keys, args=(server, keys, stop), daemon=True) for server in servers]
        writers += [threading.Thread(target=write_znodes, args=(servers, i, znodes, stop), daemon=True) for i in range(3)]
        for writer in writers:
            writer.start()
        replace_in_turn(servers, options.replacements)
        stop.set()
        for writer in writers:
            writer.join()
        for server in servers:
            if missing := missing_writes(server, keys, znodes):
                sys.exit(f"VIOLATION {server.folder} lacks {len(missing)} acknowledged writes, such as {missing.pop()}")
    if not keys or not znodes:
        sys.exit(f"NOT CLEAN: {len(keys)} keys and {len(znodes)} znodes were written; the logs are in {folder}")
    shutil.rmtree(folder)
    print(f"clean: {options.replacements} replacements; all three servers have {len(keys)} acknowledged keys and {len(znodes)} znodes")


if __name__ == "__main__":
    main()
