"""Disks with real unreadable blocks. btrfs keeps a checksum of each block, and fails a read with EIO if it is wrong. They need root."""

import contextlib
import errno
import mmap
import os
import pathlib
import subprocess
from collections.abc import Iterator

BLOCK_BYTES = 4096
IMAGE_BYTES = 64 << 30  # sparse; a node keeps a part of its disk free


class Disk:
    """One loop-mounted btrfs."""

    def __init__(self, image: pathlib.Path, root: pathlib.Path) -> None:
        self.image = image
        self.root = root
        self.flipped: list[int] = []

    def break_block(self, path: pathlib.Path, offset: int, stays_cached: bool = False) -> None:
        """Changes the block of the file at `offset` on the device, and each other block with the same content.

        With `stays_cached`, ordinary reads succeed for as long as the page cache has the block.
        """
        offset -= offset % BLOCK_BYTES
        with open(path, "rb", buffering=0) as file:
            os.fsync(file.fileno())
            block = os.pread(file.fileno(), BLOCK_BYTES, offset)
            assert any(block), "a block of zeros cannot be found on the device"
            places = self._find(block)
            assert places, f"the device does not have that block of {path}"
            self._flip(places)
            self.flipped += places
            if not stays_cached:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
                try:
                    os.pread(file.fileno(), 1, offset)
                except OSError as error:
                    if error.errno == errno.EIO:
                        return
                raise AssertionError(f"reading {path} does not fail with EIO")

    def mend(self) -> None:
        """Makes the broken blocks readable again."""
        self._flip(self.flipped)
        self.flipped = []

    def _find(self, block: bytes) -> list[int]:
        places: list[int] = []
        with open(self.image, "rb") as image, mmap.mmap(image.fileno(), 0, prot=mmap.PROT_READ) as content:
            end = 0
            with contextlib.suppress(OSError):  # there is no data after the last hole
                while True:
                    start = os.lseek(image.fileno(), end, os.SEEK_DATA)
                    end = os.lseek(image.fileno(), start, os.SEEK_HOLE)
                    places += [at for at in range(start, end, BLOCK_BYTES) if content[at:at + len(block)] == block]
        return places

    def _flip(self, places: list[int]) -> None:
        with open(self.image, "r+b", buffering=0) as image:
            for at in places:
                os.pwrite(image.fileno(), bytes([os.pread(image.fileno(), 1, at)[0] ^ 1]), at)


@contextlib.contextmanager
def mounted_disk(root: pathlib.Path) -> Iterator[Disk]:
    """Mounts a new file system at `root`."""
    image = root.with_suffix(".img")
    root.mkdir()
    with open(image, "wb") as file:
        file.truncate(IMAGE_BYTES)
    try:
        subprocess.run(["mkfs.btrfs", "--quiet", "--nodiscard", image], check=True, capture_output=True)
        subprocess.run(["mount", "-o", "loop,max_inline=0", image, root], check=True)  # small files get blocks too
        try:
            yield Disk(image, root)
        finally:
            subprocess.run(["umount", "-l", root], check=True)
    finally:
        image.unlink()
