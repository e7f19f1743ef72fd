"""A Kubernetes cluster that kubeadm sets up on nodes of node.py."""

import contextlib
import json
import pathlib
import secrets
import shutil
import string

import yaml

from kube import host, images, programs
from kube.commands import SECONDS, Operator, poll
from kube.node import BRIDGE, GATEWAY, PAUSE_IMAGE, Node

HERE = pathlib.Path(__file__).parent
CONTROL_PLANE = ("kube-apiserver", "kube-controller-manager", "kube-scheduler")
SERVICE_NETWORK = "10.96.0.0/12"  # kubeadm's default


class Cluster(Operator):
    """A context manager. Inside it, the calling thread reaches nodes, pods and Services, and nothing else."""

    def __init__(self, directory):
        assert programs.RUNTIME.exists(), "containerd is missing; run: tests/verify/steps provide_kubernetes"
        directory.mkdir(parents=True, exist_ok=True)
        super().__init__(directory / "kubeconfig", directory)
        self.nodes = []
        self.version, self._programs = programs.kubernetes(from_source=False)
        names = self.run("kubeadm", "config", "images", "list", f"--kubernetes-version={self.version}").split()
        #: The name of the image in kubeadm's manifest for etcd.
        (self.etcd_image,) = (name for name in names if "/etcd:" in name)
        self._token, self._certificate_key = f"{secrets.token_hex(3)}.{secrets.token_hex(8)}", secrets.token_hex(32)
        self._endpoint = None
        self._stack = None

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            stack.enter_context(host.checked_unchanged(self.directory))
            stack.enter_context(host.private_network())
            self.shell(f"""
                ip link set lo up
                ip link add {BRIDGE} up address 02:00:00:00:00:02 type bridge
                ip address add {GATEWAY}/24 dev {BRIDGE}
                echo 1 >/proc/sys/net/ipv4/ip_forward""")
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self._stack.close()
        for node in self.nodes:  # the logs and the volumes stay
            shutil.rmtree(node.directory / "var/lib/containerd")
        for archive in self.directory.glob("*.image"):
            archive.unlink()

    def add_node(self, etcd_image=None):
        """Starts a machine for `init` or `join`. A control plane needs `etcd_image`, the archive that it runs as etcd's image."""
        node = self._stack.enter_context(Node(len(self.nodes) + 1, self.directory).running())
        self.nodes.append(node)
        node.load_image(self._image("base", {"coredns": programs.COREDNS}), PAUSE_IMAGE, "registry.test/coredns:1")
        if etcd_image:
            node.load_image(etcd_image, self.etcd_image)
            node.load_image(self._image("control-plane", {name: self._programs / name for name in CONTROL_PLANE}),
                            *(f"registry.k8s.io/{name}:v{self.version}" for name in CONTROL_PLANE))
        return node

    def init(self, node, configuration=None):
        """Creates the cluster. All its clients use this node's API server. `configuration`: more fields of the ClusterConfiguration."""
        self._endpoint = f"{node.address}:6443"
        settings = {"kind": "InitConfiguration", "bootstrapTokens": [{"token": self._token}], "certificateKey": self._certificate_key,
                    "skipPhases": ["preflight", "addon"]}
        shared = string.Template((HERE / "kubeadm.yaml").read_text()).substitute(version=self.version, address=node.address)
        of_cluster, of_kubelet = yaml.safe_load_all(shared)
        shared = yaml.safe_dump_all([of_cluster | (configuration or {}), of_kubelet])
        node.run("kubeadm", "init", "--upload-certs", "--config", _write_kubeadm_config(node, settings, shared))
        shutil.copy(node.path("/etc/kubernetes/admin.conf"), self.kubeconfig)
        self.run("ip", "route", "add", SERVICE_NETWORK, "via", node.address)
        self.kubectl("create", "--filename", HERE / "addons.yaml")
        self._start_services(node)

    def join(self, node, control_plane=False):
        discovery = {"apiServerEndpoint": self._endpoint, "token": self._token, "unsafeSkipCAVerification": True}
        settings = {"kind": "JoinConfiguration", "discovery": {"bootstrapToken": discovery}, "skipPhases": ["preflight"]}
        if control_plane:
            settings["controlPlane"] = {"certificateKey": self._certificate_key}
        node.run("kubeadm", "join", "--config", _write_kubeadm_config(node, settings))
        self._start_services(node)

    def load_image(self, archive, *names):
        for node in self.nodes:
            node.load_image(archive, *names)

    def add_volumes(self, count):
        """Adds this many empty volumes to each node. None is used twice. They are `local`, because `hostPath` ignores fsGroup."""
        self.apply(*(_new_volume(node) for node in self.nodes for _ in range(count)))

    def _image(self, name, named_programs):
        archive = self.directory / f"{name}.image"
        if not archive.exists():
            images.of_programs(archive, named_programs)
        return archive

    def _start_services(self, node):
        """Starts kube-proxy. The node's CoreDNS is ready only once the kubelet, the pod network and Services work."""
        shutil.copy(self.kubeconfig, node.path("/etc/kube-proxy.conf"))
        dns = ("pods", "--namespace=kube-system", "--selector=k8s-app=kube-dns", f"--field-selector=spec.nodeName={node.name}")
        poll(lambda: self.kubectl("get", *dns, check=False), f"{node.name} is ready; see {node.directory}/var/log")
        self.kubectl("wait", *dns, "--for=condition=Ready", f"--timeout={SECONDS}s")


def _write_kubeadm_config(node, settings, *documents):
    settings = settings | {"apiVersion": "kubeadm.k8s.io/v1beta4", "nodeRegistration": {"taints": []}}
    file = node.directory / "kubeadm.yaml"
    file.write_text("\n---\n".join([*documents, json.dumps(settings)]))
    return file


def _new_volume(node):
    name = f"{node.name}-{secrets.token_hex(4)}"
    folder = f"/var/lib/volumes/{name}"
    node.path(folder).mkdir(parents=True)
    on_the_node = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node.name]}]}
    return {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name},
            "spec": {"storageClassName": "local", "capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": folder},
                     "nodeAffinity": {"required": {"nodeSelectorTerms": [on_the_node]}}}}
