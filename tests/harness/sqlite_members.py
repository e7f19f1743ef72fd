"""Processes of examples/sqlite, and clients of their HTTP frontend."""

import http.client
import re

from library_members import BUILT, Program
from processes import free_ports, wait_until

PROGRAM = BUILT / "sqlite/sqlite"


class Sqlite(Program):
    def __init__(self, name, directory, log_directory=None):
        super().__init__(name, directory, log_directory)
        self.port, peer_port = free_ports(2)
        self.address = f"127.0.0.1:{peer_port}"

    def start(self, members, verb="start"):
        return self.run(PROGRAM, verb, self.name, self.port, *listed(members))

    def send(self, method, path, body="", **headers):
        """The status and the text. The status is 0 if the connection has failed."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=900)
        try:
            connection.request(method, path, None if method == "GET" else body, {name.replace("_", "-"): value for name, value in headers.items()})
            answer = connection.getresponse()
            return answer.status, answer.read().decode().strip()
        except (OSError, http.client.HTTPException) as error:
            return 0, str(error)
        finally:
            connection.close()

    def request(self, method, path, body="", **headers):
        """The text. Repeats the request while the member is down or unavailable."""
        def attempt():
            answer = self.send(method, path, body, **headers)
            return answer[0] not in (0, 503, 504) and answer

        status, text = wait_until(attempt, f"{self.name}: {method} {path}")
        assert status == 200, f"{self.name}: {method} {path}: {status} {text}"
        return text

    def execute(self, sql, **headers):
        return self.request("POST", "/execute", sql, **headers)

    def query(self, sql):
        return self.request("POST", "/query", sql)

    def status(self, word):
        """The other words of each line that begins with this one."""
        return [line.split()[1:] for line in self.request("GET", "/status").splitlines() if line.split()[0] == word]

    def voters(self):
        return sorted(words[0] for words in self.status("voter"))

    def metric(self, name):
        return float(re.search(rf"^{name}\S* (\S+)$", self.request("GET", "/metrics"), re.M)[1])

    def log(self):
        return self.log_path.read_text()


def listed(members):
    return [f"{member.name}={member.address}" for member in members]


def leader_first(members):
    (leader,) = wait_until(lambda: members[0].status("leader")[0], "a leader")
    return sorted(members, key=lambda member: member.name != leader)
