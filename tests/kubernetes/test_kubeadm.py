"""The image in place of etcd's under kubeadm, with the commands of docs/etcd/kubernetes.md."""

import json
import pathlib
import re
import sys

import pytest
import yaml

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "harness"))

from containers import Image  # noqa: E402
from kube import images  # noqa: E402
from kube.cluster import Cluster  # noqa: E402
from kube.commands import SECONDS, poll  # noqa: E402
from kube.node import PAUSE_IMAGE  # noqa: E402

GUIDE = (ROOT / "docs/etcd/kubernetes.md").read_text()
IMAGE = re.search(r"docker://(\S+)", GUIDE)[1]  # where the guide pushes Quorate's image
ETCD = ROOT / "build/peers/etcd"  # from the step build/etcd
MANIFEST = "/etc/kubernetes/manifests/etcd.yaml"
PKI = "/etc/kubernetes/pki/etcd"
TLS_FLAGS = [f"--cacert={PKI}/ca.crt", f"--cert={PKI}/healthcheck-client.crt", f"--key={PKI}/healthcheck-client.key"]
REPLICAS = 3


def from_guide(heading, language="sh"):
    """The code blocks of a section."""
    section = GUIDE.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    blocks = re.findall(rf"^```{language}\n(.*?)^```", section, re.S | re.M)
    assert blocks, heading
    return "".join(blocks)


@pytest.fixture(scope="module")
def quorate_archive():
    (archive,) = ROOT.glob("build/package/*-amd64-oci.tar")
    return archive


@pytest.fixture(scope="module")
def etcd_archive(quorate_archive, tmp_path_factory):
    """An image of the real etcd."""
    folder = tmp_path_factory.mktemp("etcd")
    tools = Image.unpack(quorate_archive, folder).root / "usr/local/bin"
    return images.of_programs(folder / "etcd.tar", {"etcd": ETCD, "etcdctl": tools / "etcdctl", "etcdutl": tools / "etcdutl"})


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path) as cluster:
        yield cluster


@pytest.fixture
def node_on_etcd(cluster, etcd_archive):
    """The only node of a cluster as kubeadm creates it by default."""
    node = cluster.add_node(etcd_image=etcd_archive)
    cluster.init(node)
    return node


def etcdctl(node, *words):
    """Runs in the node's pod, against its member."""
    return node.run("kubectl", "exec", "--namespace=kube-system", f"etcd-{node.name}", "--",
                    "etcdctl", "--endpoints=https://127.0.0.1:2379", "--dial-timeout=60s", "--command-timeout=60s", *TLS_FLAGS, *words)


def status_of(node):
    (endpoint,) = json.loads(etcdctl(node, "endpoint", "status", "--write-out=json"))
    return endpoint["Status"]


def member_log(node):
    return node.shell("cat /var/log/pods/kube-system_etcd-*/etcd/*.log", check=False)


def container_status(node):
    """Empty while the node's API server does not answer."""
    status = node.run("kubectl", "get", "--namespace=kube-system", f"pod/etcd-{node.name}", "--output=jsonpath={.status.containerStatuses[0]}",
                      check=False)
    return json.loads(status or "{}")


def wait_for_member(node, restarts):
    def has_passed_its_probes():
        status = container_status(node)
        return status.get("ready") and status["restartCount"] == restarts

    poll(has_passed_its_probes, f"the member on {node.name} is ready after {restarts} restarts")


def make_leader(cluster, node):
    by_id = {status_of(other)["header"]["member_id"]: other for other in cluster.nodes}
    status = status_of(node)
    etcdctl(by_id[status["leader"]], "move-leader", f"{status['header']['member_id']:x}")


class Rollout:
    """A new version of a Deployment. Its first pod waits for finish(), so whatever the test does before is in mid-rollout."""

    def __init__(self, cluster, version):
        self._cluster, self._version = cluster, version
        wait = {"name": "wait", "image": PAUSE_IMAGE, "command": ["sh", "-c", f"until [ -e /released/{version} ]; do busybox sleep 1; done"],
                "volumeMounts": [{"name": "released", "mountPath": "/released"}]}
        pod = {"initContainers": [wait], "containers": [{"name": "web", "image": PAUSE_IMAGE}], "terminationGracePeriodSeconds": 0,
               "volumes": [{"name": "released", "hostPath": {"path": "/run/released", "type": "DirectoryOrCreate"}}]}
        cluster.apply({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"},
                       "spec": {"replicas": REPLICAS, "selector": {"matchLabels": {"app": "web"}},
                                "template": {"metadata": {"labels": {"app": "web", "version": version}}, "spec": pod}}})
        poll(lambda: version in self._versions_of_pods(), f"the rollout of {version} begins")

    def finish(self):
        for node in self._cluster.nodes:
            node.shell(f"mkdir -p /run/released && touch /run/released/{self._version}")
        poll(lambda: self._versions_of_pods() == [self._version] * REPLICAS, f"all pods have version {self._version}")
        self._cluster.kubectl("rollout", "status", "deployment/web", f"--timeout={SECONDS}s")

    def _versions_of_pods(self):
        return self._cluster.kubectl("get", "pods", "--output=jsonpath={.items[*].metadata.labels.version}", check=False).split()


def test_three_control_planes_roll_a_deployment_while_the_leader_is_killed(cluster, quorate_archive):
    first, second, third = (cluster.add_node(etcd_image=quorate_archive) for _ in range(3))
    cluster.load_image(quorate_archive, IMAGE)
    cluster.init(first, yaml.safe_load(from_guide("Creating a cluster with kubeadm", "yaml")))
    cluster.join(second, control_plane=True)
    cluster.join(third, control_plane=True)
    for node in cluster.nodes:
        assert f"image: {IMAGE}\n" in node.path(MANIFEST).read_text()
        wait_for_member(node, restarts=0)
    Rollout(cluster, "initial").finish()

    # An API server uses only its own node's member, and the clients use the first node. So the second kill also breaks their watches.
    for leader in (second, first):
        rollout = Rollout(cluster, f"after-{leader.name}")
        make_leader(cluster, leader)
        term = status_of(leader)["raftTerm"]
        (process,) = leader.run("pgrep", "-x", "etcd").split()
        leader.run("kill", "-KILL", process)
        rollout.finish()
        wait_for_member(leader, restarts=1)
        assert status_of(leader)["raftTerm"] > term

    third.shell(from_guide("Running etcdctl and etcdutl"))
    etcdctl(third, "defrag", "--cluster")
    revision = status_of(third)["header"]["revision"]
    etcdctl(third, "endpoint", "health", "--cluster")  # linearizable reads, so each member now has that revision
    members = json.loads(etcdctl(third, "endpoint", "hashkv", "--cluster", f"--rev={revision}", "--write-out=json"))
    assert len(members) == 3 and len({member["HashKV"]["hash"] for member in members}) == 1


def images_of_next_upgrade(node):
    configuration = node.run("kubectl", "get", "--namespace=kube-system", "configmap/kubeadm-config", "--output=jsonpath={.data.ClusterConfiguration}")
    return node.run("kubeadm", "config", "images", "list", "--config=/dev/stdin", stdin=configuration).split()


def test_one_control_plane_goes_from_etcd_to_quorate_and_back(cluster, node_on_etcd, quorate_archive):
    node = node_on_etcd
    secrets = {}

    def work_in(period):
        """Also checks the Secrets in the store itself, because the API server's cache could hide a loss."""
        secrets[period] = json.loads(cluster.kubectl("create", "secret", "generic", period, f"--from-literal=period={period}", "--output=json"))
        Rollout(cluster, period).finish()
        assert {secret["metadata"]["name"]: secret for secret in cluster.get("secrets")["items"]} == secrets
        poll(lambda: container_status(node).get("ready"), "the member is ready")
        stored = json.loads(etcdctl(node, "get", "--prefix", "/registry/secrets/default/", "--write-out=json"))["kvs"]
        assert {key["mod_revision"] for key in stored} == {int(secret["metadata"]["resourceVersion"]) for secret in secrets.values()}

    original_manifest = node.path(MANIFEST).read_text()
    work_in("etcd")
    cluster.kubectl("create", "secret", "generic", "deleted-later")

    node.load_image(quorate_archive, IMAGE)
    node.shell(from_guide("Replacing etcd"))
    assert "took over etcd's data directory" in member_log(node)
    assert IMAGE in images_of_next_upgrade(node)
    cluster.kubectl("delete", "secret", "deleted-later")
    work_in("quorate")

    # A hasty operator only puts etcd's image back.
    node.path(MANIFEST).write_text(original_manifest)
    poll(lambda: "both member and proxy directories exist" in member_log(node), "etcd refuses to start")
    assert not node.path("/var/lib/etcd/member/wal").exists()

    node.shell(from_guide("Going back to etcd"))
    assert node.path(MANIFEST).read_text() == original_manifest
    assert cluster.etcd_image in images_of_next_upgrade(node)
    work_in("etcd-again")
