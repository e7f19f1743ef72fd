"""A real systemd, as process 1 of a throwaway machine: own namespaces, a cgroup below the caller's, and a root directory in memory.

The machine sees this one's /usr, and can change nothing of it. It has only loopback, and only the units that a test installs. Needs root.
"""

import contextlib
import pathlib
import re
import subprocess

from cgroups import new_cgroup_name
from processes import wait_until

# $1: an empty directory; $2: a directory that the machine sees as /host.
_BOOT = r"""
set -eu
mount -t tmpfs -o mode=755 root "$1"
cd "$1"
mkdir -p usr .usr/upper .usr/work .old proc sys dev run tmp host opt var/tmp var/lib var/log etc/systemd/system etc/default
chmod 1777 tmp var/tmp
mount -t overlay -o lowerdir=/usr,upperdir=.usr/upper,workdir=.usr/work usr usr
ln -s usr/bin usr/sbin usr/lib usr/lib64 .
mount --bind -o ro "$2" host
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 dev dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev/
ln -s pts/ptmx dev/ptmx
echo root:x:0:0::/:/bin/sh >etc/passwd
echo root:x:0: >etc/group
echo 127.0.0.1 localhost >etc/hosts
tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
for target in sysinit basic multi-user; do
  printf '[Unit]\nDefaultDependencies=no\n' >etc/systemd/system/$target.target
done
printf '[Manager]\nDefaultStandardOutput=inherit\nDefaultLimitCORE=0\n' >etc/systemd/system.conf
pivot_root . .old
umount --lazy /.old
exec env -i container=test SYSTEMD_UNIT_PATH=/etc/systemd/system SYSTEMD_GENERATOR_PATH=/none SYSTEMD_ENVIRONMENT_GENERATOR_PATH=/none \
  "$(command -v setpriv)" --bounding-set=-sys_time,-sys_module,-sys_boot,-sys_rawio \
  /usr/lib/systemd/systemd --unit=multi-user.target --log-target=null
"""


def _own_cgroup():
    """In version 2's hierarchy, which a machine with version 1 has too."""
    mount = subprocess.check_output(["findmnt", "--first-only", "--noheadings", "--types=cgroup2", "--output=TARGET"], text=True).strip()
    return pathlib.Path(mount, re.search(r"^0::/(.*)", pathlib.Path("/proc/self/cgroup").read_text(), re.M)[1])


class Machine:
    """A context manager. `shared` is visible as /host, and read-only."""

    def __init__(self, directory, shared):
        self._directory, self._shared = directory, shared
        self._cgroup = _own_cgroup() / new_cgroup_name()

    def __enter__(self):
        self._directory.mkdir()
        with contextlib.ExitStack() as cleanup:
            self._cgroup.mkdir()
            cleanup.callback(self._remove_cgroup)
            unshare = subprocess.Popen(["sh", "-c", 'echo $$ >"$0" && exec "$@"', self._cgroup / "cgroup.procs",
                                        "setpriv", "--pdeathsig=KILL",  # the machine ends with a test that is killed
                                        "unshare", "--mount", "--pid", "--net", "--uts", "--ipc", "--cgroup", "--kill-child",
                                        "sh", "-c", _BOOT, "boot", self._directory, self._shared], stdin=subprocess.DEVNULL)
            cleanup.callback(unshare.wait)
            cleanup.callback(unshare.kill)

            def booted():
                assert unshare.poll() is None, "systemd has exited"
                init = self._cgroup / "init.scope/cgroup.procs"
                return init.exists() and init.read_text().split()

            wait_until(booted, "systemd has moved to its cgroup")
            self._pid = pathlib.Path(f"/proc/{unshare.pid}/task/{unshare.pid}/children").read_text().strip()
            wait_until(lambda: self.run("systemctl is-system-running || true") == "running\n", "systemd is running")
            self._cleanup = cleanup.pop_all()
        return self

    def __exit__(self, *_):
        self._cleanup.close()

    def _remove_cgroup(self):
        wait_until(lambda: "populated 0" in (self._cgroup / "cgroup.events").read_text(), "the machine's processes have ended")
        for folder, _, _ in self._cgroup.walk(top_down=False):
            folder.rmdir()

    def run(self, script, input=""):
        """Runs shell commands as root, and returns their output. Each must succeed."""
        done = subprocess.run(["nsenter", "--all", f"--target={self._pid}", "env", "-i", "PATH=/usr/sbin:/usr/bin", "sh", "-ec", script],
                              input=input, capture_output=True, text=True, timeout=120)
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout

    def show(self, unit):
        """The unit's properties by name."""
        return dict(line.split("=", 1) for line in self.run(f"systemctl show --all {unit}").splitlines() if "=" in line)
