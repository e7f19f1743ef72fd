"""A disk whose power a test can cut. kill -9 keeps the page cache and so proves nothing about syncs; this removes it."""

import os
import shutil
import subprocess
import time

import pytest

IMAGE_BYTES = 1 << 30


def run(*command):
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


class PowerDomain:
    """One loop-mounted XFS."""

    def __init__(self, directory, name):
        self.image = directory / f"{name}.img"
        self.mount_point = directory / name
        self.mount_point.mkdir()
        with open(self.image, "wb") as image:
            image.truncate(IMAGE_BYTES)
        run("mkfs.xfs", "-q", str(self.image))
        self.mount()

    def mount(self):
        """Uses a new loop device each time. Another test's mount namespace may still hold the file system that was shut down.
        Mounting the same device again would bring that one back, and it fails every call."""
        device = run("losetup", "--find", "--show", str(self.image)).strip()
        try:
            run("mount", "-o", "nouuid", device, str(self.mount_point))
        finally:
            run("losetup", "--detach", device)  # takes effect when the device is no longer mounted

    def lose_power(self):
        """Removes everything that was not synced: XFS shuts down without writing its log or its data."""
        run("xfs_io", "-x", "-c", "shutdown", str(self.mount_point))

    def unmount(self):
        for _ in range(100):
            if subprocess.run(["umount", str(self.mount_point)], capture_output=True).returncode == 0:
                return
            time.sleep(0.05)
        raise AssertionError(f"cannot unmount {self.mount_point}")

    def remove(self):
        if os.path.ismount(self.mount_point):
            self.unmount()
        self.image.unlink()


def three_domains(directory):
    """The body of a fixture with a disk for each of three nodes. Skips the test if this machine cannot make them."""
    if os.geteuid() != 0 or shutil.which("mkfs.xfs") is None:
        pytest.skip("power loss needs root and xfsprogs")
    domains = []
    try:
        for name in ("n1", "n2", "n3"):
            domains.append(PowerDomain(directory, name))
    except (subprocess.CalledProcessError, OSError) as error:
        for domain in domains:
            domain.remove()
        pytest.skip(f"this machine has no loop devices: {error}")
    yield domains
    for domain in domains:
        domain.remove()
