"""./dev check kubernetes: a Kubernetes control plane on three members over TLS, whose leaders are killed while clients work.

Exit code 0: everything that kubectl and the API server acknowledged is there, nothing deleted is back, and the controllers go
on. 1: the output says what is wrong, and where the logs are. The same is done with etcd, for the figures.
"""

import argparse
import contextlib
import os
import pathlib
import shutil
import signal
import statistics
import sys
import tempfile
import time

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parent), str(pathlib.Path(__file__).resolve().parents[2] / "harness")]

from kube import programs  # noqa: E402
from control_plane import Api, ControlPlane, Store  # noqa: E402
from helm_chart import CHART, helm  # noqa: E402
from kubeadm import Kubeadm  # noqa: E402
from load import KINDS, NAMESPACE, SECRET, WIDGETS, Follower, Ledger, Shell, Writer, create_all  # noqa: E402
from processes import BINARY, choose_consensus, consensus, wait_for  # noqa: E402
from recovery import check_recovery  # noqa: E402

CHART_VALUES = {"zookeeper": {"enabled": True, "jaasSecret": "jaas"}, "tikv": {"raw": True, "txn": True}, "requireSeparateNodes": True,
                "tls": {"secret": "tls"}, "backup": {"schedule": "@daily", "claim": "backups"},
                "etcd": {"passwordsSecret": "passwords", "users": [{"name": "app", "permissions": [{"type": "read", "prefix": ""}]}]}}
CLIENTS = 8
WRITERS = 4
TIMEOUT = 120
CALM_SECONDS = 3  # of work after a leader's death, and after its return


class Trial:
    """One run with one store. `figures` has what was measured, `findings` what is wrong."""

    def __init__(self, control_plane, store, options):
        self.control_plane = control_plane
        self.store = store
        self.options = options
        self.api = Api(control_plane)
        self.ledger = Ledger()
        self.figures = {}
        self.findings = []

    def run(self):
        self.prepare()
        self.measure_creation()
        follower = Follower(self.control_plane)
        follower.start()
        shell = self.work_while_leaders_die()
        self.check_objects()
        self.check_members()
        self.check_controllers()
        self.check_watch(follower)
        self.check_namespaces(shell.deleted_namespaces)
        self.control_plane.check()
        self.figures["controller manager restarted"] = str(self.control_plane.manager_restarts)

    def prepare(self):
        """The namespace for the load, a resource of our own, and our Helm chart in a namespace with the strictest rules."""
        kubectl = self.control_plane.kubectl
        self.wait_for_pods("kube-system", 2)  # of CoreDNS, from kubeadm
        kubectl("create", "namespace", NAMESPACE)
        path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
        status, answer = self.api.call("POST", path, WIDGETS)
        assert status == 201, answer
        kubectl("wait", "--for=condition=Established", f"crd/{WIDGETS['metadata']['name']}")
        wait_for(lambda: self.api.call("GET", KINDS["widgets"].path)[0] == 200, TIMEOUT, "the new resource is served")
        self.install_chart()
        self.apply_rendered_chart()

    def install_chart(self):
        """No pod runs, so no Job ends. The upgrades therefore skip their hook's Job, and kubectl creates it instead."""
        def run_helm(*words, error=None, **values):
            done = helm(*words, CHART, "--namespace=chart", f"--kubeconfig={self.control_plane.kubeadm.folder}/super-admin.conf",
                        values=CHART_VALUES | backup | values)
            assert error in done.stderr if error else done.returncode == 0, done.stderr
            return done.stdout

        kubectl = self.control_plane.kubectl
        backup = {"backup": {"continuous": True, "claim": "backups"}}  # with a schedule, Helm would wait for a hook
        restore = {"claim": "backups", "folder": "monday"}
        kubectl("create", "namespace", "chart")
        kubectl("label", "namespace", "chart", "pod-security.kubernetes.io/enforce=restricted")
        run_helm("install", "quorate", restore=restore)
        self.wait_for_pods("chart", 1)
        run_helm("upgrade", "quorate", waitForRemoval=False, bootstrap=True)
        self.wait_for_pods("chart", 3 + 3)  # the members, the backup, and the Jobs for the bootstrap and the users
        run_helm("upgrade", "quorate", waitForRemoval=False, replicas=5)
        kubectl("apply", "-n", "chart", "-f", "-", stdin=run_helm("template", "quorate", "--set=helmHooks=true", "--show-only=templates/members.yaml", replicas=5))
        self.wait_for_pods("chart", 5 + 4)  # the members, the backup, and the Jobs for the unfinished bootstrap, the users and the removal
        assert "-bootstrap-" in kubectl("get", "jobs", "-n", "chart")
        run_helm("upgrade", "quorate", error="consensus is fixed", consensus="zab")
        run_helm("upgrade", "quorate", error="tls.secret is fixed", tls={"secret": ""})
        run_helm("upgrade", "quorate", error="may have the data", restore=restore)

        helm("uninstall", "quorate", "--namespace=chart", f"--kubeconfig={self.control_plane.kubeadm.folder}/super-admin.conf")
        run_helm("install", "quorate", error="data-quorate-3 may have the data")
        run_helm("install", "quorate", error="data-quorate-1 may have the data", restore=restore)

    def apply_rendered_chart(self):
        """With kubectl, which prunes a claim whatever its annotations are."""
        def apply(*flags, **values):
            rendered = helm("template", "quorate", CHART, "--namespace=rendered", values=CHART_VALUES | values).stdout
            kubectl("apply", "-n", "rendered", "--prune", "-l", "app.kubernetes.io/instance=quorate", "-f", "-", *flags, stdin=rendered)

        def claims():
            items = self.api.get("/api/v1/namespaces/rendered/persistentvolumeclaims")["items"]
            return {item["metadata"]["uid"] for item in items if "deletionTimestamp" not in item["metadata"]}

        kubectl = self.control_plane.kubectl
        restore = {"restore": {"claim": "backups", "folder": "monday"}}
        kubectl("create", "namespace", "rendered")
        apply(**restore)
        restored = wait_for(claims, TIMEOUT, "the first claim")
        apply()
        wait_for(lambda: len(claims()) == 3, TIMEOUT, "three claims")
        apply(image={"tag": "next"}, serviceAccount={"create": True}, networkPolicy={"enabled": True}, commonLabels={"team": "a"},
              backup={"continuous": True, "repository": "s3://bucket", "encryptionSecret": "key"})
        apply(replicas=1)
        assert restored < claims() and len(claims()) == 3
        for values in (restore, {"consensus": "zab"}, {"fullnameOverride": "other"}):
            try:
                apply("--dry-run=server", **values)
                self.findings.append(f"the chart accepts the change {values}")
            except AssertionError as error:
                assert '"quorate-fixed" is invalid' in str(error), error

    def wait_for_pods(self, namespace, count):
        """The controllers have made them. There is no scheduler, so that they do not run."""
        path = f"/api/v1/namespaces/{namespace}/pods"
        wait_for(lambda: self.control_plane.check() and len(self.api.get(path)["items"]) == count, TIMEOUT,
                 f"{count} pods in the namespace {namespace}")

    def term(self):
        client = self.store.client(self.store.nodes[0])
        term = client.status().raftTerm
        client.close()
        return term

    def measure_creation(self):
        count, term, before = self.options.objects, self.term(), self.store.cpu_seconds()
        seconds = create_all(self.control_plane, self.ledger, count, CLIENTS)
        self.figures["time for 1,000 objects"] = f"{1000 * seconds / count:.2f} s"
        self.figures["server CPU for 1,000 objects"] = f"{1000 * (self.store.cpu_seconds() - before) / count:.2f} s"
        if self.ledger.unanswered and self.term() == term:
            self.findings.append(f"{len(self.ledger.unanswered)} requests failed without an election: {self.ledger.unanswered[0]}")

    def work_while_leaders_die(self):
        shell = Shell(self.control_plane, self.ledger)
        workers = [shell, *(Writer(self.control_plane, self.ledger, number) for number in range(WRITERS))]
        for worker in workers:
            worker.start()
        began = time.monotonic()
        time.sleep(CALM_SECONDS)
        self.figures["longest gap of writes before"] = f"{self.ledger.longest_gap(began, time.monotonic()):.2f} s"
        gaps = [self.kill_leader() for _ in range(self.options.kills)]
        for worker in workers:
            worker.stop()
        self.figures["longest gap at a leader's death"] = f"{max(gaps):.2f} s"
        self.figures["median of these gaps"] = f"{statistics.median(gaps):.2f} s"
        self.figures["requests without an answer"] = str(len(self.ledger.unanswered))
        return shell

    def kill_leader(self):
        """Returns the longest gap of writes until the member is back."""
        leader = self.store.leader()
        killed = time.monotonic()
        leader.kill()
        wait_for(lambda: self.ledger.acknowledged[-1] > killed + CALM_SECONDS, TIMEOUT, "writes after a leader's death")
        gap = self.ledger.longest_gap(killed, time.monotonic())
        leader.start()
        wait_for(lambda: leader.ready() and leader.healthy(), TIMEOUT, f"{leader.name} is back")
        time.sleep(CALM_SECONDS)
        return gap

    def check_objects(self):
        """Each object is as acknowledged, for the API server and in the store itself."""
        listed, stored = {}, {}
        client = self.store.client(self.store.nodes[0])
        for kind in KINDS.values():
            for item in self.api.get(kind.path)["items"]:
                listed[kind.resource, item["metadata"]["name"]] = item["metadata"].get("labels", {}).get("value")
            prefix = kind.stored.encode()
            keys = client.range(prefix, range_end=prefix[:-1] + b"0", keys_only=True).kvs
            stored[kind.resource] = {item.key[len(prefix):].decode() for item in keys}
        client.close()
        for (resource, name), possible in self.ledger.possible.items():
            found = listed.get((resource, name))
            if found not in possible:
                self.findings.append(f"{resource}/{name} is {found}, but was acknowledged as {possible}")
            if (found is not None) != (name in stored[resource]):
                self.findings.append(f"{resource}/{name}: the API server and the store do not agree whether it exists")
        self.figures["acknowledged writes"] = str(len(self.ledger.acknowledged))
        self.figures["objects at the end"] = str(self.ledger.objects())

    def check_members(self):
        """All members have the same data."""
        clients = [self.store.client(node) for node in self.store.nodes]

        def same():
            # These reads are linearizable: afterwards each member has the first one's revision.
            revision = [client.range(b"/registry/health").header.revision for client in clients][0]
            return len({client.hash_kv(revision).hash for client in clients}) == 1

        wait_for(same, TIMEOUT, "all members have the same data")
        for client in clients:
            client.close()

    def check_controllers(self):
        """They have done what the Deployments ask for, and answer to new ones."""
        self.control_plane.kubectl("create", "deployment", "last", "--image=none", "--replicas=3", "-n", "default")
        self.wait_for_pods("default", 3)
        self.control_plane.kubectl("scale", "deployment", "last", "--replicas=5", "-n", "default")
        self.wait_for_pods("default", 5)
        deployments = self.api.get(KINDS["deployments"].path)["items"]
        self.wait_for_pods(NAMESPACE, sum(item["spec"]["replicas"] for item in deployments))

    def check_watch(self, follower):
        """The client that only watched knows the same Secrets as a new one."""
        def same():
            follower.check()
            return follower.values == Follower(self.control_plane).values

        wait_for(same, TIMEOUT, "the watch has told all changes")
        follower.stopping.set()
        self.findings += [f"a watch was refused: {refusal}" for refusal in follower.refusals]

    def check_namespaces(self, deleted):
        there = {item["metadata"]["name"] for item in self.api.get("/api/v1/namespaces")["items"]}
        self.findings += [f"the namespace {name} is back" for name in deleted if name in there]
        self.figures["namespaces deleted"] = str(len(deleted))


def try_store(name, program, options, directory):
    """Returns the figures and findings of a run with this store."""
    print(f"{name}: three members, API server, controller manager", flush=True)
    directory.mkdir()
    kubeadm = Kubeadm(options.programs, options.version, directory / "kubernetes")
    with contextlib.ExitStack() as stack:
        store = Store(directory / "store", program, kubeadm.certificates)
        stack.callback(store.kill_all)
        store.start()
        kubeadm.set_up([f"https://{node.endpoint}" for node in store.nodes])
        trial = None
        try:
            trial = Trial(stack.enter_context(ControlPlane(directory, options.programs, kubeadm)), store, options)
            trial.run()
            if program[0] == BINARY:
                check_recovery(trial.control_plane, store)
        except AssertionError as error:
            findings = trial.findings if trial else []
            return trial.figures if trial else {}, [*findings, str(error)]
        return trial.figures, trial.findings


def table(results):
    """Prints the figures of all stores side by side."""
    rows = dict.fromkeys(row for figures in results.values() for row in figures)
    print(f"\n{'':34}" + "".join(f"{name:>14}" for name in results))
    for row in rows:
        print(f"{row:34}" + "".join(f"{figures.get(row, '-'):>14}" for figures in results.values()))


def parse(arguments):
    parser = argparse.ArgumentParser(prog="./dev check kubernetes", description=__doc__.splitlines()[0])
    parser.add_argument("--peer", choices=("none", "etcd"), default="etcd", help="the other system that is measured (etcd)")
    parser.add_argument("--objects", type=int, help="how many are created at first (3000)")
    parser.add_argument("--kills", type=int, help="how many leaders are killed (5)")
    parser.add_argument("--quick", action="store_true", help="500 objects and two kills")
    parser.add_argument("--from-source", action="store_true",
                        help=f"build Kubernetes {programs.SOURCE_VERSION} from its Go modules, which takes long")
    parser.add_argument("--keep", action="store_true", help="logs and data stay, also if nothing is wrong")
    parser.add_argument("--consensus", help="Quorate's protocol")
    options = parser.parse_args(arguments)
    options.objects = options.objects or (500 if options.quick else 3000)
    options.kills = options.kills or (2 if options.quick else 5)
    return options


def main(arguments):
    options = parse(arguments)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("kubernetes: told to end"))
    choose_consensus(options.consensus)
    stores = {"Quorate": [BINARY, "serve", f"--consensus={consensus()}"]}
    try:
        options.version, options.programs = programs.kubernetes(options.from_source)
        if options.peer == "etcd":
            stores[f"etcd {programs.ETCD_VERSION}"] = [programs.etcd()]
    except FileNotFoundError as error:
        sys.exit(f"kubernetes: {error}")
    directory = pathlib.Path(tempfile.mkdtemp(prefix="quorate-kubernetes-"))
    load = os.getloadavg()[0]
    results, findings = {}, []
    for name, program in stores.items():
        results[name], found = try_store(name, program, options, directory / name.partition(" ")[0].lower())
        findings += [f"{name}: {finding}" for finding in found]
    table(results)
    print(f"\nKubernetes {options.version}; {os.cpu_count()} cores, load average before {load:.1f}")
    for finding in findings:
        print(f"FINDING: {finding}")
    if findings or options.keep:
        print(f"logs and data are in {directory}")
    else:
        shutil.rmtree(directory, ignore_errors=True)
    print("NOT CLEAN" if findings else "clean: everything acknowledged is there, nothing deleted is back, the controllers go on")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
