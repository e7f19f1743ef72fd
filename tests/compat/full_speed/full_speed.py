"""python-etcd3 at its highest rate: `full_speed.py ENDPOINT,... SECONDS`.

Prints its counts as one line of JSON. The library uses only one server: the first endpoint.
"""

import collections
import json
import os
import sys
import threading
import time

import etcd3

THREADS = 4  # of each kind
LEASES = 20

calls = collections.Counter()
errors = collections.Counter()
lock = threading.Lock()


def count(counts, name, number=1):
    with lock:
        counts[name] += number


def loop(kind, end, call):
    done = 0
    while time.monotonic() < end:
        try:
            call()
        except Exception as error:  # whatever the library throws is a failed request
            count(errors, f"{kind}: {error!r}")
        done += 1
    count(calls, kind, done)


def renew(lease, end):
    while time.monotonic() < end:
        try:
            for answer in lease.refresh():
                count(calls, "renewal")
                if answer.TTL <= 0:
                    count(errors, "renewal: the lease expired")
        except Exception as error:
            count(errors, f"renewal: {error!r}")
        time.sleep(0.2)


def main():
    host, port = sys.argv[1].split(",")[0].rsplit(":", 1)
    client = etcd3.client(host=host, port=int(port))
    end = time.monotonic() + float(sys.argv[2])
    client.add_watch_callback(
        b"python/", lambda answer: count(calls, "event", len(answer.events)) if hasattr(answer, "events")
        else count(errors, f"watch: {answer!r}"), range_end=b"python0")
    threads = [threading.Thread(target=renew, args=(client.lease(60), end)) for _ in range(LEASES)]
    for i in range(THREADS):
        key = f"python/{i}"
        compare = [client.transactions.version(key) > -1]
        then = [client.transactions.put(key, ""), client.transactions.get(key)]
        threads += [
            threading.Thread(target=loop, args=("get", end, lambda key=key: client.get(key))),
            threading.Thread(target=loop, args=("put", end, lambda key=key: client.put(key, "value"))),
            threading.Thread(target=loop, args=("txn", end, lambda compare=compare, then=then: client.transaction(
                compare=compare, success=then, failure=[]))),
        ]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    with lock:
        print(json.dumps({"calls": calls, "errors": errors}), flush=True)
    os._exit(0)  # closing would report the end of the streams as errors


main()
