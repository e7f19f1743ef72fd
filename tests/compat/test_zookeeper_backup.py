"""The admin server's command `snapshot` backs up ZooKeeper's tree while clients write."""

import contextlib
import http.client
import itertools
import subprocess
import threading

from kazoo.security import make_digest_acl

from processes import BINARY, Cluster, free_ports, wait_until
from real_zookeeper import ZookeeperServer, running
from zookeeper_tree import Tree

FOR_EVERY_PROTOCOL = False
USER = ("digest", "admin:secret")


class Backups:
    """The admin server of the first node."""

    def __init__(self, tree):
        [self.port] = free_ports(1)
        tree.cluster.nodes[0].extra_flags.append(f"--zookeeper-admin-listen=127.0.0.1:{self.port}")

    def ask(self, login, query="?streaming=true"):
        link = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        link.request("GET", f"/commands/snapshot{query}", headers={"Authorization": login} if login else {})
        return link.getresponse()

    def save(self, folder, login="digest admin:secret"):
        """The folder is one that ZooKeeper and `quorate import zookeeper` take."""
        answer = self.ask(login)
        assert answer.status == 200, answer.read()
        name = answer.headers["Content-Disposition"].partition("filename=")[2]
        assert name == f"snapshot.{int(answer.headers['last_zxid'], 16):x}"
        (folder / "version-2").mkdir(parents=True)
        (folder / "version-2" / name).write_bytes(answer.read())


@contextlib.contextmanager
def writing(client):
    """Creates numbered nodes one after the other, and two equal nodes with each. Yields the acknowledged numbers."""
    client.create("/pair/a", b"", makepath=True)
    client.create("/pair/b", b"")
    client.create("/numbers")
    done, ends = [], threading.Event()

    def write():
        for number in itertools.takewhile(lambda _: not ends.is_set(), itertools.count()):
            together = client.transaction()
            together.create(f"/numbers/{number}", b"x" * 1000)
            together.set_data("/pair/a", str(number).encode())
            together.set_data("/pair/b", str(number).encode())
            assert not [one for one in together.commit() if isinstance(one, Exception)]
            done.append(number)
    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield done
    finally:
        ends.set()
        writer.join()


def check_moment(client, least):
    """The tree has all numbers up to one, which is not below `least`."""
    last = int(client.get("/pair/a")[0])
    assert client.get("/pair/b")[0] == str(last).encode()
    assert sorted(map(int, client.get_children("/numbers"))) == list(range(last + 1))
    assert last >= least


def test_a_backup_is_the_tree_of_one_moment(tmp_path):
    with Cluster(tmp_path / "old") as cluster:
        tree = Tree(cluster)
        backups = Backups(tree)
        cluster.start()
        with tree.client(0, auth_data=[USER]) as client:
            client.create("/kept", b"here", acl=[make_digest_acl("admin", "secret", all=True)])
            kept = (*client.get("/kept"), client.get_acls("/kept")[0])
            with writing(client) as done:
                wait_until(lambda: len(done) > 100, "many writes")
                least = done[-1]
                backups.save(tmp_path / "backup")
                wait_until(lambda: done[-1] > least + 100, "writes go on")
        for node in cluster.nodes[1:]:
            node.kill()
        wait_until(lambda: "not currently serving" in tree.ask(0, "srvr"), "the majority is lost")
        assert backups.ask("digest admin:secret").status == 503, "as in ZooKeeper"
        assert backups.ask("digest admin:secret", "?accept=lost-writes").status == 200, "this may be all that can be saved"
    with Cluster(tmp_path / "new") as cluster:
        tree = Tree(cluster)
        for node in cluster.nodes:
            subprocess.run([BINARY, "import", "zookeeper", tmp_path / "backup", f"--name={node.name}",
                            f"--data-dir={node.data_dir}", f"--initial-cluster={cluster.initial_cluster()}",
                            f"--initial-cluster-token={cluster.token}", *tree.protocol], check=True, timeout=60)
        cluster.start()
        with tree.client(auth_data=[USER]) as client:
            check_moment(client, least)
            assert (*client.get("/kept"), client.get_acls("/kept")[0]) == kept
            client.create("/kept/more")


def test_zookeeper_starts_from_a_backup(tmp_path):
    server = ZookeeperServer(tmp_path / "zookeeper")
    with Cluster(tmp_path / "old", size=1) as cluster:
        tree = Tree(cluster)
        backups = Backups(tree)
        cluster.start()
        with tree.client() as client, writing(client) as done:
            wait_until(lambda: len(done) > 100, "many writes")
            least = done[-1]
            backups.save(server.data)
    tree.ports = [server.port]
    with running(server), tree.client() as client:
        check_moment(client, least)


def test_only_the_operators_users_get_a_backup(tmp_path):
    (tmp_path / "logins").write_text("admin:secret\n")
    with Cluster(tmp_path / "cluster", size=1) as cluster:
        tree = Tree(cluster, f"file:{tmp_path}/logins")
        backups = Backups(tree)
        cluster.start()
        with tree.client(auth_data=[USER]) as client:
            client.set_acls("/", [make_digest_acl("other", "one", all=True)])
        for login, status in ((None, 401), ("basic admin:secret", 401), ("digest", 401), ("digest admin:wrong", 403),
                              ("digest other:one", 403), ("digest admin:secret", 200)):
            assert backups.ask(login).status == status, login
        assert backups.ask("digest admin:secret", "?streaming=false").status == 400
