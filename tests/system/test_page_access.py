"""The data that visitors of the cluster's page get, tested without a browser."""

import collections
import json
import re
import urllib.error
import urllib.request

from certificates import Authority
from etcd_client import Client, pb
from processes import Cluster, free_ports, wait_until
from test_auth import PASSWORD, add_user, enable, login

FOR_EVERY_PROTOCOL = False


def ask(node, question, client=None, session=None, body=None):
    token = {"Authorization": f"Bearer {session or client.metadata[0][1]}"} if client or session else {}
    request = urllib.request.Request(f"http://{node.endpoint}/ui/data/{question}", body, {"X-Quorate-Page": "1", **token})
    try:
        with urllib.request.urlopen(request, timeout=60) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def test_only_root_sees_the_tree_while_authentication_is_on(tmp_path):
    flags = ["--bcrypt-cost=4", f"--zookeeper-listen=127.0.0.1:{free_ports(1)[0]}"]
    with Cluster(tmp_path / "c", size=1, extra_flags=flags) as cluster:
        node = cluster.start().nodes[0]
        wait_until(lambda: ask(node, "znode?path=/")[0] == 200, "everybody sees it")
        root = enable(cluster)
        add_user(root, "u", "r")
        assert ask(node, "load")[0] == 401
        assert "memory_bytes" in ask(node, "load", login(node.endpoint, "u"))[1]
        for question in ("znode?path=/", "%7Anode?path=/"):
            assert ask(node, question)[0] in (403, 404)
        assert ask(node, "znode?path=/", login(node.endpoint, "u"))[0] == 403
        wait_until(lambda: "zookeeper" in ask(node, "znode?path=/", root)[1], "root sees it")
        session = json.loads(ask(node, "login", body=f"name=root&password={PASSWORD}".encode())[1])["token"]
        assert ask(node, "znode?path=/", session=session)[0] == 200
        assert ask(node, "logout", session=session, body=b"")[0] == 200
        assert ask(node, "znode?path=/", session=session)[0] == 403


def test_pages_of_a_folder_have_each_key_once(tmp_path):
    """Also if its folders are larger than one read, and more than one page may read."""
    keys = [b"/a/%02d/%d" % (folder, key) for folder in range(27) for key in range(102)]
    keys += [b"/a/", b"/a/00", b"/a/000", b"/a/\xff/\xff", *(b"/a/k%03d" % key for key in range(250))]
    with Cluster(tmp_path / "c", size=1, extra_flags=["--max-txn-ops=4000"]) as cluster:
        node = cluster.start().nodes[0]
        Client(node.endpoint).txn(pb.TxnRequest(success=[{"request_put": {"key": key}} for key in [*keys, b"/b"]]))

        def listed(prefix, start=""):
            page = json.loads(ask(node, f"keys?prefix={prefix.hex()}&from={start}")[1])
            entries = [(bytes.fromhex(one.get("folder") or one["key"]), one.get("count", 1)) for one in page["entries"]]
            return entries + (listed(prefix, page["next"]) if page["next"] else [])

        assert listed(b"") == [(b"/a/", len(keys)), (b"/b", 1)]
        assert listed(b"/a/") == sorted(collections.Counter(re.match(rb"/a/[^/]*/?", key)[0] for key in keys).items())
        assert listed(b"/c") == []


def test_a_certificate_only_for_servers(tmp_path_factory):
    directory = tmp_path_factory.mktemp("page")  # short, for the path of a socket
    authority = Authority(directory / "certificates")
    authority.issue("server", "server", hosts="IP:127.0.0.1\nextendedKeyUsage = serverAuth")
    authority.issue("peer", "peer")

    def answering(cluster):
        status, text = ask(cluster.nodes[0], "cluster")
        return status == 200 and sum(member["answers"] for member in json.loads(text)["members"])

    for size, peer_flags in ((1, ["--peer-auto-tls"]), (2, authority.flags("peer", "peer-"))):
        with Cluster(directory / str(size), size=size, tls_flags=[*authority.flags("server"), *peer_flags]) as cluster:
            cluster.start()
            wait_until(lambda: answering(cluster) == size, "the page shows every member")
