// One plain sentence for each step: what happens, and why.
//
// The protocols name their decisions by trace points, and each has its sentence: {n} is the node, {a} and {b} are the two
// numbers of the trace point, {na} is number a as a node. An empty text: other events of the step say it better.

import { MULTIPAXOS } from "./multipaxos.js";
import { PAXOS } from "./paxos.js";
import { PROTOCOLS, nameOfMessage } from "./protocols.js";
import { RAFT } from "./raft.js";
import { ZAB } from "./zab.js";

/// Used only by scenarios about upgrades, which exist for every protocol.
const NEXT_VERSION = "{n} understands the new field in the message of {na}: both already run the next version.";

export const SENTENCES = { raft: RAFT, multipaxos: MULTIPAXOS, paxos: PAXOS, zab: ZAB };

/// The actions of a person.
const ACTIONS = {
  crash: "You end the process of {x}. Its memory is lost. The system still writes what it was given, and closes the connections.",
  power: "You cut the power of {x}. Its memory is lost, and every write that the disk had not confirmed. Its connections fall silent.",
  restart: "You start {x} again. It knows only what is on its disk.",
  hang: "You let the disk of {x} hang, or work again. Meanwhile {x} may not promise or acknowledge anything new.",
  cut: "You cut the link between {x} and {y}. Messages on it are lost.",
  slow: "You slow the link between {x} and {y}: its messages take ten times as long.",
  heal: "You repair the link between {x} and {y}.",
  write: "A client sends {x} the write {y}.",
  batch: "A client sends {x} several writes in one batch.",
  read: "A client reads at {x}. It must see every write that was acknowledged before.",
  expire: "You let the election timer of {x} expire.",
  drop: "You lose a message. No node learns of that.",
  add: "You add a member. It starts with an empty log, and the leader is asked to send it everything.",
  remove: "You remove {x} for good. The leader is asked to go on without it.",
  adversary: "You start the adversary. It loses no message, but each that could decide something comes too late.",
  "adversary stops": "You stop the adversary. Each message takes a random time again.",
  "add 2": "You add two members. They get the log first, and then their votes in one change.",
  queue: "A client sends {x} several writes, each after the answer to the one before.",
  compact: "{x} saves its values in a snapshot, and deletes the committed part of its log.",
  steady: "From now on each message takes 0.5 ms, and each write to a disk 1 ms.",
  serial: "The leader's order changes: it either waits for its own disk before it sends entries, or does both at once.",
  wait: "Time passes.",
  go: "You take over. From here on, time decides what happens.",
};

/// The commands of a written scenario, if its events do not say it better. {x} and {y} are the names in the command;
/// for a link n1->n2, {x} is "n1 to n2", {from} is n1 and {to} is n2.
const SCRIPTED = {
  uninitialize: "{x} is removed and added again. It keeps its term and its vote, but has no log.",
  link: "Each node learns that its links to the others work.",
  restart: "{x} starts again, with what is on its disk.",
  crash: "{x} stops. Its memory is lost, and its disk stays.",
  damage: "The disk of {x} loses data.",
  manual: "The disk of {x} hangs: it confirms a write only when the scenario lets it. Until then {x} may not acknowledge that write.",
  auto: "The disk of {x} works normally again: it confirms each write at once.",
  propose: "A client sends {x} a write.",
  "propose-for": "{x} forwards the write of a client to {y}.",
  read: "A client reads at {x}.",
  transfer: "{x} is asked to let {y} lead. Nothing changes.",
  reconfigure: "{x} is asked to change the members.",
  up: "{x} is connected with {y}.",
  down: "{x} notices that it has no connection to {y}.",
  suspect: "{x} notices that {y} has been silent for much longer than usual.",
  cut: "The link between {x} and {y} is cut: its messages are lost.",
  "cut-one": "The link from {x} is cut: its messages are lost. The other direction still works.",
  heal: "All links work again.",
  deliver: "A message from {x} arrives, and changes nothing.",
  settle: "Nothing is left to do: no message is under way.",
  drop: "The messages from {x} are lost.",
  hold: "The messages from {x} are held back and come later.",
  release: "Messages that were held back arrive now.",
  repeat: "The network repeats the messages from {x}: each arrives twice. The second copy must do no harm.",
  garble: "The network damages the messages from {x}. {to} must notice that, and ignore them.",
  extend: "The messages from {x} get a field that {to} does not know, as if a later version had sent them. {to} must skip it and read the rest.",
  "extend critical": "The messages from {x} get a field that their reader must understand, as if a later version had sent them. {to} does not know it, so it must ignore them.",
  claim: "The messages from {x} now name {y} as their sender. But they use a ballot of {from}, so {to} must ignore them.",
  snapshot: "{x} has a snapshot of everything up to {y}, so it may delete the log before that.",
  offer: "{from} offers {to} a snapshot.",
  receive: "{to} has received the snapshot of {from}.",
  sent: "{from} hears that {to} has its snapshot.",
  "not-sent": "{from} hears that its snapshot did not reach {to}.",
  dropped: "{x} hears that some entries for {y} were not sent.",
};

/// Messages that wait for the disk of their sender: what the disk has then, and what the sender does.
const SENT_WHEN_DURABLE = [
  [/^vote\?/, "its own vote", "sends RequestVote"],
  [/^vote/, "the vote", "sends it"],
  [/^new epoch/, "its own promise", "sends NEWEPOCH"],
  [/^epoch/, "the promise", "sends ACKEPOCH"],
  [/^prepare/, "its ballot", "sends Prepare"],
  [/^promise/, "the promise", "sends it"],
  [/^accepted/, "the write", "acknowledges it"],
  [/^copy/, "its new state", "tells the others"],
  [/^/, "the write", "answers"],
];

const fill = (text, values) => text.replace(/\{(\w+)\}/g, (_, name) => values[name]);

/// The sentence of a trace point: "raft.vote_granted 1 2" at n3.
function ofTrace(nodeEvent) {
  const [name, a, b] = nodeEvent.text.split(" ");
  const [protocol, point] = name.split(".");
  const text = SENTENCES[protocol]?.[point] ?? (point === "next_version_field" ? NEXT_VERSION : `{n}: ${point.replaceAll("_", " ")}.`);
  return text && fill(text, { n: `n${nodeEvent.node}`, a, b, na: `n${a}` });
}

/// The leader is asked for a change of the members, or a removed one stops.
function ofMembers(step) {
  const node = step.cause.split(" ")[1];
  if (step.nodeEvents.some((one) => one.kind === "ended")) return `The removal of ${node} is committed. It stops, and may never come back.`;
  const appended = step.nodeEvents.find((one) => /^appended \{/.test(one.text));
  if (!appended) return "The leader cannot change the members yet. It is asked again.";
  const leader = `n${appended.node}`;
  if (step.nodeEvents.some((one) => one.text.includes("joint_state_entered"))) return `${leader} appends a joint entry: from now on it needs a majority of the old members, and one of the new.`;
  const [voters, learners = ""] = appended.text.split(" learners ");
  const has = (text) => new RegExp(`\\b${node}\\b`).test(text);
  if (has(learners)) return `${leader} adds ${node} as a learner: it gets the log, and does not vote yet.`;
  return has(voters)
    ? `${node} has caught up, so ${leader} lets it vote. The new members count from this entry on.`
    : `${leader} removes ${node}: the change is an entry of the log, like a write.`;
}

/// The sentence when the protocol named no decision: the message or the timer explains it.
function ofEvents(step, protocol) {
  const find = (kind) => step.nodeEvents.find((one) => one.kind === kind);
  const said = (pattern) => step.nodeEvents.find((one) => one.kind === "said" && pattern.test(one.text));
  const arrived = find("arrived");
  const missed = find("missed");
  const wrote = find("wrote");
  const sent = find("sent");
  const commits = said(/^commits /);
  const [verb, first, second] = step.cause.split(" ");
  if (missed) return `The message of n${missed.other} is lost, because n${missed.node} is down.`;
  if (commits) {
    const index = commits.text.slice(8);
    const node = step.nodes[commits.node];
    if (protocol === PROTOCOLS.async_copy) return `n${commits.node} ${node.role === "leader" ? "confirms" : "has"} everything up to ${index}: its own disk is enough, and it asks no other node.`;
    return node?.role === "leader"
      ? `Everything up to ${index} is ${protocol.committed}: n${commits.node}, the leader, has enough acknowledgements.`
      : `n${commits.node} hears from its leader that everything up to ${index} is ${protocol.committed}, and applies it.`;
  }
  const knows = said(/^knows that /);
  if (knows) return `n${knows.node} ${knows.text}, because that is chosen.`;
  const serves = said(/^may serve /);
  if (serves) return `n${serves.node} may answer the read: it has everything that was committed when the read began.`;
  const role = find("role");
  const follows = role?.text.match(/^follower in term .*, leader (n\d+): the leader of/);
  if (follows) return `n${role.node} follows ${follows[1]}, the new ${protocol.roles.leader}.`;
  if (role) return `n${role.node} is now “${protocol.roles[role.role]}”: ${role.text.slice(role.text.indexOf(": ") + 2).replace("term", protocol.term)}.`;
  const durable = find("durable");
  if (verb === "persist" || (verb === "settle" && durable && !arrived)) {
    const node = durable ? `n${durable.node}` : first;
    const [, what, then] = sent ? SENT_WHEN_DURABLE.find(([pattern]) => pattern.test(sent.text)) : [];
    return sent
      ? `${node}'s disk has ${what}. Only now ${node} ${then}, because a crash can no longer undo it.`
      : `${node}'s disk has confirmed the write: it survives a crash from now on.`;
  }
  if (arrived) {
    const [node, other, text] = [`n${arrived.node}`, `n${arrived.other}`, arrived.text];
    if (/^heartbeat answered/.test(text)) return `${node} knows that ${other} still follows it.`;
    if (/^heartbeat/.test(text)) return `${node} hears its leader ${other}, so it does not campaign.`;
    if (wrote) return `${node} writes what ${other} sent in ${nameOfMessage(protocol, text)}. It answers when its disk has it.`;
    if (/^has \d/.test(text)) return `${node} notes what ${other} has copied. It never waits for that before it acknowledges a write.`;
    if (/^accepted/.test(text)) return `${node} notes what ${other} has on disk. It needs a majority.`;
    if (/granted/.test(text)) return `${node} counts the answer of ${other}. It needs a majority.`;
    if (/refused|would not/.test(text)) return `${node} hears that ${other} does not support it.`;
    if (/^promise|^would promise/.test(text)) return `${node} counts the answer of ${other}. It needs a majority.`;
    return `${node} gets ${nameOfMessage(protocol, text)} from ${other}.`;
  }
  const appended = said(/^appended /);
  const adds = appended || (wrote && / \d+(\.\.\d+)?@/.test(wrote.text) && step.nodes[wrote.node]?.role === "leader" && wrote);
  if (adds) return `n${adds.node} leads, so it adds the write to its log and sends it to the others.`;
  const dropped = said(/^dropped /);
  if (dropped) return `n${dropped.node} cannot serve the request: it ${dropped.text}.`;
  if (verb === "fire" && second === "heartbeat") return `${first} sends heartbeats, so that no other node campaigns.`;
  if (verb === "fire" && second === "election") return `The election timer of ${first} has expired.`;
  if (verb === "fire") return `${first} tries again, because it waited long enough for an answer.`;
  if (verb === "start" && Object.values(step.nodes).some((one) => one.disk.cells)) return "The nodes start. Nothing happens until a client proposes a value.";
  if (verb === "start") return "The nodes start. Each waits a random time for a leader before it campaigns.";
  const scripted = SCRIPTED[step.cause.endsWith(" critical") ? `${verb} critical` : verb];
  const other = find("said") || wrote || sent;
  if (scripted) {
    const [from, to] = first?.split("->") ?? [];
    return fill(scripted, { x: to ? `${from} to ${to}` : first, y: second, from, to });
  }
  return other ? `n${other.node || "?"}: ${other.text}.` : step.cause ? `Step of the scenario: ${step.cause}.` : "Nothing has happened yet.";
}

/// One or two sentences for a step.
export function why(step, protocol = PROTOCOLS.raft) {
  if (step.number === 0 && !step.nodeEvents.length) return "Nothing has happened yet. Run the cluster, or go step by step.";
  const broken = step.nodeEvents.find((one) => one.text.startsWith("VIOLATION: "));
  if (broken) return `A rule is broken: ${broken.text.slice(11)}.`;
  if (step.cause.startsWith("members ")) return ofMembers(step);
  const traces = step.nodeEvents.filter((one) => one.kind === "trace").map(ofTrace).filter(Boolean);
  // A role that is won or lost says more than what led to it.
  const main = traces.find((one) => /leads|steps down|is committed|is chosen/.test(one)) ||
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
