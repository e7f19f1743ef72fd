#!/usr/bin/python3
"""Writes the references in docs/reference from the program: its help texts, /metrics of a running cluster, and the public headers."""

import pathlib
import re
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "harness"))

import library_reference  # noqa: E402
from processes import BINARY, ROOT, Cluster, free_ports  # noqa: E402

FOLDER = ROOT / "docs/reference"
GENERATED = "<!-- Generated from the binary by `./dev fix references`. -->"
CONNECTION = re.compile(r"^\nConnection flags:\n(?: .*\n)*", re.M)
COMMON = re.compile(r"^\nCommon flags:\n(?: .*\n)*", re.M)
#: The title of each metrics section, and its name prefixes. The last section takes all remaining metrics.
METRIC_PARTS = {"Quorate metrics": ("quorate_",), "etcd-compatible metrics": ("etcd_", "grpc_"),
                "Process metrics": ("process_", "go_", "os_", "promhttp_"), "ZooKeeper-compatible metrics": ("",)}


def output_of(*words):
    return subprocess.run([BINARY, *words], check=True, capture_output=True, text=True).stdout


def page(title, *parts):
    return "\n\n".join([f"# {title}", GENERATED, *parts]) + "\n"


def block(text):
    return "```text\n" + re.sub(r" +$", "", text.strip("\n"), flags=re.M) + "\n```"


def table(titles, rows):
    cells = [[cell.replace("|", "\\|") for cell in row] for row in rows]
    return "\n".join("| " + " | ".join(row) + " |" for row in [titles, ["---"] * len(titles), *cells])


def helps_of(command):
    """The command with its help, and then each of its subcommands."""
    text = output_of(*command, "--help")
    yield command, text
    for name in re.findall(r"^  ([a-z-]+) ", text.partition("\nCommands:\n")[2].partition("\n\n")[0], re.M):
        yield from helps_of([*command, name])


def commands():
    (_, overview), *helps = helps_of([])
    parts = [block(overview), "Subcommands also accept the flags of their parent command. `man quorate` contains the same information.", "## Connection flags",
             "Commands that connect to a cluster accept these `etcdctl` flags and the corresponding environment variables.",
             block(CONNECTION.search(output_of("status", "--help"))[0])]
    for command, text in helps:
        text = CONNECTION.sub("" if COMMON.search(text) else "\nThis command also accepts the connection flags.\n", text)
        parts += ["#" * (len(command) + 1) + " quorate " + " ".join(command), block(COMMON.sub("", text))]
    return page("Commands", *parts)


def flags():
    acting, no_effect, refused = re.split(r"^\n[A-Z].*:\n\n", output_of("serve", "--help-all"), flags=re.M)

    def rows(text):
        found = re.findall(r"^(--\S+)(?: \((.*)\))?\n +(.*)", text, re.M)
        return [[f"`{name}`", default and f"`{default}`", meaning] for name, default, meaning in found]

    return page("Flags of `quorate serve`",
                "Each flag can also be set as an environment variable or in the YAML configuration file. See [configuration.md](configuration.md).",
                "## Supported flags", table(["flag", "default", "description"], rows(acting)),
                "## Ignored flags",
                "These flags only tune etcd internals. They are accepted, and non-default values are listed in one warning at startup.",
                table(["flag", "default", "behavior in Quorate"], rows(no_effect)),
                "## Refused", "Ignoring these flags would put security or data at risk, so the node refuses to start if one has a non-default value.",
                table(["flag", "default", "reason and alternative"], rows(refused)))


def metrics():
    with tempfile.TemporaryDirectory() as folder:
        with Cluster(pathlib.Path(folder) / "c", extra_flags=["--metrics=extensive", "--enable-distributed-tracing"]) as cluster:
            for node in cluster.nodes:
                node.extra_flags = [f"--{port}-listen=127.0.0.1:{free_ports(1)[0]}" for port in ("zookeeper", "tikv-raw", "tikv-txn")]
            cluster.start().wait_linked()
            text = "".join(node.get("/metrics")[1] for node in cluster.nodes)
        with Cluster(pathlib.Path(folder) / "r", size=1, consensus="paxos") as register:
            text = register.start().nodes[0].get("/metrics")[1] + text
    meanings = dict(re.findall(r"^# HELP (\S+) (.*)", text, re.M))
    left = dict(sorted(re.findall(r"^# TYPE (\S+) (\S+)", text, re.M)))
    parts = []
    for title, prefixes in METRIC_PARTS.items():
        names = [name for name in left if name.startswith(prefixes)]
        parts += [f"## {title}", table(["metric", "type", "description"], [[f"`{name}`", left.pop(name), meanings[name]] for name in names])]
    return page("Metrics", "A healthy member exports these metrics at `/metrics`. Some require the ZooKeeper API, ranges, the register, `--metrics=extensive` or tracing.\n"
                "A few have a different meaning than in [etcd](../operating/monitoring.md#metrics-and-alerts) or in\n"
                "[ZooKeeper](../zookeeper/monitoring.md#metrics).", *parts)


def library():
    return page("Library API reference", "All names are in the `quorate` namespace. To get started, see the [tutorial](../library/README.md).",
                *library_reference.parts())


REFERENCES = {"commands.md": commands, "flags.md": flags, "metrics.md": metrics, "library.md": library}

if __name__ == "__main__":
    for file_name, make in REFERENCES.items():
        (FOLDER / file_name).write_text(make())
        print("wrote", (FOLDER / file_name).relative_to(ROOT))
