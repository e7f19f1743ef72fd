"""Memory that must not grow with what a member has done before, and the diagnosis of a member that lacks CPU."""

import concurrent.futures
import contextlib
import json
import subprocess
import threading

import grpc
from cgroups import cpu_limit
from etcd_client import Client, pb
from processes import BINARY, Cluster, wait_until

FOR_EVERY_PROTOCOL = False


def put_all(link, keys, value):
    link.txn(pb.TxnRequest(success=[pb.RequestOp(request_put=pb.PutRequest(key=key, value=value)) for key in keys]), timeout=60)


def test_changes_of_the_leader_keep_no_receive_blocks(tmp_path):
    """From about 400 terms on, the first message of a term is large enough to share its receive block."""
    changes = 600
    with Cluster(tmp_path) as cluster, contextlib.ExitStack() as stack:
        links = [stack.enter_context(contextlib.closing(Client(node.endpoint))) for node in cluster.start().nodes]
        ids = [link.status().header.member_id for link in links]

        def resident_bytes_after_changes():
            for _ in range(changes):
                leader = ids.index(wait_until(lambda: links[0].status().leader, "a leader"))
                with contextlib.suppress(grpc.RpcError):  # the first member may not have heard of the last change
                    links[leader].move_leader(ids[(leader + 1) % len(ids)])
            return cluster.nodes[0].resident_bytes()

        before = resident_bytes_after_changes()
        assert resident_bytes_after_changes() - before < changes * 10_000


def test_a_member_at_its_cpu_limit_says_so(tmp_path):
    is_over = threading.Event()

    def load(number):
        with contextlib.closing(Client(cluster.nodes[0].endpoint)) as link:
            while not is_over.is_set():
                with contextlib.suppress(grpc.RpcError):
                    put_all(link, [b"%d/%d" % (number, key) for key in range(128)], b"value")

    def kinds_of_findings():
        doctor = subprocess.run([BINARY, "doctor", "--json", f"--endpoints={cluster.endpoints}"], capture_output=True, text=True, timeout=60)
        return {finding["kind"] for finding in json.loads(doctor.stdout or "{}").get("findings", [])}

    with cpu_limit(0.05) as prefix, Cluster(tmp_path, 1) as cluster, concurrent.futures.ThreadPoolExecutor() as threads:
        cluster.nodes[0].prefix = prefix
        cluster.start()
        try:
            loads = [threads.submit(load, number) for number in range(4)]
            kinds = wait_until(lambda: "cpu_limit_reached" in (found := kinds_of_findings()) and found, "the diagnosis")
        finally:
            is_over.set()
        assert "disk_slow" not in kinds
        for one in loads:
            one.result()
        wait_until(lambda: "cpu_limit_reached" not in kinds_of_findings(), "an idle member has enough")
