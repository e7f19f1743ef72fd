// The card for one run: its ring, table and timeline. The page has two cards, to compare runs side by side.

import { change, make } from "../elements.js";
import { isHeartbeat } from "../runs/facts.js";
import { latestRequests } from "../runs/requests.js";
import { subjectOf } from "../subjects/subject.js";
import { $, show } from "./controls.js";
import { Stage } from "./stage.js";
import { entry, showRows } from "./table.js";
import { timelineOf } from "./timeline.js";

/// Counts the messages since the last request, or since the start, excluding heartbeats.
function costOf(run, step) {
  const first = latestRequests(step)[0]?.step;
  let count = 0;
  for (let i = first ?? 0; i <= step.number; ++i) count += run.steps[i].sentCount ??= run.steps[i].nodeEvents.filter((one) => one.kind === "sent" && !isHeartbeat(one.text)).length;
  return `${count} message${count === 1 ? "" : "s"} since the ${first ? "request" : "start"}`;
}

export class ClusterView {
  constructor(card, onChoose) {
    this.card = card;
    card.append($("cluster-parts").content.cloneNode(true));
    this.stage = new Stage(this.part("ring"), onChoose);
    this.part("rows").ariaLabel = `${card.ariaLabel}: the state of each node`;
    this.resize();
  }

  part(name) {
    return this.card.querySelector(`.${name}`);
  }

  /// Sizes are read only here, because reading them forces a layout.
  resize() {
    this.stage.resize();
    this.room = [this.part("lanes").clientWidth, this.part("lanes").clientHeight];
  }

  drawStage(run, step, time, chosen) {
    this.stage.drawStep(subjectOf(run), step, time, chosen);
    this.stage.drawFlights(run, step, time, chosen);
  }

  drawTable(run, step, isRunning) {
    const subject = subjectOf(run);
    change(this.part("title"), {}, subject.title);
    change(this.part("cost"), {}, step.free ? costOf(run, step) : "");
    change(this.part("table-title"), {}, subject.tableTitle);
    show(this.part("legend"), subject.legend.map(([look, meaning]) => make("span", {}, entry("", "", { color: "t1", ...look }), meaning)));
    showRows(this.part("rows").querySelector("tbody"), subject.rowsOf(step, isRunning));
  }

  drawTimeline(run, step) {
    const parts = timelineOf(run, step, ...this.room);
    this.part("timeline").classList.toggle("empty", parts.length === 0);
    show(this.part("lanes").firstElementChild, parts);
  }
}
