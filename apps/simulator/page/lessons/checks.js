// Checks and explanations that several tasks share. See course.js for the fields of a moment.

import { downCount, idsOf, isUp, up } from "../runs/facts.js";

const PATIENCE_MS = 3000; // longer than an election timeout

export const isHealthy = (step) => downCount(step) === 0 && step.cut.length === 0;

/// True if the run has gone on for so long without an action that the last one has had its effect.
export const hasWaited = ({ idleMs }) => idleMs > PATIENCE_MS;

/// Names a node that is down or a link that is cut. Falsy if there is none.
export function faultIn(step) {
  const down = idsOf(step).find((id) => !isUp(step, id));
  if (down) return `n${down} is down`;
  return step.cut.length > 0 && `The link between n${step.cut[0][0]} and n${step.cut[0][1]} is cut`;
}

/// For tasks that need every node.
export const needsAllNodes = (moment) => hasWaited(moment) && !isHealthy(moment.step) && `${faultIn(moment.step)}, but this task needs every node.`;

/// For tasks that need an acknowledged write.
export function needsAnOk(moment) {
  const last = moment.writes.at(-1);
  if (!last || last.isDone) return "";
  if (last.endStep === moment.step.number) return `The write got no OK, because n${last.node} ${isUp(moment.step, last.node) ? "has no leader that can commit it" : "is down"}.`;
  return !last.answer && hasWaited(moment) && `The write is still waiting, because it did not get from n${last.node} to a leader with a majority.`;
}

/// Applies to every task with a single consensus group.
export function needsMajority(moment) {
  const { step } = moment;
  const running = up(step).length;
  return !step.scene && hasWaited(moment) && 2 * running <= step.count && `Nothing can be decided with ${running} of ${step.count} nodes running, because that is not a majority.`;
}
