// The steps of a run, loaded in chunks. The server sends deltas, which are expanded here into the full state of each step.

import { ask } from "../server.js";
import { isHeartbeat } from "./facts.js";
import { pathOf } from "./link.js";
import { requestsAfter } from "./requests.js";

const PART = 250;
const AHEAD = 1000; // steps to prefetch during playback: one second at the highest speed
const READ_MS = 2; // time budget for parsing in each frame
const SNAPSHOT_MS = 14.9; // just below the playground's kSnapshotTime, because times are rounded

export class Run {
  constructor(link) {
    this.link = link;
    this.path = pathOf(link);
    this.steps = [];
    this.flights = new Map(); // every message so far, by id
    this.unread = []; // steps that are fetched but not yet parsed
    this.end = "";
    this.loading = null;
  }

  get last() {
    return this.steps.length - 1;
  }

  /// The reason that the run has ended, or "" if more steps may follow.
  get ended() {
    return this.unread.length ? "" : this.end;
  }

  /// Returns a new run that matches this one up to `step` and then performs the given actions, one per step.
  fork(step, ...actionsNow) {
    const actions = [...this.link.actions.filter((one) => one.step < step), ...actionsNow.map((words, i) => ({ step: step + i, words }))];
    const fork = new this.constructor({ ...this.link, actions });
    fork.keepsLog = this.keepsLog;
    fork.canChangeMembers = this.canChangeMembers;
    for (const [id, flight] of this.flights) {
      const isOver = flight.goneStep <= step;
      fork.flights.set(id, isOver ? flight : { ...flight, gone: undefined, goneStep: undefined, isLost: false });
    }
    fork.steps = this.steps.slice(0, step + 1);
    const under = fork.steps.at(-1).flights;
    for (const [id, flight] of fork.flights) if (flight.goneStep === undefined && !under.has(id)) fork.flights.delete(id);
    return fork;
  }

  /// Loads steps until `step` is available or the run ends.
  async load(step) {
    while (this.last < step && !this.ended) {
      if (!this.unread.length) await this.loadPart();
      this.read(Infinity);
    }
  }

  /// Called during playback at step `at`. Parses within the frame's time budget, and prefetches more steps.
  async readOn(at) {
    this.read(READ_MS);
    if (!this.end && this.last + this.unread.length < at + AHEAD) await this.loadPart(2 * PART);
  }

  loadPart(count = PART) {
    this.loading ||= this.askForPart(count).finally(() => (this.loading = null));
    return this.loading;
  }

  /// The response has one step per line, between a header line and a footer line.
  async askForPart(count) {
    const answer = await ask(`play/${this.path}?from=${this.steps.length + this.unread.length}&count=${count}`);
    const text = await answer.text();
    if (!answer.ok) throw new Error(text.trim());
    const [head, ...lines] = text.split("\n");
    const part = JSON.parse(`${head}]}`);
    this.keepsLog = part.log;
    this.canChangeMembers = part.members;
    this.end = part.ended;
    this.unread.push(...lines.slice(0, -1).filter(Boolean).map((line, i) => ({ text: line.replace(/,$/, ""), isWhole: i === 0 })));
  }

  read(ms) {
    const end = performance.now() + ms;
    while (this.unread.length && performance.now() < end) {
      const { text, isWhole } = this.unread.shift();
      this.add(JSON.parse(text), isWhole);
    }
  }

  /// The same action starts and stops the adversary.
  causeOf({ cause, step }) {
    const wasOn = cause === "adversary" && this.link.actions.filter((one) => one.words === cause && one.step < step).length % 2 === 0;
    return wasOn ? `${cause} stops` : cause;
  }

  /// Returns the ids of the messages in flight after `step`, and the messages lost in it.
  followFlights(step, nodes, isWhole) {
    const under = new Set(this.steps.at(-1)?.flights);
    for (const [id, from, to, sent, due, text] of [...step.sent, ...snapshotsOf(step)]) {
      under.add(id);
      if (!this.flights.has(id)) this.flights.set(id, { id, from, to, sent, due, text, term: nodes[from]?.term ?? "0" });
    }
    const lost = [];
    for (const id of [...under]) {
      const flight = this.flights.get(id);
      const isGone = id < 0 ? step.at >= flight.due : step.gone.includes(id) || (isWhole && !step.sent.some((one) => one[0] === id));
      if (!isGone) continue;
      under.delete(id);
      flight.gone = step.at;
      flight.goneStep = step.step;
      const arrives = id < 0 || step.cause === "settle" || step.cause.startsWith(`deliver n${flight.from}->n${flight.to}`);
      if (!arrives) {
        flight.isLost = true;
        lost.push(flight);
      }
    }
    for (const one of step.nodeEvents) if (one.kind === "lost") lost.push({ from: one.node, to: one.other, text: one.text });
    return { under, lost };
  }

  add(step, isWhole) {
    const before = this.steps.at(-1);
    const nodes = { ...(before && !isWhole ? before.nodes : {}), ...step.nodes };
    const count = step.count ?? before?.count ?? 0;
    for (const id of Object.keys(nodes)) if (id > count) delete nodes[id];
    for (const id of Object.keys(step.nodes)) completeNode(step.nodes[id], before?.nodes[id]);
    const { under, lost } = this.followFlights(step, nodes, isWhole);
    const isAction = this.link.actions.some((one) => one.step + 1 === step.step);
    this.steps.push({
      number: step.step,
      at: step.at,
      cause: this.causeOf(step),
      comment: step.comment,
      nodeEvents: step.nodeEvents,
      nodes,
      count,
      free: step.free ?? before?.free,
      cut: step.cut ?? before?.cut ?? [],
      slow: step.slow ?? before?.slow ?? [],
      flights: under,
      lost,
      requests: requestsAfter(before?.requests ?? [], step, nodes, isAction),
      isAction,
      isRoutine: !isAction && isRoutine(step),
      isChange: isAction || isChange(step, nodes),
    });
  }
}

/// A run of complete servers (src/simulator/play/service_play.h). Each step has the full scene and no messages.
export class ServiceRun extends Run {
  add({ step, us, cause, problem, scene }) {
    const nodes = Object.fromEntries(scene.servers.map((server, i) => [i + 1, { role: "server", ...server }]));
    this.steps.push({
      number: step, at: us / 1000, cause, problem, scene, nodes, count: scene.servers.length, isAction: Boolean(cause), isChange: true,
      nodeEvents: [], cut: [], slow: [], flights: new Set(), lost: [], requests: [],
    });
  }
}

/// Snapshots bypass the simulated network. They are shown as messages with negative ids.
const snapshotsOf = ({ step, at, nodeEvents }) =>
  nodeEvents.filter((one) => one.kind === "sent" && one.text.startsWith("a snapshot")).map((one) => [-10 * step - one.other, one.node, one.other, at, at + SNAPSHOT_MS, one.text]);

/// A Basic Paxos node drops its promise and its accepted value when it learns the chosen value. The page keeps them as a
/// third field of the cell, because they show which majority has chosen the value.
function keepVotes(cells, earlier) {
  for (const cell of cells) {
    const [key, text] = cell;
    cell[2] = text.startsWith(`${key}: decided`) ? earlier.find(([one]) => one === key)?.[2] : text;
  }
}

/// A step omits memory or disk state that has not changed. Equal entries are shared between steps, because thousands of
/// copies would put pressure on the garbage collector.
function completeNode(node, before) {
  if (node.up) node.memory ??= before.memory;
  if (node.up) node.values ??= before.values;
  node.commit ??= before?.commit ?? 0; // a crash does not undo a commit
  node.disk ??= before.disk;
  for (const side of ["memory", "disk"]) {
    if (node[side]?.cells) keepVotes(node[side].cells, (before?.[side] ?? before?.disk)?.cells ?? []);
    const [log, known] = [node[side]?.log, before?.[side]?.log];
    if (log === known || !log?.length || !known?.length) continue;
    const shift = log[0][0] - known[0][0];
    for (const [i, [index, term, text]] of log.entries()) {
      const same = known[i + shift];
      if (same?.[0] === index && same[1] === term && same[2] === text) log[i] = same;
    }
  }
}

/// True for heartbeats and other steps that have no visible effect.
export function isRoutine(step) {
  if (step.comment || step.step < 2) return false;
  const isIgnored = step.nodeEvents.some((one) => one.kind === "trace" && /stale|late_|_late/.test(one.text));
  return step.nodeEvents.every(
    (one) =>
      (["sent", "lost", "arrived"].includes(one.kind) && isHeartbeat(one.text)) ||
      (one.kind === "arrived" && isIgnored) ||
      ["durable", "missed"].includes(one.kind) ||
      (one.kind === "trace" && /stale|late_|_late|noted|decided_persisted/.test(one.text)),
  );
}

/// True if a role changes, an entry commits, a node starts or stops, or the scenario has a comment.
export function isChange(step, nodes) {
  return Boolean(step.comment) || step.nodeEvents.some(
    (one) =>
      (one.kind === "role" && !/: the leader of this /.test(one.text)) ||
      ["began", "ended"].includes(one.kind) ||
      /^(knows that|may serve|VIOLATION)/.test(one.text) ||
      (/^commits/.test(one.text) && nodes[one.node].role === "leader"));
}
