"""The lessons of `quorate sim --serve`, each solved as a person does it."""

import re

import pytest
from processes import ROOT, wait_for

# For each task what to press. "n5" chooses a node, "none" no node, "a follower" one that follows, "the leader" the latest
# one. "step" is one step, "until x" runs until the write x is committed at the chosen node, and "solved" until the task is.
SOLUTIONS = {
    "election": [["n5", "Expire timer", "solved"],
                 ["n5", "Crash process", "solved"],
                 ["a follower", "Expire timer", "Expire timer", "solved"]],
    "majority": [["n4", "Crash process", "n5", "Crash process", "n1", "Write a", "solved"],
                 ["n3", "Crash process", "n1", "Write b", "solved"],
                 ["n4", "Start again", "solved"]],
    "copies": [["n1", "Cut off", "Write a", "until a", "Crash process", "solved"],
               ["n1", "Cut off", "Write a", "step", "step", "Crash process", "solved"]],
    "power": [["n1", "Write a", "Cut power", "solved"],
              ["n1", "Start again", "until leader", "Write b", "until b", "Cut power", "Start again", "solved"],
              ["n1", "until leader", "Write c", "Crash process", "Start again", "solved"]],
    "cut-off": [["n1", "Cut off", "Write a", "solved"],
                ["n2", "Expire timer", "n3", "Expire timer", "n4", "Expire timer", "n2", "Expire timer", "solved"],
                ["the leader", "Write b", "until b", "n1", "Connect again", "solved"]],
    "figure-8": [["n1", "Crash process", "n2", "Crash process", "n4", "Start again", "n5", "Start again", "solved"],
                 ["n1", "Connect again", "until b", "n1", "Crash process", "n2", "Crash process", "n4", "Start again", "n5",
                  "Start again", "solved"]],
    "duel": [["Write k=a to n1", "step", "step", "Write k=b to n3", "solved"],
             ["Start the adversary", "solved"],
             ["Stop the adversary", "solved"]],
    "stuck": [["n1", "Expire timer", "n2", "Expire timer", "n3", "Expire timer", "solved"],
              ["none", "Start the adversary", "solved"],
              ["none", "Stop the adversary", "until leader", "the leader", "Write a", "solved"]],
}

# Presses everything in the browser, which is much quicker than a call for each key.
PLAYER = """
async ([presses, task]) => {
  const $ = (id) => document.getElementById(id);
  const nodes = (kind) => [...document.querySelectorAll(`.node${kind}`)];
  const choose = (node) => node.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter", bubbles: true }));
  const stepBy = (act) => new Promise((resolve) => {
    const observer = new MutationObserver(() => { observer.disconnect(); resolve(); });
    observer.observe($("where"), { childList: true });
    act();
  });
  const until = async (isTrue) => { while (!isTrue()) await stepBy(() => $("jump").click()); };
  const termOf = (node) => Number(/term (\\d+)/.exec(node.textContent)[1]);
  const find = (name) =>
    name === "a follower" ? nodes(".follower")[0] :
    name === "the leader" ? nodes(".leader").sort((a, b) => termOf(b) - termOf(a))[0] :
    /^n\\d$/.test(name) && nodes(`[data-node="${name.slice(1)}"]`)[0];
  const isFilled = (value) => {
    const row = [...document.querySelectorAll("#table tbody")][nodes("").indexOf(nodes(".chosen")[0])].rows[0];
    return [...row.querySelectorAll(".entry:not(.open, .none)")].some((entry) => entry.textContent === value);
  };
  for (const press of presses) {
    const node = find(press);
    if (node) node.classList.contains("chosen") || choose(node);
    else if (press === "none") nodes(".chosen").forEach(choose);
    else if (press === "step") await stepBy(() => $("forward").click());
    else if (press === "solved") await until(() => $("lesson-count").textContent !== task);
    else if (press === "until leader") await until(() => nodes(".leader").length);
    else if (press.startsWith("until ")) await until(() => isFilled(press.slice(6)));
    else await stepBy(() => [...$("actions").querySelectorAll("button")].find((one) => one.textContent === press).click());
  }
}
"""


@pytest.mark.parametrize("name", SOLUTIONS)
def test_a_lesson_is_solved_by_what_happens(page, name):
    page.open(f"learn/{name}")
    for number, steps in enumerate(SOLUTIONS[name], 1):
        task = page.text("lesson-count")
        assert task == f"task {number} of {len(SOLUTIONS[name])}"
        page.tab.evaluate(PLAYER, [steps, task])
        following = page.tab.get_by_role("link", name="Next task")
        if following.count():
            following.click()
            page.tab.locator("#lesson-text .task").wait_for()
    assert page.text("lesson-count") == "solved"
    page.tab.reload()
    wait_for(lambda: page.text("where"), 60, "the lesson is there again")
    assert page.tab.locator("#lesson-list a[aria-current]").inner_text() == "✓"


def test_a_hint_comes_after_a_while(page):
    page.open("learn/election")
    assert "Hint" not in page.text("lesson-text")
    page.tab.evaluate("() => { const wait = setTimeout; window.setTimeout = (act, time) => wait(act, time / 1000); }")
    page.tab.locator("#lesson-list a[href$=majority]").click()
    wait_for(lambda: "Hint: Choose n4" in page.text("lesson-text"), 60, "a hint")


def test_the_texts_of_the_lessons_are_short():
    texts = re.findall(r'^ +(?:text|hint|learned): "(.*)",$', (ROOT / "apps/simulator/page/lessons.js").read_text(), re.M)
    assert len(texts) == 3 * sum(map(len, SOLUTIONS.values()))
    assert [text for text in texts if len(text.split()) > 60] == []
