"""./dev check clickhouse: a table with two replicas, and maps, of ClickHouse with its state in three nodes of Quorate.

Debian's server of 2018 has the replicated table. It uses only ZooKeeper's own operations. The newest ClickHouse, as a Python package,
uses those of ClickHouse Keeper. It cannot copy data between replicas, so it works with maps, which it stores in Quorate. The tree's
leader is killed again and again. Exit code 0: no acknowledged row is lost, and both replicas are equal. 1: something else happened.
"""

import argparse
import pathlib
import shutil
import signal
import sys
import tempfile

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(1, str(TESTS / "harness"))

from clickhouse import Embedded, Server  # noqa: E402
from processes import wait_for  # noqa: E402
from zookeeper_tree import running_tree  # noqa: E402

ROWS = 100  # of one insertion


def parse(arguments):
    parser = argparse.ArgumentParser(prog="./dev check clickhouse", description=__doc__.splitlines()[0])
    parser.add_argument("--server", type=pathlib.Path, required=True, help="Debian's clickhouse-server")
    parser.add_argument("--chdb", type=pathlib.Path, required=True, help="a Python that has the package chdb-core")
    parser.add_argument("--rounds", type=int, default=3, help="how often the leader is killed (3)")
    return parser.parse_args(arguments)


def replicate(tree, replicas, rounds):
    """Inserts, merges, changes and deletes rows at both replicas."""
    def expect(query, answer):
        for replica in replicas:
            wait_for(lambda: replica.ask(query) == answer, 120, f"{query} is {answer}")

    def insert():
        nonlocal rows
        for replica in replicas:
            # Repeated with the same rows, an insertion counts once.
            wait_for(lambda: replica.ask(f"INSERT INTO t (k) SELECT number FROM numbers({rows}, {ROWS})") is not None, 60, "an insertion")
            rows += ROWS

    rows = 0
    for replica in replicas:
        assert replica.ask("CREATE TABLE t (k UInt64) ENGINE = ReplicatedMergeTree('/tables/t', '{replica}') PARTITION BY k % 2 ORDER BY k") == ""
    expect("SELECT active_replicas FROM system.replicas", "2")
    insert()
    assert replicas[0].ask("ALTER TABLE t ADD COLUMN v UInt8 DEFAULT 7") == ""
    expect("SELECT sum(v) FROM t", str(7 * rows))
    for _ in range(rounds):
        node = tree.cluster.nodes[tree.leader()]
        node.kill()
        insert()
        node.start()
        tree.cluster.wait_healthy()
        expect("SELECT count(), uniqExact(k) FROM t", f"{rows}\t{rows}")
        print(f"leader killed, both replicas have {rows} rows", flush=True)
    wait_for(lambda: replicas[0].ask("OPTIMIZE TABLE t FINAL") == "", 60, "a merge")
    wait_for(lambda: replicas[1].ask(f"ALTER TABLE t DELETE WHERE k < {ROWS}") == "", 60, "a mutation")
    expect("SELECT count() FROM t", str(rows - ROWS))
    wait_for(lambda: replicas[0].ask("ALTER TABLE t DROP PARTITION 1") == "", 60, "a partition is dropped")
    expect("SELECT count() FROM t", str((rows - ROWS) // 2))
    for replica in replicas:
        assert replica.ask("DROP TABLE t") == ""
    print("rows merged, deleted and dropped at both replicas", flush=True)


def use_maps(tree, clients, rounds):
    """Writes and reads a map, whose rows are nodes in Quorate, from both sides."""
    first, second = clients

    def expect(client, query, answer):
        found = client.ask(query)
        assert found == answer, f"{query}: {found} and not {answer} {client.error}"

    for client in clients:
        expect(client, "CREATE TABLE m (k UInt64, v String) ENGINE = KeeperMap('/m') PRIMARY KEY k", "")
    for number in range(rounds):
        begin = number * ROWS
        expect(first, f"INSERT INTO m SELECT number, 'old' FROM numbers({begin}, {ROWS})", "")
        tree.lose_leader()
        expect(second, f"ALTER TABLE m UPDATE v = 'new' WHERE k = {begin}", "")
        expect(first, f"SELECT k, v FROM m WHERE k IN ({begin}, {begin + 1}, 1000000) ORDER BY k", f"{begin}\tnew\n{begin + 1}\told")
        expect(second, "SELECT count(), countIf(v = 'new') FROM m", f"{begin + ROWS}\t{number + 1}")
    expect(first, "DELETE FROM m WHERE v = 'old'", "")
    expect(second, "SELECT count() FROM m", str(rounds))
    for client in clients:
        expect(client, "DROP TABLE m", "")
    print("maps written, read, changed and dropped with the operations of ClickHouse Keeper", flush=True)


def run(options, directory):
    with running_tree(directory / "quorate") as tree:
        started = []
        try:
            started += [Server(options.server.resolve(), directory / name, tree.ports) for name in ("first", "second")]
            replicate(tree, started, options.rounds)
            clients = [Embedded(options.chdb.absolute(), directory / name, tree.ports) for name in ("third", "fourth")]
            started += clients
            use_maps(tree, clients, options.rounds)
        finally:
            for one in started:
                one.process.kill()
                one.process.wait()


def main():
    options = parse(sys.argv[1:])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # ClickHouse must not stay
    directory = pathlib.Path(tempfile.mkdtemp(prefix="quorate-clickhouse-"))
    try:
        run(options, directory)
    except AssertionError as error:
        print(f"FAILED: {error}\nlogs: {directory}")
        return 1
    shutil.rmtree(directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())
