"""Help, manual pages, completion in real shells, and the same word for the same thing in all commands."""

import json
import os
import pty
import re
import select
import subprocess
import urllib.request

import pytest
from processes import BINARY, wait_for
from references import helps_of, output_of

FOR_EVERY_PROTOCOL = False


@pytest.fixture(scope="module")
def helps():
    return {" ".join(["quorate", *command]): text for command, text in helps_of([])}


def test_help_has_no_types_of_the_parser_and_no_old_words(helps):
    assert {"quorate dev break link", "quorate sim", "quorate range split"} <= helps.keys()
    for name, text in helps.items():
        assert text.startswith(f"{name}: ")
        assert not re.search(r"\b(TEXT|U?INT|FLOAT)\b|--\S+ VALUE|default: [)[]|--protocol|--json", text), text
        assert name == "quorate serve" or max(map(len, text.splitlines())) <= 100, text
    assert output_of("help", "member", "add") == helps["quorate member add"]
    assert "--endpoints" in helps["quorate member add"] and "--nodes" not in helps["quorate dev down"]


def test_each_command_has_a_manual_page_with_its_flags(helps, tmp_path):
    output_of("man", "generate", tmp_path)
    assert {path.stem for path in tmp_path.iterdir()} == {name.replace(" ", "-") for name in helps}
    for name, text in helps.items():
        page = subprocess.run(["groff", "-man", "-ww", "-Tascii", "-P-cbu", tmp_path / f"{name.replace(' ', '-')}.1"],
                              capture_output=True, text=True, check=True)
        assert page.stderr == ""
        assert set(re.findall(r"--\w[\w-]+", text)) <= set(re.findall(r"--\w[\w-]+", page.stdout)), name


#: The typed words, and the line after Tab.
COMPLETIONS = {
    "mem": "member",
    "dev --data-dir up br": "dev --data-dir up break",
    "dev break li": "dev break link",
    "member add --endp": "member add --endpoints",
    "status --endpoints=a:1 -w j": "status --endpoints=a:1 -w json",
    "serve --consensus=mu": "serve --consensus=multipaxos",
    "serve --log-level wa": "serve --log-level warn",
    "sim run --service zo": "sim run --service zookeeper",
    "bench ": "bench put",
    "snapshot status some.": "snapshot status some.db",
    "status --cacert=some.": "status --cacert=some.db",
    "doctor --data-dir som": "doctor --data-dir somewhere",
}
SHELLS = {
    "bash": ("bash --norc", "source <(quorate completion bash)"),
    "zsh": ("zsh -f", "autoload compinit; compinit -uD; source <(quorate completion zsh)"),
    "zsh as packaged": ("zsh -f", "quorate completion zsh >_quorate; fpath+=$PWD; autoload compinit; compinit -uD"),
    "fish": ("fish", "quorate completion fish | source"),
}


@pytest.mark.parametrize("name", SHELLS)
def test_tab_completes(name, tmp_path):
    command, setup = SHELLS[name]
    lines = tmp_path / "lines"
    lines.touch()
    (tmp_path / "some.db").touch()
    (tmp_path / "somewhere").mkdir()
    (tmp_path / ".local/share/fish/generated_completions").mkdir(parents=True)  # or fish reads all manual pages
    keyboard, terminal = pty.openpty()
    shell = subprocess.Popen(["setsid", "--ctty", *command.split()], stdin=terminal, stdout=terminal, stderr=terminal, cwd=tmp_path,
                             env={"HOME": str(tmp_path), "TERM": "vt100", "PATH": f"{os.path.dirname(BINARY)}:{os.environ['PATH']}"})

    def enter(keys):
        """Returns the line that the keys write to the file."""
        def written():
            while select.select([keyboard], [], [], 0)[0]:
                os.read(keyboard, 65536)
            return lines.read_text().split("\n")[before:-1]
        before = lines.read_text().count("\n")
        os.write(keyboard, f"{keys}\n".encode())
        return wait_for(written, 60, f"the shell runs {keys!r}")[0]

    try:
        enter(f"{setup}; echo ready >>lines")
        to_start_of_line = "\x01"
        for typed, whole in COMPLETIONS.items():
            assert enter(f"quorate {typed}\t{to_start_of_line}echo >>lines ").rstrip("/") == f"quorate {whole}"
    finally:
        shell.kill()
        shell.wait()
        os.close(keyboard)
        os.close(terminal)


def run(command, folder):
    return subprocess.run([BINARY, *command.split()], capture_output=True, text=True, cwd=folder, timeout=60)


@pytest.mark.parametrize("command", ["serve", "dev up", "sim run", "sim explore", "bench put", "snapshot restore x"])
def test_consensus_is_also_called_protocol(command, tmp_path):
    new, old = (run(f"{command} {flag} pigeons", tmp_path).stderr for flag in ("--consensus", "--protocol"))
    assert new == old and "unknown protocol" in new


@pytest.mark.parametrize("command", ["status", "doctor"])
def test_both_words_for_json(command, tmp_path):
    new, old = (json.loads(run(f"{command} --endpoints 127.0.0.1:1 {flag}", tmp_path).stdout) for flag in ("-w json", "--json"))
    assert new == old


def test_the_simulator_still_knows_the_service_znode(tmp_path):
    assert "--service zookeeper needs a protocol with a log" in run("sim run --service znode --consensus paxos", tmp_path).stderr


@pytest.mark.parametrize("command", ["sim serve --listen", "ui serve --listen"])
def test_a_port_alone_is_on_loopback(command):
    with subprocess.Popen([BINARY, *command.split(), "0"], stdout=subprocess.PIPE, text=True) as server:
        try:
            url = re.search(r"http://127\.0\.0\.1:\d+/", server.stdout.readline())[0]
            assert b"<html" in urllib.request.urlopen(urllib.request.Request(url, headers={"Accept": "text/html"}), timeout=60).read()
        finally:
            server.kill()
