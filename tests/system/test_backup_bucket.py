"""Backups in S3: outages, checksums, parallel reads, idle clusters, and credentials that expire."""

import collections
import itertools
import pathlib
import random
import re
import subprocess
import urllib.parse
from xml.sax.saxutils import escape

import pytest

from etcd_client import Client
from fake_aws import FakeAws, error
from processes import Cluster, wait_until
from ranges import RangeCluster, RawAndTxnNode
from raw_client import RawClient, TxnClient
from repository import S3Server

FOR_EVERY_PROTOCOL = False


@pytest.fixture
def aws():
    routes = [line for name in ("route", "ipv6_route") for path in pathlib.Path("/proc/net").glob(name) for line in path.read_text().splitlines()]
    if any(not {"lo", "Iface"} & set(line.split()) for line in routes):
        pytest.skip("needs a network without a route out: use `tests/verify/steps in_own_network`")
    with FakeAws() as server:
        yield server


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "c", 1) as one:
        yield one.start()


def keys_of(cluster):
    return list(Client(cluster.endpoints).range(b"\0", range_end=b"\0").kvs)


def test_the_data_is_exact_although_each_request_fails_first(tmp_path, aws):
    attempts, outage = collections.Counter(), iter([error(503, "SlowDown")] * 5)
    faults = itertools.cycle([error(500, "InternalError"), "drop", error(400, "RequestTimeout"), "truncate", error(429, "")])

    def fault(request):
        attempts[request.command, request.path] += 1
        if attempts[request.command, request.path] == 1:
            return next(faults)
        return next(outage, None) if "transactions-0" in request.path else None

    aws.fault, bucket = fault, aws.repository()
    with RangeCluster(tmp_path / "old", 1, node_type=RawAndTxnNode) as old:
        clients = RawClient(old.start()), TxnClient(old)
        for key_space in ("raw", "txn"):
            old.range("split", "1", "2", "--key-space", key_space)
        for client, key in itertools.product(clients, (b"0", b"1", b"2")):
            client.put(key, random.randbytes(300_000))  # a chunk for each range
        with bucket.archiver(old, "--interval=20ms"):
            bucket.wait_until_archived()
            etcd = Client(old.endpoints)
            wait_until(lambda: etcd.put(random.randbytes(8), b"v") and sum("log/" in name for name in list(aws.objects)) > 12, "segments")
            bucket.wait_until_archived()
        expected = keys_of(old), *(client.everything() for client in clients)
    assert len({path.split("/")[3] for _, path in attempts if "/data/" in path}) == 1, "no backup has failed"

    attempts.clear()
    with RangeCluster(tmp_path / "new", 1, node_type=RawAndTxnNode) as new:
        bucket.restore(new)
        assert (keys_of(new.start()), RawClient(new).everything(), TxnClient(new).everything()) == expected

    attempts.clear()
    faults, aws.latency, aws.most_at_once = itertools.repeat("garble"), 0.03, 0
    aws.fault = lambda request: None if "?" in request.path else fault(request)
    bucket.run("verify")
    assert aws.most_at_once > 1

    aws.fault = lambda request: error(503, "SlowDown")
    assert "503 SlowDown" in bucket.run("list", "--wait=1", code=1)


def pages_of_one_name(aws, element, parameter):
    """A fault: each page of a listing has one name. It names the next page in `element`, and `parameter` asks for that."""
    def page(request):
        query = dict(urllib.parse.parse_qsl(request.path.partition("?")[2]))
        if not query:
            return None
        prefix, after = query["prefix"], query.get(parameter, "<&>").removeprefix("<&>")
        names = sorted({prefix + one.removeprefix(prefix).split("/")[0] for one in aws.objects if one.startswith(prefix)})
        names = [name for name in names if name > after]
        more = f"<{element}>{escape('<&>' + names[0], {'>': '&#x3E;'})}</{element}>" if element and names[1:] else ""
        keys = "".join(f"<Key>{name}</Key>" for name in names[:1])
        return 200, f"<ListBucketResult><IsTruncated>{str(len(names) > 1).lower()}</IsTruncated>{more}{keys}</ListBucketResult>"

    return page


def test_a_listing_is_complete_or_an_error(aws, cluster):
    bucket = aws.repository()
    backups = [bucket.create(cluster) for _ in range(3)]
    for element, parameter in ("NextContinuationToken", "continuation-token"), ("NextMarker", "marker"):
        aws.fault = pages_of_one_name(aws, element, parameter)
        listed = bucket.run("list")
        assert all(backup in listed for backup in backups), element
    aws.fault = pages_of_one_name(aws, None, None)
    for verb in "list", "check", "verify":
        assert "is cut off after 1 names" in bucket.run(verb, code=1)


def test_a_permanent_error_is_not_retried(aws):
    bucket = aws.repository()
    aws.fault = lambda request: (400, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu-west-1</Region></Error>")
    assert "set AWS_REGION to eu-west-1" in bucket.run("list", code=1)
    assert aws.requests == {"GET": 1}

    aws.fault = lambda request: (407, "")
    bucket.variables |= {"AWS_ENDPOINT_URL": "https://s3.invalid", "https_proxy": aws.url, "no_proxy": "", "NO_PROXY": ""}
    assert "407" in bucket.run("list", "--wait=1", code=1)
    assert aws.requests == {"GET": 1, "credentials": 1}

    bucket.location = "s3://bucket/../other"
    assert "must not have . or .." in bucket.run("list", code=1)


def test_an_idle_cluster_rarely_uploads(aws, cluster):
    bucket, times = aws.repository(), []
    with bucket.archiver(cluster, "--interval=20ms"):
        bucket.wait_until_archived()
        aws.fault = lambda request: times.append(int(request.path.split("-")[-1])) if request.command == "PUT" and "/etcd-" in request.path and "/log/" in request.path else None
        wait_until(lambda: len(times) >= 3 and times[-1] - times[-2] >= 600 <= times[-2] - times[-3], "30 intervals between segments")


@pytest.mark.parametrize("source", ["web identity", "container", "instance"])
def test_credentials_are_renewed(tmp_path, aws, cluster, source):
    (token := tmp_path / "token").write_text(aws.identity)
    bucket = aws.repository(**{
        "web identity": {"AWS_WEB_IDENTITY_TOKEN_FILE": str(token), "AWS_ROLE_ARN": "arn:aws:iam::1:role/backup"},
        "container": {"AWS_CONTAINER_CREDENTIALS_FULL_URI": aws.url + "/container", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(token)},
        "instance": {"QUORATE_S3_INSTANCE_ROLE": "true"}}[source])

    def wait_for_upload():
        before = set(aws.objects)
        wait_until(lambda: set(aws.objects) - before, "an upload")

    with bucket.archiver(cluster, "--interval=5ms") as archiver:
        wait_until(lambda: "created" in archiver.log_path.read_text(), "the backup")
        assert len(aws.sessions) == 1
        with aws.lock:  # the session ends early, and the identity is rotated
            aws.identity, aws.lifetime, aws.sessions = "second", 2, []
            token.write_text("second\n")
        wait_until(lambda: len(aws.sessions) >= 2, "a renewal without a refusal")
        aws.fault = lambda request: None if request.path.startswith("/bucket/") else error(500, "")
        asked = aws.requests["credentials"]
        wait_until(lambda: aws.requests["credentials"] > asked, "a failed renewal")
        wait_for_upload()
    assert "not being archived" not in archiver.log_path.read_text()


def test_no_source_is_asked_unless_it_was_chosen(tmp_path, aws):
    assert "needs credentials" in aws.repository(AWS_REGION="eu-west-1").run("list", code=1)
    assert "needs credentials" in aws.repository(QUORATE_S3_INSTANCE_ROLE="true", AWS_EC2_METADATA_DISABLED="true").run("list", code=1)
    assert "cannot read a token" in aws.repository(QUORATE_S3_INSTANCE_ROLE="true", AWS_WEB_IDENTITY_TOKEN_FILE=str(tmp_path / "none")).run("list", "--wait=1", code=1)
    for host in ("127.0.0.1.invalid", "127.0.0.1:80@other.invalid"):
        assert "needs https" in aws.repository(AWS_CONTAINER_CREDENTIALS_FULL_URI=f"http://{host}/").run("list", code=1)
    assert not aws.requests


def test_a_real_server_accepts_temporary_keys_and_checksums(tmp_path, aws, cluster):
    with S3Server(tmp_path / "s3") as server:
        response = subprocess.check_output(["curl", "-fsS", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:sts", "--user", "tester:a/secret+key",
                                            "--data", "Action=AssumeRole&Version=2011-06-15", server.url + "/"], text=True)
        aws.real_keys = dict(re.findall(r"<(\w+)>([^<]+)<", response))
        bucket = aws.repository(AWS_ENDPOINT_URL=server.url, QUORATE_S3_INSTANCE_ROLE="true")
        bucket.create(cluster)
        bucket.run("verify")
