"""`exceptions.txt`: one test a line with its reason, below the heading that says what it is an exception from."""

import collections
import fnmatch
import re


class Exceptions:
    def __init__(self, path):
        self._reasons = collections.defaultdict(dict)
        heading = None
        for line in path.read_text().splitlines():
            if match := re.fullmatch(r"\[(.+)\]", line):
                heading = match.group(1)
            elif line and not line.startswith("#"):
                pattern, reason = line.split(maxsplit=1)
                self._reasons[heading][pattern] = reason

    def names(self, heading):
        return list(self._reasons[heading])

    def reason(self, heading, name):
        """None if the test is not named there. A name stands for what is below it too: Go separates with "/", Python with "."."""
        return next((reason for pattern, reason in self._reasons[heading].items()
                     if any(fnmatch.fnmatchcase(name, pattern + below) for below in ("", "/*", ".*"))), None)
