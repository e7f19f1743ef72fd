"""The launchers and clients of tests/harness. They have no type annotations, so they are imported by name."""

import importlib
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "harness"))

etcd_client = importlib.import_module("etcd_client")
processes = importlib.import_module("processes")
ranges = importlib.import_module("ranges")
repository = importlib.import_module("repository")
systems = importlib.import_module("systems")
zookeeper_wire = importlib.import_module("zookeeper_wire")
