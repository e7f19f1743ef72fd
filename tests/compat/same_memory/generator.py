"""Generates an ordinary load from a seed: stored data, and up to three workloads on top of it.

Volumes are fractions of the memory limit, so that loads lie on both sides of what the originals can serve.
"""

import itertools
import random

from loads import WRITE_AGAIN, Load, fill_up, step, with_bystanders

KEY_OVERHEAD_BYTES = 500  # about what a key or a znode costs the originals
MAX_ZOOKEEPER_PACKET_BYTES = 1_000_000


class Generator:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.api = self.pick("etcd", "etcd", "zookeeper")
        self.memory_mib = self.pick(256, 256, 256, 1024)
        self.members = self.pick(1, 1, 3)
        self.is_etcd = self.api == "etcd"

    def pick(self, *choices):
        return self.random.choice(choices)

    def count(self, each_bytes, fraction, at_most):
        """A number of things that together take up to this fraction of the memory."""
        return max(1, int(self.random.uniform(0.25, 1) * min(at_most, fraction * (self.memory_mib << 20) / each_bytes)))

    def data(self, fraction, at_most):
        """The settings of a fill, and its bytes."""
        key_bytes, value_bytes = self.pick(30, 70, 200), self.pick(1, 100, 2000, 10_000, 100_000)
        keys = self.count(KEY_OVERHEAD_BYTES + key_bytes + value_bytes, fraction, at_most)
        return {"keys": keys, "key_bytes": key_bytes, "value_bytes": value_bytes}, keys * (key_bytes + value_bytes)

    def prev_kv(self):
        return self.is_etcd and self.pick(False, True)

    def burst(self, value_bytes, fraction):
        in_flight = self.pick(1, 1, 4, 32)
        clients = self.count(in_flight * value_bytes, fraction, min(500, 4000 // in_flight))
        return {"clients": clients, "in_flight": in_flight, "requests": in_flight * self.pick(1, 1, 2)}

    # A workload returns the stages that prepare it, the one stage that loads the members, and the stages that check it.

    def fan_out(self, folder):
        value_bytes = self.pick(1000, 50_000, 500_000, 1_000_000)
        clients = self.count(value_bytes, 0.8, 1000)
        put = step("put", folder, requests=self.count(clients * value_bytes, 1, 30), in_flight=self.pick(1, 8), value_bytes=value_bytes)
        reread = [] if self.is_etcd else [step("get", folder, clients=clients)]  # ZooKeeper's events carry no data
        return [step("fill", folder, keys=1), step("watch", folder, clients=clients, prev_kv=self.prev_kv())], put, \
            [step("events", folder), *reread]

    def writes(self, folder):
        value_bytes = self.pick(200, 10_000, 100_000, 1_000_000)
        return [step("fill", folder, keys=self.count(value_bytes, 0.02, 200))], \
            step("put", folder, value_bytes=value_bytes, **self.burst(value_bytes, 0.4)), []

    def reads(self, folder):
        value_bytes = self.pick(10_000, 100_000, 1_000_000)
        return [step("fill", folder, keys=self.count(value_bytes, 0.02, 200), value_bytes=value_bytes)], \
            step("get", folder, **self.burst(value_bytes, 0.8)), []

    def lists(self, folder):
        data, size = self.data(0.25, 50_000)
        if self.is_etcd:
            kind = self.pick({}, {}, {"page": 500}, {"keys_only": True}, {"sort": "key"}, {"sort": "revision"}, {"sort": "value"})
        else:
            data["keys"] = min(data["keys"], MAX_ZOOKEEPER_PACKET_BYTES // data["key_bytes"])
            kind, size = {}, data["keys"] * data["key_bytes"]
        clients = self.count(size, 0.8, min(200, 1_000_000 // data["keys"]))
        return [step("fill", folder, **data)], step("list", folder, clients=clients, **kind), []

    def deletion(self, folder):
        return self.watched_removal(folder, step("delete", folder, prev_kv=self.prev_kv()))

    def expiry(self, folder):
        return self.watched_removal(folder, step(self.pick("expire", "revoke"), folder), owned=True, clients=self.pick(1, 10, 200))

    def watched_removal(self, folder, removal, **owners):
        data, size = self.data(0.3, 100_000)
        clients = self.count(size, 0.8, min(100, 300_000 // data["keys"]))
        return [step("fill", folder, **data, **owners), step("watch", folder, clients=clients, prev_kv=self.prev_kv())], removal, \
            [step("events", folder)]

    def workloads(self, kinds, count):
        """Their names, the stages that prepare them, and all other stages."""
        chosen = self.random.sample(kinds, count)
        names = [kind.__name__.replace("_", "-") for kind in chosen]
        before, loading, after = zip(*(kind(name) for kind, name in zip(chosen, names)))
        if self.pick(False, True):
            loading = [sum(loading, [])]
        return names, sum(before, []), list(itertools.chain(loading, *after))

    def ordinary_store(self):
        names, before, stages = self.workloads([self.fan_out, self.writes, self.reads, self.lists, self.deletion, self.expiry],
                                               self.pick(1, 2, 2, 3))
        if self.pick(False, False, True):
            names.insert(0, "stored data")
            before.insert(0, step("fill", "data", **self.data(0.45, 400_000)[0]))
        return names, before + stages

    def full_store(self):
        """Fills the store, frees a tenth of the memory for a workload, and removes the rest."""
        key_bytes = self.pick(50, 100, 250) * self.memory_mib // 256
        value_bytes = self.pick(1, 100) if self.is_etcd else self.pick(1, 1000, 100_000)
        spare_keys = (self.memory_mib << 20) // 10 // (key_bytes + value_bytes + 100)
        removal = self.pick("delete", "delete", "revoke", "expire")
        names, before, stages = self.workloads([self.fan_out, self.writes, self.reads], 1)
        return ["full store", *names, removal], [
            step("fill", "spare", keys=spare_keys, key_bytes=key_bytes, value_bytes=value_bytes),
            fill_up(key_bytes, value_bytes, owned=removal != "delete", clients=self.pick(1, 2)),
            step("delete", "spare"), step("compact"), *before, *stages,
            step("watch", "data", keys=1000, prev_kv=self.prev_kv()), step(removal, "data"), step("events", "data"), *WRITE_AGAIN]

    def emptied_store(self):
        """Fills the store, and deletes everything."""
        key_bytes = self.pick(50, 100, 250) * self.memory_mib // 256
        listing = [step("list", "data", page=self.pick(0, 10_000))] if self.is_etcd else []
        return ["full store", "delete"], [fill_up(key_bytes), *listing, step("delete", "data", prev_kv=self.prev_kv()), *WRITE_AGAIN]

    def absence(self):
        """A follower misses more than the leader keeps in its log."""
        return [step("fill", "missed", keys=1), step("stop-follower"), step("put", "missed", clients=4, requests=3000, value_bytes=12_000),
                step("start-follower"), step("get", "missed", clients=3)]

    def load(self):
        store = self.pick(*[self.ordinary_store] * 10, self.full_store, self.emptied_store)
        names, stages = store()
        if self.members > 1 and self.pick(False, False, False, True):
            names.append("catch-up")
            stages += self.absence()
        stages = with_bystanders(*stages)
        if self.pick(False, False, False, True):
            names.append("restart")
            stages.append(step("restart"))
        return Load(self.api, self.memory_mib, self.members, stages, ", ".join(names), is_required=store != self.ordinary_store)
