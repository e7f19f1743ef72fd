"""An application on each node that writes through the Service, and holds a lease of 10 s (harness/go/leaseholder)."""

import json

from kube import images
from kube.commands import SECONDS, poll
from ranges import go_program
from release import REGISTRY, restricted_pod

IMAGE = f"{REGISTRY}/leaseholder:1"
FOLDER = "/writers/"


class Writers:
    """A DaemonSet, so that a drain does not evict them."""

    def __init__(self, cluster, release, clients):
        self._release, self._clients = release, clients
        cluster.load_image(images.of_programs(release.directory / "writer.tar", {"leaseholder": go_program("leaseholder")}), IMAGE)
        labels = {"app": "writer"}
        pod = restricted_pod({"image": IMAGE, "command": ["leaseholder", "quorate:2379", f"{FOLDER}$(POD)/"], "resources": {"requests": {"cpu": "100m"}},
                              "env": [{"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}]})
        release.apply({"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "writer"},
                       "spec": {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}})
        release.kubectl("rollout", "status", "daemonset/writer", f"--timeout={SECONDS}s")
        self._checked = {pod["metadata"]["name"]: 0 for pod in self._pods()}  # how many of its puts
        self.acknowledged = set()
        #: A line for each step.
        self.report = []
        self.check_after("the start")

    def check_after(self, step):
        """Each writer still writes and has its lease, and no acknowledged write is lost. Pauses and errors are only reported."""
        new = []
        for name, checked in self._checked.items():
            puts = self._puts_until_next_success(name)
            self._checked[name] = len(puts)
            new += puts[checked:]
        self.acknowledged |= {put["key"] for put in new if "error" not in put}
        errors = [put["error"] for put in new if "error" in put]
        slowest = max(new, key=lambda put: put["pause"])
        self.report.append(f"{step}: longest pause {slowest['pause']:.2f} s at {slowest['time']}, {len(errors)} failed puts {'; '.join(set(errors))}")
        print(self.report[-1])

        restarts = {pod["metadata"]["name"]: pod["status"]["containerStatuses"][0]["restartCount"] for pod in self._pods()}
        assert restarts == dict.fromkeys(self._checked, 0), f"a lease was lost during {step}"
        lost = (self.acknowledged | {f"{FOLDER}{name}/lease" for name in self._checked}) - self._clients.etcd_keys(FOLDER)
        assert not lost

    def _pods(self):
        return self._release.get("pods", "--selector=app=writer")["items"]

    def _puts(self, name):
        log = self._release.kubectl("logs", name)
        assert "the lease is lost" not in log[-100:]
        return [json.loads(line) for line in log.splitlines()]

    def _puts_until_next_success(self, name):
        known = len(self._puts(name))

        def with_a_new_success():
            puts = self._puts(name)
            return len(puts) > known and "error" not in puts[-1] and puts

        return poll(with_a_new_success, f"{name} writes")
