"""Debian's Chromium without a window. Playwright drives it; ./dev verify web installs that."""

import contextlib
import os
import pathlib
import shutil
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += map(str, ROOT.glob("build/playwright/lib/python3*/site-packages"))

from playwright.sync_api import sync_playwright  # noqa: E402

TIMEOUT_MS = 60_000


@contextlib.contextmanager
def start_chromium():
    with sync_playwright() as playwright:
        # Chromium refuses to start as root with its sandbox.
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"), chromium_sandbox=os.geteuid() != 0,
                                             args=["--disable-quic", "--disable-sync"])
        try:
            yield browser
        finally:
            browser.close()


@contextlib.contextmanager
def open_tab(browser, *allowed, errors_count=True, **options):
    """A tab with a profile of its own. In the end it must have asked only for URLs that begin with one of `allowed`."""
    tab = browser.new_page(viewport={"width": 1280, "height": 900}, **options)
    tab.set_default_timeout(TIMEOUT_MS)
    asked, errors = set(), []
    tab.on("request", lambda request: asked.add(request.url))
    tab.on("pageerror", lambda error: errors.append(error.message))
    tab.on("console", lambda message: errors.append(message.text) if message.type == "error" else None)
    yield tab
    tab.close()
    assert [url for url in asked if not url.startswith((*allowed, "about:", "data:", "blob:"))] == []
    assert not errors_count or errors == []


def set_screen(tab, width, height, scheme="light"):
    """Also as narrow as a phone."""
    tab.set_viewport_size({"width": width, "height": height})
    tab.emulate_media(color_scheme=scheme)


def findings_of_axe(tab):
    """Problems that make the page hard to use: names of controls, contrast, keyboard, landmarks. `./dev verify web` installs axe-core."""
    tab.evaluate((ROOT / "build/axe/node_modules/axe-core/axe.min.js").read_text())
    return [(one["id"], [node["html"] for node in one["nodes"]]) for one in tab.evaluate("axe.run()")["violations"]]
