"""The page of a running cluster (/ui) in a real browser, while its leader is killed, and what other sites and users get."""

import contextlib
import http.client
import json
import re
import subprocess
import time
import urllib.parse

import grpc
import pytest
from browser import findings_of_axe, open_tab, set_screen
from certificates import Authority
from etcd_client import Client, pb
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.security import make_acl
from processes import BINARY, Cluster, free_ports, wait_for
from ranges import RangeCluster, RawAndTxnNode
from raw_client import RawClient, TxnClient
from test_auth import PASSWORD, add_user, auth, enable, permit

pytestmark = pytest.mark.fixed_timeout

TIMEOUT = 60
HTML = "<img src=x onerror=document.title='broken'>"


class Operate:
    """Reads and presses what an operator sees."""

    def __init__(self, tab):
        self.tab = tab

    def open(self, url, until="verdict"):
        self.tab.goto(url)
        wait_for(lambda: self.text(until), TIMEOUT, f"the page shows {until}")
        return self

    def text(self, name):
        return self.tab.locator(f"#{name}").inner_text()

    def waits_for(self, name, pattern):
        return wait_for(lambda: re.search(pattern, self.text(name)), TIMEOUT, f"{name} has {pattern!r}")

    def type(self, name, text):
        field = self.tab.locator(f"#{name}")
        field.fill(text)
        return field

    def press(self, label, within="keys"):
        self.tab.locator(f"#{within} :is(button, a)", has_text=re.compile(rf"^\s*{re.escape(label)}")).first.click()

    def log_in(self, name, password=PASSWORD):
        self.type("user", name)
        self.type("password", password).press("Enter")


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("operate") / "c", extra_flags=["--cors=*"]) as cluster:
        cluster.start().wait_linked()
        client = Client(cluster.nodes[0].endpoint)
        for value in (b"first", HTML.encode(), b"\xff\x00"):
            client.put(HTML.encode(), value)
        client.put(b"greeting", b"hello")
        yield cluster


@pytest.fixture
def page(chromium):
    with open_tab(chromium, "http://127.0.0.1:", errors_count=False) as tab:  # refused requests are expected here
        yield Operate(tab)


def test_an_operator_sees_how_a_killed_leader_is_replaced(running, page):
    first = running.leader()
    other = next(node for node in running.nodes if node is not first)
    page.open(f"http://{other.endpoint}/ui")
    page.waits_for("verdict", "is the leader, and all members are reachable")
    first.kill()
    verdict = page.waits_for("verdict", rf"(n\d) is the leader, but member {first.name} is down")
    page.waits_for("tolerance", "One more failure can stop writes")
    page.waits_for("reason", "Election reason: the connection to the leader ended")
    page.waits_for("event-list", rf"{verdict[1]}\s+leads in term \d+: the connection to the leader ended")
    page.waits_for("member-rows", rf"{first.name}\s+down")
    page.waits_for("findings", f"start {first.name}")
    assert "memory lost" not in page.tab.locator("#ring").text_content()
    page.waits_for("event-list", f"member {first.name} is unreachable")
    first.start()
    running.wait_healthy().wait_linked()
    page.waits_for("verdict", "and all members are reachable")
    wait_for(lambda: "is reachable again" in "".join(page.tab.locator("#event-list .recovery").all_text_contents()), TIMEOUT, "a recovery")


def test_the_bar_of_a_leader_ends_when_the_members_lose_it(running, page):
    def ends(leader_now, *members):
        listed = [{"id": name, "events": events} for name, events in zip("abc", members)]
        return page.tab.evaluate("""([members, leader]) => import('./events.js').then(({ leaderships }) =>
            leaderships(members, leader).map((one) => String(one.end)))""", [listed, leader_now])

    def follows(at, leader, term):
        return {"at": at, "kind": "election", "leader": leader, "term": term}

    def asks(at):
        return {"at": at, "kind": "election", "leader": "", "term": 0}

    page.open(f"http://{running.nodes[0].endpoint}/ui")
    assert ends("", [], [follows(1, "a", 1), asks(10)]) == ["10"]
    assert ends("c", [], [follows(1, "a", 1), asks(10), follows(50, "c", 2)]) == ["10", "Infinity"]
    assert ends("a", [], [follows(1, "a", 1), asks(10)]) == ["Infinity"], "only this member is cut off"


def test_a_tree_without_a_majority_is_not_green_and_a_dead_node_shows_no_leader(tmp_path, page):
    with Cluster(tmp_path / "c") as cluster:
        first = cluster.nodes[0]
        first.extra_flags = [f"--zookeeper-listen=127.0.0.1:{free_ports(1)[0]}"]
        for node in cluster.nodes:
            node.start()
        wait_for(first.healthy, TIMEOUT, "etcd's API works")
        page.open(f"http://{first.endpoint}/ui")
        page.waits_for("verdict", "is the leader, but zookeeper has no majority")
        assert page.tab.locator("#state").get_attribute("class") == "bad"
        page.waits_for("services", r"zookeeper\s+unavailable, 1 of 3 voters")
        page.waits_for("findings", "start n2 and n3 with --zookeeper-listen")
        cluster.nodes[2].kill()
        cluster.nodes[1].kill()
        page.waits_for("findings", "run quorate backup create")
        assert "`" not in page.text("findings")
        first.kill()
        page.waits_for("verdict", "This node is not responding")
        assert page.tab.locator("#members .leads, .light.good, #ring .node.leader").count() == 0


def test_the_messages_between_the_members_travel(running, page):
    leader = running.leader()
    page.open(f"http://{running.nodes[1].endpoint}/ui")
    page.waits_for("traffic", r"^[1-9]\d* messages/s")
    titles = page.tab.locator("#ring .message title")
    wait_for(lambda: re.search(rf"{leader.name} → n\d: heartbeat", " ".join(titles.all_text_contents())), TIMEOUT, "a heartbeat")
    drawn = page.tab.locator("#ring .node.leader").get_attribute("aria-label")
    assert drawn.startswith(f"{leader.name}, leader, term ")


def test_of_many_messages_a_link_shows_few_and_the_rare_ones(running, page):
    page.open(f"http://{running.nodes[0].endpoint}/ui")
    flights = [{"from": 1, "to": 2, "begin": at, "text": "vote?" if at == 450 else "append"} for at in range(1, 901)]
    kept = page.tab.evaluate("(flights) => import('./traffic.js').then(({ thinOut }) => thinOut(flights, 0))", flights)
    assert [(one["begin"], one["text"]) for one in kept] == [(300, "append"), (600, "vote?"), (900, "append")]


def test_rates_add_up_over_members_and_survive_a_restart(running, page):
    def member(name, seconds, fast, slow=0):
        service = {"name": "s", "requests": fast + slow, "errors": slow, "latencies": {"1000": fast, "8000": slow},
                   "latency_sum_us": 500 * fast + 5500 * slow, "own": {"watches": 2}, "shared": {"sessions": 3}}
        return {"id": name, "load": {"uptime_ms": 1000 * seconds, "cpu_ms": 250 * seconds, "services": [service]}}

    page.open(f"http://{running.nodes[0].endpoint}/ui")
    answers = [[member("a", 10, 1000), member("b", 50, 0), member("restarted", 90, 5)],
               [member("a", 12, 1080), member("b", 52, 10, 10), member("restarted", 1, 7), {"id": "old", "load": None}]]
    service, first, missing = page.tab.evaluate("""(answers) => import('./load.js').then(({ Load }) => {
        const load = new Load();
        answers.forEach((members, at) => load.take(members, at));
        return [load.ofService('s'), load.ofMember('a'), load.missing];
    })""", answers)
    assert [service[name] for name in ("requests", "errors", "mean", "p99")] == [50, 5, 1000, 8000]
    assert service["figures"] == {"watches": 6, "sessions": 3}
    assert (first["cpu"], first["requests"], missing) == (0.25, 40, ["old"])


def test_a_single_slow_write_is_labeled_in_the_chart(running, page):
    at = time.time() * 1000 - 1_800_000
    samples = [{"at": at + 600_000 * i, "longest_sync": us, "committed": 1, "round_trips": {}} for i, us in enumerate((900, 620_000, 800))]
    history = {"members": [{"id": "1", "name": "n1", "leases": 0, "events": [], "samples": samples}]}
    page.tab.route("**/data/history*", lambda route: route.fulfill(json=history))
    page.open(f"http://{running.nodes[0].endpoint}/ui")
    chart = page.tab.locator("#plots figure", has_text="Disk")
    assert chart.locator(".peak").text_content() == "n1: 620 ms"
    assert chart.locator(".dot").count() == 4, "each isolated sample, and the peak"


def test_keys_have_folders_links_and_differences(tmp_path, page):
    def changes():
        return page.tab.locator(".difference :is(del, ins)").all_text_contents()

    with Cluster(tmp_path / "c", size=1) as cluster:
        client = Client(cluster.start().nodes[0].endpoint)
        for colour in (b"red", b"green", b"blue"):
            client.put("/app/a&b é/look".encode(), b'{"size":"1,2","colour":"%s","x":0}' % colour)
        client.put(b"/app/later", b"")
        page.open(f"http://{cluster.nodes[0].endpoint}/ui")
        page.waits_for("key-list", r"^/app/\s+2 keys$")
        for name in ("/app/", "a&b é/", "look"):
            page.press(name, "key-list")
        wait_for(lambda: changes() == ['- "colour":"green",', '+ "colour":"blue",'], TIMEOUT, "the last change")
        page.tab.get_by_label("Diff from revision").select_option("2")
        page.tab.reload()
        wait_for(lambda: changes() == ['- "colour":"red",', '+ "colour":"blue",'], TIMEOUT, "the link has both revisions")
        assert findings_of_axe(page.tab) == []
        page.press("Revision 3")
        page.waits_for("key-count", "at revision 3")
        page.press("/app/", "key-path")
        page.waits_for("key-list", r"^a&b é/\s+1 key$")
        page.tab.go_back()
        page.waits_for("key-list", "^look")


def test_one_screen_says_how_busy_each_service_is(tmp_path, page):
    def figure(row, title):
        return page.tab.locator(f"[data-service={row}], [data-member={row}]").locator(f"[data-title='{title}']").text_content()

    def are_above_zero(rows, *titles):
        return all(re.search("[1-9]", figure(row, title)) for row in rows for title in titles)

    services = ("etcd", "zookeeper", "ranges", "transactions")
    with RangeCluster(tmp_path / "c", node_type=RawAndTxnNode, consensus="multipaxos") as cluster, contextlib.ExitStack() as stack:
        for node, port in zip(cluster.nodes, free_ports(3)):
            node.extra_flags = [f"--zookeeper-listen=127.0.0.1:{port}"]
        cluster.start().wait_linked()
        zookeeper = KazooClient(hosts=f"127.0.0.1:{port}", timeout=TIMEOUT)
        zookeeper.start(timeout=TIMEOUT)
        stack.callback(zookeeper.stop)
        zookeeper.create("/secret", acl=[make_acl("ip", "192.0.2.1", all=True)])
        etcd, raw, txn = Client(cluster.nodes[1].endpoint), RawClient(cluster), TxnClient(cluster)
        set_screen(page.tab, 1280, 720)
        page.open(f"http://{cluster.nodes[0].endpoint}/ui")

        def shows_work():
            with pytest.raises(grpc.RpcError):
                etcd.put(b"k", b"v", lease=7)
            with pytest.raises(KazooException):
                zookeeper.set("/secret", b"v")
            raw.put(b"k", b"v")
            txn.put(b"k", b"v")
            return are_above_zero(services, "Requests/s", "Mean latency", "p99") and are_above_zero(services[:2], "Errors/s")
        wait_for(shows_work, TIMEOUT, "requests of each service, and errors")
        page.waits_for("services", r"(?s)etcd.*Multi-Paxos.*zookeeper.*ZAB.*1 session.*ranges.*Raft.*transactions.*Raft")
        wait_for(lambda: are_above_zero(("n1", "n2", "n3"), "Memory", "Uptime") and "%" in figure("n2", "CPU"), TIMEOUT, "the processes")
        wait_for(lambda: figure("etcd", "Requests/s") == "0", TIMEOUT, "the page's own questions do not count")
        page.waits_for("event-list", "leads in term")
        # A busy machine may have findings, which rightly push the rest down.
        assert page.tab.evaluate("""() => {
            for (const id of ['problems', 'member-notes', 'gaps', 'load-gaps', 'verdict']) document.getElementById(id).hidden = true;
            const verdict = 25;
            return ['services', 'members', 'plots', 'events'].filter((id) => document.getElementById(id).getBoundingClientRect().bottom + verdict > 720);
        }""") == []


def test_keys_and_values_are_text_also_if_they_hold_html(running, page):
    page.open(f"http://{running.nodes[0].endpoint}/ui")
    page.waits_for("key-count", "2 keys at revision")
    button = page.tab.locator("#key-list a").first
    assert HTML in button.inner_text()
    button.press("Enter")
    page.waits_for("key-history", "It was created here")
    assert page.tab.locator("#key-history pre").all_text_contents() == ["0xff00", HTML, "first"]
    assert page.tab.locator("img").count() == 0
    assert page.tab.title() == "Cluster · Quorate"
    page.type("prefix", "gree").press("Enter")
    page.waits_for("key-count", "^1 key at revision")


@pytest.mark.parametrize(("width", "scheme"), [(1280, "light"), (360, "dark")])
def test_everybody_can_use_it(running, page, width, scheme):
    """Nothing is wider than the window, and axe finds nothing."""
    set_screen(page.tab, width, 800, scheme)
    page.open(f"http://{running.nodes[0].endpoint}/ui")
    page.waits_for("event-list", "leads in term")
    page.waits_for("key-count", "2 keys")
    page.tab.locator("#key-list a").nth(1).press("Enter")
    page.waits_for("key-history", "hello")
    page.tab.get_by_role("link", name="Simulator").click()
    assert "quorate sim serve" in page.tab.locator(":target").inner_text()
    assert page.tab.evaluate("document.documentElement.scrollWidth") <= width
    assert findings_of_axe(page.tab) == []


def ask(endpoint, path, method="GET", body=None, **headers):
    connection = http.client.HTTPConnection(endpoint, timeout=TIMEOUT)
    connection.request(method, path, body, {name.replace("_", "-"): value for name, value in headers.items()})
    answer = connection.getresponse()
    text = answer.read().decode()
    connection.close()
    return answer.status, text, answer.headers


def value_of(client, key):
    return next((one.value for one in client.range(key).kvs), None)


def test_other_sites_get_nothing(running):
    endpoint = running.nodes[0].endpoint
    port = running.nodes[0].client_port
    own = {"X_Quorate_Page": "1"}
    wait_for(lambda: ask(endpoint, "/ui/data/cluster", **own)[0] == 200, TIMEOUT, "the page's data")
    # A form, an image or a script of another site cannot send the header; a script would have to ask first.
    assert ask(endpoint, "/ui/data/cluster")[0] == 403
    assert ask(endpoint, "/ui/data/login", "POST", "name=root&password=x")[0] == 403
    status, _, headers = ask(endpoint, "/ui/data/cluster", "OPTIONS", Origin="http://evil.example",
                             Access_Control_Request_Headers="x-quorate-page")
    assert status == 405 and "Access-Control-Allow-Origin" not in headers
    assert ask(endpoint, "/ui/data/cluster", **own, Sec_Fetch_Site="cross-site")[0] == 403
    # DNS rebinding: the other site's name leads to this node.
    for path in ("/ui/", "/ui/data/cluster"):
        assert ask(endpoint, path, **own, Host=f"evil.example:{port}")[0] == 403
        assert ask(endpoint, path, **own, Host=f"localhost:{port}")[0] == 200
    for path in ("/ui/", "/ui/operate.js", "/ui/data/cluster"):
        headers = ask(endpoint, path, **own)[2]
        assert headers["X-Frame-Options"] == "DENY" and "Access-Control-Allow-Origin" not in headers
        assert "frame-ancestors 'none'" in headers["Content-Security-Policy"]
        assert "unsafe" not in headers["Content-Security-Policy"]
    # It only reads.
    for method in ("POST", "PUT", "DELETE"):
        assert ask(endpoint, "/ui/data/keys", method, **own)[0] == 405


def test_changes_need_the_flag(running):
    node = running.nodes[0]
    put = {"key": b"new".hex(), "value": b"x".hex(), "revision": "0"}
    own = {"X_Quorate_Page": "1", "Content_Type": "application/x-www-form-urlencoded"}
    for name in ("put", "delete", "lead"):
        assert ask(node.endpoint, f"/ui/change/{name}", "POST", urllib.parse.urlencode(put), **own)[0] == 405
    assert json.loads(ask(node.endpoint, "/ui/data/page", **own)[1]) == {"writes": False, "znodes": False}
    assert value_of(Client(node.endpoint), b"new") is None


@pytest.fixture(scope="module")
def changeable(tmp_path_factory):
    """Members with --ui-write that also serve ZooKeeper's clients."""
    with Cluster(tmp_path_factory.mktemp("changeable") / "c", extra_flags=["--ui-write"]) as cluster:
        ports = free_ports(len(cluster.nodes))
        for node, port in zip(cluster.nodes, ports):
            node.extra_flags = [f"--zookeeper-listen=127.0.0.1:{port}"]
        cluster.start().wait_linked()
        cluster.zookeeper = f"127.0.0.1:{ports[0]}"
        yield cluster


def test_an_operator_changes_keys_and_moves_the_leader(changeable, page):
    client = Client(changeable.nodes[0].endpoint)
    page.open(f"http://{changeable.nodes[0].endpoint}/ui")
    page.waits_for("key-count", "^0 keys")
    page.type("new-name", "colour")
    page.type("new-value", "red").press("Enter")
    page.waits_for("key-history", "version 1")
    assert value_of(client, b"colour") == b"red"
    assert findings_of_axe(page.tab) == []
    page.tab.locator(".editor textarea").fill("blue")
    client.put(b"colour", b"green")  # meanwhile, by somebody else
    page.press("Save")
    page.waits_for("key-history", "this key was modified concurrently")
    assert value_of(client, b"colour") == b"green"
    page.press("colour")
    page.waits_for("key-history", "version 2")
    page.press("Delete")
    page.press("Confirm delete")
    page.waits_for("key-count", "^0 keys")
    assert value_of(client, b"colour") is None

    before = changeable.leader()
    page.press("Transfer leadership", "members")
    wait_for(lambda: changeable.leader() not in (None, before), TIMEOUT, "another leader")
    page.waits_for("moved", "Leadership transferred")


def test_other_sites_change_nothing(changeable):
    node = changeable.nodes[0]
    body = urllib.parse.urlencode({"key": b"evil".hex(), "value": b"x".hex(), "revision": "0"})
    own = {"X_Quorate_Page": "1"}
    form = {"Content_Type": "application/x-www-form-urlencoded"}
    path = "/ui/change/put"
    assert ask(node.endpoint, path, "POST", body, **form)[0] == 403, "a form of another site cannot send the header"
    assert ask(node.endpoint, path, "POST", body, **own, Sec_Fetch_Site="cross-site")[0] == 403
    assert ask(node.endpoint, path, "POST", body, **own, Host=f"evil.example:{node.client_port}")[0] == 403
    assert ask(node.endpoint, f"{path}?{body}", **own)[0] == 405, "a link changes nothing"
    status, _, headers = ask(node.endpoint, path, "OPTIONS", Origin="http://evil.example",
                             Access_Control_Request_Headers="x-quorate-page")
    assert status == 405 and "Access-Control-Allow-Origin" not in headers
    assert value_of(Client(node.endpoint), b"evil") is None
    assert ask(node.endpoint, path, "POST", body, **own, **form)[0] == 200
    assert value_of(Client(node.endpoint), b"evil") == b"x"


def test_the_tree_shows_what_everybody_may_read(changeable, page):
    zookeeper = KazooClient(hosts=changeable.zookeeper, timeout=TIMEOUT)
    zookeeper.start(timeout=TIMEOUT)
    try:
        zookeeper.create("/app/config", HTML.encode(), makepath=True)
        zookeeper.create("/app/live", b"", ephemeral=True)
        # This machine's address is no proof for a visitor of the page.
        zookeeper.create("/app/secret", b"sesame", acl=[make_acl("ip", "127.0.0.1", all=True)])
        assert zookeeper.get("/app/secret")[0] == b"sesame"
        page.open(f"http://{changeable.nodes[0].endpoint}/ui")
        page.waits_for("znode-list", "app")
        page.press("app", "znode-list")
        page.waits_for("znode-list", r"config\s+live\s+secret")
        page.press("config", "znode-list")
        page.waits_for("znode-about", re.escape(HTML))
        assert page.tab.url.endswith("#znodes?path=/app/config")
        page.tab.reload()
        page.waits_for("znode-about", re.escape(HTML))
        zookeeper.set("/app/config", b"new")
        page.waits_for("znode-about", rf"Diff from version 0\s+- {re.escape(HTML)}\s+\+ new")
        assert findings_of_axe(page.tab) == []
        assert page.tab.locator("img").count() == 0
        page.press("app", "znode-path")
        page.press("live", "znode-list")
        page.waits_for("znode-about", "Ephemeral, owned by session 0x")
        page.press("app", "znode-path")
        page.press("secret", "znode-list")
        page.waits_for("znode-about", "is not world-readable")
        assert "sesame" not in page.tab.content()
    finally:
        zookeeper.stop()
        zookeeper.close()


def test_a_flag_turns_it_off(tmp_path):
    with Cluster(tmp_path / "c", size=1, extra_flags=["--ui=false"]) as cluster:
        assert ask(cluster.start().nodes[0].endpoint, "/ui/")[0] == 404


def test_each_user_sees_and_changes_what_he_may(tmp_path, page):
    """The node's own certificate names root. It gives the page no rights; that of the operator does, with `quorate ui serve`."""
    authority = Authority(tmp_path / "certificates")
    for name in ("server", "operator"):
        authority.issue(name, "root")
    with Cluster(tmp_path / "c", size=1, extra_flags=["--bcrypt-cost=4", "--ui-write"],
                 tls_flags=[*authority.flags("server"), "--peer-auto-tls"]) as cluster:
        node = cluster.start().nodes[0]
        root = enable(cluster)
        add_user(root, "ann", "app")
        permit(root, "app", b"app/", b"app0")
        root.put(b"app/colour", b"red")
        root.put(b"secret", b"x")

        page.open(f"http://{node.endpoint}/ui", until="login")
        page.log_in("ann", "wrong")
        page.waits_for("login-why", "authentication failed")
        assert findings_of_axe(page.tab) == []
        page.log_in("ann")
        page.waits_for("verdict", "n1 is the leader")
        page.waits_for("key-count", "permission denied")
        page.type("prefix", "app/").press("Enter")
        page.waits_for("key-list", "colour")
        page.press("colour")
        page.waits_for("key-history", "version 1")
        page.tab.locator(".editor textarea").fill("blue")
        page.press("Save")
        page.waits_for("key-history", "version 2")
        assert value_of(root, b"app/colour") == b"blue"
        page.type("new-name", "secret")
        page.type("new-value", "y").press("Enter")
        page.waits_for("key-count", "permission denied")
        assert value_of(root, b"secret") == b"x"
        refusal = page.tab.evaluate("""import('./ask.js').then(async ({ ask, change }) =>
            change('lead', { member: (await ask('cluster')).leader }).catch((error) => error.message))""")
        assert "permission denied" in refusal
        page.tab.locator("#log-out").click()
        page.waits_for("login", "Log in")

        command = subprocess.Popen(
            [BINARY, "ui", "serve", "--endpoints", f"https://{node.endpoint}", "--cacert", authority.path("ca"), "--cert",
             authority.path("operator"), "--key", authority.path("operator-key")], stdout=subprocess.PIPE, text=True)
        try:
            url = re.search(r"http://\S+", command.stdout.readline())[0]
            assert ask(url.split("/")[2], "/ui/data/cluster", X_Quorate_Page="1")[0] == 403, "others lack the key"
            page.open(url)
            page.waits_for("key-list", "secret")
            assert "key=" not in page.tab.url
        finally:
            command.terminate()
            assert command.wait(TIMEOUT) == 0


def test_the_map_shows_ranges_over_nodes(tmp_path, page):
    with RangeCluster(tmp_path / "c", node_type=RawAndTxnNode) as cluster:
        cluster.start().range("split", "--count", 200, "--prefix", HTML, "--key-space", "txn")
        page.open(f"http://{cluster.nodes[0].endpoint}/ui")
        page.waits_for("range-count", "200 ranges on 3 nodes")
        page.waits_for("range-map", r"n3\s+200 replicas")

        def leaders(service):
            state = page.tab.locator(f"[data-service={service}] .light").inner_text()
            return [int(count) for count in re.findall(r"n\d=(\d+)", state)]
        wait_for(lambda: [(len(one), sum(one)) for one in map(leaders, ("ranges", "transactions"))] == [(3, 1), (3, 200)], TIMEOUT,
                 "each service shows its leaders per node")
        page.tab.locator("#range-column").press("End")
        page.press("Zoom in", within="ranges")
        page.waits_for("range-about", r"Range \d+, starting at key <img.*: ok; replicas n1, n2, n3; leader n\d")
        page.tab.locator("#range-space").select_option("raw")
        page.waits_for("range-count", "1 range on 3 nodes")
        cluster.nodes[2].kill()
        page.waits_for("range-map", r"n3 \(down\)")
        set_screen(page.tab, 360, 740)
        assert page.tab.evaluate("document.documentElement.scrollWidth") <= 360
        assert findings_of_axe(page.tab) == []


def test_the_map_of_a_partitioned_member_agrees_with_the_member_table(tmp_path, page):
    with RangeCluster(tmp_path / "c") as cluster:
        faults = tmp_path / "faults"
        cluster.nodes[0].environment["QUORATE_DEV_FAULT_FILE"] = str(faults)
        cluster.start()
        page.open(f"http://{cluster.nodes[0].endpoint}/ui")
        page.waits_for("range-map", r"n3\s+1 replica")
        faults.write_text("link")
        page.waits_for("members", r"n1\s+partitioned")
        page.waits_for("range-map", r"n1 \(partitioned\)")
        assert "down" not in page.text("range-map")
        assert "n1 is partitioned" in page.text("range-count")
        faults.write_text("none")
        page.waits_for("range-map", r"n1\s+1 replica")


def test_a_double_click_does_not_confirm_a_deletion(changeable, page):
    client = Client(changeable.nodes[0].endpoint)
    client.put(b"precious", b"v")
    page.open(f"http://{changeable.nodes[0].endpoint}/ui/#keys?key=precious")
    button = page.tab.locator(".editor button").last
    button.dblclick(delay=50)
    page.tab.keyboard.press("Enter")
    time.sleep(1)
    assert value_of(client, b"precious") == b"v"
    page.press("Confirm delete")
    wait_for(lambda: value_of(client, b"precious") is None, TIMEOUT, "the deletion")


@pytest.mark.parametrize("minutes", [90, -10])
def test_events_follow_the_clock_of_the_cluster(running, page, minutes):
    page.tab.add_init_script(f"{{ const now = Date.now; Date.now = () => now() + {minutes} * 60e3; }}")
    page.open(f"http://{running.nodes[0].endpoint}/ui")
    page.tab.locator("#lanes svg").wait_for()
    wait_for(lambda: "leads in term" in page.text("event-list"), 15, "the events")
    end = page.tab.evaluate("import('./hour.js').then(({ range }) => range().to)")
    assert abs(end / 1000 - time.time()) < 30, "the time axis ends now"


def test_the_messages_forget_a_removed_member(tmp_path, page):
    with Cluster(tmp_path / "c") as cluster:
        cluster.start().wait_linked()
        page.open(f"http://{cluster.nodes[0].endpoint}/ui")
        page.waits_for("last-messages", "n3")
        subprocess.run([BINARY, "member", "remove", "n3", "--endpoints", cluster.nodes[0].endpoint], check=True)
        wait_for(lambda: "n3" not in page.text("member-rows"), TIMEOUT, "the page knows of the removal")
        for _ in range(30):
            assert not re.search("undefined|n3", page.text("last-messages"))
            time.sleep(0.1)
        page.waits_for("last-messages", "n2")
        page.tab.locator("#ring .message").first.wait_for(state="attached")


def unmarked_sections(page):
    return page.tab.evaluate("[...document.querySelectorAll('main section:not([hidden], [data-stale], #play)')].map((one) => one.id)")


def test_all_data_is_marked_stale_when_the_node_freezes(tmp_path, page):
    with Cluster(tmp_path / "c") as cluster:
        first = cluster.start().wait_linked().nodes[0]
        page.open(f"http://{first.endpoint}/ui")
        page.waits_for("verdict", "all members are reachable")
        page.tab.locator("#rights").scroll_into_view_if_needed()
        first.pause()
        wait_for(lambda: unmarked_sections(page) == [], 5, "every section is marked")
        assert 0 <= page.tab.locator("#stale").bounding_box()["y"] < 100, "the banner is in sight"
        assert page.tab.locator("#state.good, .light.good").count() == 0
        assert findings_of_axe(page.tab) == []
        assert "not responding" in page.tab.evaluate("import('./ask.js').then(({ ask }) => ask('page')).catch((error) => error.message)")
        first.resume()
        page.waits_for("verdict", "all members are reachable")
        wait_for(lambda: page.tab.locator("[data-stale], #stale:visible").count() == 0, TIMEOUT, "no marks")

        cluster.nodes[2].pause()
        page.waits_for("verdict", "is the leader, but member n3")
        for _ in range(40):
            assert page.tab.locator("#stale").is_hidden(), "another member only delays the responses"
            time.sleep(0.2)
        cluster.nodes[2].resume()


def test_a_section_is_marked_stale_when_only_its_request_hangs(running, page):
    page.open(f"http://{running.nodes[0].endpoint}/ui")
    page.waits_for("traffic", "messages/s")
    page.tab.route("**/data/messages*", lambda route: None)
    page.tab.locator("#messages[data-stale]").wait_for(timeout=5000)
    assert "members" in unmarked_sections(page)


def session_of(page):
    return {"X_Quorate_Page": "1", "Authorization": "Bearer " + page.tab.evaluate("sessionStorage.getItem('quorate-token')")}


@pytest.mark.parametrize("tokens", ["simple", "jwt"])
def test_a_logout_leaves_nothing_and_ends_the_session(tmp_path, page, tokens):
    (tmp_path / "key").write_text("k" * 32)
    kind = {"simple": "simple", "jwt": f"jwt,sign-method=HS256,priv-key={tmp_path / 'key'}"}[tokens]
    with Cluster(tmp_path / "c", extra_flags=["--bcrypt-cost=4", f"--auth-token={kind}"]) as cluster:
        root = enable(cluster.start())
        root.put(b"treasure", b"sesame")
        auth(root, "UserAdd", pb.AuthUserAddRequest(name="ann", password=PASSWORD))
        page.open(f"http://{cluster.nodes[0].endpoint}/ui/#keys?key=treasure", until="login")
        page.log_in("root")
        page.waits_for("key-history", "sesame")
        session = session_of(page)
        assert ask(cluster.nodes[0].endpoint, "/ui/data/keys", **session)[0] == 200
        page.tab.locator("#log-out").click()
        page.tab.locator("#login").wait_for()
        assert not re.search("sesame|treasure|n2", page.tab.content() + page.tab.url)
        assert [ask(node.endpoint, "/ui/data/keys", **session)[0] for node in cluster.nodes] == [401] * 3

        page.log_in("ann")
        page.waits_for("key-count", "permission denied")
        ask(cluster.nodes[0].endpoint, "/ui/data/logout", "POST", **session_of(page))
        page.waits_for("login-why", "Your session has expired")
        assert "n2" not in page.tab.content()


def test_a_logout_empties_the_page_of_a_frozen_node_and_a_login_clears_its_error(tmp_path, page):
    with Cluster(tmp_path / "c", size=1, extra_flags=["--bcrypt-cost=4"]) as cluster:
        node = cluster.start().nodes[0]
        enable(cluster).put(b"treasure", b"sesame")
        page.open(f"http://{node.endpoint}/ui/#keys?key=treasure", until="login")
        page.log_in("root", "wrong")
        page.waits_for("login-why", "authentication failed")
        page.log_in("root")
        page.waits_for("key-history", "sesame")
        assert "authentication failed" not in page.tab.content()
        node.pause()
        left = page.tab.evaluate("() => (document.getElementById('log-out').click(), [document.body.textContent, location.hash])")
        node.resume()
        assert left == ["Logging out…", ""]
        page.tab.locator("#login").wait_for()


def test_an_operator_logs_in_and_reads_the_diagnosis_without_a_quorum(tmp_path, page):
    with Cluster(tmp_path / "c", size=5, extra_flags=["--bcrypt-cost=4"]) as cluster:
        root = enable(cluster.start().wait_linked())
        root.put(b"treasure", b"sesame")
        first, second, *lost = cluster.nodes
        url = f"http://{first.endpoint}/ui"
        page.open(url, until="login")
        page.log_in("root")
        page.waits_for("verdict", "is the leader")
        for node in lost:
            node.kill()
        page.waits_for("verdict", "Writes are unavailable")
        page.waits_for("top-note", "needs a quorum")
        page.tab.locator("#log-out").click()

        page.log_in("root", "wrong")
        page.waits_for("login-why", "authentication failed")
        page.log_in("root")
        page.waits_for("verdict", "Writes are unavailable")
        page.waits_for("findings", "n3, n4 and n5")
        page.waits_for("key-count", "allows only the diagnosis")
        session = session_of(page)
        members = json.loads(ask(first.endpoint, "/ui/data/cluster", **session)[1])["members"]
        assert sorted(one["name"] for one in members if one["answers"]) == [first.name, second.name]

        lost[0].start()
        page.waits_for("login-why", "Your session has expired")
        assert ask(first.endpoint, "/ui/data/cluster", **session)[0] == 401
        wait_for(first.healthy, TIMEOUT, "the quorum is back")
        page.log_in("root")
        page.waits_for("key-list", "treasure")


def test_usage_is_drawn_on_request_for_the_keys_of_the_user(tmp_path, chromium):
    with Cluster(tmp_path / "c", 1, ["--bcrypt-cost=4"]) as cluster:
        root = enable(cluster.start())
        for key in (b"/mine/a/" + HTML.encode(), b"/mine/a/small", *[b"/mine/hot"] * 6, b"/treasure"):
            root.put(key, bytes(10_000))
        add_user(root, "alice", "reader")
        permit(root, "reader", b"/mine/", b"/mine0")
        with open_tab(chromium, "http://127.0.0.1:", errors_count=False) as tab:
            page = Operate(tab).open(f"http://{cluster.endpoints}/ui/", until="login-why")
            page.log_in("alice")
            page.press("Measure", within="usage")
            page.waits_for("usage-note", "Measured at .* that you may read")
            assert "<img" in page.text("usage-rows") and "treasure" not in page.text("usage-rows")
            hot = tab.locator("#usage-rows tr", has_text="/mine/hot")
            assert hot.locator(".history").bounding_box()["width"] == pytest.approx(5 * hot.locator(".live").bounding_box()["width"], rel=0.05)
            assert findings_of_axe(tab) == []
            page.press("/mine/a/", within="usage")
            wait_for(lambda: "Measured" in page.text("usage-note") and "hot" not in page.text("usage-rows"), TIMEOUT, "only that prefix")
            page.type("usage-prefix", "a\\b").press("Enter")
            page.waits_for("usage-note", "Not available: the prefix has a backslash")
            assert not tab.locator("#usage-rows").is_visible()


@contextlib.contextmanager
def page_over_tls(chromium, authority, node):
    """The visitor shows a client certificate, and the browser's clock is ahead."""
    authority.issue("visitor", "visitor")
    origin = f"https://{node.endpoint}"
    certificate = {"origin": origin, "certPath": authority.path("visitor"), "keyPath": authority.path("visitor-key")}
    with open_tab(chromium, origin, errors_count=False, ignore_https_errors=True, client_certificates=[certificate]) as tab:
        tab.add_init_script("{ const now = Date.now; Date.now = () => now() + 90 * 60e3; }")
        yield Operate(tab), f"{origin}/ui/"


def test_sessions_and_stale_marks_work_over_tls_with_client_certificates(tmp_path, chromium):
    authority = Authority(tmp_path / "certificates")
    authority.issue("server", "server")
    with Cluster(tmp_path / "c", extra_flags=["--bcrypt-cost=4"], tls_flags=[*authority.flags("server"), "--peer-auto-tls"]) as cluster:
        enable(cluster.start().wait_linked()).put(b"treasure", b"sesame")
        first, *others = cluster.nodes
        with page_over_tls(chromium, authority, first) as (page, url):
            page.open(f"{url}#keys?key=treasure", until="login")
            page.log_in("root", "wrong")
            page.waits_for("login-why", "authentication failed")
            page.log_in("root")
            page.waits_for("verdict", "all members are reachable")
            page.waits_for("key-history", "sesame")
            page.waits_for("event-list", "leads in term")
            assert "authentication failed" not in page.tab.content()
            session = session_of(page)
            page.tab.locator("#log-out").click()
            page.tab.locator("#login").wait_for()
            assert not re.search("treasure|sesame", page.tab.content())
            assert ask(first.endpoint, "/ui/data/cluster", **session)[0] == 401
            for node in others:
                node.pause()
            page.log_in("root")
            page.waits_for("verdict", "Writes are unavailable")
            first.pause()
            wait_for(lambda: unmarked_sections(page) == [], 5, "every section is marked")


def test_the_page_shows_the_verdict_on_peer_certificates_over_tls_with_client_certificates(tmp_path, chromium):
    def shows(headline, color):
        page.waits_for("findings", headline)
        wait_for(lambda: page.tab.locator("#state").get_attribute("class") == color, TIMEOUT, f"the state is {color}")

    authority = Authority(tmp_path / "certificates")
    for name in ("server", "n1", "n2", "n3"):
        authority.issue(name, name)
    with Cluster(tmp_path / "c", extra_flags=["--ui-write"], tls_flags=authority.flags("server")) as cluster:
        for node in cluster.nodes:
            node.extra_flags = authority.flags(node.name, "peer-")
        first = cluster.start().wait_linked().nodes[0]
        client = Client(first.endpoint)
        client.put(b"precious", b"v")
        with page_over_tls(chromium, authority, first) as (page, url):
            page.open(f"{url}#keys?key=precious")
            authority.issue("n3", "n3", days=5)
            shows("the peer certificate of member n3 expires in 5 days", "warn")
            authority.issue("n3", "n3", usage="serverAuth")
            shows("clientAuth", "bad")
            authority.expire("n3")
            shows("the peer certificate of member n3 has expired", "bad")
            authority.issue("n3", "n3")
            wait_for(lambda: "certificate" not in page.text("findings"), TIMEOUT, "the renewal ends the finding")

            page.tab.locator(".editor button").last.dblclick(delay=50)
            page.waits_for("keys", "Confirm delete")
            time.sleep(1)
            assert value_of(client, b"precious") == b"v"
