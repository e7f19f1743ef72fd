"""The chart on three nodes: where its pods run, and what clients notice of routine operations."""

import collections
import json
import re

from fixtures import cluster, release  # noqa: F401

from clients import Clients
from kube import images
from kube.commands import poll
from release import BASE_VALUES, REGISTRY, VERSION, restricted_pod
from writers import FOLDER, Writers

NODES = 3


def members_per_node(release):
    return collections.Counter(pod["spec"]["nodeName"] for pod in release.pods().values())


def pod_ids(release):
    return {pod["metadata"]["uid"] for pod in release.pods().values()}


def backup(release, verb, *flags, **options):
    return release.quorate("backup", verb, "/backups", *flags, at="deployment/quorate-backup", **options)


def backup_windows(release):
    listed = json.loads(backup(release, "list", "--write-out=json", check=False) or "{}")
    assert not listed.get("gaps")
    return {(window["service"], window["backup"]) for window in listed.get("windows", [])}


def test_routine_operations_lose_no_write_no_lease_and_nothing_of_the_backup(cluster, release):
    def check_after(step, replicas=3):
        clients.check_after(step, replicas)
        writers.check_after(step)

    values = BASE_VALUES | {"zookeeper": {"enabled": True}}
    clients = Clients(release, values)
    release.follow("quorate status", values)
    release.create_claim("backups")
    release.follow("backup.continuous=true", my_claim="backups")
    login = release.get("secret/quorate-backup-login")["data"]
    windows = poll(lambda: backup_windows(release), "the first backup")
    assert {service for service, _ in windows} == {"etcd", "zookeeper"}
    writers = Writers(cluster, release, clients)

    for number, tag in enumerate(("next", VERSION, "next", VERSION, "next"), 1):
        before = pod_ids(release)
        release.follow("--reset-then-reuse-values --wait", {"image": {"tag": tag}})
        assert before.isdisjoint(pod_ids(release))
        check_after(f"rolling upgrade {number}")

    leader = release.pods()[release.status()["services"][0]["leader"]]
    node = leader["spec"]["nodeName"]
    try:
        release.follow("kubectl drain", node=node)
    except BaseException:
        release.kubectl("uncordon", node)  # the cluster may outlive the test
        raise
    assert leader["metadata"]["uid"] not in pod_ids(release)
    check_after("a drain of the leader's node")

    before = clients.member_ids()
    release.follow("pvc data-quorate-1")
    check_after("a lost volume")
    assert clients.member_ids()["quorate-1"] != before["quorate-1"]

    release.follow("replicas=5")
    check_after("scaling to 5", 5)
    for replicas in (3, 1):
        release.upgrade(replicas=replicas)
        check_after(f"scaling to {replicas}", replicas)

    def archived_keys():
        changes = backup(release, "diff", f"--since={dict(windows)['etcd']}", f"--prefix={FOLDER}")
        return set(re.findall(rf"{FOLDER}[\w/-]+", changes))

    poll(lambda: writers.acknowledged <= archived_keys(), "the backup has each acknowledged write")
    assert backup_windows(release) == windows, "the log of the first backup was interrupted"
    assert "gap" not in release.follow("backup list")
    assert release.get("secret/quorate-backup-login")["data"] == login
    print("", *writers.report, f"{len(writers.acknowledged)} acknowledged writes; the goal is no pause above 1 s", sep="\n")


def test_members_spread_although_one_node_is_much_emptier(cluster, release, tmp_path):
    """The scheduler prefers that node, and ignores rules for spreading that name a label which the nodes lack."""
    image = f"{REGISTRY}/sleep:1"
    cluster.load_image(images.of_programs(tmp_path / "sleep.tar", {}), image)
    for node in release.usable_nodes()[:-1]:
        name, a_third = node["metadata"]["name"], f"{int(node['status']['capacity']['cpu']) * 333}m"
        release.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"load-on-{name}"},
                       "spec": restricted_pod({"image": image, "resources": {"requests": {"cpu": a_third}}}, nodeName=name)})
    release.install({})
    assert len(members_per_node(release)) == 3
    assert "quorum_on_one_host" not in release.findings()


def test_several_pods_on_a_node_spread_evenly(release):
    release.follow("minNodes=3", BASE_VALUES)
    counts = members_per_node(release)
    assert counts.total() == 9 and max(counts.values()) <= 3
