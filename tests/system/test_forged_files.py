"""A file from outside is hostile input: repositories, snapshots and directories to import."""

import gzip
import http.server
import os
import resource
import struct
import subprocess
import threading
import zlib

import pytest

from processes import BINARY, Cluster
from raw_client import encode
from repository import Repository
from test_backup_repository import client_of
from test_lasting_faults import needs_root
from zookeeper_wire import OPEN_ACL, acl, data, text

FOR_EVERY_PROTOCOL = False
ID = "20200101T000000Z-00000000"
ESCAPE = "\x1b]0;owned\x07"


def run(*words, code=1, before=()):
    """Returns all output, which must be printable. The process gets 4 GiB of address space."""
    done = subprocess.run([*before, BINARY, *map(str, words)], capture_output=True, timeout=120,
                          preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (4 << 30, 4 << 30)))
    output = done.stdout + done.stderr
    assert done.returncode == code and all(byte == 10 or 32 <= byte < 127 for byte in output), output[-2000:]
    return output.decode()


# ---- repositories


def crc32c(content):
    crc = 0xFFFFFFFF
    for byte in content:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc ^ 0xFFFFFFFF


def zstd_frame(size, blocks):
    """`blocks` are (size, bytes). One byte for a larger size is repeated."""
    frame = b"\x28\xb5\x2f\xfd\xa0" + struct.pack("<I", size)
    for number, (length, content) in enumerate(blocks, 1):
        frame += (length << 3 | (len(content) < length) << 1 | (number == len(blocks))).to_bytes(3, "little") + content
    return frame


def forge(folder, name, content=b"", frame=None):
    body = b"QBAK\x01" + bytes([len(name)]) + name.encode() + b"\0" + (frame or zstd_frame(len(content), [(len(content), content)]))
    (folder / name).parent.mkdir(parents=True, exist_ok=True)
    (folder / name).write_bytes(body + struct.pack("<I", crc32c(body)))


def manifest(service="etcd", timeline="1-1", time_ms=1577836800000, chunks=0):
    return encode([(1, encode([(1, ID.encode()), (2, service.encode()), (3, timeline.encode()), (4, time_ms), (9, chunks)]))])


def test_a_forged_manifest_writes_nothing_outside_the_repository(tmp_path):
    repository, outside = tmp_path / "repository", tmp_path / "outside"
    outside.mkdir()
    with Cluster(tmp_path / "c", 1) as cluster:
        client_of(cluster.start()).put(b"key", b"value")
        genuine = Repository(repository).create(cluster)
    forge(repository, f"manifests/{ID}", manifest("x\nthe attacker's line\n/../../../../outside/forged"))
    run("backup", "prune", repository, "--keep=5", code=0)
    assert not list(outside.iterdir())
    assert f"manifests/{ID} is malformed: the service 'x\\x0athe" in run("backup", "verify", repository)
    assert f"from backup {genuine}" in run("restore", repository, "--data-dir", tmp_path / "restored", code=0)
    assert f"deleted backup {ID}" in run("backup", "prune", repository, "--backup", ID, code=0)


@pytest.mark.parametrize("content, frame, error", [
    (manifest(timeline=ESCAPE), None, "the timeline '\\x1b]0;owned\\x07'"),
    (manifest(time_ms=2**63 - 1), None, "the time is 9223372036854775807; the limit is"),
    (manifest(chunks=2**62), None, "the number of chunks is 4611686018427387904; the limit is"),
    (manifest() * 2, None, "the service 'etcd' has two parts"),
    (b"", zstd_frame(12 << 23, [(12 << 13, b"\n")] * 1024), "the number of parts is 8388608; the limit is 16"),
    (b"", zstd_frame(200 << 20, [(1, b"x")]), "has no size in its zstd frame, or one above"),
], ids=["timeline", "time", "chunks", "twice", "parts", "size"])
def test_an_error_names_the_manifest_and_the_field(tmp_path, content, frame, error):
    forge(tmp_path, f"manifests/{ID}", content, frame)
    output = run("backup", "verify", tmp_path)
    assert f"manifests/{ID}" in output and error in output


@pytest.mark.parametrize("link", ["manifests", "data", f"data/{ID}", "check"])
def test_no_command_follows_a_link_to_a_folder(tmp_path, link):
    repository, outside = tmp_path / "repository", tmp_path / "outside"
    forge(repository, f"manifests/{ID}", manifest())
    for folder in (f"data/{ID}", "check"):
        (repository / folder).mkdir(parents=True)
        (repository / folder / "probe").write_text("precious")
    (repository / link).rename(outside)
    (repository / link).symlink_to(outside)
    before = {path: path.is_file() and path.read_bytes() for path in outside.rglob("*")}
    repository = Repository(repository)
    outputs = [repository.run(*words, code=None) for words in (["check"], ["verify"], ["prune", "--keep=5"], ["prune", "--backup", ID])]
    assert {path: path.is_file() and path.read_bytes() for path in outside.rglob("*")} == before
    assert any(f"{link}' is a symbolic link" in output for output in outputs)


def test_an_object_must_be_a_regular_file_of_limited_size(tmp_path):
    forge(tmp_path / "outside", f"manifests/{ID}", manifest())
    (path := tmp_path / "repository" / "manifests" / ID).parent.mkdir(parents=True)
    for make in (os.mkfifo, lambda at: at.symlink_to(tmp_path / "outside" / "manifests" / ID), lambda at: at.symlink_to("/dev/zero")):
        make(path)
        assert f"{ID}' is not a regular file" in run("backup", "list", tmp_path / "repository")
        path.unlink()
    with open(path, "wb") as file:
        file.truncate(1 << 36)
    assert "has 68719476736 bytes; the limit is" in run("backup", "list", tmp_path / "repository")


def test_a_bucket_cannot_name_other_objects_or_list_for_ever():
    requests, token = [], ""

    class Bucket(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            keys = [f"p/data/{ID}/{name}" for name in ("own", "..", "../../../other", "%2e%2e%2fother", "x?acl")]
            body = "".join(f"<Key>{key}</Key>" for key in keys) + token + "</ListBucketResult>"
            self.send_response(200)
            self.end_headers()
            self.wfile.write(body.encode())

        def do_DELETE(self):
            requests.append(self.path)
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_):
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Bucket) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        bucket = Repository("s3://b/p", {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{server.server_port}", "AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b"})
        token = f"<Prefix>p/data/{ID}/</Prefix>"
        bucket.run("prune", "--keep=1")
        assert requests == [f"/b/p/manifests/{ID}", f"/b/p/log/{ID}/none", f"/b/p/data/{ID}/own"]
        token = "<NextContinuationToken>again</NextContinuationToken>"
        assert "does not end" in bucket.run("list", code=1)
        server.shutdown()


# ---- files to import


def znode(path, value=b"", owner=0):
    return text(path) + data(value) + struct.pack(">5q3i2q", -1, 1, 1, 0, 0, 0, 0, 0, owner, 1)


SNAPSHOT_HEAD = b"ZKSN" + struct.pack(">iq2i", 2, -1, 0, 0)


def snapshot(*znodes):
    content = SNAPSHOT_HEAD + b"".join(znodes) + text("/")
    return content + struct.pack(">q", zlib.adler32(content)) + text("/")


def log(*transactions):
    payloads = [struct.pack(">qi2qi", 1, 0, zxid, 0, kind) + body for zxid, (kind, body) in enumerate(transactions, 2)]
    return b"ZKLG" + struct.pack(">iq", 2, 0) + b"".join(struct.pack(">q", zlib.adler32(one)) + data(one) + b"B" for one in payloads)


def creation(path, is_ephemeral=False):
    return 1, text(path) + data(b"") + acl(OPEN_ACL) + bytes([is_ephemeral]) + bytes(4)


def nested_multi(depth):
    return 14, b"".join(struct.pack(">3i", 1, 14, 12 * level + 4) for level in reversed(range(depth))) + bytes(4)


def import_tree(tmp_path, files, **options):
    (folder := tmp_path / "zookeeper").mkdir()
    for name, content in ({"snapshot.1": snapshot(znode(""))} | files).items():
        content(folder / name) if callable(content) else (folder / name).write_bytes(content)
    return run("import", "zookeeper", folder, "--accept=lost-writes", "--data-dir", tmp_path / "member", **options)


def zeros_after(head):
    return lambda path: path.write_bytes(gzip.compress(head) + gzip.compress(bytes(1 << 24)) * 512)


def sparse(path):
    with open(path, "wb") as file:
        file.write(log() + b"torn")
        file.seek(80 << 20)
        file.write(b"more")
        file.truncate(1 << 36)


TREES = {
    "escape": ({"snapshot.1": snapshot(znode(f"/{ESCAPE}/a"))}, "snapshot.1", "the path '/\\x1b]0;owned\\x07/a'"),
    "no name": ({"snapshot.1": snapshot(znode("/a"), znode("/a/", owner=1)), "log.2": log((-11, b""))}, "snapshot.1", "'/a/' is malformed"),
    "repeated": ({"snapshot.2.gz": zeros_after(SNAPSHOT_HEAD), "log.1": log()}, "snapshot.2.gz", "the node '/' occurs twice"),
    "long record": ({"snapshot.2.gz": zeros_after(SNAPSHOT_HEAD + b"\x7f\xff\xff\xff"), "log.1": log()}, "snapshot.2.gz", "more than 67108864 bytes"),
    "nested": ({"log.2": log(nested_multi(200_000))}, "log.2", "of type 14 cannot be read"),
    "children": ({"log.2": log(creation("/a", True), creation("/a/b"))}, "zookeeper", "the ephemeral node '/a' has children"),
    "lookalikes": ({"log.2": log() + b"\xff" * 13 + (bytes(8) + struct.pack(">i", 13 << 17) + b"B") * (1 << 18)}, "log.2", "cannot be read"),
    "sparse": ({"log.2": sparse}, "log.2", "more than 67108864 bytes"),
    "zeros": ({"log.2": lambda path: (path.write_bytes(log()), os.truncate(path, 1 << 40))}, "log.2", "bytes of zeros follow"),
    "fifo log": ({"log.2": os.mkfifo}, "log.2", "is not a regular file"),
    "fifo snapshot": ({"snapshot.1": os.mkfifo}, "snapshot.1", "is not a regular file"),
    "device": ({"log.2": lambda path: path.symlink_to("/dev/zero")}, "log.2", "is not a regular file"),
    "epoch": ({"log.2": log(), "currentEpoch": b"9" * 18}, "currentEpoch", "is not a number from 0 to"),
}


@pytest.mark.parametrize("name", TREES)
def test_forged_files_of_zookeeper_are_refused(tmp_path, name):
    files, file, error = TREES[name]
    output = import_tree(tmp_path, files)
    assert f"{file}'" in output and error in output


def test_a_log_cannot_delete_the_built_in_znodes(tmp_path):
    assert "5 nodes" in import_tree(tmp_path, {"log.2": log((2, text("/zookeeper")), creation("/a"))}, code=0)


def test_an_import_in_place_follows_no_planted_link(tmp_path):
    (victim := tmp_path / "victim").mkdir()
    (victim / "precious").touch()
    (folder := tmp_path / "data" / "version-2").mkdir(parents=True)
    (folder / "snapshot.1").write_bytes(snapshot(znode("")))
    os.mkfifo(folder / "log.7fffffffffffffff.new")
    (leftover := tmp_path / "data" / "quorate.restoring").mkdir()
    (leftover / "log").symlink_to(victim)
    (config := tmp_path / "zoo.cfg").write_text(f"dataDir={folder.parent}\nclientPort=2181\n")
    run("import", "zookeeper", "--zookeeper-config", config, code=0)
    assert (victim / "precious").exists() and (folder / "log.7fffffffffffffff").is_file()


@needs_root
def test_a_snapshot_cannot_decompress_beyond_the_memory(tmp_path):
    limit = "mount -t tmpfs none /sys/fs/cgroup && cd /sys/fs/cgroup && mkdir memory && echo 33554432 | tee memory.max >memory/memory.limit_in_bytes"
    large = gzip.compress(snapshot(*(znode(f"/{number}", bytes(1 << 20)) for number in range(40))))
    output = import_tree(tmp_path, {"snapshot.2.gz": large, "log.1": log()}, before=["unshare", "--mount", "sh", "-c", limit + ' && exec "$@"', "-"])
    assert "snapshot.2.gz': its znodes need more than" in output


def test_forged_files_of_etcd_are_refused(tmp_path):
    (member := tmp_path / "etcd" / "member" / "snap").mkdir(parents=True)
    (wal := member.parent / "wal" / f"{0:016}-{0:016}.wal").parent.mkdir()
    os.mkfifo(database := member / "db")
    command = ("import", "etcd", tmp_path / "etcd", "--data-dir", tmp_path / "member")
    assert "db' is not a regular file" in run(*command)
    assert "db' is not a regular file" in run("snapshot", "status", database)
    database.unlink()
    with Cluster(tmp_path / "c", 1) as cluster:
        client_of(cluster.start()).put(b"key", b"v" * 3000)
        client_of(cluster).put(b"other", b"small")
        run("snapshot", "save", database, f"--endpoints={cluster.endpoints}", code=0)
    wal.symlink_to("/dev/zero")
    assert ".wal' is not a regular file" in run(*command)
    wal.unlink()
    sparse(wal)
    assert ".wal' has 68719476736 bytes; the limit is" in run(*command)

    whole = database.read_bytes()
    page = whole.index(b"v" * 3000) // 4096 * 4096
    overlapping = bytearray(whole)
    overlapping[page + 32:page + 48] = struct.pack("<4I", 0, 17, 17, 3000)  # the second element shares the first one's bytes
    too_late = whole.replace(struct.pack(">q", 3) + b"_", struct.pack(">q", 2**63 - 1) + b"_")
    for content, error in ((overlapping, "the elements of a page overlap"), (too_late, "a revision is 9223372036854775807.0")):
        database.write_bytes(content)
        assert error in run("snapshot", "status", database, "--skip-hash-check")
