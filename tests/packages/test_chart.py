"""The Helm chart: what it renders, and its pods and Jobs as processes on the image that ./dev package made (helm_release.py).

tests/applications/kubernetes installs it with a real API server.
"""

import base64
import contextlib
import json
import os
import pathlib
import re
import ssl
import sys
import types
import urllib.error
import urllib.request

import kazoo.client
import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "harness"))

from certificates import Authority  # noqa: E402
from containers import Image  # noqa: E402
from helm_release import CHART, SECONDS, JobFailed, Release, helm, host_of, render  # noqa: E402
from processes import wait_for  # noqa: E402
from raw_client import RawClient, TxnClient  # noqa: E402
from test_packages import the_package  # noqa: E402

ALL_APIS = {"zookeeper": {"enabled": True}, "tikv": {"raw": True, "txn": True}}
USERS = {"etcd": {"passwordsSecret": "passwords", "users": [{"name": "app", "permissions": [{"type": kind, "prefix": "/app/"} for kind in ("read", "write")]}]}}
PASSWORDS = {"root": "root's password", "app": "app's password"}
BACKUPS = {"backup": {"schedule": "0 * * * *", "claim": "backups", "keep": 1}}
TLS = {"tls": {"certManager": {"issuerRef": {"name": "ca"}}, "requireClientCertificates": True}}
RESTORE = {"restore": {"claim": "backups", "folder": "monday"}}

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="namespaces and chroot need root")


@pytest.fixture
def release(tmp_path):
    (tmp_path / "image").mkdir()
    with Release(tmp_path, Image.unpack(the_package("*-amd64-oci.tar"), tmp_path / "image")) as made:
        made.write("passwords", PASSWORDS)
        yield made
        for log in sorted(tmp_path.glob("*.log")):  # pytest shows them after a failure
            print(f"--- {log.name}\n{log.read_text()[-3000:]}")


class Clients:
    """Writes a key after each step, and checks that all earlier ones are there. With TLS it uses only etcd and ZooKeeper."""

    def __init__(self, release, authority=None):
        self.release, self.authority, self.keys = release, authority, set()

    def etcd(self, call, user="app", ordinal=0, **request):
        """The response, or the status of an error."""
        context = None
        if self.authority:
            context = ssl.create_default_context(cafile=self.authority.path("ca"))
            context.load_cert_chain(self.authority.path("client"), self.authority.path("client-key"))
            context.check_hostname = False  # the address is a relay's

        def post(path, body, headers):
            url = f"http{'s' if context else ''}://{self.release.address(host_of(ordinal), 2379)}/v3/{path}"
            with urllib.request.urlopen(urllib.request.Request(url, json.dumps(body).encode(), headers), timeout=60, context=context) as response:
                return json.load(response)

        def attempt():
            try:
                login = {"Authorization": post("auth/authenticate", {"name": user, "password": PASSWORDS[user]}, {})["token"]} if user else {}
                return post(call, {name: base64.b64encode(value.encode()).decode() for name, value in request.items()}, login)
            except urllib.error.HTTPError as error:
                return error.code < 500 and error.code

        return wait_for(attempt, SECONDS, call)

    def zookeeper(self, call, *arguments, ordinal=0):
        tls = {"use_ssl": True, "ca": str(self.authority.path("ca")), "certfile": str(self.authority.path("client")),
               "keyfile": str(self.authority.path("client-key"))} if self.authority else {}

        def attempt():
            client = kazoo.client.KazooClient(self.release.address(host_of(ordinal), 2281 if tls else 2181), timeout=40, **tls)
            try:
                with contextlib.suppress(kazoo.exceptions.KazooException, client.handler.timeout_exception):
                    client.start()
                    client.sync("/")
                    return [getattr(client, call)(*arguments)]
            finally:
                client.stop()
                client.close()

        return wait_for(attempt, SECONDS, call)[0]

    def tikv(self):
        def connect(kind, port):
            class ThroughRelays(kind):
                def _call(client, address, path, fields):  # noqa: N805
                    host = address.partition(":")[0]
                    return super()._call(address if host == "127.0.0.1" else self.release.address(host, port), path, fields)

            return ThroughRelays(types.SimpleNamespace(addresses_of=lambda _: [self.release.address(host_of(0), port)]))

        return [] if self.authority else [connect(RawClient, 20160), connect(TxnClient, 21160)]

    def etcd_keys(self, ordinal=0):
        response = self.etcd("kv/range", ordinal=ordinal, key="/app/", range_end="/app0")
        return {base64.b64decode(one["key"]).decode().removeprefix("/app/") for one in response.get("kvs", [])}

    def tikv_keys(self):
        return [{key.decode() for key in client.everything()} for client in self.tikv()]

    def member_ids(self):
        members = self.etcd("cluster/member/list", "root")["members"]
        assert not any(member.get("isLearner") for member in members)
        return [member["ID"] for member in sorted(members, key=lambda member: member["name"])]

    def check_after(self, step):
        self.keys.add(step)
        assert "header" in self.etcd("kv/put", key=f"/app/{step}")
        self.zookeeper("ensure_path", f"/app/{step}")
        for client in self.tikv():
            client.put(step.encode(), b"value")
        last = max(self.release.pods)
        assert self.etcd_keys(last) == set(self.zookeeper("get_children", "/app", ordinal=last)) == self.keys
        assert all(keys == self.keys for keys in self.tikv_keys())
        assert len(self.member_ids()) == len(self.release.pods)


def back_up(release):
    """Returns the id of the new backup."""
    before = set(release.directory.glob("backups/manifests/*"))
    release.run_job("backup", release.resource("CronJob")["spec"]["jobTemplate"]["spec"]["template"]["spec"])
    (manifest,) = set(release.directory.glob("backups/manifests/*")) - before
    return manifest.name


def wait_for_log(release, ordinal, pattern):
    """Searches all that the pod has logged since it last stopped, because a warning may come before this call."""
    before = max(release.log(host_of(ordinal)).rfind('"msg":"stopped"'), 0)
    return wait_for(lambda: re.search(pattern, release.log(host_of(ordinal))[before:]), SECONDS, f"pod {ordinal} logs {pattern}")


def test_values_are_checked():
    for values in ({}, ALL_APIS | USERS | BACKUPS | TLS):
        assert (done := helm("lint", "--strict", CHART, values=values)).returncode == 0, done.stdout
    for values, error in (({"replicas": 0}, "replicas"), ({"replica": 3}, "replica"), ({"backup": {"schedule": "@daily"}}, "backup.claim"),
                          ({"etcd": {"users": USERS["etcd"]["users"]}}, "passwordsSecret"), ({"extraArgs": ["--data-dir=/x"]}, "--data-dir"),
                          ({"extraVolumeMounts": [{"name": "x", "mountPath": "/var/lib/quorate/member/"}]}, "must not hide"),
                          ({"jobs": {"podLabels": {"app.kubernetes.io/component": "member"}}}, "podLabels"),
                          (RESTORE | {"bootstrap": True}, "empty cluster"), ({"standby": True, "bootstrap": True}, "empty cluster")):
        assert error in helm("template", CHART, values=values).stderr


def test_several_pods_on_a_node_can_be_required_to_spread():
    def rules(values):
        members = next(one for one in render(values) if one["kind"] == "StatefulSet")
        return [(one["whenUnsatisfiable"], one.get("minDomains")) for one in members["spec"]["template"]["spec"]["topologySpreadConstraints"]]

    assert rules({}) == [("ScheduleAnyway", None)] * 2
    assert rules({"replicas": 9, "minNodes": 3}) == [("ScheduleAnyway", None), ("DoNotSchedule", 3)]


def test_only_an_installation_may_create_a_cluster():
    def bootstraps(*arguments):
        return any("-bootstrap-" in one["metadata"]["name"] for one in render(*arguments))

    assert bootstraps({}) and bootstraps({"bootstrap": True}, "--is-upgrade")
    assert not bootstraps({}, "--is-upgrade") and not bootstraps({"bootstrap": False})
    assert not bootstraps(RESTORE) and not bootstraps({"standby": True})


def test_the_packaged_chart_has_the_version_of_the_image():
    version = the_package("quorate-*.tgz").stem.removeprefix("quorate-")
    assert f'image: "quorate:{version}"' in helm("template", the_package("quorate-*.tgz")).stdout
    assert f"version: {version}\n" in (CHART / "Chart.yaml").read_text()


@needs_root
def test_scaling_with_all_apis_and_users(release):
    clients = Clients(release)
    release.install(ALL_APIS | USERS | {"replicas": 1})
    clients.check_after("install")
    assert clients.etcd("kv/put", key="/other") == 403 and clients.etcd("kv/put", user=None, key="/app/x") == 400
    for key_space in ("raw", "txn"):
        split = release.execute(host_of(0), "quorate", "range", "split", "--count=8", f"--key-space={key_space}", f"--user=root:{PASSWORDS['root']}")
        assert split.returncode == 0, split.stderr
    for replicas in (3, 5):
        release.upgrade(replicas=replicas)
        clients.check_after(f"{replicas} replicas")

    before = clients.member_ids()
    release.scale(2)  # as `kubectl scale`: the members stay, although the quorum is lost
    release.scale(5)
    release.wait_ready()
    assert clients.member_ids() == before

    release.upgrade(replicas=3)
    clients.check_after("3 again")
    release.delete_pods(0, with_volumes=True)
    release.wait_ready()
    clients.check_after("a lost volume")
    release.roll_back_to_install()
    clients.check_after("1 again")
    release.upgrade(replicas=3)
    clients.check_after("retained volumes")


@needs_root
def test_backup_and_restore_of_all_apis(release):
    clients = Clients(release)
    release.install(ALL_APIS | USERS | BACKUPS)
    clients.check_after("install")
    first = back_up(release)
    release.upgrade(extraArgs=["--max-txn-ops=256"])
    clients.check_after("a rolling upgrade")
    assert back_up(release) > first
    release.uninstall_and_delete_volumes()
    release.install(ALL_APIS | USERS | BACKUPS | {"restore": {"claim": "backups", "folder": "latest"}})
    release.upgrade(restore={})
    with pytest.raises(JobFailed, match="no-rollback-to-restore"):
        release.roll_back_to_install()
    assert [clients.etcd_keys(2), *clients.tikv_keys()] == [clients.keys] * 3
    assert set(clients.zookeeper("get_children", "/app", ordinal=2)) == clients.keys


@needs_root
def test_a_tool_that_prunes_keeps_the_data(release):
    clients = Clients(release)

    def sync(step, has_waves=True, **values):
        release.sync(USERS | BACKUPS | values, has_waves)
        clients.keys.add(step)
        assert "header" in clients.etcd("kv/put", key=f"/app/{step}")
        assert clients.etcd_keys() == clients.keys and len(clients.member_ids()) == values["replicas"]

    sync("install", replicas=1, bootstrap=True, has_waves=False)
    restore = {"restore": {"claim": "backups", "folder": back_up(release)}}
    release.uninstall_and_delete_volumes()
    release.sync(USERS | BACKUPS | restore)
    sync("restore", replicas=3)
    sync("scale down in waves", replicas=2)
    sync("remove a member", replicas=1, surplusReplicas=1, has_waves=False)
    sync("stop its pod, and upgrade", replicas=1, extraArgs=["--max-txn-ops=256"], has_waves=False)


@needs_root
def test_tls_and_a_lost_majority(release):
    values = ALL_APIS | USERS | BACKUPS | TLS | {"tikv": {"raw": True}}
    (certificate,) = (one["spec"] for one in render(values) if one["kind"] == "Certificate")
    authority = Authority(release.directory / "authority")
    authority.issue("member", "member", ",".join(f"DNS:{name}" for name in certificate["dnsNames"]))
    authority.issue("client", "client", "")
    release.write(certificate["secretName"], {"tls.crt": authority.path("member").read_text(), "ca.crt": authority.text,
                                              "tls.key": authority.path("member-key").read_text()})
    clients = Clients(release, authority)
    release.install(values)
    clients.check_after("install")
    back_up(release)
    release.upgrade(replicas=4)
    release.upgrade(replicas=3)
    clients.check_after("scaling")

    release.delete_pods(0, 1, with_volumes=True)
    value, pod = wait_for_log(release, 0, r"--set forceNewCluster=(\S+) (?:&&|\\u0026\\u0026) kubectl delete pod (\S+)").groups()
    assert pod == "quorate-2" and not any(release.passes(ordinal, "startupProbe") for ordinal in (0, 1))
    (job,) = (one["spec"]["template"]["spec"] for one in render(values | {"replicas": 1}) if one["metadata"]["name"] == "quorate-wait-removed")
    job["containers"][0]["command"] = [word.replace("--wait=86400", "--wait=5") for word in job["containers"][0]["command"]]
    release.write("quorate-members", {"members": f"quorate-0=https://{host_of(0)}:2380\n"})
    with pytest.raises(JobFailed):  # a scale-down must not stop the only pod with data
        release.run_job("wait-removed", job)
    release.upgrade(waits=False, forceNewCluster=value)
    release.delete_pods(2)
    wait_for(lambda: all(release.passes(ordinal, "startupProbe") for ordinal in (0, 1)), SECONDS, "the empty pods join")
    release.delete_pods(2)  # the value is still set, and must have no effect
    clients.check_after("a forced cluster")

    release.delete_pods(0, 1, 2, with_volumes=True)
    release.roll_back_to_install(waits=False)
    wait_for_log(release, 0, "--set bootstrap=true")
    assert not any(release.passes(ordinal, "startupProbe") for ordinal in release.pods)
