"""A cluster for each module of the chart's tests, and a namespace for each test. A module's NODES is the size of its cluster."""

import os
import pathlib
import shlex
import sys

import pytest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[1] / folder) for folder in ("harness", "packages")]
pytest.register_assert_rewrite("clients", "release", "writers")

from kube import images  # noqa: E402
from kube.cluster import Cluster  # noqa: E402
from kube.commands import Operator  # noqa: E402
from release import REGISTRY, VERSION, Release  # noqa: E402
from test_packages import the_package  # noqa: E402


class NamedCluster(Operator):
    """An existing cluster. The tests drain a node, so they never use KUBECONFIG or ~/.kube."""

    def __init__(self, directory):
        assert "QUORATE_LOAD_IMAGE" in os.environ, 'QUORATE_KUBECONFIG also needs a command such as QUORATE_LOAD_IMAGE="kind load image-archive"'
        super().__init__(pathlib.Path(os.environ["QUORATE_KUBECONFIG"]).resolve(strict=True), directory)

    def load_image(self, archive, *names):
        named = self.directory / "image.tar"
        images.copy_with_names(archive, named, names)
        self.run(*shlex.split(os.environ["QUORATE_LOAD_IMAGE"]), named)


def packaged_image():
    return the_package("*-amd64-oci.tar")


@pytest.fixture(scope="module")
def cluster(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("cluster")
    if os.environ.get("QUORATE_KUBECONFIG"):
        yield NamedCluster(directory)
        return
    with Cluster(directory) as own:
        own.init(own.add_node(etcd_image=packaged_image()))
        while len(own.nodes) < request.module.NODES:
            own.join(own.add_node())
        own.add_volumes(30)
        yield own


@pytest.fixture
def release(request, cluster, tmp_path):
    cluster.load_image(packaged_image(), f"{REGISTRY}/quorate:{VERSION}", f"{REGISTRY}/quorate:next")
    with Release(cluster, tmp_path) as made:
        assert len(made.usable_nodes()) >= request.module.NODES, f"this test needs {request.module.NODES} nodes without taints"
        earlier_failures = request.session.testsfailed
        yield made
        if request.session.testsfailed > earlier_failures:
            made.print_state()
