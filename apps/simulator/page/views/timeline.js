// The latency breakdown of the last request: one lane per node, with its disk writes and the messages between nodes.

import { draw } from "../elements.js";
import { idsOf, isHeartbeat } from "../runs/facts.js";
import { latestRequests } from "../runs/requests.js";

const MAX_MS = 60; // a slower request is blocked on something else
const MARGIN = { left: 30, right: 24, top: 10, bottom: 28 };
const MIN_LANE = 11;
const MAX_LANE = 44;

/// The steps from the most recent requests to their last response, or to the current step.
function stepsOfRequest(run, step) {
  const requests = latestRequests(step);
  const steps = [];
  for (let i = requests[0].step; i <= step.number && run.steps[i].at <= requests[0].at + MAX_MS; ++i) {
    steps.push(run.steps[i]);
    if (i >= requests.at(-1).step && latestRequests(run.steps[i]).every((one) => one.answer)) break;
  }
  return steps;
}

/// Returns a list of [node, begin, end]. A disk syncs one batch at a time, so a write may have to wait for the next batch.
function syncsOf(steps) {
  const syncs = [];
  const busy = new Map(); // per node: the start of the current sync, and the number of its last write
  for (const { at, nodeEvents } of steps) {
    for (const { kind, node, text } of nodeEvents) {
      const [write, disk] = [Number(/\d+/.exec(text)), busy.get(node)];
      if (kind === "wrote") busy.set(node, { write, since: disk?.since ?? at });
      if (kind !== "durable" || !disk) continue;
      syncs.push([node, disk.since, at]);
      if (write < disk.write) disk.since = at;
      else busy.delete(node);
    }
  }
  return [...syncs, ...[...busy].map(([node, { since }]) => [node, since, steps.at(-1).at])].filter(([, begin, end]) => begin < end);
}

/// Returns the SVG elements, or none if there is no request or not enough space.
export function timelineOf(run, step, width, height) {
  const lane = Math.min((height - MARGIN.top - MARGIN.bottom) / Math.max(step.count - 1, 1), MAX_LANE);
  if (!step.free || !step.requests.length || lane < MIN_LANE) return [];
  const steps = stepsOfRequest(run, step);
  const [begin, end] = [steps[0].at, steps.at(-1).at];
  const tick = [0.5, 1, 2, 5, 10].find((one) => end - begin <= 8.01 * one);
  const ticks = Math.max(Math.ceil((end - begin) / tick - 0.01), tick < 1 ? 6 : 4);
  const x = (time) => MARGIN.left + ((time - begin) / (ticks * tick)) * (width - MARGIN.left - MARGIN.right);
  const y = (node) => MARGIN.top + (node - 1) * lane;

  const axis = Array.from({ length: ticks + 1 }, (_, i) => [
    draw("path", { class: "grid", d: `M${x(begin + i * tick)} 2V${y(step.count) + 8}` }),
    draw("text", { x: x(begin + i * tick), y: y(step.count) + 22 }, `${i * tick}${i === ticks ? " ms" : ""}`),
  ]);
  const lanes = idsOf(step).map((id) => [draw("text", { x: 10, y: y(id) + 4 }, `n${id}`), draw("path", { class: "grid", d: `M${MARGIN.left} ${y(id)}H${width - MARGIN.right}` })]);
  const syncs = syncsOf(steps).map(([node, from, to]) => draw("rect", { class: "sync", x: x(from), y: y(node) - 4, width: Math.max(x(to) - x(from) - 1, 1), height: 8, rx: 2 }));
  const flights = [...new Set(steps.flatMap((one) => [...one.flights]))].map((id) => run.flights.get(id));
  const earlier = run.steps[steps[0].number - 1].flights;
  const messages = flights.filter((one) => !earlier.has(one.id) && one.gone <= end && !one.isLost && !isHeartbeat(one.text))
    .map((one) => draw("path", { class: "travel", d: `M${x(one.sent)} ${y(one.from)}L${x(one.gone)} ${y(one.to)}` }));
  const answers = latestRequests(steps.at(-1)).filter((one) => one.isDone).map((one) => draw("circle", { class: "answered", cx: x(one.at + one.took), cy: y(one.node), r: 5 }));
  return [axis, lanes, messages, syncs, answers].flat(2);
}
