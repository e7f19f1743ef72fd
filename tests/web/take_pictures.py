#!/usr/bin/python3
"""Takes the pictures of docs/pictures again: build quorate, then run this with Debian's python3."""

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
    "learn.webp": ("learn/figure-8", 1280, 900, "light"),
    "beside.webp": ("async_copy/1-3/1:expire.n1,20:cut.n1.n2,21:cut.n1.n3,22:write.n1.a,25:crash.n1,32:write.n2.b"
                    "&raft/1-3/1:expire.n1,32:cut.n1.n2,33:cut.n1.n3,34:write.n1.a,37:crash.n1,60:write.n2.b@43",
                    1280, 1150, "light"),
}


def main():
    server = subprocess.Popen([BINARY, "sim", "--serve", "127.0.0.1:0"], stdout=subprocess.PIPE, text=True)
    url = re.search(r"http://\S+/", server.stdout.readline()).group(0)
    with start_chromium() as chromium:
        for name, (link, *screen) in PICTURES.items():
            with open_tab(chromium, url) as tab:
                set_screen(tab, *screen)
                tab.goto(f"{url}#{link}")
                wait_for(lambda: tab.locator("#where").inner_text(), 60, "the page shows a step")
                picture = tab.context.new_cdp_session(tab).send("Page.captureScreenshot", {"format": "webp", "quality": 60})
                (ROOT / "docs/pictures" / name).write_bytes(base64.b64decode(picture["data"]))
    server.terminate()


if __name__ == "__main__":
    main()
