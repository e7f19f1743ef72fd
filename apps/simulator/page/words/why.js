// Explains each step in a sentence or two: what happens, and why.
//
// The protocols report their decisions as trace points, and each trace point has a template. {n} is the node, {a} and {b} are the
// trace point's two arguments, and {na} is argument a as a node name. An empty template defers to the step's other events.

import { MULTIPAXOS } from "./multipaxos.js";
import { PAXOS } from "./paxos.js";
import { PROTOCOLS, nameOfMessage } from "./protocols.js";
import { RAFT } from "./raft.js";
import { ZAB } from "./zab.js";

export const SENTENCES = { raft: RAFT, multipaxos: MULTIPAXOS, paxos: PAXOS, zab: ZAB };

/// The user's actions.
const ACTIONS = {
  crash: "You crash {x}. Its memory is lost, but the operating system still flushes its pending writes and closes its connections.",
  power: "You cut the power to {x}. Its memory and all unsynced writes are lost. Its connections go silent.",
  restart: "You restart {x}. It recovers its state from disk.",
  hang: "You stall or resume the disk of {x}. While the disk is stalled, {x} cannot promise or acknowledge anything new.",
  cut: "You cut the link between {x} and {y}. Messages on it are lost.",
  slow: "You slow the link between {x} and {y}: its messages take ten times as long.",
  heal: "You repair the link between {x} and {y}.",
  write: "A client sends the write {y} to {x}.",
  batch: "A client sends a batch of writes to {x}.",
  read: "A client reads from {x}. The read must see every write that was acknowledged before it.",
  expire: "You fire the election timer of {x}.",
  drop: "You drop a message. No node is notified.",
  add: "You add a member. It starts with an empty log and catches up from the leader.",
  remove: "You ask the leader to remove {x} from the cluster permanently.",
  adversary: "You start the adversary. It drops nothing, but delays every message that could lead to a decision.",
  "adversary stops": "You stop the adversary. Message delays are random again.",
  "add 2": "You add two members. They catch up as learners, and then become voters in a single change.",
  queue: "A client sends several sequential writes to {x}.",
  compact: "{x} saves its state machine in a snapshot and compacts its log.",
  steady: "From now on, each message takes 0.5 ms and each disk write takes 1 ms.",
  serial: "The leader switches between sending entries after its own disk write and sending them in parallel with it.",
  wait: "Time passes.",
  go: "You take over from the scenario. From now on, events happen in order of simulated time.",
};

/// Fallback explanations for scenario commands. {x} and {y} are the command's arguments. For a link n1->n2,
/// {x} is "n1 to n2", {from} is n1 and {to} is n2.
const SCRIPTED = {
  uninitialize: "{x} is removed and added again. It keeps its term and vote, but has no log.",
  link: "Each node learns that it is connected to the others.",
  restart: "{x} restarts and recovers its state from disk.",
  crash: "{x} crashes. Its memory is lost, but its disk is intact.",
  damage: "The disk of {x} loses data.",
  manual: "The disk of {x} stalls: a write completes only when the scenario allows it. Until then, {x} cannot acknowledge that write.",
  auto: "The disk of {x} is back to normal: writes complete immediately.",
  propose: "A client sends a write to {x}.",
  "propose-for": "{x} forwards a client's write to {y}.",
  read: "A client reads from {x}.",
  transfer: "{x} is asked to transfer leadership to {y}. Nothing changes.",
  reconfigure: "{x} is asked to change the membership.",
  up: "{x} is connected to {y}.",
  down: "{x} detects that its connection to {y} is down.",
  suspect: "{x} notices that {y} has been silent for much longer than usual.",
  cut: "The link between {x} and {y} is cut: its messages are lost.",
  "cut-one": "The link from {x} is cut: its messages are lost. The other direction still works.",
  heal: "All links are repaired.",
  deliver: "A message from {x} arrives and has no effect.",
  overtake: "Only small messages arrive. Entries are still on their way.",
  settle: "The cluster is idle: no messages are in flight.",
  drop: "The messages from {x} are lost.",
  hold: "The messages from {x} are delayed.",
  release: "The delayed messages arrive.",
  repeat: "The network duplicates the messages from {x}. The duplicates must be harmless.",
  garble: "The network corrupts the messages from {x}. {to} must detect this and ignore them.",
  extend: "The messages from {x} get an unknown field, as if a newer version had sent them. {to} must skip the field and read the rest.",
  "extend critical": "The messages from {x} get an unknown required field, as if a newer version had sent them. {to} must ignore these messages.",
  claim: "The messages from {x} now name {y} as their sender. They still use {from}'s ballot, so {to} must ignore them.",
  snapshot: "{x} has a snapshot up to index {y}, so it can compact its log.",
  offer: "{from} offers {to} a snapshot.",
  receive: "{to} has received the snapshot from {from}.",
  sent: "{from} learns that {to} has received its snapshot.",
  "not-sent": "{from} learns that its snapshot did not reach {to}.",
  dropped: "{x} learns that some entries for {y} were not sent.",
};

/// Messages that wait for the sender's disk write, as [pattern, what was persisted, what the sender does next].
const SENT_WHEN_DURABLE = [
  [/^vote\?/, "its own vote", "sends RequestVote"],
  [/^vote/, "the vote", "sends it"],
  [/^new epoch/, "its own promise", "sends NEWEPOCH"],
  [/^epoch/, "the promise", "sends ACKEPOCH"],
  [/^prepare/, "its ballot", "sends Prepare"],
  [/^promise/, "the promise", "sends it"],
  [/^accepted/, "the write", "acknowledges it"],
  [/^copy/, "its new state", "notifies the others"],
  [/^/, "the write", "responds"],
];

const fill = (text, values) => text.replace(/\{(\w+)\}/g, (_, name) => values[name]);

/// Explains a trace point, such as "raft.vote_granted 1 2" at n3.
function ofTrace(nodeEvent) {
  const [name, a, b] = nodeEvent.text.split(" ");
  const [protocol, point] = name.split(".");
  const text = SENTENCES[protocol]?.[point] ?? `{n}: ${point.replaceAll("_", " ")}.`;
  return text && fill(text, { n: `n${nodeEvent.node}`, a, b, na: `n${a}` });
}

/// Explains a step in which the leader is asked to change the membership, or a removed node stops.
function ofMembers(step) {
  const node = step.cause.split(" ")[1];
  if (step.nodeEvents.some((one) => one.kind === "ended")) return `The removal of ${node} is committed. It stops and cannot rejoin.`;
  const appended = step.nodeEvents.find((one) => /^appended \{/.test(one.text));
  if (!appended) return "The leader cannot change the membership yet. The request will be retried.";
  const leader = `n${appended.node}`;
  if (step.nodeEvents.some((one) => one.text.includes("joint_state_entered"))) return `${leader} appends a joint configuration: it now needs a majority of both the old and the new members.`;
  const [voters, learners = ""] = appended.text.split(" learners ");
  const has = (text) => new RegExp(`\\b${node}\\b`).test(text);
  if (has(learners)) return `${leader} adds ${node} as a learner: it receives the log but does not vote yet.`;
  return has(voters)
    ? `${node} has caught up, so ${leader} promotes it to voter. The new membership takes effect with this entry.`
    : `${leader} removes ${node}: the change is a log entry, like a write.`;
}

/// Explains a step that has no trace point, based on its message or timer.
function ofEvents(step, protocol) {
  const find = (kind) => step.nodeEvents.find((one) => one.kind === kind);
  const said = (pattern) => step.nodeEvents.find((one) => one.kind === "said" && pattern.test(one.text));
  const arrived = find("arrived");
  const missed = find("missed");
  const wrote = find("wrote");
  const sent = find("sent");
  const commits = said(/^commits /);
  const [verb, first, second] = step.cause.split(" ");
  if (missed) return `The message from n${missed.other} is lost, because n${missed.node} is down.`;
  if (commits) {
    const index = commits.text.slice(8);
    const node = step.nodes[commits.node];
    if (protocol === PROTOCOLS.async_copy) return `n${commits.node} ${node.role === "leader" ? "acknowledges" : "has"} everything up to index ${index}, without waiting for any other node.`;
    return node?.role === "leader"
      ? `Everything up to ${index} is ${protocol.committed}: n${commits.node}, the leader, has enough acknowledgments.`
      : `n${commits.node} learns from the leader that everything up to ${index} is ${protocol.committed}, and applies it.`;
  }
  const knows = said(/^knows that /);
  if (knows) return `n${knows.node} ${knows.text}, because that value is chosen.`;
  const serves = said(/^may serve /);
  if (serves) return `n${serves.node} can serve the read: it has applied everything that was committed when the read started.`;
  const role = find("role");
  const follows = role?.text.match(/^follower in term .*, leader (n\d+): the leader of/);
  if (follows) return `n${role.node} follows ${follows[1]}, the new ${protocol.roles.leader}.`;
  if (role) return `n${role.node} is now “${protocol.roles[role.role]}”: ${role.text.slice(role.text.indexOf(": ") + 2).replace("term", protocol.term)}.`;
  const durable = find("durable");
  if (verb === "persist" || (verb === "settle" && durable && !arrived)) {
    const node = durable ? `n${durable.node}` : first;
    const [, what, then] = sent ? SENT_WHEN_DURABLE.find(([pattern]) => pattern.test(sent.text)) : [];
    return sent
      ? `${node} has persisted ${what}. A crash can no longer undo that, so ${node} now ${then}.`
      : `${node}'s disk write is complete, so the data will survive a crash.`;
  }
  if (arrived) {
    const [node, other, text] = [`n${arrived.node}`, `n${arrived.other}`, arrived.text];
    if (/^heartbeat answered/.test(text)) return `${node} confirms that ${other} is still its follower.`;
    if (/^heartbeat/.test(text)) return `${node} receives a heartbeat from its leader ${other}, so it does not start an election.`;
    if (wrote) return `${node} receives ${nameOfMessage(protocol, text)} from ${other} and writes it to disk. It responds when the write is complete.`;
    if (/^has \d/.test(text)) return `${node} records how much ${other} has replicated. It never waits for this before acknowledging a write.`;
    if (/^accepted/.test(text)) return `${node} records what ${other} has on disk. It needs a majority.`;
    if (/granted/.test(text)) return `${node} counts the response from ${other}. It needs a majority.`;
    if (/refused|would not/.test(text)) return `${node} receives a rejection from ${other}.`;
    if (/^promise|^would promise/.test(text)) return `${node} counts the response from ${other}. It needs a majority.`;
    return `${node} receives ${nameOfMessage(protocol, text)} from ${other}.`;
  }
  const appended = said(/^appended /);
  const adds = appended || (wrote && / \d+(\.\.\d+)?@/.test(wrote.text) && step.nodes[wrote.node]?.role === "leader" && wrote);
  if (adds) return `n${adds.node} is the leader, so it appends the write to its log and sends it to the others.`;
  const dropped = said(/^dropped /);
  if (dropped) return `n${dropped.node} cannot serve the request: it ${dropped.text}.`;
  if (verb === "fire" && second === "heartbeat") return `${first} sends heartbeats, so that no other node starts an election.`;
  if (verb === "fire" && second === "election") return `The election timer of ${first} has expired.`;
  if (verb === "fire") return `${first} times out waiting for a response, and retries.`;
  if (verb === "start" && Object.values(step.nodes).some((one) => one.disk.cells)) return "The nodes start. Nothing happens until a client proposes a value.";
  if (verb === "start") return "The nodes start. Each waits for a randomized timeout before it starts an election.";
  const scripted = SCRIPTED[step.cause.endsWith(" critical") ? `${verb} critical` : verb];
  const other = find("said") || wrote || sent;
  if (scripted) {
    const [from, to] = first?.split("->") ?? [];
    return fill(scripted, { x: to ? `${from} to ${to}` : first, y: second, from, to });
  }
  return other ? `n${other.node || "?"}: ${other.text}.` : step.cause ? `Scenario command: ${step.cause}.` : "Nothing has happened yet.";
}

/// Returns the explanation of a step.
export function why(step, protocol = PROTOCOLS.raft) {
  if (step.number === 0 && !step.nodeEvents.length) return "Nothing has happened yet. Run the simulation, or step through it.";
  const broken = step.nodeEvents.find((one) => one.text.startsWith("VIOLATION: "));
  if (broken) return `Invariant violated: ${broken.text.slice(11)}.`;
  if (step.cause.startsWith("members ")) return ofMembers(step);
  const traces = step.nodeEvents.filter((one) => one.kind === "trace").map(ofTrace).filter(Boolean);
  // Prefer a leadership change or a commit to the events that caused it.
  const main = traces.find((one) => /becomes leader|steps down|is committed|is chosen/.test(one)) ||
    traces.find((one) => !/ moves from /.test(one)) || traces[0];
  if (step.isAction) {
    const [verb, x, y, more] = step.cause.split(" ");
    const refused = step.nodeEvents.find((one) => !one.node && one.kind === "said");
    if (refused) return refused.text;
    const passes = step.nodeEvents.find((one) => /^passes the write|^cannot reach/.test(one.text));
    const then = passes ? `n${passes.node} ${passes.text}.` : ["write", "read", "expire"].includes(verb) ? main || "" : "";
    return `${fill(ACTIONS[step.cause] || ACTIONS[verb === "write" && more ? "batch" : verb] || step.cause, { x, y })} ${then}`.trim();
  }
  const sent = step.nodeEvents.find((one) => one.kind === "sent");
  const index = /(?:Entry|Transaction|slot) (\d+) is (committed|chosen)/.exec(main);
  if (index && sent && !step.nodeEvents.some((one) => /^commits /.test(one.text))) {
    return `n${sent.node} tells n${sent.other} that everything up to ${index[1]} is ${index[2]}.`;
  }
  return (step.cause !== "start" && main) || ofEvents(step, protocol);
}
