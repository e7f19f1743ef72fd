"""The rendered Helm chart: for Helm, as a subchart, through Kustomize, and for tools that prune. tests/kubernetes runs its pods."""

import json
import pathlib
import shutil
import subprocess
import sys

import pytest
import yaml

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "harness"))

from helm_chart import ALL_APIS, BACKUPS, CHART, HELM, NAME, NAMESPACE, RESTORE, ROOT, TLS, USERS  # noqa: E402
from helm_chart import Immutable, by_id, check_update, helm, hooks_of, render, template, wave_of  # noqa: E402
from test_packages import the_package  # noqa: E402

KUSTOMIZE = ROOT / "build/peers/kustomize/bin/kustomize"  # provide_kustomize in ./dev
ALL_JOBS = ALL_APIS | USERS | TLS | {"bootstrap": True}
ACCESS = {"serviceAccount": {"create": True}, "networkPolicy": {"enabled": True, "clients": [{"podSelector": {}}]}}


def of_kind(kind, resources):
    return [one for one in resources if one["kind"] == kind]


def member_pod(resources):
    return by_id(resources)["StatefulSet", NAME]["spec"]["template"]


def test_values_are_checked():
    for values in ({}, ALL_APIS | USERS | BACKUPS | TLS):
        assert (done := helm("lint", "--strict", CHART, values=values)).returncode == 0, done.stdout
    for values, error in (({"replicas": 0}, "replicas"), ({"replica": 3}, "replica"), ({"backup": {"schedule": "@daily"}}, "backup.claim"),
                          ({"etcd": {"users": USERS["etcd"]["users"]}}, "passwordsSecret"), ({"extraArgs": ["--data-dir=/x"]}, "--data-dir"),
                          ({"extraEnv": [{"name": "ETCD_CONFIG_FILE", "value": "/x"}]}, "ETCD_CONFIG_FILE"),
                          ({"extraVolumeMounts": [{"name": "x", "mountPath": "/var/lib/quorate/member/"}]}, "must not hide"),
                          ({"jobs": {"podLabels": {"app.kubernetes.io/component": "member"}}}, "podLabels"),
                          (RESTORE | {"bootstrap": True}, "empty cluster"), ({"standby": True, "bootstrap": True}, "empty cluster")):
        assert error in helm("template", CHART, values=values).stderr


def test_the_chart_takes_as_many_members_as_the_server():
    resources = render({"replicas": 128})
    assert next(one for one in resources if one["kind"] == "StatefulSet")["spec"]["replicas"] == 128
    assert f"--surplus=http://{NAME}-128." in str(resources), "the Job that waits for removals needs this flag"
    assert "replicas" in helm("template", CHART, values={"replicas": 129}).stderr
    assert "minDomains" in str(render({"replicas": 128, "minNodes": 64}))


def test_several_pods_on_a_node_can_be_required_to_spread():
    def rules(values):
        members = next(one for one in render(values) if one["kind"] == "StatefulSet")
        return [(one["whenUnsatisfiable"], one.get("minDomains")) for one in members["spec"]["template"]["spec"]["topologySpreadConstraints"]]

    assert rules({}) == [("ScheduleAnyway", None)]
    assert rules({"replicas": 9, "minNodes": 3}) == [("DoNotSchedule", 3)]


def test_only_an_installation_may_create_a_cluster():
    def bootstraps(*arguments):
        return any("-bootstrap-" in one["metadata"]["name"] for one in render(*arguments))

    assert bootstraps({}) and bootstraps({"bootstrap": True}, "--is-upgrade")
    assert not bootstraps({}, "--is-upgrade") and not bootstraps({"bootstrap": False})
    assert not bootstraps(RESTORE) and not bootstraps({"standby": True})


def test_a_request_for_an_empty_cluster_is_not_taken_for_the_installations_job():
    jobs = of_kind("Job", render({}) + render({"bootstrap": True}, "--is-upgrade"))
    assert len({job["metadata"]["name"] for job in jobs if "-bootstrap-" in job["metadata"]["name"]}) == 2


def test_the_shutdown_is_delayed_only_where_kubernetes_can_do_that():
    def lifecycle(values, version):
        return member_pod(template(values, f"--kube-version={version}"))["spec"]["containers"][0].get("lifecycle")

    assert lifecycle({}, "1.30.1-eks") == {"preStop": {"sleep": {"seconds": 3}}}
    assert not lifecycle({}, "1.29.0") and not lifecycle({"shutdownDelaySeconds": 0}, "1.30.0")


def test_the_packaged_chart_has_the_version_of_the_image():
    version = the_package("quorate-*.tgz").stem.removeprefix("quorate-")
    assert f'image: "quorate:{version}"' in helm("template", the_package("quorate-*.tgz")).stdout
    assert f"version: {version}\n" in (CHART / "Chart.yaml").read_text()


def test_no_sync_prunes_a_claim_or_creates_an_empty_cluster():
    for first in (RESTORE, {"bootstrap": True}):
        live = template(USERS | first)
        for values in ({}, {"image": {"tag": "next"}}, {"replicas": 5}, {"replicas": 1}, {"jobs": {"podLabels": {"a": "b"}}}):
            assert not of_kind("PersistentVolumeClaim", live), "a later sync may prune it"
            before, live = live, template(USERS | values)
            check_update(before, live)
            assert not any("bootstrap" in name for _, name in by_id(live))
            assert all(hooks_of(one) == [""] for one in live)
    members = by_id(live)["StatefulSet", NAME]["spec"]
    assert "persistentVolumeClaimRetentionPolicy" not in members
    assert "Prune=false" in members["volumeClaimTemplates"][0]["metadata"]["annotations"]["argocd.argoproj.io/sync-options"]


@pytest.mark.parametrize("before, after", [
    ({}, RESTORE), ({}, {"consensus": "zab"}), ({}, TLS), ({"tls": {"secret": "a"}}, {"tls": {"secret": "b"}}), ({}, {"clusterDomain": "other"}),
    ({}, {"fullnameOverride": "other"}), ({}, {"nameOverride": "other"}), ({"bootstrap": True}, {"bootstrap": True, "replicas": 1}),
    ({"zookeeper": {"enabled": True}}, {}), ({"tikv": {"txn": True}}, {})])
def test_a_dangerous_change_is_refused_in_the_first_wave(before, after):
    resources = template(after)
    first = [one for one in resources if wave_of(one) == min(map(wave_of, resources))]
    assert not any(name.endswith("-members") for _, name in by_id(first))
    with pytest.raises(Immutable):
        check_update(template(before), first)


def test_the_removal_waits_after_what_it_needs_and_before_the_pods_stop():
    resources = by_id(template(TLS | ACCESS))
    (job,) = of_kind("Job", resources.values())
    for needed in (("ConfigMap", "quorate-members"), ("Certificate", NAME), ("ServiceAccount", NAME), ("NetworkPolicy", NAME)):
        assert wave_of(resources[needed]) < wave_of(job) < wave_of(resources["StatefulSet", NAME])


@pytest.mark.parametrize("hooks", [{}, {"helmHooks": True}])  # Helm passes its hooks to a post-renderer
def test_kustomize_builds_the_chart(tmp_path, hooks):
    shutil.copytree(CHART, tmp_path / "charts/quorate")
    values = ALL_JOBS | hooks | {"backup": {"zookeeperLoginSecret": "own"}}  # a generated login differs each time
    chart = {"name": "quorate", "releaseName": NAME, "namespace": NAMESPACE, "valuesInline": values}
    (tmp_path / "kustomization.yaml").write_text(json.dumps({"helmCharts": [chart]}))
    built = subprocess.check_output([KUSTOMIZE, "build", "--enable-helm", f"--helm-command={HELM}", tmp_path])
    assert by_id(list(yaml.safe_load_all(built))) == by_id(template(values))


def test_two_subcharts_are_separate_clusters(tmp_path):
    shutil.copytree(CHART, tmp_path / "charts/quorate")
    dependencies = [{"name": "quorate", "version": "*", "alias": alias, "condition": f"{alias}.enabled"} for alias in ("locks", "metaData")]
    (tmp_path / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "app", "version": "1.0.0", "dependencies": dependencies}))
    values = {"global": {"any": 1}, "locks": ALL_JOBS | {"enabled": True, "nameOverride": "locks"}, "metaData": ALL_JOBS | {"fullnameOverride": "meta"}}
    resources = by_id(template(values, chart=tmp_path))
    assert all(name.islower() for _, name in resources)
    assert resources["Service", "quorate-locks"]["spec"]["selector"] != resources["Service", "meta"]["spec"]["selector"]
    assert len(of_kind("StatefulSet", template(values | {"locks": {"enabled": False}}, chart=tmp_path))) == 1
    assert "needs its own nameOverride" in helm("template", tmp_path).stderr


def test_common_values_reach_all_resources_and_jobs():
    values = ACCESS | {"commonLabels": {"team": "a"}, "commonAnnotations": {"owner": "b"}, "serviceMonitor": {"enabled": True},
                       "jobs": {"annotations": {"job": "c"}, "podAnnotations": {"mesh": "off"}}}
    resources = render(ALL_JOBS | values) + of_kind("CronJob", render(BACKUPS | values))
    for metadata in (one["metadata"] for one in resources):
        assert (metadata["namespace"], metadata["labels"]["team"], metadata["annotations"]["owner"]) == (NAMESPACE, "a", "b")
    own, clients, metrics = by_id(resources)["NetworkPolicy", NAME]["spec"]["ingress"]
    assert clients == {"ports": [{"port": port} for port in (2379, 2281, 20160, 21160)], "from": [{"podSelector": {}}]}
    assert metrics == {"ports": [{"port": 2381}]}
    jobs = [*of_kind("Job", resources), resources[-1]["spec"]["jobTemplate"]]
    assert len(jobs) == 4
    for job in jobs:
        pod = job["spec"]["template"]
        assert job["metadata"]["annotations"]["job"] == "c" and pod["metadata"]["annotations"] == {"mesh": "off"}
        assert pod["metadata"]["labels"] == own["from"][0]["podSelector"]["matchLabels"] | {"team": "a"}
        assert pod["spec"]["containers"][0]["resources"]["requests"]
        assert pod["spec"].get("serviceAccountName") == (NAME if hooks_of(job) == [""] else None)


def test_values_add_to_the_members_pods():
    required = "requiredDuringSchedulingIgnoredDuringExecution"
    volume, mount, variable = {"name": "x", "emptyDir": {}}, {"name": "x", "mountPath": "/x"}, {"name": "X", "value": "1"}
    pod = member_pod(template({"podLabels": {"a": "b", "app.kubernetes.io/name": "other"}, "requireSeparateNodes": True,
                               "affinity": {"podAntiAffinity": {required: [{"topologyKey": "rack"}]}}, "serviceAccount": {"name": "mine"},
                               "extraVolumes": [volume], "extraVolumeMounts": [mount], "extraEnv": [variable]}))
    assert pod["metadata"]["labels"] == member_pod(template({}))["metadata"]["labels"] | {"a": "b"}
    assert [term["topologyKey"] for term in pod["spec"]["affinity"]["podAntiAffinity"][required]] == ["rack", "kubernetes.io/hostname"]
    (container,) = pod["spec"]["containers"]
    assert volume in pod["spec"]["volumes"] and mount in container["volumeMounts"] and variable in container["env"]
    assert pod["spec"]["serviceAccountName"] == "mine"


@pytest.mark.parametrize("own", ["", "mine"])
def test_only_the_backups_login_may_read_the_tree(own):
    resources = template(ALL_APIS | {"backup": {"continuous": True, "claim": "backups", "zookeeperLoginSecret": own}})
    name, member = own or "quorate-backup-login", member_pod(resources)["spec"]
    assert [one["metadata"]["name"] for one in of_kind("Secret", resources)] == ([] if own else [name])
    assert "--zookeeper-backup-users=file:/etc/quorate/backup-login/login" in member["containers"][0]["command"]
    assert {"name": "backup-login", "secret": {"secretName": name, "optional": True}} in member["volumes"]
    (archiver,) = of_kind("Deployment", resources)[0]["spec"]["template"]["spec"]["containers"]
    assert {"name": "QUORATE_ZOOKEEPER_LOGIN", "valueFrom": {"secretKeyRef": {"name": name, "key": "login"}}} in archiver["env"]


def test_commands_in_the_pods_have_the_login_that_a_tree_demands():
    resources = template(ALL_APIS | USERS)
    (member,) = member_pod(resources)["spec"]["containers"]
    assert "--zookeeper-backup-users=file:/etc/quorate/backup-login/login" in member["command"]
    assert {"name": "QUORATE_ZOOKEEPER_LOGIN_FILE", "value": "/etc/quorate/backup-login/login"} in member["env"]
    (users,) = [job for job in of_kind("Job", resources) if "users" in job["metadata"]["name"]]
    login = {"name": "QUORATE_ZOOKEEPER_LOGIN", "valueFrom": {"secretKeyRef": {"name": "quorate-backup-login", "key": "login"}}}
    assert login in users["spec"]["template"]["spec"]["containers"][0]["env"]
    assert [one["metadata"]["name"] for one in of_kind("Secret", resources)] == ["quorate-backup-login"]
    assert "backup-login" not in json.dumps(template(USERS))


def test_a_continuous_backup_and_its_restore_use_the_same_bucket_and_key():
    backup = {"backup": {"continuous": True, "repository": "s3://b/p", "encryptionSecret": "key", "env": [{"name": "AWS_REGION", "value": "r"}]}}
    (deployment,) = of_kind("Deployment", template(backup))
    archiver = deployment["spec"]["template"]
    assert deployment["spec"]["selector"]["matchLabels"].items() <= archiver["metadata"]["labels"].items()
    restoring = template(backup | {"restore": {"folder": "latest"}})
    assert not of_kind("Deployment", restoring)
    for pod, kind in ((archiver["spec"], "containers"), (member_pod(restoring)["spec"], "initContainers")):
        (container,) = pod[kind]
        assert "s3://b/p" in container["command"] and {"AWS_REGION", "QUORATE_ENCRYPTION_KEY_FILE"} <= {one["name"] for one in container["env"]}
        assert {one["name"] for one in container["volumeMounts"]} - {"data"} <= {one["name"] for one in pod["volumes"]}


def test_a_standby_uses_only_its_own_port():
    values = USERS | BACKUPS | {"standby": True, "waitForRemoval": False}
    assert member_pod(template(values | RESTORE))["spec"]["initContainers"][0]["command"][1:4] == ["import", "etcd", "/backups/monday"]
    for tls, probe in (({}, "httpGet"), (TLS, "tcpSocket")):
        resources = template(values | tls)
        assert not of_kind("Job", resources) + of_kind("CronJob", resources)
        assert member_pod(resources)["spec"]["containers"][0]["startupProbe"][probe]["port"] == 2479


def test_the_version_is_held_by_a_variable_and_only_a_quoted_release_is_accepted():
    (container,) = member_pod(template({"maxClusterVersion": "0.8"}))["spec"]["containers"]
    assert {"name": "ETCD_MAX_CLUSTER_VERSION", "value": "0.8"} in container["env"]
    assert "ETCD_MAX_CLUSTER_VERSION" not in json.dumps(template({}))
    assert helm("template", CHART, "--set=maxClusterVersion=0.8").returncode == 0
    for wrong in ("0.10", '"4"'):  # the number 0.10 would become 0.1
        assert "maxClusterVersion" in helm("template", CHART, f"--set-json=maxClusterVersion={wrong}").stderr


def test_members_prefer_other_zones_and_nodes_but_require_neither():
    preferred = "preferredDuringSchedulingIgnoredDuringExecution"
    own = {"weight": 1, "podAffinityTerm": {"topologyKey": "rack"}}
    pod = member_pod(template({"affinity": {"podAntiAffinity": {preferred: [own]}}}))["spec"]
    rules = pod["affinity"]["podAntiAffinity"]
    assert list(rules) == [preferred]
    assert [one["podAffinityTerm"]["topologyKey"] for one in rules[preferred]] == ["rack", "topology.kubernetes.io/zone", "kubernetes.io/hostname"]
    (constraint,) = pod["topologySpreadConstraints"]  # one with a label that nodes may lack would disable it
    assert (constraint["topologyKey"], constraint["whenUnsatisfiable"]) == ("kubernetes.io/hostname", "ScheduleAnyway")
    assert {"name": "ETCD_HOST_LABEL", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}} in pod["containers"][0]["env"]


def test_no_pod_depends_on_the_images_user():
    resources = render(ALL_JOBS | BACKUPS) + render(RESTORE) + render({"backup": {"continuous": True, "claim": "backups"}})
    owners = [one["spec"]["jobTemplate"] for one in of_kind("CronJob", resources)]
    owners += [one for one in resources if one["kind"] in ("StatefulSet", "Deployment", "Job")]
    for owner in owners:
        context = owner["spec"]["template"]["spec"]["securityContext"]
        assert (context["runAsNonRoot"], context["runAsUser"], context["runAsGroup"]) == (True, 65532, 65532)


@pytest.mark.parametrize("repository", [{"claim": "backups"}, {"repository": "s3://b/p", "env": [{"name": "AWS_REGION", "value": "r"}]}])
def test_helm_waits_for_a_check_of_the_repository_with_the_backups_own_rights(repository):
    (deployment,) = of_kind("Deployment", render(ACCESS | {"backup": repository | {"continuous": True}}))
    archiver = deployment["spec"]["template"]["spec"]
    (check,), (run,) = archiver["initContainers"], archiver["containers"]
    assert check["command"] == ["quorate", "backup", "check", run["command"][3]]
    assert check.get("env") == repository.get("env")
    assert check.get("volumeMounts", []) == [one for one in run["volumeMounts"] if one["name"] == "backups"]
    hook = by_id(render(ACCESS | {"backup": repository | {"schedule": "@daily"}}))["Job", "quorate-backup-check"]
    assert hooks_of(hook) == ["post-install", "post-upgrade"]
    pod = hook["spec"]["template"]["spec"]
    assert (pod["containers"], pod["serviceAccountName"]) == ([check], archiver["serviceAccountName"])
    assert pod.get("volumes", []) == [one for one in archiver["volumes"] if one["name"] == "backups"]
