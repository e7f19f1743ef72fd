// Entry point of the web UI. Polls the node that serves it, but only while the tab is visible.

import { $ } from "./make.js";
import { ask, isLoggedIn, logIn, logOut } from "./ask.js";
import { allowMoves, showCluster, showStale } from "./members.js";
import { scrollToLinked } from "./links.js";
import { showDiagnosis, showVerdict } from "./findings.js";
import { since, take } from "./hour.js";
import { load } from "./load.js";
import { showServices } from "./services.js";
import { showPlots } from "./plots.js";
import { noteLeader, showEvents } from "./events.js";
import { followMessages, forgetMembers, showMembers } from "./traffic.js";
import { followTop } from "./top.js";
import { allowChanges, showKeys } from "./keys.js";
import { followRanges, lookForRanges } from "./ranges.js";
import { followZnode, showZnode } from "./znodes.js";

const POLLS = [
  { every: 1000, ask: askCluster },
  { every: 1000, ask: followMessages },
  { every: 2000, ask: async () => load.take((await ask("load")).members, Date.now()) },
  { every: 2000, ask: followZnode },
  { every: 2000, ask: followRanges },
  { every: 3000, ask: followTop },
  { every: 5000, ask: async () => showHour(await ask("history", { since: since() })) },
  { every: 20000, ask: askFindings },
];

let condition = ""; // the leader, the members' states and the current problems
let diagnoses = 0; // the requests so far

async function askCluster() {
  const cluster = { ...(await ask("cluster")), at: Date.now() };
  showCluster(cluster);
  showVerdict();
  showServices(cluster);
  showMembers(cluster);
  noteLeader(cluster.leader);
  const now = JSON.stringify([cluster.leader, cluster.problems.map((one) => one.kind), cluster.members.map((member) => member.state)]);
  if (now !== condition) {
    await askFindings();
    condition = now;
  }
}

async function askFindings() {
  const number = ++diagnoses;
  const diagnosis = await ask("findings");
  if (number === diagnoses) showDiagnosis(diagnosis); // else a later request has a newer one
}

function showHour(answer) {
  take(answer);
  showPlots();
  showEvents();
}

function onFailure(error) {
  if (error.status === 401) {
    const wasLoggedIn = isLoggedIn();
    logOut();
    if (wasLoggedIn) $("login-why").textContent = "Your session has expired.";
    showLogin(true);
  } else {
    forgetMembers();
    showStale(error.status ? error.message : "This node is not responding. Retrying every second. The other members serve the same web UI at the addresses below.");
  }
}

function showLogin(isNeeded) {
  const wasNeeded = !$("login").hidden;
  for (const section of document.querySelectorAll("main section")) {
    if (!["problems", "ranges", "znodes", "play"].includes(section.id)) section.hidden = (section.id === "login") !== isNeeded;
  }
  if (isNeeded) $("problems").hidden = $("ranges").hidden = $("znodes").hidden = true;
  $("log-out").hidden = !isLoggedIn();
  if (isNeeded && !wasNeeded) $("user").focus();
}

/// Waits for each response before polling again, so requests do not pile up on a slow node.
async function repeat(poll) {
  for (;;) {
    if (!document.hidden && $("login").hidden) await poll.ask().catch(onFailure);
    await new Promise((resolve) => setTimeout(resolve, poll.every));
  }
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
  const answers = POLLS.map((poll) => poll.ask().catch(onFailure));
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
    await enter();
  } catch (error) {
    $("login-why").textContent = error.message.replace(/^etcdserver: /, "Login failed: ");
  }
});
$("top-form").addEventListener("change", () => followTop().catch(onFailure));
$("log-out").addEventListener("click", () => {
  logOut();
  showLogin(true);
});
new ResizeObserver(() => {
  showPlots();
  showEvents();
}).observe($("figures-of-hour"));

enter();
POLLS.forEach(repeat);
