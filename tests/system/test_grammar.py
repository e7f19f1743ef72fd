"""The grammar of commands (docs/internals/decisions/command-grammar.md), and their old spellings."""

import re
import subprocess

import pytest
from processes import BINARY, ROOT
from references import helps_of, output_of, subcommands_in

FOR_EVERY_PROTOCOL = False

WORDS = {
    "noun": "backup bench dev man member paxos protocol range replica sim snapshot ui user",
    "verb": """abort add apply bootstrap break can check compare create cutover diff drain explore export gc generate heal import learn list
               merge migrate move play promote propose prune put recover rejoin release remove reset restore run save serve set show
               shrink split start stop undo undrain update verify wait
               completion doctor down env logs status top up version""",  # the last line: established by other tools
    "target": "etcd zookeeper leader link disk",
}
KINDS = {word: kind for kind, words in WORDS.items() for word in words.split()}
FORMS = {"noun verb", "noun verb target", "verb", "verb target", "verb target verb"}
#: All flags without a value. Before you add one, make sure that it does not choose the action.
SWITCHES = """accept-data-loss all apply assume-stopped digits dry-run ephemeral follow full hex insecure-skip-tls-verify insecure-transport
              keep-revisions mark-compacted no-wait overwrite peer-skip-client-san-verification remove skip-hash-check stages trace ui-write
              unreduced without-quorum yes"""
NOT_IN_HELP = {("range", "backup"), ("range", "restore"), ("group", "backup")}  # two hidden commands, and the first line of a file

NOWHERE = "--endpoints 127.0.0.1:1"
FOLLOWER = "--follower-dir file/x --from 127.0.0.1:1 --to 127.0.0.1:2"
#: An old command line, and the current one that does the same.
OLD_SPELLINGS = {
    f"backup file/x --key-spaces raw {NOWHERE}": f"backup create file/x {NOWHERE}",
    "backup --keep 100001 list/": "backup create list/ --keep 100001",
    "check-history file": "sim check-history file",
    "explore raft --bounds nope": "sim explore raft --bounds nope",
    f"import etcd {FOLLOWER}": f"migrate etcd start {FOLLOWER}",
    f"import etcd {FOLLOWER} --dry-run": f"migrate etcd check {FOLLOWER}",
    f"import etcd {FOLLOWER} --take-over --assume-stopped": f"migrate etcd cutover {FOLLOWER} --assume-stopped",
    f"import etcd --give-up {FOLLOWER}": f"migrate etcd abort {FOLLOWER}",
    "import zookeeper --data-dir . --from=127.0.0.1:1": "migrate zookeeper start --from 127.0.0.1:1 --data-dir .",
    "import zookeeper --from 127.0.0.1:1 --take-over": "migrate zookeeper cutover --from 127.0.0.1:1",
    "manual file": "man generate file",
    "protocols --all": "protocol list --all",
    "range drain n1 --undo --key-space raw": "range undrain n1 --key-space raw",
    f"range {NOWHERE} --wait=1 -wjson --hex nodes": f"range list-nodes {NOWHERE} --wait 1",
    "range --key-space raw transactions": "range show-transactions --key-space raw",
    "range transactions --key-space raw --release x": "range release-safe-point x --key-space raw",
    f"replicas compare {NOWHERE}": f"replica compare {NOWHERE}",
    "sim --consensus zab --list": "sim list --consensus zab",
    "sim --serve 192.0.2.1:1": "sim serve --listen 192.0.2.1:1",
    "sim --serve --inject-bug x": "sim serve --inject-bug x",
    "sim --consensus raft --scenario election": "sim play election --consensus raft",
    "sim --safety-ms 10 --shrink": "sim shrink --safety-ms 10",
    "sim --scenario --safety-ms 10": "sim run --safety-ms 10 --trace",
    "sim --seed 7 --safety-ms 10": "sim run --seed 7 --safety-ms 10",
    "ui --listen 192.0.2.1:1": "ui serve --listen 192.0.2.1:1",
    "users file --passwords list": "user apply file --passwords list",
}


@pytest.fixture(scope="module")
def helps():
    return {tuple(command): text for command, text in helps_of([])}


@pytest.fixture
def run(tmp_path):
    (tmp_path / "file").write_text("x")
    (tmp_path / "list").mkdir()
    return lambda command: subprocess.run([BINARY, *command.split()], capture_output=True, text=True, cwd=tmp_path, timeout=120)


def test_each_command_has_one_of_the_forms(helps):
    for command, text in helps.items():
        if subcommands_in(text):
            assert "[COMMAND]" not in text or command == ("dev",), f"{command} runs without a verb"
        else:
            assert " ".join(KINDS.get(word.split("-")[0], word) for word in command) in FORMS, command


def test_no_flag_chooses_the_action(helps):
    texts = "".join(text for command, text in helps.items() if command != ("serve",))  # its flags are etcd's
    assert set(re.findall(r"^  (?:-\w, )?--([\w-]+)(?:  |$)", texts, re.M)) == set(SWITCHES.split())


def test_the_help_groups_commands_by_reader(helps):
    groups = {part.partition(":")[0]: subcommands_in(part + "\n") for part in helps[()].split("\n\n")}
    assert "serve" in groups["Commands for operators"]
    assert {"sim", "bench", "protocol"} <= set(groups["Commands for developers and students"])


def test_texts_name_only_current_commands(helps):
    """Checks each `quorate ...` in backquotes, in documents, comments and messages."""
    found = subprocess.run(["grep", "-rIoE", "--exclude=upgrades.md", "`quorate( [a-z][a-z-]*)+( --[a-z]+|[ `])", "README.md", "docs", "apps", "src", "packaging"],
                           cwd=ROOT, check=True, capture_output=True, text=True).stdout
    wrong = []
    for line in found.splitlines():
        words = tuple(line.split("`")[1].split()[1:])
        known = max((command for command in helps if words[:len(command)] == command), key=len)
        lacks_verb = words != known and " ".join(["Usage: quorate", *known, "COMMAND"]) in helps[known]
        if lacks_verb and words[-1] != "--help" and words[:2] not in NOT_IN_HELP:
            wrong.append(line)
    assert wrong == []


def test_every_old_spelling_does_what_the_current_one_does(run):
    named = set()
    for old, current in OLD_SPELLINGS.items():
        before, now = run(old), run(current)
        notice, _, rest = before.stderr.partition("\n")
        assert (before.returncode, before.stdout, rest) == (now.returncode, now.stdout, now.stderr), old
        assert not re.search("unknown (flag|command)|unexpected argument|deprecated", now.stderr), current
        replacement = re.fullmatch("quorate: this spelling is deprecated; use `quorate (.*)`", notice)[1]
        assert current.startswith(replacement.partition(" --")[0]), old
        named.add(replacement)
    table = (ROOT / "src/server/command_line/old_spellings.cc").read_text()
    assert named == set(re.findall(r'^    \{".*?", ".*?", "(.*?)"', table, re.M)), "each row is tested"


@pytest.mark.parametrize("command", ["backup list list/", "backup lst list/", "range split nodes --help", "range --endpoints nodes list --help",
                                     "import etcd list", "sim --help", "sim run --list", "ui -h"])
def test_a_similar_command_is_not_translated(run, command):
    assert "deprecated" not in run(command).stderr


def test_an_old_dry_run_never_becomes_a_switch(run):
    for flags in ("--dry-run --take-over", "--give-up --dry-run", "--dry-run=true"):
        assert run(f"import etcd {FOLLOWER} {flags}").returncode == 2


def test_completion_offers_no_old_spelling(helps):
    assert re.findall(r"^\S+", output_of("__complete", ""), re.M) == subcommands_in(helps[()])
