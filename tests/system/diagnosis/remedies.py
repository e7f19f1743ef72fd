"""An operator who does what `quorate doctor` prints, to the members that it names, and knows nothing else about the fault."""

import json
import re
import shutil

from processes import wait_until

NAMES = r"(n\d(?:(?:, | and )n\d)*)"
REMEDIES = []


def remedy(pattern):
    """The function gets the installation and the pattern's groups. The text has the problem's headline, and then its action."""
    return lambda function: REMEDIES.append((pattern, function))


def carry_out(site, text):
    matches = [(function, found) for pattern, function in REMEDIES if (found := re.search(pattern, text))]
    assert len(matches) == 1, f"{len(matches)} remedies fit: {text}"
    function, found = matches[0]
    function(site, *found.groups())


def named(site, names):
    return [site.node(name) for name in re.findall(r"n\d", names)]


def run_until_accepted(site, *words):
    wait_until(lambda: site.quorate(*words).returncode == 0, f"quorate {words}")


@remedy(rf": start {NAMES}; if a start fails")
def start(site, names):
    for node in named(site, names):
        node.start()


@remedy(r"; start the node|start it, with --initial-cluster-state=existing")
def start_those_that_do_not_run(site):
    site.cluster.start()


@remedy(rf"resume {NAMES}: .*`kill -CONT PID`")
def resume(site, names):
    for node in named(site, names):
        node.resume()


@remedy(r"repair the network between")
def repair_network(site):
    site.network.heal()


@remedy(rf"renew the files named by --(peer-)?cert-file and --(?:peer-)?key-file(?: on {NAMES})?; no restart")
def renew(site, is_peer, names):
    for node in named(site, names) if names else site.cluster.nodes:
        site.issue_certificate(node.name + ("-peer" if is_peer else ""))


@remedy(r"renew '.*/([\w-]+)\.pem' and its key on n\d; no restart")
def renew_file(site, name):
    site.issue_certificate(name)


@remedy(r"the client certificate '.*/(\w+)\.pem', which has expired: renew it")
def renew_client_certificate(site, name):
    site.issue_certificate(name)


@remedy(r"give --cert and --key")
def give_client_certificate(site):
    site.client_flags += ["--cert", site.authority.path("client"), "--key", site.authority.path("client-key")]


@remedy(r"--endpoints needs the client URL of a member")
def use_client_urls(site):
    site.endpoints = site.cluster.endpoints


@remedy(r"compact and delete, .* then `etcdctl (alarm disarm)`")
def compact(site, command):
    revision = json.loads(site.etcdctl("del", "key", "--write-out=json").stdout)["header"]["revision"]
    assert site.etcdctl("compact", "--physical", str(revision)).returncode == 0
    assert site.etcdctl(*command.split()).returncode == 0


@remedy(r"member (n\d): the disk is full.*free disk space")
def free_disk_space(site, name):
    (site.node(name).data_dir.parent / "filler").unlink()


@remedy(r"member (n\d) has lost its data.*restore its data directory.*If the data is lost, .*`quorate (member remove)`, `quorate (member add)`")
def restore_or_replace(site, name, remove, add):
    node = site.node(name)
    node.kill()
    shutil.rmtree(node.data_dir)
    if site.unmounted.exists():
        site.unmounted.rename(node.data_dir)
        node.start()
        return
    run_until_accepted(site, *remove.split(), name)
    run_until_accepted(site, *add.split(), name, node.peer_url)
    site.restart(name, ["--initial-cluster-state=existing"])
    run_until_accepted(site, "member", "promote", name)  # as `member add` says


@remedy(r"member (n\d) belongs to another cluster.*move their data directories away, and start them with the right values")
def start_afresh(site, name):
    site.node(name).stop()
    site.node(name).data_dir.rename(site.unmounted)
    site.restart(name)


@remedy(r"start (n\d) with (--[\w-]+)")
def start_with_flag(site, name, flag):
    site.restart(name, [one for one in site.usual_flags[name] if one.startswith(flag)])


@remedy(r"run `quorate (member update (n\d)) PEER-URL` with an address from its --listen-peer-urls")
def update_peer_url(site, command, name):
    run_until_accepted(site, *command.split(), site.node(name).peer_url)


@remedy(r"do a rolling restart with the same value")
def rolling_restart(site):
    for node in site.cluster.nodes:
        site.restart(node.name)
        site.cluster.wait_healthy()


@remedy(r"member (n\d) .*raise the limit .*, and restart the member")
def restart_with_usual_limit(site, name):
    site.restart(name)
