"""Keeps a cluster apart from the machine that runs it, and checks that it has left no trace there."""

import contextlib
import ctypes
import os
import pathlib
import re
import socket
import stat
import subprocess

from cgroups import new_cgroup_name, own_cgroups

CLONE_NEWNET = 0x40000000
#: The kernel changes these by itself.
VOLATILE_SYSCTLS = {"ns_last_pid", "perf_event_max_sample_rate", "tainted", "tcp_fastopen_key"}
#: Waits for the end of its input, and then removes the cgroups in its arguments. Their processes may take a while to exit.
REMOVE_CGROUPS = """
cat
for cgroup; do
  for attempt in $(seq 600); do
    find "$cgroup" -depth -type d -delete
    [ -d "$cgroup" ] || break
    sleep 0.2
  done
done
"""


@contextlib.contextmanager
def private_network():
    """Moves this thread to a new network namespace, and with it the threads and processes that it starts."""
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net") as former:
        if libc.unshare(CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "a Kubernetes cluster needs root, with the right to create namespaces")
        try:
            yield
        finally:
            if libc.setns(former.fileno(), CLONE_NEWNET) != 0:
                raise OSError(ctypes.get_errno(), "cannot return to the former network namespace")


@contextlib.contextmanager
def private_cgroups():
    """Yields a new cgroup below the caller's own in each hierarchy. A detached process removes them, even if the caller is killed."""
    name = new_cgroup_name()
    cgroups = [parent / name for parent in own_cgroups().values()]
    remover = subprocess.Popen(["setsid", "--fork", "sh", "-c", REMOVE_CGROUPS, "sh", *cgroups],
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    try:
        for cgroup in cgroups:
            cgroup.mkdir()
            if cgroup.parent == own_cgroups().get("cpuset"):  # in version 1, a new cpuset admits no process
                for file in ("cpuset.cpus", "cpuset.mems"):
                    (cgroup / file).write_text((cgroup.parent / file).read_text())
            # By default, a whole node would get only as much of a busy machine as one process. It gets as much as four.
            for file, weight in (("cpu.shares", "4096"), ("cpu.weight", "400")):
                if (cgroup / file).exists():
                    (cgroup / file).write_text(weight)
        yield cgroups
    finally:
        remover.communicate()


def _kernel_settings():
    read_write = stat.S_IRUSR | stat.S_IWUSR
    for file in (*pathlib.Path("/proc/sys").rglob("*"), *pathlib.Path("/sys/module").glob("*/parameters/*")):
        with contextlib.suppress(OSError):  # a folder, or a setting without a value
            if file.stat().st_mode & read_write == read_write and file.name not in VOLATILE_SYSCTLS:
                yield f"{file} = {file.read_text().strip()}"


def _cgroups(pid):
    for folder, children, _ in os.walk("/sys/fs/cgroup"):
        children[:] = [name for name in children if not re.match(rf"quorate-(?!{pid}-)", name)]  # not those of other tests
        yield folder


def state(directory, pid):
    """The state that the cluster of this directory and process could change, as a set of lines.

    Other programs create mounts and cgroups meanwhile, so these count only if a cluster could have given them their names.
    """
    of_a_cluster = re.compile(rf"kubelet|kubepods|k8s|containerd|cni-|/quorate-{pid}-| /(proc|sys|etc|opt|usr|var)\b|{re.escape(str(directory))}")
    mounts = pathlib.Path("/proc/self/mounts").read_text().splitlines()
    folders = ("/etc/kubernetes", "/etc/cni", "/opt/containerd", "/run/containerd", "/var/lib/kubelet", "/var/lib/etcd", "/var/log/pods")
    return {*_kernel_settings(), *filter(of_a_cluster.search, [*mounts, *_cgroups(pid)]), *filter(os.path.exists, folders),
            *(f"link {name}" for _, name in socket.if_nameindex()), f"hostname {socket.gethostname()}"}


def is_unchanged(before, after):
    """Compares two results of state(). New settings do not count: the kernel loads modules such as nf_conntrack on their first use."""
    return before <= after and all(line.startswith(("/proc/sys/", "/sys/module/")) for line in after - before)


@contextlib.contextmanager
def checked_unchanged(directory):
    before = state(directory, os.getpid())
    try:
        yield
    finally:
        after = state(directory, os.getpid())
        assert is_unchanged(before, after), f"the host has changed from {sorted(before - after)} to {sorted(after - before)}"
