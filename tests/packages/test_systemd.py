"""The tarball's unit under a real systemd, installed as docs/operating/packages.md says. The Debian package has the same unit."""

import pathlib
import re
import subprocess
import sys
import time

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "harness"))

from processes import HANG_SECONDS, wait_for  # noqa: E402
from systemd import Machine  # noqa: E402

WATCHDOG_SECONDS = 3  # the unit's 30 would make each test take a minute
PRELOAD = "Environment=LD_PRELOAD=/usr/lib/slow_host.so"


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    folder = tmp_path_factory.mktemp("shared")
    (tarball,) = (ROOT / "build/package").glob("*-amd64.tar.xz")
    (folder / "quorate").mkdir()
    subprocess.run(["tar", "-C", folder / "quorate", "--strip-components=1", "-xf", tarball], check=True)
    subprocess.run(["cc", "-shared", "-fPIC", "-o", folder / "slow_host.so", pathlib.Path(__file__).with_name("slow_host.c")], check=True)
    return folder


@pytest.fixture
def machine(tmp_path, shared):
    guide = (ROOT / "docs/operating/packages.md").read_text()
    installation = re.search(r"### Running the tarball under systemd.*?```sh\n(.*?)```", guide, re.S)[1]
    with Machine(tmp_path / "root", shared) as machine:
        machine.run("cp -r /host/quorate /opt/ && cp /host/slow_host.so /usr/lib/")
        machine.run(installation)
        yield machine
        print(machine.run("tail -n 10 /var/log/quorate"))


def start(machine, *settings):
    """Adds lines to the unit's [Service], as `systemctl edit` does, and starts it."""
    lines = ["[Service]", "StandardOutput=append:/var/log/quorate", f"WatchdogSec={WATCHDOG_SECONDS}", *settings]
    machine.run("mkdir /etc/systemd/system/quorate.service.d && cat >/etc/systemd/system/quorate.service.d/test.conf", "\n".join(lines))
    machine.run("systemctl daemon-reload && systemctl start --no-block quorate")


def wait_until(machine, condition, what):
    """Returns all the states that the unit was seen in, until one meets the condition."""
    states = []
    wait_for(lambda: time.sleep(0.1) or states.append(machine.show("quorate")) or condition(states[-1]), HANG_SECONDS, what)
    return states


def serves(state):
    return (state["ActiveState"], state["StatusText"]) == ("active", "serving")


def restarts(state):
    return int(state["NRestarts"])


def outlast_the_watchdog(machine, activity):
    """Waits until the member has been at this activity for longer than the watchdog's timeout. Returns the states during it."""
    first = wait_until(machine, lambda state: activity in state["StatusText"], activity)[-1]
    end_us = int(first["WatchdogTimestampMonotonic"]) + (WATCHDOG_SECONDS + 1) * 10**6
    states = wait_until(machine, lambda state: int(state["WatchdogTimestampMonotonic"]) > end_us or restarts(state) > 0, "the timeout passes")
    assert restarts(states[-1]) == 0
    return states


def test_a_slow_start_shows_its_progress_and_outlasts_the_watchdog(machine):
    start(machine, PRELOAD)
    wait_until(machine, serves, "the first start")
    machine.run("for key in $(seq 10); do head -c 1000000 /dev/urandom | etcdctl --command-timeout=60s put $key; done")
    machine.run("touch /run/slow && systemctl restart --no-block quorate")
    states = outlast_the_watchdog(machine, "starting: reading the log and the store (read ")
    machine.run("rm /run/slow")
    assert restarts(wait_until(machine, serves, "the slow start ends")[-1]) == 0
    assert len({state["StatusText"] for state in states if "reading the log" in state["StatusText"]}) > 1
    assert machine.run("etcdctl --command-timeout=60s get 10 --keys-only").split() == ["10"]


def test_a_member_that_hangs_is_restarted_while_it_serves_and_while_it_starts(machine):
    start(machine, PRELOAD)
    wait_until(machine, serves, "the first start")
    machine.run("etcdctl --command-timeout=60s put key value && touch /run/hang")
    wait_until(machine, lambda state: restarts(state) >= 2, "the loop hangs, and then the next start")
    machine.run("rm /run/hang")
    wait_until(machine, serves, "a start that does not hang")
    assert machine.run("etcdctl --command-timeout=60s get key --print-value-only") == "value\n"


def test_a_member_that_has_served_may_wait_outside_its_loop(machine):
    """The process closes its node, as it does for a quarantine or the recovery of a quorum. By then the watchdog is armed."""
    other = "n2=http://127.0.0.2:2380\n"
    machine.run("cat >/etc/members", "n1=http://localhost:2380\n" + other)
    machine.run("cat >>/etc/default/quorate", "ETCD_NAME=n1\nETCD_MEMBERS_FILE=/etc/members\n")
    start(machine)
    machine.run("quorate serve --name=n2 --data-dir=/tmp/n2 --members-file=/etc/members "
                "--listen-peer-urls=http://127.0.0.2:2380 --initial-advertise-peer-urls=http://127.0.0.2:2380 "
                "--listen-client-urls=http://127.0.0.2:2379 --advertise-client-urls=http://127.0.0.2:2379 >/tmp/n2.log 2>&1 &")
    machine.run("quorate member bootstrap /etc/members")
    wait_until(machine, serves, "the first start")
    machine.run("cat >/etc/members.new && mv /etc/members.new /etc/members", other)
    outlast_the_watchdog(machine, "waiting for other members")


def test_a_member_keeps_trying_until_its_address_appears(machine):
    machine.run("cat >>/etc/default/quorate", "ETCD_LISTEN_CLIENT_URLS=http://10.0.0.1:2379\nETCD_ADVERTISE_CLIENT_URLS=http://10.0.0.1:2379\n")
    start(machine, "RestartSec=100ms")
    default_limit = 5
    wait_until(machine, lambda state: restarts(state) > default_limit, "more failed starts than systemd allows by default")
    machine.run("ip address add 10.0.0.1/32 dev lo")
    wait_until(machine, serves, "a start with the address")
    machine.run("etcdctl --endpoints=10.0.0.1:2379 --command-timeout=60s put key value")


def test_a_reload_reads_the_environment_file_and_fails_if_that_is_bad(machine):
    start(machine)
    process = wait_until(machine, serves, "the first start")[-1]["MainPID"]
    machine.run("echo \"ETCD_LOG_LEVEL = 'debug'\" >>/etc/default/quorate && systemctl reload quorate")
    assert "log-level=debug, was info" in machine.run("cat /var/log/quorate")
    machine.run("echo ETCD_LOG_LEVEL=loud >>/etc/default/quorate && if systemctl reload quorate; then false; fi")
    wait_for(lambda: "would not start again" in machine.run("quorate doctor || true"), HANG_SECONDS, "doctor reports the file")
    machine.run("sed -i /^ETCD_LOG_LEVEL/d /etc/default/quorate && chmod 600 /etc/default/quorate && if systemctl reload quorate; then false; fi")
    wait_for(lambda: "would not start again" not in machine.run("quorate doctor || true"), HANG_SECONDS, "systemd reads the file as root")
    machine.run(f"chmod 644 /etc/default/quorate && quorate reload {process}")
    assert "log-level=info, was debug" in machine.run("cat /var/log/quorate")
    assert machine.show("quorate")["MainPID"] == process


def test_a_seccomp_profile_may_refuse_newer_system_calls(machine):
    start(machine, "SystemCallFilter=~epoll_pwait2", "SystemCallErrorNumber=EPERM")
    states = wait_until(machine, lambda state: serves(state) or restarts(state) > 0, "the start")
    assert restarts(states[-1]) == 0
    machine.run("systemctl stop quorate")
    assert machine.show("quorate")["Result"] == "success"
