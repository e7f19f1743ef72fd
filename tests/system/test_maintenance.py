"""The deployment guide's cluster gets new certificates and a member with a new name, under load, by the manual's own commands.

Loopback addresses and folders stand in for the machines, and `quorate reload` for `systemctl reload`, which runs it.
"""

import concurrent.futures
import itertools
import os
import re
import shutil
import subprocess
import threading

import grpc

from etcd_client import Client
from processes import BINARY, ROOT, Cluster, Node, free_ports, wait_until

FOR_EVERY_PROTOCOL = False
GUIDE = (ROOT / "docs/start/three-machines.md").read_text()
REPLACEMENT = (ROOT / "docs/operating/membership.md").read_text().partition("### Replacing a member under a new name")[2].partition("\n## ")[0]
CLIENT_PORT, PEER_PORT = free_ports(2)


def on_loopback(text):
    """All connections come from 127.0.0.1. The guide says to add such a source address to the certificates."""
    text = text.replace("subjectAltName=", "subjectAltName=IP:127.0.0.1,").replace("10.0.0.", "127.0.0.1")
    return text.replace(":2379", f":{CLIENT_PORT}").replace(":2380", f":{PEER_PORT}")


def block_of(text, language):
    return on_loopback(re.sub(r"(?m)^ +", "", re.search(rf"```{language}\n(.*?)```", text, re.S)[1]))


def make_certificates(folder, days):
    folder.mkdir()
    script = re.sub(r"-days \d+", f"-days {days}", block_of(GUIDE, "sh")).replace("in 1 2 3;", "in 1 2 3 4;")
    subprocess.run(["bash", "-ec", script], cwd=folder, check=True, capture_output=True)
    return folder


class Member(Node):
    @property
    def endpoint(self):
        return on_loopback(f"10.0.0.{self.number}:2379")

    @property
    def etc(self):
        return self.cluster.directory / f"{self.name}-etc"

    def arguments(self):
        return [BINARY, "serve"]

    def localize(self, text):
        return text.replace("/etc/quorate", str(self.etc)).replace("/etc/default/quorate", str(self.etc / "default"))

    def install(self, certificates, more=""):
        self.etc.mkdir()
        self.install_certificate(certificates)
        shutil.copy(certificates / "ca.crt", self.etc)
        lines = self.localize(block_of(GUIDE, "ini")).splitlines(keepends=True)
        own = "".join(lines[:5]).replace("=n1", f"={self.name}").replace("127.0.0.11", f"127.0.0.1{self.number}")
        (self.etc / "default").write_text(own + "".join(lines[5:]) + more)
        self.environment = {"QUORATE_ENVIRONMENT_FILE": str(self.etc / "default"), "ETCD_DATA_DIR": str(self.data_dir)}
        return self

    def install_certificate(self, certificates):
        for ending in ("crt", "key"):
            shutil.copy(certificates / f"{self.name}.{ending}", self.etc / f"member.{ending}")


class Workstation:
    def __init__(self, certificates, members):
        self.certificates, self.members, self.authorities = certificates, members, certificates / "ca.crt"

    def run(self, command):
        variables = {"ETCDCTL_ENDPOINTS": ",".join(f"https://{member.endpoint}" for member in self.members), "ETCDCTL_CACERT": self.authorities,
                     "ETCDCTL_CERT": self.certificates / "root.crt", "ETCDCTL_KEY": self.certificates / "root.key"}
        return subprocess.run([BINARY, *command.split()[1:]], env=os.environ | variables, capture_output=True, text=True, timeout=120)

    def repeat(self, command):
        def succeeds():
            done = self.run(command)
            print(f"$ {command}\n{done.stdout}{done.stderr}")
            findings = re.findall(r"(?m)^\d+\. \[.*", done.stdout)
            is_only_loopback = findings and all("advertises the client URL https://127." in one for one in findings)
            return done.returncode == 0 or is_only_loopback

        wait_until(succeeds, command)

    def connect(self, member):
        files = (self.authorities, self.certificates / "root.key", self.certificates / "root.crt")
        return Client(member.endpoint, credentials=grpc.ssl_channel_credentials(*(file.read_bytes() for file in files)))


def write_until(is_done, workstation, member, written):
    """Without retries. It keeps one connection from the start, and opens a new one for every tenth write."""
    lasting = workstation.connect(member)
    for number in itertools.count():
        client = lasting if number % 10 else workstation.connect(member)
        key = f"{member.name}/{number}".encode()
        client.put(key, b"value", timeout=60)
        written.append(key)
        if client is not lasting:
            client.close()
        if is_done.wait(0.005):
            return


def test_all_certificates_are_renewed_and_a_member_is_replaced_without_a_failed_write(tmp_path):
    old, new = make_certificates(tmp_path / "old", days=5), make_certificates(tmp_path / "new", days=825)
    both = tmp_path / "both.crt"
    both.write_text((old / "ca.crt").read_text() + (new / "ca.crt").read_text())
    written, is_done = ([], []), threading.Event()

    def finish_step():
        """Each writer makes a new connection in the meantime."""
        goals = [(keys, len(keys) + 12) for keys in written]
        wait_until(lambda: all(len(keys) >= goal for keys, goal in goals) or any(writer.done() for writer in writers), "more writes")
        workstation.repeat("quorate status")

    with Cluster(tmp_path / "c", 4, node_type=Member) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        n1, n2, n3, n4 = cluster.nodes
        workstation = Workstation(old, [member.install(old).start() for member in (n1, n2, n3)])
        workstation.repeat("quorate status")
        writers = [pool.submit(write_until, is_done, workstation, member, keys) for member, keys in zip((n1, n2), written, strict=True)]
        try:
            advice = workstation.run("quorate doctor").stdout
            assert "expire" in advice and "certificate authority" in advice and "no restart is needed" in advice, advice
            for member in workstation.members:
                shutil.copy(both, member.etc / "ca.crt")
            workstation.authorities = both
            finish_step()
            for member in workstation.members:
                member.install_certificate(new)
            workstation.certificates = new
            finish_step()
            for member in workstation.members:
                shutil.copy(new / "ca.crt", member.etc)
            workstation.authorities = new / "ca.crt"
            finish_step()
            wait_until(lambda: "expire" not in workstation.run("quorate doctor").stdout, "no certificate expires soon")

            assert n3.stop() == 0
            remove, add, promote, doctor = re.findall(r"\$ (.*)", on_loopback(REPLACEMENT))
            workstation.repeat(remove)
            workstation.repeat(add)
            for member in (n1, n2):
                script = member.localize("\n".join(re.findall(r"(?m)^ +# (.*)", REPLACEMENT)))
                subprocess.run(["sh", "-ec", script.replace("systemctl reload quorate", f"{BINARY} reload {member.process.pid}")], check=True)
            workstation.members = [n1, n2, n4.install(new, block_of(REPLACEMENT, "ini")).start()]
            workstation.repeat(promote)
            workstation.repeat(doctor)
            finish_step()

            filler = workstation.connect(n4)
            for number in range(100):
                filler.put(b"jobs/output/%d" % number, bytes(50_000), timeout=60)
            wait_until(lambda: "jobs/output/" in workstation.run("quorate usage").stdout, "usage names the prefix that fills the store")
        finally:
            is_done.set()
            for writer in writers:
                writer.result()
        assert "3 of 3 members reachable" in workstation.run("quorate status").stdout
        assert {one.key for one in workstation.connect(n4).range(b"n", range_end=b"o", timeout=60).kvs} == {*written[0], *written[1]}
        assert all(member.alive and member.log().count("ready to serve client requests") == 1 for member in (n1, n2))
        print(sum(map(len, written)), "writes")
