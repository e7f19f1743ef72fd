"""Runs etcdctl's commands for users and roles against three nodes and a real etcd. Codes and texts must be the same."""

import json
import urllib.request

from processes import CALL_SECONDS
from test_etcdctl import error_text, etcdctl, normalise

FOR_EVERY_PROTOCOL = False
ROOT = "--user=root:secret"
ANN = "--user=ann:pw1"
BOB = "--user=bob:pw2"

#: One command a line, in turn against every node.
SCRIPT = [
    "auth enable",
    f"{ROOT} get a",
    "auth disable",
    "user add ''",
    "user add root:secret",
    "user add root:again",
    "user grant-role root root",
    "user grant-role root root",
    "user grant-role nobody root",
    "role add root",
    "user add ann:pw1",
    "user add bob:pw2",
    "user add certificate --no-password",
    "role add reader",
    "role add reader",
    "role add writer",
    "role add ''",
    "user grant-role ann reader",
    "user grant-role ann writer",
    "user grant-role ann missing",
    "user grant-role bob writer",
    "user get ann",
    "user get nobody",
    "user list",
    "role list",
    "role get root",
    "role get missing",
    "role grant-permission reader read a c",
    "role grant-permission reader read c e",
    "role grant-permission reader read pre/ --prefix",
    "role grant-permission reader read x --from-key",
    "role grant-permission writer readwrite k",
    "role grant-permission writer write w",
    "role grant-permission writer write k",
    "role grant-permission writer readwrite k",
    "role grant-permission missing write k",
    "role grant-permission writer write ''",
    "role get reader",
    "role get writer",
    "role grant-permission writer write z y",
    "role revoke-permission writer missing",
    "user revoke-role bob reader",
    "put a 1",
    "put b 2",
    "put k 3",
    "put secret 4",
    "auth enable",
    "auth enable",
    "get a",
    "put a 1",
    f"{ANN} get a",
    f"{ANN} get a e",
    f"{ANN} get a f",
    f"{ANN} get pre/ --prefix",
    f"{ANN} get pre --prefix",
    f"{ANN} get m --from-key",
    f"{ANN} get x --from-key",
    f"{ANN} get secret",
    f"{ANN} get a --consistency=s",
    f"{ANN} get secret --consistency=s",
    f"{ANN} put a 5",
    f"{ANN} put k 5 --prev-kv",
    f"{ANN} put w 5",
    f"{ANN} put w 5 --prev-kv",
    f"{ANN} del k --prev-kv",
    f"{ANN} del w --prev-kv",
    f"{ANN} del a e",
    f"{BOB} get a",
    f"{BOB} put k bob",
    "--user=ann:wrong get a",
    "--user=nobody:pw get a",
    "--user=certificate:x get a",
    f"{ANN} user get ann",
    f"{ANN} user get bob",
    f"{ANN} user list",
    f"{ANN} role get reader",
    f"{BOB} role get reader",
    f"{ANN} role list",
    f"{ANN} user add carl:pw",
    f"{ANN} role add x",
    f"{ANN} auth disable",
    f"{ANN} compaction 2",
    f"{ANN} defrag",
    f"{ANN} alarm disarm",
    f"{ANN} member add x --peer-urls=http://127.0.0.1:1",
    f"{ANN} lease grant 100",
    f"{ROOT} user delete root",
    f"{ROOT} user revoke-role root root",
    f"{ROOT} role delete root",
    f"{ROOT} get secret",
    f"{ROOT} user revoke-role ann reader",
    f"{ANN} get a",
    f"{ANN} put k 6",
    f"{ROOT} role revoke-permission writer k",
    f"{ANN} put k 7",
    f"{ROOT} role delete writer",
    f"{ROOT} user get ann",
    f"{ROOT} user delete bob",
    f"{BOB} get k",
    f"{ROOT} auth disable",
    "get secret",
    f"{ANN} get secret",
    "user delete root",
    "auth enable",
]

#: Commands that etcd before 3.7 answers otherwise.
CHANGED_IN_3_7 = {"role get root", "role grant-permission writer write z y", f"{ANN} compaction 2"}

TXNS = [
    (ANN, 'value("secret") = "4"\n\nput k yes\n\nput k no\n\n'),
    (ANN, 'value("a") = "1"\n\nput k yes\n\nput secret no\n\n'),
    (ANN, 'value("a") = "1"\n\nput k yes\nget a\n\nput k no\n\n'),
    ("", 'value("a") = "1"\n\nput k yes\n\nput k no\n\n'),
]


def run_script(endpoints):
    transcript = []
    for number, command in enumerate(SCRIPT):
        endpoint = endpoints[number % len(endpoints)]
        stdin = None
        if command == f"{ROOT} get secret":  # somewhere in the middle, while all rights are granted
            for user, txn in TXNS:
                result = etcdctl(endpoint, f"{user} txn", stdin=txn)
                transcript.append((f"{user} txn {txn}", result.returncode, normalise(result.stdout), error_text(result)))
        result = etcdctl(endpoint, command, stdin=stdin)
        transcript.append((command, result.returncode, normalise(result.stdout), normalise(error_text(result))))
    return transcript


def test_same_answers_as_etcd(cluster, real_etcd):
    ours = run_script([node.endpoint for node in cluster.nodes])
    theirs = run_script([real_etcd])
    with urllib.request.urlopen(f"http://{real_etcd}/version", timeout=CALL_SECONDS) as answer:
        is_old = json.load(answer)["etcdserver"] < "3.7"
    different = [(mine, its) for mine, its in zip(ours, theirs)
                 if mine != its and not (is_old and mine[0] in CHANGED_IN_3_7)]
    assert not different, "\n".join(f"Quorate: {mine}\netcd:    {its}" for mine, its in different)
