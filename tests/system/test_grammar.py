"""The grammar of commands (docs/internals/design/code.md#the-grammar-of-commands)."""

import re
import subprocess

import pytest
from processes import ROOT
from references import helps_of, output_of, subcommands_in

FOR_EVERY_PROTOCOL = False

WORDS = {
    "noun": "backup bench dev man member paxos protocol range replica sim snapshot ui user",
    "verb": """abort acknowledge add apply bootstrap break can check compare create cutover delete diff drain explore export gc generate heal import learn list
               merge migrate move play promote propose prune put read recover rejoin release reload remove reset restore run save serve set show
               shrink split start stop undo undrain update verify wait
               completion doctor down env history logs status top up usage version""",  # the last line: established by other tools
    "target": "etcd zookeeper leader link disk",
}
KINDS = {word: kind for kind, words in WORDS.items() for word in words.split()}
FORMS = {"noun verb", "noun verb target", "verb", "verb target", "verb target verb"}
#: All flags without a value. Before you add one, make sure that it does not choose the action.
SWITCHES = """accept-data-loss all-keys apply assume-stopped digits dry-run ephemeral etcd-only follow full hex insecure-skip-tls-verify insecure-transport
              keep-others keep-revisions mark-compacted no-wait overwrite peer-skip-client-san-verification remove skip-hash-check stages to-end trace ui-write
              unreduced without-quorum yes"""
NOT_IN_HELP = {("group", "backup"), ("range", "backup")}  # the first line of a file, and the command that wrote old backups


@pytest.fixture(scope="module")
def helps():
    return {tuple(command): text for command, text in helps_of([])}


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
    found = subprocess.run(["grep", "-rIoE", "`quorate( [a-z][a-z-]*)+( --[a-z]+|[ `])", "README.md", "docs", "apps", "src", "packaging"],
                           cwd=ROOT, check=True, capture_output=True, text=True).stdout
    wrong = []
    for line in found.splitlines():
        words = tuple(line.split("`")[1].split()[1:])
        known = max((command for command in helps if words[:len(command)] == command), key=len)
        lacks_verb = words != known and " ".join(["Usage: quorate", *known, "COMMAND"]) in helps[known]
        if lacks_verb and words[-1] != "--help" and words[:2] not in NOT_IN_HELP:
            wrong.append(line)
    assert wrong == []


def test_completion_offers_the_commands_of_the_help(helps):
    assert re.findall(r"^\S+", output_of("__complete", ""), re.M) == subcommands_in(helps[()])
