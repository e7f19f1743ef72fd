// Entry point: opens the run that the URL names, and redraws the views whenever the player moves.

import { Learn } from "./lessons/learn.js";
import { addressOf, isRecorded, parseLink } from "./runs/link.js";
import { Player } from "./runs/player.js";
import { RecordedRun } from "./runs/recorded.js";
import { Run, ServiceRun } from "./runs/run.js";
import { ask } from "./server.js";
import { SERVICES } from "./subjects/subject.js";
import { Actions } from "./views/actions.js";
import { Choice } from "./views/choice.js";
import { ClusterView } from "./views/cluster.js";
import { $, keepFocus } from "./views/controls.js";
import { drawFailure, drawBranches, drawHistory, drawWords } from "./views/narration.js";
import { Pull } from "./views/pull.js";
import { drawStates } from "./views/states.js";
import { forgetColors } from "./views/table.js";
import { connectTime, drawTime } from "./views/time.js";
import { loadTranscript, offerGroups } from "./views/transcript.js";

const MAX_FRAME_MS = 100;

const player = new Player({ onMove, onFailure: drawFailure, stopsAt: (number) => learn.hasNewsUntil(number) });
const learn = new Learn(player, open);
const actions = new Actions(player, choose);
const cluster = new ClusterView($("cluster"), choose);
const beside = new ClusterView($("beside"), (what) => what?.message || choose(what));
let choice = null;
let chosen = null; // { node }, { link: [a, b] } or { message }
let opened = null; // the most recently opened link

// ---- drawing ----------------------------------------------------------------------------------------------

const PANELS = [
  () => cluster.drawTable(player.run, player.step, player.isRunning),
  () => cluster.drawTimeline(player.run, player.step),
  () => player.beside && beside.drawTable(player.beside, player.besideStep, player.isRunning),
  () => drawWords(player, learn.progress?.beginning),
  () => drawTime(player),
  () => drawHistory(player, learn.progress?.beginning),
  () => drawStates(player),
  () => actions.draw(chosen, learn.isOpen),
];

function drawStages() {
  cluster.drawStage(player.run, player.step, player.time, chosen);
  if (player.beside) beside.drawStage(player.beside, player.besideStep, player.time, chosen?.message ? null : chosen);
}

function draw() {
  if (player.step) keepFocus(drawAll);
}

function drawAll() {
  $("beside").hidden = !player.beside;
  $("clusters").classList.toggle("two", Boolean(player.beside));
  drawStages();
  for (const drawPanel of PANELS) drawPanel();
  drawBranches(player);
  learn.draw();
}

function onMove() {
  draw();
  if (!player.isRunning) remember();
}

function remember() {
  history.replaceState(null, "", addressOf(player.run.link, player.at, player.beside?.link));
}

function choose(what) {
  chosen = what;
  draw();
}

/// During playback each frame redraws only one panel. This keeps frames short, and a panel lags by a few frames at most.
function animate(before, count) {
  requestAnimationFrame((now) => {
    animate(now, count + 1);
    if (!player.isRunning || !player.step) return;
    player.advance(Math.min(now - before, MAX_FRAME_MS), Number($("speed").value));
    keepFocus(() => {
      drawStages();
      PANELS[count % PANELS.length]();
    });
  });
}

// ---- opening a run ----------------------------------------------------------------------------------------

function showPart(isLesson) {
  document.title = `${isLesson ? "Learn consensus" : "Playground"} · Quorate`;
  $("lesson").hidden = $("definition").hidden = !isLesson;
  $("choice").hidden = isLesson;
  document.body.classList.toggle("learn", isLesson);
  $("to-learn").ariaCurrent = isLesson ? "page" : null;
  $("to-play").ariaCurrent = isLesson ? null : "page";
}

async function open(wanted) {
  const link = (opened = learn.enter(wanted ?? { lesson: "" }));
  chosen = null;
  forgetColors();
  keepFocus(() => showPart(learn.isOpen));
  document.body.dataset.view = link.view ?? "";
  choice.show(link);
  $("transcript").hidden = !isRecorded(link);
  if (SERVICES.has(link.begin)) return player.open(new ServiceRun(link), null, link.at);
  if (!isRecorded(link)) return player.open(new Run(link), link.beside && new Run(link.beside), link.at || 1);
  const transcript = await loadTranscript(link.protocol, link.begin.split("-")[1]);
  if (opened !== link) return;
  const run = new RecordedRun(link, transcript.text, choice.find(link.protocol)?.log);
  offerGroups(run);
  return player.open(run, null, link.at || (transcript.isBroken ? run.last : 1));
}

function openGroup() {
  const run = player.run.ofGroup($("group").value);
  player.open(run, null, run.steps.findLastIndex((one) => one.at <= player.time));
}

async function share() {
  remember();
  const isCopied = await navigator.clipboard?.writeText(location.href).then(() => true, () => false);
  $("share").textContent = isCopied ? "Copied" : "Copy it from the address bar";
  setTimeout(() => ($("share").textContent = "Copy link"), 2000);
}

function connect(view) {
  new Pull(view.stage, (link, isLong) => actions.offerPull(link, isLong), (link, action) => {
    chosen = { link }; // select the link, so that its repair button appears
    player.act(action);
  });
  const observer = new ResizeObserver(() => requestAnimationFrame(() => {
    view.resize();
    draw();
  }));
  for (const part of ["place", "lanes"]) observer.observe(view.part(part));
}

async function start() {
  choice = new Choice(await (await ask("protocols")).json(), open);
  connectTime(player);
  [cluster, beside].forEach(connect);
  $("group").addEventListener("change", openGroup);
  $("share").addEventListener("click", share);
  addEventListener("keydown", (event) => event.key === "Escape" && choose(null));
  addEventListener("hashchange", (event) => open(parseLink(new URL(event.newURL).hash)));
  await open(parseLink(location.hash));
  animate(0, 0);
}

start().catch(drawFailure);
