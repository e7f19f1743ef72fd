#!/usr/bin/env python3
"""Makes docs/pictures/operate.svg: the page of a real cluster whose leader was killed and restarted. `./dev screenshots` runs it.

The picture is the page itself as SVG, so it is text, follows the reader's dark or light mode, and changes only where the page
does. With --png DIRECTORY it also takes photographs at 1,280 and 360 pixels, to look at.

The picture shows real latencies, so run this on an idle machine.
"""

import argparse
import collections
import contextlib
import math
import pathlib
import random
import re
import sys
import tempfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "harness"))

from browser import open_tab, set_screen, start_chromium  # noqa: E402
from etcd_client import Client, grpc  # noqa: E402
from kazoo.client import KazooClient  # noqa: E402
from kazoo.exceptions import KazooException  # noqa: E402
from processes import ROOT, free_ports, wait_for  # noqa: E402
from ranges import RangeCluster, RawAndTxnNode  # noqa: E402
from raw_client import RawClient, TxnClient  # noqa: E402

WIDTH = 1280
WATCH_SECONDS = 40  # the lines beside the rates begin when the page is opened
VALUE = b"x" * 200

SERIALIZE = """() => {
const copy = document.body.cloneNode(true);
for (const gone of copy.querySelectorAll("noscript, [hidden], #keys, #znodes, #login, #play, footer")) gone.remove();
copy.querySelector("#event-list").replaceChildren(...[...copy.querySelectorAll("#event-list li")].slice(0, 5));
return new XMLSerializer().serializeToString(copy);
}"""
HEIGHT = "Math.ceil(document.getElementById('keys').getBoundingClientRect().top)"


def styles():
    """Without the rules for small windows: a document may show the picture small."""
    text = (ROOT / "apps/simulator/page/look.css").read_text() + (ROOT / "src/server/ui/page/layout.css").read_text()
    return text.partition("@media")[0].replace("&", "&amp;").replace("<", "&lt;")


def writers(cluster, zookeeper):
    """For each service a function that writes a key. After a failure it asks another node, as client libraries do."""
    clients = collections.deque(Client(node.endpoint) for node in cluster.nodes)
    raw, txn = RawClient(cluster), TxnClient(cluster)

    def to_etcd(key):
        try:
            clients[0].put(key, VALUE, timeout=1)
        except grpc.RpcError:
            clients.rotate()

    def to_zookeeper(key):
        with contextlib.suppress(KazooException):
            zookeeper.ensure_path(key.decode())
            zookeeper.set(key.decode(), VALUE)

    return [(to_etcd, 0.02), (to_zookeeper, 0.06), (lambda key: raw.put(key, VALUE), 0.01), (lambda key: txn.put(key, VALUE), 0.3)]


def work(write, pause, is_over):
    """Some writes all the time, and more now and then."""
    while not is_over.wait(pause * (1.5 + math.sin(time.monotonic() / 9))):
        write(b"/orders/%03d" % min(999, abs(int(random.gauss(400, 60)))))


def kill_and_restart_leader(cluster, seconds):
    """Takes about that long."""
    time.sleep(0.5 * seconds)
    leader = cluster.leader()
    leader.kill()
    time.sleep(0.15 * seconds)
    leader.start()
    cluster.wait_healthy().wait_linked()
    time.sleep(0.35 * seconds)


def picture(tab, url):
    set_screen(tab, WIDTH, 1600)
    tab.goto(url)
    wait_for(lambda: "leads in term" in tab.content(), 60, "the page shows events")
    time.sleep(WATCH_SECONDS)
    print("the slowest sync in the picture:", tab.locator("#plots .peak").first.text_content())
    body = re.sub(r' tabindex="[-0-9]+"|[ \t]+$', "", tab.evaluate(SERIALIZE), flags=re.M)
    height = tab.evaluate(HEIGHT)
    return (f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}">\n'
            f"<style>\n{styles()}</style>\n<foreignObject width=\"{WIDTH}\" height=\"{height}\">\n{body}\n</foreignObject>\n</svg>\n")


def photographs(tab, url, folder):
    for width, scheme in ((1280, "light"), (1280, "dark"), (360, "light"), (360, "dark")):
        set_screen(tab, width, 720, scheme)
        tab.goto(url)
        wait_for(lambda: "leads in term" in tab.content(), 60, "the page shows events")
        time.sleep(5)
        tab.screenshot(path=f"{folder}/operate-{width}-{scheme}.png", full_page=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--minutes", type=float, default=4, help="how long the cluster runs; at least 1 (4)")
    parser.add_argument("--png", help="a folder for photographs")
    options = parser.parse_args()
    is_over = threading.Event()
    with tempfile.TemporaryDirectory() as folder, RangeCluster(pathlib.Path(folder) / "c", node_type=RawAndTxnNode) as cluster:
        addresses = [f"127.0.0.1:{port}" for port in free_ports(3)]
        for node, address in zip(cluster.nodes, addresses):
            node.extra_flags = [f"--zookeeper-listen={address}"]
        cluster.start().wait_linked()
        cluster.range("split", "--count", 24, "--prefix", "/orders/", "--digits", "--key-space", "raw")
        zookeeper = KazooClient(hosts=",".join(addresses))
        zookeeper.start()
        threads = [threading.Thread(target=work, args=(*writer, is_over)) for writer in writers(cluster, zookeeper)]
        for thread in threads:
            thread.start()
        try:
            kill_and_restart_leader(cluster, 60 * options.minutes - WATCH_SECONDS)
            url = f"http://{cluster.nodes[1].endpoint}/ui"
            with start_chromium() as chromium, open_tab(chromium, url) as tab:
                (ROOT / "docs/pictures/operate.svg").write_text(picture(tab, url))
                if options.png:
                    photographs(tab, url, options.png)
        finally:
            is_over.set()
            for thread in threads:
                thread.join()
            zookeeper.stop()


if __name__ == "__main__":
    main()
