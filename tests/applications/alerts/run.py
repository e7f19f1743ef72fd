"""./dev check alerts: etcd's alert rules and Grafana dashboards on the metrics of three nodes, read by a real Prometheus.

Each panel must have data, a healthy cluster must raise no alert, and each alert must fire at its real fault. Time in the rules passes 20
times faster than in production. Exit code 0: all of this was so.
"""

import argparse
import pathlib
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "harness"))

import faults  # noqa: E402
from mixin import SPEED, Mixin  # noqa: E402
from network import Relay  # noqa: E402
from processes import Cluster, free_ports, wait_for  # noqa: E402
from prometheus import Prometheus  # noqa: E402

JOB = "etcd"
QUOTA_MIB = 96
HEALTHY_SECONDS = 20
FIRES_WITHIN = 240  # seconds; the slowest rule waits for 60
ENDS_WITHIN = 90
CANNOT_FIRE = {("etcdDatabaseHighFragmentationRatio", "warning")}  # docs/operating/monitoring.md says why


def parse(arguments):
    parser = argparse.ArgumentParser(prog="./dev check alerts", description=__doc__.splitlines()[0])
    parser.add_argument("--prometheus", type=pathlib.Path, required=True, help="the server's binary")
    parser.add_argument("faults", nargs="*", help="only faults whose names contain one of these texts")
    return parser.parse_args(arguments)


def relay_peers(cluster):
    """Everything that members send to each other goes through relays, which can delay it."""
    for node in cluster.nodes:
        port = free_ports(1)[0]
        node.peer_listen = f"http://{node.peer_host}:{port}"
        yield Relay([], f"{node.peer_host}:{node.peer_port}", (node.peer_host, port))


def check_panels(prometheus, panels):
    empty = dict(panels)

    def all_have_data():
        for name, expression in list(empty.items()):
            if prometheus.query(expression):
                del empty[name]
        return not empty

    wait_for(all_have_data, 60, f"data in the panels {empty}")
    print(f"{len(panels)} queries of the dashboards: all have data", flush=True)


class Trial:
    def __init__(self, cluster, relays, prometheus, chosen):
        self.cluster, self.relays, self.prometheus, self.chosen = cluster, relays, prometheus, chosen
        self.fired = set()

    def provoke(self, name, fault, *alerts):
        """Begins the fault and waits until the alerts fire, each given as "NAME SEVERITY"."""
        if self.chosen and not any(text in name for text in self.chosen):
            return
        missing = {tuple(alert.split()) for alert in alerts}
        wait_for(lambda: not missing & self.prometheus.firing(), ENDS_WITHIN, f"{missing} ended before: {name}")
        began = time.monotonic()
        with fault:
            while missing:
                for alert in sorted(missing & self.prometheus.firing()):
                    print(f"{name}: {' '.join(alert)} after {time.monotonic() - began:.0f} s", flush=True)
                    missing.remove(alert)
                    self.fired.add(alert)
                assert time.monotonic() - began < FIRES_WITHIN, f"{name}: {missing} did not fire"
                time.sleep(0.5)
        wait_for(lambda: all(node.get("/health?exclude=NOSPACE")[0] == 200 for node in self.cluster.nodes), 60, f"the end of: {name}")

    def run(self):
        cluster = self.cluster
        self.provoke("a member is dead", faults.one_member_dead(cluster), "etcdMembersDown warning")
        self.provoke("no majority", faults.no_majority(cluster), "etcdInsufficientMembers critical", "etcdNoLeader critical",
                     "etcdHighNumberOfFailedGRPCRequests warning", "etcdHighNumberOfFailedGRPCRequests critical",
                     "etcdHighNumberOfFailedProposals warning")
        self.provoke("leaders hang", faults.leaders_hang(cluster), "etcdHighNumberOfLeaderChanges warning")
        self.provoke("slow network", faults.slow_network(self.relays), "etcdMemberCommunicationSlow warning")
        self.provoke("slow disks", faults.slow_disks(cluster), "etcdHighFsyncDurations warning",
                     "etcdHighFsyncDurations critical", "etcdHighCommitDurations warning", "etcdGRPCRequestsSlow critical")
        self.provoke("the database grows", faults.database_grows(cluster.leader(), QUOTA_MIB + 10),
                     "etcdExcessiveDatabaseGrowth warning", "etcdDatabaseQuotaLowSpace critical")


def main(arguments):
    options = parse(arguments)
    with tempfile.TemporaryDirectory(prefix="quorate-alerts-") as directory:
        work = pathlib.Path(directory)
        mixin = Mixin(work, JOB)
        with Cluster(work / "cluster", extra_flags=["--metrics=extensive", f"--quota-backend-bytes={QUOTA_MIB << 20}"]) as cluster:
            relays = list(relay_peers(cluster))
            try:
                cluster.start()
                with Prometheus(options.prometheus.resolve(), work, JOB, cluster.endpoints.split(","), mixin.groups) as prometheus, \
                        faults.Clients(cluster.nodes[0], count=1):
                    check_panels(prometheus, mixin.panels)
                    time.sleep(HEALTHY_SECONDS)
                    assert not prometheus.firing(), f"a healthy cluster raises {prometheus.firing()}"
                    print(f"healthy: no alert in {HEALTHY_SECONDS} s, which are {HEALTHY_SECONDS * SPEED // 60} minutes", flush=True)
                    trial = Trial(cluster, relays, prometheus, options.faults)
                    trial.run()
            finally:
                for relay in relays:
                    relay.end()
    silent = mixin.alerts - trial.fired - CANNOT_FIRE
    assert options.faults or not silent, f"there is no fault for {silent}"
    print(f"{len(trial.fired)} of {len(mixin.alerts)} alerts have fired")


if __name__ == "__main__":
    main(sys.argv[1:])
