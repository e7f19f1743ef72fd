"""The JSON gateway answers as etcd's does.

`recorded/gateway_answers_of_etcd.txt` has what etcd 3.7.3 answers to the same requests; gateway_answers.py says how it was made.
"""

import difflib
import json
import pathlib
import shutil
import subprocess

import pytest
from gateway_answers import Questions, base64_of, transcript
from processes import Cluster

FOR_EVERY_PROTOCOL = False
RECORDED = pathlib.Path(__file__).parent / "recorded" / "gateway_answers_of_etcd.txt"


def test_answers_are_as_etcd_has_them(tmp_path):
    with Cluster(tmp_path / "cluster", size=1) as cluster:
        ours = transcript(cluster.start().nodes[0].endpoint)
    theirs = RECORDED.read_text().splitlines()
    different = list(difflib.unified_diff(theirs, ours, "etcd", "Quorate", n=3, lineterm=""))
    assert not different, "\n".join(different)


def test_a_lock_of_etcdctl_excludes_one_of_the_service(tmp_path):
    if shutil.which("etcdctl") is None:
        pytest.skip("no etcdctl")
    with Cluster(tmp_path / "cluster", size=1) as cluster:
        endpoint = cluster.start().nodes[0].endpoint
        questions = Questions(endpoint)
        holder = subprocess.Popen(["etcdctl", f"--endpoints={endpoint}", "lock", "shared"], stdout=subprocess.PIPE,
                                  env={"ETCDCTL_API": "3", "PATH": "/usr/bin:/bin"})
        assert holder.stdout.readline().startswith(b"shared/")
        connection, answer = questions.open("/v3/lock/lock", {"name": base64_of("shared")},
                                            {"Grpc-Timeout": "300m"})
        assert answer.status == 504, "etcdctl has it"
        connection.close()
        holder.terminate()
        holder.wait()
        connection, answer = questions.open("/v3/lock/lock", {"name": base64_of("shared")})
        assert answer.status == 200, answer.read()
        assert json.loads(answer.read())["key"].startswith(base64_of("shared/")[:8])
        connection.close()
