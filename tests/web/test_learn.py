"""The lessons of `quorate sim --serve`, each solved as a person does it, in a window of 1280x720."""

import re

import pytest
from browser import set_screen
from processes import ROOT, wait_for
from solutions import SOLUTIONS, attempt, go_to_next_task

LINKS = re.findall(r"\(http://127\.0\.0\.1:7007/#(\S+?)\)", (ROOT / "docs/start/course.md").read_text())

# The parts that are not wholly in the window, or that a card cuts off. Of a long log, the end must be there.
OUT_OF_SIGHT = """
() => {
  const parts = "#lesson :is(p, a, button), .node .disc, .client rect, .rows tr > :is(:first-child, :last-child), #controls button";
  const isInside = (a, b) => a.left > b.left - 1 && a.top > b.top - 1 && a.right < b.right + 1 && a.bottom < b.bottom + 1;
  const framesOf = (part) => [new DOMRect(0, -scrollY, innerWidth, innerHeight), part.closest(".rows, section").getBoundingClientRect()];
  return [...document.querySelectorAll(parts)]
    .filter((part) => part.checkVisibility() && !framesOf(part).every((frame) => isInside(part.getBoundingClientRect(), frame)))
    .map((part) => part.outerHTML);
}
"""

# The texts of some tasks claim an answer. The clients must show it when the task is solved.
ANSWERS = {
    ("multi-paxos", 2): ["OK in 2.0 ms", "OK in 4.0 ms"], ("take-over", 2): ["no response", "k is a"], ("copies", 2): ["OK, but lost"],
    ("latency", 1): ["OK in 3.0 ms"], ("latency", 2): ["OK in 8.0 ms"], ("latency", 3): ["OK in 3.0 ms"], ("latency", 4): ["OK in 2.0 ms"],
}


@pytest.fixture(autouse=True)
def small_window(page):
    set_screen(page.tab, 1280, 720)


def check_one_screen(page):
    page.settle()
    assert page.tab.evaluate(OUT_OF_SIGHT) == [], page.tab.url
    assert page.tab.locator("#cluster .node").first.is_visible() and page.tab.locator("#cluster .rows").is_visible()


@pytest.mark.parametrize("name", SOLUTIONS)
def test_a_lesson_is_solved_by_what_happens(page, name):
    page.open(f"learn/{name}")
    for number, presses in enumerate(SOLUTIONS[name], 1):
        assert page.text("lesson-count") == f"task {number} of {len(SOLUTIONS[name])}"
        check_one_screen(page)
        attempt(page, presses)
        check_one_screen(page)
        if (name, number) in ANSWERS:
            assert page.tab.locator(".client .answer").all_text_contents() == ANSWERS[name, number]
        go_to_next_task(page)
    assert page.text("lesson-count") == "solved"


def test_each_link_of_the_document_opens_on_one_screen(page):
    assert {f"learn/{name}" for name in SOLUTIONS} <= set(LINKS)
    page.open("raft/1")
    for link in LINKS:
        page.tab.evaluate("(link) => { location.hash = link; }", link)
        path = link.split("@")[0]
        if path.startswith("learn/"):
            page.tab.wait_for_url(re.compile(rf"#{path}(\.1)?/"))
        else:
            page.open(link)
            assert page.tab.locator("#begin").input_value().startswith(path)
        check_one_screen(page)


def test_the_page_opens_at_the_first_lesson_that_is_not_solved(page):
    page.open()
    assert page.tab.locator("#definition").is_visible()
    assert page.text("lesson-number") == f"Lesson 1 of {len(SOLUTIONS)}"
    for presses in SOLUTIONS["majority"]:
        attempt(page, presses)
    assert page.open().text("lesson-number").startswith("Lesson 2 ")


def test_run_stops_when_the_task_is_solved(page):
    page.open("learn/majority")
    page.tab.locator("#speed").select_option(label="fastest")
    page.press("Write to the leader")
    page.tab.locator("#play").click()
    wait_for(lambda: page.text("lesson-count") == "task 2 of 4", 60, "the task is solved")
    assert page.text("play") == "Run"
    assert page.tab.locator(".node .small").all_text_contents() == ["x=1"] * 5


@pytest.mark.parametrize(("name", "solved"), [("election", 0), ("cut-off", 1)])
def test_running_too_early_is_no_dead_end(page, name, solved):
    beginning = page.open(f"learn/{name}").seen()
    for presses in SOLUTIONS[name][:solved]:
        attempt(page, presses)
    attempt(page, [])
    assert "Try again" in page.text("lesson-text")
    check_one_screen(page)
    page.tab.locator("#retry").click()
    page.tab.locator(".missed").wait_for(state="detached")
    attempt(page, SOLUTIONS[name][solved])
    assert page.text("lesson-count").startswith(f"task {solved + 2} ")
    page.tab.locator("#restart").click()
    wait_for(lambda: page.seen() == beginning, 60, "the lesson begins again")


def test_a_hint_comes_when_it_is_asked_for(page):
    page.open("learn/election")
    assert "before you run" not in page.text("lesson-text")
    page.tab.locator("#hint").click()
    assert "before you run" in page.text("lesson-text")


def test_the_texts_of_the_lessons_are_short(page):
    texts = page.open().tab.evaluate("""import('./lessons/course.js').then(({ LESSONS }) =>
        LESSONS.flatMap((lesson) => lesson.tasks).flatMap((task) => [task.text, task.hint, task.learned]))""")
    assert len(texts) == 3 * sum(map(len, SOLUTIONS.values()))
    assert [text for text in texts if len(text.split()) > 60] == []
