"""Sets up a control plane with kubeadm, for a cluster with an external etcd: certificates, kubeconfig files, the programs' flags."""

import base64
import json
import os
import re
import subprocess

from processes import free_ports

#: The API server publishes this address and refuses one of loopback. Nothing listens there.
ADVERTISED = "192.0.2.1"


class Kubeadm:
    """`folder` gets the files that kubeadm puts into /etc/kubernetes. First the members' certificates are made. When their addresses
    are known, set_up() makes the rest. finish() is for a running API server."""

    def __init__(self, programs, version, folder):
        self.program = programs / "kubeadm"
        self.version = version
        self.folder = folder
        self.certificates = folder / "pki"
        self.port = 6443  # of the API server, until set_up()
        folder.mkdir()
        self.configure({"local": {}})
        for name in ("etcd-ca", "etcd-server", "etcd-peer", "apiserver-etcd-client"):
            self.phase("certs", name)

    def configure(self, etcd, **more):
        """Writes the file for --config; JSON is also YAML."""
        documents = {
            "InitConfiguration": {"localAPIEndpoint": {"advertiseAddress": ADVERTISED, "bindPort": self.port},
                                  "nodeRegistration": {"name": "control-plane"}},
            "ClusterConfiguration": {"kubernetesVersion": f"v{self.version}", "certificatesDir": str(self.certificates),
                                     "controlPlaneEndpoint": f"127.0.0.1:{self.port}", "etcd": etcd, **more}}
        (self.folder / "kubeadm.yaml").write_text("\n---\n".join(
            json.dumps({"apiVersion": "kubeadm.k8s.io/v1beta4", "kind": kind, **content}) for kind, content in documents.items()))

    def run(self, *words):
        """Returns what kubeadm prints."""
        # With --dry-run it writes the manifests into this folder instead of /etc/kubernetes.
        done = subprocess.run([str(self.program), *words, f"--config={self.folder / 'kubeadm.yaml'}"], capture_output=True, text=True,
                              env={**os.environ, "KUBEADM_INIT_DRYRUN_DIR": str(self.folder)})
        assert done.returncode == 0, f"kubeadm {' '.join(words)}: {done.stdout}{done.stderr}"
        return done.stdout + done.stderr

    def phase(self, *words):
        return self.run("init", "phase", *words)

    def set_up(self, endpoints):
        """`endpoints`: the client URLs of the members, which run."""
        def arguments(**values):
            return {"extraArgs": [{"name": name.replace("_", "-"), "value": str(value)} for name, value in values.items()]}

        self.port, manager_port = free_ports(2)
        self.configure(
            {"external": {"endpoints": endpoints, "caFile": str(self.certificates / "etcd" / "ca.crt"),
                          "certFile": str(self.certificates / "apiserver-etcd-client.crt"),
                          "keyFile": str(self.certificates / "apiserver-etcd-client.key")}},
            apiServer=arguments(bind_address="127.0.0.1"),
            controllerManager=arguments(secure_port=manager_port, kube_api_qps=200, kube_api_burst=400))
        self.run("config", "validate")
        checked = self.phase("preflight", "--dry-run", "--ignore-preflight-errors=all", "-v=5")
        assert "validating the external etcd version" in checked and "ExternalEtcdVersion]" not in checked, checked
        self.phase("certs", "all")
        self.phase("kubeconfig", "all", f"--kubeconfig-dir={self.folder}")
        self.phase("control-plane", "all", "--dry-run")
        for path in self.folder.glob("*.conf"):
            path.write_text(path.read_text().replace(ADVERTISED, "127.0.0.1"))

    def finish(self):
        """Does the last steps of `kubeadm init`, when the API server answers, except those that need a kubelet."""
        for words in ("upload-config", "all"), ("upload-certs", "--upload-certs"), ("bootstrap-token",), ("addon", "all"):
            self.phase(*words, f"--kubeconfig={self.folder / 'super-admin.conf'}")

    def flags(self, program):
        """The flags in the program's manifest."""
        manifest = (self.folder / f"{program}.yaml").read_text()
        return [flag.replace("/etc/kubernetes/", f"{self.folder}/") for flag in re.findall(r"^    - (--.*)", manifest, re.M)]

    def administrator(self):
        """A file with the administrator's certificate and key."""
        path = self.folder / "administrator.pem"
        found = re.findall(r"client-(?:certificate|key)-data: (\S+)", (self.folder / "super-admin.conf").read_text())
        path.write_bytes(b"".join(base64.b64decode(text) for text in found))
        return path
