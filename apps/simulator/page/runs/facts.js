// Queries on the state at one step of a run.

export const up = (step) => Object.values(step.nodes).filter((node) => node.up);
export const downCount = (step) => step.count - up(step).length;
export const isUp = (step, id) => Boolean(step.nodes[id]?.up);
export const idsOf = (step) => Object.keys(step.nodes).map(Number);
export const voterCount = (step) => up(step).filter((node) => node.voter).length;

/// The nodes that consider themselves leader, with their ids, in ascending order of term.
export const leaders = (step) =>
  idsOf(step).map((id) => ({ id, ...step.nodes[id] })).filter((node) => node.up && node.role === "leader").sort((a, b) => parseInt(a.term) - parseInt(b.term));
export const leader = (step) => leaders(step).at(-1);

/// `side` is a node's in-memory or on-disk state.
export const has = (side, command) => Boolean(side?.log.some(([, , text]) => text === command));
export const commits = (node, command) => node.up && node.memory.log.some(([index, , text]) => text === command && index <= node.commit);
export const isCommitted = (step, command) => up(step).some((node) => commits(node, command));
export const traced = (step, name) => step.nodeEvents.some((one) => one.kind === "trace" && one.text.split(" ")[0] === name);
export const isHeartbeat = (message) => /^(heartbeat|copy behind \d+$|has \d+$)/.test(message);

/// Returns "cut", "slow" or "healthy".
export function stateOfLink(step, a, b) {
  const isAmong = (links) => links.some(([from, to]) => (from === a && to === b) || (from === b && to === a));
  return isAmong(step.cut) ? "cut" : isAmong(step.slow) ? "slow" : "healthy";
}

/// A Basic Paxos acceptor's state for one key (by default, its last key). Any field may be undefined.
export function cellOf(side, key) {
  const [name, text = "", votes = text] = side?.cells.findLast(([one]) => !key || one === key) ?? [];
  const [, accepted, ballot] = /accepted (.+) in (\S+)/.exec(votes) ?? [];
  return { key: name, promised: /promised ([^\s,]+)/.exec(votes)?.[1], accepted, ballot, chosen: /decided (.+)/.exec(text)?.[1] };
}

/// The contents of a node's state machine, such as "x=1 y=2".
export const valuesOf = (node) => Object.entries(node.values ?? {}).map(([key, value]) => (key ? `${key}=${value}` : value)).join(" ");
