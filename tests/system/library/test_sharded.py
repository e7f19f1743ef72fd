"""examples/sharded, as five processes."""

import http.client
import itertools
import urllib.parse

from library_members import BUILT, Program, killed_at_end, repeating
from processes import ROOT, free_ports, wait_until


def attempt(port, method, path, body):
    """The status and the text, after any redirects. None if the request should be repeated."""
    for _ in range(5):
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
        try:
            connection.request(method, path, body)
            response = connection.getresponse()
            text = response.read().decode()
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()
        if response.status != 307:
            assert response.status in (200, 404, 503, 504), f"{method} {path}: {response.status} {text}"
            return (response.status, text) if response.status < 500 else None
        location = urllib.parse.urlsplit(response.headers["Location"])
        port, path = location.port, location.path
    return None


class Member(Program):
    def __init__(self, name, directory):
        super().__init__(name, directory)
        self.port, peer_port = free_ports(2)
        self.listed = f"{name}=127.0.0.1:{peer_port}:{self.port}"

    def request(self, method, path, body=None):
        return wait_until(lambda: attempt(self.port, method, path, body), f"{self.name}: {method} {path}")

    def shards(self):
        """For each shard's number, "local" or "remote", and its members."""
        lines = (line.split() for line in self.request("GET", "/shards")[1].splitlines())
        return {int(number): (where, set(names)) for number, where, *names in lines}


def wait_for_placement(members, is_wanted):
    """Until all members see a wanted placement, and host exactly the shards that it gives them."""
    def has_settled(member):
        shards = member.shards()
        return is_wanted({number: names for number, (_, names) in shards.items()}) and all(
            (where == "local") == (member.name in names) for where, names in shards.values())

    wait_until(lambda: all(map(has_settled, members)), "the placement")


def rebalance(members):
    """A rebalance uses the members that are reachable at that moment, so it may have to be repeated."""
    def is_spread(placement):
        return [len(names) for names in placement.values()] == [3] * 16 and set.union(*placement.values()) == {m.name for m in members}

    def spread():
        members[0].request("POST", "/rebalance", "")
        return is_spread({number: names for number, (_, names) in members[0].shards().items()})

    wait_until(spread, "three replicas of each shard")
    wait_for_placement(members, is_spread)


def test_the_store_moves_a_shard_and_survives_the_loss_of_a_member(tmp_path):
    written, numbers = {}, itertools.count()

    def write():
        number = next(numbers)
        assert a.request("PUT", f"/keys/key{number}", f'a "value"\n{number}')[0] == 200
        written[f"key{number}"] = f'a "value"\n{number}'

    def check_keys(member):
        assert {key: member.request("GET", f"/keys/{key}")[1] for key in written} == written

    with killed_at_end([Member(name, tmp_path) for name in "abcde"]) as members:
        a, b, c, d, e = members
        for member in members:
            member.run(BUILT / "sharded/sharded", member.name, *(other.listed for other in members))
        rebalance(members)
        for _ in range(64):  # these keys cover all shards
            write()

        assert a.shards()[1] == ("local", {"a", "b", "c"})
        with repeating(write):
            assert b.request("PUT", "/shards/1", "c d e")[0] == 200
        wait_for_placement(members, lambda placement: placement[1] == {"c", "d", "e"})

        c.kill()
        check_keys(b)
        rebalance([a, b, d, e])
        d.kill()  # without the rebalance, shard 1 would now have lost its majority
        check_keys(e)
        assert e.request("DELETE", "/keys/key0")[0] == 200
        assert a.request("GET", "/keys/key0")[0] == 404


def test_the_store_has_at_most_300_lines():
    sources = [path for path in (ROOT / "examples/sharded").iterdir() if path.suffix in (".h", ".cc")]
    assert sum(len(path.read_text().splitlines()) for path in sources) <= 300
