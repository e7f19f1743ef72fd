"""Random operations on ZooKeeper itself and on a node with --zookeeper-listen: every answer must be the same to the
last byte, also its zxid, and both must end the same connections. Only times are not compared, nor what ZooKeeper does not define: the order
of children and of a client's identities."""

import concurrent.futures
import time

from processes import Cluster, free_ports, wait_for
from real_zookeeper import ZookeeperServer, running
from zookeeper_wire import Link, conversation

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


def test_answers_are_those_of_zookeeper(tmp_path):
    server = ZookeeperServer(tmp_path / "zookeeper")
    [port] = free_ports(1)
    with (running(server), Cluster(tmp_path / "cluster", size=1, extra_flags=[f"--zookeeper-listen=127.0.0.1:{port}"]) as cluster,
          concurrent.futures.ThreadPoolExecutor() as pool):
        cluster.start()
        wait_for(lambda: accepts_sessions(port) and accepts_sessions(server.port), 60, "both serve")
        end = time.monotonic() + SECONDS
        for number in range(CONVERSATIONS):
            ours, theirs = pool.map(lambda one: list(conversation(one, f"/t{number}", 200)), (port, server.port))
            for step, ((request, our_answer), (_, their_answer)) in enumerate(zip(ours, theirs, strict=True)):
                assert our_answer == their_answer, f"conversation {number}, step {step}: {request}"
            if time.monotonic() > end:
                break
