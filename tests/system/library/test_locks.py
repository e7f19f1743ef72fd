"""examples/locks, as real processes."""

import re

from library_members import BUILT, Program, killed_at_end
from processes import ROOT, free_ports, wait_until

DAY = 86400  # a TTL that outlasts any test


class Member(Program):
    def request(self, line):
        """Retries after an error or an empty reply."""
        def attempt():
            reply = self.ask(line)
            return None if reply.startswith("error: ") else reply

        return wait_until(attempt, f"{self.name}: {line}")

    def acquire(self, name, owner, seconds):
        return int(self.request(f"acquire {name} {owner} {seconds}").removeprefix("token "))

    def wait_until_free(self, name):
        """Only reads, so nothing but the timer can expire the lease."""
        wait_until(lambda: self.request(f"show {name}") == "free", f"the timer frees {name}")


def cluster(names, directory):
    listed = [f"{name}=127.0.0.1:{port}" for name, port in zip(names, free_ports(len(names)))]
    return killed_at_end([Member(name, directory).run(BUILT / "locks/locks", name, *listed) for name in names])


def test_leases_survive_a_failover_and_the_new_leader_expires_them(tmp_path):
    with cluster("abc", tmp_path) as members:
        kept = members[0].acquire("deploy", "dave", DAY)
        first = members[0].acquire("backup", "alice", 2)
        leader = members["abc".index(members[0].request("leader"))]
        leader.kill()
        one, other = (member for member in members if member is not leader)
        one.wait_until_free("backup")

        # On a slow machine, the old leader may have expired the first lease. It cannot have expired this one.
        one.acquire("report", "carol", 1)
        other.wait_until_free("report")

        assert other.request("show deploy") == f"dave has token {kept}"
        assert other.request(f"acquire deploy erin {DAY}") == "busy"
        assert other.request(f"renew deploy dave {DAY}") == f"token {kept}"
        assert other.acquire("deploy", "dave", DAY) == kept, "a retry gets the same token"

        assert one.request(f"renew backup alice {DAY}") == "not held"
        second = one.acquire("backup", "bob", DAY)
        assert second > first
        assert one.request(f"renew backup alice {DAY}") == "not held"
        assert one.request("release backup alice") == "not held"
        assert other.request("show backup") == f"bob has token {second}"
        other.request("release backup bob")
        assert one.request("show backup") == "free"


def test_tokens_increase_after_commands_are_lost(tmp_path):
    with cluster("a", tmp_path) as [member]:
        lost = member.acquire("backup", "alice", DAY)
    with cluster("b", tmp_path) as [member]:
        assert member.acquire("backup", "bob", DAY) > lost


def test_malformed_commands_are_refused(tmp_path):
    malformed = ["", "steal x y", "release x", "expire 5", "acquire x\0 y 1", f"acquire {'x' * 256} y 1"]
    malformed += [f"acquire x y {ttl}" for ttl in ("", 0, -1, "1s", "1 1", 30 * DAY + 1, 2**63 - 1, 2**64 + 1)]
    with cluster("a", tmp_path) as [member]:
        member.acquire("x", "y", 30 * DAY)
        for line in malformed:
            assert re.match("error: .*expected acquire", member.ask(line)), line
        member.close()


def test_the_recipe_shows_the_code_of_the_example():
    def unindented(text):
        return re.sub(r"^ +", "", text, flags=re.M)

    code = "".join((ROOT / "examples/locks" / name).read_text() for name in ("locks.h", "main.cc"))
    recipe = (ROOT / "docs/library/rules.md").read_text().partition("\n## Timers, leases and locks\n")[2].partition("\n## ")[0]
    blocks = re.findall(r"^```cpp\n(.*?)^```", recipe, re.M | re.S)
    assert blocks
    for block in blocks:
        assert unindented(block) in unindented(code), block
