"""How a person solves each task of the lessons.

"n5" clicks a node, "a follower" one that follows, and "the leader" the latest one. "step" is one step, and "until TEXT" goes on until the
ring shows that text. Anything else is the beginning of a button's label, in which HOLDER is the client with the lock.
After the last press the run goes on until the task has ended.
"""

ATTACK = ["n1", "Crash process", "n2", "Crash process", "n4", "Restart", "n5", "Restart"]

SOLUTIONS = {
    "majority": [["Write"], ["Crash process"], ["Write to the leader"], ["n3", "Crash process", "n1", "Write"],
                 ["n2", "Crash process", "n1", "Write"], ["n3", "Restart"]],
    "copies": [["n1", "Isolate", "Write"], ["Crash process"], ["n1", "Isolate", "Write", "step", "Crash process"]],
    "paxos": [["Write k=a to n1"], []],
    "take-over": [["Write k=b to n5"], [], ["n2", "Isolate", "n5", "Write k=b"]],
    "duel": [["Write k=a to n1", "Write k=b to n3"], ["Start the adversary"], ["Stop the adversary"]],
    "multi-paxos": [[], ["Write to the leader"], ["Crash the leader"]],
    "election": [["n5", "Expire timer"], ["n5", "Crash process"], ["a follower", "Expire timer", "Expire timer"]],
    "repair": [["n3", "Reconnect"], []],
    "figure-8": [ATTACK, ["n1", "Reconnect"], ATTACK],
    "power": [["Write", "Cut power"], ["Restart", "until leader", "Write", "until OK", "Cut power"],
              ["Write", "Crash process"]],
    "zab": [["Write to the leader", "Write to the leader"], ["n3", "Restart"], []],
    "cut-off": [["Partition the network", "Write to the leader"], ["Time out n3"], ["the leader", "Write"], ["Heal the partition"]],
    "stuck": [["Time out all three"], ["Start the adversary"], ["Stop the adversary", "Write to the leader"]],
    "lock": [["Lock as A", "Lock as B"], ["the leader", "Crash process"], ["Kill HOLDER"]],
    "ranges": [["Put 7 keys"], ["Put all keys"], ["n1", "Crash process"]],
    "members": [["Add n4"], ["Add n5"], ["Add n4 and n5"], ["n2", "Crash process", "n3", "Crash process"],
                ["n5", "Crash process", "n2", "Restart"]],
    "latency": [["Write to the leader"], ["Send 4"], ["Send 4"], ["Send 4"]],
    "size": [["Write to the leader"], ["n2", "Crash process", "n1", "Write"], ["n3", "Crash process", "n1", "Write"]],
    "snapshots": [["Snapshot"], ["n3", "Restart"], ["Write"]],
}

# Presses everything in the browser, which is much quicker than a call for each button.
PLAYER = """
async (presses) => {
  const $ = (id) => document.getElementById(id);
  const all = (selector) => [...document.querySelectorAll(selector)];
  const place = () => $("where").textContent;
  const stepBy = (button) => new Promise((resolve, reject) => {
    if (!button || button.disabled) reject(new Error(`a button is missing at ${location.hash}`));
    const before = place();
    new MutationObserver((_, observer) => {
      if ($("why").matches(".broken")) reject(new Error($("why").textContent));
      if (place() !== before) resolve(observer.disconnect());
    }).observe($("now"), { childList: true, subtree: true });
    button.click();
  });
  const until = async (isTrue) => { while (!isTrue()) await stepBy($("jump")); };
  const termOf = (node) => Number(/term (\\d+)/.exec(node.textContent)[1]);
  const find = (name) =>
    name === "a follower" ? all("#cluster .node.follower")[0] :
    name === "the leader" ? all("#cluster .node.leader").sort((a, b) => termOf(b) - termOf(a))[0] :
    /^n\\d$/.test(name) && all(`[data-node="${name.slice(1)}"]`)[0];
  const labelOf = (press) => press.replace("HOLDER", () => all(".client.done tspan")[0].textContent);
  const task = $("lesson-count").textContent;
  for (const press of presses) {
    if (find(press)) find(press).dispatchEvent(new MouseEvent("click"));
    else if (press === "step") await stepBy($("forward"));
    else if (press.startsWith("until ")) await until(() => all(".ring")[0].textContent.includes(press.slice(6)));
    else await stepBy(all("#lesson-offers button, #actions button").find((one) => one.textContent.startsWith(labelOf(press))));
  }
  await until(() => $("lesson-count").textContent !== task || all(".missed").length);
}
"""


def attempt(page, presses):
    """Returns when the task is solved or missed."""
    page.tab.evaluate(PLAYER, presses)


def go_to_next_task(page):
    following = page.tab.locator("#lesson-offers a", has_text="Next task")
    if following.count():
        following.click()
        page.tab.locator("#lesson-text .task").wait_for()
