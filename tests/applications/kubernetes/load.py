"""Clients of the API server that remember what it acknowledged.

After an acknowledged request an object has one state; after one without a clear answer it may have two, and is left alone.
"""

import http.client
import itertools
import json
import random
import re
import threading
import time

from control_plane import Api

NAMESPACE = "load"
GROUP = "test.example.com"
MERGE_PATCH = "application/merge-patch+json"


class Kind:
    """`stored`: where the API server keeps the objects in the store."""

    def __init__(self, name, resource, stored, content, version="v1"):
        self.name = name
        self.resource = resource
        self.version = version
        prefix = "/api/v1" if version == "v1" else f"/apis/{version}"
        self.path = f"{prefix}/namespaces/{NAMESPACE}/{resource}"
        self.stored = f"/registry/{stored}/{NAMESPACE}/"
        self.content = content

    def object(self, name, value):
        return {"apiVersion": self.version, "kind": self.name, "metadata": {"name": name, "labels": {"value": value}},
                **self.content(name)}


def deployment(name):
    pod = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": "main", "image": "none"}]}}
    return {"spec": {"replicas": 2, "selector": {"matchLabels": {"app": name}}, "template": pod}}


SECRET = Kind("Secret", "secrets", "secrets", lambda name: {"stringData": {"password": name * 20}})
CONFIG_MAP = Kind("ConfigMap", "configmaps", "configmaps", lambda name: {"data": {"settings": name * 20}})
SERVICE = Kind("Service", "services", "services/specs",
               lambda name: {"spec": {"selector": {"app": name}, "ports": [{"port": 80}]}})
DEPLOYMENT = Kind("Deployment", "deployments", "deployments", deployment, "apps/v1")
WIDGET = Kind("Widget", "widgets", f"{GROUP}/widgets", lambda name: {"spec": {"size": name * 20}}, f"{GROUP}/v1")
KINDS = {kind.resource: kind for kind in (SECRET, CONFIG_MAP, SERVICE, DEPLOYMENT, WIDGET)}

WIDGETS = {
    "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": f"widgets.{GROUP}"},
    "spec": {"group": GROUP, "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"}, "versions": [{
        "name": "v1", "served": True, "storage": True,
        "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}]}}


class Ledger:
    """The states that each object may have at the end: a set of values of its label; None means that it does not exist."""

    def __init__(self):
        self.possible = {}  # (resource, name) -> values
        self.acknowledged = []  # times, of time.monotonic()
        self.unanswered = []  # what the API server said instead

    def record(self, kind, name, value, status, answer):
        """Returns whether the request was acknowledged."""
        key = kind.resource, name
        if status in (200, 201):
            self.possible[key] = {value}
            self.acknowledged.append(time.monotonic())
            return True
        self.possible[key] = self.possible.get(key, {None}) | {value}
        self.unanswered.append(f"{status} {answer.get('message') if isinstance(answer, dict) else answer}")
        return False

    def objects(self):
        """How many are known to exist."""
        return sum(None not in values for values in self.possible.values())

    def longest_gap(self, begin, end):
        """The longest time without an acknowledged write between two moments."""
        times = [begin, *sorted(moment for moment in self.acknowledged if begin < moment < end), end]
        return max(later - earlier for earlier, later in itertools.pairwise(times))


def create_all(control_plane, ledger, count, clients):
    """Creates `count` objects for which no controller works. Returns the seconds that it took."""
    kinds = (SECRET, CONFIG_MAP, WIDGET)

    def work(first):
        api = Api(control_plane)
        for number in range(first, count, clients):
            kind, name = kinds[number % len(kinds)], f"bulk-{number}"
            ledger.record(kind, name, "new", *api.call("POST", kind.path, kind.object(name, "new")))
        api.close()

    threads = [threading.Thread(target=work, args=(first,)) for first in range(clients)]
    began = time.monotonic()
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return time.monotonic() - began


class Worker(threading.Thread):
    """Repeats step() until stop(). An exception in it is raised by stop() and check()."""

    def __init__(self):
        super().__init__(daemon=True)
        self.stopping = threading.Event()
        self.error = None

    def run(self):
        try:
            while not self.stopping.is_set():
                self.step()
        except Exception as error:  # pylint: disable=broad-except
            self.error = error

    def stop(self):
        self.stopping.set()
        self.join()
        self.check()

    def check(self):
        if self.error:
            raise self.error


class Writer(Worker):
    """Creates, changes and deletes objects of all kinds through the API."""

    KINDS = [SECRET] * 6 + [CONFIG_MAP] * 6 + [WIDGET] * 6 + [SERVICE] * 2 + [DEPLOYMENT]
    PAUSE = 0.01

    def __init__(self, control_plane, ledger, number):
        super().__init__()
        self.api = Api(control_plane)
        self.ledger = ledger
        self.rng = random.Random(number)
        self.names = (f"w{number}-{count}" for count in itertools.count())
        self.mine = []

    def step(self):
        action = self.rng.choices(("create", "change", "delete"), (5, 3, 2))[0]
        if action == "create" or not self.mine:
            kind, name = self.rng.choice(self.KINDS), next(self.names)
            done = self.ledger.record(kind, name, "new", *self.api.call("POST", kind.path, kind.object(name, "new")))
        else:
            kind, name = self.mine.pop(self.rng.randrange(len(self.mine)))
            path = f"{kind.path}/{name}"
            if action == "delete":
                self.ledger.record(kind, name, None, *self.api.call("DELETE", path))
                done = False
            else:
                value = f"changed-{self.rng.randrange(10**6)}"
                done = self.ledger.record(kind, name, value, *self.api.call(
                    "PATCH", path, {"metadata": {"labels": {"value": value}}}, MERGE_PATCH))
        if done:
            self.mine.append((kind, name))
        self.stopping.wait(self.PAUSE)


class Shell(Worker):
    """Works with kubectl: creates objects and deletes half of them, and creates and deletes whole namespaces."""

    OBJECTS = 10
    DONE = re.compile(r'^(\w+)(?:/| ")([\w-]+)"? (created|deleted)', re.M)

    def __init__(self, control_plane, ledger):
        super().__init__()
        self.control_plane = control_plane
        self.ledger = ledger
        self.rounds = itertools.count()
        self.deleted_namespaces = []

    def step(self):
        number = next(self.rounds)
        names = [f"kubectl-{number}-{count}" for count in range(self.OBJECTS)]
        self.kubectl(names, "new", "create", "-f", "-", stdin=json.dumps({
            "apiVersion": "v1", "kind": "List", "items": [CONFIG_MAP.object(name, "new") for name in names]}))
        self.kubectl(names[::2], None, "delete", "--ignore-not-found", "configmap", *names[::2])
        namespace = f"short-{number}"
        self.control_plane.kubectl("create", "namespace", namespace, check=False)
        self.control_plane.kubectl("create", "configmap", "content", "-n", namespace, check=False)
        if f'namespace "{namespace}" deleted' in self.control_plane.kubectl("delete", "namespace", namespace, check=False):
            self.deleted_namespaces.append(namespace)

    def kubectl(self, names, value, *words, stdin=""):
        said = self.control_plane.kubectl("-n", NAMESPACE, *words, stdin=stdin, check=False)
        done = {name for _, name, _ in self.DONE.findall(said)}
        for name in names:
            self.ledger.record(CONFIG_MAP, name, value, 200 if name in done else 0, "kubectl reported an error")


class Follower(Worker):
    """Lists the Secrets once and then only watches them, as a controller does."""

    def __init__(self, control_plane):
        super().__init__()
        self.api = Api(control_plane)
        listed = self.api.get(SECRET.path)
        self.version = listed["metadata"]["resourceVersion"]
        self.values = {item["metadata"]["name"]: item["metadata"]["labels"]["value"] for item in listed["items"]}
        self.refusals = []

    def step(self):
        """One watch, until it ends."""
        try:
            response = self.api.open("GET", f"{SECRET.path}?watch=1&allowWatchBookmarks=true&timeoutSeconds=20"
                                            f"&resourceVersion={self.version}", timeout=30)
            for line in response:
                self.take(json.loads(line))
                if self.stopping.is_set():
                    break
        except (OSError, http.client.HTTPException):
            pass  # the next watch goes on from the last version
        self.api.close()

    def take(self, event):
        if event.get("type") not in ("ADDED", "MODIFIED", "DELETED", "BOOKMARK"):
            self.refusals.append(str(event))
            self.stopping.wait(0.1)
            return
        described = event["object"]["metadata"]
        self.version = described["resourceVersion"]
        if event["type"] == "DELETED":
            self.values.pop(described["name"], None)
        elif event["type"] != "BOOKMARK":
            self.values[described["name"]] = described["labels"]["value"]
