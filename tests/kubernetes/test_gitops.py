"""The chart as a tool uses it that renders, applies and prunes."""

import json

from fixtures import cluster, release  # noqa: F401

from clients import Clients
from helm_chart import BACKUPS, USERS, template, wave_of
from kube.commands import SECONDS
from release import BASE_VALUES

NODES = 1
OF_THE_RELEASE = "--selector=app.kubernetes.io/instance=quorate"


def sync(release, values, in_waves=False):
    """`kubectl apply --prune`, which ignores the annotations that protect a resource. With waves it follows Argo CD's order."""
    def apply(resources, *flags):
        release.kubectl("apply", "--filename=-", *flags, stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": resources}))
        for one in resources:
            if one["kind"] == "Job":
                release.wait_for_jobs(one["metadata"]["name"])

    rendered = template(BASE_VALUES | USERS | BACKUPS | values, f"--namespace={release.namespace}")
    if in_waves:
        release.kubectl("delete", "jobs", OF_THE_RELEASE)  # Argo CD runs its hooks in each sync
        for wave in sorted(set(map(wave_of, rendered))):
            apply([one for one in rendered if wave_of(one) == wave])
    apply(rendered, "--prune", OF_THE_RELEASE)
    if not values.get("surplusReplicas"):  # the pod of a removed member is never ready
        release.kubectl("rollout", "status", "statefulset/quorate", f"--timeout={SECONDS}s")


def test_a_tool_that_prunes_keeps_the_data(release):
    clients = Clients(release, USERS)
    release.create_passwords()
    release.create_claim("backups")
    sync(release, {"replicas": 1, "bootstrap": True})
    clients.check_after("install", 1)

    backup = release.back_up()
    release.kubectl("delete", "statefulset,job,pvc,configmap", OF_THE_RELEASE)
    sync(release, {"restore": {"claim": "backups", "folder": backup}}, in_waves=True)
    sync(release, {"replicas": 3}, in_waves=True)
    clients.check_after("restore", 3)
    sync(release, {"replicas": 2}, in_waves=True)
    clients.check_after("scale down in waves", 2)

    sync(release, {"replicas": 1, "surplusReplicas": 1})
    assert len(clients.member_ids()) == 1 and len(release.pods()) == 2
    sync(release, {"replicas": 1, "extraArgs": ["--max-txn-ops=256"]})
    clients.check_after("scale down in two commits, and upgrade", 1)
