"""`quorate bench put` on nodes that it starts itself and on given ones, and its errors."""

import re
import signal
import subprocess

import pytest

from etcd_client import Client
from processes import BINARY, wait_until

pytestmark = pytest.mark.fixed_timeout

FOR_EVERY_PROTOCOL = False

STAGES = ["receive", "leader's sync", "send", "follower's sync", "response", "execution", "client", "all"]
#: One after the other, so they add up to the total. The leader's sync runs in parallel.
IN_LINE = [name for name in STAGES if name not in ("leader's sync", "all")]


def bench(*arguments, cwd=None):
    return subprocess.run([BINARY, "bench", "put", *arguments], cwd=cwd, capture_output=True, text=True, timeout=60)


def stages_of(text):
    rows = re.findall(r"^  ([a-z' ]+?) +(\d+)   ", text, re.MULTILINE)
    return {name: int(us) for name, us in rows}


def test_starts_three_nodes_of_its_own_and_leaves_nothing_behind(tmp_path):
    done = bench("--total", "200", "--stages", cwd=tmp_path)
    assert done.returncode == 0, done.stderr
    stages = stages_of(done.stdout)
    assert list(stages) == STAGES
    assert abs(sum(stages[name] for name in IN_LINE) - stages["all"]) <= len(IN_LINE) or stages["client"] == 0
    assert min(stages["leader's sync"], stages["follower's sync"], stages["client"]) > 0
    assert list(tmp_path.iterdir()) == []


def test_measures_given_endpoints(cluster):
    endpoints = [node.endpoint for node in cluster.nodes]
    done = bench("--total", "50", "--value-bytes", "10", "--endpoints", ",".join(endpoints))
    assert done.returncode == 0, done.stderr
    first, second = done.stdout.splitlines()
    assert first == f"50 sequential puts of 10 bytes to the leader {cluster.leader().endpoint}"
    assert re.fullmatch(r"mean \d+ us, p50 \d+, p99 \d+, max \d+: \d+ puts/s", second)


@pytest.mark.parametrize("is_interrupted", [False, True])
def test_deletes_its_keys_and_no_others(cluster, is_interrupted):
    def keys():
        return [one.key for one in client.range(b"\0", range_end=b"\0").kvs]

    client = Client(cluster.nodes[0].endpoint)
    others = [b"/quorate-bench/of-another-run/key", b"key"]
    for key in others:
        client.put(key, b"value")
    command = [BINARY, "bench", "put", "--total", "100000000" if is_interrupted else "10", "--endpoints", cluster.endpoints]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as run:
        try:
            if is_interrupted:
                wait_until(lambda: len(keys()) > len(others), "the first put")
                run.send_signal(signal.SIGINT)
            _, said = run.communicate(timeout=60)
        finally:
            run.kill()
    assert keys() == others
    assert run.returncode == is_interrupted and "keys under /quorate-bench/" in said and "deleted the keys" in said, said


def test_says_what_is_missing(cluster):
    follower = next(node for node in cluster.nodes if node is not cluster.leader())
    done = bench("--endpoints", follower.endpoint)
    assert (done.returncode, done.stderr) == (1, "quorate bench: none of the endpoints is the leader: list all members in --endpoints\n")
    done = bench("--endpoints", "nowhere")
    assert (done.returncode, done.stderr) == (2, "quorate bench: endpoint `nowhere`: must be host:port, as in 127.0.0.1:2379, or unix:PATH\n")
