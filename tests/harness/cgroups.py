"""Real memory and CPU limits, as a container has them. Each cgroup is below the caller's own, so outer limits still apply.

Version 1 needs root. Version 2 needs a delegated cgroup without other processes: `systemd-run --user --scope -p Delegate=yes COMMAND`.
"""

import contextlib
import functools
import itertools
import os
import pathlib
import re
import signal
import threading

from processes import wait_until

_NUMBERS = itertools.count()


@functools.cache
def own_cgroups():
    """The cgroups that this process was started in, by the controllers of their hierarchies. Version 2 has one, with the key ""."""
    own = dict(re.findall(r"^\d+:([^:]*):/(.*)", pathlib.Path("/proc/self/cgroup").read_text(), re.M))
    if "memory" in own:
        return {controllers: pathlib.Path("/sys/fs/cgroup", controllers.removeprefix("name="), path) for controllers, path in own.items() if controllers}
    parent = pathlib.Path("/sys/fs/cgroup", own[""])
    if parent.name == "harness":  # an ancestor has already left the delegated cgroup
        parent = parent.parent
    if "memory" not in (parent / "cgroup.subtree_control").read_text().split():
        # In version 2, a cgroup that limits its children cannot have processes itself.
        if (parent / "cgroup.procs").read_text().split() != [str(os.getpid())]:
            raise RuntimeError("this test needs a delegated cgroup: start the command with systemd-run --user --scope -p Delegate=yes "
                               "tests/verify/steps with_delegated_cgroup")
        (parent / "harness").mkdir(exist_ok=True)
        (parent / "harness" / "cgroup.procs").write_text(str(os.getpid()))
        for controller in (parent / "cgroup.controllers").read_text().split():
            (parent / "cgroup.subtree_control").write_text(f"+{controller}")
    return {"": parent}


def new_cgroup_name():
    return f"quorate-{os.getpid()}-{next(_NUMBERS)}"


def _parent():
    return own_cgroups().get("memory") or own_cgroups()[""]


class MemoryCgroup:
    """A context manager. The limit includes the page cache, and there is no swap. Processes that remain at the end are killed."""

    def __init__(self, limit_bytes):
        self.limit_bytes = int(limit_bytes)
        self.path = _parent() / new_cgroup_name()
        #: The words before a command that run it in this cgroup, for Node.prefix.
        self.prefix = ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(self.path / "cgroup.procs")]
        #: The highest sample of used_bytes(). The kernel's own peak includes the page cache, which fills any limit.
        self.peak_bytes = 0
        self._is_version_1 = (_parent() / "memory.limit_in_bytes").exists()
        self._is_over = threading.Event()
        self._sampler = threading.Thread(target=self._sample, daemon=True)

    def __enter__(self):
        self.path.mkdir()
        limit, swap = ("memory.limit_in_bytes", "memory.swappiness") if self._is_version_1 else ("memory.max", "memory.swap.max")
        (self.path / limit).write_text(str(self.limit_bytes))
        if (self.path / swap).exists():
            (self.path / swap).write_text("0")
        self._sampler.start()
        return self

    def __exit__(self, *_):
        self._is_over.set()
        self._sampler.join()
        wait_until(self._remove, f"{self.path} is removed")

    def used_bytes(self):
        """Anonymous memory, which the kernel cannot reclaim."""
        return self._figure("memory.stat", "rss" if self._is_version_1 else "anon")

    def cache_bytes(self):
        """The page cache, including mapped files."""
        return self._figure("memory.stat", "cache" if self._is_version_1 else "file")

    def oom_kills(self):
        return self._figure("memory.oom_control" if self._is_version_1 else "memory.events", "oom_kill")

    def _figure(self, file, name):
        return int(re.search(rf"^{name} (\d+)", (self.path / file).read_text(), re.M)[1])

    def _sample(self):
        while not self._is_over.wait(0.05):
            self.peak_bytes = max(self.peak_bytes, self.used_bytes())

    def _remove(self):
        with contextlib.suppress(OSError):
            # A process of another PID namespace is listed as 0.
            for pid in filter(None, map(int, (self.path / "cgroup.procs").read_text().split())):
                os.kill(pid, signal.SIGKILL)
            self.path.rmdir()
        return not self.path.exists()


@contextlib.contextmanager
def cpu_limit(cores, period_us=20_000):
    """Yields the words before a command that limit it to this share of a core, for Node.prefix. The command must end first.

    The kernel's default period of 100 ms stops a saturated node for as long as a heartbeat interval.
    """
    quota_us = int(cores * period_us)
    version_1 = [path for controllers, path in own_cgroups().items() if "cpu" in controllers.split(",")]
    path = (version_1[0] if version_1 else own_cgroups()[""]) / new_cgroup_name()
    path.mkdir()
    try:
        limits = {"cpu.cfs_period_us": period_us, "cpu.cfs_quota_us": quota_us} if version_1 else {"cpu.max": f"{quota_us} {period_us}"}
        for file, value in limits.items():
            (path / file).write_text(str(value))
        yield ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(path / "cgroup.procs")]
    finally:
        path.rmdir()


@contextlib.contextmanager
def memory_limits(nodes, limit_bytes):
    """Gives each node a cgroup of its own for all later starts, and yields the cgroups."""
    with contextlib.ExitStack() as stack:
        cgroups = [stack.enter_context(MemoryCgroup(limit_bytes)) for _ in nodes]
        for node, cgroup in zip(nodes, cgroups):
            node.prefix = [*cgroup.prefix, *node.prefix]
        yield cgroups
