"""Checks at the end of a run, when the cluster is whole again: the history of a workload is legal, and all nodes have the
same data."""

import grpc

from etcd_client import Client
from processes import wait_until
from recording import Operation, check
from watchers import ALL, Watcher
from workload import LEASE_TTL


def judge(load, path):
    """Writes the history to `path` in any case. Returns the first violation, or an empty text."""
    try:
        conclude(load)
    except AssertionError as error:
        return str(error)
    finally:
        load.write(path)
    return check(path, load.cluster.binary)


def conclude(load):
    """Checks that all nodes serve, all leases expire, all watchers get everything, and all nodes have the same data."""
    load.stop()
    nodes = load.cluster.nodes
    for node in nodes:
        wait_until(lambda node=node: load.clients[0].put_at(node), f"a write acknowledged by {node.name}")
    wait_until(lambda: not any(kv.lease for kv in whole_range(load, nodes[0]).kvs),
               f"the end of leases of {LEASE_TTL} s that nobody keeps alive")
    last = max(whole_range(load, node).revision for node in nodes)
    for watcher in load.watchers:
        watcher.finish(last)
    told_again(load, last)
    same_everywhere(nodes, last)


def whole_range(load, node):
    """A linearizable read of everything at `node`, which is recorded."""
    def attempt():
        read = load.clients[0].carry_out(node, Operation(0, 0, "range", ALL, end=ALL),
                                         lambda client, timeout: client.range(ALL, timeout, range_end=ALL))
        return read if read.outcome == "ok" else None

    return wait_until(attempt, f"a read of everything at {node.name}")


def told_again(load, last):
    """Each node sends a new watcher all changes that are not compacted, from its disk. They must equal the ones that were
    sent live."""
    compacted = max((op.argument for op in load.recording.operations
                     if op.kind == "compact" and op.outcome != "refused"), default=0)
    for number, node in enumerate(load.cluster.nodes):
        watcher = Watcher(load.recording, load.cluster.nodes, 300 + number, node=node, start=compacted + 1).start()
        watcher.finish(last)


def same_everywhere(nodes, revision):
    hashes = {}
    for node in nodes:
        client = Client(node.endpoint)
        try:
            hashes[node.name] = client.hash_kv(revision=revision).hash
        except grpc.RpcError as error:
            raise AssertionError(f"{node.name} tells no hash of revision {revision}: {error.details()}") from error
        finally:
            client.close()
    assert len(set(hashes.values())) == 1, f"the nodes' contents differ at revision {revision}: {hashes}"
