"""The chart's release `quorate`, in a new namespace that enforces the restricted Pod Security Standard."""

import json
import secrets
import shlex
import time

import yaml

import guide
from helm_chart import CHART
from kube.commands import SECONDS, Operator, poll

REGISTRY = "registry.test"
VERSION = yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"]
PASSWORDS = {"root": "root's password", "app": "app's password"}
#: The default requests would not fit on a small machine.
BASE_VALUES = {"image": {"repository": f"{REGISTRY}/quorate"}, "resources": {"requests": {"cpu": "100m", "memory": "256Mi"}}}
MEMBERS = "--selector=app.kubernetes.io/component=member"


def is_ready(pod):
    conditions = {one["type"]: one["status"] for one in pod["status"].get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]


def restricted_pod(container, **fields):
    """The spec of a pod that the namespace admits."""
    security = {"runAsNonRoot": True, "runAsUser": 1000, "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]},
                "seccompProfile": {"type": "RuntimeDefault"}}
    return {"containers": [container | {"name": "main", "securityContext": security}], "terminationGracePeriodSeconds": 1, **fields}


class Release(Operator):
    """A context manager. Its kubeconfig selects the namespace, so the guide's commands run as they are written."""

    def __init__(self, cluster, directory):
        super().__init__(directory / "kubeconfig", directory)
        self.namespace = f"quorate-test-{secrets.token_hex(3)}"
        self.kubeconfig.touch(mode=0o600)
        self.kubeconfig.write_text(cluster.kubectl("config", "view", "--minify", "--flatten"))
        self.kubectl("config", "set-context", "--current", f"--namespace={self.namespace}")

    def __enter__(self):
        self.apply({"apiVersion": "v1", "kind": "Namespace",
                    "metadata": {"name": self.namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.kubectl("wait", "--for=create", "serviceaccount/default", f"--timeout={SECONDS}s")
        return self

    def __exit__(self, *_):
        self.kubectl("delete", "namespace", self.namespace, "--wait=false")
        self.kubectl("delete", "pods", "--all", "--now")  # their requests would influence where the next test's pods run

    # ---- What an operator does

    def follow(self, text, values=None, chart=CHART, **placeholders):
        """Runs the guide's block that contains `text`, and returns its output. Helm gets `values` in addition."""
        chart_words = [str(chart)]
        if values:
            chart_words.append(f"--values={self.values_file(values)}")
        quoted = {name: shlex.quote(str(value)) for name, value in placeholders.items()}
        print(time.strftime("%T"), "the guide's", text)
        return self.shell(guide.fill_in(guide.block_with(text), quoted | {"chart": shlex.join(chart_words), "registry": REGISTRY}))

    def helm(self, verb, *words):
        print(time.strftime("%T"), "helm", verb)
        return self.run("helm", verb, "quorate", *words)

    def values_file(self, values):
        file = self.directory / "values.json"
        file.write_text(json.dumps(values))
        return file

    def install(self, values, *flags):
        self.helm("install", CHART, f"--values={self.values_file(BASE_VALUES | values)}", "--wait", "--wait-for-jobs", *flags)

    def upgrade(self, *flags, **values):
        self.helm("upgrade", CHART, "--reuse-values", f"--values={self.values_file(values)}", "--wait", "--wait-for-jobs", *flags)

    def create_passwords(self):
        self.follow("create secret", root_password=PASSWORDS["root"], app_password=PASSWORDS["app"])

    def create_claim(self, name, **spec):
        self.apply({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name},
                    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, **spec}})

    def delete_managed(self, kind, *names):
        """Deletes objects that a controller creates again. kubectl's own wait can take the new object for the old one, and then never ends."""
        def uids(*selected):
            return set(self.kubectl("get", kind, *selected, "--no-headers", "--output=custom-columns=:metadata.uid").split())

        deleted = uids(*names)
        self.kubectl("delete", kind, *names, "--wait=false")
        poll(lambda: deleted.isdisjoint(uids()), f"{kind} {', '.join(names)} are deleted")

    def lose_volumes(self, *ordinals):
        """All of these pods stop before the first one starts again, so the cluster cannot replace them one by one."""
        pods = [f"quorate-{ordinal}" for ordinal in ordinals]
        self.kubectl("create", "quota", "no-new-pods", "--hard=pods=0")
        self.kubectl("wait", "quota/no-new-pods", "--for=jsonpath={.status.hard.pods}=0", f"--timeout={SECONDS}s")
        self.kubectl("delete", "pods", *pods)
        self.delete_managed("pvc", *(f"data-{pod}" for pod in pods))
        self.kubectl("delete", "quota", "no-new-pods")

        def are_created():
            # The controller backs off for minutes after the quota's refusals, unless the StatefulSet changes.
            self.kubectl("annotate", "statefulset/quorate", "--overwrite", f"test/wakeup={secrets.token_hex(3)}")
            return self.pods().keys() >= set(pods)

        poll(are_created, "the pods are created again")

    def back_up(self):
        """Runs the CronJob now, and returns the id of the backup."""
        job = f"backup-{secrets.token_hex(3)}"
        self.kubectl("create", "job", job, "--from=cronjob/quorate-backup")
        self.wait_for_jobs(job)
        log = self.kubectl("logs", f"--selector=job-name={job}", "--tail=-1")
        return log.partition("created backup ")[2].split()[0]

    def quorate(self, *words, at="quorate-0", **options):
        return self.kubectl("exec", at, "--", "quorate", *words, **options)

    # ---- What an operator sees

    def usable_nodes(self):
        return [node for node in self.get("nodes")["items"] if not node["spec"].get("taints")]

    def pods(self):
        """The members' pods, by name."""
        return {pod["metadata"]["name"]: pod for pod in self.get("pods", MEMBERS)["items"]}

    def status(self):
        return json.loads(self.quorate("status", "--json", check=False))

    def findings(self):
        return {one["kind"] for one in json.loads(self.quorate("doctor", "--json", check=False))["findings"]}

    def wait_until_ready(self, replicas):
        poll(lambda: [is_ready(pod) for pod in self.pods().values()] == [True] * replicas, f"there are {replicas} pods, and all are ready")

    def wait_for_jobs(self, *names):
        self.kubectl("wait", "jobs", *names, "--for=condition=Complete", f"--timeout={SECONDS}s")

    def print_state(self):
        print(self.kubectl("get", "pods,jobs,pvc", "--output=wide", check=False))
        print(self.kubectl("events", "--types=Warning", check=False))
        for pod in self.kubectl("get", "pods", "--output=name", check=False).split():
            print(f"--- {pod}\n{self.kubectl('logs', pod, '--all-containers', '--ignore-errors', '--tail=25', check=False)}")
