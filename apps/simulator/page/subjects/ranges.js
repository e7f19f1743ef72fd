// A keyspace that is sharded into ranges (src/ranges/sim/range_play.h). See subject.js.

import { make } from "../elements.js";
import { idsOf } from "../runs/facts.js";
import { entry, headRow, nodeRow } from "../views/table.js";

const KEYS = [..."mdtgwaqjyboevhrkxcnfuislzp"]; // insertion order, chosen so that all ranges grow
const KEYS_AT_ONCE = 7;
const END = "{"; // the character after z
const MARKS = { leader: "leader", follower: "voter", learner: "learner" };

const replicasOf = (step) => idsOf(step).flatMap((node) => step.nodes[node].replicas.map((replica) => ({ node, ...replica })));
const byStart = (a, b) => a.start.localeCompare(b.start);
const nameOf = ({ start, end }) => `${start[0] ?? "a"}–${end ? String.fromCharCode(end.charCodeAt(0) - 1) : "z"}`;
export const ledBy = (node) => node.replicas.filter((one) => one.role === "leader").length;

/// The intervals between `ranges`, which are in key order.
function gapsBetween(ranges) {
  const ends = ["", ...ranges.map((one) => one.end || END)];
  return ends.map((start, i) => ({ start, end: ranges[i]?.start ?? END, keys: "" })).filter(({ start, end }) => start < end);
}

/// The latest state of each range, in key order, with its replicas on the running nodes. The ranges always cover all keys:
/// an interval has no replicas if a split has not started them yet, or if their nodes are down.
export function rangesOf(step) {
  const replicas = replicasOf(step).sort((a, b) => a.version - b.version);
  const latest = [...new Map(replicas.map((one) => [one.range, one])).values()].sort(byStart);
  return [...latest, ...gapsBetween(latest)].sort(byStart).map((one) => ({ ...one, replicas: replicas.filter(({ range }) => range === one.range) }));
}

const ACTIONS = {
  put: (keys) => `The client puts the keys ${keys.join(", ")}. It sends each key to the leader of its range.`,
  crash: ([name]) => `You crash ${name}. Only the ranges that it led need an election.`,
  restart: ([name]) => `You restart ${name}. It recovers its state from disk.`,
};

function newsOfReplica(replica, old) {
  const [node, range] = [`n${replica.node}`, `range ${nameOf(replica)}`];
  if (!old) return `${node} now has a replica of ${range}.`;
  if (replica.end !== old.end) return `Range ${nameOf(old)} is too large. ${node} applies the split, which is an entry in the range's log, and then starts the new ranges.`;
  if (replica.role === "leader" && old.role !== "leader") return `${node} becomes leader of ${range} in term ${replica.term}.`;
  if (old.role === "learner" && replica.role !== "learner") return `${node} has caught up and becomes a voter in ${range}.`;
  if (replica.role !== old.role) return `${node} becomes ${replica.role} in ${range}.`;
  return replica.keys === old.keys ? "" : `${node} applies a put in ${range}.`;
}

function why(step, before) {
  if (!before) return "A single range holds all keys. It is a Raft group with replicas on three of the five nodes.";
  const [verb, ...rest] = step.cause.split(" ");
  if (step.isAction) return ACTIONS[verb](rest);
  const [replicas, earlier] = [replicasOf(step), replicasOf(before)];
  const find = (list, { node, range }) => list.find((one) => one.node === node && one.range === range);
  const gone = earlier.filter((old) => !find(replicas, old)).map((old) => `n${old.node} deletes its replica of range ${nameOf(old)}, which has moved.`);
  const news = [...gone, ...replicas.map((one) => newsOfReplica(one, find(earlier, one)))].filter(Boolean);
  const { waiting, server } = step.scene.client;
  return news[0] || (server !== before.scene.client.server ? `The client sends the key ${waiting[0]} to n${server}.` : "The replicas exchange messages.");
}

function rowsOf(step) {
  const ranges = rangesOf(step);
  const cellOf = (id, { range, replicas }) => {
    const { role, keys, term } = replicas.find(({ node }) => node === id) ?? {};
    return make("td", { class: "narrow" }, role ? entry(MARKS[role] ?? "candidate", keys || "–", { color: `t${1 + ((range - 1) % 7)}`, isOpen: role !== "leader", title: `term ${term}` }) : "");
  };
  return [headRow("range", ranges.map(nameOf)), ...idsOf(step).map((id) => nodeRow(id, step.nodes[id], "", ranges.map((range) => cellOf(id, range))))];
}

function clientOf({ waiting, done, server }) {
  if (!waiting && !done) return { name: "client", request: "", answer: "no request yet", state: "" };
  return { name: "client", node: server, request: `put ${waiting[0] ?? done}`, answer: waiting ? "waiting…" : "OK", state: waiting ? "waits" : "done" };
}

function offersOf({ scene: { client } }) {
  const rest = KEYS.slice(KEYS.indexOf(client.waiting.at(-1) ?? client.done) + 1);
  const put = (keys) => `put ${keys.join(" ")}`;
  if (rest.length > KEYS_AT_ONCE) return [[`Put ${KEYS_AT_ONCE} keys`, put(rest.slice(0, KEYS_AT_ONCE))], ["Put all keys", put(rest)]];
  return [["Put all keys", put(rest.length ? rest : KEYS)]];
}

export const RANGES = {
  title: "Ranges: one Raft group each",
  tableTitle: "Replicas and their keys",
  legend: [[{}, "leader"], [{ isOpen: true }, "other replica"]],
  wordsOf: (node) => ({ role: `leads ${ledBy(node)}`, below: `replicas: ${node.replicas.length}`, color: ledBy(node) ? "leads" : "" }),
  clientsOf: (step) => [clientOf(step.scene.client)],
  offersOf,
  rowsOf,
  why,
};
