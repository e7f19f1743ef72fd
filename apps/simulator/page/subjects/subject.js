// A subject tells the views how to show one kind of run: a consensus protocol, the ZooKeeper lock, or ranges.
//
//   title, tableTitle      headings
//   legend                 the table's legend, as [style of a sample entry, meaning]
//   wordsOf(node, count)   the labels of a running node, in a cluster of `count` nodes; see Ring
//   clientsOf(step)        [{ name, node, request, answer, state }]; the state is "", "waits", "done" or "failed"
//   rowsOf(step, isRunning)  the rows of the table
//   why(step, before)      the explanation of a step
//   offersOf(step)         services only: the clients' actions, as [label, action]
//   protocol               protocols only: see words/protocols.js

import { has, leader, valuesOf } from "../runs/facts.js";
import { latestRequests } from "../runs/requests.js";
import { PROTOCOLS } from "../words/protocols.js";
import { why } from "../words/why.js";
import { LOCK } from "./lock.js";
import { rowsOfAcceptors, rowsOfLogs, rowsOfWrites } from "./logs.js";
import { RANGES } from "./ranges.js";

/// The client that sent the most recent requests to `node`.
function clientOf(protocol, step, node) {
  const requests = latestRequests({ requests: step.requests.filter((one) => one.node === node) });
  if (!requests.length) return { name: "client", request: "", answer: "no request yet", state: "" };
  const { command, answer, isDone, took } = requests.findLast((one) => !one.answer) ?? requests.at(-1);
  const client = { name: "client", node, request: requests.length > 1 && command !== "read" ? `${requests.length} writes` : command.replace("<-", "←") };
  if (!answer) return { ...client, answer: "waiting…", state: "waits" };
  const isLost = answer === "OK" && protocol === PROTOCOLS.async_copy && leader(step) && !has(leader(step).memory, command);
  if (isLost) return { ...client, answer: "OK, but lost", state: "failed" };
  return { ...client, answer: answer === "OK" && step.free ? `OK in ${took.toFixed(1)} ms` : answer, state: isDone ? "done" : "failed" };
}

/// Requests to different nodes come from different clients. The two most recent clients are shown.
function clientsOf(protocol, step) {
  const last = step.requests.at(-1)?.node;
  const other = step.requests.findLast(({ node }) => node !== last)?.node;
  return (other ? [other, last].sort() : [last]).map((node) => clientOf(protocol, step, node));
}

const ofProtocol = (protocol) => ({
  protocol,
  title: protocol.title,
  tableTitle: protocol.logs,
  legend: [[{ isOpen: true }, "in memory"], [{ isOpen: true, isSaved: true }, "on disk"], [{ isSaved: true }, protocol.committed]],
  wordsOf: (node) => ({ ...protocol.wordsOf(node), ...(node.hangs && { below: "disk stalled" }) }),
  clientsOf: (step) => (step.isRecorded ? [] : clientsOf(protocol, step)),
  rowsOf: (step, isRunning) => (protocol === PROTOCOLS.paxos ? rowsOfAcceptors(step) : rowsOfLogs(protocol, step, isRunning)),
  why: (step) => why(step, protocol),
});

/// Raft for the first lesson: only nodes, values and the client's writes. style.css hides the other details.
const MINIMAL = {
  ...ofProtocol({ ...PROTOCOLS.raft, messages: [[/^append/, "replicate"], [/^accepted/, "ack"], [/^commit/, "commit"], [/vote/, "election"]] }),
  title: "Nodes",
  wordsOf: (node, count) => ({ role: count > 1 ? node.role.replace("pre-", "") : "", below: valuesOf(node), color: "up" }),
  rowsOf: rowsOfWrites,
  why: () => "Simulated time passes only while the simulation is running. Use Run to start it.",
};

const CORES = new Map(Object.entries(PROTOCOLS).map(([name, protocol]) => [name, ofProtocol(protocol)]));
export const SERVICES = new Map([["lock", LOCK], ["ranges", RANGES]]);

export const subjectOf = ({ link }) => (link.view === "minimal" ? MINIMAL : SERVICES.get(link.begin) ?? CORES.get(link.protocol));

/// The explanation of a step, or "" if there is none.
export const sentenceOf = (run, step) => (step.why ??= step.problem || subjectOf(run).why(step, run.steps[step.number - 1]));
