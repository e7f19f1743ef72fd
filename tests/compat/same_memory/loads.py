"""The description of a load, and the fixed loads. Each of those once killed a member or cut off ordinary clients."""

import dataclasses


def step(action, folder="", **settings):
    """A stage with one step. The sum of stages is a stage whose steps run at the same time."""
    return [{"action": action, "folder": folder, **settings}]


def describe(stage):
    def words(action, folder, **settings):
        return [action, folder, *(name if value is True else f"{name}={value}" for name, value in settings.items() if value)]

    return " + ".join(" ".join(filter(None, words(**one))) for one in stage)


@dataclasses.dataclass
class Load:
    api: str
    memory_mib: int
    members: int
    stages: list
    summary: str = ""
    #: Quorate must serve it, whatever the original does.
    is_required: bool = True

    @property
    def fills_the_store(self):
        """The originals do not refuse writes when their memory is full. They are killed."""
        return any(one.get("until_full") for stage in self.stages for one in stage)

    @property
    def begins_with_last_release(self):
        return step("upgrade") in self.stages


def with_bystanders(*stages):
    """Two more clients only renew their leases or sessions, and must keep them."""
    return [step("fill", "bystanders", clients=2, keys=2, owned=True), *stages, step("revoke", "bystanders")]


def fill_up(key_bytes=100, value_bytes=1, **settings):
    return step("fill", "data", until_full=True, key_bytes=key_bytes, value_bytes=value_bytes, **settings)


def watched_deletion(keys):
    return with_bystanders(step("fill", "data", keys=keys, value_bytes=10_000), step("watch", "data", prev_kv=True), DELETE,
                           step("fill", "data", keys=1), step("events", "data"))


def fan_out(clients, value_bytes):
    return with_bystanders(step("fill", "data", keys=1), step("watch", "data", clients=clients),
                           step("put", "data", value_bytes=value_bytes), step("events", "data"))


DELETE = step("delete", "data")
WRITE_AGAIN = [step("compact"), step("fill", "again", keys=2000, key_bytes=100), step("put", "again", requests=20, value_bytes=100)]

FIXED_LOADS = {
    "delete-full-store": Load("etcd", 256, 3, [*with_bystanders(fill_up(), DELETE), step("restart"), step("list", "data")]),
    "delete-large-full-store": Load("etcd", 1024, 1, with_bystanders(fill_up(50), DELETE)),
    "write-after-compaction": Load("etcd", 256, 1, [fill_up(), DELETE, *WRITE_AGAIN]),
    "watch-deletion": Load("etcd", 512, 1, watched_deletion(8000)),
    "watch-large-deletion": Load("etcd", 512, 1, watched_deletion(30_000)),
    "catch-up": Load("etcd", 256, 3, with_bystanders(
        step("fill", "data", keys=400_000, key_bytes=100, value_bytes=1), step("fill", "missed", keys=1), step("stop-follower"),
        step("put", "missed", clients=4, requests=750, value_bytes=100_000), step("start-follower"), step("get", "data", clients=3))),
    "fan-out": Load("etcd", 512, 1, fan_out(200, 500_000)),
    "wide-fan-out": Load("etcd", 2048, 1, fan_out(600, 500_000)),
    "burst-of-puts": Load("etcd", 512, 1, with_bystanders(
        step("fill", "data", keys=100), step("put", "data", clients=100, value_bytes=1_000_000))),
    "many-znode-watches": Load("zookeeper", 512, 1, with_bystanders(
        step("fill", "data", keys=20_000, key_bytes=70), step("watch", "data", clients=30), DELETE, step("events", "data"))),
    "many-connections": Load("etcd", 4096, 1, fan_out(12_000, 100)),
    "keys-of-last-release": Load("etcd", 256, 1, [fill_up(), step("upgrade"), DELETE, *WRITE_AGAIN]),
    "znodes-of-last-release": Load("zookeeper", 256, 1, [fill_up(), step("upgrade"), DELETE, *WRITE_AGAIN]),
}

#: Quorate must hold more than the original. It must also start again with what it holds.
CAPACITY_LOADS = {
    "key-capacity": Load("etcd", 256, 1, [fill_up(), step("restart")]),
    "znode-capacity": Load("zookeeper", 256, 1, [fill_up(20, 100), step("restart")]),
}
