"""How users start etcd: flags, variables and files of public installations. Each must start, accept a put and answer a
get."""

import contextlib
import os
import subprocess
import urllib.request

import grpc

from certificates import Authority
from etcd_client import Client
from processes import BINARY, CALL_SECONDS, free_ports, wait_until

FOR_EVERY_PROTOCOL = False

# {c}, {p}, {m}: free ports for clients, peers and metrics; {d}: a directory; {k}: a directory with certificates.
# 127.0.0.2 stands for the host's own address.
KUBEADM = """--name=node1 --feature-gates=InitialCorruptCheck=true --listen-client-urls=https://127.0.0.1:{c},https://127.0.0.2:{c}
    --advertise-client-urls=https://127.0.0.2:{c} --listen-peer-urls=https://127.0.0.2:{p}
    --initial-advertise-peer-urls=https://127.0.0.2:{p} --data-dir={d}/data --snapshot-count=10000
    --listen-metrics-urls=http://127.0.0.1:{m} --watch-progress-notify-interval=5s
    --initial-cluster=node1=https://127.0.0.2:{p} --client-cert-auth=true --peer-client-cert-auth=true
    --cert-file={k}/server.pem --key-file={k}/server-key.pem --trusted-ca-file={k}/ca.pem
    --peer-cert-file={k}/server.pem --peer-key-file={k}/server-key.pem --peer-trusted-ca-file={k}/ca.pem"""

K3S = """
name: node1-1234
data-dir: {d}/data
listen-client-urls: https://127.0.0.1:{c},https://127.0.0.2:{c}
advertise-client-urls: https://127.0.0.2:{c}
listen-client-http-urls: https://127.0.0.1:{m}
listen-peer-urls: https://127.0.0.1:{p},https://127.0.0.2:{p}
initial-advertise-peer-urls: https://127.0.0.2:{p}
initial-cluster: node1-1234=https://127.0.0.2:{p}
initial-cluster-state: new
client-transport-security:
  cert-file: {k}/server.pem
  key-file: {k}/server-key.pem
  client-cert-auth: true
  trusted-ca-file: {k}/ca.pem
peer-transport-security:
  cert-file: {k}/server.pem
  key-file: {k}/server-key.pem
  client-cert-auth: true
  trusted-ca-file: {k}/ca.pem
heartbeat-interval: 500
election-timeout: 5000
log-outputs:
- stderr
logger: zap
snapshot-count: 10000
watch-progress-notify-interval: 5000000000
"""

KUBESPRAY = """ETCD_NAME=etcd1 ETCD_DATA_DIR={d}/data ETCD_LISTEN_CLIENT_URLS=https://127.0.0.1:{c}
    ETCD_ADVERTISE_CLIENT_URLS=https://127.0.0.1:{c} ETCD_LISTEN_PEER_URLS=https://127.0.0.1:{p}
    ETCD_INITIAL_ADVERTISE_PEER_URLS=https://127.0.0.1:{p} ETCD_INITIAL_CLUSTER=etcd1=https://127.0.0.1:{p}
    ETCD_INITIAL_CLUSTER_STATE=new ETCD_INITIAL_CLUSTER_TOKEN=k8s_etcd ETCD_AUTO_COMPACTION_RETENTION=8
    ETCD_SNAPSHOT_COUNT=10000 ETCD_METRICS=basic ETCD_ELECTION_TIMEOUT=5000 ETCD_HEARTBEAT_INTERVAL=250
    ETCD_LISTEN_METRICS_URLS=http://127.0.0.1:{m}
    ETCD_TRUSTED_CA_FILE={k}/ca.pem ETCD_CERT_FILE={k}/server.pem ETCD_KEY_FILE={k}/server-key.pem ETCD_CLIENT_CERT_AUTH=true
    ETCD_PEER_TRUSTED_CA_FILE={k}/ca.pem ETCD_PEER_CERT_FILE={k}/server.pem ETCD_PEER_KEY_FILE={k}/server-key.pem
    ETCD_PEER_CLIENT_CERT_AUTH=True"""

DOCKER = """--name s1 --data-dir {d}/data --listen-client-urls http://0.0.0.0:{c} --advertise-client-urls http://0.0.0.0:{c}
    --listen-peer-urls http://0.0.0.0:{p} --initial-advertise-peer-urls http://0.0.0.0:{p}
    --initial-cluster s1=http://0.0.0.0:{p} --initial-cluster-token tkn --initial-cluster-state new
    --log-level info --logger zap --log-outputs stderr"""

PATRONI = """ETCD_UNSUPPORTED_ARCH=arm64 ETCD_INITIAL_CLUSTER_TOKEN=tutorial ETCD_INITIAL_CLUSTER_STATE=new
    ETCD_INITIAL_CLUSTER=etcd1=http://localhost:{p} ETCD_LISTEN_PEER_URLS=http://0.0.0.0:{p}
    ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:{c}"""
PATRONI_FLAGS = """--name etcd1 --data-dir {d}/data --initial-advertise-peer-urls http://localhost:{p}
    --auto-compaction-retention=1 -advertise-client-urls http://127.0.0.1:{c}"""

MILVUS = """ETCD_AUTO_COMPACTION_MODE=revision ETCD_AUTO_COMPACTION_RETENTION=1000 ETCD_QUOTA_BACKEND_BYTES=4294967296
    ETCD_SNAPSHOT_COUNT=50000"""
MILVUS_FLAGS = """-advertise-client-urls=http://127.0.0.1:{c} -listen-client-urls http://0.0.0.0:{c} --data-dir {d}/data
    --listen-peer-urls=http://127.0.0.1:{p}"""

APISIX = """ETCD_ENABLE_V2=true ALLOW_NONE_AUTHENTICATION=yes ETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.1:{c}
    ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:{c} ETCD_DATA_DIR={d}/data ETCD_LISTEN_PEER_URLS=http://127.0.0.1:{p}
    ETCD_PORT=tcp://10.0.0.9:2379 ETCD_SERVICE_HOST=10.0.0.9"""

SYSTEMD = """--name etcd0 --initial-advertise-peer-urls http://127.0.0.1:{p} --listen-peer-urls http://127.0.0.1:{p}
    --listen-client-urls http://127.0.0.1:{c} --advertise-client-urls http://127.0.0.1:{c}
    --initial-cluster-token etcd-cluster-0 --initial-cluster etcd0=http://127.0.0.1:{p} --initial-cluster-state new
    --data-dir={d}/data"""

NAME_AND_ADDRESS = """--name node1 --data-dir {d}/data --initial-cluster node1=http://localhost:{p}
    --initial-advertise-peer-urls http://127.0.0.1:{p} --listen-peer-urls http://127.0.0.1:{p}
    --listen-client-urls http://127.0.0.1:{c} --advertise-client-urls http://127.0.0.1:{c}"""

KUBERNETES_TESTS = """--data-dir {d}/data --listen-client-urls unix://{d}/etcd.sock --advertise-client-urls unix://{d}/etcd.sock
    --listen-peer-urls http://127.0.0.1:0 -log-level warn --unsafe-no-fsync"""

SHORT_FILE = """
name: default
data-dir: {d}/data
wal-dir:
discovery:
listen-client-urls: http://127.0.0.1:{c}
advertise-client-urls: http://127.0.0.1:{c}
listen-peer-urls: http://127.0.0.1:{p}
"""

# The keys of etcd's own sample with their values, but for directory and ports.
SAMPLE = """
name: 'default'
data-dir: {d}/data
wal-dir:
snapshot-count: 10000
heartbeat-interval: 100
election-timeout: 1000
quota-backend-bytes: 0
listen-peer-urls: http://localhost:{p}
listen-client-urls: http://localhost:{c}
max-snapshots: 5
max-wals: 5
cors:
initial-advertise-peer-urls: http://localhost:{p}
advertise-client-urls: http://localhost:{c}
discovery:
discovery-fallback: 'proxy'
discovery-proxy:
discovery-srv:
initial-cluster:
initial-cluster-token: 'etcd-cluster'
initial-cluster-state: 'new'
strict-reconfig-check: false
enable-pprof: true
proxy: 'off'
proxy-failure-wait: 5000
proxy-refresh-interval: 30000
proxy-dial-timeout: 1000
proxy-write-timeout: 5000
proxy-read-timeout: 0
client-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
peer-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
self-signed-cert-validity: 1
log-level: debug
logger: zap
log-outputs: [stderr]
force-new-cluster: false
auto-compaction-mode: periodic
auto-compaction-retention: "1"
cipher-suites: [
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
]
tls-min-version: 'TLS1.2'
tls-max-version: 'TLS1.3'
"""

# name: flags, variables, file, and words that the log must have
CONFIGURATIONS = {
    "kubeadm": (KUBEADM, "", "", []),
    "k3s": ("", "", K3S, []),
    "kubespray": ("", KUBESPRAY, "", []),
    "docker": (DOCKER, "", "", []),
    "patroni": (PATRONI_FLAGS, PATRONI, "", ["ETCD_UNSUPPORTED_ARCH"]),
    "milvus": (MILVUS_FLAGS, MILVUS, "", ["--snapshot-count=50000"]),
    "apisix": ("", APISIX, "", ["--enable-v2=true", "ETCD_PORT, ETCD_SERVICE_HOST"]),
    "systemd": (SYSTEMD, "NOTIFY_SOCKET={d}/nothing-listens WATCHDOG_USEC=60000000", "", []),
    "name and address": (NAME_AND_ADDRESS, "", "", []),
    "kubernetes tests": (KUBERNETES_TESTS, "", "", ["--unsafe-no-fsync=true"]),
    "short file": ("", "", SHORT_FILE, []),
    "sample file": ("", "", SAMPLE, []),
}


@contextlib.contextmanager
def running(configuration, directory, log, authority):
    """The process, where clients reach it, and its port for probes."""
    flags, variables, file, _ = configuration
    client, peer, metrics = free_ports(3)

    def filled(text):
        return text.format(c=client, p=peer, m=metrics, d=directory, k=authority.directory)

    words = filled(flags).split()
    if file:
        (directory / "config.yaml").write_text(filled(file))
        words = ["--config-file", str(directory / "config.yaml")]
    environment = {**os.environ, **dict(word.split("=", 1) for word in filled(variables).split())}
    process = subprocess.Popen([BINARY, "serve", *words], stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment,
                               cwd=directory)
    try:
        yield process, f"unix:{directory}/etcd.sock" if "etcd.sock" in flags else f"127.0.0.1:{client}", metrics
    finally:
        process.kill()
        process.wait()


def test_each_starts_and_serves(tmp_path):
    authority = Authority(tmp_path / "certificates")
    authority.issue("server", "node1")
    with contextlib.ExitStack() as stack:
        nodes = {}
        for name, configuration in CONFIGURATIONS.items():
            directory = tmp_path / name.replace(" ", "-")
            directory.mkdir()
            log = stack.enter_context(open(directory / "log", "wb"))
            nodes[name] = (directory / "log", *stack.enter_context(running(configuration, directory, log, authority)))
        for name, (log, process, endpoint, _) in nodes.items():
            credentials = authority.credentials("server") if "{k}" in "".join(CONFIGURATIONS[name][:3]) else None
            client = wait_until(lambda: process.poll() is not None or connected(endpoint, credentials),
                                f"{name} serves; see {log}")
            assert process.poll() is None, f"{name}: {log.read_text()[-1500:]}"
            client.put(b"from", name.encode())
            assert client.range(b"from").kvs[0].value == name.encode()
            for words in CONFIGURATIONS[name][3]:
                assert words in log.read_text(), name
        for probe in ("livez", "readyz"):
            with urllib.request.urlopen(f"http://127.0.0.1:{nodes['kubeadm'][3]}/{probe}", timeout=CALL_SECONDS) as answer:
                assert answer.status == 200


def connected(endpoint, credentials):
    """A client whose node has a leader. A new one each time, because a refused client waits long before it retries."""
    client = Client(endpoint, credentials=credentials)
    try:
        if client.status(timeout=2.0).leader:
            return client
    except grpc.RpcError:
        pass
    client.close()
    return None
