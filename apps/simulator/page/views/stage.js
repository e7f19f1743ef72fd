// The simulator's version of the ring. It fills its container, and adds clients, message labels and each node's values.

import { change, draw } from "../elements.js";
import { RADIUS, Ring } from "../ring.js";
import { isHeartbeat } from "../runs/facts.js";
import { nameOfMessage } from "../words/protocols.js";
import { show } from "./controls.js";
import { colorOf } from "./table.js";

const CLIENT = { width: 104, height: 42 };
const LETTER = 6.7; // pixels per character of a label, which uses a monospace font
const LABEL_HEIGHT = 18;
const MAX_LABEL = 15;
const isStill = matchMedia("(prefers-reduced-motion: reduce)");

const widthOf = (text) => (text ? text.length * LETTER + 10 : 0);
const boxOf = (text, y) => ({ x: -widthOf(text) / 2, y: y - LABEL_HEIGHT / 2, width: widthOf(text), height: LABEL_HEIGHT, rx: LABEL_HEIGHT / 2 });

export class Stage extends Ring {
  constructor(svg, onChoose) {
    super(svg, onChoose, colorOf);
    this.clients = draw("g");
    this.nodes.before(this.clients, this.messages);
    svg.addEventListener("pointerdown", (event) => event.target === svg && event.pointerType === "mouse" && onChoose(null));
  }

  resize() {
    const { clientWidth, clientHeight } = this.svg.parentElement;
    [this.width, this.height] = [Math.max(clientWidth, 280), Math.max(clientHeight, 200)];
    this.layout(this.groups.length);
  }

  /// Up to two clients fit in the top corners. More than two get a row above the ring.
  layout(count) {
    const { width, height } = this;
    this.svg.setAttribute("viewBox", `0 0 ${width} ${height}`);
    this.scale = Math.min(height < 300 ? 0.82 : 1, Math.max(0.7, Math.min(width, 1.3 * height) / (240 + 25 * count)));
    const edge = (RADIUS + 9) * this.scale;
    const top = edge + (this.clientCount > 2 ? CLIENT.height + 30 : height < 300 ? 0 : count > 5 ? 34 : 16);
    const angles = Array.from({ length: count }, (_, i) => (2 * Math.PI * i) / count - Math.PI / 2);
    const across = (width / 2 - edge - 4) / Math.max(0.9, ...angles.map(Math.cos));
    const down = Math.min((height - top - edge - 6) / (1 + Math.max(0, ...angles.map(Math.sin))), 1.3 * across);
    this.places = count === 1 ? [[width / 2, height / 2]] : angles.map((angle) => [width / 2 + across * Math.cos(angle), top + down * (1 + Math.sin(angle))]);
    this.shownLinks = "";
  }

  drawStep(subject, step, time, chosen) {
    const clients = subject.clientsOf(step);
    if (subject !== this.subject || clients.length !== this.clientCount) {
      Object.assign(this, { subject, clientCount: clients.length });
      this.layout(this.groups.length);
    }
    // All arcs use the same scale, so a shorter timeout has a shorter arc.
    const timerOf = (node) => (node.up && node.role !== "leader" && node.timer) || [0, 0];
    const longest = Math.max(1, ...Object.values(step.nodes).map(timerOf).map(([set, due]) => due - set));
    this.draw(step, chosen, (node) => (0.9 * (timerOf(node)[1] - time)) / longest);
    show(this.clients, clients.map((client, i) => this.makeClient(client, i)));
  }

  // ---- nodes

  wordsOf(node) {
    return node.up ? this.subject.wordsOf(node, this.groups.length) : { role: node.removed ? "removed" : "down" };
  }

  makeNode(id) {
    const group = super.makeNode(id);
    group.parts.below.before((group.parts.plate = draw("rect", { class: "plate" })));
    return group;
  }

  drawWords(id, group) {
    super.drawWords(id, group);
    const { below, plate } = group.parts;
    const text = below.textContent.length > MAX_LABEL ? `${below.textContent.slice(0, MAX_LABEL - 1)}…` : below.textContent;
    change(below, { y: RADIUS + 5 }, text);
    change(plate, boxOf(text, RADIUS + 1));
  }

  // ---- clients

  /// The arrow points to the node while the request is pending, and back to the client after the response.
  makeClient({ name, node, request, answer, state }, i) {
    const column = (i + 1) % this.clientCount; // clockwise, like the nodes
    const x = 1 + CLIENT.width / 2 + (column * (this.width - CLIENT.width - 2)) / Math.max(this.clientCount - 1, 1);
    const y = 1 + CLIENT.height / 2;
    const title = request.length > 8 ? [] : [`${name} `];
    return draw("g", { class: `client ${state}` },
      ...(this.places[node - 1] ? [this.makeArrow([x, y], this.places[node - 1], state === "done")] : []),
      draw("rect", { x: x - CLIENT.width / 2, y: 1, ...CLIENT, rx: 8 }),
      draw("text", { x, y: y - 3 }, ...title, draw("tspan", {}, request)),
      draw("text", { x, y: y + 13, class: "answer" }, answer));
  }

  makeArrow([x, y], [nodeX, nodeY], isBack) {
    const angle = Math.atan2(nodeY - y, nodeX - x);
    const begin = 3 + Math.min(CLIENT.width / Math.abs(Math.cos(angle)), CLIENT.height / Math.abs(Math.sin(angle))) / 2;
    const end = Math.hypot(nodeX - x, nodeY - y) - (RADIUS + 5) * this.scale;
    return draw("g", { transform: `translate(${x} ${y}) rotate(${(180 * angle) / Math.PI})` },
      draw("path", { class: "shaft", d: `M${begin} 0H${end}` }), draw("path", { d: isBack ? `M${begin + 7} -5l-7 5 7 5` : `M${end - 7} -5l7 5-7 5` }));
  }

  // ---- messages

  drawFlights(run, step, time, chosen) {
    const flights = [...step.flights].map((id) => run.flights.get(id)).filter((flight) => flight.sent <= time).map((flight) => {
      const end = flight.gone ?? (step.free ? flight.due : Infinity);
      const part = end === Infinity || isStill.matches ? 0.5 : Math.min((time - flight.sent) / Math.max(end - flight.sent, 0.1), 1);
      return { ...flight, part: 0.2 + 0.6 * part * (flight.isLost ? 0.5 : 1) };
    });
    this.drawMessages(flights, step.lost, chosen);
    this.placeLabels(flights);
  }

  makeMessage(flight, color) {
    const group = super.makeMessage(flight, color);
    if (isHeartbeat(flight.text)) return group;
    const name = nameOfMessage(this.subject.protocol, flight.text);
    group.append((group.label = draw("g", { class: "label" }, draw("rect", boxOf(name, 0)), draw("text", { y: 4 }, name))));
    return group;
  }

  /// Places each label next to its message where it overlaps nothing, or hides it if there is no such position.
  placeLabels(flights) {
    const radius = RADIUS * this.scale;
    const spots = flights.map((flight) => this.placeOf(flight, flight.part));
    const taken = [...this.places.map(([x, y]) => [x, y + 5, radius - 2, radius + 4]), ...spots.map(([x, y]) => [x, y, 7, 7])]; // centers and half-sizes
    for (const [i, { label }] of [...this.drawn.values()].entries()) {
      if (!label) continue;
      const [[x, y], half] = [spots[i], widthOf(label.textContent) / 2];
      const isFree = ([dx, dy]) => x + dx > half && x + dx < this.width - half &&
        taken.every(([a, b, across, down]) => Math.abs(x + dx - a) > half + across || Math.abs(y + dy - b) > LABEL_HEIGHT / 2 + down);
      label.side = [label.side ?? [0, 20], [0, 20], [0, -20], [half + 13, 0], [-half - 13, 0], [half, 20], [-half, 20], [half, -20], [-half, -20]].find(isFree);
      label.toggleAttribute("hidden", !label.side);
      if (!label.side) continue;
      taken.push([x + label.side[0], y + label.side[1], half, LABEL_HEIGHT / 2]);
      change(label, { transform: `translate(${label.side})` });
    }
  }
}
