"""A cluster leaves no trace on the host, and no command of the guide is forgotten."""

import multiprocessing
import os
import pathlib
import re
import signal

from fixtures import packaged_image

import guide
from kube import host
from kube.cluster import Cluster
from kube.commands import poll


def test_a_killed_test_leaves_nothing_behind(tmp_path):
    def die_with_a_cluster():
        os.setsid()
        with Cluster(tmp_path) as cluster:
            cluster.init(cluster.add_node(etcd_image=packaged_image()))
            assert any("kubepods" in line for line in host.state(tmp_path, os.getpid()) - before), "the check does not see the cluster"
            os.killpg(0, signal.SIGKILL)

    host.own_cgroups()  # with cgroup v2, this must precede the fork
    before = host.state(tmp_path, os.getpid())
    test = multiprocessing.get_context("fork").Process(target=die_with_a_cluster)
    test.start()
    test.join()
    assert test.exitcode == -signal.SIGKILL
    poll(lambda: host.is_unchanged(before, host.state(tmp_path, test.pid)), "the host is as before")  # a cgroup stays while it has a process


def test_each_block_of_the_guide_is_run():
    sources = "".join(file.read_text() for file in pathlib.Path(__file__).parent.glob("*.py"))
    assert {guide.block_with(text) for text in re.findall(r'\.follow\("(.*?)"', sources)} == set(guide.BLOCKS)
