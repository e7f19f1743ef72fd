// A second protocol beside the first: the same cluster, the same actions at the same virtual time.

import { change, make } from "./elements.js";
import { Logs } from "./logs.js";
import { Ring } from "./ring.js";
import { Run } from "./run.js";

const $ = (id) => document.getElementById(id);
const isCarriedOut = (node, value) =>
  node.up && (node.memory.cells
    ? node.memory.cells.some(([, text]) => text.includes(`decided ${value.replace(/^.*=/, "")}`))
    : node.memory.log.some(([index, , text]) => text === value && index <= node.commit));

/// The cost of a run until step `at`: messages without heartbeats, and the time of each write.
function measure(run, at) {
  if (!run.measured || run.measured.at > at) run.measured = { at: 0, messages: 0, elections: 0, writes: [] };
  const seen = run.measured;
  while (seen.at < at) {
    const step = run.steps[++seen.at];
    const [verb, , value] = step.cause.split(" ");
    if (step.isAction && verb === "write") seen.writes.push({ value, from: step.at });
    for (const write of seen.writes) if (write.took === undefined && Object.values(step.nodes).some((node) => isCarriedOut(node, write.value))) write.took = step.at - write.from;
    for (const one of step.nodeEvents) {
      if (one.kind === "sent" && !/^(heartbeat|copy behind \d+$|has \d+$)/.test(one.text)) ++seen.messages;
      if (one.kind === "role" && one.role === "leader") ++seen.elections;
    }
  }
  const nodes = Object.values(run.steps[at].nodes);
  const isLed = nodes.some((node) => node.up && node.role === "leader");
  const times = seen.writes.map(({ value, took }) => {
    if (took === undefined) return `${value} waits`;
    const isLost = isLed && !nodes.some((node) => isCarriedOut(node, value));
    return `${value} ${took.toFixed(1)} ms${isLost ? ", then lost" : ""}`;
  });
  return [run.link.protocol, `${seen.elections}`, `${seen.messages}`, times.join("; ") || "none yet"];
}

export class Beside {
  constructor(onChoose, colorOf) {
    this.ring = new Ring($("beside-ring"), onChoose, colorOf);
    this.logs = new Logs($("beside-table"), $("beside-legend"), colorOf);
    this.run = null;
  }

  open(link, first) {
    $("stage-title").textContent = link ? first.protocol : "";
    $("beside-title").textContent = link ? link.protocol : "";
    this.run = link ? new Run(link) : null;
    this.at = 0;
    for (const id of ["beside", "measures", "beside-logs"]) $(id).hidden = !link;
    document.querySelector("main").classList.toggle("comparing", Boolean(link));
  }

  get step() {
    return this.run?.steps[this.at];
  }

  /// Loads all steps until `time`, and goes there.
  async goTo(time) {
    while (this.run && !this.run.ended && !(this.run.steps.at(-1)?.at > time)) await this.run.load(this.run.last + 1);
    this.follow(time);
  }

  /// Goes to `time`, or to the last step that is loaded.
  follow(time) {
    if (!this.run) return;
    const { steps } = this.run;
    while (this.at > 0 && !(steps[this.at]?.at <= time)) --this.at;
    while (steps[this.at + 1]?.at <= time) ++this.at;
  }

  fork(...actions) {
    if (this.run) this.run = this.run.fork(this.at, ...actions);
  }

  drawRing(chosen, timerPart) {
    if (this.step) this.ring.draw(this.step, chosen, timerPart);
  }

  /// Functions that draw one part each.
  parts(first, at, sentence, isRunning) {
    return this.step ? [() => this.drawFigures(first, at, sentence), ...this.logs.parts(this.step, this.run.keepsLog, isRunning)] : [];
  }

  drawFigures(first, at, sentence) {
    change($("beside-why"), {}, sentence(this.step));
    const rows = [measure(first, at), measure(this.run, this.at)];
    if ($("measured").childElementCount !== rows.length) $("measured").replaceChildren(...rows.map((cells) => make("tr", {}, ...cells.map((_, i) => make(i ? "td" : "th")))));
    for (const [i, cells] of rows.entries()) cells.forEach((text, k) => change($("measured").rows[i].cells[k], {}, text));
  }
}
