#!/usr/bin/env python3
"""Prints what a page that somebody looks at costs each member of an idle cluster, in hundredths of a core."""

import pathlib
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "harness"))

from browser import open_tab, start_chromium  # noqa: E402
from processes import Cluster, wait_for  # noqa: E402

SECONDS = 30


def shares(cluster):
    """Percent of a core that each member uses."""
    before = [node.cpu_seconds() for node in cluster.nodes]
    time.sleep(SECONDS)
    return [100 * (node.cpu_seconds() - was) / SECONDS for node, was in zip(cluster.nodes, before)]


def main():
    with tempfile.TemporaryDirectory() as folder, Cluster(pathlib.Path(folder) / "c") as cluster:
        cluster.start().wait_linked()
        alone = shares(cluster)
        url = f"http://{cluster.nodes[0].endpoint}/ui"
        with start_chromium() as chromium, open_tab(chromium, url) as tab:
            tab.goto(url)
            wait_for(lambda: "leads in term" in tab.content(), 60, "the page shows the cluster")
            watched = shares(cluster)
    for node, before, after in zip(cluster.nodes, alone, watched):
        print(f"{node.name}: {before:.2f} % of a core without a page, {after:.2f} % with one" + " that it serves" * (node is cluster.nodes[0]))


if __name__ == "__main__":
    main()
