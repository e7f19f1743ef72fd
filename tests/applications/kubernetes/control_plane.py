"""A Kubernetes control plane on a store of three members, with kubeadm's certificates and flags."""

import http.client
import json
import ssl
import subprocess
import threading

import grpc

from etcd_client import Client
from processes import Cluster, Node, wait_for

READY_SECONDS = 180
KUBECTL_SECONDS = 300
MANAGER = "kube-controller-manager"


class Member(Node):
    """A member with the flags of kubeadm's manifest for etcd. Quorate and etcd take the same."""

    @property
    def http_endpoint(self):
        return f"127.0.0.2:{self.client_port}"

    def arguments(self):
        return [
            *self.cluster.program,
            f"--name={self.name}",
            f"--data-dir={self.data_dir}",
            f"--listen-client-urls=https://{self.endpoint}",
            f"--advertise-client-urls=https://{self.endpoint}",
            f"--listen-peer-urls={self.peer_url}",
            f"--initial-advertise-peer-urls={self.peer_url}",
            f"--initial-cluster={self.cluster.initial_cluster()}",
            f"--listen-metrics-urls=http://{self.http_endpoint}",
            "--feature-gates=InitialCorruptCheck=true",
            "--snapshot-count=10000",
            "--watch-progress-notify-interval=5s",
            *self.cluster.tls_flags,
        ]


class Store(Cluster):
    """`program`: the words before the flags, e.g. ["quorate", "serve"]. `certificates`: kubeadm's folder."""

    def __init__(self, directory, program, certificates):
        self.program = [str(word) for word in program]
        self.certificates = certificates
        super().__init__(directory, node_type=Member, consensus="", tls_flags=[
            *self.tls("server"), *self.tls("peer", "peer-")])

    def tls(self, name, prefix=""):
        folder = self.certificates / "etcd"
        return [f"--{prefix}cert-file={folder / name}.crt", f"--{prefix}key-file={folder / name}.key",
                f"--{prefix}trusted-ca-file={folder / 'ca.crt'}", f"--{prefix}client-cert-auth=true"]

    def cpu_seconds(self):
        """Of all members since they started."""
        return sum(node.cpu_seconds() for node in self.nodes)

    def client(self, node):
        files = ("etcd/ca.crt", "apiserver-etcd-client.key", "apiserver-etcd-client.crt")
        return Client(node.endpoint, credentials=grpc.ssl_channel_credentials(
            *((self.certificates / name).read_bytes() for name in files)))


class Api:
    """A connection to the API server as an administrator."""

    def __init__(self, control_plane):
        self.context = control_plane.tls_context
        self.port = control_plane.port
        self.connection = None

    def open(self, method, path, body=None, content_type="application/json", timeout=15):
        """Sends a request and returns the response, whose body is not read yet."""
        if self.connection is None:
            self.connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=timeout, context=self.context)
        text = None if body is None else json.dumps(body)
        self.connection.request(method, path, text, {"Content-Type": content_type} if body else {})
        return self.connection.getresponse()

    def call(self, method, path, body=None, content_type="application/json"):
        """(status, answer); (0, the reason) if there was no answer: then the request may have been carried out or not."""
        try:
            response = self.open(method, path, body, content_type)
            text = response.read()
        except (OSError, http.client.HTTPException) as error:
            self.close()
            return 0, repr(error)
        is_json = response.headers.get("Content-Type", "").startswith("application/json")
        return response.status, json.loads(text) if is_json else text.decode()

    def get(self, path):
        status, answer = self.call("GET", path)
        if status == 0:  # the API server closes connections that were idle for 90 s
            status, answer = self.call("GET", path)
        assert status == 200, f"GET {path}: {status} {answer}"
        return answer

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection = None


class ControlPlane:
    """API server and controller manager, set up by kubeadm. Use as a context manager.

    The controller manager ends when it cannot renew its lease for 10 s. Then it is started again, as the kubelet does it.
    """

    def __init__(self, directory, programs, kubeadm):
        self.directory = directory
        self.programs = programs
        self.kubeadm = kubeadm
        self.port = kubeadm.port
        self.processes = {}
        self.manager_restarts = 0
        self.ending = threading.Event()
        self.keeper = threading.Thread(target=self.keep_manager, daemon=True)
        self.tls_context = ssl.create_default_context(cafile=kubeadm.certificates / "ca.crt")
        self.tls_context.load_cert_chain(kubeadm.administrator())

    def __enter__(self):
        try:
            self.run("kube-apiserver")
            api = Api(self)
            wait_for(lambda: self.check() and api.call("GET", "/readyz")[0] == 200, READY_SECONDS, "the API server is ready")
            api.close()
            self.run(MANAGER)
            self.keeper.start()
            self.kubeadm.finish()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.ending.set()
        if self.keeper.is_alive():
            self.keeper.join()
        for process in self.processes.values():
            process.kill()
            process.wait()

    def run(self, name):
        command = [str(self.programs / name), *self.kubeadm.flags(name)]
        with open(self.directory / f"{name}.log", "a") as log:
            self.processes[name] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def keep_manager(self):
        while not self.ending.wait(0.5):
            if self.processes[MANAGER].poll() is not None:
                self.manager_restarts += 1
                self.run(MANAGER)

    def check(self):
        """Fails if the API server has ended."""
        code = self.processes["kube-apiserver"].poll()
        assert code is None, f"kube-apiserver ended with {code}; see {self.directory}/kube-apiserver.log"
        return True

    def kubectl(self, *words, stdin="", check=True):
        """Returns the output of kubectl. With `check`, it must succeed."""
        command = [str(self.programs / "kubectl"), f"--kubeconfig={self.kubeadm.folder}/super-admin.conf",
                   f"--cache-dir={self.directory / 'kubectl'}", *words]
        try:
            done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=KUBECTL_SECONDS)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"kubectl {' '.join(words)}: no end after {KUBECTL_SECONDS} s") from None
        assert done.returncode == 0 or not check, f"kubectl {' '.join(words)}: {done.stderr}"
        return done.stdout
