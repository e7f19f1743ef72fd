#!/usr/bin/env python3
"""Takes the screenshots of the lessons and the playground in docs/pictures. `./dev screenshots` runs it."""

import base64
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/harness"))
from browser import open_tab, set_screen, start_chromium  # noqa: E402
from processes import BINARY, wait_for  # noqa: E402

# file: (link, width, height, scheme)
PICTURES = {
    "learn.webp": ("learn/cut-off.1/raft/1/1:expire.n1,40:cut.n1.n3,41:cut.n1.n4,42:cut.n1.n5,43:cut.n2.n3,44:cut.n2.n4,45:cut.n2.n5,"
                   "46:write.n1.x=1@48", 1280, 720, "light"),
    "beside.webp": ("async_copy/1-3/1:expire.n1,12:cut.n1.n2,13:cut.n1.n3,14:write.n1.x=1,16:crash.n1"
                    "&raft/1-3/1:expire.n1,22:cut.n1.n2,23:cut.n1.n3,24:write.n1.x=1,26:crash.n1@22", 1280, 720, "light"),
}


def main():
    server = subprocess.Popen([BINARY, "sim", "serve", "--listen", "127.0.0.1:0"], stdout=subprocess.PIPE, text=True)
    url = re.search(r"http://\S+/", server.stdout.readline()).group(0)
    with start_chromium() as chromium:
        for name, (link, *screen) in PICTURES.items():
            with open_tab(chromium, url) as tab:
                set_screen(tab, *screen)
                tab.goto(f"{url}#{link}")
                wait_for(lambda: tab.locator("#where").inner_text(), 60, "the page shows a step")
                tab.wait_for_timeout(500)  # the rings follow the size of their cards
                picture = tab.context.new_cdp_session(tab).send("Page.captureScreenshot", {"format": "webp", "quality": 85})
                (ROOT / "docs/pictures" / name).write_bytes(base64.b64decode(picture["data"]))
    server.terminate()


if __name__ == "__main__":
    main()
