"""The page of `quorate sim serve` in a real browser, as a person uses it."""

import gzip
import http.client
import json
import re
import subprocess
import urllib.parse

import pytest
from browser import set_screen
from processes import BINARY, ROOT, wait_for

PAGE = ROOT / "apps/simulator/page"


def test_a_crash_of_the_leader_is_followed_by_an_election(page):
    page.open("raft/1")
    page.go_until(page.leaders, "a first leader")
    first = page.leaders()
    page.press("Crash the leader")
    wait_for(lambda: "You crash" in page.text("why"), 20, "the page says what was done")
    page.go_until(lambda: page.leaders() not in ([], first), "another leader")


def test_another_action_in_the_past_makes_another_branch(page):
    page.open("raft/1")
    page.go_until(page.leaders, "a leader")
    page.press("Write to the leader")
    wait_for(lambda: "the write x=1" in page.text("why"), 20, "the write is a step")
    written = page.seen()
    page.key("ArrowLeft")
    page.press("Crash the leader")
    wait_for(lambda: "You crash" in page.text("why"), 20, "the crash is a step")
    branches = page.tab.locator("#branches button")
    assert branches.count() == 2
    branches.first.click()
    page.key("ArrowRight")
    assert page.seen() == written


@pytest.mark.parametrize("link", ["raft/4/60:crash.n1,90:write.n2.x,91:cut.n2.n3@150", "multipaxos/2-3@80",
                                  "paxos/1/1:write.n1.k=red,2:write.n2.k=blue@30", "raft/figure_8@20", "zab/1-3@60",
                                  "async_copy/lost_write@30"])
def test_a_link_opens_the_same_step(page, link):
    seen = page.open(link).seen()
    assert page.step() == int(link.split("@")[1])
    address = page.tab.url
    assert urllib.parse.unquote(address).endswith(link)
    assert page.open(urllib.parse.urlsplit(address).fragment).seen() == seen


def test_a_person_takes_over_from_a_scenario(page):
    page.open("raft/election@8")
    page.choose(2)
    page.press("Crash process")
    wait_for(lambda: page.step() == 9, 20, "the crash is a step")
    page.go_until(page.leaders, "a leader, without the scenario")


def test_a_short_pull_slows_a_link_and_a_long_one_cuts_it(page):
    page.open("raft/1@40")
    link, mouse = page.tab.locator("#cluster [data-link='1 3']"), page.tab.mouse
    for way, offer, done in ((30, "slow the link", "You slow the link between n1 and n3"),
                             (110, "cut the link", "You cut the link between n1 and n3")):
        box = link.bounding_box()
        x, y = box["x"] + box["width"] / 2, box["y"] + box["height"] / 2
        mouse.move(x, y)
        mouse.down()
        mouse.move(x + way, y)
        assert page.tab.locator("#cluster .offer").text_content() == f"Release to {offer}"
        mouse.up()
        wait_for(lambda done=done: done in page.text("why"), 60, "the page says what was done")
    page.press("Repair link")
    wait_for(lambda: "You repair the link" in page.text("why"), 60, "the link is chosen, so it can be repaired")


def test_members_come_and_go(page):
    page.open("raft/1-3")
    page.go_until(page.leaders, "a leader")
    page.press("Add a member")
    wait_for(lambda: "You add a member" in page.text("why"), 20, "the page says what was done")
    page.go_until(lambda: "n4 has caught up" in page.text("history"), "the new member votes")
    [leader] = page.leaders()
    page.choose(leader)
    page.press("Remove member")
    page.go_until(lambda: "The removal of" in page.text("history"), "the removal is committed")
    page.go_until(lambda: page.leaders() not in ([], [leader]), "another leader")
    assert "removed" in page.tab.locator(f"[data-node='{leader}']").get_attribute("aria-label")


def test_a_run_of_the_simulator_is_stepped_and_told_as_text(page):
    page.open("raft/simulator-7@300")
    assert page.step() == 300
    assert "clean: no rule was broken" in page.text("verdict")
    printed = subprocess.run([BINARY, "sim", "run", "--seed", "7", "--protocol", "raft", "--trace"], check=True,
                             capture_output=True, text=True).stdout
    assert page.tab.locator("#transcript-lines").text_content() == printed.strip()
    page.tab.locator("#transcript-text summary").click()
    page.tab.locator("#transcript-part").select_option("changes")
    shown = page.tab.locator("#transcript-lines").text_content().splitlines()
    assert 20 < len(shown) < len(printed.splitlines()) / 4
    # The last step has the roles and logs with which the run ended.
    page.open(f"raft/simulator-7@{page.tab.locator('#slider').get_attribute('max')}")
    roles = dict(re.findall(r"n(\d) \[g1\] (\w+) in term", printed))
    for node in page.tab.locator(".node").all():
        assert roles[node.get_attribute("data-node")] in node.get_attribute("aria-label")
    terms = {line.split(" vote")[0] for line in re.findall(r"^ *n\d: (?:\[g1\] )?(term .*)$", printed, re.M)}
    assert all(term in page.logs() for term in terms)


def test_a_failing_run_opens_at_its_end(page):
    verdicts = (page.open(f"async_copy/simulator-{seed}").text("verdict") for seed in range(4, 40))
    violation = next(filter(None, (re.search(r"VIOLATION .*?\b(group [23])\b", verdict) for verdict in verdicts)))
    assert "end of the run" in page.text("where")
    assert page.tab.locator("#actions button").count() == 0
    # It shows the group in which the rule is broken. Another one has other logs at the same time.
    assert re.search(f"Invariant violated: .*{violation[1]}", page.text("why"))
    logs = page.logs()
    page.tab.locator("#group").select_option("1")
    wait_for(lambda: page.logs() != logs, 60, "the logs of group 1")
    seen = page.seen()
    assert page.open(urllib.parse.urlsplit(page.tab.url).fragment).seen() == seen


def test_two_protocols_get_the_same_schedule(page):
    page.open("raft/1-3&zab/1-3@60")
    page.choose(1)
    page.press("Write x=1")
    wait_for(lambda: "the write x=1" in page.text("why"), 20, "the write is a step")
    page.tab.locator("#slider").fill("120")
    wait_for(lambda: page.tab.locator(".client.done").count() == 2, 60, "both have committed the write")
    assert page.tab.locator(".title").all_text_contents() == ["Raft", "ZAB"]
    seen = [*page.seen(), page.logs("beside"), page.text("beside .cost")]
    assert page.tab.url.count("write.n1.x=1") == 2
    page.open(urllib.parse.urlsplit(page.tab.url).fragment)
    assert [*page.seen(), page.logs("beside"), page.text("beside .cost")] == seen


@pytest.mark.parametrize(("link", "lit"), [
    ("raft/1@7", ["follower n1 n2 n4 n5", "pre-vote n3"]), ("zab/1-3@60", ["broadcast n1 n2 n3"]),
    ("paxos/1-3/1:write.n1.k=a@60", ["chosen n1 n2 n3"])])
def test_the_present_states_light_up(page, link, lit):
    page.open(link)
    states = page.tab.locator(".state.lit").all()
    assert [" ".join(state.locator("text").all_text_contents()) for state in states] == lit


@pytest.mark.parametrize(("link", "words"), [
    ("raft/1-3/1:expire.n1", ["RequestVote", "AppendEntries", "term 1"]),
    ("zab/1-3/1:expire.n1", ["NEWEPOCH(1)", "ACKEPOCH", "discovery", "synchronization", "zxid 1:1"]),
    ("paxos/1-3/1:write.n1.k=a", ["Prepare(1.n1)", "Promise(1.n1)", "Accept(1.n1, a)", "Accepted(1.n1)"])])
def test_each_protocol_is_shown_in_its_own_words(page, link, words):
    page.open(link)
    shown = ""
    for _ in range(16):
        page.key("ArrowRight")
        shown += page.tab.locator("#cluster").text_content()
    assert [word for word in words if word not in shown] == []
    assert ("term" in shown) == link.startswith("raft")


def test_the_menu_is_short_and_each_entry_opens(page):
    page.open("raft/1")
    links = page.tab.locator("#begin option").evaluate_all("(options) => options.map((one) => one.value)")
    assert len(links) <= 20
    for link in (one for one in links if "/" in one):
        page.tab.locator("#begin").select_option(link)
        page.tab.wait_for_url(re.compile(f"#{link.split('@')[0]}(@|$)"))
        assert page.tab.locator("#begin").input_value() == link
        assert re.findall(r"[A-Z]-\d\d", page.text("comment")) == []


def test_a_scenario_outside_the_menu_opens_by_its_link(page):
    page.open("raft/torn_writes")
    assert page.tab.locator("#begin option:checked").text_content() == "Scenario raft/torn_writes"


def test_scenarios_call_nodes_by_the_names_that_the_page_shows():
    """Papers and articles call them A to E, A1 to A5, or S1 to S5."""
    comments = [line for file in ROOT.glob("src/consensus/*/testdata/*.txt") for line in re.findall(r"^#.*", file.read_text(), re.M)]
    assert comments
    assert [line for line in comments if re.search(r"(?<![-\w])([B-E]|[AS][1-5])(?![-\w])", line)] == []


@pytest.mark.parametrize("width", [360, 820, 1280])
def test_nothing_is_wider_than_the_window(page, width):
    set_screen(page.tab, width, 740)
    page.open("raft/1@200")
    assert page.tab.evaluate("document.documentElement.scrollWidth") <= width


def test_every_decision_of_a_protocol_has_a_sentence(page):
    page.open()
    sentences = page.tab.evaluate("import('./words/why.js').then((why) => why.SENTENCES)")
    assert sentences
    for protocol, known in sentences.items():
        folders = [protocol, "replicated_log"] if protocol in ("raft", "zab") else [protocol]
        headers = "".join((ROOT / f"src/consensus/{one}/trace_points.h").read_text() for one in folders)
        assert set(re.findall(r"^ +([a-z0-9_]+)[,)]? *(?:///<.*)?$", headers, re.M)) == set(known)


def test_every_command_of_a_scenario_has_a_sentence(page):
    """Also if it leads to no event."""
    texts = "\n".join(file.read_text() for file in ROOT.glob("src/consensus/*/testdata/*.txt"))
    commands = set(re.findall(r"^> (?:quietly )?(.*)$", texts, re.M))
    steps = sorted(one for one in commands if not re.match("(nodes?|preload|forgive|status|network|timers) ?", one))
    assert "repeat n1->n2" in steps
    page.open()
    told = page.tab.evaluate("""(steps) => import('./words/why.js').then(({ why }) =>
        steps.map((cause) => why({ number: 1, cause, nodeEvents: [], nodes: {} })))""", steps)
    assert [one for one in told if re.search("Scenario command|undefined", one)] == []


def test_the_files_of_the_page_have_different_names():
    """The server finds a file by its name without folder and extension."""
    names = [file.stem for file in PAGE.rglob("*.*")]
    assert len(set(names)) == len(names)


def test_the_page_is_small():
    assert sum(len(gzip.compress(file.read_bytes())) for file in PAGE.rglob("*.*")) < 200_000


def ask(play, path, method="GET", **headers):
    place = urllib.parse.urlsplit(play)
    connection = http.client.HTTPConnection(place.hostname, place.port, timeout=20)
    connection.request(method, path, headers={name.replace("_", "-"): value for name, value in headers.items()})
    answer = connection.getresponse()
    body = answer.read()
    connection.close()
    return answer.status, body, dict(answer.getheaders())


def test_other_sites_get_no_answer(play):
    assert ask(play, "/play/raft/1")[0] == 200
    assert ask(play, "/", Host="evil.example:7007")[0] == 403
    assert ask(play, "/play/raft/1", Host="evil.example")[0] == 403
    assert ask(play, "/play/raft/1", Sec_Fetch_Site="cross-site")[0] == 403
    assert ask(play, "/play/raft/1", "POST")[0] == 405
    headers = ask(play, "/")[2]
    assert "default-src 'none'" in headers["Content-Security-Policy"]
    assert "unsafe" not in headers["Content-Security-Policy"]


def test_invalid_links_are_refused_and_large_ones_bounded(play):
    for link in ("", "raft", "nothing/1", "raft/no_such_scenario", "raft/1-0", "raft/1-10", "raft/1-3-3", "raft/-1", "raft/1/x",
                 "raft/1/5", "raft/1/5:", "raft/1/5:crash..n1", "raft/1/5:crash.n1,5:crash.n2", "raft/1/5:write.n1.%00",
                 "raft/1/5:write.n1." + "x" * 99, "raft/1/1:a/2", "paxos/lock", "zab/ranges", "raft/99999999999999999999"):
        assert ask(play, f"/play/{link}")[0] == 404, link
    for run in ("", "raft", "raft/", "raft/x", "raft/1/2", "nothing/1", "raft/-1", "raft/" + "9" * 30):
        assert ask(play, f"/told/{run}")[0] == 404, run
    status, body, _ = ask(play, "/play/raft/1?from=19990&count=99999999999")
    answer = json.loads(body)
    assert (status, answer["ended"], answer["steps"][-1]["step"]) == (200, "limit", 19_999)
