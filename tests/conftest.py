import pathlib
import sys

import pytest

TESTS = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(TESTS / "harness"), str(TESTS / "system")]

from processes import BINARY, Cluster, choose_consensus, consensus, protocols  # noqa: E402


def pytest_addoption(parser):
    parser.addoption("--consensus", help="the protocol that clusters run, of those of `quorate protocol list`")


def pytest_configure(config):
    config.addinivalue_line("markers", "fixed_timeout: the test needs a leader that stays even if the machine stalls")
    config.addinivalue_line("markers", "only_with(protocol): the test is deselected when clusters run another protocol")
    Cluster.mixes_client_threads = True
    try:
        choose_consensus(config.getoption("--consensus"))
    except ValueError as error:
        raise pytest.UsageError(str(error))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    Cluster.has_fixed_timeout = item.get_closest_marker("fixed_timeout") is not None


def protocol_of(item, default):
    """The only protocol with which a test runs, or None if it runs with each."""
    if mark := item.get_closest_marker("only_with"):
        return mark.args[0]
    if not getattr(item.module, "FOR_EVERY_PROTOCOL", True):
        return default
    return None


def pytest_collection_modifyitems(config, items):
    """A module with FOR_EVERY_PROTOCOL = False does not depend on the protocol. It runs only with the default one."""
    chosen, default = consensus(), protocols()[0]
    left_out = [item for item in items if protocol_of(item, default) not in (None, chosen)]
    config.hook.pytest_deselected(items=left_out)
    items[:] = [item for item in items if item not in left_out]


@pytest.fixture(scope="session", autouse=True)
def _binary():
    assert BINARY.exists(), f"{BINARY} is missing: run ./dev build first"


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "cluster") as made:
        yield made.start()
