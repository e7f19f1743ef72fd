"""Random operations on ZooKeeper itself and on a node with --zookeeper-listen: every answer must be the same to the
last byte, also its zxid, and both must end the same connections. Only times are not compared, nor what ZooKeeper does not define: the order
of children and of a client's identities."""

import concurrent.futures
import struct
import time

from processes import Cluster, free_ports, wait_until
from real_zookeeper import ZookeeperServer, running
from zookeeper_wire import Link, conversation, text, transaction

FOR_EVERY_PROTOCOL = False
CONVERSATIONS = 20  # each has operations of its own
# After a minute both servers delete empty containers, which takes zxids. On a slow machine fewer conversations fit before.
SECONDS = 15


def accepts_sessions(port):
    try:
        Link(port).close()
    except OSError:
        return False
    return True


def unusual_answers(port):
    """To a ping with an xid of its own, and to reads of the empty path."""
    link = Link(port)
    link.send(struct.pack(">ii", 77, 11))
    answers = [link.receive()[:4]]
    empty = text("") + b"\0"
    for request in (transaction(22, [(8, empty, "")]), (8, empty, "n"), (3, empty, ""), (4, empty, "b"), (6, text(""), "a")):
        _, _, error, values, _ = link.ask(*request)
        answers.append((error, values))
    link.close()
    return answers


def test_answers_are_those_of_zookeeper(tmp_path):
    server = ZookeeperServer(tmp_path / "zookeeper")
    [port] = free_ports(1)
    with (running(server), Cluster(tmp_path / "cluster", size=1, extra_flags=[f"--zookeeper-listen=127.0.0.1:{port}"]) as cluster,
          concurrent.futures.ThreadPoolExecutor() as pool):
        cluster.start()
        wait_until(lambda: accepts_sessions(port) and accepts_sessions(server.port), "both serve")
        assert unusual_answers(port) == unusual_answers(server.port)
        end = time.monotonic() + SECONDS
        for number in range(CONVERSATIONS):
            ours, theirs = pool.map(lambda one: list(conversation(one, f"/t{number}", 200)), (port, server.port))
            for step, ((request, our_answer), (_, their_answer)) in enumerate(zip(ours, theirs, strict=True)):
                assert our_answer == their_answer, f"conversation {number}, step {step}: {request}"
            if time.monotonic() > end:
                break
