// Parses a simulator transcript into read-only steps with the same format as the playground's.
//
// The transcript has one line per event (src/simulator/runs/diagram_narrator.h). A step is one cause, such as a message delivery, together
// with its effects on that node. Only one group is shown. Logs are reconstructed from the nodes' writes.

import { isChange, isRoutine } from "./run.js";

const LINE = /^ *([\d.]+) ms  .*?  (?=\S)((?:n\d+\b|group \d+:|client |FAULT|the |phase ).*)$/;

const KINDS = [
  [/^n(\d+) gets from n(\d+): (.*)$/, "arrived"],
  [/^n(\d+) -> ([n\d ]+): (.*)$/, "sent"],
  [/^n(\d+) (starts; .*)$/, "began"],
  [/^n(\d+) (stops; .*)$/, "ended"],
  [/^n(\d+) (writes \(\d+\): .*)$/, "wrote"],
  [/^n(\d+) (write \d+ is durable)$/, "durable"],
  [/^n(\d+) ((follower|pre-candidate|candidate|leader|learner) in term .*)$/, "role"],
  [/^n(\d+) +(\w+\.\w+ \d+ \d+)$/, "trace"],
  [/^n(\d+) (.*)$/, "said"],
];

/// The simulator's values are long, and it encodes a ballot as one number: 3.n1 is 3 * 2^32 + 1.
const shorten = (text) => text.replace(/x{6,}/g, "…");
const termOf = (text) => (Number(text) > 2 ** 32 ? `${Math.floor(text / 2 ** 32)}.n${text % 2 ** 32}` : text);

/// Returns null if the event belongs to another group.
function parseEvent(words, shown) {
  const group = /\[g(\d+)\] |^group (\d+): /.exec(words);
  if (group && Number(group[1] || group[2]) !== shown) return null;
  const text = shorten(words).replace(/\[g\d+\] |^group \d+: /, "");
  for (const [pattern, kind] of KINDS) {
    const found = pattern.exec(text);
    if (!found) continue;
    const node = Number(found[1]);
    if (kind === "arrived") return { kind, node, other: Number(found[2]), text: found[3] };
    if (kind === "sent") return { kind, node, others: found[2].split(" ").map((one) => Number(one.slice(1))), text: found[3].replace(/, after write \d+$/, "") };
    return { kind, node, text: found[2], role: kind === "role" ? found[3] : undefined };
  }
  return { kind: "said", text };
}

/// Expands "7..9@2" or "7@2" into entries.
function entriesOf(range, text) {
  const [, from, to, term] = /^(\d+)(?:\.\.(\d+))?@(\S+)$/.exec(range) || [];
  const entries = [];
  for (let index = Number(from); index <= Number(to ?? from); ++index) entries.push([index, term, text]);
  return entries;
}

/// The in-memory or on-disk state after a write such as "writes (3): 7@2 no-op, term 2 vote n1".
function withWrite(side, text, keepsLog) {
  const words = text.replace(/^writes \(\d+\): /, "");
  if (!keepsLog) {
    const cells = new Map(side.cells);
    for (const cell of words.split(/, (?=\w+: )/)) if (/^\w+: /.test(cell)) cells.set(cell.split(": ")[0], cell);
    return { ...side, cells: [...cells] };
  }
  let { state, base, log } = side;
  for (const part of words.split(", ")) {
    const [first, ...rest] = part.split(" ");
    const [, verb, number] = /^(cut from|discard up to|reset to) (\d+)/.exec(part) || [];
    if (verb) {
      base = verb === "cut from" ? base : Number(number);
      log = log.filter(([index]) => (verb === "cut from" ? index < number : verb === "reset to" ? false : index > number));
    } else if (/^\d+(\.\.\d+)?@/.test(first)) {
      const added = entriesOf(first, rest.join(" ").replace(/^(\d+ )?commands?( of .*)?$/, "write"));
      log = [...log.filter(([index]) => index < added[0][0]), ...added];
    } else if (part !== "cell") {
      state = part;
    }
  }
  return { ...side, state, base, log };
}

/// Parses "starts; its disk holds term 2 vote n1, log [..7@2] 8..9@2".
function diskOf(text) {
  const [state, log = ""] = text.replace(/^.*(holds|keeps at least|keeps) /, "").split(/, (?:log|cells) ?/);
  const ranges = log.split(" ").filter(Boolean);
  const base = Number(/^\[\.\.(\d+)/.exec(ranges[0])?.[1] || 0);
  return { state, base, log: ranges.flatMap((range) => entriesOf(range, "write")) };
}

/// Returns the node's state after one event.
function after(node, event, keepsLog) {
  const { kind, text } = event;
  if (kind === "began") {
    const disk = keepsLog ? diskOf(text) : { state: "", cells: node?.disk.cells || [] }; // the transcript omits cells
    return { ...node, up: true, role: "follower", term: "0", leader: 0, commit: disk.base ?? 0, memory: disk, disk, pending: [] };
  }
  if (kind === "ended") return { ...node, up: false, memory: undefined, pending: [] };
  if (kind === "role") {
    const [, term, leader] = /in term ([^,:]+)(?:, leader n(\d+))?/.exec(text);
    return { ...node, role: event.role, term: termOf(term), leader: Number(leader || 0) };
  }
  if (kind === "wrote") {
    const number = Number(/\d+/.exec(text)[0]);
    return { ...node, memory: withWrite(node.memory, text, keepsLog), pending: [...node.pending, [number, text]] };
  }
  if (kind === "durable") {
    const number = Number(/\d+/.exec(text)[0]);
    const disk = node.pending.filter(([one]) => one <= number).reduce((side, [, write]) => withWrite(side, write, keepsLog), node.disk);
    return { ...node, disk, pending: node.pending.filter(([one]) => one > number) };
  }
  if (text.startsWith("commits ")) return { ...node, commit: Number(/\d+/.exec(text)[0]) };
  return node;
}

const causeOf = (event) =>
  ({ arrived: `deliver n${event.other}->n${event.node}`, durable: `persist n${event.node}`, began: `restart n${event.node}`, ended: `crash n${event.node}` })[event.kind] || "";

/// Describes an event that belongs to no node: a fault, a response to a client, or a new phase of the run.
const describeEvent = (text) =>
  text.startsWith("VIOLATION") ? `Invariant violated: ${text.replace(/^VIOLATION (\S+: )?/, "")}.` :
  /FAULT/.test(text) ? `The simulator injects a fault${text.startsWith("n") ? ` at ${text.split(" ")[0]}` : ""}: ${text.replace(/^.*FAULT /, "").replaceAll("_", " ")}.` : `${text[0].toUpperCase()}${text.slice(1)}.`;

export class RecordedRun {
  /// The link may name a group: simulator-SEED-GROUP. The default is the group that violates an invariant, or else the first.
  constructor(link, text, keepsLog) {
    this.link = link;
    this.text = text;
    this.groups = Number(/^lanes show the roles in group 1 of (\d+)$/m.exec(text)?.[1] || 1);
    this.broken = Number(/^VIOLATION .*?\bgroup (\d+)/m.exec(text)?.[1]);
    const wanted = Number(link.begin.split("-")[2]);
    this.group = (wanted <= this.groups && wanted) || this.broken || 1;
    this.keepsLog = keepsLog;
    this.isRecorded = true;
    this.canChangeMembers = false;
    this.ended = "recorded";
    this.flights = new Map();
    this.steps = [{ number: 0, at: 0, cause: "", nodeEvents: [], nodes: {}, count: 0, free: false, cut: [], slow: [], flights: new Set(), lost: [], requests: [], isRecorded: true }];
    this.waiting = new Map(); // messages in flight, keyed by "from to text"
    for (const line of text.split("\n")) {
      const found = LINE.exec(line);
      const event = found && parseEvent(found[2], this.group);
      if (event) this.add(Number(found[1]), event);
    }
    const violation = /^VIOLATION .*/m.exec(text);
    if (violation) this.add(this.steps.at(-1).at, { kind: "said", text: violation[0] });
    this.finish();
  }

  get last() {
    return this.steps.length - 1;
  }

  async load() {}

  /// The same run, showing another group.
  ofGroup(group) {
    const [name, seed] = this.link.begin.split("-");
    return new RecordedRun({ ...this.link, begin: `${name}-${seed}-${group}` }, this.text, this.keepsLog);
  }

  add(at, event) {
    const isOutside = !event.node || event.text.startsWith("FAULT");
    const before = this.steps.at(-1);
    const isSame = before.at === at && before.node === event.node && !isOutside && !["arrived", "durable", "began", "ended"].includes(event.kind);
    if (!isSame) {
      const words = event.node && isOutside ? `n${event.node} ${event.text}` : event.text;
      this.steps.push({ ...before, number: before.number + 1, at, node: isOutside ? 0 : event.node, cause: causeOf(event), nodeEvents: [], why: isOutside ? describeEvent(words) : undefined, isChange: isOutside && /FAULT|VIOLATION|phase/.test(words), flights: [], gone: [] });
    }
    const step = this.steps.at(-1);
    if (isOutside) return void step.nodeEvents.push({ kind: "said", text: event.text });
    if (event.kind === "sent") {
      for (const other of event.others) this.send(step, event, other);
      return;
    }
    if (event.kind === "arrived") this.arrive(step, event);
    step.nodeEvents.push(event);
    step.nodes = { ...step.nodes, [event.node]: after(step.nodes[event.node], event, this.keepsLog) };
    step.count = Math.max(step.count, event.node);
  }

  send(step, { node, text }, other) {
    const id = this.flights.size + 1;
    const flight = { id, from: node, to: other, sent: step.at, due: step.at + 1, text, term: step.nodes[node]?.term ?? "0", sentStep: step.number };
    this.flights.set(id, flight);
    step.nodeEvents.push({ kind: "sent", node, other, text });
    const key = `${node} ${other} ${text}`;
    if (!this.waiting.has(key)) this.waiting.set(key, []);
    this.waiting.get(key).push(flight);
  }

  arrive(step, { node, other, text }) {
    const flight = this.waiting.get(`${other} ${node} ${text}`)?.shift();
    if (flight) Object.assign(flight, { gone: step.at, goneStep: step.number });
  }

  /// Runs after parsing, when it is known which messages were delivered.
  finish() {
    const under = new Set();
    const gone = new Map();
    for (const flight of this.flights.values()) if (flight.goneStep) gone.set(flight.goneStep, [...(gone.get(flight.goneStep) || []), flight.id]);
    const sent = new Map();
    for (const flight of this.flights.values()) sent.set(flight.sentStep, [...(sent.get(flight.sentStep) || []), flight]);
    for (const step of this.steps) {
      for (const id of gone.get(step.number) || []) under.delete(id);
      const now = sent.get(step.number) || [];
      for (const flight of now) if (flight.goneStep) under.add(flight.id);
      step.lost = now.filter((flight) => !flight.goneStep);
      step.flights = new Set(under);
      const judged = { ...step, step: step.number };
      step.isRoutine = !step.why && isRoutine(judged);
      step.isChange ||= isChange(judged, step.nodes);
    }
  }
}
