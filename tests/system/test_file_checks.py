"""Files that would keep a member from coming back are found while it still runs. src/node/health/file_findings_test.cc has all rules."""

import json
import re
import subprocess
import time

from certificates import Authority
from processes import BINARY, Cluster, output_when_well, wait_until

FOR_EVERY_PROTOCOL = False


def quorate(*words):
    return subprocess.run([BINARY, *words], capture_output=True, text=True, timeout=120)


def wait_for_finding(command, flags, kind):
    def found():
        return next((one for one in json.loads(quorate(command, "--json", *flags).stdout)["findings"] if one["kind"] == kind), None)

    return wait_until(found, f"{command} finds {kind}")


def test_peer_certificates_are_judged_as_they_are_on_disk(tmp_path):
    def refusal(kind):
        """All three commands name the defect. n1 is queried first, and knows nothing of the others' files."""
        headline = wait_for_finding("doctor", flags, kind)["headline"]
        status = quorate("status", *flags)
        assert status.returncode == 1 and kind in quorate("status", "--json", *flags).stdout, status
        wait_until(lambda: re.search("is not safe to stop: .*certificate", quorate("member", "can-stop", "n3", *flags).stdout), "a refusal")
        return headline

    def wait_until_well():
        wait_until(lambda: quorate("status", *flags).returncode == 0, "the cluster is healthy")
        assert quorate("member", "can-stop", "n3", "--wait=60", *flags).returncode == 0

    ours, other = Authority(tmp_path), Authority(tmp_path, "other")
    for name in ("server", "root", "n1", "n2", "n3"):
        ours.issue(name, name)
    trusted = ours.path("trusted-by-n3")
    trusted.write_text(ours.text)
    with Cluster(tmp_path / "c", tls_flags=ours.flags("server")) as cluster:
        for node in cluster.nodes:
            node.extra_flags = ours.flags(node.name, "peer-")
        n1, _, n3 = cluster.nodes
        n3.extra_flags.append(f"--peer-trusted-ca-file={trusted}")
        cluster.start().wait_linked()
        flags = [f"--endpoints=https://{n1.endpoint}", f"--cacert={ours.path('ca')}", f"--cert={ours.path('root')}", f"--key={ours.path('root-key')}"]
        logged = {node: len(node.log()) for node in cluster.nodes}  # of two members that dial each other, one may give up its handshake
        wait_until_well()

        ours.issue("n3", "n3", days=5)
        assert wait_for_finding("doctor", flags, "certificate_ends")["headline"] == "the peer certificate of member n3 expires in 5 days"
        expiry = n3.metric(f'quorate_certificate_expiry_timestamp_seconds{{port="peer",kind="certificate",file="{ours.path("n3")}"}}')
        assert round((expiry - time.time()) / 86400) == 5
        wait_until_well()

        ours.issue("n3", "n3", usage="serverAuth")
        assert "clientAuth" in refusal("peer_certificate_unusable")
        assert n3.get("/can-stop")[0] == 503 and n3.metric("quorate_restart_blocked") == 1

        ours.expire("n3")
        assert refusal("peer_certificate_expired") == "the peer certificate of member n3 has expired"

        trusted.write_text(ours.text + other.text)
        other.issue("n3", "n3")
        assert refusal("peer_certificate_untrusted").endswith("does not trust the peer certificate of n3")

        ours.issue("n3", "n3")
        wait_until_well()
        trusted.write_text(other.text)
        assert "add its CA to the CA file" in refusal("peer_certificate_unusable")

        trusted.unlink()
        assert str(trusted) in refusal("start_refused")

        trusted.write_text(ours.text)
        wait_until_well()
        assert n3.metric("quorate_restart_blocked") == 0
        assert not [node.name for node in cluster.nodes if "rejected connection" in node.log()[logged[node]:]], "our commands cause no warnings"


def test_auto_tls_is_probed_without_a_warning_in_the_log(tmp_path):
    with Cluster(tmp_path / "c", size=1, tls_flags=["--auto-tls", "--peer-auto-tls"]) as cluster:
        node = cluster.start().nodes[0]
        for _ in range(5):
            output_when_well("doctor", f"--endpoints=https://{node.endpoint}", "--insecure-skip-tls-verify")
        assert node.stop() == 0 and "rejected connection" not in node.log()


def test_a_certificate_that_names_no_user_does_not_need_the_root_role(tmp_path):
    authority = Authority(tmp_path)
    authority.issue("n1", "ann")
    with Cluster(tmp_path / "c", size=1, tls_flags=[*authority.flags("n1"), *authority.flags("n1", "peer-")]) as cluster:
        def etcdctl(line):
            subprocess.run(["etcdctl", f"--endpoints={cluster.endpoints}", *line.split()], check=True, capture_output=True)

        cluster.start()
        for line in ("user add root:secret", "role add root", "user grant-role root root", "auth enable"):
            etcdctl(line)
        flags = [f"--endpoints=https://{cluster.endpoints}", f"--cacert={authority.path('ca')}",
                 f"--cert={authority.path('n1')}", f"--key={authority.path('n1-key')}"]
        assert "is not a user. Any user will do: create it with `etcdctl user add NAME --no-password`" in quorate("status", *flags).stderr
        etcdctl("--user=root:secret user add ann --no-password")
        output_when_well("status", *flags)


def test_a_configuration_file_that_a_start_would_refuse(tmp_path):
    with Cluster(tmp_path / "c", size=1) as cluster:
        node = cluster.nodes[0]
        settings = {"name": node.name, "data-dir": node.data_dir, "listen-client-urls": f"http://{node.endpoint}",
                    "advertise-client-urls": f"http://{node.endpoint}", "listen-peer-urls": node.peer_url,
                    "initial-advertise-peer-urls": node.peer_url, "initial-cluster": f"{node.name}={node.peer_url}"}
        valid = "".join(f"{key}: {value}\n" for key, value in settings.items())
        file = tmp_path / "member.yml"
        file.write_text(valid)
        node.extra_flags = [f"--config-file={file}"]
        cluster.start()
        flags = [f"--endpoints={node.endpoint}"]
        for mistake in ("election-timeout: s3cret\n", "peer-transport-security: {cert-file: s3cret, key-file: s3cret}\n",
                        "quota-backend-bytes: s3cret\n", "heartbeat-interval: 900\n"):
            file.write_text(valid + mistake)
            headline = wait_for_finding("status", flags, "start_refused")["headline"]
            assert str(file) in headline and "s3cret" not in headline
            file.write_text(valid + "election-timeout: 2000\n")
            wait_until(lambda: node.metric("quorate_restart_blocked") == 0, "the file is valid again")
        output_when_well("status", *flags)
