// Entry point of the web UI. Polls the node that serves it, but only while the tab is visible.

import { $, make } from "./make.js";
import { ask, isLoggedIn, logIn, logOut } from "./ask.js";
import { allowMoves, showCluster, showStale } from "./members.js";
import { scrollToLinked } from "./links.js";
import { showDiagnosis, showVerdict } from "./findings.js";
import { since, take } from "./hour.js";
import { load } from "./load.js";
import { Poll, TICK_MS, markStale } from "./polls.js";
import { showServices } from "./services.js";
import { showPlots } from "./plots.js";
import { noteLeader, showEvents } from "./events.js";
import { followMessages, forgetMembers, showMembers } from "./traffic.js";
import { followTop } from "./top.js";
import { offerUsage } from "./usage.js";
import { allowChanges, showKeys } from "./keys.js";
import { followRanges, lookForRanges, noteMembers } from "./ranges.js";
import { followZnode, showZnode } from "./znodes.js";

const LOGIN_NOTE = "quorate-login-note"; // survives the reload after a logout
const NOT_RESPONDING = "This node is not responding. Retrying. The other members serve the same web UI at the addresses below.";
const LOGIN_PROMPT = $("login-why").textContent;

const clusterPoll = new Poll(1000, [], askCluster); // if it is stale, the whole page is
const findingsPoll = new Poll(20000, ["state", "problems"], async () => showDiagnosis(await ask("findings")));
const POLLS = [
  clusterPoll,
  findingsPoll,
  new Poll(1000, ["messages"], followMessages),
  new Poll(2000, ["services", "members"], async () => load.take((await ask("load")).members, Date.now())),
  new Poll(2000, ["znodes"], followZnode),
  new Poll(2000, ["ranges"], followRanges),
  new Poll(3000, ["clients"], followTop),
  new Poll(5000, ["plots", "events"], async () => showHour(await ask("history", { since: since() }))),
];

let condition = ""; // the leader, the members' states and the current problems
let wasStale = false;

async function askCluster() {
  const cluster = { ...(await ask("cluster")), at: Date.now() };
  showCluster(cluster);
  showVerdict();
  noteMembers(cluster);
  showServices(cluster);
  showMembers(cluster);
  noteLeader(cluster.leader);
  const now = JSON.stringify([cluster.leader, cluster.problems.map((one) => one.kind), cluster.members.map((member) => member.state)]);
  if (now !== condition) findingsPoll.expire();
  condition = now;
}

function showHour(answer) {
  take(answer);
  showPlots();
  showEvents();
}

/// Other errors are shown by showStaleness().
function onFailure(error) {
  if (error.status !== 401 || !$("login")) return;
  if (isLoggedIn()) leave("Your session has expired.");
  else showLogin(true);
}

function showStaleness() {
  const { isStale, isUnanswered, error } = clusterPoll;
  if (isStale) {
    if (!wasStale) forgetMembers();
    showStale(error?.status ? error.message : isUnanswered ? NOT_RESPONDING : "Loading cluster status…");
  } else if (wasStale) {
    findingsPoll.expire(0);
  }
  wasStale = isStale;
  markStale(POLLS, isStale);
}

/// Ends the session and reloads the page, so that neither the DOM, a script nor the URL keeps the user's data.
/// The page is emptied first, because the node may not respond.
async function leave(note) {
  clearInterval(ticker);
  resizes.disconnect();
  document.body.replaceChildren(make("main", {}, make("p", {}, "Logging out…")));
  history.replaceState(null, "", location.pathname);
  sessionStorage.setItem(LOGIN_NOTE, note);
  if (!(await logOut())) sessionStorage.setItem(LOGIN_NOTE, "This browser has forgotten your session, but the node did not confirm the logout.");
  location.reload();
}

function showLogin(isNeeded) {
  const wasNeeded = !$("login").hidden;
  for (const section of document.querySelectorAll("main section")) {
    if (!["problems", "ranges", "znodes", "play"].includes(section.id)) section.hidden = (section.id === "login") !== isNeeded;
  }
  if (isNeeded) $("problems").hidden = $("ranges").hidden = $("znodes").hidden = true;
  $("log-out").hidden = !isLoggedIn();
  if (isNeeded) $("stale").hidden = true;
  if (isNeeded && !wasNeeded) $("user").focus();
}

function tick() {
  if (!$("login").hidden) return;
  showStaleness();
  if (!document.hidden) POLLS.filter((poll) => poll.isDue).forEach((poll) => poll.run().catch(onFailure));
}

/// Asks which optional features this member's web UI has.
async function detectFeatures() {
  const { writes, znodes } = await ask("page");
  if (writes) {
    allowChanges();
    allowMoves();
    $("rights").textContent = "This web UI can modify the cluster, using your permissions.";
  }
  $("znodes").hidden = $("to-znodes").hidden = !znodes;
  if (znodes) await showZnode();
}

async function enter() {
  showLogin(false);
  lookForRanges();
  POLLS.forEach((poll) => poll.reset());
  const answers = POLLS.map((poll) => poll.run().catch(onFailure));
  await detectFeatures().catch(onFailure);
  await showKeys();
  await Promise.all(answers); // they change the height of the page
  scrollToLinked();
}

$("login").querySelector("form").addEventListener("submit", async (event) => {
  event.preventDefault();
  try {
    await logIn($("user").value, $("password").value);
    $("password").value = "";
    $("login-why").textContent = LOGIN_PROMPT;
    await enter();
  } catch (error) {
    $("login-why").textContent = error.message.replace(/^etcdserver: /, "Login failed: ");
  }
});
$("top-form").addEventListener("change", () => followTop().catch(onFailure));
offerUsage(onFailure);
$("log-out").addEventListener("click", () => (isLoggedIn() ? leave(LOGIN_PROMPT) : showLogin(true)));
// The browser may restore a page that was left before a logout.
addEventListener("pageshow", (event) => {
  if (!event.persisted) return;
  document.body.replaceChildren();
  location.reload();
});
const resizes = new ResizeObserver(() => {
  showPlots();
  showEvents();
});
resizes.observe($("figures-of-hour"));
const ticker = setInterval(tick, TICK_MS);

const note = sessionStorage.getItem(LOGIN_NOTE);
sessionStorage.removeItem(LOGIN_NOTE);
if (note) {
  $("login-why").textContent = note;
  showLogin(true);
} else {
  enter();
}
