// Play: chooses a run, moves through its steps, and turns a person's actions into another run.

import { Beside } from "./beside.js";
import { Learn } from "./learn.js";
import { arrange, change, draw as drawn, make } from "./elements.js";
import { addressOf, parseLink } from "./link.js";
import { Logs } from "./logs.js";
import { Pull } from "./pull.js";
import { RecordedRun } from "./recorded.js";
import { Ring } from "./ring.js";
import { Run } from "./run.js";
import { ask } from "./server.js";
import { drawStates } from "./states.js";
import { offerGroups, tell } from "./told.js";
import { why } from "./why.js";

const $ = (id) => document.getElementById(id);
const START = { protocol: "raft", begin: "7", actions: [], at: 0 };
const QUIET_MS = 500; // a pause without messages takes no longer than this on the screen
const FREE = "free play";
const TOLD = "simulator"; // runs with random faults, which a person can only look at
const MOST_NODES = 9;
const isStill = matchMedia("(prefers-reduced-motion: reduce)");

let protocols = [];
let run = null;
let at = 0; // the present step
let time = 0; // virtual milliseconds, between the present step and the next
let isRunning = false;
let chosen = null;
let futures = []; // every run that a person made here, with the step at which it was left
let furthest = 0;
let opened = null; // the link that was opened last
let colors = new Map();

const colorOf = (term) => {
  if (term === "0" || term === "none") return "t0";
  if (!colors.has(term)) colors.set(term, `t${1 + (colors.size % 7)}`);
  return colors.get(term);
};
const learn = new Learn();
const beside = new Beside((what) => what.message || choose(what), colorOf);
const ring = new Ring($("ring"), (what) => choose(what), colorOf);
const logs = new Logs($("table"), $("log-legend"), colorOf);
for (const one of [ring, beside.ring]) {
  new Pull(one, offerPull, (link, action) => {
    chosen = { link }; // so the button that repairs it is there
    act(action);
  });
}

const step = () => run.steps[at];
const nextValue = () => "abcdefghijklmnopqrstuvwxyz"[run.link.actions.filter((one) => one.words.startsWith("write")).length % 26];
const sentence = (one) => (one.why ??= why(one));
const button = (text, act, attributes = {}) => {
  const element = Object.assign(document.createElement("button"), { type: "button", textContent: text });
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.addEventListener("click", act);
  return element;
};

// ---- drawing ----------------------------------------------------------------------------------------------

function drawMessages() {
  ring.drawMessages(flightsOf(run, step()), step().lost, chosen);
  if (beside.step) beside.ring.drawMessages(flightsOf(beside.run, beside.step), beside.step.lost, null);
}

/// The messages under way, each with the part of its way that it has done.
function flightsOf(shown, now) {
  const flights = [];
  for (const id of now.flights) {
    const flight = shown.flights.get(id);
    const end = flight.gone ?? (now.free ? flight.due : Infinity);
    let part = end === Infinity ? 0.5 : (time - flight.sent) / Math.max(end - flight.sent, 1);
    if (flight.isLost) part *= 0.5;
    if (isStill.matches) part = 0.5;
    flights.push({ ...flight, part: Math.min(Math.max(part, 0), 1) });
  }
  return flights;
}

function timerPart(node) {
  if (!node.up || !node.timer || node.role === "leader") return 0;
  const [set, due] = node.timer;
  return Math.max(0, Math.min(1, (due - time) / Math.max(due - set, 1)));
}

/// Draws the leaders over time, and a mark for each action.
function drawBands() {
  const bands = (run.bands ??= { seen: 0, places: [], marks: "", color: "" });
  for (; bands.seen <= run.last; ++bands.seen) {
    const one = run.steps[bands.seen];
    const leader = Object.values(one.nodes).findLast((node) => node.up && node.role === "leader");
    const color = leader ? colorOf(leader.term) : "";
    if (color !== bands.color) bands.places.push([bands.seen, (bands.color = color)]);
    if (one.isAction) bands.marks += `M${bands.seen} 0v10`;
  }
  const ends = [...bands.places.slice(1).map(([from]) => from), run.last];
  const items = bands.places.map(([x, color], i) => color && drawn("rect", { x, width: Math.max(ends[i] - x, run.last / 300), height: 10, class: color })).filter(Boolean);
  $("bands").setAttribute("viewBox", `0 0 ${Math.max(run.last, 1)} 10`);
  $("bands").replaceChildren(...items, drawn("path", { d: bands.marks, class: "mark" }));
}

function drawTime() {
  if (run.bands?.seen !== run.last + 1 || $("slider").max !== `${run.last}`) drawBands();
  $("slider").max = run.last;
  $("slider").value = at;
  change($("slider"), { "aria-valuetext": `step ${at}` });
}

/// Replaces the content only if it looks different: a click needs the same button when it begins and ends.
function show(place, items, more = "") {
  const looks = more + items.map((one) => one.outerHTML ?? one).join("");
  if (place.looks === looks) return;
  place.looks = looks;
  place.replaceChildren(...items);
}

/// The item of a step stays the same, so that a click finds it again.
function itemOf(one) {
  return (one.item ??= make("li", {}, button("", () => goTo(one.number))));
}

function drawHistory() {
  const items = [];
  const most = isRunning ? 8 : 40;
  for (let i = at - 1; i > 0 && items.length < most; --i) {
    const one = run.steps[i];
    if (one.isRoutine) continue;
    const item = itemOf(one);
    if (!item.firstChild.firstChild) item.firstChild.append(make("span", {}, `${i}`), make("span", {}, sentence(one)));
    items.push(item);
  }
  arrange($("history"), items);
}

function drawRings() {
  ring.draw(step(), chosen, timerPart);
  beside.drawRing(chosen, timerPart);
}

function drawWords() {
  const now = step();
  const isEnd = at === run.last && run.ended;
  const end = { scenario: " · the scenario ends here; an action continues it", still: " · nothing more happens without an action", recorded: " · the run ends here", limit: " · a run ends here" };
  $("where").textContent = `Step ${now.number} · ${(now.at / 1000).toFixed(3)} s${isEnd ? end[run.ended] : ""}`;
  change($("why"), {}, sentence(now));
  $("why").classList.toggle("broken", now.nodeEvents.some((one) => one.text.startsWith("VIOLATION")));
  const comment = now.comment || "";
  change($("comment"), {}, comment);
  $("comment").hidden = !comment;
  show($("node-events"), now.nodeEvents.map((one) => make("li", {}, lineOf(one))));
  $("details").hidden = !now.nodeEvents.length;
  $("back").disabled = $("first").disabled = at === 0;
  $("forward").disabled = $("jump").disabled = Boolean(isEnd);
  change($("play"), {}, isRunning ? "Pause" : "Run");
  change($("legend"), {}, run.keepsLog
    ? "Arc in a node: time until it campaigns. Box: log entries. ?: request. ✓ and ✗: answers. Dot: heartbeat."
    : "?: request. ✓ and ✗: answers. A coloured node knows the decision.");
}

/// While the page runs, each frame draws one of these in turn. So no frame takes long, and each is a fifth of a second late at most.
const panels = () => [
  drawWords,
  drawTime,
  ...logs.parts(step(), run.keepsLog, isRunning),
  drawHistory,
  () => drawStates($("diagram"), $("states-caption"), run.link.protocol, step(), run.steps[at - 1]),
  drawActions,
  ...beside.parts(run, at, sentence, isRunning),
];
let turn = 0; // the panel that was drawn last
let stale = 0; // so many panels show an earlier step

function draw() {
  if (!step()) return;
  drawRings();
  drawMessages();
  for (const drawPanel of panels()) drawPanel();
  stale = 0;
  drawFutures();
  if (learn.update(run, furthest) && isRunning) setRunning(false);
}

function lineOf(one) {
  const node = one.node ? `n${one.node}` : "";
  if (one.kind === "sent" || one.kind === "lost") return `${node} → n${one.other}: ${one.text}`;
  if (one.kind === "arrived") return `${node} gets from n${one.other}: ${one.text}`;
  return `${node} ${one.text}`.trim();
}

// ---- actions ----------------------------------------------------------------------------------------------

function choose(what) {
  const isSame = JSON.stringify(what) === JSON.stringify(chosen);
  chosen = isSame ? null : what;
  draw();
  if (chosen) $("actions").scrollIntoView({ block: "nearest" }); // on a phone they may be below the window
}

function stateOfLink([a, b]) {
  const is = (links) => links.some(([from, to]) => (from === a && to === b) || (from === b && to === a));
  return is(step().cut) ? "cut" : is(step().slow) ? "slow" : "works";
}

/// Describes the effect of a pull on a link in words, and adds the action if there is one.
function offerPull(link, isLong) {
  const state = stateOfLink(link);
  const nodes = link.map((node) => `n${node}`).join(" ");
  if (run.isRecorded) return ["You can only look at this run"];
  if (state === "cut") return ["The link is cut: click it to repair it"];
  if (isLong) return ["Let go to cut the link", `cut ${nodes}`];
  return state === "slow" ? ["The link is slow: pull on to cut it"] : ["Let go to slow the link", `slow ${nodes}`];
}

function drawActions() {
  const now = step();
  const place = $("actions");
  const focused = place.contains(document.activeElement) ? document.activeElement.textContent : null;
  const items = [];
  const say = (text) => items.push(Object.assign(document.createElement("p"), { textContent: text }));
  const node = chosen?.node && now.nodes[chosen.node];
  const flight = chosen?.message && now.flights.has(chosen.message) && run.flights.get(chosen.message);
  if (run.isRecorded) {
    say("You can look at this run, but not change it. Choose free play to act.");
  } else if (node) {
    const n = `n${chosen.node}`;
    say(`${n}, ${node.removed ? "removed" : node.up ? node.role : "down"}:`);
    if (node.up) {
      const value = `${run.keepsLog ? "" : "k="}${nextValue()}`;
      items.push(button(`Write ${value}`, () => act(`write ${n} ${value}`)), button("Read", () => act(`read ${n}`)));
      items.push(button("Crash process", () => act(`crash ${n}`)), button("Cut power", () => act(`power ${n}`)));
      items.push(button(node.hangs ? "Let disk work" : "Hang disk", () => act(`hang ${n}`)));
      if (node.timer) items.push(button("Expire timer", () => act(`expire ${n}`), { title: "Its election timer expires now" }));
    } else if (!node.removed) {
      items.push(button("Start again", () => act(`restart ${n}`)));
    }
    const others = Object.keys(now.nodes).map(Number).filter((id) => id !== chosen.node && !now.nodes[id].removed);
    const isCut = (id) => now.cut.some(([a, b]) => (a === id && b === chosen.node) || (b === id && a === chosen.node));
    if (others.some((id) => !isCut(id))) items.push(button("Cut off", () => act(...others.map((id) => `cut ${n} n${id}`)), { title: "Cut all its links" }));
    if (others.some(isCut)) items.push(button("Connect again", () => act(...others.filter(isCut).map((id) => `heal ${n} n${id}`)), { title: "Repair all its links" }));
    if (run.canChangeMembers && !node.removed && !learn.lesson) items.push(button("Remove member", () => act(`remove ${n}`), { title: "The others go on without it, for good" }));
    say("Its link to:");
    for (const id of Object.keys(now.nodes).map(Number)) {
      const pair = [Math.min(id, chosen.node), Math.max(id, chosen.node)];
      if (id !== chosen.node) items.push(button(`n${id}`, () => choose({ link: pair }), { "aria-label": `Link to n${id}` }));
    }
  } else if (chosen?.link) {
    const [a, b] = chosen.link;
    const state = stateOfLink(chosen.link);
    say(`Link n${a} – n${b}: ${state}`);
    if (state !== "cut") items.push(button("Cut link", () => act(`cut n${a} n${b}`)));
    if (state === "works") items.push(button("Slow link", () => act(`slow n${a} n${b}`)));
    if (state !== "works") items.push(button("Repair link", () => act(`heal n${a} n${b}`)));
  } else if (flight) {
    say(`n${flight.from} → n${flight.to}: ${flight.text}`);
    items.push(button("Lose this message", () => act(`drop ${flight.id}`)));
  } else {
    say("Choose a node, a link or a message to change what happens. Or pull a link: a little slows it, further cuts it.");
    const leader = Object.entries(now.nodes).find(([, one]) => one.up && one.role === "leader")?.[0];
    if (!run.keepsLog) {
      for (const id of [1, now.count].filter((one) => now.nodes[one]?.up)) {
        const value = nextValue();
        items.push(button(`Write k=${value} to n${id}`, () => act(`write n${id} k=${value}`)));
      }
    } else if (leader) items.push(button("Write to the leader", () => act(`write n${leader} ${nextValue()}`)), button("Crash the leader", () => act(`crash n${leader}`)));
    const hasAdversary = run.link.actions.filter((one) => one.words === "adversary" && one.step < at).length % 2;
    if (now.free && learn.offers("adversary")) items.push(button(`${hasAdversary ? "Stop" : "Start"} the adversary`, () => act("adversary"), { title: "It loses no message, but delays each that could decide something" }));
    if (run.canChangeMembers && now.count < MOST_NODES && !learn.lesson) items.push(button("Add a member", () => act("add")));
    if (!isRunning && now.flights.size) {
      const messages = document.createElement("select");
      messages.ariaLabel = "Choose a message";
      messages.append(new Option("Messages…", ""));
      for (const id of now.flights) {
        const one = run.flights.get(id);
        messages.append(new Option(`n${one.from} → n${one.to}: ${one.text}`, id));
      }
      messages.addEventListener("change", () => choose({ message: Number(messages.value) }));
      items.push(messages);
    }
  }
  if (at === run.last && run.ended === "scenario") items.push(button("Continue freely", () => act("go")));
  show(place, items, JSON.stringify(chosen));
  if (focused && !place.contains(document.activeElement)) [...place.querySelectorAll("button")].find((one) => one.textContent === focused)?.focus();
}

/// Another future: the same run until now, then these actions.
async function act(...actions) {
  const [words] = actions;
  const isPast = furthest > at || run.link.actions.some((one) => one.step >= at);
  const fork = run.fork(at, ...actions);
  const before = beside.run;
  beside.fork(...actions);
  const present = futures.find((one) => one.run === run);
  Object.assign(present, { at, beside: before });
  if (isPast) {
    futures.push({ run: fork, beside: beside.run, at, label: `${words}, step ${at}` });
  } else {
    Object.assign(present, { run: fork, beside: beside.run, label: present.label || `${words}, step ${at}` });
  }
  run = fork;
  furthest = at;
  if (chosen?.message) chosen = null;
  await goTo(at + actions.length);
}

function drawFutures() {
  const place = $("futures");
  place.hidden = futures.length < 2;
  show(
    place,
    futures.map((one, i) =>
      button(one.label || "the first", () => {
        Object.assign(futures.find((other) => other.run === run), { at, beside: beside.run });
        run = futures[i].run;
        beside.run = futures[i].beside;
        furthest = run.last;
        goTo(futures[i].at);
      }, { "aria-pressed": one.run === run, title: `Future ${i + 1}` })),
  );
}

// ---- time -------------------------------------------------------------------------------------------------

async function load(number) {
  const loading = run;
  try {
    await loading.load(number);
  } catch (error) {
    fail(error);
    return false;
  }
  if (loading !== run) return false;
  return true;
}

function fail(error) {
  isRunning = false;
  $("play").textContent = "Run";
  $("why").textContent = error instanceof TypeError ? "The server does not answer. Is `quorate sim --serve` still running?" : error.message;
  $("why").classList.add("broken");
}

async function goTo(number) {
  if (!(await load(number + 1))) return;
  at = Math.max(0, Math.min(number, run.last));
  time = step().at;
  await beside.goTo(time).catch(fail);
  furthest = Math.max(furthest, at);
  draw();
  remember();
}

async function jump() {
  for (let i = at + 1; ; ++i) {
    if (!(await load(i))) return;
    if (i >= run.last || run.steps[i].isChange) return goTo(i);
  }
}

function remember() {
  if (isRunning) return;
  history.replaceState(null, "", addressOf(run.link, at, beside.run?.link));
}

function setRunning(yes) {
  isRunning = yes;
  draw();
  remember();
}

let lastFrame = 0;
function frame(now) {
  const passed = Math.min(now - lastFrame, 100);
  lastFrame = now;
  if (isRunning) advance(passed);
  requestAnimationFrame(frame);
}

function advance(passed) {
  if (!run.ended) run.readOn(at).catch(fail);
  if (beside.run && !beside.run.ended) beside.run.readOn(beside.at).catch(fail);
  const next = run.steps[at + 1];
  if (!next) return run.ended ? setRunning(false) : undefined;
  const present = step();
  // A message that the adversary holds back is overdue: nothing moves then either.
  const isQuiet = present.free ? [...present.flights].every((id) => run.flights.get(id).due < time) : present.flights.size === 0;
  const speed = Number($("speed").value);
  time += passed * (isQuiet ? Math.max(speed, (next.at - present.at) / QUIET_MS) : speed);
  const before = at;
  while (run.steps[at + 1] && run.steps[at + 1].at <= time) ++at;
  furthest = Math.max(furthest, at);
  const other = beside.at;
  beside.follow(time);
  const parts = panels();
  if (at !== before || beside.at !== other) {
    drawRings();
    stale = parts.length;
    if (learn.update(run, furthest)) return setRunning(false);
  }
  drawMessages();
  if (stale === 0) return;
  --stale;
  turn = (turn + 1) % parts.length;
  parts[turn]();
}

// ---- choosing a run ---------------------------------------------------------------------------------------

async function open(wanted) {
  const link = learn.enter(wanted);
  opened = link;
  const isText = link.begin.startsWith(`${TOLD}-`);
  $("told").hidden = !isText;
  const isLesson = Boolean(learn.lesson);
  $("lesson").hidden = !isLesson;
  $("choice").hidden = isLesson;
  $("part").textContent = isLesson ? "Learn" : "Play";
  document.title = `${isLesson ? "Learn" : "Play"} consensus · Quorate`;
  $(isLesson ? "to-learn" : "to-play").setAttribute("aria-current", "page");
  $(isLesson ? "to-play" : "to-learn").removeAttribute("aria-current");
  beside.open(isText ? null : link.beside, link);
  isRunning = false;
  showChoice(link);
  const told = isText && (await tell(link.protocol, link.begin.split("-")[1]));
  if (opened !== link) return;
  const shown = isText ? new RecordedRun(link, told.text, protocols.find((one) => one.name === link.protocol)?.log) : new Run(link);
  await enter(shown, link.at || (told.isBroken ? shown.last : 1));
}

function enter(shown, number) {
  run = shown;
  if (run.isRecorded) offerGroups(run);
  colors = new Map();
  futures = [{ run, at: 0, label: "" }];
  at = furthest = 0;
  chosen = null;
  return goTo(number);
}

function showChoice({ protocol, begin, beside }) {
  const isText = begin.startsWith(`${TOLD}-`);
  const isFree = /^\d/.test(begin);
  const found = protocols.find((one) => one.name === protocol);
  $("protocol").value = protocol;
  $("begin").replaceChildren(
    new Option("Free play", FREE),
    new Option("Simulator run with random faults", TOLD),
    ...(found?.scenarios || []).map(([name, title]) => new Option(`${name.replaceAll("_", " ")}: ${title}`, name)),
  );
  $("begin").value = isFree ? FREE : isText ? TOLD : begin;
  $("seed-label").hidden = !isFree && !isText;
  $("nodes-label").hidden = $("beside-label").hidden = !isFree;
  $("beside-choice").replaceChildren(new Option("none", ""), ...protocols.filter((one) => one.name !== protocol).map((one) => new Option(one.name, one.name)));
  $("beside-choice").value = beside?.protocol || "";
  if (isText) $("seed").value = begin.split("-")[1];
  if (isFree) {
    const [seed, nodes] = begin.split("-");
    $("seed").value = seed;
    const count = nodes || "5";
    if (![...$("nodes").options].some((one) => one.value === count)) $("nodes").add(new Option(count));
    $("nodes").value = count;
  }
}

function openChoice(event) {
  event?.preventDefault();
  const isOther = event?.target === $("protocol");
  const seed = $("seed").value.replace(/\D/g, "") || 1;
  const free = `${seed}${$("nodes").value === "5" ? "" : `-${$("nodes").value}`}`;
  const chosenBegin = $("begin").value;
  const begin = chosenBegin === TOLD ? `${TOLD}-${seed}` : isOther || chosenBegin === FREE ? free : chosenBegin;
  const second = /^\d/.test(begin) && $("beside-choice").value;
  const protocol = $("protocol").value;
  open({ protocol, begin, actions: [], at: 0, beside: second && second !== protocol ? { protocol: second, begin, actions: [] } : undefined });
}

async function start() {
  $("choice").addEventListener("change", openChoice);
  $("choice").addEventListener("submit", openChoice);
  $("group").addEventListener("change", () => {
    const other = run.ofGroup($("group").value);
    isRunning = false;
    enter(other, other.steps.findLastIndex((one) => one.at <= time));
  });
  $("play").addEventListener("click", () => setRunning(!isRunning));
  const pauseAnd = (move) => () => {
    isRunning = false;
    move();
  };
  $("first").addEventListener("click", pauseAnd(() => goTo(0)));
  $("back").addEventListener("click", pauseAnd(() => goTo(at - 1)));
  $("forward").addEventListener("click", pauseAnd(() => goTo(at + 1)));
  $("jump").addEventListener("click", pauseAnd(jump));
  $("slider").addEventListener("input", pauseAnd(() => goTo(Number($("slider").value))));
  $("share").addEventListener("click", async () => {
    history.replaceState(null, "", addressOf(run.link, at, beside.run?.link));
    await navigator.clipboard?.writeText(location.href).catch(() => {});
    $("share").textContent = "Link is in the address bar";
    setTimeout(() => ($("share").textContent = "Copy link"), 2000);
  });
  addEventListener("keydown", (event) => {
    if (!run || event.target.matches("input, select, #table, #told-lines") || event.ctrlKey || event.metaKey || event.altKey) return;
    const isOnButton = event.target.matches("button, summary");
    const keys = { ArrowRight: "forward", ArrowLeft: "back", Home: "first", n: "jump", N: "jump", ...(isOnButton ? {} : { " ": "play" }) };
    if (!keys[event.key]) return;
    event.preventDefault();
    $(keys[event.key]).click();
  });
  addEventListener("hashchange", () => open(parseLink(location.hash) || START));
  new ResizeObserver(() => {
    ring.resize();
    beside.ring.resize();
    if (run?.steps.length) draw();
  }).observe($("stage"));
  try {
    protocols = await (await ask("scenarios")).json();
  } catch (error) {
    return fail(error);
  }
  $("protocol").replaceChildren(...protocols.map((one) => new Option(one.name, one.name)));
  await open(parseLink(location.hash) || START);
  requestAnimationFrame(frame);
}

start();
