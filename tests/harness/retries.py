"""Which failed calls a client library repeats by itself, so that its user does not see the error.

These are the rules of etcd's Go client (client/v3/retry.go), of which every call is one of three kinds:
- Reads, and the grant, renewal and end of a lease, are repeated after UNAVAILABLE, up to 100 times.
- Puts, deletes, transactions and compactions are repeated only if no server got them, because they must not happen twice. The
  test's clients send each request to one node, so for them this is a node to which no connection is possible. A library
  sends the request to another member then. Requests that a stopping server refuses (GOAWAY) are repeated by gRPC itself.
- Nothing is repeated after another error.

An answer about the request itself is no failure: its revision is compacted, or its lease has expired.
"""

import grpc

WRITES_ONCE = ("put", "delete", "txn", "compact")
ABOUT_THE_REQUEST = (grpc.StatusCode.OUT_OF_RANGE, grpc.StatusCode.NOT_FOUND)
NO_CONNECTION = "failed to connect to all addresses"  # of gRPC's C core


def shown_to_user(kind, error):
    """The error in words if the user of a client library would have seen it, else an empty text. `kind` as in recording.py."""
    is_repeated = error.code() == grpc.StatusCode.UNAVAILABLE and (
        kind not in WRITES_ONCE or error.details().startswith(NO_CONNECTION))
    if is_repeated or error.code() in ABOUT_THE_REQUEST:
        return ""
    return f"{error.code().name}: {error.details()}"
