"""The request throttle of a zoo.cfg, on ZooKeeper and on Quorate."""

import concurrent.futures
import re

import pytest

from processes import free_ports
from real_zookeeper import ZookeeperServer, running
from zookeeper_servers import Server, ask
from zookeeper_wire import OPEN_ACL, Link, acl, data, text

FOR_EVERY_PROTOCOL = False
THROTTLED_OP = -127
CLIENTS = 4
WRITES = 500  # each waits for the sync of the one before it, so the last ones have waited for more than a millisecond
FLAGS = "-Dzookeeper.request_throttle_max_requests=1 -Dzookeeper.throttled_op_wait_time=1"


@pytest.fixture(params=["zookeeper", "quorate"])
def port(request, tmp_path):
    if request.param == "zookeeper":
        server = ZookeeperServer(tmp_path / "server")
        server.command[1:1] = FLAGS.split()
        with running(server):
            yield server.port
        return
    server = Server(tmp_path / "server", free_ports(1)[0], "4lw.commands.whitelist=*\n", java_flags=FLAGS)
    try:
        server.start()
        server.wait()
        yield server.port
    finally:
        server.end()


def until_served(link, *request):
    """The fields of the answer, and how often the request failed before."""
    failures = 0
    while (answer := link.ask(*request))[2] == THROTTLED_OP:
        failures += 1
    assert answer[2] == 0
    return answer[3], failures


def write(port, path):
    """Returns how many requests failed."""
    link = Link(port, timeout_ms=40_000)
    _, before = until_served(link, 1, text(path) + data(b"") + acl(OPEN_ACL) + bytes(4), "b")
    errors = list(link.set_at_once(path, [-1] * WRITES))
    assert set(errors) <= {0, THROTTLED_OP}
    [(_, _, version, *_)], after = until_served(link, 3, text(path) + b"\0", "s")
    assert version == errors.count(0)
    return before + errors.count(THROTTLED_OP) + after


def test_a_request_that_has_waited_too_long_fails_and_changes_nothing(port):
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        failures = sum(pool.map(write, [port] * CLIENTS, [f"/{i}" for i in range(CLIENTS)]))
    counted = int(re.search(r"^zk_throttled_ops\t(\d+)", ask(port, "mntr"), re.MULTILINE).group(1))
    assert 0 < failures <= counted <= failures + CLIENTS  # a Link sends one request when it begins
