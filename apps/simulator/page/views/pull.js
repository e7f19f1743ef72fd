// Dragging a link: a short drag slows it, and a long drag cuts it. A label shows the effect during the drag.

import { change, draw } from "../elements.js";

const SHORT = 10; // pixels; a shorter drag counts as a click
const LONG = 75;
const ABOVE = 40; // keeps the label clear of the pointer or finger

export class Pull {
  /// `offer(link, isLong)` returns the effect of releasing: [label, action], with no action if nothing would happen.
  constructor(ring, offer, act) {
    Object.assign(this, { ring, offer, act, link: null });
    this.string = draw("path", { hidden: "" });
    this.words = draw("text", { y: 5 });
    this.back = draw("rect", { y: -14, height: 28, rx: 7 });
    this.label = draw("g", { class: "offer", hidden: "" }, this.back, this.words);
    ring.nodes.before(this.string);
    ring.svg.append(this.label);
    ring.svg.addEventListener("pointerdown", (event) => this.begin(event));
    ring.svg.addEventListener("pointermove", (event) => event.pointerId === this.pointer && this.move(event));
    ring.svg.addEventListener("pointerup", (event) => event.pointerId === this.pointer && this.end(this.action));
    ring.svg.addEventListener("pointercancel", (event) => event.pointerId === this.pointer && this.end());
  }

  placeOf(event) {
    const { x, y } = new DOMPoint(event.clientX, event.clientY).matrixTransform(this.ring.svg.getScreenCTM().inverse());
    return [x, y];
  }

  begin(event) {
    const { link } = event.target.dataset;
    if (!link || event.button !== 0 || this.link) return;
    this.link = link.split(" ").map(Number);
    this.pointer = event.pointerId;
    this.from = this.placeOf(event);
  }

  move(event) {
    if (!event.buttons) return this.end(); // the button was released outside
    const [x, y] = this.placeOf(event);
    const way = Math.hypot(x - this.from[0], y - this.from[1]);
    if (way < SHORT && this.string.hasAttribute("hidden")) return;
    this.ring.svg.setPointerCapture(event.pointerId); // the drag may leave the SVG, and must not count as a click
    const [words, action] = way < SHORT ? ["Release to cancel"] : this.offer(this.link, way >= LONG);
    this.action = action;
    const [[x1, y1], [x2, y2]] = this.link.map((node) => this.ring.places[node - 1]);
    this.show(true);
    change(this.string, { d: `M${x1} ${y1}L${x} ${y}L${x2} ${y2}`, class: `string ${action?.split(" ")[0] ?? ""}` });
    change(this.words, {}, words);
    const half = this.words.getComputedTextLength() / 2 + 10;
    change(this.back, { x: -half, width: 2 * half });
    change(this.label, { transform: `translate(${Math.max(half, Math.min(x, this.ring.width - half))} ${Math.max(y - ABOVE, 15)})` });
  }

  show(yes) {
    for (const one of [this.string, this.label]) one.toggleAttribute("hidden", !yes);
  }

  end(action) {
    const { link } = this;
    this.link = this.pointer = this.action = null;
    this.show(false);
    if (action) this.act(link, action);
  }
}
