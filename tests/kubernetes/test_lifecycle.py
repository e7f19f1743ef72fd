"""The chart on one node: scaling, reinstallation, and a rollback to the last release."""

import os
import shutil

from fixtures import cluster, release  # noqa: F401

from clients import Clients
from helm_chart import ALL_APIS, CHART, ROOT, USERS
from kube.commands import poll
from release import BASE_VALUES, PASSWORDS, REGISTRY, VERSION

NODES = 1


def test_scaling_with_all_apis_and_users(release):
    values = ALL_APIS | USERS
    clients = Clients(release, values)
    release.create_passwords()
    release.install(values | {"replicas": 1})
    clients.check_after("install", 1)
    assert clients.etcd("kv/put", key="/other") == 403 and clients.etcd("kv/put", user=None, key="/app/x") == 400
    for key_space in ("raw", "txn"):
        release.quorate("range", "split", "--count=8", f"--key-space={key_space}", f"--user=root:{PASSWORDS['root']}")
    for replicas in (3, 5):
        release.upgrade(replicas=replicas)
        clients.check_after(f"{replicas} replicas", replicas)

    before = clients.member_ids()
    release.kubectl("scale", "statefulset/quorate", "--replicas=2")  # the members stay, although the quorum is lost
    poll(lambda: len(release.pods()) == 2, "three pods stop")
    release.kubectl("scale", "statefulset/quorate", "--replicas=5")
    release.wait_until_ready(5)
    assert clients.member_ids() == before

    release.upgrade("--force-conflicts", replicas=3)  # kubectl now owns the field
    clients.check_after("3 again", 3)
    release.lose_volumes(0)
    clients.check_after("a lost volume", 3)
    release.helm("rollback", 1, "--wait")
    clients.check_after("1 again", 1)
    release.upgrade(replicas=3)
    clients.check_after("retained volumes", 3)

    # The --wait of Helm 4.2 skips the resources whose status it has not read yet, so it can give up at once.
    release.helm("uninstall", "--cascade=foreground")
    poll(lambda: not release.get("statefulsets,services,poddisruptionbudgets")["items"], "the release's resources are deleted")
    release.install(values)
    clients.check_after("a new installation beside the volumes of removed members", 3)


def test_a_single_node_works_and_doctor_reports_it(release):
    hostname = "kubernetes.io/hostname"
    release.install({"nodeSelector": {hostname: release.usable_nodes()[0]["metadata"]["labels"][hostname]}})
    Clients(release, {}).check_after("install", 3)
    assert "quorum_on_one_host" in release.findings()


def package_last_release(release, folder):
    """Returns its chart, and an image of it. The build has kept no simulator, and no pod needs one."""
    commit = os.environ["QUORATE_LAST_RELEASE"]  # from tests/verify/steps
    folder.mkdir()
    release.run("git", "-C", ROOT, "archive", f"--output={folder}/sources.tar", commit, "packaging", "LICENSE")
    release.run("tar", "-C", folder, "-xf", folder / "sources.tar")
    for script in ("package", "sbom.py"):  # its own do not know the runtime libraries of this compiler
        shutil.copy(ROOT / "packaging" / script, folder / "packaging")
    # The test has no network, so it takes the etcdctl whose modules today's image has fetched.
    shutil.copytree(ROOT / "packaging/etcd_tools", folder / "packaging/etcd_tools", dirs_exist_ok=True)
    shutil.copy(ROOT / "build/earlier" / commit / "quorate", folder)
    shutil.copy("/bin/false", folder / "quorate-sim")
    release.run(folder / "packaging/package", folder, "last", "image")
    return folder / CHART.relative_to(ROOT), next(folder.glob("build/package/*-oci.tar"))


def test_an_upgrade_with_a_held_version_can_be_rolled_back(cluster, release, tmp_path):
    def running_images():
        return {pod["spec"]["containers"][0]["image"] for pod in release.pods().values()}

    chart, image = package_last_release(release, tmp_path / "last")
    cluster.load_image(image, f"{REGISTRY}/quorate:last")
    clients = Clients(release, ALL_APIS)
    release.helm("install", chart, f"--values={release.values_file(BASE_VALUES | ALL_APIS)}", "--set=image.tag=last", "--wait")
    clients.check_after("the last release", 3)

    release.follow("maxClusterVersion=0.8", {"image": {"tag": VERSION}})
    assert running_images() == {f"{REGISTRY}/quorate:{VERSION}"}
    clients.check_after("the upgrade", 3)
    revision = int(clients.etcd("kv/put", key="/other")["header"]["revision"])
    assert "header" in clients.etcd("kv/compaction", revision=revision, physical=True)
    release.lose_volumes(2)  # so the new version writes all data of the pod that the clients read
    clients.check_after("a replaced member", 3)
    assert release.status()["max_cluster_version"] == "0.8"

    release.follow("helm rollback")
    assert running_images() == {f"{REGISTRY}/quorate:last"}
    clients.check_after("the rollback", 3)
