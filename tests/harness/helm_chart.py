"""Renders the Helm chart, and has the values that its tests share."""

import json
import subprocess

import yaml

from kube.programs import HELM, ROOT

CHART = ROOT / "packaging/helm/quorate"
NAME, NAMESPACE = "quorate", "db"

ALL_APIS = {"zookeeper": {"enabled": True}, "tikv": {"raw": True, "txn": True}}
USERS = {"etcd": {"passwordsSecret": "quorate-passwords", "users": [{"name": "app", "permissions": [{"type": kind, "prefix": "/app/"} for kind in ("read", "write")]}]}}
BACKUPS = {"backup": {"schedule": "0 0 29 2 *", "claim": "backups", "keep": 1}}  # the tests start its Jobs themselves
TLS = {"tls": {"certManager": {"issuerRef": {"name": "ca"}}, "requireClientCertificates": True}}
RESTORE = {"restore": {"claim": "backups", "folder": "monday"}}


class Immutable(Exception):
    """The API server would refuse the change of the named resource."""


def helm(*words, values=None):
    """Returns the CompletedProcess."""
    return subprocess.run([HELM, *map(str, words), *(["--values=-"] if values else [])], input=json.dumps(values or {}), capture_output=True, text=True)


def template(values, *flags, chart=CHART):
    """The resources that a tool without access to the cluster gets."""
    done = helm("template", NAME, chart, f"--namespace={NAMESPACE}", *flags, values=values)
    assert done.returncode == 0, done.stderr
    return [one for one in yaml.safe_load_all(done.stdout) if one]


def render(values, *flags):
    """The resources that Helm itself applies."""
    return template(values | {"helmHooks": True}, *flags)


def by_id(resources):
    found = {(one["kind"], one["metadata"]["name"]): one for one in resources}
    assert len(found) == len(resources), "a resource is rendered twice"
    return found


def check_update(before, after):
    """Raises Immutable by the API server's rules."""
    def fixed_part(one):
        if one["kind"] == "StatefulSet":
            return [one["spec"][field] for field in ("selector", "serviceName", "volumeClaimTemplates")]
        return one["spec"]["template"] if one["kind"] == "Job" else one.get("immutable") and one["data"]

    old = by_id(before)
    for key, new in by_id(after).items():
        if key in old and fixed_part(old[key]) and fixed_part(old[key]) != fixed_part(new):
            raise Immutable(key[1])


def wave_of(resource):
    return int(resource["metadata"].get("annotations", {}).get("argocd.argoproj.io/sync-wave", 0))


def hooks_of(resource):
    return resource["metadata"].get("annotations", {}).get("helm.sh/hook", "").split(",")
