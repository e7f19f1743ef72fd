"""Curator's recipes, with the Java client of ZooKeeper, while leaders are killed."""

import os
import pathlib
import subprocess

import pytest

from real_zookeeper import SHORT_LIVED
from zookeeper_tree import running_tree


@pytest.mark.skipif("QUORATE_PEER_ZOOKEEPER" not in os.environ, reason="no jars: ./dev check conformance fetches them")
def test_curators_recipes_work_while_leaders_are_killed(tmp_path):
    with running_tree(tmp_path / "cluster") as tree:
        command = ["java", *SHORT_LIVED, "-cp", f"{os.environ['QUORATE_PEER_ZOOKEEPER']}/*", pathlib.Path(__file__).with_name("CuratorRecipes.java"),
                   ",".join(f"127.0.0.1:{port}" for port in tree.ports)]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as recipes:
            assert recipes.stdout.readline() == "all recipes work\n"
            for _ in range(3):
                tree.lose_leader()
                print(file=recipes.stdin, flush=True)
                assert recipes.stdout.readline() == "all recipes work\n"
            assert recipes.communicate()[0] == "passed\n"
