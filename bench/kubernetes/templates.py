"""Sends the manifests through a real API server, and keeps the bytes that it stores as templates for the load."""

import base64
import contextlib
import hashlib
import json
import pathlib
import re
import ssl
import subprocess
import tempfile
import time
import types

import manifests
from beside_etcd import make_cluster, varint
from certificates import Authority
from control_plane import READY_SECONDS, Api
from etcd_client import Client
from kube import programs
from processes import free_ports, wait_for


@contextlib.contextmanager
def api_server(directory, store):
    """Yields a connection. No controller runs, so the objects stay as they are sent."""
    _, folder = programs.kubernetes(from_source=False)
    authority, (port,) = Authority(directory), free_ports(1)
    authority.issue("api", "api")
    certificate, key = authority.path("api"), authority.path("api-key")
    context = ssl.create_default_context(cafile=authority.path("ca"))
    context.load_cert_chain(certificate, key)
    api, log = Api(types.SimpleNamespace(tls_context=context, port=port)), directory / "kube-apiserver.log"
    command = [folder / "kube-apiserver", f"--etcd-servers=http://{store.endpoint}", f"--secure-port={port}", "--bind-address=127.0.0.1",
               "--advertise-address=192.0.2.1", f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}", "--watch-cache=false",
               f"--client-ca-file={authority.path('ca')}", f"--service-account-key-file={certificate}",
               f"--service-account-signing-key-file={key}", "--service-account-issuer=https://kubernetes.default.svc"]

    def is_ready():
        if server.poll() is not None:
            raise RuntimeError(f"kube-apiserver ended: {log.read_text()[-2000:]}")
        time.sleep(0.5)
        return api.call("GET", "/readyz")[0] == 200

    with log.open("w") as output, subprocess.Popen(command, stdout=output, stderr=output) as server:
        try:
            wait_for(is_ready, READY_SECONDS, "the API server is ready")
            yield api
        finally:
            server.kill()


class Recorder:
    """pod(), node(), lease() and event() each write one object. They return its key, and its stored value after each write."""

    def __init__(self, api, store):
        self.api = api
        self.store = store
        self.began = int(time.time())

    def send(self, method, path, body, manager="kubelet"):
        content_type = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        status, answer = self.api.call(method, f"{path}?fieldManager={manager}", body, content_type)
        if status not in (200, 201):
            raise RuntimeError(f"{method} {path}: {status} {answer}")
        return answer

    def create(self, draft, path, manifest, manager="kubelet"):
        created = self.send("POST", path, manifest, manager)
        draft.declare(created["metadata"]["uid"], manifests.UID)
        return created

    def create_namespace(self, manifest):
        name = manifest["metadata"]["namespace"]
        self.send("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
        return f"/api/v1/namespaces/{name}"

    def stored(self, key):
        """The value, and the offsets of its times. Seconds and nanoseconds are both varints of five bytes."""
        value = self.store.range(key.encode()).kvs[0].value
        recent = {varint(second) for second in range(self.began, int(time.time()) + 60)}
        return {"value": base64.b64encode(value).decode(),
                "seconds": [found.start(1) for found in re.finditer(rb"\x08([\x80-\xff]{4}.)\x10", value, re.S) if found[1] in recent],
                "nanoseconds": [found.start() for found in re.finditer(re.escape(varint(1000 * manifests.MICROSECONDS)), value)]}

    def pod(self, draft):
        manifest = manifests.pod(draft)
        namespace, name, key = self.create_namespace(manifest), manifest["metadata"]["name"], key_of("pods", manifest)
        self.send("POST", f"{namespace}/serviceaccounts", {"metadata": {"name": "default"}})
        spec = self.create(draft, f"{namespace}/pods", manifest, "kube-controller-manager")["spec"]
        draft.declare(spec["volumes"][-1]["name"], "kube-api-access-*****")
        writes = [("POST", "/binding", {"metadata": {"name": name}, "target": {"name": draft.own("worker-*****")}}),
                  *(("PATCH", "/status", {"status": status}) for status in manifests.pod_statuses(draft, spec["containers"])),
                  ("DELETE", "", None)]  # only marks it as terminating
        versions = [self.stored(key)]
        for method, subresource, body in writes:
            self.send(method, f"{namespace}/pods/{name}{subresource}", body)
            versions.append(self.stored(key))
        return key, versions

    def node(self, draft):
        key = key_of("minions", self.create(draft, "/api/v1/nodes", manifests.node(draft)))
        return key, [self.stored(key)]

    def lease(self, draft):
        key = key_of("leases", self.create(draft, "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases", manifests.lease(draft)))
        return key, [self.stored(key)]

    def event(self, draft):
        manifest = manifests.event(draft)
        key = key_of("events", self.create(draft, f"{self.create_namespace(manifest)}/events", manifest))
        return key, [self.stored(key)]


def key_of(resource, manifest):
    metadata = manifest["metadata"]
    return "/".join(filter(None, ["/registry", resource, metadata.get("namespace"), metadata["name"]]))


def record(write, count):
    templates = []
    for number in range(count):
        draft = manifests.Draft(f"{write.__name__} {number}")
        key, versions = write(draft)
        templates.append({"key": key, "versions": versions, "variables": draft.variables})
    return templates


def provide():
    """The file with the templates. It is made again when the manifests or the version of Kubernetes change."""
    checksum = hashlib.sha256(pathlib.Path(manifests.__file__).read_bytes()).hexdigest()[:12]
    path = programs.BUILD / f"templates-{programs.VERSION}-{checksum}.json"
    if path.exists():
        return path
    print("storing objects through kube-apiserver; this happens once", flush=True)
    with tempfile.TemporaryDirectory() as name, make_cluster("etcd", pathlib.Path(name, "store"), has_tls=False, size=1) as cluster:
        store = cluster.start().nodes[0]
        with api_server(pathlib.Path(name), store) as api, contextlib.closing(Client(store.endpoint)) as client:
            recorder = Recorder(api, client)
            templates = {"pods": record(recorder.pod, 200), "minions": record(recorder.node, 20),
                         "leases": record(recorder.lease, 1), "events": record(recorder.event, 100)}
    path.with_suffix(".partial").write_text(json.dumps(templates))
    return path.with_suffix(".partial").replace(path)
