"""A cluster keeps its first protocol, and all its members run the same one."""

import json
import re
import subprocess

from etcd_client import Client
from processes import BINARY, HANG_SECONDS, Cluster, consensus, protocols, wait_until


def checksum(text):
    """FNV-1a, as docs/internals/formats/data_directory.md has it."""
    total = 0xCBF29CE484222325
    for byte in text.encode():
        total = (total ^ byte) * 0x100000001B3 % 2**64
    return f"{total:x}"


def refusal(node):
    result = subprocess.run(node.arguments(), capture_output=True, text=True, timeout=HANG_SECONDS, stdin=subprocess.DEVNULL)
    assert result.returncode == 1, result.stderr
    return result.stderr.strip().splitlines()[-1]


def test_a_directory_remembers_its_protocol(tmp_path):
    with Cluster(tmp_path / "c", size=1, consensus=consensus()) as cluster:
        cluster.start()
        node = cluster.nodes[0]
        assert f'"consensus":"{consensus()}"' in node.log()
        Client(node.endpoint).put(b"key", b"value")
        node.stop()
        cluster.consensus = ""
        cluster.start()
        assert f'"consensus":"{consensus()}"' in node.log()[node.log_start:]
        assert Client(node.endpoint).range(b"key").kvs[0].value == b"value"
        node.stop()


def test_status_names_the_protocol(cluster):
    status = [BINARY, "status", f"--endpoints={cluster.endpoints}"]
    assert re.search(f"^etcd +{consensus()} ", subprocess.run(status, capture_output=True, text=True).stdout, re.M)
    assert json.loads(subprocess.run([*status, "--json"], capture_output=True).stdout)["protocols"] == {"etcd": consensus()}


def test_a_directory_of_another_protocol_is_refused(tmp_path):
    with Cluster(tmp_path / "c", size=1, consensus="") as cluster:
        cluster.start()
        node = cluster.nodes[0]
        node.stop()
        identity = node.data_dir / "identity"
        text = re.sub("protocol .*\n", "protocol pigeons\n", identity.read_text()).rsplit("checksum", 1)[0]
        identity.write_text(f"{text}checksum {checksum(text)}\n")
        line = refusal(node)
        assert "runs pigeons" in line and "does not support" in line and str(node.data_dir) in line
        cluster.consensus = consensus()
        line = refusal(node)
        assert "runs pigeons" in line and f"--consensus={consensus()} specifies a different protocol" in line
        assert "omit --consensus" in line


def test_members_with_another_protocol_are_refused(tmp_path):
    others = [name for name in protocols() if name != consensus()]
    with Cluster(tmp_path / "c", consensus=consensus()) as cluster:
        stranger = cluster.nodes[2]
        stranger.extra_flags = [f"--consensus={others[0]}"]  # the last one counts
        for node in cluster.nodes:
            node.start()
        for node in cluster.nodes[:2]:
            wait_until(node.ready, f"{node.name} ready")
        words = ["wrong consensus protocol", f"runs {consensus()}", f"runs {others[0]}"]
        for node in cluster.nodes:
            wait_until(lambda: any(all(word in line for word in words) for line in node.log().splitlines()),
                       f"{node.name} tells who runs what")
        assert not stranger.ready()
