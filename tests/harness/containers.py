"""Runs containers without a container engine: each is a process in its image's root directory, with its own network, mounts and PIDs.

As with an engine, a name resolves only while its container runs, and a new volume is a copy of the image's directory.
The root directory is always read-only. Needs root.
"""

import contextlib
import dataclasses
import json
import os
import pathlib
import shlex
import signal
import socket
import subprocess

from network import Network, Relay, run
from processes import wait_until, whole_lines


@dataclasses.dataclass
class Image:
    root: pathlib.Path
    tag: str
    user: str  # UID:GID
    command: list
    environment: dict

    @classmethod
    def unpack(cls, archive, directory):
        """The only image in an OCI archive."""
        run("tar", "-C", directory, "-xf", archive)
        (manifest,) = json.loads((directory / "index.json").read_text())["manifests"]
        tag = manifest["annotations"]["org.opencontainers.image.ref.name"]
        run("umoci", "unpack", "--image", f"{directory}:{tag}", directory / "bundle")
        process = json.loads((directory / "bundle/config.json").read_text())["process"]
        return cls(directory / "bundle/rootfs", tag, "{uid}:{gid}".format(**process["user"]), process["args"],
                   dict(variable.split("=", 1) for variable in process["env"]))


@dataclasses.dataclass
class Container:
    image: Image
    command: list  # empty: the image's
    environment: dict
    mounts: dict  # path in the container: path on this machine. A source that does not exist is a new volume.


class Containers:
    """A network for containers with these DNS names, which get addresses in this order. Use as a context manager."""

    def __init__(self, directory, names):
        self._directory = directory
        self._hosts = {name: f"c{number}" for number, name in enumerate(names)}  # an interface's name has at most 15 bytes
        self._network = Network(self._hosts.values())
        self._running = {}  # name: (Container, process)
        self._relays = []

    def __enter__(self):
        self._network.__enter__()
        return self

    def __exit__(self, failure, *_):
        for relay in self._relays:
            relay.end()
        for name, (_, process) in self._running.items():
            with contextlib.suppress(AssertionError, OSError):  # it has exited
                os.kill(self._pid(name), signal.SIGKILL)
            process.wait()
        self._network.__exit__()
        for name in self._hosts if failure else []:
            print(f"--- {name}\n{self.log(name)[-3000:]}")

    def start(self, name, container):
        root = container.image.root
        script = [["mount", "--bind", "-o", "ro", root, root], ["mount", "-t", "proc", "proc", root / "proc"]]
        (root / "proc").mkdir(exist_ok=True)
        for target, source in container.mounts.items():
            inside = root / target.lstrip("/")
            if not source.exists():
                run("cp", "-a", inside, source)
            if source.is_dir():
                inside.mkdir(parents=True, exist_ok=True)
            else:
                inside.parent.mkdir(parents=True, exist_ok=True)
                inside.touch()
            script.append(["mount", "--bind", source, inside])
        script.append(["exec", *self._in_image(container, container.command or container.image.command)])
        with open(self._directory / f"{name}.log", "ab") as log:
            self._running[name] = container, subprocess.Popen(
                [*self._network.inside(self._hosts[name]), "unshare", "--mount", "--pid", "--fork", "sh", "-ec",
                 "\n".join(shlex.join(map(str, line)) for line in script)], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self._publish_names()

    def stop(self, *names):
        """Sends SIGTERM to those that have not exited, and returns the highest exit code."""
        for name in names:
            if self.exit_code(name) is None:
                os.kill(self._pid(name), signal.SIGTERM)
        code = max((abs(self._running.pop(name)[1].wait(120)) for name in names), default=0)
        self._publish_names()
        return code

    def exit_code(self, name):
        """None while the container runs."""
        return self._running[name][1].poll()

    def execute(self, name, *command):
        """As `docker exec`. Returns the CompletedProcess."""
        return subprocess.run(["nsenter", f"--target={self._pid(name)}", "--net", "--mount", "--pid",
                               *self._in_image(self._running[name][0], command)], capture_output=True, text=True, timeout=120)

    def forward(self, name, port):
        """Returns an address on this machine that leads to the container's port."""
        host = self._hosts[name]
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self._relays.append(Relay(self._network.inside(host), listener, (self._network.address(host), port)))
            return f"127.0.0.1:{listener.getsockname()[1]}"

    def log(self, name):
        path = self._directory / f"{name}.log"
        return whole_lines(path) if path.exists() else ""

    def _pid(self, name):
        process = self._running[name][1]
        assert process.poll() is None, f"{name} has exited with code {process.returncode}"
        return int(wait_until(pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text, f"{name} starts"))

    @staticmethod
    def _in_image(container, command):
        variables = [f"{name}={value}" for name, value in {**container.image.environment, **container.environment}.items()]
        return ["env", "-i", *variables, "/usr/sbin/chroot", f"--userspec={container.image.user}", container.image.root, *command]

    def _publish_names(self):
        lines = ["127.0.0.1 localhost", *(f"{self._network.address(self._hosts[name])} {name}" for name in self._running)]
        for root in {container.image.root for container, _ in self._running.values()}:
            (root / "etc/hosts.new").write_text("\n".join(lines) + "\n")
            (root / "etc/hosts.new").replace(root / "etc/hosts")
