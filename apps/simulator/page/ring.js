// Draws the nodes in a circle, with their links and the messages in flight. One SVG unit is one pixel.

import { change, draw as make } from "./elements.js";

export const RADIUS = 41;

const isRequest = (text) => /\?|^prepare|^accept in|^accept .*=/.test(text);
const isRefusal = (text) => /refused|rejected|would not/.test(text);
const isAnswer = (text) => /^(accepted|vote |pre-vote .*(granted|refused)|promise|would|rejected|refused|heartbeat answered|leader (granted|refused)|epoch \d+ (granted|refused)|has \d)/.test(text) && !/^vote\?/.test(text);
const carriesEntries = (text) => /: \d+@/.test(text);

export class Ring {
  /// `onChoose` gets {node}, {link: [a, b]} or {message: id}.
  constructor(svg, onChoose, colorOf) {
    this.svg = svg;
    this.onChoose = onChoose;
    this.colorOf = colorOf;
    this.links = make("g");
    this.messages = make("g");
    this.losses = make("g");
    this.nodes = make("g");
    this.groups = [];
    this.names = [];
    this.scale = 1; // scale factor of the nodes
    this.drawn = new Map(); // the SVG element of each message
    svg.append(this.links, this.nodes, this.messages, this.losses);
    this.resize();
  }

  /// Call this when the width of the container changes.
  resize() {
    this.width = Math.max(300, this.svg.parentElement.clientWidth - 28);
    this.layout(this.groups.length);
  }

  nameOf(id) {
    return this.names[id] || `n${id}`;
  }

  layout(count) {
    const width = this.width;
    const height = Math.max(330, Math.min(420, width * 0.7));
    this.svg.setAttribute("viewBox", `0 0 ${width} ${height}`);
    const across = Math.min(width / 2 - RADIUS - 8, 250);
    const angles = Array.from({ length: count }, (_, i) => (2 * Math.PI * i) / count - Math.PI / 2);
    const lowest = Math.max(0, ...angles.map(Math.sin)); // the top of the circle is at -1
    const edge = RADIUS + 24;
    const down = (height - 2 * edge) / (1 + lowest);
    this.places = angles.map((angle) => [width / 2 + across * Math.cos(angle), edge + down * (1 + Math.sin(angle))]);
    if (count === 1) this.places = [[width / 2, height / 2]];
    this.middle = height / 2;
    this.shownLinks = "";
  }

  /// Clickable elements are reused between steps. Replacing one in the middle of a click would lose the click.
  draw(step, chosen, timerPart) {
    if (step.count !== this.groups.length) {
      this.groups = Array.from({ length: step.count }, (_, i) => this.makeNode(i + 1));
      this.nodes.replaceChildren(...this.groups);
      this.layout(step.count);
    }
    this.drawLinks(step, chosen);
    for (const [id, node] of Object.entries(step.nodes)) this.names[id] = node.name; // only members of a real cluster have names
    for (const [id, node] of Object.entries(step.nodes)) this.drawNode(Number(id), node, chosen, timerPart);
  }

  drawLinks(step, chosen) {
    const shown = JSON.stringify([step.cut, step.slow, chosen?.link]);
    if (shown === this.shownLinks) return;
    this.shownLinks = shown;
    const has = (links, a, b) => links.some(([from, to]) => from === a && to === b);
    const links = [];
    for (let a = 1; a <= step.count; ++a) {
      for (let b = a + 1; b <= step.count; ++b) {
        const [[x1, y1], [x2, y2]] = [this.places[a - 1], this.places[b - 1]];
        const isCut = has(step.cut, a, b) || has(step.cut, b, a);
        const isChosen = chosen?.link?.[0] === a && chosen.link[1] === b;
        const state = `${isCut ? " cut" : ""}${has(step.slow, a, b) ? " slow" : ""}${isChosen ? " chosen" : ""}`;
        const touch = make("line", { x1, y1, x2, y2, class: "touch", "data-link": `${a} ${b}` }, make("title", {}, `Link n${a} – n${b}`));
        touch.addEventListener("click", () => this.onChoose({ link: [a, b] }));
        links.push(make("line", { x1, y1, x2, y2, class: `link${state}` }), touch);
      }
    }
    this.links.replaceChildren(...links);
  }

  makeNode(id) {
    const text = (kind) => make("text", { class: kind });
    const timer = make("circle", { r: RADIUS - 6, class: "timer", transform: "rotate(-90)" });
    const parts = { disc: make("circle", { r: RADIUS }), timer, name: text("name"), role: text("role"), term: text("role term"), below: text("small") };
    const inside = make("g", { class: "inside" }, ...Object.values(parts).flatMap((one) => [one, " "])); // spaces make the text match the aria-label
    const group = make("g", { tabindex: 0, role: "button", "data-node": id }, make("circle", { r: RADIUS + 7, class: "halo" }), inside);
    group.parts = parts;
    const choose = () => this.onChoose({ node: id });
    group.addEventListener("click", choose);
    group.addEventListener("keydown", (event) => {
      if (event.key !== "Enter" && event.key !== " ") return;
      event.preventDefault();
      event.stopPropagation();
      choose();
    });
    return group;
  }

  drawNode(id, node, chosen, timerPart) {
    const group = this.groups[id - 1];
    const [place, isChosen] = [this.places[id - 1], chosen?.node === id];
    if (group.node !== node || group.place !== place || group.isChosen !== isChosen) this.drawWords(id, Object.assign(group, { node, place, isChosen }));
    const left = timerPart(node);
    const length = 2 * Math.PI * (RADIUS - 6);
    group.parts.timer.toggleAttribute("hidden", left <= 0);
    change(group.parts.timer, { "stroke-dasharray": `${(length * left).toFixed(1)} ${length.toFixed(1)}` });
  }

  /// Returns a node's labels and its color key.
  wordsOf(node) {
    if (!node.up) return { role: "down", below: node.absence };
    return node.term === "0" ? { role: node.role } : { role: node.role, term: `term ${node.term}`, color: node.term };
  }

  /// Redraws a node's labels.
  drawWords(id, group) {
    const { node, place: [x, y], isChosen, parts } = group;
    const { role = "", term = "", below = "", color } = this.wordsOf(node);
    const attributes = {
      class: `node ${node.up ? node.role : "down"}${color ? " on" : ""}${isChosen ? " chosen" : ""}`,
      transform: `translate(${x} ${y}) scale(${this.scale})`,
      "aria-label": [this.nameOf(id), role, term, below].filter(Boolean).join(", "),
      "aria-pressed": isChosen,
    };
    change(group, attributes);
    change(parts.disc, { class: `disc ${color ? this.colorOf(color) : "t0"}` });
    change(parts.name, { y: role ? -7 : 6 }, this.nameOf(id));
    change(parts.role, { y: 9 }, role);
    change(parts.term, { y: 23 }, term);
    change(parts.below, { y: y < this.middle ? -RADIUS - 10 : RADIUS + 19 }, below);
  }

  /// `flights`: [{id, from, to, text, term, part}], where `part` is the fraction traveled. `lost` messages are drawn as crosses.
  /// Message elements are reused, because creating hundreds of them in every frame is too slow.
  drawMessages(flights, lost, chosen) {
    const before = this.drawn;
    this.drawn = new Map();
    for (const flight of flights) {
      const color = this.colorOf(flight.term);
      const key = `${flight.id} ${flight.from} ${flight.to} ${color} ${flight.text}`;
      let group = before.get(key);
      if (group) before.delete(key);
      else this.messages.append((group = this.makeMessage(flight, color)));
      this.drawn.set(key, group);
      const [x, y] = this.placeOf(flight, flight.part);
      group.setAttribute("transform", `translate(${x.toFixed(1)} ${y.toFixed(1)})`);
      group.classList.toggle("chosen", chosen?.message === flight.id);
    }
    for (const group of before.values()) group.remove();
    const crosses = lost.filter((one) => this.places[one.from - 1] && this.places[one.to - 1]).map((one) => {
      const [x, y] = this.placeOf(one, 0.5);
      return make("path", { d: `M${x - 8} ${y - 8}l16 16m0-16l-16 16`, class: "loss" }, make("title", {}, `lost: ${one.text}`));
    });
    if (crosses.length || this.losses.childElementCount) this.losses.replaceChildren(...crosses);
  }

  placeOf(flight, part) {
    const [[x1, y1], [x2, y2]] = [this.places[flight.from - 1], this.places[flight.to - 1]];
    const length = Math.hypot(x2 - x1, y2 - y1) || 1;
    const [dx, dy] = [(x2 - x1) / length, (y2 - y1) / length];
    const way = RADIUS + part * (length - 2 * RADIUS);
    return [x1 + dx * way - dy * 8, y1 + dy * way + dx * 8]; // each direction uses its own side of the link
  }

  makeMessage(flight, colorClass) {
    const isRoutine = /^heartbeat|^copy behind \d+$|^has \d/.test(flight.text);
    const group = make("g", { class: `message${isAnswer(flight.text) ? " answer" : ""}${isRoutine ? " routine" : ""}` });
    const color = `body ${colorClass}`;
    if (isRoutine) {
      group.append(make("circle", { r: 5, class: color }));
    } else if (carriesEntries(flight.text) || flight.text.startsWith("write ")) {
      group.append(make("rect", { x: -10, y: -7, width: 20, height: 14, rx: 3, class: color }));
    } else {
      group.append(make("circle", { r: 8.5, class: color }));
      const sign = isRefusal(flight.text) ? "M-3-3 3 3M3-3-3 3" : isAnswer(flight.text) ? "M-4 0-1 3 4-3" : isRequest(flight.text) ? "M-2.5-2.5a2.5 2.5 0 1 1 2.5 3v1M0 4v.4" : "";
      if (sign) group.append(make("path", { d: sign, class: "sign" }));
    }
    group.append(make("title", {}, `${this.nameOf(flight.from)} → ${this.nameOf(flight.to)}: ${flight.text}`));
    group.addEventListener("pointerdown", () => this.onChoose({ message: flight.id }));
    return group;
  }
}
