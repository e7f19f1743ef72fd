"""ClickHouse in two forms, with its state in Quorate: Debian's server, and chdb, the newest ClickHouse inside a Python process."""

import json
import pathlib
import subprocess
import urllib.error
import urllib.request

from processes import free_ports, wait_for

SETTINGS = """<clickhouse>
  <logger><level>debug</level><log>{folder}/log</log></logger>
  <path>{folder}/data/</path>
  <tmp_path>{folder}/tmp/</tmp_path>
  <listen_host>127.0.0.1</listen_host>
  <http_port>{http}</http_port>
  <tcp_port>{native}</tcp_port>
  <interserver_http_port>{replication}</interserver_http_port>
  <interserver_http_host>127.0.0.1</interserver_http_host>
  <mark_cache_size>100000000</mark_cache_size>
  <macros><replica>{name}</replica></macros>
  <keeper_map_path_prefix>/maps</keeper_map_path_prefix>
  <zookeeper>{nodes}<session_timeout_ms>10000</session_timeout_ms></zookeeper>
  <users_config>{folder}/config.xml</users_config>
  <profiles><default/></profiles>
  <quotas><default/></quotas>
  <users><default>
    <password/><networks><ip>::/0</ip></networks><profile>default</profile><quota>default</quota>
  </default></users>
</clickhouse>
"""


def write_settings(folder, ports):
    """Returns the port for queries."""
    folder.mkdir()
    http, native, replication = free_ports(3)
    nodes = "".join(f'<node index="{i}"><host>127.0.0.1</host><port>{port}</port></node>' for i, port in enumerate(ports))
    (folder / "config.xml").write_text(SETTINGS.format(folder=folder, http=http, native=native, replication=replication,
                                                       name=folder.name, nodes=nodes))
    return http


class Server:
    """Debian's clickhouse-server."""

    def __init__(self, program, folder, ports):
        self._port = write_settings(folder, ports)
        with (folder / "output").open("wb") as output:
            self.process = subprocess.Popen([program, f"--config-file={folder}/config.xml"], cwd=folder, stdout=output, stderr=output)
        wait_for(lambda: self.ask("SELECT 1") == "1", 60, f"ClickHouse serves: {folder}/output")

    def ask(self, query):
        """The answer; nothing if it failed."""
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self._port}/", data=query.encode(), timeout=120) as answer:
                return answer.read().decode().strip()
        except (urllib.error.HTTPError, OSError):
            return None


class Embedded:
    """chdb in a process of its own. `python`: one that has it."""

    def __init__(self, python, folder, ports):
        write_settings(folder, ports)
        with (folder / "output").open("wb") as output:
            self.process = subprocess.Popen([python, "-B", pathlib.Path(__file__).with_name("embedded.py"), folder],
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=output, text=True)

    def ask(self, query):
        """The answer; nothing if it failed."""
        self.process.stdin.write(json.dumps(query) + "\n")
        self.process.stdin.flush()
        answer, self.error = json.loads(self.process.stdout.readline())
        return None if self.error else answer
