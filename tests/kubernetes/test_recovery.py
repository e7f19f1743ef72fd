"""The chart on one node: backups, restores, and the loss of a majority."""

import re

import pytest
from fixtures import cluster, release  # noqa: F401

from certificates import Authority
from clients import Clients
from helm_chart import ALL_APIS, BACKUPS, TLS, USERS, render
from kube.commands import CommandFailed, poll
from release import BASE_VALUES, PASSWORDS

NODES = 1


def wait_for_log(release, pattern, *source):
    return poll(lambda: re.search(pattern, release.kubectl("logs", *source, check=False)), f"{source[0]} logs {pattern}")


def started_pods(release):
    """An empty pod passes its startup probe only when it is a member."""
    return {name for name, pod in release.pods().items() if any(one["started"] for one in pod["status"].get("containerStatuses", []))}


def test_backup_and_restore_of_all_apis(release):
    values = ALL_APIS | USERS | BACKUPS
    clients = Clients(release, values)
    release.create_passwords()
    release.create_claim("backups")
    release.install(values)
    clients.check_after("install", 3)
    first = release.back_up()
    release.upgrade(extraArgs=["--max-txn-ops=256"])
    clients.check_after("a rolling upgrade", 3)
    assert release.back_up() > first

    release.helm("uninstall")
    release.follow("delete pvc,configmap")
    release.follow("restore.folder=latest", my_values=release.values_file(BASE_VALUES | values), my_claim="backups")
    with pytest.raises(CommandFailed, match="no-rollback-to-restore"):
        release.helm("rollback", 1)
    clients.check_after("the restore", 3)


@pytest.fixture
def unwritable_claim(release):
    """Its folder belongs to root, and fsGroup does not apply to a hostPath."""
    release.apply({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": release.namespace},
                   "spec": {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/var/log"},
                            "claimRef": {"namespace": release.namespace, "name": "unwritable"}}})  # no other claim may get the node's logs
    release.create_claim("unwritable", storageClassName="", volumeName=release.namespace)
    yield "unwritable"
    release.kubectl("delete", "pv", release.namespace, "--wait=false")


def test_helm_fails_if_the_backups_cannot_be_written(release, unwritable_claim):
    with pytest.raises(CommandFailed, match="quorate-backup-check"):
        release.install({"replicas": 1, "backup": {"schedule": "@daily", "claim": unwritable_claim}})
    wait_for_log(release, "Permission denied", "job/quorate-backup-check")

    with pytest.raises(CommandFailed, match="quorate-backup"):
        release.upgrade("--timeout=15s", waitForRemoval=False, backup={"schedule": "", "continuous": True})
    wait_for_log(release, "Permission denied", "deployment/quorate-backup", "--container=check")


def create_tls_secret(release, name):
    """Issues the certificate that the chart would request from cert-manager. Returns the authority."""
    (request,) = (one["spec"] for one in render(TLS, f"--namespace={release.namespace}") if one["kind"] == "Certificate")
    authority = Authority(release.directory / "authority")
    authority.issue("member", "member", ",".join(f"DNS:{host}" for host in request["dnsNames"]))
    authority.issue("client", "client", "")
    files = {"tls.crt": "member", "tls.key": "member-key", "ca.crt": "ca"}
    release.kubectl("create", "secret", "generic", name, *(f"--from-file={key}={authority.path(file)}" for key, file in files.items()))
    return authority


def test_tls_and_a_lost_majority(release):
    values = ALL_APIS | USERS | BACKUPS | {"tikv": {"raw": True}, "tls": {"secret": "tls", "requireClientCertificates": True}}
    authority = create_tls_secret(release, "tls")
    clients = Clients(release, values, authority)
    release.create_passwords()
    release.create_claim("backups")
    release.install(values)
    clients.check_after("install", 3)
    release.back_up()
    release.upgrade(replicas=4)
    release.upgrade(replicas=3)
    clients.check_after("scaling", 3)

    release.lose_volumes(0, 1)
    survivor = wait_for_log(release, r"--set forceNewCluster=quorate-2/(\S+) \S+ kubectl delete pod quorate-2", "quorate-0")[1]
    with pytest.raises(CommandFailed, match="pre-upgrade"):  # a scale-down must not stop the only pod with data
        release.upgrade("--timeout=15s", replicas=1)
    assert started_pods(release) == {"quorate-2"}
    release.follow("forceNewCluster=quorate-2", id=survivor)
    poll(lambda: len(started_pods(release)) == 3, "the empty pods join")
    release.delete_managed("pod", "quorate-2")  # the value is still set, and must have no effect
    poll(lambda: len(started_pods(release)) == 3, "the pod starts again")
    release.quorate("range", "recover", "--accept-data-loss", f"--user=root:{PASSWORDS['root']}")
    release.follow("forceNewCluster= ")
    clients.check_after("a forced cluster", 3)

    release.lose_volumes(0, 1, 2)
    release.helm("rollback", 1)
    wait_for_log(release, "--set bootstrap=true", "quorate-0")
    assert not started_pods(release)
    release.kubectl("delete", "pvc", "data-quorate-3")
    release.follow("bootstrap=true")
    release.wait_for_jobs(*re.findall(r"quorate-users-\w+", release.kubectl("get", "jobs")))
    Clients(release, values, authority).check_after("an empty cluster", 3)
