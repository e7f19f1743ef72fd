"""A fixture that simulates a machine whose only address is ::1."""

import ctypes

import pytest

from network import Unavailable, run

CLONE_NEWNET = 0x40000000


@pytest.fixture
def ipv6_host():
    """Moves this thread into a new network namespace. New threads and processes inherit it; those of grpcio do not."""
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net") as original:
        if libc.unshare(CLONE_NEWNET) != 0:
            pytest.skip("needs network namespaces")
        try:
            run("ip", "link", "set", "lo", "up")
            run("ip", "address", "del", "127.0.0.1/8", "dev", "lo")
            run("ip", "route", "get", "::1")
        except (Unavailable, FileNotFoundError) as reason:
            pytest.skip(f"needs iproute2 and IPv6: {reason}")
        else:
            yield
        finally:
            assert libc.setns(original.fileno(), CLONE_NEWNET) == 0
