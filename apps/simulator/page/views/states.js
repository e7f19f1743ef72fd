// The state diagram of each protocol. States that a node is in are lit, and so is the way that a node has just gone.

import { change, draw, make } from "../elements.js";
import { cellOf, idsOf } from "../runs/facts.js";
import { PROTOCOLS, phaseOfZab } from "../words/protocols.js";
import { $ } from "./controls.js";

// The states stand in a row. A way is [from, to, text, lane]. Without a lane it goes straight to the next state. Lanes below 0
// run above the row, the others below it. "|" breaks a line.
const elected = ({ roles, term }, asked, won) => ({
  states: ["follower", "pre-candidate", "candidate", "leader"].map((role) => roles[role]),
  ways: [
    [0, 1, "hears no leader|for a random time"], [1, 2, asked], [2, 3, won],
    [0, 2, "its leader asks it to take over", -1],
    [1, 0, "is refused, or hears a leader", 1], [2, 1, "times out: nobody has won", 1],
    [2, 0, `hears a leader, or of a higher ${term}`, 2], [3, 0, `hears of a higher ${term}, or loses its majority`, 3],
  ],
  stateOf: (node) => roles[node.role],
});

const DIAGRAMS = {
  raft: elected(PROTOCOLS.raft, "a majority would vote:|sends RequestVote", "a majority has voted:|sends AppendEntries"),
  multipaxos: elected(PROTOCOLS.multipaxos, "a majority would promise:|sends Prepare", "a majority sent Promise:|sends only Accept"),
  zab: {
    states: ["election", "discovery", "synchronisation", "broadcast"],
    ways: [
      [0, 1, "the newest zxid wins:|NEWEPOCH"], [1, 2, "a majority has sent|ACKEPOCH"], [2, 3, "a majority has the|leader's history"],
      [0, 2, "finds a leader", -1], [3, 1, "promises a higher epoch", -2], [2, 1, "promises a higher epoch", 1],
      [1, 0, "times out", 1], [2, 0, "loses its leader, or its majority", 2], [3, 0, "loses its leader, or its majority", 3],
    ],
    stateOf: phaseOfZab,
  },
  paxos: {
    states: ["nothing", "promised", "accepted", "chosen"],
    ways: [
      [0, 1, "gets Prepare:|sends Promise"], [1, 2, "gets Accept, not below its|promise: sends Accepted"], [2, 3, "a majority has accepted|in the same ballot"],
      [1, 1, "a higher Prepare", -1], [2, 2, "a higher Prepare or Accept", -1], [0, 2, "gets Accept without Prepare", 1],
      [1, 3, "is told the chosen value", 2], [0, 3, "is told the chosen value", 3],
    ],
    stateOf: (node) => ["chosen", "accepted", "promised"].find((state) => cellOf(node.memory)[state]) ?? "nothing",
  },
  async_copy: {
    states: ["copy", "primary"],
    ways: [[0, 1, "hears no primary,|and asks nobody"], [1, 0, "hears of a later primary", 1]],
    stateOf: (node) => PROTOCOLS.async_copy.roles[node.role],
  },
};

const [WIDTH, HEIGHT] = [160, 56];
const isPhone = matchMedia("(max-width: 899px)"); // asking the diagram for its width would lay out the page once more

// The row goes to the right, or down on a phone. There the ways have numbers, and their texts are in a list.
const WIDE = { length: WIDTH, breadth: HEIGHT, gap: 180, lane: 28, place: (along, across) => [along, across] };
const NARROW = { length: HEIGHT, breadth: WIDTH, gap: 48, lane: 24, place: (along, across) => [across, along] };

/// The corners of a way, as [along, across]. A way on an outer lane begins further out, so that it encloses the inner ones.
function cornersOf([from, to, , lane], { length, breadth, gap, lane: apart }) {
  const [begin, end] = [from, to].map((state) => state * (length + gap));
  if (!lane) return [[begin + length / 2, 0], [end - length / 2, 0]];
  const inward = (Math.sign(to - from) || -1) * length * (0.6 - 0.25 * Math.abs(lane));
  const edge = (Math.sign(lane) * breadth) / 2;
  return [[begin + inward, edge], [begin + inward, edge + lane * apart], [end - inward, edge + lane * apart], [end - inward, edge]];
}

function makeWay(way, number, shape, isLit) {
  const corners = cornersOf(way, shape).map((corner) => shape.place(...corner));
  const [[x1, y1], [x2, y2]] = corners.slice(corners.length / 2 - 1);
  const part = 0.5 / Math.max(Math.abs(way[1] - way[0]), 1); // the words stand beside the first gap, where no way crosses
  const [x, y] = [x1 + part * (x2 - x1), y1 + part * (y2 - y1)];
  const [[fromX, fromY], [tipX, tipY]] = corners.slice(-2);
  const lines = way[2].split("|");
  const words = shape === NARROW
    ? [draw("circle", { cx: x, cy: y - 2, r: 9 }), draw("text", { x, y: y + 2 }, `${number}`)]
    : lines.map((line, i) => draw("text", { x, y: y - 6 + 22 * i }, line));
  const head = draw("path", { d: "M-8-5 0 0-8 5", transform: `translate(${tipX} ${tipY}) rotate(${(Math.atan2(tipY - fromY, tipX - fromX) * 180) / Math.PI})` });
  return draw("g", { class: `way${isLit ? " lit" : ""}` }, draw("path", { d: `M${corners.join("L")}` }), head, ...words);
}

const makeState = (title, place, nodes) =>
  draw("g", { class: `state${nodes.length ? " lit" : ""}`, transform: `translate(${place})` },
    draw("rect", { x: -WIDTH / 2, y: -HEIGHT / 2, width: WIDTH, height: HEIGHT, rx: 10 }),
    draw("text", { y: nodes.length ? -4 : 5 }, title),
    draw("text", { y: 15, class: "here" }, nodes.length > 7 ? `${nodes.length} nodes` : nodes.map((id) => `n${id}`).join(" ")));

export function drawStates({ run, step }) {
  $("states").hidden = Boolean(step.scene);
  if (step.scene) return;
  const { states, ways, stateOf } = DIAGRAMS[run.link.protocol];
  const [svg, shape, ids] = [$("diagram"), isPhone.matches ? NARROW : WIDE, idsOf(step)];
  const stateIn = (one, id) => (one?.nodes[id]?.up ? stateOf(one.nodes[id]) : "down");
  const moves = ids.map((id) => `${stateIn(run.steps[step.number - 1], id)}>${stateIn(step, id)}`);
  const looks = `${run.link.protocol} ${isPhone.matches} ${moves}`;
  if (svg.looks === looks) return;
  svg.looks = looks;

  const lanes = ways.map(([, , , lane = 0]) => lane * shape.lane);
  const corner = shape.place(-shape.length / 2 - 2, Math.min(...lanes) - shape.breadth / 2 - 20);
  const size = shape.place(states.length * (shape.length + shape.gap) - shape.gap + 4, Math.max(...lanes) - Math.min(...lanes) + shape.breadth + 32);
  change(svg, { viewBox: `${corner} ${size}`, width: size[0], "aria-label": `States: ${ids.map((id) => `n${id} ${stateIn(step, id)}`).join(", ")}` });
  svg.replaceChildren(
    ...ways.map((way, i) => makeWay(way, i + 1, shape, way[0] !== way[1] && moves.includes(`${states[way[0]]}>${states[way[1]]}`))),
    ...states.map((state, i) => makeState(state, shape.place(i * (shape.length + shape.gap), 0), ids.filter((id) => stateIn(step, id) === state))));
  $("ways").replaceChildren(...(shape === NARROW ? ways : []).map(([, , text]) => make("li", {}, text.replace("|", " "))));
}
