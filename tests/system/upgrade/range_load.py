"""Clients of RawKV and of transactions that work beside those of etcd and ZooKeeper while nodes are restarted."""

import threading
from concurrent.futures import ThreadPoolExecutor

from raw_client import RawClient, TxnClient
from tree_load import PAUSE, TreeLoad

PREFIXES = [b"a", b"b", b"c"]  # one for each range


class RangeLoad(TreeLoad):
    """Also writes new keys to all ranges of both key spaces. The cluster is a RangeCluster of RawAndTxnNode."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.cluster = cluster
        self.written = {RawClient(cluster): {}, TxnClient(cluster): {}}
        self._stops = threading.Event()
        self._writers = []

    def start(self):
        pool = ThreadPoolExecutor(len(self.written))
        for client, pairs in self.written.items():
            self.cluster.split_at(PREFIXES[1:], key_space=client.key_space)
            self._writers.append(pool.submit(self._write, client, pairs))
        return super().start()

    def _write(self, client, pairs):
        while not self._stops.wait(PAUSE):
            number = len(pairs)
            key, value = PREFIXES[number % len(PREFIXES)] + b"%d" % number, b"value %d" % number
            client.put(key, value)
            pairs[key] = value

    def acknowledged(self):
        for writer in self._writers:
            if writer.done():
                writer.result()
        return {**super().acknowledged(), **{f"the {client.key_space} keys": len(pairs) for client, pairs in self.written.items()}}

    def abandon(self):
        self._stops.set()
        super().abandon()

    def findings(self, history):
        self._stops.set()
        for writer in self._writers:
            writer.result()
        wrong = [f"the {client.key_space} keys differ from the acknowledged writes in {len(differences)} pairs, first {min(differences)}"
                 for client, pairs in self.written.items() if (differences := client.everything().items() ^ pairs.items())]
        return [*wrong, *super().findings(history)]

    def summary(self):
        return "; ".join([super().summary(), *(f"{len(pairs)} {client.key_space} keys" for client, pairs in self.written.items())])
