// Playback controls: buttons, keyboard shortcuts and the slider.

import { change, draw } from "../elements.js";
import { leader } from "../runs/facts.js";
import { $ } from "./controls.js";
import { colorOf } from "./table.js";

const KEYS = { ArrowRight: "forward", ArrowLeft: "back", Home: "first", n: "jump", N: "jump", " ": "play" };

export function connectTime(player) {
  $("play").addEventListener("click", () => player.setRunning(!player.isRunning));
  $("first").addEventListener("click", () => player.goTo(0));
  $("back").addEventListener("click", () => player.goTo(player.at - 1));
  $("forward").addEventListener("click", () => player.goTo(player.at + 1));
  $("jump").addEventListener("click", () => player.jump());
  $("slider").addEventListener("input", () => player.goTo(Number($("slider").value)));
  addEventListener("keydown", (event) => {
    const isTaken = event.target.matches("input, select, .rows, #transcript-lines") || (event.key === " " && event.target.matches("button, summary"));
    if (!player.step || !KEYS[event.key] || isTaken || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    $(KEYS[event.key]).click();
  });
}

/// Draws the leaders over time, and a mark for each action.
function drawBands(run) {
  const bands = (run.bands ??= { seen: 0, places: [], marks: "", color: "" });
  if (bands.seen > run.last && $("bands").run === run) return;
  for (; bands.seen <= run.last; ++bands.seen) {
    const step = run.steps[bands.seen];
    const term = leader(step)?.term;
    const color = term ? colorOf(term) : "";
    if (color !== bands.color) bands.places.push([bands.seen, (bands.color = color)]);
    if (step.isAction) bands.marks += `M${bands.seen} 0v10`;
  }
  const ends = [...bands.places.slice(1).map(([from]) => from), run.last];
  const items = bands.places.map(([x, color], i) => color && draw("rect", { x, width: Math.max(ends[i] - x, run.last / 300), height: 10, class: color }));
  $("bands").run = run;
  $("bands").setAttribute("viewBox", `0 0 ${Math.max(run.last, 1)} 10`);
  $("bands").replaceChildren(...items.filter(Boolean), draw("path", { d: bands.marks, class: "mark" }));
}

export function drawTime({ run, at, isRunning, isAtEnd }) {
  drawBands(run);
  change($("slider"), { max: run.last, "aria-valuetext": `step ${at}` });
  $("slider").value = at;
  $("back").disabled = $("first").disabled = at === 0;
  $("forward").disabled = $("jump").disabled = isAtEnd;
  change($("play"), {}, isRunning ? "Pause" : "Run");
}
