"""Small file systems in memory, for nodes whose disks fill up. They need root."""

import contextlib
import shutil
import subprocess


@contextlib.contextmanager
def small_disks(directory, megabytes, inodes=100_000):
    """Mounts a file system for each size, and gives a data directory on each."""
    points = []
    try:
        for size in megabytes:
            point = directory / f"disk{len(points)}"
            point.mkdir(parents=True)
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}m,nr_inodes={inodes},mode=0700", "quorate-test", point], check=True)
            points.append(point)
        yield [point / "data" for point in points]
    finally:
        for point in points:
            subprocess.run(["umount", "-l", point], check=True)


def fill(data_dir, free_megabytes):
    """Takes all other space of a small disk, as another program would. Returns the file that holds it."""
    filler = data_dir.parent / "filler"
    subprocess.run(["fallocate", "-l", str(shutil.disk_usage(data_dir).free - (free_megabytes << 20)), filler], check=True)
    return filler
