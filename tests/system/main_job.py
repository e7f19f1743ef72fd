"""The main job: `quorate dev up`, a put, a backup to MinIO, and a restore. The steps newest/* run it with other builds and libraries."""

import re
import subprocess

from etcd_client import Client
from processes import BINARY, Cluster
from repository import S3Server

FOR_EVERY_PROTOCOL = False


def test_a_put_survives_a_backup_and_a_restore(tmp_path):
    def dev(verb):
        return subprocess.check_output([BINARY, "dev", verb, "--data-dir", tmp_path / "dev"], text=True, timeout=300)

    with S3Server(tmp_path / "s3") as server:
        bucket = server.repository()
        try:
            endpoints = re.findall(r"^n\d +\d+ +\S+ +http://(\S+)", dev("up"), re.M)
            assert len(endpoints) == 3
            Client(endpoints[0]).put(b"greeting", b"hello")
            bucket.run("create", f"--endpoints={','.join(endpoints)}")
        finally:
            dev("down")
        server.add_objects("some/prefix/manifests/0-", 1000)  # so that a request for a second page must be signed
        with Cluster(tmp_path / "restored") as restored:
            bucket.restore(restored, "--services=etcd")
            assert Client(restored.start().nodes[0].endpoint).range(b"greeting").kvs[0].value == b"hello"
