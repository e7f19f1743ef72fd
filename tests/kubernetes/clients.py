"""Clients of all APIs. They reach the pods through `kubectl port-forward`, which works with any cluster."""

import base64
import contextlib
import json
import re
import ssl
import subprocess
import tempfile
import types
import urllib.error
import urllib.request

import kazoo.client

from kube.commands import SECONDS, poll
from processes import wait_for
from raw_client import RawClient, TxnClient
from release import PASSWORDS


class Forwards(contextlib.ExitStack):
    """Local addresses of the pods' ports, until the end of the context."""

    def __init__(self, release):
        super().__init__()
        self._release = release
        self._forwards = {}  # (pod, port): (process, address)

    def address(self, pod, port):
        process, address = self._forwards.get((pod, port), (None, None))
        if process is None or process.poll() is not None:  # kubectl exits if the pod resets a connection
            process, address = self._forwards[pod, port] = self._start(pod, port)
        return address

    def _start(self, pod, port):
        log = self.enter_context(tempfile.TemporaryFile("a+"))
        command = [*self._release.prefix, "kubectl", "port-forward", "--address=127.0.0.1", pod, f":{port}"]
        process = self.enter_context(subprocess.Popen(command, stdout=log, stderr=log))
        self.callback(process.kill)

        def announced():
            log.seek(0)
            assert process.poll() is None, log.read()
            return re.search(r"Forwarding from (\S+) ", log.read())

        return process, wait_for(announced, SECONDS, f"port {port} of {pod} is forwarded")[1]


def _tikv_client(kind, port, forwards):
    class Forwarded(kind):
        def _call(self, address, path, fields):
            if address.startswith("quorate-"):  # the DNS name of a range's leader
                address = forwards.address(address.partition(".")[0], port)
            return super()._call(address, path, fields)

    return Forwarded(types.SimpleNamespace(addresses_of=lambda _: [forwards.address("quorate-0", port)]))


class Clients:
    """Use the APIs that `values` enable. With TLS, they leave out those of TiKV."""

    def __init__(self, release, values, authority=None):
        self._release, self._authority = release, authority
        self._has_users, self._has_zookeeper = "etcd" in values, "zookeeper" in values
        self._has_tikv = "tikv" in values and not authority
        self._keys = set()

    def check_after(self, step, replicas):
        """Writes a key through the first pod, and checks through the last one that the keys of all earlier steps are there too."""
        self._release.wait_until_ready(replicas)
        last = f"quorate-{replicas - 1}"
        self._keys.add(step)
        assert "header" in self.etcd("kv/put", key=f"/app/{step}")
        assert self.etcd_keys("/app/", last) == {f"/app/{key}" for key in self._keys}
        if self._has_zookeeper:
            self._zookeeper("quorate-0", "ensure_path", f"/app/{step}")
            assert set(self._zookeeper(last, "get_children", "/app")) == self._keys
        if self._has_tikv:
            with Forwards(self._release) as forwards:
                for client in (_tikv_client(RawClient, 20160, forwards), _tikv_client(TxnClient, 21160, forwards)):
                    client.put(step.encode(), b"value")
                    assert {key.decode() for key in client.everything()} == self._keys
        assert len(self.member_ids()) == replicas

    def etcd(self, call, user="app", pod="quorate-0", **fields):
        """The response, or the status of a refusal. Other errors are retried."""
        request = {name: base64.b64encode(value.encode()).decode() if isinstance(value, str) else value for name, value in fields.items()}

        def attempt():
            with Forwards(self._release) as forwards:
                headers = {}
                try:
                    if user and self._has_users:
                        login = {"name": user, "password": PASSWORDS[user]}
                        headers["Authorization"] = self._post(forwards.address(pod, 2379), "auth/authenticate", login, {})["token"]
                    return self._post(forwards.address(pod, 2379), call, request, headers)
                except urllib.error.HTTPError as error:
                    return error.code < 500 and error.code

        return poll(attempt, call)

    def etcd_keys(self, folder, pod="quorate-0"):
        response = self.etcd("kv/range", pod=pod, key=folder, range_end=folder.removesuffix("/") + "0")
        return {base64.b64decode(one["key"]).decode() for one in response.get("kvs", [])}

    def member_ids(self):
        members = self.etcd("cluster/member/list", "root")["members"]
        assert not any(member.get("isLearner") for member in members)
        return {member["name"]: member["ID"] for member in members}

    def _post(self, address, path, body, headers):
        scheme, context = "http", None
        if self._authority:
            scheme, context = "https", ssl.create_default_context(cafile=self._authority.path("ca"))
            context.load_cert_chain(self._authority.path("client"), self._authority.path("client-key"))
            context.check_hostname = False  # the address is a forward's
        request = urllib.request.Request(f"{scheme}://{address}/v3/{path}", json.dumps(body).encode(), headers)
        with urllib.request.urlopen(request, timeout=60, context=context) as response:
            return json.load(response)

    def _zookeeper(self, pod, call, *arguments):
        port, tls = 2181, {}
        if self._authority:
            path = self._authority.path
            port, tls = 2281, {"use_ssl": True, "ca": str(path("ca")), "certfile": str(path("client")), "keyfile": str(path("client-key"))}

        def attempt():
            with Forwards(self._release) as forwards:
                client = kazoo.client.KazooClient(forwards.address(pod, port), timeout=40, **tls)
                try:
                    client.start()
                    client.sync("/")
                    return [getattr(client, call)(*arguments)]
                except (kazoo.exceptions.KazooException, client.handler.timeout_exception):
                    return None
                finally:
                    client.stop()
                    client.close()

        return poll(attempt, call)[0]
