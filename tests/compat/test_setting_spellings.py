"""Generated spellings of one configuration, given to the original and to `quorate serve --check`. Quorate must have the original's
settings. It may refuse only what the original refuses, or a doubtful spelling, and must then name the setting."""

import contextlib
import json
import os
import pathlib
import random
import re
import subprocess
import threading

import pytest
from certificates import Authority
from processes import BINARY, free_ports
from real_etcd import ETCD, NO_ETCD, launch_etcd
from real_zookeeper import SHORT_LIVED

FOR_EVERY_PROTOCOL = False

SEED = int(os.environ.get("QUORATE_SPELLINGS_SEED", "1"))
CASES = int(os.environ.get("QUORATE_SPELLINGS", "40"))


def check(folder, arguments, variables):
    """Quorate's settings by name, or its error message."""
    done = subprocess.run([BINARY, "serve", "--check", *arguments], capture_output=True, text=True, timeout=60, cwd=folder,
                          env={**os.environ, **variables}, check=False)
    assert done.returncode in (0, 1, 2), done.stderr
    return dict(re.findall(r"^([^=\s]+)=(.*?)  # ", done.stdout, re.MULTILINE)) if done.returncode == 0 else done.stderr


def must_agree(ours, theirs, doubtful, folder):
    """`theirs` is None if the original refuses. Returns True if both accept."""
    if isinstance(ours, str):
        assert theirs is None or any(name.lower() in ours.lower() for name in doubtful), (folder, ours)
        assert str(folder) in ours or "--" in ours, "the message names a file or a flag"
        return False
    assert theirs is None or ours == theirs, folder
    return theirs is not None


# ---- etcd

def spell_for_yaml(dice, value):
    if isinstance(value, bool):
        return dice.choice(["true", "True", "TRUE", "yes", "Yes", "on", "y"] if value else ["false", "False", "no", "NO", "off", "n"])
    if isinstance(value, int):
        return dice.choice([str(value), f"+{value}", f"{value:_}", hex(value), f"{value:.9e}", f"{value}.0", f"{value} # why"])
    folded = [f">-\n      {value}", f">\n      {value.replace(',', ',' + chr(10) + '      ')}", value.replace("http", "HTTP")]
    return dice.choice([value, f"'{value}'", json.dumps(value), f"!!str {value}", *(folded if value.startswith("http") else folded[:1])])


def yaml_lines(dice, settings, doubtful, anchors, indent=""):
    lines = []
    for name, value in dice.sample(list(settings.items()), len(settings)):
        key = dice.choice([name, name, name.title(), name.upper(), f'"{name}"'])
        if isinstance(value, dict):
            lines += [f"{key}:", *yaml_lines(dice, value, doubtful, anchors, "  ")]
            continue
        line = f"{key}: {spell_for_yaml(dice, value)}"
        twist = dice.random()
        if twist < 0.08:
            anchors.append(f"anchor{len(anchors)}: &a{len(anchors)}\n  {line}")
            lines.append(f"{indent}<<: *a{len(anchors) - 1}")
        elif twist < 0.16:
            lines += [f"{indent}{key}:", "", "# why", indent + line]
        elif twist < 0.2 and name in ("data-dir", "client-cert-auth", "trusted-ca-file", "max-request-bytes", "election-timeout"):
            lines += [indent + line, f"{indent}{key}:"]
            doubtful.append(name)
        else:
            lines.append(indent + line)
    return lines


def as_yaml_file(dice, folder, settings, doubtful):
    anchors = []
    lines = yaml_lines(dice, settings, doubtful, anchors)
    text = "\n".join([dice.choice(["", "---", "# étcd"]), *anchors, *lines, "logger: zap\n"])
    text = text.replace("\n", dice.choice(["\n", "\r\n", "\r"]))
    (folder / "etcd.yaml").write_bytes(text.encode(dice.choice(["utf-8", "utf-8", "utf-8-sig", "utf-16"])))
    return [f"--config-file={folder}/etcd.yaml"], {}


def as_flags_and_variables(dice, _folder, settings, doubtful):
    flat = {name: value for name, value in settings.items() if not isinstance(value, dict)}
    flat |= settings["client-transport-security"] | {f"peer-{name}": value for name, value in settings["peer-transport-security"].items()}
    arguments, variables = ["--logger=zap"], {}
    for name, value in flat.items():
        if isinstance(value, bool):
            text = dice.choice(["true", "True", "TRUE", "t", "1"] if value else ["false", "False", "F", "0"])
        elif isinstance(value, int):
            text = dice.choice([str(value), hex(value), f"{value:_}"] * 4 + [f"0{value:o}"])
            doubtful += [name] if re.fullmatch(r"0\d+", text) else []
        else:
            text = dice.choice([value, value.replace("http:", "HTTP:")])
        if dice.random() < 0.4:
            variables["ETCD_" + name.upper().replace("-", "_")] = text
        else:
            forms = [[f"--{name}={text}"], [f"-{name}={text}"]]
            arguments += dice.choice(forms if isinstance(value, bool) else [*forms, [f"--{name}", text]])
    return arguments, variables


def settings_of_etcd(folder, arguments, variables):
    """From the log of a real start; None if etcd exits."""
    process = launch_etcd(*arguments, stderr=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True, cwd=folder, env={**os.environ, **variables})
    watchdog = threading.Timer(60, process.kill)
    watchdog.start()
    events = {}
    try:
        for line in process.stderr:
            with contextlib.suppress(ValueError):
                event = json.loads(line)
                events[event["msg"]] = event
            if "starting with client TLS" in events:
                break
        else:
            return None
    finally:
        watchdog.cancel()
        process.kill()
        process.communicate()
    start = events["starting an etcd server"]
    found = {name: str(start[name]).lower() if name == "pre-vote" else str(start[name])
             for name in ("name", "data-dir", "quota-backend-bytes", "max-request-bytes", "pre-vote")}
    for name in ("heartbeat-interval", "election-timeout"):
        amount, unit = re.fullmatch(r"([\d.]+)(m?s)", start[name]).groups()
        found[name] = str(round(float(amount) * (1000 if unit == "s" else 1)))
    for name in ("listen-client-urls", "advertise-client-urls", "listen-peer-urls"):
        found[name] = ",".join(start[name])
    for prefix, side in (("", "client"), ("peer-", "peer")):
        info = dict(re.findall(r"([\w-]+) = ([^,]*)", events[f"starting with {side} TLS"]["tls-info"]))
        found |= {f"{prefix}cert-file": info["cert"], f"{prefix}trusted-ca-file": info["trusted-ca"],
                  f"{prefix}client-cert-auth": info["client-cert-auth"]}
    return found


@pytest.mark.skipif(ETCD is None, reason=NO_ETCD)
def test_beside_etcd(tmp_path):
    authority = Authority(tmp_path / "tls")
    authority.issue("server", "server")
    compared = 0
    for case in range(CASES):
        dice = random.Random(f"{SEED}/{case}")
        folder = tmp_path / str(case)
        folder.mkdir()
        client, peer = free_ports(2)
        tls = {"cert-file": str(authority.path("server")), "key-file": str(authority.path("server-key")),
               "trusted-ca-file": str(authority.path("ca"))}
        settings = {"name": "n1", "data-dir": f"{folder}/a/b/data", "quota-backend-bytes": 8_000_000_000, "max-request-bytes": 2_000_000,
                    "heartbeat-interval": 50, "election-timeout": 2500, "pre-vote": dice.random() < 0.5,
                    "listen-client-urls": f"https://127.0.0.1:{client},https://127.0.0.2:{client}",
                    "advertise-client-urls": f"https://127.0.0.1:{client}", "listen-peer-urls": f"https://127.0.0.1:{peer}",
                    "client-transport-security": {**tls, "client-cert-auth": True},
                    "peer-transport-security": {**tls, "client-cert-auth": dice.random() < 0.5}}
        doubtful = []
        arguments, variables = (as_flags_and_variables if case % 4 == 0 else as_yaml_file)(dice, folder, settings, doubtful)
        ours = check(folder, arguments, variables)
        assert not (folder / "a").exists(), "--check creates nothing"
        theirs = settings_of_etcd(folder, arguments, variables)
        if theirs and isinstance(ours, dict):
            ours = {name: ours[f"--{name}"] for name in theirs}
        compared += must_agree(ours, theirs, doubtful, folder)
    print(f"both accept {compared} of {CASES}")
    assert compared >= CASES // 2


# ---- ZooKeeper

SASL = "sessionRequireClientSASLAuth"
JAAS = "java.security.auth.login.config"
# Each start script, with the files that it sources and the variables that it gives to the JVM.
LAUNCHERS = [(["environment"], ["JAVA_OPTS"]), (["zookeeper-env.sh", "java.env"], ["SERVER_JVMFLAGS", "JVMFLAGS"])]


def property_line(dice, key, value):
    cut = dice.randrange(len(value) + 1)
    spaces = "" if key.startswith("server.") else "  "  # ZooKeeper does not trim these lines
    value = dice.choice([value, value, value + spaces, f"{value[:cut]}\\\n    {value[cut:]}",
                         value.replace("1", "\\u0031").replace(":", "\\:")])
    return dice.choice(["", "  ", "\t", "! why\n", "# why \\\n", "\n"]) + key + dice.choice(["=", " = ", ":", " ", "\t: "]) + value


def write_scripts(dice, folder, options, doubtful):
    """Returns the -D options that a real shell makes of the scripts."""
    scripts, variables = dice.choice(LAUNCHERS)
    for name, value in options.items():
        variable, option = dice.choice(variables), f"-D{name}={value}"
        line = dice.choice([f'{variable}="${variable} {option}"', f"export {variable}=\"${{{variable}}} \"'{option}' # why",
                            f'{variable}+=" -Xmx1g \\\n  {option}"', f'MORE={option}; {variable}="$MORE ${variable}"'])
        if dice.random() < 0.08:
            line = f"if true; then\n  {line}\nfi"
            doubtful.append("has not arrived")
        with open(folder / dice.choice(scripts), "a") as script:
            script.write(line + "\n")
    command = "".join(f"[ -f {script} ] && . ./{script}; " for script in scripts) + "echo " + " ".join(f"${one}" for one in variables)
    words = subprocess.run(["bash", "-c", command], cwd=folder, capture_output=True, text=True, check=True).stdout.split()
    return [word for word in words if word.startswith("-D")]


def write_zookeeper_files(dice, folder):
    """Returns the words of which a refusal must have one, if ZooKeeper accepts the files."""
    doubtful = []
    (folder / "data").mkdir(parents=True)
    (folder / "data" / "myid").write_text(dice.choice(["1", "1\n", "1\r\n"]), newline="")
    password = dice.choice(['"secret"', "secret", '"${app.password}"', '"a\\"b"'] * 4 + ["'secret'", '"${absent}"'])
    (folder / "jaas.conf").write_text(f"// users\nServer {{\n  a.DigestLoginModule required /* why */\n  user_a={password};\n}};\n")
    required = dice.choice(["true", "TRUE", "false"] * 4 + ["yes"])
    doubtful += [SASL] if required == "yes" else []
    settings = {"dataDir": f"{folder}/data" + dice.choice(["", "/", "/."]), "tickTime": dice.choice(["2100", "+2100", "02100"]),
                "dataLogDir": f"{folder}/" + dice.choice(["data", "data/", "log", "log/"]), "maxClientCnxns": dice.choice(["0", "010"]),
                "initLimit": "10", "syncLimit": "5", "clientPort": "2181", "server.2": "127.0.0.2:2888:3888",
                "server.1": "127.0.0.1:2888:3888" + dice.choice(["", "", ":participant", ";2181", ";127.0.0.1:2181", ";2191"])}
    settings |= dice.choice([{}, {}, {}, {"clientPortAddress": "127.0.0.1"}, {"clientPortAddress": ""}])
    options = {JAAS: f"{folder}/jaas.conf", "app.password": "secret"}
    if dice.random() < 0.5:
        settings[SASL] = required
    if SASL not in settings or dice.random() < 0.3:
        options[f"zookeeper.{SASL}"] = "true" if SASL in settings else required
    lines = [property_line(dice, key, value) for key, value in dice.sample(list(settings.items()), len(settings))]
    text = dice.choice(["", "tickTime=1\n"]) + "\n".join(lines) + dice.choice(["", "\n"])
    (folder / "zoo.cfg").write_text(text.replace("\n", dice.choice(["\n", "\r\n", "\r"])), newline="")
    (folder / "options").write_text("\n".join(write_scripts(dice, folder, options, doubtful)))
    return [*doubtful, "system property that is not set"] if "has not arrived" in doubtful else doubtful


def test_beside_zookeeper(tmp_path):
    if "QUORATE_PEER_ZOOKEEPER" not in os.environ:
        pytest.skip("no ZooKeeper to compare with: set QUORATE_PEER_ZOOKEEPER to the folder of its jars")
    folders = [tmp_path / str(case) for case in range(2 * CASES)]
    doubts = [write_zookeeper_files(random.Random(f"{SEED}/{folder.name}"), folder) for folder in folders]
    answers = subprocess.run(["java", *SHORT_LIVED, "-cp", f"{os.environ['QUORATE_PEER_ZOOKEEPER']}/*",
                              pathlib.Path(__file__).with_name("EffectiveSettings.java"), *folders],
                             stdout=subprocess.PIPE, text=True, timeout=120, check=True).stdout.splitlines()
    compared = 0
    for folder, doubtful, answer in zip(folders, doubts, answers, strict=True):
        ours = check(folder, [f"--zookeeper-config={folder}/zoo.cfg"], {})
        if isinstance(ours, dict):
            assert answer != "refused", folder
            ours = [os.path.dirname(ours["--data-dir"]), os.path.dirname(ours["--wal-dir"] or ours["--data-dir"]),
                    ours["--zookeeper-listen"], str(int(ours["tickTime"])), ours["--zookeeper-max-client-cnxns"], ours[SASL].lower(),
                    ours["--zookeeper-jaas-file"]]
        compared += must_agree(ours, None if answer == "refused" else answer.split("\t"), doubtful, folder)
    print(f"both accept {compared} of {len(folders)}")
    assert compared >= len(folders) // 3
