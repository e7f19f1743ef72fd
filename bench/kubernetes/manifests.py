"""Invents pods, nodes, leases and events, as controllers and kubelets send them to an API server."""

import datetime
import random

WORDS = """access account address admin agent alert analytics api archive asset audit auth backend backup batch billing booking broker bucket
buffer build cache campaign cart catalog channel checkout client cloud cluster collector comment config connector consumer content coupon
crawler credit customer dashboard data delivery device directory discovery dispatch document driver edge email engine event exchange export
feature feed filter forecast fraud frontend gateway graph history identity image import index ingest inventory invoice journal kafka ledger
license listing location login mail market media member message metrics mobile model monitor network notify offer order partner payment
pipeline platform player policy portal postgres pricing product profile proxy query queue ranking rating redis refund region registry render
report review risk router rules sales scheduler schema score search session shipping signal stock storage stream support sync task tenant
ticket token trace training transfer upload usage user vault vendor video wallet warehouse webhook worker""".split()
SETTINGS = "URL HOST PORT TIMEOUT ENABLED KEY ID NAME SIZE LIMIT PATH MODE RETRIES TOPIC SECRET".split()
#: The characters of a pattern that stand for a random one. peers/kubeload/templates.go has the same.
ALPHABETS = {"#": "0123456789abcdef", "%": "0123456789", "*": "bcdfghjklmnpqrstvwxz2456789", "@": "bcdfghjklmnpqrstvwxz2456789"}
UID = "########-####-4###-a###-############"
DIGEST = 64 * "#"
NODE_NAME = "worker-@@@@@"
NODE_ADDRESS = "10.0.1%%.1%%"
MICROSECONDS = 654321  # of all precise times


def now(fraction=""):
    return datetime.datetime.now(datetime.timezone.utc).strftime(f"%Y-%m-%dT%H:%M:%S{fraction}Z")


class Draft:
    """The random choices for one template. Its variables are the texts that the load replaces in each copy."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.variables = []

    def declare(self, text, pattern, is_shared=False):
        self.variables.append({"text": text, "pattern": pattern, "shared": is_shared})
        return text

    def fixed(self, pattern):
        return "".join(self.random.choice(ALPHABETS.get(character, character)) for character in pattern)

    def own(self, pattern):
        """A text that differs in each object."""
        return self.declare(self.fixed(pattern), pattern)

    def shared(self, pattern):
        """A text that the replicas of one workload share."""
        return self.declare(self.fixed(pattern), pattern, is_shared=True)

    def words(self, count, separator="-"):
        return separator.join(self.random.sample(WORDS, count))

    def several(self, low, high):
        return range(self.random.randint(low, high))


def environment_variable(draft):
    sources = [
        lambda: {"value": f"https://{draft.words(2)}.{draft.words(1)}.svc.cluster.local:{draft.random.randint(3000, 9999)}"},
        lambda: {"value": str(draft.random.randint(1, 60_000))},
        lambda: {"value": draft.random.choice(["true", "false", "info", "30s"])},
        lambda: {"value": draft.words(3, ".")},
        lambda: {"value": draft.shared(24 * "#")},
        lambda: {"valueFrom": {"secretKeyRef": {"name": f"{draft.words(2)}-{draft.shared(10 * '*')}", "key": draft.words(1)}}},
        lambda: {"valueFrom": {"fieldRef": {"fieldPath": draft.random.choice(["metadata.name", "status.podIP", "spec.nodeName"])}}}]
    return {"name": f"{draft.words(2, '_').upper()}_{draft.random.choice(SETTINGS)}", **draft.random.choice(sources)()}


def container(draft, volumes):
    name, port = draft.words(2), draft.random.randint(3000, 9999)
    resources = {"cpu": f"{50 * draft.random.randint(1, 40)}m", "memory": f"{64 * draft.random.randint(1, 60)}Mi"}
    probe = {"httpGet": {"path": f"/{draft.words(1)}/health", "port": port}, "periodSeconds": draft.random.randint(5, 30)}
    optional = {"livenessProbe": probe, "readinessProbe": probe, "ports": [{"name": "http", "containerPort": port}],
                "args": [f"--{draft.words(2)}={draft.words(1)}" for _ in draft.several(1, 8)],
                "securityContext": {"runAsUser": draft.random.randint(1000, 65_000), "capabilities": {"drop": ["ALL"]}}}
    return {"name": name, "image": f"registry.example.com/{draft.words(1)}/{name}:{draft.shared('v%.%%.%-#######')}",
            "env": [environment_variable(draft) for _ in draft.several(3, 20)], "resources": {"requests": resources, "limits": resources},
            "volumeMounts": [{"name": volume["name"], "mountPath": f"/etc/{volume['name']}"} for volume in volumes],
            **{field: value for field, value in optional.items() if draft.random.random() < 0.6}}


def volume(draft):
    source = f"{draft.words(2)}-{draft.shared(10 * '*')}"
    return {"name": draft.words(2), **draft.random.choice([{"configMap": {"name": source}}, {"secret": {"secretName": source}}, {"emptyDir": {}}])}


def pod(draft):
    application, revision = draft.words(2), draft.shared(10 * "*")
    owner = f"{application}-{revision}"
    volumes = [volume(draft) for _ in draft.several(0, 4)]
    spread = {"maxSkew": 1, "topologyKey": "topology.kubernetes.io/zone", "whenUnsatisfiable": "ScheduleAnyway",
              "labelSelector": {"matchLabels": {"app.kubernetes.io/name": application}}}
    return {
        "metadata": {
            "name": f"{owner}-{draft.own('@@@@@')}", "generateName": f"{owner}-", "namespace": f"{draft.words(1)}-{draft.shared('******')}",
            "labels": {"app.kubernetes.io/name": application, "pod-template-hash": revision,
                       **{f"example.com/{draft.words(1)}": draft.words(2) for _ in draft.several(1, 6)}},
            "annotations": {"checksum/config": draft.shared(DIGEST),
                            **{f"{draft.words(1)}.example.com/{draft.words(2)}": draft.words(3, ",") for _ in draft.several(0, 5)}},
            "ownerReferences": [{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": owner, "uid": draft.shared(UID), "controller": True,
                                 "blockOwnerDeletion": True}]},
        "spec": {"containers": [container(draft, volumes) for _ in draft.several(1, 3)], "volumes": volumes,
                 "topologySpreadConstraints": [spread for _ in draft.several(0, 1)]}}


def pod_statuses(draft, containers):
    """Yields what a kubelet reports: the pod starts, runs, fails its probes, and runs again in new containers."""
    host, address = draft.own(NODE_ADDRESS), draft.own("10.1%%.1%%.1%%")

    def status(phase, is_ready, states):
        readiness = {"status": "True", "reason": None, "message": None}
        if not is_ready:
            names = " ".join(each["name"] for each in containers)
            readiness = {"status": "False", "reason": "ContainersNotReady", "message": f"containers with unready status: [{names}]"}
        conditions = {"PodReadyToStartContainers": {"status": "True"}, "Initialized": {"status": "True"}, "Ready": readiness, "ContainersReady": readiness}
        return {"phase": phase, "hostIP": host, "hostIPs": [{"ip": host}], "podIP": address, "podIPs": [{"ip": address}], "startTime": now(),
                "conditions": [{"type": name, "lastTransitionTime": now(), **fields} for name, fields in conditions.items()],
                "containerStatuses": [{"name": each["name"], "image": each["image"], "ready": is_ready, "resources": each["resources"],
                                       "allocatedResources": each["resources"]["requests"], "volumeMounts": each["volumeMounts"], **state}
                                      for each, state in zip(containers, states)]}

    def started():
        return {"state": {"running": {"startedAt": now()}}, "started": True, "containerID": f"containerd://{draft.own(DIGEST)}"}

    def restarted(before):
        ended = {"exitCode": 137, "reason": "Error", "startedAt": now(), "finishedAt": now(), "containerID": before["containerID"]}
        return before | started() | {"restartCount": 1, "lastState": {"terminated": ended}}

    running = [started() | {"imageID": f"{each['image'].partition(':')[0]}@sha256:{draft.shared(DIGEST)}"} for each in containers]
    yield status("Pending", False, [{"state": {"waiting": {"reason": "ContainerCreating"}}} for _ in containers])
    yield status("Running", True, running)
    yield status("Running", False, running)
    yield status("Running", True, map(restarted, running))


def node(draft):
    name = draft.own(NODE_NAME)
    capacity = {"cpu": str(8 * draft.random.randint(1, 12)), "memory": f"{draft.fixed('6%%%%%%1')}Ki", "pods": "110"}
    images = [f"registry.example.com/{draft.words(1)}/{draft.words(2)}" for _ in draft.several(15, 40)]
    conditions = [("MemoryPressure", "False", "KubeletHasSufficientMemory"), ("Pressure", "False", "KubeletHasNoPressure"),
                  ("PIDPressure", "False", "KubeletHasSufficientPID"), ("Ready", "True", "KubeletReady")]
    return {
        "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name, "kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64",
                                              "topology.kubernetes.io/zone": draft.fixed("zone-%"), "example.com/pool": draft.words(2)}},
        "spec": {"podCIDR": draft.own("10.1%%.1%%.0/24"), "providerID": f"cloud:///i-{draft.own(17 * '#')}"},
        "status": {
            "capacity": capacity, "allocatable": capacity,
            "addresses": [{"type": "InternalIP", "address": draft.own(NODE_ADDRESS)}, {"type": "Hostname", "address": name}],
            "conditions": [{"type": kind, "status": status, "reason": reason, "lastHeartbeatTime": now(), "lastTransitionTime": now()}
                           for kind, status, reason in conditions],
            "nodeInfo": {"machineID": draft.own(32 * "#"), "systemUUID": draft.own(UID), "bootID": draft.own(UID), "kernelVersion": "6.12.0",
                         "containerRuntimeVersion": "containerd://2.1.4", "operatingSystem": "linux", "architecture": "amd64"},
            "images": [{"names": [f"{image}@sha256:{draft.shared(DIGEST)}", f"{image}:{draft.shared('v%.%%.%-#######')}"],
                        "sizeBytes": draft.random.randint(10**6, 10**9)} for image in images]}}


def lease(draft):
    name = draft.own(NODE_NAME)
    return {"metadata": {"name": name, "namespace": "kube-node-lease",
                         "ownerReferences": [{"apiVersion": "v1", "kind": "Node", "name": name, "uid": draft.own(UID)}]},
            "spec": {"holderIdentity": name, "leaseDurationSeconds": 40, "renewTime": now(f".{MICROSECONDS}")}}


def event(draft):
    namespace, host, name = f"{draft.words(1)}-{draft.own('******')}", draft.own("worker-*****"), draft.words(2)
    pod_name = f"{draft.words(2)}-{draft.own('**********-@@@@@')}"
    reason, message = draft.random.choice([
        ("Scheduled", f"Assigned {namespace}/{pod_name} to {host}"), ("Started", f"Started container {name}"),
        ("Pulled", f"Pulled image registry.example.com/{name}:{draft.own('v%.%%.%-####### in %.%%%s')}"),
        ("Unhealthy", f"Readiness probe failed: dial tcp {draft.own('10.1%%.1%%.1%%:8%%%')}: connection refused")])
    return {"metadata": {"name": f"{pod_name}.{draft.own('18a' + 13 * '#')}", "namespace": namespace},
            "involvedObject": {"apiVersion": "v1", "kind": "Pod", "namespace": namespace, "name": pod_name, "uid": draft.own(UID),
                               "resourceVersion": draft.own("1%%%%%%%"), "fieldPath": f"spec.containers{{{name}}}"},
            "reason": reason, "message": message, "type": "Normal", "count": 1, "firstTimestamp": now(), "lastTimestamp": now(),
            "source": {"component": "kubelet", "host": host}, "reportingComponent": "kubelet", "reportingInstance": host}
