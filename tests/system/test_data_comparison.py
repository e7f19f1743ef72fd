"""The members compare their data while clients write and compact, and find no difference."""

import contextlib
import json
import time

from etcd_client import Client, pb
from processes import Cluster, wait_for


def test_equal_members_raise_no_alarm(tmp_path):
    flags = ["--feature-gates=InitialCorruptCheck=true,CompactHashCheck=true", "--corrupt-check-time=200ms",
             "--compact-hash-check-time=200ms", "--log-level=debug"]
    with Cluster(tmp_path / "c", extra_flags=flags) as cluster:
        cluster.start().wait_linked()
        with contextlib.closing(Client(cluster.nodes[0].endpoint)) as client:
            end = time.monotonic() + 3
            revision = 0
            while time.monotonic() < end:
                for number in range(50):
                    revision = client.put(b"key%d" % (number % 7), b"x" * number).header.revision
                client.delete(b"key3")
                client.compact(revision - 20)
            alarms = client.call("Maintenance", "Alarm", pb.AlarmRequest(), pb.AlarmResponse)
            assert not alarms.alarms

        def comparisons():
            lines = [json.loads(line) for node in cluster.nodes for line in node.log().splitlines()]
            assert not [line for line in lines if line["msg"].startswith("data inconsistency detected")]
            return [line for line in lines if line.get("members compared") == "3 of 3"]

        assert wait_for(comparisons, 10, "a comparison of all three members")
        # A member that restarts compares itself before it is ready.
        cluster.nodes[2].kill()
        cluster.nodes[2].start()
        wait_for(cluster.nodes[2].ready, 20, "ready after the comparison")
