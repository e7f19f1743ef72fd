"""Somebody deletes a namespace. Its objects come back by an undo, and after a second deletion by a restore of the whole store."""

import shutil

from processes import wait_for
from repository import Repository, now_ms, utc

SECONDS = 180
PREFIXES = ["namespaces/shop", *(f"{kind}/shop/" for kind in ("configmaps", "secrets", "deployments"))]


def check_recovery(control_plane, store):
    """The API server keeps running throughout."""
    kubectl, files = control_plane.kubectl, store.certificates

    def objects():
        return kubectl("get", "-n", "shop", "configmap/prices", "secret/token", "deployment/web", "-o",
                       "jsonpath={range .items[*]}{.metadata.uid} {.data}{end}", check=False)

    def delete():
        moment = utc(now_ms())
        kubectl("delete", "namespace", "shop")
        assert not objects()
        repository.wait_until_archived()
        return moment

    repository = Repository(control_plane.directory / "backups", {
        "ETCDCTL_CACERT": f"{files}/etcd/ca.crt", "ETCDCTL_CERT": f"{files}/apiserver-etcd-client.crt", "ETCDCTL_KEY": f"{files}/apiserver-etcd-client.key"})
    with repository.archiver(store):
        repository.wait_until_archived()
        kubectl("create", "namespace", "shop")
        kubectl("create", "-n", "shop", "configmap", "prices", "--from-literal=tea=3")
        kubectl("create", "-n", "shop", "secret", "generic", "token", "--from-literal=token=x")
        kubectl("create", "-n", "shop", "deployment", "web", "--image=none")
        assert (before := objects())
        moment = delete()
        for prefix in PREFIXES:
            repository.run("undo", f"--prefix=/registry/{prefix}", f"--since={moment}", "--apply", at=store)
        assert objects() == before, "the undo has not brought the objects back"
        wait_for(lambda: kubectl("get", "pods", "-n", "shop"), SECONDS, "the controllers see the Deployment again")
        moment = delete()
    store.kill_all()
    for node in store.nodes:
        shutil.rmtree(node.data_dir)
    repository.restore(store, f"--to-time={moment}")
    store.start()
    wait_for(lambda: objects() == before, SECONDS, "the restore brings the objects back")
    cached = "/api/v1/namespaces/shop/configmaps?resourceVersion=0"
    wait_for(lambda: "prices" in kubectl("get", "--raw", cached, check=False), SECONDS, "the API server's cache notices the restore")
