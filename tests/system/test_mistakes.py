"""Typical mistakes of users. The error must say what failed, the value, the limit, and what to type next.

Each line has a command, its exit code (2: wrong flags; 1: correct flags, but the command failed), and words that the output
must have. The folder has `mine/notes.txt`, a file `file`, and `junk`, which is not a snapshot.
"""

import os
import subprocess

import pytest

from processes import BINARY, HANG_SECONDS, free_ports

FOR_EVERY_PROTOCOL = False

MISTAKES = [
    # the command
    ("", 2, "quorate dev", "start here"),
    ("sreve", 2, "unknown command `sreve`; did you mean `serve`?", "quorate --help"),
    ("start", 2, "unknown command `start`", "`quorate --help` lists the commands"),
    ("get greeting", 2, "`get` is an etcdctl command, and etcdctl works with Quorate: etcdctl get"),
    ("--data-dir x serve", 2, "the command must come before its flags, as in quorate serve --data-dir"),
    ("--endpoints a:1 member list", 2, "the command must come before its flags, as in quorate member list --endpoints a:1"),
    ("--endpoints a:1", 2, "`--endpoints` requires a command, such as `serve`", "`status`"),
    ("-v", 2, "unknown flag `-v`; did you mean --version?"),
    ("zoo.cfg", 2, "to run a member with this file: quorate serve --zookeeper-config=zoo.cfg"),
    ("status --timeot 1", 2, "unknown flag `--timeot`; did you mean --timeout?"),
    ("up", 2, "for a local cluster, use: quorate dev up"),
    ("completion csh", 2, "SHELL csh: must be bash or zsh or fish"),
    ("man generate file", 1, "cannot write 'file/quorate.1': Not a directory"),
    # quorate dev
    ("dev pu", 2, "quorate dev: unknown command `pu`; did you mean `up`?"),
    ("dev restart", 2, "unknown command `restart`", "quorate dev --help"),
    ("dev up --data-dir", 2, "--data-dir needs a value"),
    ("dev up --datadir x", 2, "unknown flag `--datadir`; did you mean --data-dir?"),
    ("dev up n1", 2, "unexpected argument `n1`"),
    ("dev up --consensus rafft", 2, "--consensus rafft: unknown protocol; this version has raft"),
    ("dev status --consensus raft", 2, "--consensus applies only to a new cluster: quorate dev up --consensus raft"),
    ("dev up --port 80", 2, "--port 80: must be a number from 1024 to"),
    ("dev status --port 3000", 2, "--port applies only to a new cluster: quorate dev up --port 3000"),
    ("dev break", 2, "missing command; available commands: leader, link and disk"),
    ("dev heal", 1, "there is no cluster in"),
    ("dev start", 2, "NODE is missing", "quorate dev start --help"),
    ("dev start n2", 1, "there is no cluster in", "Start one with `quorate dev up`"),
    ("dev status", 1, "there is no cluster in", "select another with --data-dir DIR"),
    ("dev env", 1, "there is no cluster in", "ETCDCTL_ENDPOINTS=no-node-of-quorate-dev-runs.invalid"),
    ("dev env --date-dir x", 2, "did you mean --data-dir?", "ETCDCTL_ENDPOINTS=no-node-of-quorate-dev-runs.invalid"),
    ("dev up --data-dir mine", 1, "contains files that `quorate dev` did not create: notes.txt", "--data-dir /"),
    ("dev up --data-dir file", 1, "cannot create directory", "/file'"),
    ("dev up --data-dir /proc/x", 1, "cannot create directory '/proc/x'"),
    ("dev reset --yes --data-dir mine", 0, "there is no cluster in", "nothing to do"),
    # quorate serve
    ("serve --nmae x", 2, "unknown flag --nmae; did you mean --name?"),
    ("serve name", 2, "unexpected argument `name`"),
    ("serve etcd.yaml", 2, "pass the configuration file with its flag: quorate serve --config-file=etcd.yaml"),
    ("serve --name n1 conf/zoo.cfg", 2, "quorate serve --zookeeper-config=conf/zoo.cfg"),
    ("serve --config-file absent.yml", 2, "--config-file=absent.yml", "No such file"),
    ("serve --name", 2, "--name needs a value"),
    ("serve --data-dir file", 1, "data directory 'file'", "Not a directory"),
    ("serve --data-dir file/a/x", 1, "'file/a/x'", "Not a directory"),
    ("serve --listen-client-urls 127.0.0.1:2379", 2, "a URL needs a scheme, as in http://127.0.0.1:2379"),
    ("serve --listen-client-urls http://127.0.0.1:99999 --advertise-client-urls http://127.0.0.1:1", 2,
     "http://127.0.0.1:99999", "the port must be a number from 0 to 65535"),
    ("serve --data-dir d1 --listen-peer-urls http://127.0.0.1:{} --listen-client-urls http://192.0.2.1:1"
     " --advertise-client-urls http://192.0.2.1:1", 1, "cannot listen on 192.0.2.1:1", "this machine has no such address"),
    ("serve --initial-cluster default=http://localhost:2380,b=http://localhost:2380", 1,
     "http://localhost:2380 twice; each member needs its own\n"),
    ("serve --initial-cluster-state exisiting", 2, "must be `new`", "or `existing`"),
    ("serve --election-timeout 100", 2, "at least 5 times --heartbeat-interval=100"),
    ("serve --heartbeat-interval 0", 2, "--heartbeat-interval=0: must be at least 1"),
    ("serve --heartbeat-interval 100ms", 2, "must be a whole number of milliseconds"),
    ("serve --max-request-bytes 99999999999", 2, "must be at most 4294967295"),
    ("serve --frobnicate", 2, "unknown flag --frobnicate (see `quorate serve --help-all` for all flags)"),
    ("serve --listen-client-urls http://0.0.0.0:2379", 2, "--advertise-client-urls=http://HOST:2379, where HOST is this machine's host name"),
    # quorate status
    ("status --endpoints 127.0.0.1:1", 1, "quorate status: no node is reachable: cannot connect to 127.0.0.1:1: connection refused"),
    ("status --endpoints ,", 1, "no endpoint was given; specify one with --endpoints host:port"),
    ("status -w yaml", 2, "--write-out yaml: must be simple or table or json"),
    # quorate doctor
    ("doctor --endpoints 127.0.0.1:1", 2, "quorate doctor: no node is reachable: cannot connect to 127.0.0.1:1", "check their data: --data-dir"),
    ("doctor --data-dir absent", 2, "cannot open data directory 'absent': No such file"),
    # quorate member
    ("member", 2, "missing command; available commands: ", "list"),
    ("member lst", 2, "unknown command `lst`; did you mean `list`?"),
    ("member list --endpoint 127.0.0.1:1", 2, "unknown flag `--endpoint`; did you mean --endpoints?"),
    ("member list --endpoints 127.0.0.1", 1, "endpoint `127.0.0.1`: must be host:port, as in 127.0.0.1:2379"),
    ("member list --endpoints 127.0.0.1:1", 1, "cannot connect to 127.0.0.1:1: connection refused; start the node"),
    ("member add n4", 2, "PEER-URL is missing", "quorate member add --help"),
    ("member add n4 127.0.0.1:5000", 2, "PEER-URL 127.0.0.1:5000: a URL needs a scheme, as in http://"),
    ("member set n1 --wait 0", 2, "--wait", "1 to 86400"),
    # quorate snapshot
    ("snapshot", 2, "missing command; available commands: save, status and restore"),
    ("snapshot svae x", 2, "unknown command `svae`; did you mean `save`?"),
    ("snapshot save", 2, "FILE is missing", "quorate snapshot save --help"),
    ("snapshot save mine", 2, "'mine' is a directory; specify the file to write"),
    ("snapshot save x --endpoints 127.0.0.1:1", 1, "connection refused"),
    ("snapshot save x --endpoints https://127.0.0.1:1", 1, "connection refused"),
    ("snapshot status absent", 1, "cannot open 'absent': No such file or directory"),
    ("snapshot status mine", 1, "'mine' is not a regular file"),
    ("snapshot status junk", 1, "'junk' has no trailing SHA-256", "--skip-hash-check"),
    ("snapshot status junk -w xml", 2, "--write-out xml: must be simple or table or json"),
    ("snapshot restore junk --data-dir mine", 1, "'mine' is not empty", "specify another directory"),
    ("snapshot restore junk --join a:1", 2, "unknown flag `--join`"),
    ("snapshot restore junk --bump-revision 5", 2, "--bump-revision and --mark-compacted must be used together"),
    ("snapshot restore junk --initial-cluster n1", 2, "--initial-cluster=n1", "n1=http://127.0.0.1:2380"),
    # quorate migrate
    ("migrate zookeeper cutover", 2, "--from is missing"),
    ("migrate zookeeper start --from 127.0.0.1:1 --zookeeper-consensus pigeons", 2, "pigeons"),
    ("migrate zookeeper start --from 127.0.0.1:1 --data-dir mine", 1, "'mine' is not empty"),
    # quorate paxos
    ("paxos lern colour", 2, "unknown command `lern`; did you mean `learn`?"),
    ("paxos propose colour", 2, "VALUE is missing"),
    ("paxos learn colour --endpoints 127.0.0.1:1", 1, "cannot connect to 127.0.0.1:1"),
    # the simulator and similar commands
    ("sim run --sede 1", 2, "unknown flag `--sede`; did you mean --seed?"),
    ("sim run --seed abc", 2, "--seed: `abc` must be a whole number"),
    ("sim run --seed 99999999999999999999", 2, "--seed: `99999999999999999999` is too large"),
    ("sim run --cpu-seconds -5", 2, "--cpu-seconds: `-5` must be a number greater than 0"),
    ("sim run --runs -1", 2, "--runs", "-1", "1 to 1000000000"),
    ("sim run --consensus pigeons", 2, "--consensus pigeons: unknown", "raft"),
    ("sim run --nodes 2", 2, "--nodes 2: must be 3 to 9"),
    ("sim run 7", 2, "unexpected argument `7`", "quorate sim run --help"),
    ("sim explore rft", 2, "rft: unknown protocol", "raft"),
    ("sim explore raft --bounds nope", 2, "--bounds=nope: unknown; choose small"),
    ("sim explore raft --crashing 7", 2, "--crashing 7: these bounds have 3 nodes"),
    ("bench get", 2, "unknown command `get`; the only command is put"),
    ("bench put --total 0", 2, "--total", "1 to 100000000"),
    ("bench put --endpoints 127.0.0.1:1", 1, "cannot connect to 127.0.0.1:1: connection refused"),
    ("bench put --consensus pigeons", 2, "--consensus pigeons: unknown protocol; this version has raft"),
    ("sim check-history", 2, "FILE is missing"),
    ("sim check-history absent", 2, "cannot read 'absent': No such file or directory"),
    ("sim check-history mine", 2, "cannot read 'mine': it is a directory"),
]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    path = tmp_path_factory.mktemp("mistakes")
    (path / "mine").mkdir(mode=0o700)
    (path / "mine" / "notes.txt").write_text("precious")
    (path / "file").write_text("x")
    (path / "junk").write_bytes(b"junk" * 1000)
    return path


@pytest.mark.parametrize("command, code, words", [(line[0], line[1], line[2:]) for line in MISTAKES],
                         ids=[line[0] or "nothing" for line in MISTAKES])
def test_a_mistake_is_explained(folder, command, code, words):
    arguments = command.replace("{}", str(free_ports(1)[0])).split()
    environment = {name: value for name, value in os.environ.items() if not name.startswith("ETCD")}
    result = subprocess.run([BINARY, *arguments], cwd=folder, capture_output=True, text=True, timeout=HANG_SECONDS,
                            stdin=subprocess.DEVNULL, env=environment)
    printed = result.stdout + result.stderr
    assert result.returncode == code, printed
    for word in words:
        assert word in printed
    if code != 0 and command:
        said = [line for line in result.stderr.splitlines() if not line.startswith("{")]  # without a node's log
        assert len(said) == 1, "one line, on stderr"
    assert (folder / "mine" / "notes.txt").read_text() == "precious"
    assert sorted(path.name for path in (folder / "mine").iterdir()) == ["notes.txt"]
