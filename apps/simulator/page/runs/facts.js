// Facts about one step of a run.

export const up = (step) => Object.values(step.nodes).filter((node) => node.up);
export const downCount = (step) => step.count - up(step).length;
export const isUp = (step, id) => Boolean(step.nodes[id]?.up);
export const idsOf = (step) => Object.keys(step.nodes).map(Number);
export const voterCount = (step) => up(step).filter((node) => node.voter).length;

/// The nodes that lead or believe so, each with its id. The one of the highest term is the last.
export const leaders = (step) =>
  idsOf(step).map((id) => ({ id, ...step.nodes[id] })).filter((node) => node.up && node.role === "leader").sort((a, b) => parseInt(a.term) - parseInt(b.term));
export const leader = (step) => leaders(step).at(-1);

/// `side` is a node's memory or its disk.
export const has = (side, command) => Boolean(side?.log.some(([, , text]) => text === command));
export const commits = (node, command) => node.up && node.memory.log.some(([index, , text]) => text === command && index <= node.commit);
export const isCommitted = (step, command) => up(step).some((node) => commits(node, command));
export const traced = (step, name) => step.nodeEvents.some((one) => one.kind === "trace" && one.text.split(" ")[0] === name);
export const isHeartbeat = (message) => /^(heartbeat|copy behind \d+$|has \d+$)/.test(message);

/// "cut", "slow" or "works".
export function stateOfLink(step, a, b) {
  const isAmong = (links) => links.some(([from, to]) => (from === a && to === b) || (from === b && to === a));
  return isAmong(step.cut) ? "cut" : isAmong(step.slow) ? "slow" : "works";
}

/// The state of an acceptor of Basic Paxos for one key, by default for its last one. Each field may be missing.
export function cellOf(side, key) {
  const [name, text = ""] = side?.cells.findLast(([one]) => !key || one === key) ?? [];
  const [, accepted, ballot] = /accepted (.+) in (\S+)/.exec(text) ?? [];
  return { key: name, promised: /promised ([^\s,]+)/.exec(text)?.[1], accepted, ballot, chosen: /decided (.+)/.exec(text)?.[1] };
}

/// "x=1 y=2": the state that a node's committed commands lead to.
export const valuesOf = (node) => Object.entries(node.values ?? {}).map(([key, value]) => (key ? `${key}=${value}` : value)).join(" ");
