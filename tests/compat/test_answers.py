"""No field of an answer has a value that etcd never sends, because a client may divide by it.

`recorded/answers_of_etcd.txt` has what etcd 3.7.3 answers to the same questions; answers.py says how it was made.
"""

import difflib
import pathlib

from answers import transcript
from processes import Cluster

RECORDED = pathlib.Path(__file__).parent / "recorded" / "answers_of_etcd.txt"


def test_every_field_of_every_answer_is_as_etcd_has_it(tmp_path):
    with Cluster(tmp_path / "cluster", size=1) as cluster:
        ours = transcript(cluster.start().nodes[0].endpoint)
    theirs = RECORDED.read_text().splitlines()
    different = list(difflib.unified_diff(theirs, ours, "etcd", "Quorate", n=30, lineterm=""))
    assert not different, "\n".join(different)
