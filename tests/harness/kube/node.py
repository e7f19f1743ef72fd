"""A machine with containerd, a kubelet and kube-proxy, made of namespaces. Its first process is the script `boot`."""

import contextlib
import json
import pathlib
import subprocess
import tempfile
import uuid

from cgroups import own_cgroups
from kube import host, images, programs
from kube.commands import Machine, poll, search_path

BRIDGE, GATEWAY = "nodes", "10.200.0.254"
PAUSE_IMAGE = "registry.test/pause:1"
NAMESPACES = ("--net", "--mount", "--pid", "--uts", "--ipc", "--cgroup")
CONTAINERD_CONFIG = f"""
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{PAUSE_IMAGE}"
restrict_oom_score_adj = true # lowering it needs CAP_SYS_RESOURCE
disable_apparmor = true # profiles are global
cni.bin_dir = "{programs.RUNTIME}/usr/lib/cni"
"""


class Node(Machine):
    """Commands run as root. They see the host's files, except for the folders that `boot` makes private."""

    def __init__(self, number, directory):
        super().__init__(prefix=None)  # nothing can run before the node has booted
        self.name, self.address, self.pod_network = f"node-{number}", f"10.200.0.{number}", f"10.244.{number}.0/24"
        self.directory = directory / self.name
        self._pid = None

    @contextlib.contextmanager
    def running(self):
        self._write_configuration()
        environment = ["env", "-i", f"PATH={programs.RUNTIME}/usr/bin:{programs.RUNTIME}/usr/sbin:{search_path()}", "HOME=/run"]
        log = self.directory / "boot.log"
        with host.private_cgroups() as cgroups, log.open("w") as errors:
            # Only the child of the first unshare enters the cgroups, which then become the root of its cgroup namespace.
            enter = [word for cgroup in cgroups for word in ("sh", "-c", 'echo $$ >"$0" && exec "$@"', cgroup / "cgroup.procs")]
            command = [*environment, "unshare", "--net", "--mount", "--pid", "--uts", "--ipc", "--kill-child", "--mount-proc", *enter,
                       "unshare", "--cgroup", pathlib.Path(__file__).with_name("boot"), self.directory, self.name, *filter(None, own_cgroups())]
            with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors) as process:
                # Before this line, nsenter could still end up in the host's namespaces.
                assert process.stdout.readline() == b"booted\n", f"{self.name} does not boot: {log.read_text()}"
                self._pid = int(pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text())
                self.prefix = ["nsenter", f"--target={self._pid}", *NAMESPACES, *environment, "KUBECONFIG=/etc/kubernetes/admin.conf"]
                self._connect()
                poll(self.path("/run/containerd/containerd.sock").exists, f"containerd starts; see {self.directory}/var/log")
                yield self

    def path(self, inside):
        """Where the test finds a file of the running node."""
        return pathlib.Path(f"/proc/{self._pid}/root{inside}")

    def load_image(self, archive, *names):
        with tempfile.NamedTemporaryFile(dir=self.directory) as named:
            images.copy_with_names(archive, named.name, names)
            self.run("ctr", "--namespace=k8s.io", "images", "import", named.name)

    def _write_configuration(self):
        network = {"cniVersion": "0.4.0", "name": "pods", "type": "bridge", "bridge": "cni0", "isDefaultGateway": True, "hairpinMode": True,
                   "ipam": {"type": "host-local", "subnet": self.pod_network}}
        files = {"containerd/config.toml": CONTAINERD_CONFIG, "cni/net.d/pods.conf": json.dumps(network), "machine-id": uuid.uuid4().hex,
                 "hosts": f"127.0.0.1 localhost\n{self.address} {self.name}\n", "resolv.conf": ""}
        for name, text in files.items():
            file = self.directory / "etc" / name
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text)
        (self.directory / "etc/kubernetes/manifests").mkdir(parents=True)

    def _connect(self):
        Machine([]).shell(f"""
            ip link add {self.name} up master {BRIDGE} type veth peer name eth0 netns {self._pid}
            ip route add {self.pod_network} via {self.address}""")
        # A bridge without a MAC address of its own changes it as pods come and go, which cuts off the other pods.
        self.shell(f"""
            ip link set lo up
            ip link set eth0 up
            ip address add {self.address}/24 dev eth0
            ip route add default via {GATEWAY}
            ip link add cni0 address 02:00:00:00:00:01 type bridge
            echo 1 >/proc/sys/net/ipv4/ip_forward""")
