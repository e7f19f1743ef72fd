"""Runs commands on a machine: a node, or that of a cluster's operator."""

import json
import os
import shlex
import subprocess
import time

from kube import programs

NODE_NETWORK = "10.200.0.0/24"
SECONDS = 420  # the limit of each command and wait; longer than Helm's own


class CommandFailed(AssertionError):
    """The message has the command and all its output."""


def poll(condition, what):
    """Returns the first true value. It asks only once a second, because kubectl is expensive."""
    deadline = time.monotonic() + SECONDS
    while not (value := condition()):
        assert time.monotonic() < deadline, f"not within {SECONDS} s: {what}"
        time.sleep(1)
    return value


def search_path():
    _, kubernetes = programs.kubernetes(from_source=False)
    return f"{kubernetes}:{programs.HELM.parent}:{os.environ['PATH']}:/usr/sbin:/sbin"


class Machine:
    def __init__(self, prefix):
        #: The words before a command that run it on this machine.
        self.prefix = prefix

    def run(self, *words, check=True, stdin=None):
        """Returns the standard output."""
        words = list(map(str, words))
        done = subprocess.run([*self.prefix, *words], input=stdin or "", capture_output=True, text=True, timeout=SECONDS)
        if check and done.returncode != 0:
            raise CommandFailed(f"{shlex.join(words)}: exit code {done.returncode}\n{done.stdout}{done.stderr}")
        return done.stdout

    def shell(self, script, **options):
        return self.run("bash", "-euo", "pipefail", "-c", script, **options)


class Operator(Machine):
    """Has kubectl and helm, for the cluster in this kubeconfig and no other. Their caches are in `directory`."""

    def __init__(self, kubeconfig, directory):
        overrides = [f"--unset={name}" for name in os.environ if name.startswith(("HELM_", "KUBERNETES_"))]
        super().__init__(["env", *overrides, f"PATH={search_path()}", f"KUBECONFIG={kubeconfig}", f"KUBECACHEDIR={directory}/cache",
                          f"HELM_CACHE_HOME={directory}/cache", f"NO_PROXY={NODE_NETWORK},{os.environ.get('NO_PROXY', '')}"])
        self.kubeconfig, self.directory = kubeconfig, directory

    def kubectl(self, *words, **options):
        return self.run("kubectl", *words, **options)

    def get(self, *words):
        return json.loads(self.kubectl("get", "--output=json", *words))

    def apply(self, *resources):
        self.kubectl("apply", "--server-side", "--filename=-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": resources}))
