"""The live migration of kubeadm's stacked etcd, with the commands of docs/etcd/moving-from-etcd.md. Run it with -s to see the pause."""

import concurrent.futures
import contextlib
import http.client
import itertools
import json
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import threading
import time

import pytest
import yaml

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "harness"))

from kube import images  # noqa: E402
from kube.cluster import CONTROL_PLANE, Cluster  # noqa: E402
from kube.commands import SECONDS, poll  # noqa: E402
from processes import BINARY  # noqa: E402

GUIDE = (ROOT / "docs/etcd/moving-from-etcd.md").read_text()
FLAGS, START, CUTOVER = re.findall(r"^```bash\n(.*?)^```", GUIDE, re.S | re.M)
ETCD = ROOT / "build/peers/etcd"  # from the step build/etcd
PROXY_PORT = 8001


def as_on_first_node(cluster, commands):
    """A script with the guide's commands, for this cluster's addresses."""
    def all_urls(port):
        return ",".join(f"https://{node.address}:{port}" for node in cluster.nodes)

    first = cluster.nodes[0]
    script = re.sub(r"https://\S+,\S+:(\d+)", lambda urls: all_urls(urls[1]), FLAGS + commands)
    script = script.replace("10.0.0.1 10.0.0.2 10.0.0.3", " ".join(node.address for node in cluster.nodes)).replace("10.0.0.1", first.address)
    logins = " ".join(f'{node.address}) {shlex.join(node.prefix)} sh -c "$3" </dev/null ;;' for node in cluster.nodes)
    return f"""
        quorate() {{ {shlex.join(first.prefix)} {BINARY} "$@"; }}
        ssh() {{ case $2 in {logins} esac; }}
        {script}"""


def start_standby(cluster, node, seed):
    """The member ends with its node."""
    _, *etcd_flags = yaml.safe_load(node.path("/etc/kubernetes/manifests/etcd.yaml").read_text())["spec"]["containers"][0]["command"]
    members = ",".join(f"{each.name}=https://{each.address}:2480" for each in cluster.nodes)
    own = [f"--name={node.name}", "--data-dir=/var/lib/quorate", f"--initial-cluster={members}"]
    urls = [f"--listen-peer-urls=https://{node.address}:2480", f"--initial-advertise-peer-urls=https://{node.address}:2480",
            f"--listen-standby-urls=https://{node.address}:2479"]
    shutil.copytree(seed, node.path("/var/lib/seed"))
    node.run(BINARY, "import", "etcd", "/var/lib/seed", *own)
    node.shell(f"{BINARY} serve {shlex.join([*etcd_flags, *own, *urls])} >/var/log/quorate.log 2>&1 &")


@contextlib.contextmanager
def steady_writes(cluster):
    """Creates ConfigMaps through the API server. Yields the times at which it acknowledged them, by name."""
    acknowledged, is_done = {}, threading.Event()

    def write():
        for number in itertools.count():
            if is_done.wait(0.05):
                return
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", PROXY_PORT, timeout=SECONDS)) as api:
                name = f"write-{number}"
                api.request("POST", "/api/v1/namespaces/default/configmaps", json.dumps({"metadata": {"name": name}}))
                if api.getresponse().status == 201:
                    acknowledged[name] = time.monotonic()

    with (subprocess.Popen([*cluster.prefix, "kubectl", "proxy", f"--port={PROXY_PORT}"], stdout=subprocess.PIPE) as proxy,
          concurrent.futures.ThreadPoolExecutor(1) as pool):
        proxy.stdout.readline()
        writer = pool.submit(write)
        try:
            yield acknowledged
        finally:
            is_done.set()
            concurrent.futures.wait([writer])
            proxy.kill()
        writer.result()


def control_plane_processes(cluster):
    pattern = "^(" + "|".join(CONTROL_PLANE) + ") "
    return {(node.name, process) for node in cluster.nodes for process in node.run("pgrep", "-f", pattern).split()}


@pytest.mark.parametrize("size", [1, 3])
def test_the_control_plane_keeps_every_write(tmp_path, size):
    etcd_image = images.of_programs(tmp_path / "etcd.image", {"etcd": ETCD})
    with Cluster(tmp_path) as cluster:
        first, *others = (cluster.add_node(etcd_image=etcd_image) for _ in range(size))
        cluster.init(first)
        for node in others:
            cluster.join(node, control_plane=True)

        log = tmp_path / "follower.log"
        log.touch()
        cluster.shell(as_on_first_node(cluster, f"({START}) >{log} 2>&1 &"))  # ends with its node
        poll(lambda: "the seed is complete" in log.read_text(), f"the follower has a seed; see {log}")
        for node in cluster.nodes:
            start_standby(cluster, node, first.path("/var/lib/quorate-follower/seed"))
        check = as_on_first_node(cluster, "quorate migrate etcd check $flags --accept supervisor,address-in-use && echo passed")
        poll(lambda: ": equal" in log.read_text() and "passed" in cluster.shell(check, check=False), f"the standby is ready; see {log}")

        processes = control_plane_processes(cluster)
        with steady_writes(cluster) as acknowledged:
            poll(lambda: acknowledged, "etcd takes writes")
            assert "The switch is complete" in cluster.shell(as_on_first_node(cluster, CUTOVER))
            at_switch = len(acknowledged)
            poll(lambda: len(acknowledged) > at_switch + 200, "Quorate takes writes")  # longer than a leader's renew deadline
        pause = max(later - earlier for earlier, later in itertools.pairwise(acknowledged.values()))
        print(f"\n{size} control planes: writes paused for {pause:.1f} s; restarts: {len(processes - control_plane_processes(cluster))}")

        # The API server's cache could hide a loss.
        stored = first.shell(FLAGS + "etcdctl --endpoints https://127.0.0.1:2379 --cacert $pki/ca.crt --cert $pki/peer.crt --key $pki/peer.key "
                             "get --prefix --keys-only /registry/configmaps/default/")
        assert set(acknowledged) <= {key.rpartition("/")[2] for key in stored.split()}
        for node in cluster.nodes:
            poll(lambda: not node.run("pgrep", "-x", "etcd", check=False), f"etcd is stopped on {node.name}")
