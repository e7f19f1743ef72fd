"""./dev check kafka: three Kafka brokers with their state in three nodes of Quorate, which they take for ZooKeeper.

Messages are produced and consumed, and topics created, while the tree's leader is killed again and again. Then the broker that is
Kafka's controller is killed too. Exit code 0: every acknowledged message was consumed, and each partition has a leader and all
its replicas afterwards. 1: something else happened.

With --login the brokers log in to Quorate, and nobody else may change Kafka's nodes there.
"""

import argparse
import contextlib
import json
import pathlib
import shutil
import signal
import sys
import tempfile

from kazoo.exceptions import BadVersionError, NoAuthError, NoNodeError

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(1, str(TESTS / "harness"))

from brokers import Kafka, consumer, producer  # noqa: E402
from logins import LOGINS  # noqa: E402
from processes import Cluster, wait_for  # noqa: E402
from zookeeper_tree import Tree  # noqa: E402


def parse(arguments):
    parser = argparse.ArgumentParser(prog="./dev check kafka", description=__doc__.splitlines()[0])
    parser.add_argument("--jars", type=pathlib.Path, required=True, help="folder with Kafka's jars")
    parser.add_argument("--rounds", type=int, default=3, help="how often the leader is killed (3)")
    parser.add_argument("--login", choices=LOGINS, help="how the brokers log in to Quorate; if not given, they do not")
    return parser.parse_args(arguments)


def partitions(client, topics):
    """The state of each partition of these topics, as Kafka's controller has stored it."""
    paths = [f"/brokers/topics/{topic}/partitions" for topic in topics]
    return [json.loads(client.get(f"{path}/{name}/state")[0]) for path in paths for name in client.get_children(path)]


def whole(client, topics):
    states = partitions(client, topics)
    return len(states) == 6 * len(topics) and all(state["leader"] != -1 and len(state["isr"]) == 3 for state in states)


def controller(client):
    """The number of the broker that leads the others, or None."""
    try:
        return json.loads(client.get("/controller")[0])["brokerid"]
    except NoNodeError:
        return None


def lose_controller(kafka, client):
    old = controller(client)
    kafka.kill(old)
    wait_for(lambda: controller(client) not in (None, old), 120, "another controller")
    kafka.start(old)


def open_nodes(client, path="/"):
    """The nodes at and below `path` that this client may change. It changes nothing: the version that it expects is wrong."""
    found = []
    try:
        client.set(path, b"", version=1_000_000_000)
    except BadVersionError:
        found.append(path)
    except (NoAuthError, NoNodeError):
        pass
    try:
        children = client.get_children(path)
    except (NoAuthError, NoNodeError):
        return found
    return found + [node for name in children if name != "zookeeper" for node in open_nodes(client, f"{path.rstrip('/')}/{name}")]


def check_access_lists(kafka, client):
    """`client` has not logged in. The brokers leave `/` open until Kafka's own tool closes it, and `/consumers` always."""
    def check(expected):
        found = client.retry(open_nodes, client)
        assert found == expected, f"everybody may change {found}, and not {expected}"

    check(["/", "/consumers"])
    kafka.set_acls("unsecure")
    assert "/brokers/topics/orders" in client.retry(open_nodes, client), "Kafka's tool has not opened the nodes"
    kafka.set_acls("secure")
    check(["/consumers"])
    print("only the brokers may change Kafka's nodes", flush=True)


def run(options, directory):
    with contextlib.ExitStack() as stack:
        login = options.login and stack.enter_context(contextlib.closing(LOGINS[options.login](directory / "login")))
        cluster = stack.enter_context(Cluster(directory / "quorate"))
        tree = Tree(cluster)
        if login:
            login.protect(tree)
        cluster.start()
        tree.leader()
        kafka = Kafka(directory, options.jars.resolve(), ",".join(f"127.0.0.1:{port}" for port in tree.ports), login=login)
        clients = []
        try:
            with tree.client() as client:
                for number in (1, 2, 3):
                    kafka.start(number)
                wait_for(lambda: client.exists("/brokers/ids") and len(client.get_children("/brokers/ids")) == 3, 180, "three brokers")
                kafka.create_topic("orders")
                sent, received = clients = [producer(kafka, "orders"), consumer(kafka, "orders")]
                topics = ["orders"]
                if login:
                    check_access_lists(kafka, client)
                for number in range(options.rounds):
                    sent.wait_for_more()
                    tree.lose_leader()
                    topics.append(f"topic{number}")
                    kafka.create_topic(topics[-1])
                    print(f"leader killed, topic created, {len(sent.values)} messages acknowledged", flush=True)
                client.retry(lose_controller, kafka, client)
                sent.wait_for_more()
                wait_for(lambda: client.retry(whole, client, topics), 180, "a leader and all replicas for each partition")
                print("controller killed: another one came, and each partition has a leader and all its replicas", flush=True)
                sent.stop()
                wait_for(lambda: set(sent.values) <= set(received.values), 120, "all acknowledged messages consumed")
                print(f"all {len(sent.values)} acknowledged messages were consumed", flush=True)
        finally:
            for tool in clients:
                tool.stop()
            kafka.kill_all()


def main():
    options = parse(sys.argv[1:])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # the brokers must not stay
    directory = pathlib.Path(tempfile.mkdtemp(prefix="quorate-kafka-"))
    try:
        run(options, directory)
    except AssertionError as error:
        print(f"FAILED: {error}\nlogs: {directory}")
        return 1
    shutil.rmtree(directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())
