"""A server of the page Play, and Debian's Chromium to look at it."""

import re
import subprocess

import pytest
from browser import open_tab, start_chromium
from processes import BINARY, wait_for


@pytest.fixture(scope="session")
def play():
    """The URL of a running `quorate sim serve`."""
    server = subprocess.Popen([BINARY, "sim", "serve", "--listen", "127.0.0.1:0"], stdout=subprocess.PIPE, text=True)
    try:
        yield re.search(r"http://\S+/", server.stdout.readline()).group(0)
    finally:
        server.terminate()
        assert server.wait(10) == 0


@pytest.fixture(scope="session")
def chromium():
    with start_chromium() as browser:
        yield browser


class Page:
    """Reads and presses what a person sees."""

    def __init__(self, tab, url):
        self.tab = tab
        self.url = url

    def open(self, link=""):
        self.tab.goto("about:blank")
        self.tab.goto(f"{self.url}#{link}")
        wait_for(lambda: self.text("where"), 60, "the page shows a step")
        self.settle()
        return self

    def settle(self):
        """The ring follows a new size of its card two frames later."""
        self.tab.evaluate("async () => { for (let i = 0; i < 3; ++i) await new Promise(requestAnimationFrame); }")

    def text(self, name):
        return self.tab.locator(f"#{name}").inner_text()

    def step(self):
        return int(re.match(r"Step (\d+)", self.text("where")).group(1))

    def press(self, label):
        self.tab.locator("#actions").get_by_role("button", name=label, exact=True).click()

    def choose(self, node):
        self.tab.locator(f"#cluster [data-node='{node}']").press("Enter")

    def key(self, key):
        """Presses a key and waits for another step."""
        before = self.step()
        self.tab.keyboard.press(key)
        wait_for(lambda: self.step() != before, 60, f"the key {key!r} changes the step")

    def leaders(self):
        return [node.get_attribute("data-node") for node in self.tab.locator(".node.leader").all()]

    def go_until(self, condition, what):
        for _ in range(300):
            if condition():
                return
            self.key("n")
        raise AssertionError(f"not within 300 changes: {what}")

    def logs(self, cluster="cluster"):
        return self.text(f"{cluster} .rows")

    def seen(self):
        return [self.text("where"), self.text("why"), self.logs()]


@pytest.fixture
def page(play, chromium):
    with open_tab(chromium, play) as tab:
        yield Page(tab, play)
