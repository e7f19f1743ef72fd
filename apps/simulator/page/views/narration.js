// The words about the present step, and the list of the steps before it.

import { arrange, change, make } from "../elements.js";
import { sentenceOf, subjectOf } from "../subjects/subject.js";
import { nameOfMessage } from "../words/protocols.js";
import { $, button, show } from "./controls.js";

const ENDS = {
  scenario: "the scenario ends here; an action continues it",
  still: "waits for your action",
  recorded: "the run ends here",
  limit: "a run ends here",
};

function lineOf(protocol, { kind, node, other, text }) {
  if (kind === "sent" || kind === "lost") return `n${node} → n${other}, ${nameOfMessage(protocol, text)}: ${text}`;
  if (kind === "arrived") return `n${node} gets from n${other}, ${nameOfMessage(protocol, text)}: ${text}`;
  return node ? `n${node} ${text.replace(/\bterm\b/g, protocol.term)}` : text;
}

/// `beginning`: only in a lesson, the step at which the person takes over.
export function drawWords({ run, step, beside, besideStep, isAtEnd }, beginning) {
  const isLesson = beginning !== undefined;
  const isSetUp = step.number === beginning && beginning > 1;
  $("where").textContent = `Step ${step.number} · ${(step.at / 1000).toFixed(3)} s${isAtEnd ? ` · ${ENDS[run.ended]}` : ""}`;
  change($("why"), {}, isSetUp ? "Time stands still until you press Run. Then each step is explained here." : sentenceOf(run, step));
  $("why").classList.toggle("broken", step.nodeEvents.some((one) => one.text.startsWith("VIOLATION")));
  change($("beside-why"), {}, beside && !isSetUp ? `Beside it: ${sentenceOf(beside, besideStep)}` : "");
  const isScripted = !step.free && !isLesson && !run.isRecorded;
  change($("comment"), {}, (isScripted && run.steps.findLast((one) => one.number <= step.number && one.comment)?.comment) || "");
  show($("node-events"), step.nodeEvents.map((one) => make("li", {}, lineOf(subjectOf(run).protocol, one))));
  $("details").hidden = isLesson || !step.nodeEvents.length;
}

export function drawFailure(error) {
  const isSilent = error instanceof TypeError && /fetch|load/i.test(error.message);
  $("play").textContent = "Run";
  $("why").textContent = isSilent ? "The server does not answer. Is `quorate sim --serve` still running?" : error.message;
  $("why").classList.add("broken");
}

/// The item of a step stays the same, so that a click finds it again.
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

export function drawFutures(player) {
  $("futures").hidden = player.futures.length < 2;
  show($("futures"), player.futures.map((future, i) =>
    button(future.label || "the first", () => player.goToFuture(player.futures[i]), { "aria-pressed": future === player.future, title: `Future ${i + 1}` })));
}
