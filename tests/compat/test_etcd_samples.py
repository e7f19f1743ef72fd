"""The samples of docs/etcd/clients.md run, and do what the page says."""

import contextlib
import re
import subprocess
import sys

import pytest

from etcd_client import Client
from processes import ROOT, Cluster
from ranges import GO_MODULE

FOR_EVERY_PROTOCOL = False
LOCAL_CLIENT_PORTS = "2379", "22379", "32379"


@pytest.mark.parametrize(("language", "name", "command", "printed"), [
    ("Go", "main.go", ["go", "-C", GO_MODULE, "run"], "true\n"),
    ("Python", "sample.py", [sys.executable], "True\n"),
], ids=["go", "python"])
def test_the_sample_changes_its_key(tmp_path, language, name, command, printed):
    [sample] = re.findall(rf"^```{language.lower()}\n(.*?)^```", (ROOT / "docs/etcd/clients.md").read_text(), re.M | re.S)
    with Cluster(tmp_path / "cluster") as cluster:
        ports = {port: str(node.client_port) for port, node in zip(LOCAL_CLIENT_PORTS, cluster.start().nodes, strict=True)}
        (tmp_path / name).write_text(re.sub(r"\d*2379", lambda found: ports[found[0]], sample))
        assert subprocess.check_output([*command, tmp_path / name], text=True) == printed
        with contextlib.closing(Client(cluster.nodes[0].endpoint)) as client:
            assert client.range(b"greeting").kvs[0].value.decode() == f"hello from {language}"
