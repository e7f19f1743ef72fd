"""Packs and unpacks the stored data of earlier versions, as text files."""

import base64
import io
import os
import pathlib
import tarfile

from processes import ROOT

ARCHIVES = ROOT / "tests/system/formats/clusters"
FULL_SIZE = "QUORATE.size"  # a header in the archives: the size of a file with its trailing zeros


def unpack(archive: pathlib.Path, folder: pathlib.Path, part: str = "") -> pathlib.Path:
    """Extracts the archive, or only its folder `part`, and returns what it has extracted."""
    with tarfile.open(fileobj=io.BytesIO(base64.b64decode(archive.read_text())), mode="r:xz") as packed:
        for member in packed:
            if not part or member.name.split("/")[0] == part:
                packed.extract(member, folder)
                if FULL_SIZE in member.pax_headers:
                    os.truncate(folder / member.name, int(member.pax_headers[FULL_SIZE]))
    return folder / part


def pack(folder: pathlib.Path, archive: pathlib.Path) -> None:
    """Leaves out owners, times, RocksDB's text logs, and the zeros at the end of each file."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:xz") as out:
        for path in sorted(path for path in folder.rglob("*") if not path.match("engine/LOG*")):
            member = tarfile.TarInfo(str(path.relative_to(folder)))
            content = path.read_bytes() if path.is_file() else b""
            member.type, member.mode = (tarfile.REGTYPE, 0o600) if path.is_file() else (tarfile.DIRTYPE, 0o700)
            member.size = len(content.rstrip(b"\0"))
            member.pax_headers = {FULL_SIZE: str(len(content))} if member.size < len(content) else {}
            out.addfile(member, io.BytesIO(content))
    archive.write_bytes(base64.encodebytes(packed.getvalue()))
