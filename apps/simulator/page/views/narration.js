// The explanation of the current step, and the list of earlier steps.

import { arrange, change, make } from "../elements.js";
import { sentenceOf, subjectOf } from "../subjects/subject.js";
import { nameOfMessage } from "../words/protocols.js";
import { $, button, show } from "./controls.js";

const ENDS = {
  scenario: "end of the scenario; any action continues it",
  still: "waiting for your action",
  recorded: "end of the run",
  limit: "step limit reached",
};

function lineOf(protocol, { kind, node, other, text }) {
  if (kind === "sent" || kind === "lost") return `n${node} → n${other}, ${nameOfMessage(protocol, text)}: ${text}`;
  if (kind === "arrived") return `n${node} receives from n${other}, ${nameOfMessage(protocol, text)}: ${text}`;
  return node ? `n${node} ${text.replace(/\bterm\b/g, protocol.term)}` : text;
}

/// Removes ids such as R-01, which refer to docs/internals/scenarios.md.
const withoutIds = (comment) => comment.replace(/ \([A-Z]-\d+(, [A-Z]-\d+)*\)/g, "").replace(/^[A-Z]-\d+[,:] (.)/, (_, first) => first.toUpperCase());

/// `beginning` is set only in lessons: the step at which the user takes control.
export function drawWords({ run, step, beside, besideStep, isAtEnd }, beginning) {
  const isLesson = beginning !== undefined;
  const isSetUp = step.number === beginning && beginning > 1 && run.link.view !== "minimal";
  $("where").textContent = `Step ${step.number} · ${(step.at / 1000).toFixed(3)} s${isAtEnd ? ` · ${ENDS[run.ended]}` : ""}`;
  change($("why"), {}, isSetUp ? "The simulation is paused until you press Run. Each step is explained here." : sentenceOf(run, step));
  $("why").classList.toggle("broken", step.nodeEvents.some((one) => one.text.startsWith("VIOLATION")));
  change($("beside-why"), {}, beside && !isSetUp ? `Second cluster: ${sentenceOf(beside, besideStep)}` : "");
  const isScripted = !step.free && !isLesson && !run.isRecorded;
  change($("comment"), {}, withoutIds((isScripted && run.steps.findLast((one) => one.number <= step.number && one.comment)?.comment) || ""));
  show($("node-events"), step.nodeEvents.map((one) => make("li", {}, lineOf(subjectOf(run).protocol, one))));
  $("details").hidden = isLesson || !step.nodeEvents.length;
}

export function drawFailure(error) {
  const isSilent = error instanceof TypeError && /fetch|load/i.test(error.message);
  $("play").textContent = "Run";
  $("why").textContent = isSilent ? "The server is not responding. Is `quorate sim serve` still running?" : error.message;
  $("why").classList.add("broken");
}

/// A step's list item is cached, so that a redraw does not lose a click on it.
function itemOf(player, step) {
  if (!step.item) {
    step.item = make("li", {}, button(make("span", {}, `${step.number}`), () => player.goTo(step.number)));
    step.item.firstChild.append(make("span", {}, sentenceOf(player.run, step)));
  }
  return step.item;
}

export function drawHistory(player, beginning = 0) {
  const items = [];
  const most = player.isRunning ? 8 : 40;
  for (let i = player.at - 1; i > beginning && items.length < most; --i) {
    if (!player.run.steps[i].isRoutine) items.push(itemOf(player, player.run.steps[i]));
  }
  arrange($("history"), items);
}

export function drawBranches(player) {
  $("branches").hidden = player.branches.length < 2;
  show($("branches"), player.branches.map((branch, i) =>
    button(branch.label || "original", () => player.goToBranch(player.branches[i]), { "aria-pressed": branch === player.branch, title: `Branch ${i + 1}` })));
}
