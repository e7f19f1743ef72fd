// Facts about a step of a run, and about the steps before it.

export const up = (step) => Object.entries(step.nodes).filter(([, node]) => node.up);
export const downCount = (step) => step.count - up(step).length;
export const isUp = (step, id) => Boolean(step.nodes[id]?.up);

/// The nodes that lead or believe so, the one of the highest term last.
export const leaders = (step) =>
  up(step).filter(([, node]) => node.role === "leader").map(([id, node]) => ({ id: Number(id), term: parseInt(node.term), node })).sort((a, b) => a.term - b.term);
export const has = (side, value) => Boolean(side?.log.some(([, , text]) => text === value));
export const commits = (node, value) => node.up && node.memory.log.some(([index, , text]) => text === value && index <= node.commit);
export const isCommitted = (step, value) => up(step).some(([, node]) => commits(node, value));
export const traced = (step, name) => step.nodeEvents.some((one) => one.kind === "trace" && one.text.split(" ")[0] === name);

/// The writes of the person after step `since`.
export const writes = (steps, i, since) => {
  const found = [];
  for (let at = since + 1; at <= i; ++at) {
    const [verb, node, value] = steps[at].cause.split(" ");
    if (steps[at].isAction && verb === "write") found.push({ at, node: Number(node.slice(1)), value });
  }
  return found;
};
export const acted = (steps, i, since, pattern) => {
  for (let at = since + 1; at <= i; ++at) if (steps[at].isAction && pattern.test(steps[at].cause)) return at;
  return 0;
};
export const isCutOff = (step, id) => up(step).every(([other]) => Number(other) === id || step.cut.some(([a, b]) => a === id && b === Number(other)));
export const isDecided = (step) => up(step).some(([, node]) => node.memory.cells?.some(([, text]) => text.includes("decided")));
