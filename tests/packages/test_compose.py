"""Runs what `docker-compose config` renders from packaging/compose, on the image that ./dev package made. There is no container engine.

Debian's Prometheus stands in for its image. Grafana does not run: Prometheus evaluates the queries of the dashboard.
"""

import contextlib
import dataclasses
import functools
import json
import os
import pathlib
import re
import shutil
import sys
import types
import urllib.parse
import urllib.request

import grpc
import kazoo.client
import pytest
import yaml

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "harness"))

from containers import Container, Containers, Image  # noqa: E402
from processes import wait_for  # noqa: E402
from raw_client import RawClient, TxnClient  # noqa: E402
from test_alert_rules import ALERTS, PROMTOOL  # noqa: E402
from test_packages import run, the_package  # noqa: E402

MEMBERS = ["n1", "n2", "n3"]
DASHBOARD = json.loads((ROOT / "packaging/monitoring/dashboard.json").read_text())
SECONDS = 180  # the limit of each wait

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="namespaces and chroot need root")


@functools.cache
def services(**variables):
    return yaml.safe_load(run("docker-compose", "-f", ROOT / "packaging/compose/compose.yaml", "--profile=monitoring", "config",
                              env={"PATH": os.environ["PATH"], **variables}))["services"]


@pytest.fixture(scope="module")
def images(tmp_path_factory):
    quorate = Image.unpack(the_package("*-amd64-oci.tar"), tmp_path_factory.mktemp("quorate"))
    root, binary = tmp_path_factory.mktemp("prometheus"), PROMTOOL.with_name("prometheus")
    run("cp", "--parents", "-L", *re.findall(r"/\S+", run("ldd", binary)), root)
    shutil.copy(binary, root / "server")
    for folder in ("etc", "prometheus"):
        (root / folder).mkdir()
    command = ["/server", "--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus",  # as in the official image
               "--scrape.discovery-reload-interval=100ms"]
    return {f"quorate:{quorate.tag}": quorate, services()["prometheus"]["image"]: Image(root, "", "0:0", command, {})}


def http(address, path, body=None, parse=json.load):
    """The parsed response, or None after an error."""
    try:
        with urllib.request.urlopen(f"http://{address}{path}", body and json.dumps(body).encode(), timeout=60) as response:
            return parse(response)
    except OSError:
        return None


class Project(Containers):
    """The services of the Compose file. Their volumes are folders of `directory`."""

    def __init__(self, directory, images, names):
        super().__init__(directory, names)
        self.directory, self.images = directory, images

    def up(self, *names, **variables):
        for name in names:
            service = services(**variables)[name]
            mounts = {target: self.directory / source for source, target, _ in (volume.split(":") for volume in service["volumes"])}
            image = self.images[service["image"]]
            if "user" in service:
                image = dataclasses.replace(image, user=service["user"])
            self.start(name, Container(image, service.get("command", []), service.get("environment", {}), mounts))

    @functools.cache
    def published(self, name, port):
        assert any(mapping.endswith(f":{port}/tcp") for mapping in services()[name]["ports"])
        return self.forward(name, port)

    def is_healthy(self, name):
        kind, *command = services()[name]["healthcheck"]["test"]
        assert kind == "CMD", "the image has no shell"
        return self.execute(name, *command).returncode == 0

    def wait_healthy(self, *names):
        for name in names:
            wait_for(lambda: self.is_healthy(name), SECONDS, f"{name} is healthy")

    def quorate(self, words):
        return self.execute("n1", "quorate", *words.split())

    def etcd(self, name, call, **request):
        return wait_for(lambda: http(self.published(name, 2379), f"/v3/{call}", request), SECONDS, f"{call} on {name}")

    def zookeeper(self, name, call, *arguments):
        def attempt():
            client = kazoo.client.KazooClient(self.published(name, 2181), timeout=40)
            try:
                with contextlib.suppress(kazoo.exceptions.KazooException, client.handler.timeout_exception):
                    client.start()
                    client.sync("/")
                    return getattr(client, call)(*arguments)
            finally:
                client.stop()
                client.close()

        return wait_for(attempt, SECONDS, f"{call} on {name}")

    def check_data(self, name):
        assert self.etcd(name, "kv/range", key="a2V5")["kvs"][0]["value"] == "dmFsdWU="
        assert "znode" in self.zookeeper(name, "get_children", "/")


def test_the_members_run_without_root():
    assert {services()[name]["user"] for name in MEMBERS} == {"65532:65532"}


@needs_root
def test_data_survives_a_restart_a_lost_volume_and_down_and_up(images, tmp_path):
    with Project(tmp_path, images, MEMBERS) as project:
        project.up(*MEMBERS)
        project.wait_healthy(*MEMBERS)
        project.etcd("n1", "kv/put", key="a2V5", value="dmFsdWU=")
        project.zookeeper("n1", "ensure_path", "/znode")
        for client, port in ((RawClient, 20160), (TxnClient, 21160)):
            cluster = types.SimpleNamespace(addresses_of=lambda _, address=project.forward("n1", port): [address])
            wait_for(lambda: known_addresses(client(cluster)) == {f"{name}:{port}" for name in MEMBERS}, SECONDS, "TiKV's clients get the names")

        assert project.stop("n2") == 0
        project.wait_healthy("n1", "n3")
        project.up("n2")
        project.wait_healthy("n2")
        project.check_data("n2")

        wait_for(lambda: http(project.published("n3", 2379), "/metrics", parse=connected_peers) == 2, SECONDS, "both peers know n3's disk")
        project.stop("n3")
        shutil.rmtree(tmp_path / "n3")
        project.up("n3")
        wait_for(lambda: "lost data" in project.log("n3"), SECONDS, "n3 is rejected")
        assert not project.is_healthy("n3")

        # The steps of docs/operating/packages.md#replacing-a-lost-volume
        project.stop("n3")
        shutil.rmtree(tmp_path / "n3")
        for change, is_member in (("member remove n3", False), ("member add n3 http://n3:2380", True)):
            wait_for(lambda: project.quorate(change).returncode == 0 or has_n3(project) == is_member, SECONDS, change)
        project.up("n3", QUORATE_CLUSTER_STATE="existing")
        project.wait_healthy("n3")
        wait_for(lambda: project.quorate("member can-stop n2").returncode == 0, SECONDS, "n3 votes in every group")
        assert [project.stop(name) for name in MEMBERS] == [0, 0, 0]

    with Project(tmp_path, images, reversed(MEMBERS)) as project:  # new containers may get other addresses
        project.up(*MEMBERS)
        project.wait_healthy(*MEMBERS)
        project.check_data("n3")


def connected_peers(metrics):
    return len(re.findall(rb"^etcd_network_active_peers\S+ 1$", metrics.read(), re.M))


def known_addresses(client):
    with contextlib.suppress(grpc.RpcError, IndexError):
        return client.known_addresses()


def has_n3(project):
    return "http://n3:2380" in str(project.etcd("n1", "cluster/member/list", linearizable=True))


def selectors_of(expression):
    """The series selectors of a PromQL expression, one for each alternative of a regular expression."""
    bare = re.sub(r"\b(by|on) \(.*?\)|\[\w+\]|\b(and|or|unless)\b", " ", expression)
    for selector in re.findall(r"\b[a-z_]\w*\b(?!\()(?! +\()(?:{.*?})?", bare):
        choice = re.search(r'=~"(\w+(\|\w+)+)"', selector)
        yield from [selector.replace(choice[1], value) for value in choice[1].split("|")] if choice else [selector]


@needs_root
def test_real_nodes_have_every_metric_and_label_of_the_rules_and_the_dashboard(images, tmp_path):
    with Project(tmp_path, images, [*MEMBERS, "prometheus"]) as project:
        def series(expression):
            def attempt():
                response = http(project.published("prometheus", 9090), "/api/v1/query?" + urllib.parse.urlencode({"query": expression}))
                return response and [one["metric"] for one in response["data"]["result"]]

            return wait_for(attempt, SECONDS, f"data for {expression}")

        def check_names(expression):
            grouping = set(re.findall(r"\w+", " ".join(re.findall(r"\b(?:by|on) \((.*?)\)", expression))))
            for selector in selectors_of(expression):
                assert grouping <= series(selector)[0].keys(), expression

        project.up(*MEMBERS, "prometheus")
        project.wait_healthy(*MEMBERS)
        member = project.etcd("n1", "kv/put", key="a2V5")["header"]["member_id"]
        for alarm in ("NOSPACE", "CORRUPT"):  # their metric exists only while they are active
            project.etcd("n1", "maintenance/alarm", action="ACTIVATE", memberID=member, alarm=alarm)

        series("count(up == 1) == 3")
        for name, rule in ALERTS.items():
            if name != "QuorateCertificateExpiring":  # these nodes have no TLS; tests/system/test_file_checks.py checks its metric
                check_names(rule["expr"])
        for alert in ("QuorateEtcdNoSpace", "QuorateEtcdCorrupt"):
            series(f'ALERTS{{alertname="{alert}", alertstate="firing"}}')

        metric, label = re.fullmatch(r"label_values\((\w+), (\w+)\)", DASHBOARD["templating"]["list"][1]["query"]).groups()
        job = series(metric)[0][label]
        for target in (target for panel in DASHBOARD["panels"] for target in panel.get("targets", [])):
            expression = target["expr"].replace("$job", job).replace("$__rate_interval", "5m")
            check_names(expression)
            assert set(re.findall(r"{{(\w+)}}", target["legendFormat"])) <= series(expression)[0].keys(), target


def test_grafana_is_provisioned_with_prometheus_and_the_dashboard():
    grafana = services()["grafana"]
    files = {pathlib.Path(target): yaml.safe_load(pathlib.Path(source).read_text())
             for source, target, _ in (volume.split(":") for volume in grafana["volumes"])}
    provisioned = {path.parent.name: content for path, content in files.items() if path.is_relative_to("/etc/grafana/provisioning")}
    home = pathlib.Path(grafana["environment"]["GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH"])
    assert files[home] == DASHBOARD
    assert provisioned["dashboards"]["providers"][0]["options"]["path"] == str(home.parent)
    assert provisioned["datasources"]["datasources"][0]["url"] == "http://prometheus:9090"
    assert {name for name, service in services().items() if "profiles" not in service} == set(MEMBERS)
