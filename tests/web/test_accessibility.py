"""axe-core looks at every part of the page: names of controls, contrast, keyboard, landmarks."""

import pytest
from browser import findings_of_axe, set_screen


@pytest.mark.parametrize(("width", "scheme", "links"), [
    (1280, "light", ["raft/1/40:crash.n3,41:write.n1.x@80", "learn/figure-8", "raft/1-3&zab/1-3@60", "learn/lock", "learn/majority"]),
    (360, "dark", ["paxos/1-3/1:write.n1.k=a@20", "async_copy/simulator-3", "learn/ranges"])])
def test_axe_finds_nothing(page, width, scheme, links):
    set_screen(page.tab, width, 800, scheme)
    for link in links:
        page.open(link)
        assert findings_of_axe(page.tab) == [], link
