// Each protocol's terminology, as in its paper: roles, messages and entry numbering.
//
// The simulator describes each message as text. `messages` maps that text to a name; the first matching pattern wins.
// `markOf` is the small label in a log cell. `stateOf` formats a node's hard state, such as its term and vote.

import { cellOf, valuesOf } from "../runs/facts.js";

const ROLES = { follower: "follower", "pre-candidate": "pre-vote", candidate: "candidate", leader: "leader", learner: "learner" };
const COMMON_MESSAGES = [[/^heartbeat answered/, "heartbeat response"], [/^heartbeat/, "heartbeat"], [/^write /, "forwarded write"], [/^read /, "ReadIndex"], [/^a snapshot/, "snapshot"]];

/// Infers the phase from the history: during recovery, a node has committed nothing in its current epoch.
export function phaseOfZab({ role, leader, term, commit, memory }) {
  const hasPromised = /vote n\d/.test(memory.state) && memory.log.at(-1)?.[1] !== term;
  if (role === "candidate" || (role === "follower" && !leader && hasPromised)) return "discovery";
  if (role === "pre-candidate" || !leader) return "election";
  const last = memory.log.findLast(([index]) => index <= commit);
  return (last ? last[1] === term : commit > 0 && memory.log.length === 0) ? "broadcast" : "synchronization";
}

function inTerm(protocol, node, term = `${protocol.term} ${node.term}`) {
  return { role: protocol.roles[node.role], below: valuesOf(node), ...(node.term !== "0" && { term, color: node.term }) };
}

const raft = {
  title: "Raft",
  term: "term",
  logs: "Logs",
  index: "index",
  committed: "committed",
  roles: ROLES,
  markOf: (index, term) => `term ${term}`,
  stateOf: (state) => state.replace(" vote none", "").replace(" vote", "\nvoted"),
  wordsOf: (node) => inTerm(raft, node),
  messages: [
    [/^pre-vote.*\?/, "PreVote"], [/^pre-vote.*granted/, "pre-vote granted"], [/^pre-vote/, "pre-vote refused"], [/^vote\?/, "RequestVote"],
    [/^vote (\w+)/, "vote $1"], [/^append/, "AppendEntries"], [/^accepted/, "success"], [/^rejected/, "rejected"],
    [/^commit (\d+)/, "commit $1"], [/^campaign now/, "TimeoutNow"], [/^a snapshot/, "InstallSnapshot"],
  ],
};

const zab = {
  title: "ZAB",
  term: "epoch",
  logs: "Histories",
  index: "counter",
  committed: "committed",
  roles: { follower: "following", "pre-candidate": "looking", candidate: "elected", leader: "leading", learner: "observing" },
  markOf: (index, term) => `zxid ${term}:${index}`,
  stateOf: (state) => state.replace(/^term (\d+).*/, "epoch $1"),
  wordsOf(node) {
    const phase = phaseOfZab(node);
    return { ...inTerm(zab, node), ...(phase !== "broadcast" && { below: phase }), ...(phase === "election" && node.role === "follower" && { role: "looking" }) };
  },
  messages: [
    [/^leader\? history ends at (\d+)@(\d+)/, "my zxid is $2:$1"], [/^leader granted/, "would follow"], [/^leader/, "would not follow"],
    [/^new epoch (\d+)/, "NEWEPOCH($1)"], [/^epoch \d+ granted/, "ACKEPOCH"], [/^epoch/, "refused"], [/^history/, "NEWLEADER"],
    [/^broadcast.*?: (\d+)@(\d+)/, "PROPOSAL($2:$1)"], [/^broadcast/, "PROPOSAL"], [/^accepted/, "ACK"], [/^commit/, "COMMIT"], [/^a snapshot/, "SNAP"],
  ],
};

const multipaxos = {
  title: "Multi-Paxos",
  term: "ballot",
  logs: "Logs",
  index: "slot",
  committed: "chosen",
  roles: { ...ROLES, follower: "acceptor", "pre-candidate": "pre-vote", candidate: "proposer" },
  markOf: (index, term) => `ballot ${term}`,
  stateOf: (state) => state.split(",")[0].replace(" ", "\n"),
  wordsOf: (node) => inTerm(multipaxos, node, node.term),
  messages: [
    [/^would you/, "would you promise?"], [/^(would( not)? promise)/, "$1"], [/^prepare (\S+)/, "Prepare($1)"], [/^promise ([^\s,]+)/, "Promise($1)"],
    [/^accept in ([^\s,]+)/, "Accept($1)"], [/^accepted .* in (\S+)/, "Accepted($1)"], [/^decided/, "chosen"], [/^what was/, "what is chosen?"],
  ],
};

const paxos = {
  title: "Basic Paxos",
  term: "ballot",
  logs: "Acceptors",
  committed: "chosen",
  roles: { ...ROLES, follower: "acceptor" },
  wordsOf(node) {
    const { promised, accepted, ballot, chosen } = cellOf(node.memory);
    const known = node.memory.cells.map(([key]) => cellOf(node.memory, key)).filter((one) => one.chosen);
    const below = known.map((one) => `${one.key}=${one.chosen}`).join(" ");
    if (chosen) return { role: "learned", below, color: `value ${chosen}` };
    return accepted ? { role: "accepted", term: `in ${ballot}`, below } : { role: promised ? "promised" : "acceptor", term: promised, below };
  },
  messages: [
    [/^prepare (\S+)/, "Prepare($1)"], [/^promise (\S+) .*accepted (\S+) in/, "Promise($1, $2)"], [/^promise (\S+)/, "Promise($1)"],
    [/^accept \S+=(.+) in (\S+)/, "Accept($2, $1)"], [/^accepted .* in (\S+)/, "Accepted($1)"], [/^decided \S+=(.+)/, "chosen: $1"],
  ],
};

/// Asynchronous replication has no elections, so no terms are shown. The last digit of its internal term identifies the primary.
const copies = {
  title: "Async replication",
  term: "era",
  logs: "Logs",
  index: "index",
  committed: "acknowledged",
  roles: { follower: "replica", leader: "primary" },
  markOf: (index, term) => `by n${term % 10}`,
  stateOf: () => "",
  wordsOf: (node) => inTerm(copies, node, ""),
  messages: [[/^copy/, "replicate"], [/^has (\d+)/, "ack $1"]],
};

export const PROTOCOLS = { raft, zab, multipaxos, paxos, async_copy: copies };

export function nameOfMessage(protocol, text) {
  const [pattern, name] = [...protocol.messages, ...COMMON_MESSAGES].find(([one]) => one.test(text)) ?? [];
  return pattern ? pattern.exec(text)[0].replace(pattern, name) : text.split(" ")[0];
}
