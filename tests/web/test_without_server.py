"""The page that `./dev web` builds, opened from the disk: the simulator is in the page."""

import pytest
from browser import open_tab
from conftest import Page
from processes import ROOT, wait_for

PAGE = ROOT / "build/web/index.html"
SIMULATOR_RUN = "raft/simulator-7@300"


@pytest.fixture
def plain(chromium, play):
    assert PAGE.exists(), "./dev web builds it"
    # One test also opens the page of a server, to compare.
    with open_tab(chromium, PAGE.as_uri(), play) as tab:
        yield Page(tab, PAGE.as_uri())


@pytest.mark.parametrize("link", ["raft/4/60:crash.n1,90:write.n2.x,91:cut.n2.n3@150", "paxos/1/1:write.n1.k=red@30",
                                  "zab/lock/0:lock.A,1:lock.B@4", "raft/ranges/0:put.a.b.c.d.e.f.g@25", SIMULATOR_RUN])
def test_it_shows_the_same_steps_as_the_server(plain, play, link):
    seen = plain.open(link).seen()
    assert plain.step() == int(link.split("@")[1])
    assert Page(plain.tab, play).open(link).seen() == seen


def test_a_lesson_and_an_action_need_no_server(plain):
    plain.open("learn/election.1")
    assert plain.text("lesson-title")
    plain.open("raft/1")
    plain.go_until(plain.leaders, "a first leader")
    plain.press("Crash the leader")
    wait_for(lambda: "You crash" in plain.text("why"), 20, "the page says what was done")


def test_it_is_small(plain):
    assert PAGE.stat().st_size < 3_400_000
