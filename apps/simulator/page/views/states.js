// The state diagram of each protocol. It highlights the nodes' current states and the transitions of the current step.

import { change, draw, make } from "../elements.js";
import { cellOf, idsOf } from "../runs/facts.js";
import { PROTOCOLS, phaseOfZab } from "../words/protocols.js";
import { $ } from "./controls.js";

// States are laid out in a row. A transition is [from, to, text, lane]. Without a lane, it is a straight arrow to the next state.
// Negative lanes run above the row, and positive lanes below it. "|" is a line break.
const elected = ({ roles, term }, asked, won) => ({
  states: ["follower", "pre-candidate", "candidate", "leader"].map((role) => roles[role]),
  transitions: [
    [0, 1, "election timeout|expires"], [1, 2, asked], [2, 3, won],
    [0, 2, "leadership transfer", -1],
    [1, 0, "rejected, or discovers a leader", 1], [2, 1, "times out without a winner", 1],
    [2, 0, `discovers a leader or a higher ${term}`, 2], [3, 0, `discovers a higher ${term}, or loses quorum`, 3],
  ],
  stateOf: (node) => roles[node.role],
});

const DIAGRAMS = {
  raft: elected(PROTOCOLS.raft, "wins the pre-vote:|sends RequestVote", "wins the election:|sends AppendEntries"),
  multipaxos: elected(PROTOCOLS.multipaxos, "a majority would promise:|sends Prepare", "a majority sent Promise:|sends only Accept"),
  zab: {
    states: ["election", "discovery", "synchronization", "broadcast"],
    transitions: [
      [0, 1, "the highest zxid wins:|NEWEPOCH"], [1, 2, "a majority has sent|ACKEPOCH"], [2, 3, "a majority has the|leader's history"],
      [0, 2, "finds a leader", -1], [3, 1, "promises a higher epoch", -2], [2, 1, "promises a higher epoch", 1],
      [1, 0, "times out", 1], [2, 0, "loses its leader or quorum", 2], [3, 0, "loses its leader or quorum", 3],
    ],
    stateOf: phaseOfZab,
  },
  paxos: {
    states: ["initial", "promised", "accepted", "chosen"],
    transitions: [
      [0, 1, "receives Prepare:|sends Promise"], [1, 2, "receives a valid Accept:|sends Accepted"], [2, 3, "a majority has accepted|in the same ballot"],
      [1, 1, "a higher Prepare", -1], [2, 2, "a higher Prepare or Accept", -1], [0, 2, "receives Accept without Prepare", 1],
      [1, 3, "learns the chosen value", 2], [0, 3, "learns the chosen value", 3],
    ],
    stateOf: (node) => ["chosen", "accepted", "promised"].find((state) => cellOf(node.memory)[state]) ?? "initial",
  },
  async_copy: {
    states: ["replica", "primary"],
    transitions: [[0, 1, "times out and|promotes itself"], [1, 0, "discovers a newer primary", 1]],
    stateOf: (node) => PROTOCOLS.async_copy.roles[node.role],
  },
};

const [WIDTH, HEIGHT] = [160, 56];
const isPhone = matchMedia("(max-width: 899px)"); // reading the diagram's width would force another layout

// The diagram is horizontal, or vertical on a phone. On a phone, transitions are numbered and their labels are listed below.
const WIDE = { length: WIDTH, breadth: HEIGHT, gap: 180, lane: 28, place: (along, across) => [along, across] };
const NARROW = { length: HEIGHT, breadth: WIDTH, gap: 48, lane: 24, place: (along, across) => [across, along] };

/// The corners of a transition's arrow, as [along, across]. Outer lanes start further out, so that they enclose the inner ones.
function cornersOf([from, to, , lane], { length, breadth, gap, lane: apart }) {
  const [begin, end] = [from, to].map((state) => state * (length + gap));
  if (!lane) return [[begin + length / 2, 0], [end - length / 2, 0]];
  const inward = (Math.sign(to - from) || -1) * length * (0.6 - 0.25 * Math.abs(lane));
  const edge = (Math.sign(lane) * breadth) / 2;
  return [[begin + inward, edge], [begin + inward, edge + lane * apart], [end - inward, edge + lane * apart], [end - inward, edge]];
}

function makeTransition(transition, number, shape, isLit) {
  const corners = cornersOf(transition, shape).map((corner) => shape.place(...corner));
  const [[x1, y1], [x2, y2]] = corners.slice(corners.length / 2 - 1);
  const part = 0.5 / Math.max(Math.abs(transition[1] - transition[0]), 1); // the label goes next to the first gap, which no arrow crosses
  const [x, y] = [x1 + part * (x2 - x1), y1 + part * (y2 - y1)];
  const [[fromX, fromY], [tipX, tipY]] = corners.slice(-2);
  const lines = transition[2].split("|");
  const words = shape === NARROW
    ? [draw("circle", { cx: x, cy: y - 2, r: 9 }), draw("text", { x, y: y + 2 }, `${number}`)]
    : lines.map((line, i) => draw("text", { x, y: y - 6 + 22 * i }, line));
  const head = draw("path", { d: "M-8-5 0 0-8 5", transform: `translate(${tipX} ${tipY}) rotate(${(Math.atan2(tipY - fromY, tipX - fromX) * 180) / Math.PI})` });
  return draw("g", { class: `transition${isLit ? " lit" : ""}` }, draw("path", { d: `M${corners.join("L")}` }), head, ...words);
}

const makeState = (title, place, nodes) =>
  draw("g", { class: `state${nodes.length ? " lit" : ""}`, transform: `translate(${place})` },
    draw("rect", { x: -WIDTH / 2, y: -HEIGHT / 2, width: WIDTH, height: HEIGHT, rx: 10 }),
    draw("text", { y: nodes.length ? -4 : 5 }, title),
    draw("text", { y: 15, class: "here" }, nodes.length > 7 ? `${nodes.length} nodes` : nodes.map((id) => `n${id}`).join(" ")));

export function drawStates({ run, step }) {
  $("states").hidden = Boolean(step.scene);
  if (step.scene) return;
  const { states, transitions, stateOf } = DIAGRAMS[run.link.protocol];
  const [svg, shape, ids] = [$("diagram"), isPhone.matches ? NARROW : WIDE, idsOf(step)];
  const stateIn = (one, id) => (one?.nodes[id]?.up ? stateOf(one.nodes[id]) : "down");
  const moves = ids.map((id) => `${stateIn(run.steps[step.number - 1], id)}>${stateIn(step, id)}`);
  const looks = `${run.link.protocol} ${isPhone.matches} ${moves}`;
  if (svg.looks === looks) return;
  svg.looks = looks;

  const lanes = transitions.map(([, , , lane = 0]) => lane * shape.lane);
  const corner = shape.place(-shape.length / 2 - 2, Math.min(...lanes) - shape.breadth / 2 - 20);
  const size = shape.place(states.length * (shape.length + shape.gap) - shape.gap + 4, Math.max(...lanes) - Math.min(...lanes) + shape.breadth + 32);
  change(svg, { viewBox: `${corner} ${size}`, width: size[0], "aria-label": `States: ${ids.map((id) => `n${id} ${stateIn(step, id)}`).join(", ")}` });
  svg.replaceChildren(
    ...transitions.map((transition, i) => makeTransition(transition, i + 1, shape, transition[0] !== transition[1] && moves.includes(`${states[transition[0]]}>${states[transition[1]]}`))),
    ...states.map((state, i) => makeState(state, shape.place(i * (shape.length + shape.gap), 0), ids.filter((id) => stateIn(step, id) === state))));
  $("transitions").replaceChildren(...(shape === NARROW ? transitions : []).map(([, , text]) => make("li", {}, text.replace("|", " "))));
}
