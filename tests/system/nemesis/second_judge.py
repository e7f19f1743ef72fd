"""Porcupine judges a history too, and must agree with `quorate sim check-history`: on the real one, and on falsified copies."""

import dataclasses
import subprocess

from ranges import go_program
from recording import check


def latest(operations, kind, condition=lambda operation: True):
    return next((one for one in reversed(operations) if one.kind == kind and condition(one)), None)


def falsifications(operations):
    """(what is wrong, an operation, its falsified form). `operations`: acknowledged ones."""
    replace = dataclasses.replace
    put = latest(operations, "put")
    earlier = latest(operations, "put", lambda one: one.returned < put.invoked)
    yield "a refused write took effect", earlier, replace(earlier, outcome="refused")
    yield "two writes are reordered", put, replace(put, invoked=earlier.invoked - 2, returned=earlier.invoked - 1)
    if read := latest(operations, "range", lambda one: one.kvs and one.revision < put.revision):
        yield "a read is stale", read, replace(read, invoked=put.returned + 1, returned=put.returned + 2)
        yield "a read misses a key", read, replace(read, kvs=read.kvs[1:])
    if txn := latest(operations, "txn", lambda one: one.succeeded):
        yield "a false comparison succeeded", txn, replace(txn, argument=txn.argument + 1)
    if delete := latest(operations, "delete", lambda one: one.deleted and not one.argument):
        yield "a delete counts wrongly", delete, replace(delete, deleted=delete.deleted + 1)


def porcupine(path):
    return subprocess.run([go_program("etcdhistory"), path], capture_output=True, text=True)


def disagreement(load, path):
    """`path` is a history that check-history accepts. Returns the first disagreement, or an empty text."""
    verdict = porcupine(path)
    if verdict.returncode != 0:
        return f"Porcupine refuses what check-history accepts: {verdict.stdout}{verdict.stderr}"
    text, copy = path.read_text(), path.with_suffix(".falsified")
    cases = list(falsifications([one for one in load.recording.operations if one.outcome == "ok"]))
    for what, real, falsified in cases:
        copy.write_text(text.replace("\n".join(real.lines()), "\n".join(falsified.lines())))
        if "VIOLATION" not in check(copy, load.cluster.binary):
            return f"check-history does not notice that {what}"
        if porcupine(copy).returncode != 1:
            return f"Porcupine does not notice that {what}"
    print(f"Porcupine: {verdict.stdout.strip()}; both judges refuse {len(cases)} falsified copies")
    return ""
