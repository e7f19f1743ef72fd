#!/usr/bin/python3
"""Makes docs/pictures/operate.svg: the page of a real cluster whose leader was killed some minutes ago.

The picture is the page itself as SVG, so it is text, follows the reader's dark or light mode, and changes only where the page
does. With --png DIRECTORY it also takes photographs at 1,280 and 360 pixels, to look at.
"""

import argparse
import itertools
import pathlib
import re
import sys
import tempfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "harness"))

from browser import open_tab, set_screen, start_chromium  # noqa: E402
from etcd_client import Client, grpc  # noqa: E402
from processes import ROOT, Cluster, wait_for  # noqa: E402

WIDTH = 1280

SERIALIZE = """() => {
const copy = document.body.cloneNode(true);
for (const gone of copy.querySelectorAll("noscript, [hidden], #keys, #login, #play")) gone.remove();
copy.querySelector("#event-list").replaceChildren(...[...copy.querySelectorAll("#event-list li")].slice(0, 8));
return new XMLSerializer().serializeToString(copy);
}"""
HEIGHT = """() => {
const [events] = document.querySelectorAll("#event-list li:nth-child(9)");
const list = document.getElementById("event-list");
return Math.ceil(document.getElementById("keys").getBoundingClientRect().top - (events ? list.clientHeight - 8 * 29 : 0)) + 44;
}"""


def styles():
    """Without the rules for small windows: a document may show the picture small."""
    text = (ROOT / "apps/simulator/page/look.css").read_text() + (ROOT / "src/server/ui/page/layout.css").read_text()
    return text.partition("@media")[0].replace("&", "&amp;").replace("<", "&lt;")


def work(cluster, is_over):
    """Some writes all the time, and more now and then. After a failure it asks the next node, as client libraries do."""
    clients = itertools.cycle([Client(node.endpoint) for node in cluster.nodes])
    client = next(clients)
    number = 0
    while not is_over.wait(0.25 if number // 100 % 3 else 0.15):  # so few that their messages can be told apart
        number += 1
        try:
            client.put(f"orders/{number % 400}".encode(), b"x" * 200, timeout=1)
        except grpc.RpcError:
            client = next(clients)


def picture(tab, url):
    set_screen(tab, WIDTH, 1600)
    tab.goto(url)
    wait_for(lambda: "leads in term" in tab.content(), 60, "the page shows events")
    time.sleep(3)
    body = re.sub(r' tabindex="[-0-9]+"|[ \t]+$', "", tab.evaluate(SERIALIZE), flags=re.M)
    height = tab.evaluate(HEIGHT)
    return (f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}">\n'
            f"<style>\n{styles()}</style>\n<foreignObject width=\"{WIDTH}\" height=\"{height}\">\n{body}\n</foreignObject>\n</svg>\n")


def photographs(tab, url, folder):
    for width, scheme in ((1280, "light"), (1280, "dark"), (360, "light"), (360, "dark")):
        set_screen(tab, width, 900, scheme)
        tab.goto(url)
        wait_for(lambda: "leads in term" in tab.content(), 60, "the page shows events")
        time.sleep(3)
        tab.screenshot(path=f"{folder}/operate-{width}-{scheme}.png", full_page=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--minutes", type=float, default=6, help="how long the cluster has run")
    parser.add_argument("--png", help="a folder for photographs")
    options = parser.parse_args()
    is_over = threading.Event()
    with tempfile.TemporaryDirectory() as folder, Cluster(pathlib.Path(folder) / "c") as cluster:
        cluster.start().wait_linked()
        writer = threading.Thread(target=work, args=(cluster, is_over))
        writer.start()
        try:
            time.sleep(options.minutes * 40)
            leader = cluster.leader()
            leader.kill()
            time.sleep(options.minutes * 10)
            leader.start()
            cluster.wait_healthy().wait_linked()
            time.sleep(options.minutes * 10)
            url = f"http://{cluster.nodes[1].endpoint}/ui"
            with start_chromium() as chromium, open_tab(chromium, url) as tab:
                (ROOT / "docs/pictures/operate.svg").write_text(picture(tab, url))
                if options.png:
                    photographs(tab, url, options.png)
        finally:
            is_over.set()
            writer.join()


if __name__ == "__main__":
    main()
