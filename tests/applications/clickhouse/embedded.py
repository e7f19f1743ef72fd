"""Runs in a process with chdb, the newest ClickHouse: answers the queries on its standard input, one a line."""

import json
import sys

from chdb.session import Session

session = Session(f"{sys.argv[1]}/data?config-file={sys.argv[1]}/config.xml")
for line in sys.stdin:
    try:
        answer = [str(session.query(json.loads(line), "TabSeparated")).strip(), ""]
    except RuntimeError as error:
        answer = ["", str(error)]
    print(json.dumps(answer), flush=True)
