"""kill -9 under load: every acknowledged write is on every node, and the history is linearizable."""

import time

from processes import wait_until
from verdict import judge
from workload import Workload

LEADER_KILLS = 50
PUTS_AFTER_EACH = 11


def test_fifty_leaders_killed_then_all_three(cluster, tmp_path):
    load = Workload(cluster, clients=8).start()
    for _ in range(LEADER_KILLS):
        before = load.acknowledged_puts()
        leader = cluster.leader()
        leader.kill()
        time.sleep(0.15)
        leader.start()
        wait_until(lambda: load.acknowledged_puts() >= before + PUTS_AFTER_EACH, "writes after a leader's death")
    cluster.kill_all()
    cluster.start()
    load.wait_for_puts(PUTS_AFTER_EACH)
    finding = judge(load, tmp_path / "history")
    assert not finding, finding
