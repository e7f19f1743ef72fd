"""An older and a newer program send each other snapshots.

    snapshots.py OLD NEW
"""

import pathlib
import sys
import tempfile

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TESTS / "harness"), str(TESTS / "system")]

from processes import Cluster, wait_for  # noqa: E402
from test_snapshot import FLAGS, leave_behind, said, wait_equal  # noqa: E402


def transfer(sender, receiver):
    with tempfile.TemporaryDirectory() as directory, Cluster(directory, extra_flags=FLAGS, binary=sender) as cluster:
        away = cluster.nodes[0]
        away.binary = receiver
        cluster.start()
        leave_behind(cluster, 400, "a/", away)
        away.start()
        wait_for(lambda: said(away, "snapshot installed"), 60, "a snapshot installed")
        wait_equal(cluster)


def main(old, new):
    transfer(sender=old, receiver=new)
    transfer(sender=new, receiver=old)
    print("snapshots arrived in both directions")


if __name__ == "__main__":
    main(*sys.argv[1:])
