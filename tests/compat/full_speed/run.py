"""./dev check full-speed: runs the client libraries of five languages on one cluster, all at once, each at its highest rate.

No request may fail, and the servers may not end a connection or reset a stream. Clients reconnect silently, so the test reads
the servers' own counters. Every few seconds one server is stopped for a moment.

Exit code 0: success. 1: something failed. 2: a client could not be built; the output says what is missing.
"""

import argparse
import collections
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "harness"))

from client_programs import BUILD, CLIENTS, build  # noqa: E402
from etcd_client import Client, pb  # noqa: E402
from processes import Cluster, choose_consensus  # noqa: E402

STALL_EVERY = 20.0
STALL = 0.7  # less than the loss of a link takes: the others go on
COMPACT_EVERY = 10.0
KEEP_HISTORY = 60.0  # a client that was held up for longer loses its watch, as with etcd; less in a short run
# The whole answer left before the client ended its request (grpc-js does so a frame later): RFC 9113, 8.1, as etcd's do.
ANSWERED_EARLY = ("streams_reset", "NO_ERROR")
GRACE = 120  # seconds for a client to start and to end by itself


def ended_by_servers(cluster):
    """Connections and streams that the servers ended, by server and reason."""
    found = collections.Counter()
    for node in cluster.nodes:
        text = node.get("/metrics", timeout=30)[1]
        series = re.findall(r'^quorate_client_(connections_ended|streams_reset)_total\{reason="([^"]*)"\} (\S+)$', text,
                            re.MULTILINE)
        assert series, f"{node.name} says nothing of the connections that it ended"
        found.update({f"{node.name}: {what.replace('_', ' ')}: {reason}": int(float(number))
                      for what, reason, number in series if (what, reason) != ANSWERED_EARLY})
    return +found


def stall(cluster, node, until):
    """Stops a follower for a moment, again and again."""
    stalls = 0
    while (time.monotonic() + STALL_EVERY) < until:
        time.sleep(STALL_EVERY - STALL)
        if not node.is_leader():
            node.pause()
            time.sleep(STALL)
            node.resume()
            stalls += 1
    print(f"{node.name} stood still for {STALL} s, {stalls} times", flush=True)


def compact(cluster, until):
    """Compacts regularly, as every user who writes all the time must do."""
    client = Client(cluster.nodes[0].endpoint)
    revisions = collections.deque()
    kept = min(KEEP_HISTORY, (until - time.monotonic()) / 3) / COMPACT_EVERY
    while time.monotonic() + COMPACT_EVERY < until:
        time.sleep(COMPACT_EVERY)
        revision = client.call("KV", "Range", pb.RangeRequest(key=b"x"), pb.RangeResponse, timeout=60).header.revision
        revisions.append(revision)
        if len(revisions) > kept:
            oldest = revisions.popleft()
            client.call("KV", "Compact", pb.CompactionRequest(revision=oldest), pb.CompactionResponse, timeout=60)
    client.close()


def judge(name, process, output, seconds):
    """Prints a client's rates; returns what failed."""
    lines = output.splitlines()
    if process.returncode != 0 or not lines:
        return [f"{name}: ended with {process.returncode}; see {BUILD}/{name}.log"]
    result = json.loads(lines[-1])
    rates = ", ".join(f"{kind} {number / seconds:,.0f}" for kind, number in sorted(result["calls"].items()))
    print(f"{name:7} per second: {rates}", flush=True)
    idle = [f"{name}: no {kind} was answered" for kind in ("get", "put", "txn", "event")
            if not result["calls"].get(kind)]
    return idle + [f"{name}: {count} x {text}" for text, count in result["errors"].items()]


def run(cluster, names, seconds):
    """Runs the clients against a cluster; returns what failed."""
    leader = cluster.leader()
    nodes = sorted(cluster.nodes, key=lambda node: node is not leader)  # the last one is a follower
    endpoints = ",".join(node.endpoint for node in nodes)
    until = time.monotonic() + seconds
    helpers = [threading.Thread(target=stall, args=(cluster, nodes[-1], until)),
               threading.Thread(target=compact, args=(cluster, until))]
    running = {}
    for name in names:
        with open(BUILD / f"{name}.log", "w") as log:
            running[name] = subprocess.Popen([*CLIENTS[name][2], endpoints, str(seconds)], stdout=subprocess.PIPE,
                                             stderr=log, text=True)
    for helper in helpers:
        helper.start()
    failures = []
    for name, process in running.items():
        try:
            output, _ = process.communicate(timeout=max(1.0, until - time.monotonic()) + GRACE)
            failures += judge(name, process, output, seconds)
        except subprocess.TimeoutExpired:
            process.kill()
            failures.append(f"{name}: did not end")
    for helper in helpers:
        helper.join()
    return failures + [f"{count} x {what}" for what, count in ended_by_servers(cluster).items()]


def main():
    parser = argparse.ArgumentParser(prog="./dev check full-speed", description=__doc__.splitlines()[0])
    parser.add_argument("--minutes", type=float, default=1, help="how long the clients run (1)")
    parser.add_argument("--clients", default=",".join(CLIENTS), help="only these, separated by commas: " + ", ".join(CLIENTS))
    parser.add_argument("--consensus", help="the protocol of the cluster, of those of `quorate protocol list`")
    options = parser.parse_args()
    choose_consensus(options.consensus)
    names = options.clients.split(",")
    if unknown := [name for name in names if name not in CLIENTS]:
        parser.error(f"--clients: there is no client `{unknown[0]}`; there are: {', '.join(CLIENTS)}")
    built = [name for name in names if build(name)]
    seconds = round(options.minutes * 60)
    with tempfile.TemporaryDirectory(prefix="quorate-full-speed-") as directory:
        with Cluster(pathlib.Path(directory) / "cluster", extra_flags=["--quota-backend-bytes=8589934592"]) as cluster:
            failures = run(cluster.start(), built, seconds)
    print("\n".join(f"FAILED {failure}" for failure in failures) or
          f"{len(built)} clients, {seconds} s: no failed request, no connection or stream ended by a server")
    return 1 if failures else 2 if len(built) < len(names) else 0


if __name__ == "__main__":
    sys.exit(main())
