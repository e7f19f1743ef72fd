"""Installs and upgrades the Helm chart without Kubernetes: it runs the pods and Jobs that `helm template` renders (containers.py).

It follows Helm's order of hooks, and the StatefulSet controller's rules for parallel pods and rolling updates. Volumes are retained.
`Release.sync` is instead a tool that renders, applies and prunes.
The client Service resolves to one ready pod. Scheduling, liveness probes and CronJob schedules are not imitated. Needs root.
"""

import base64
import functools
import json
import os
import pathlib
import re
import shutil
import subprocess
import urllib.request

import yaml

from containers import Container, Containers
from processes import wait_for

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHART = ROOT / "packaging/helm/quorate"
HELM = ROOT / "build/peers/helm/bin/helm"  # provide_helm in ./dev
NAME, NAMESPACE = "quorate", "db"
DOMAIN = f"{NAME}-peers.{NAMESPACE}.svc.cluster.local"
SERVICE = f"{NAME}.{NAMESPACE}.svc.cluster.local"
MAX_PODS, MAX_JOBS = 5, 4
SECONDS = 180  # the limit of each wait


class JobFailed(Exception):
    pass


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


def host_of(ordinal):
    return f"{NAME}-{ordinal}.{DOMAIN}"


class Release(Containers):
    """Secrets, ConfigMaps and volumes are folders of `directory`. Use as a context manager."""

    def __init__(self, directory, image):
        self._job_hosts = [f"job-{number}" for number in range(MAX_JOBS)]
        super().__init__(directory, [*map(host_of, range(MAX_PODS)), *self._job_hosts])
        self.directory, self.image = directory, image
        self.values, self.resources = {}, []
        self._installed = None  # the values and resources of revision 1
        (image.root / "etc/nsswitch.conf").write_text("hosts: files\n")  # an unknown name does not exist, as in a cluster's DNS
        self.pods = {}  # ordinal: its template
        self._jobs = {}  # of the running ones, host: (name, pod's spec)

    def write(self, name, files):
        """Creates or updates a Secret or a ConfigMap. Running pods see it at once."""
        (self.directory / name).mkdir(exist_ok=True)
        for key, text in files.items():
            (self.directory / name / ".new").write_text(text)
            (self.directory / name / ".new").replace(self.directory / name / key)

    def install(self, values):
        self.values, self.resources = values, []
        self._installed = values, render(values)
        self._apply(self._installed[1], "pre-install")

    def roll_back_to_install(self, waits=True):
        self.values, resources = self._installed
        self._apply(resources, "pre-rollback", waits)

    def upgrade(self, waits=True, **changes):
        """As with --reuse-values, but each of `changes` replaces a whole top-level value."""
        self.values = {**self.values, **changes}
        self._apply(render(self.values, "--is-upgrade"), "pre-upgrade", waits)

    def sync(self, values, has_waves=True):
        """As Argo CD, or without waves as `kubectl apply`. It prunes all that is no longer rendered, whatever its annotations."""
        resources = template(values)
        check_update(self.resources, resources)
        for kind, name in by_id(self.resources).keys() - by_id(resources).keys():
            assert kind != "PersistentVolumeClaim", f"pruning deletes the claim {name}"
            if kind == "ConfigMap":
                shutil.rmtree(self.directory / name)
        early = sorted((one for one in resources if has_waves and wave_of(one) < 0), key=wave_of)
        self._update(early, resources)

    def uninstall_and_delete_volumes(self):
        self.scale(0)
        self.resources = []
        for volume in self.directory.glob(f"data-{NAME}-*"):
            shutil.rmtree(volume)

    def resource(self, kind):
        (found,) = (one for one in self.resources if one["kind"] == kind)
        return found

    # ---- pods

    def scale(self, replicas):
        """As `kubectl scale`. It does not wait for readiness."""
        self.stop(*(host_of(ordinal) for ordinal in self.pods if ordinal >= replicas))
        self.pods = {ordinal: template for ordinal, template in self.pods.items() if ordinal < replicas}
        for ordinal in set(range(replicas)) - set(self.pods):
            self._start_pod(ordinal)

    def delete_pods(self, *ordinals, with_volumes=False):
        """The controller creates them again."""
        assert self.stop(*map(host_of, ordinals)) == 0
        for ordinal in ordinals:
            if with_volumes:
                shutil.rmtree(self.directory / f"data-{NAME}-{ordinal}")
            self._start_pod(ordinal)

    @functools.cache
    def address(self, host, port):
        return self.forward(host, port)

    def passes(self, ordinal, probe):
        container = self.pods[ordinal]["spec"]["containers"][0]
        request = container[probe]["httpGet"]
        (port,) = (one["containerPort"] for one in container["ports"] if one["name"] == request["port"])
        assert self.exit_code(host_of(ordinal)) is None, f"pod {ordinal} has exited"
        try:
            return urllib.request.urlopen(f"http://{self.address(host_of(ordinal), port)}{request['path']}", timeout=5).close() is None
        except OSError:
            return False

    def wait_ready(self, *ordinals):
        """Waits for these pods, or for all of them and for the Jobs."""
        def is_ready(ordinal):
            self._run_jobs()
            return all(self.passes(ordinal, probe) for probe in ("startupProbe", "livenessProbe", "readinessProbe"))

        for ordinal in ordinals or self.pods:
            wait_for(lambda: is_ready(ordinal), SECONDS, f"pod {ordinal} is ready")
            self.set_alias(SERVICE, host_of(ordinal))
        if not ordinals:
            self.wait_for_jobs()

    def _start_pod(self, ordinal):
        spec = self.resource("StatefulSet")["spec"]
        self.pods[ordinal] = spec["template"]
        claims = {one["metadata"]["name"]: f"{one['metadata']['name']}-{NAME}-{ordinal}" for one in spec["volumeClaimTemplates"]}
        for container in spec["template"]["spec"].get("initContainers", []):
            self.run_job(f"{NAME}-{ordinal}", spec["template"]["spec"] | {"containers": [container]}, claims)
        self.start(host_of(ordinal), self._container(spec["template"]["spec"], f"{NAME}-{ordinal}", claims))

    # ---- Jobs

    def run_job(self, name, spec, claims=None):
        """Runs a pod once. Raises JobFailed unless it succeeds."""
        host = self._start_job(name, spec, claims)
        wait_for(lambda: self.exit_code(host) is not None, SECONDS, f"the Job {name} ends")
        del self._jobs[host]
        if self.stop(host) != 0:
            raise JobFailed(name)

    def wait_for_jobs(self):
        wait_for(self._run_jobs, SECONDS, "the Jobs are complete")

    def _start_job(self, name, spec, claims=None):
        host = next(host for host in self._job_hosts if host not in self._jobs)
        self._jobs[host] = name, spec
        self.start(host, self._container(spec, name, claims or {}))
        return host

    def _run_jobs(self):
        """Retries the Jobs that have failed. Returns true if all are complete."""
        for host in [host for host in self._jobs if self.exit_code(host) is not None]:
            job = self._jobs.pop(host)
            if self.stop(host) != 0:
                self._start_job(*job)
        return not self._jobs

    # ---- Helm and the kubelet

    def _apply(self, resources, hook, waits=True):
        hooks = sorted((one for one in resources if hook in hooks_of(one)), key=lambda one: int(one["metadata"]["annotations"]["helm.sh/hook-weight"]))
        self._update(hooks, [one for one in resources if hooks_of(one) == [""]], waits)

    def _update(self, early, resources, waits=True):
        """Completes each of `early` in turn, and then applies the other resources at once."""
        def create(resource):
            if resource["kind"] == "ConfigMap":
                self.write(resource["metadata"]["name"], resource["data"])
            elif resource["kind"] == "Secret":
                self.write(resource["metadata"]["name"], {key: base64.b64decode(text).decode() for key, text in resource["data"].items()})
            elif resource["kind"] == "Job":
                (self.run_job if resource in early else self._start_job)(resource["metadata"]["name"], resource["spec"]["template"]["spec"])

        for resource in early:
            create(resource)
        before, self.resources = self.resources + early, resources
        for resource in sorted(self.resources, key=lambda one: one["kind"]):
            if resource not in before:
                create(resource)
        spec = self.resource("StatefulSet")["spec"]
        self.scale(spec["replicas"])
        if waits:
            members = (self.directory / f"{NAME}-members/members").read_text()
            self.wait_ready(*(ordinal for ordinal in self.pods if host_of(ordinal) in members))
            self.wait_for_jobs()
            for ordinal in sorted(self.pods, reverse=True):
                if self.pods[ordinal] != spec["template"]:
                    self.delete_pods(ordinal)
                    self.wait_ready(ordinal)

    def _container(self, spec, name, claims):
        (container,) = spec["containers"]
        assert container["image"] == f"quorate:{self.image.tag}"
        assert "{runAsUser}:{runAsGroup}".format(**spec["securityContext"]) == self.image.user
        environment = {}

        def expand(text):
            return re.sub(r"\$\((\w+)\)", lambda match: environment[match[1]], text)

        for variable in container.get("env", []):
            source = variable.get("valueFrom", {})
            if reference := source.get("secretKeyRef") or source.get("configMapKeyRef"):
                value = (self.directory / reference["name"] / reference["key"]).read_text()
            elif "fieldRef" in source:
                value = {"metadata.name": name, "spec.nodeName": f"node-of-{name}"}.get(source["fieldRef"]["fieldPath"], "")
            else:
                value = expand(variable["value"])
            environment[variable["name"]] = value
        claims = claims | {one["name"]: one["persistentVolumeClaim"]["claimName"] for one in spec.get("volumes", []) if "persistentVolumeClaim" in one}
        claims |= {one["name"]: f"{name}-{one['name']}" for one in spec.get("volumes", []) if "emptyDir" in one}
        for claim in claims.values():
            (self.directory / claim).mkdir(exist_ok=True)
            os.chown(self.directory / claim, 0, spec["securityContext"]["fsGroup"])
            (self.directory / claim).chmod(0o2775)
        folders = {one["name"]: one.get("configMap", {}).get("name") or one.get("secret", {}).get("secretName") for one in spec.get("volumes", [])} | claims
        mounts = {one["mountPath"]: self.directory / folders[one["name"]] for one in container.get("volumeMounts", [])}
        assert all(folder.exists() for folder in mounts.values()), mounts
        return Container(self.image, list(map(expand, container["command"])), environment, mounts)
