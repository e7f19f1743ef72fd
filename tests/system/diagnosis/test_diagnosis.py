"""`./dev check diagnosis`: breaks a real cluster in ordinary ways. The first line of `quorate doctor` must name the cause,
`quorate status` and the web UI must agree, and the printed action must heal the cluster.

A row does not know its remedy: remedies.py chooses it from the printed action. Select rows with -k. It needs root.
"""

import contextlib
import dataclasses
import json
import re
import resource
import shutil
import typing
import urllib.request

import grpc
import pytest

from etcd_client import Client
from installation import Installation
from processes import wait_until
from remedies import carry_out
from small_disks import fill

NO_RESERVE = "one more failure can stop writes"
NO_QUORUM = "the quorum is lost"
ONE_MORE = "the cluster can tolerate 1 more failure"


@dataclasses.dataclass
class Row:
    name: str
    fault: typing.Callable[[Installation], object]
    first_line: str  #: a regular expression
    tolerance: str | None  #: None if no member responds
    problems: int = 1
    setup: dict = dataclasses.field(default_factory=dict)  #: the arguments of Installation


def each(action, *names):
    return lambda site: [getattr(site.node(name), action)() for name in names]


def restart_with(*flags):
    return lambda site: site.restart("n3", list(flags))


def kill_one_and_freeze_another(site):
    site.node("n2").kill()
    site.node("n3").pause()


def cut_one_link(site):
    site.network.drop("n1", "n3")
    site.network.drop("n3", "n1")


def expire(*names):
    return lambda site: [site.issue_certificate(name, days=-1) for name in names]


def restart_with_expired_peer_certificate(site):
    site.issue_certificate("n3-peer", days=-1)
    site.restart("n3")
    wait_until(lambda: "this member's certificate has expired" in site.node("n3").log(), "the member warns")


def omit_client_certificate(site):
    site.client_flags = site.client_flags[:2]


def use_peer_port(site):
    site.endpoints = site.node("n1").peer_url.removeprefix("http://")


def exceed_quota(site):
    with contextlib.closing(Client(site.node("n1").endpoint)) as client, pytest.raises(grpc.RpcError, match="space exceeded"):
        for _ in range(100):
            client.put(b"key", b"v" * 5000)


def restart_without_disk(site, is_lost=False):
    node = site.node("n3")
    node.kill()
    if is_lost:
        shutil.rmtree(node.data_dir)
    else:
        node.data_dir.rename(site.unmounted)
    node.start()


def begin_with_another_token(site):
    for name in ("n1", "n2"):
        site.node(name).start()
    site.restart("n3", ["--initial-cluster-token=another"])


def add_member_but_do_not_start_it(site):
    site.quorate("member", "add", "n4", site.cluster.add_node().peer_url)


def lower_descriptor_limit(site):
    pid = site.node("n3").process.pid
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (80, resource.prlimit(pid, resource.RLIMIT_NOFILE)[1]))


ALL_SERVICES = {"has_all_services": True}
NETWORK = {"has_network": True}
TLS = {"has_tls": True}
ROWS = [
    Row("stopped_member", each("stop", "n3"), r"\[soon\] member n3 is down", NO_RESERVE, setup=ALL_SERVICES),
    Row("killed_leader", lambda site: site.cluster.leader().kill(), r"member n\d is down", NO_RESERVE),
    Row("one_of_five_killed", each("kill", "n5"), "member n5 is down", ONE_MORE, setup={"size": 5}),
    Row("killed_majority", each("kill", "n2", "n3"), r"\[now\] members n2 and n3 are down", NO_QUORUM, setup=ALL_SERVICES),
    Row("all_stopped", each("stop", "n1", "n2", "n3"), "no node is reachable: .*connection refused", None),
    Row("frozen_member", each("pause", "n3"), "member n3 is frozen", NO_RESERVE, setup=TLS),
    Row("frozen_leader", lambda site: site.cluster.leader().pause(), r"member n\d is frozen", NO_RESERVE),
    Row("frozen_majority", each("pause", "n2", "n3"), r"\[now\] members n2 and n3 are frozen", NO_QUORUM),
    Row("killed_and_frozen", kill_one_and_freeze_another, r"\[now\] member n3 is frozen", NO_QUORUM, problems=2),
    Row("partitioned_member", lambda site: site.network.cut_off("n3"), "member n3 is partitioned", NO_RESERVE, setup=NETWORK | ALL_SERVICES),
    Row("partitioned_leader", lambda site: site.network.cut_off(site.cluster.leader().name), r"member n\d is partitioned", NO_RESERVE, setup=NETWORK),
    Row("cut_link", cut_one_link, "members n1 and n3 reach each other only through n2", NO_RESERVE, setup=NETWORK),
    Row("expired_certificate", expire("n3"), "the certificate of member n3 has expired", ONE_MORE, setup=TLS),
    Row("all_certificates_expired", expire("n1", "n2", "n3"), "the server's certificate has expired", None, setup=TLS),
    Row("expired_peer_certificate", restart_with_expired_peer_certificate, "the peer certificate of member n3 has expired", NO_RESERVE, setup=TLS),
    Row("expired_peer_certificate_with_links", expire("n3-peer"), "the peer certificate of member n3 has expired", ONE_MORE, setup=TLS),
    Row("expired_client_certificate", expire("client"), "rejects the client certificate .* which has expired", None, setup=TLS),
    Row("no_client_certificate", omit_client_certificate, "requires a client certificate", None, setup=TLS),
    Row("wrong_port", use_peer_port, "is a peer port", None),
    Row("exceeded_quota", exceed_quota, "alarm NOSPACE", "etcd refuses writes that add data", setup={"flags": ["--quota-backend-bytes=100000"]}),
    Row("full_disk", lambda site: fill(site.node("n3").data_dir, 20), "member n3: the disk is full", NO_RESERVE, setup={"has_small_disk": True}),
    Row("unmounted_disk", restart_without_disk, "member n3 has lost its data", NO_RESERVE),
    Row("lost_disk", lambda site: restart_without_disk(site, is_lost=True), "member n3 has lost its data", NO_RESERVE),
    Row("wrong_token", begin_with_another_token, "member n3 belongs to another cluster", NO_RESERVE, setup={"is_started": False}),
    Row("never_started", add_member_but_do_not_start_it, r"member \w+ has never started", ONE_MORE),
    Row("forgotten_service", restart_with(), "zookeeper does not run on n3", NO_RESERVE, setup={"has_tree": True}),
    Row("wrong_peer_url", lambda site: site.quorate("member", "update", "n3", "http://127.0.0.1:1"), "cannot connect to the peer URL of member n3", ONE_MORE),
    Row("other_timeout", restart_with("--election-timeout=2000"), "different values of --election-timeout", ONE_MORE),
    Row("few_descriptors", lower_descriptor_limit, r"member n3 uses \d+ of 80 file descriptors", ONE_MORE),
]

#: A busy machine may cause the first four at any time. In a Network, the members' client URLs are on loopback.
NOISE = ("cpu_limit_reached", "disk_slow", "member_slow", "repeated_elections", "client_url_local")
QUICKLY = "--timeout=2"


def kinds_in(answer):
    return [finding["kind"] for finding in answer["findings"] if finding["kind"] not in NOISE]


def diagnosis_of_page(site):
    """From a member that has no fault."""
    states = {member["name"]: member["state"] for member in json.loads(site.quorate("status", "--json", QUICKLY).stdout)["members"]}
    node = next(node for node in site.cluster.nodes if states.get(node.name) in ("leader", "follower", "not ready"))
    request = urllib.request.Request(f"http://{node.endpoint}/ui/data/findings", headers={"X-Quorate-Page": "1"})
    return json.load(urllib.request.urlopen(request, timeout=60))


@pytest.mark.parametrize("row", ROWS, ids=lambda row: row.name)
def test_doctor_names_the_cause_and_its_action_heals(tmp_path, row):
    def actions_if_diagnosed():
        done = site.quorate("doctor", QUICKLY)
        lines = (done.stdout or done.stderr).splitlines()
        print(*lines, sep="\n")
        if not re.search(row.first_line, lines[0]):
            return None
        if row.tolerance is None:
            return lines[:1]
        actions = re.findall(r"^\d+\. (.*)\n(?:   .*\n)*?   action: (.*)", done.stdout, re.M)
        return row.tolerance in lines and len(actions) >= row.problems and [": ".join(one) for one in actions[:row.problems]]

    def all_agree():
        answers = [json.loads(site.quorate(command, "--json", QUICKLY).stdout) for command in ("status", "doctor")]
        if not site.authority and not site.network:  # else the page needs a certificate, or cannot query the other members
            answers.append(diagnosis_of_page(site))
        return all(len(kinds_in(one)) == row.problems and kinds_in(one) == kinds_in(answers[0]) and one["tolerance"] == row.tolerance
                   for one in answers)

    def is_well():
        answer = json.loads(site.quorate("doctor", "--json").stdout)
        return not kinds_in(answer) and answer.get("tolerated_failures")

    with Installation(tmp_path, **row.setup) as site:
        if row.setup.get("is_started", True):
            wait_until(is_well, "the new cluster is well")
        row.fault(site)
        actions = wait_until(actions_if_diagnosed, f"the first line has: {row.first_line}")
        if row.tolerance:
            wait_until(all_agree, "status, doctor and the web UI agree")
        for action in actions:
            carry_out(site, action)
        wait_until(is_well, "the action heals the cluster")
        wait_until(lambda: site.etcdctl("put", "after", "the repair").returncode == 0, "a write succeeds")
