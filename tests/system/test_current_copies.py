"""A snapshot, an export or a backup has every acknowledged write, or its command fails."""

import shutil
import subprocess
import urllib.error
import urllib.request

import pytest

from backups import figures
from etcd_client import Client
from processes import BINARY, Cluster, free_ports, wait_until
from ranges import RangeCluster, RawAndTxnNode
from repository import Repository
from zookeeper_tree import Tree

ACCEPT = "--accept=lost-writes"


def run(*words, code=0):
    done = subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True, timeout=300)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def data_dirs(*nodes):
    return [f"--data-dir={node.data_dir}" for node in nodes]


def write(tree, number, name):
    """Writes a key and a znode through one node. Returns the revision."""
    with tree.client(number) as znodes:
        znodes.retry(znodes.ensure_path, "/" + name)
    client = Client(tree.cluster.nodes[number].endpoint)
    wait_until(tree.cluster.nodes[number].healthy, "a leader")
    return client.put(name.encode(), b"").header.revision


def test_a_member_that_is_cut_off_is_passed_over(tmp_path):
    file, repository, (admin_port,) = tmp_path / "file", Repository(tmp_path / "backups"), free_ports(1)

    def download(query):
        url = f"http://127.0.0.1:{admin_port}/commands/snapshot?streaming=true{query}"
        return urllib.request.urlopen(urllib.request.Request(url, headers={"Authorization": "digest a:b"}), timeout=60).read()

    with Cluster(tmp_path / "c", 3, ["--election-timeout=400", "--heartbeat-interval=40"]) as cluster:
        tree, (n1, n2, n3) = Tree(cluster), cluster.nodes
        n1.environment["QUORATE_DEV_FAULT_FILE"] = str(tmp_path / "faults")
        n1.extra_flags.append(f"--zookeeper-admin-listen=127.0.0.1:{admin_port}")
        cluster.start()
        old = write(tree, 0, "old")
        assert b"/old" in download("")
        (tmp_path / "faults").write_text("link\n")
        wait_until(lambda: not n1.metric("etcd_server_has_leader") and (n2.is_leader() or n3.is_leader()), "n1 is cut off")
        new = write(tree, 1, "new")

        assert ": complete" in run("snapshot", "save", file, f"--endpoints={cluster.endpoints}")
        assert "--accept lost-writes" in run("snapshot", "save", file, f"--endpoints={n1.endpoint}", code=1)
        assert figures(file)["revision"] == new
        assert "may lack" not in repository.run("create", ACCEPT, at=cluster)
        with pytest.raises(urllib.error.HTTPError, match="503"):
            download("")
        assert b"/old" in download("&accept=lost-writes")

        said = run("snapshot", "save", file, f"--endpoints={n1.endpoint}", ACCEPT)
        assert "complete" not in said and figures(file)["revision"] == old
        n3.kill()
        wait_until(lambda: not n2.metric("etcd_server_has_leader"), "n2 has no leader")
        assert "may lack acknowledged writes" in run("snapshot", "save", file, f"--endpoints={cluster.endpoints}", ACCEPT)
        assert figures(file)["revision"] == new
        said = repository.run("create", ACCEPT, at=cluster)
        assert "may lack acknowledged writes" in said and f"revision {new}" in said


def test_stopped_members_must_be_a_quorum(tmp_path):
    file, repository = tmp_path / "file", Repository(tmp_path / "backups")
    with Cluster(tmp_path / "c", data_dirs=[tmp_path / name for name in "xyz"]) as cluster:
        tree, (n1, n2, n3) = Tree(cluster), cluster.nodes
        cluster.start()
        old = write(tree, 0, "old")
        n1.stop()
        new = write(tree, 1, "new")
        n2.kill()
        n3.kill()
    shutil.copytree(n1.data_dir, tmp_path / "copy")
    for minority in ([n1.data_dir], [n1.data_dir, tmp_path / "copy"], [n2.data_dir]):
        flags = [f"--data-dir={directory}" for directory in minority]
        for said in (run("snapshot", "save", file, *flags, code=1), repository.run("create", *flags, code=1),
                     run("export", "zookeeper", *minority, "--to", tmp_path / "tree", code=1)):
            assert "only 1 of 3 voters" in said and "--accept lost-writes" in said
    assert not file.exists() and not (tmp_path / "tree").exists() and not repository.windows()

    def exported(name, *words):
        run("export", "zookeeper", *words, "--to", tmp_path / name)
        (snapshot,) = (tmp_path / name / "version-2").iterdir()
        return snapshot.read_bytes()

    assert ": complete" in run("snapshot", "save", file, *data_dirs(n1, n3))
    assert figures(file)["revision"] == new
    assert f"revision {new}" in repository.run("create", *data_dirs(n1, n2))
    assert b"/new" in exported("whole", n1.data_dir, n2.data_dir)

    assert "complete" not in run("snapshot", "save", file, *data_dirs(n1), ACCEPT)
    assert figures(file)["revision"] == old
    assert "zookeeper may lack acknowledged writes" in repository.run("create", *data_dirs(n1), ACCEPT)
    assert b"/new" not in exported("stale", n1.data_dir, ACCEPT)
    repository.run("verify")


def test_the_present_voters_count(tmp_path):
    with Cluster(tmp_path / "c", 2, data_dirs=[tmp_path / name for name in "xy"]) as cluster:
        n1, n2 = cluster.start().nodes
        run("member", "remove", "n2", f"--endpoints={cluster.endpoints}")
        wait_until(n1.healthy, "n1 leads alone")
        revision = Client(n1.endpoint).put(b"alone", b"").header.revision
    assert "NOT saved" not in run("snapshot", "save", tmp_path / "file", *data_dirs(n1))
    assert figures(tmp_path / "file")["revision"] == revision
    assert "no quorum" in run("snapshot", "save", tmp_path / "file", *data_dirs(n2), code=1)


def test_each_service_that_is_left_out_is_named(tmp_path):
    file = tmp_path / "file"
    with RangeCluster(tmp_path / "c", 1, node_type=RawAndTxnNode, data_dirs=[tmp_path / "x"]) as cluster:
        tree = Tree(cluster)
        (node,) = cluster.start().nodes
        write(tree, 0, "any")
        said = run("snapshot", "save", file, f"--endpoints={cluster.endpoints}").partition("NOT saved")[2]
        assert all(service in said for service in ("zookeeper", "ranges", "transactions")), said
    assert "NOT saved  ranges, transactions and zookeeper" in run("snapshot", "save", file, *data_dirs(node))
    assert "ranges, transactions and etcd" in run("export", "zookeeper", node.data_dir, "--to", tmp_path / "tree")
    said = Repository(tmp_path / "backups").run("create", *data_dirs(node))
    assert "ranges: NOT saved" in said and "transactions: NOT saved" in said
