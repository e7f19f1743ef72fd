"""The lessons of `quorate sim serve`, each solved as a person does it, in a window of 1280x720."""

import collections
import re
import string

import pytest
from browser import findings_of_axe, set_screen
from processes import ROOT, wait_for
from solutions import SOLUTIONS, attempt, go_to_next_task

LINKS = re.findall(r"`#(\w+/[^`]+)`", (ROOT / "docs/start/course.md").read_text())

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
    assert page.tab.locator("#cluster .node").first.is_visible()
    assert page.tab.locator("#cluster .rows").is_visible() or page.tab.locator("#cluster .node").count() == 1


def lessons_of(page):
    """The lessons' data, with each question's options in the order shown."""
    return page.open().tab.evaluate("""Promise.all([import('./lessons/course.js'), import('./lessons/learn.js')]).then(([course, learn]) =>
        JSON.parse(JSON.stringify(course.LESSONS.map((one) => ({ ...one, options: learn.optionsOf(one.question) })))))""")


def finish_tasks(page, name):
    for presses in SOLUTIONS[name]:
        attempt(page, presses)
        go_to_next_task(page)


def answer(page, name, is_right=True):
    question = page.tab.evaluate("async (name) => (await import('./lessons/course.js')).LESSONS.find((one) => one.name === name).question", name)
    page.tab.get_by_role("button", name=question["right"] if is_right else question["wrong"][0], exact=True).click()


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
    assert page.text("lesson-count") == "final question"
    answer(page, name, is_right=False)
    assert page.text("lesson-count") == "final question"
    check_one_screen(page)
    page.tab.get_by_role("button", name="Answer again").click()
    answer(page, name)
    assert page.text("lesson-count") == "completed"
    check_one_screen(page)


def test_the_table_shows_the_majority_that_has_chosen_the_value(page):
    finish_tasks(page.open("learn/paxos"), "paxos")
    assert page.tab.locator("#cluster .rows td:nth-child(3) b").all_text_contents() == ["a"] * 3


def test_the_splits_have_finished_when_their_task_is_solved(page):
    page.open("learn/ranges")
    for presses in SOLUTIONS["ranges"][:2]:
        attempt(page, presses)
    keys = "".join(page.tab.locator("#cluster .rows .entry b").all_text_contents())
    assert sorted(keys) == sorted(3 * string.ascii_lowercase)
    assert page.tab.locator("#cluster .rows").evaluate("(rows) => rows.scrollWidth <= rows.clientWidth")


@pytest.mark.parametrize(("option", "is_right"), [("4 acceptors", True), ("2 acceptors", False)])
def test_the_explanation_comes_after_the_answer(page, option, is_right):
    finish_tasks(page.open("learn/paxos"), "paxos")
    assert "does not need to have seen" not in page.text("lesson")
    assert findings_of_axe(page.tab) == []
    page.tab.get_by_role("button", name=option).press("Enter")
    assert "does not need to have seen" in page.text("lesson")
    assert ("Not quite" not in page.text("lesson")) == is_right
    assert page.tab.locator(":focus").inner_text().startswith("Next: " if is_right else "Answer again")
    assert ("✓" in page.tab.locator("#lesson-list").text_content()) == is_right


def test_neither_position_nor_length_reveals_the_right_option(page):
    lessons = lessons_of(page)
    for order in (list, lambda options: sorted(options, key=len)):
        places = collections.Counter(order(one["options"]).index(one["question"]["right"]) for one in lessons)
        assert max(places.values()) < len(lessons) / 2, places


def test_the_first_lesson_starts_with_one_node_and_hides_the_protocol(page):
    page.open("learn/majority")
    assert page.tab.locator("#cluster .node").count() == 1
    assert "leader" not in page.tab.locator("main").inner_text()
    for presses in SOLUTIONS["majority"]:
        attempt(page, presses)
        shown = " ".join(map(page.text, ("lesson-text", "now", "cluster")))
        assert re.findall(r"(?i)\bterm\b|no-op|step \d|raft|[yz]=", shown) == []
        go_to_next_task(page)


@pytest.mark.parametrize("name", ["election", "figure-8", "paxos"])
def test_on_a_phone_the_nodes_logs_and_controls_share_a_screen(page, name):
    set_screen(page.tab, 360, 700)
    page.open(f"learn/{name}").choose(1)
    page.tab.locator("#cluster .ring").evaluate("(ring) => ring.scrollIntoView()")
    ring, logs, controls = (page.tab.locator(part).bounding_box() for part in ("#cluster .ring", "#cluster .rows", "#controls"))
    assert logs["y"] + logs["height"] <= controls["y"]
    assert controls["y"] + controls["height"] - ring["y"] <= 700


def test_on_a_phone_each_lesson_begins_with_its_task_and_run_on_the_screen(page):
    set_screen(page.tab, 390, 740)
    for name in SOLUTIONS:
        page.open(f"learn/{name}")
        lesson, controls, run = (page.tab.locator(part).bounding_box() for part in ("#lesson", "#controls", "#play"))
        assert lesson["y"] + lesson["height"] <= controls["y"], name
        assert run["y"] + run["height"] <= 740, name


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
    finish_tasks(page, "majority")
    answer(page, "majority")
    assert page.open().text("lesson-number").startswith("Lesson 2 ")


def test_run_stops_when_the_task_is_solved(page):
    page.open("learn/majority.3")
    page.tab.locator("#speed").select_option(label="fastest")
    page.press("Write to the leader")
    page.tab.locator("#play").click()
    wait_for(lambda: page.text("lesson-count") == "task 4 of 6", 60, "the task is solved")
    assert page.text("play") == "Run"
    assert page.tab.locator(".node .small").all_text_contents() == ["x=1"] * 3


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


def test_a_failed_attempt_says_why_until_the_next_action(page):
    page.open("learn/majority.3")
    attempt(page, ["Write to the leader"])
    attempt(page, ["Write to the leader"])
    assert "All three nodes were running" in page.text("lesson-text")
    check_one_screen(page)
    attempt(page, SOLUTIONS["majority"][3])
    assert page.text("lesson-count") == "task 5 of 6"


@pytest.mark.parametrize(("lesson", "label", "action"), [("duel.2", "Start the adversary", "adversary"), ("members", "Add n4", "add")])
@pytest.mark.parametrize("is_mouse", [True, False])
def test_a_button_of_a_task_acts_once_when_it_is_pressed_twice(page, lesson, label, action, is_mouse):
    before = page.open(f"learn/{lesson}").step()
    button = page.tab.locator("#lesson-offers").get_by_role("button", name=label)
    if is_mouse:
        button.dblclick()
    else:
        button.evaluate("(button) => { button.click(); button.click(); }")
    page.tab.locator("#lesson-offers button:disabled").wait_for()
    page.key("ArrowRight")  # waits in line behind a second action
    wait_for(lambda: page.step() >= before + 2, 60, "the step after the action is shown")
    assert page.tab.url.count(f":{action}") == 1


@pytest.mark.parametrize(("name", "solved"), [("election", 1), ("size", 2), ("paxos", 2)])
def test_a_lesson_goes_on_after_a_visit_to_the_playground(page, name, solved):
    page.open(f"learn/{name}")
    for presses in SOLUTIONS[name][:solved]:
        attempt(page, presses)
    before = [page.text("lesson"), page.seen()]
    page.tab.locator("#to-play").click()
    page.tab.wait_for_url(re.compile("#raft/1@"))
    page.tab.locator("#to-learn").click()
    wait_for(lambda: [page.text("lesson"), page.seen()] == before, 60, "the lesson is where it was left")


def test_the_keyboard_keeps_its_place_when_a_control_goes_away(page):
    def press(control, focused):
        control.press("Enter")
        wait_for(lambda: page.tab.evaluate("document.activeElement.textContent") == focused, 60, f"{focused} has the focus")

    page.open("learn/members")
    press(page.tab.get_by_role("button", name="Add n4"), "Run")
    page.choose(1)
    press(page.tab.get_by_role("button", name="Clear selection"), "Write to the leader")
    press(page.tab.locator("#first"), "Run")
    page.open("learn/power.3")
    page.press("Write x=1")
    press(page.tab.get_by_role("button", name="Crash process"), "Restart")
    page.open("learn/latency")
    attempt(page, SOLUTIONS["latency"][0])
    press(page.tab.get_by_role("link", name="Next task"), "Send 4 sequential writes")


def test_a_hint_comes_when_it_is_asked_for(page):
    page.open("learn/election")
    assert "Expire timer" not in page.text("lesson-text")
    page.tab.locator("#hint").click()
    assert "Expire timer" in page.text("lesson-text")


def test_the_texts_are_short_and_only_hints_name_buttons(page):
    lessons = lessons_of(page)
    tasks = [task for lesson in lessons for task in lesson["tasks"]]
    assert len(tasks) == sum(map(len, SOLUTIONS.values()))
    texts = [task[field] for task in tasks for field in ("text", "hint", "learned")]
    texts += [lesson["question"][field] for lesson in lessons for field in ("text", "explanation")]
    assert [text for text in texts if len(text.split()) > 60] == []
    assert [task["text"] for task in tasks if re.search(r"(?i)\*|\b(press|click)\b", task["text"])] == []
