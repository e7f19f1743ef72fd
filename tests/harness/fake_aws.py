"""A loopback server that plays S3, STS, the container endpoint and the instance metadata service, with faults. It checks no signature."""

import base64
import collections
import contextlib
import hashlib
import http.server
import json
import threading
import time
import urllib.parse

from repository import Repository, utc

ROLES = "/latest/meta-data/iam/security-credentials/"


def error(status, code):
    return status, f"<Error><Code>{code}</Code><Message>injected</Message></Error>"


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(ConnectionError):  # commands get killed
            super().handle()

    def serve(self):
        aws, self.body = self.server, self.rfile.read(int(self.headers.get("Content-Length", 0)))
        is_s3 = self.path.startswith("/bucket/")
        with aws.lock:
            aws.requests[self.command if is_s3 else "credentials"] += 1
            aws.running += 1
            aws.most_at_once = max(aws.most_at_once, aws.running)
        time.sleep(aws.latency)
        with aws.lock:
            aws.running -= 1
            fault = aws.fault(self)
            status, body = fault if isinstance(fault, tuple) else (self.s3 if is_s3 else self.credentials)()
        body = body.encode() if isinstance(body, str) else body
        self.close_connection = fault in ("drop", "truncate")
        if fault != "drop":
            self.send_response(status)
            self.send_header("Content-Length", len(body))
            self.end_headers()
            self.wfile.write({"truncate": body[:len(body) // 2], "garble": body[::-1]}.get(fault, body))

    do_GET = do_PUT = do_POST = do_DELETE = do_CONNECT = serve

    def s3(self):
        objects, (name, _, query) = self.server.objects, self.path.removeprefix("/bucket/").partition("?")
        if "Credential=static/" not in self.headers["Authorization"] and self.headers["x-amz-security-token"] not in self.server.sessions:
            return error(400, "ExpiredToken")
        if query:
            prefix = urllib.parse.parse_qs(query)["prefix"][0]
            names = {one.removeprefix(prefix).split("/")[0] for one in objects if one.startswith(prefix)}
            return 200, "<ListBucketResult>" + "".join(f"<Key>{prefix}{one}</Key>" for one in names) + "</ListBucketResult>"
        if self.command == "GET":
            return (200, objects[name]) if name in objects else error(404, "NoSuchKey")
        if self.command == "DELETE":
            objects.pop(name, None)
        elif self.server.needs_checksum and self.headers["Content-MD5"] != base64.b64encode(hashlib.md5(self.body).digest()).decode():
            return error(400, "InvalidRequest")
        else:
            objects[name] = self.body
        return 200, ""

    def credentials(self):
        aws = self.server
        if (self.command, self.path) == ("PUT", "/latest/api/token"):
            return 200, aws.identity
        form = dict(urllib.parse.parse_qsl(self.body.decode()))
        shown = {"/sts": form.get("WebIdentityToken"), "/container": self.headers["Authorization"],
                 **dict.fromkeys((ROLES, ROLES + "backup"), self.headers["X-aws-ec2-metadata-token"])}
        if shown.get(self.path) != aws.identity:
            return error(403, "AccessDenied")
        if self.path == ROLES:
            return 200, "backup"
        aws.sessions.append(token := f"session/{aws.requests['credentials']}+=")
        keys = aws.real_keys or {"AccessKeyId": "temporary", "SecretAccessKey": "secret", "SessionToken": token,
                                 "Expiration": utc(int(time.time() + aws.lifetime) * 1000)}
        if self.path == "/sts":
            return 200, "".join(f"<{tag}>{value}</{tag}>" for tag, value in keys.items())
        return 200, json.dumps({tag.removeprefix("Session"): value for tag, value in keys.items()}).replace("/", "\\/")

    def log_message(self, *_):
        pass


class FakeAws(http.server.ThreadingHTTPServer):
    """`fault(request)` returns None, an error(), or what happens to the response: "drop", "truncate" or "garble"."""

    request_queue_size = 128

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url, self.lock = f"http://127.0.0.1:{self.server_port}", threading.Lock()
        self.objects, self.needs_checksum, self.latency, self.fault = {}, True, 0, lambda request: None
        self.identity, self.sessions, self.lifetime, self.real_keys = "first+identity", [], 3600, None
        self.requests, self.running, self.most_at_once = collections.Counter(), 0, 0

    def repository(self, **variables):
        """With static keys, unless there are `variables`. The real metadata address is never used."""
        keys = dict.fromkeys(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), "" if variables else "static")
        return Repository("s3://bucket", {"AWS_ENDPOINT_URL": self.url, "AWS_ENDPOINT_URL_STS": self.url + "/sts",
                                          "AWS_EC2_METADATA_SERVICE_ENDPOINT": self.url, **keys, **variables})

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
