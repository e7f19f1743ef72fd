"""ZooKeeper's metrics and admin commands: names, types and labels are those of ZooKeeper 3.9.5, or docs/zookeeper/README.md says why not."""

import fnmatch
import json
import pathlib
import re
import urllib.request

import pytest

from processes import free_ports, wait_until
from real_zookeeper import ZookeeperServer, running
from zookeeper_servers import Server, ask, client

pytestmark = pytest.mark.fixed_timeout

FOR_EVERY_PROTOCOL = False
DOCUMENT = pathlib.Path(__file__).parents[2] / "docs" / "zookeeper" / "README.md"
#: The same page has etcd's metrics and our own. They begin like this.
OTHERS = ("quorate_", "etcd_", "grpc_", "go_", "os_", "promhttp_", "process_")


def get(port, path):
    with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=60) as page:
        return page.read().decode()


def settings(metrics, admin):
    return (f"metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\nmetricsProvider.httpHost=127.0.0.1\n"
            f"metricsProvider.httpPort={metrics}\nadmin.enableServer=true\nadmin.serverAddress=127.0.0.1\nadmin.serverPort={admin}\n")


def metrics_on(page):
    """The type and the labels of each metric."""
    types = dict(re.findall(r"^# TYPE (\S+) (\S+)$", page, re.MULTILINE))
    labels = {}
    for name, text in re.findall(r"^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? \S+$", page, re.MULTILINE):
        labels.setdefault(name, set()).update(re.findall(r'(\w+)="', text))
    return {name: (kind, frozenset(labels.get(name, []))) for name, kind in types.items() if not name.startswith(OTHERS)}


def missing_metrics():
    """Patterns of names in the document's table of what is missing."""
    rows = DOCUMENT.read_text().partition("| Omitted metrics | Reason |")[2].partition("\n\n")[0]
    return [name for row in rows.splitlines() for name in re.findall(r"`([^`]+)`", row.split(" | ")[0])]


def use(one):
    """So that metrics with labels, and the digest, have a value."""
    one.create("/app/lock", b"x", makepath=True)
    one.get("/app/lock")
    for i in range(130):
        one.set("/app/lock", str(i).encode())
    one.create("/zookeeper/quota/app")
    one.create("/zookeeper/quota/app/zookeeper_limits", b"count=5,bytes=-1")
    one.create("/zookeeper/quota/app/zookeeper_stats", b"count=0,bytes=0")


class Ports:
    """Of a server that leads: the two pages, and the port for clients."""

    def __init__(self, clients=None):
        self.port = clients
        self.metrics, self.admin = free_ports(2)


@pytest.fixture(scope="module")
def theirs(tmp_path_factory):
    ports, peers = Ports(), free_ports(2)
    server = ZookeeperServer(tmp_path_factory.mktemp("zookeeper") / "1", f"server.1=127.0.0.1:{peers[0]}:{peers[1]}\nstandaloneEnabled=false\n"
                             f"initLimit=10\nsyncLimit=5\n{settings(ports.metrics, ports.admin)}", 1)
    with running(server), client(server) as one:
        use(one)
        yield ports


@pytest.fixture(scope="module")
def ours(tmp_path_factory):
    """Two servers, one of which leads."""
    folder, peers = tmp_path_factory.mktemp("quorate"), free_ports(6)
    ports = [Ports(peers[3 * i]) for i in range(2)]
    lines = "".join(f"server.{i + 1}=127.0.0.1:{peers[3 * i + 1]}:{peers[3 * i + 2]}\n" for i in range(2))
    servers = [Server(folder / str(i), peers[3 * i], "4lw.commands.whitelist=*\n" + lines + settings(ports[i].metrics, ports[i].admin), i + 1)
               for i in range(2)]
    try:
        for server in servers:
            server.start()
        for server in servers:
            server.wait()
        leader = wait_until(lambda: [i for i in range(2) if "Mode: leader" in ask(servers[i].port, "srvr")], "one leads")[0]
        with client(servers[leader]) as one:
            use(one)
            yield ports[leader]
    finally:
        for server in servers:
            server.end()


def test_prometheus_reads_the_same_metrics(theirs, ours):
    known, shown = metrics_on(get(theirs.metrics, "/metrics")), metrics_on(get(ours.metrics, "/metrics"))
    assert {name: (form, known.get(name)) for name, form in shown.items() if known.get(name) != form} == {}
    patterns = missing_metrics()
    assert [name for name in known if name not in shown and not any(fnmatch.fnmatch(name, one) for one in patterns)] == []
    assert [one for one in patterns if not fnmatch.filter(known, one) or fnmatch.filter(shown, one)] == [], "the document is wrong"


def shape(value):
    """The names and types of a JSON value. Lists have the shape of their first item."""
    if isinstance(value, dict):
        return {name: shape(one) for name, one in value.items()}
    if isinstance(value, list):
        return [shape(one) for one in value[:1]]
    return type(value).__name__


#: Their names depend on the settings, the servers or the clients.
FREE = {"configuration", "dump", "environment", "initial_configuration", "monitor", "system_properties", "voting_view", "watches",
        "watches_by_path"}
#: They need a login.
PROTECTED = {"snapshot", "restore", "shed_connections"}


def test_admin_commands_have_the_same_form(theirs, ours):
    names = re.findall(r'commands/(\w+)"', get(theirs.admin, "/commands"))
    assert set(names) <= set(re.findall(r'commands/(\w+)"', get(ours.admin, "/commands")))
    differences = {}
    for name in set(names) - PROTECTED:
        known, shown = (json.loads(get(ports.admin, f"/commands/{name}")) for ports in (theirs, ours))
        assert shown["command"] == name and shown["error"] == known["error"]
        if name not in FREE and shape(known) != shape(shown):
            differences[name] = (shape(known), shape(shown))
    assert not differences, json.dumps(differences, indent=1)


def test_clients_keep_their_sessions_when_connections_are_shed(ours):
    def continued():
        return int(re.search(r"^connection_revalidate_count (\d+)$", get(ours.metrics, "/metrics"), re.MULTILINE)[1])
    with client(ours, timeout=30) as one:
        one.create("/mine", b"", ephemeral=True)
        session, before = one.client_id, continued()
        order = urllib.request.Request(f"http://127.0.0.1:{ours.admin}/commands/shed_connections", data=b'{"percentage": 100}',
                                       headers={"Authorization": "digest any:one"}, method="POST")
        with urllib.request.urlopen(order, timeout=60) as answer:
            assert json.load(answer)["connections_shed"] >= 1
        wait_until(lambda: continued() > before, "a client is back")
        assert one.retry(one.exists, "/mine") and one.client_id == session
