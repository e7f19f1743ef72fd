"""Container images as OCI archives, which nodes load without a registry."""

import hashlib
import io
import json
import platform
import re
import subprocess
import tarfile

from kube import programs

MEDIA_TYPE = "application/vnd.oci.image"


def _add(archive, name, content):
    entry = tarfile.TarInfo(name)
    entry.size = len(content)
    archive.addfile(entry, io.BytesIO(content))


def _layer(named_programs):
    files = {f"/usr/local/bin/{name}": path for name, path in named_programs.items()}
    for path in ("/bin/true", *named_programs.values()):  # Kubernetes needs the loader, although ldd calls it static
        listed = subprocess.run(["ldd", path], capture_output=True, text=True).stdout  # fails for a static program
        files |= {library: library for library in re.findall(r"(/\S+) \(0x", listed)}
    files["/bin/busybox"] = files["/bin/sh"] = next(programs.RUNTIME.glob("**/bin/busybox"))
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w", dereference=True) as layer:
        for name, path in files.items():
            layer.add(path, name)
    return content.getvalue()


def of_programs(path, named_programs):
    """Writes an image with these programs in /usr/local/bin, their libraries, and busybox. Its default command sleeps. Returns `path`."""
    with tarfile.open(path, "w") as archive:
        def add_blob(kind, content):
            digest = hashlib.sha256(content).hexdigest()
            _add(archive, f"blobs/sha256/{digest}", content)
            return {"mediaType": f"{MEDIA_TYPE}.{kind}", "digest": f"sha256:{digest}", "size": len(content)}

        layer = add_blob("layer.v1.tar", _layer(named_programs))
        config = add_blob("config.v1+json", json.dumps({
            "os": "linux", "architecture": {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()],
            "config": {"Env": ["PATH=/usr/local/bin:/bin"], "Cmd": ["busybox", "sleep", "inf"]},
            "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]}}).encode())
        manifest = add_blob("manifest.v1+json", json.dumps({"schemaVersion": 2, "config": config, "layers": [layer]}).encode())
        _add(archive, "index.json", json.dumps({"schemaVersion": 2, "manifests": [manifest]}).encode())
        _add(archive, "oci-layout", b'{"imageLayoutVersion": "1.0.0"}')
    return path


def copy_with_names(source, target, names):
    """Copies an archive of one image. containerd imports the copy under these names, each REGISTRY/REPOSITORY:TAG."""
    with tarfile.open(source) as original, tarfile.open(target, "w") as copy:
        for entry in original:
            if entry.name.removeprefix("./") != "index.json":
                copy.addfile(entry, original.extractfile(entry))
                continue
            index = json.load(original.extractfile(entry))
            (manifest,) = index["manifests"]
            index["manifests"] = [manifest | {"annotations": {"io.containerd.image.name": name}} for name in names]
            _add(copy, "index.json", json.dumps(index).encode())
