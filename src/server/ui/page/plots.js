// Charts of disk latency, network latency and commit throughput over the last hour. The slider selects the time for the legends.

import { $, clock, draw, latency, make, whole } from "./make.js";
import { SAMPLE, all, colorOf, range } from "./hour.js";

const HEIGHT = 140;
const LEFT = 48;
const BOTTOM = 18;

const PLOTS = [
  { title: "Disk sync latency (max)", value: (sample) => sample.longest_sync || null, text: latency, isLatency: true },
  { title: "Peer round-trip time (max)", value: (sample) => Math.max(0, ...Object.values(sample.round_trips)) || null, text: latency, isLatency: true },
  { title: "etcd throughput (commits/s)", value: (sample) => sample.committed / (SAMPLE / 1000), text: (value) => whole(Math.round(value)), isLatency: false },
];

/// Latencies span orders of magnitude, so their axis is logarithmic.
function scaleOf(plot, highest) {
  const room = HEIGHT - BOTTOM - 8;
  if (plot.isLatency) {
    const low = 100;
    const decades = Math.max(2, Math.ceil(Math.log10(Math.max(highest, low) / low)));
    const ticks = Array.from({ length: decades + 1 }, (_, i) => low * 10 ** i);
    return { ticks, y: (value) => 8 + room * (1 - Math.log10(Math.max(value, low) / low) / decades) };
  }
  const step = 10 ** Math.floor(Math.log10(Math.max(highest, 10)));
  const top = Math.ceil(Math.max(highest, 10) / step) * step;
  return { ticks: [0, top / 2, top], y: (value) => 8 + room * (1 - value / top) };
}

export function timeAxis(width, { from, to }, height) {
  const x = (at) => LEFT + ((at - from) / (to - from)) * (width - LEFT - 4);
  const most = Math.max(1, (width - LEFT) / 50);
  const step = [1, 2, 5, 10, 20, 30, 60].find((minutes) => (to - from) / (minutes * 60e3) <= most) * 60e3;
  const marks = [];
  for (let at = Math.ceil(from / step) * step; at <= to; at += step) {
    marks.push(draw("text", { x: Math.min(Math.max(x(at), LEFT + 14), width - 16), y: height - 4, "text-anchor": "middle" }, clock(at).slice(0, 5)));
  }
  return { x, marks };
}

/// Downsamples to one point every few pixels, keeping the maximum.
function pointsOf(samples, x, value) {
  const points = [];
  for (const sample of samples) {
    const one = { at: sample.at, x: x(sample.at), value: value(sample) };
    const last = points.at(-1);
    if (one.value === null) continue;
    if (last && one.x - last.x < 4) last.value = Math.max(last.value, one.value);
    else points.push(one);
  }
  return points;
}

/// The line is interrupted where the member was down or idle. A point without neighbors is drawn as a dot.
function drawLine(points, y, color) {
  const isGapBefore = (i) => !(points[i]?.at - points[i - 1]?.at <= 6 * SAMPLE);
  const d = points.map((point, i) => `${isGapBefore(i) ? "M" : "L"}${point.x.toFixed(1)} ${y(point.value).toFixed(1)}`).join("");
  const dots = points.filter((_, i) => isGapBefore(i) && isGapBefore(i + 1));
  return [draw("path", { d, class: `line ${color}` }), ...dots.map((point) => draw("circle", { cx: point.x, cy: y(point.value), r: 2.5, class: `dot ${color}` }))];
}

/// Labels the highest latency, because a single slow write is easy to miss in an hour of data.
function drawPeak(lines, y, width) {
  const [peak] = lines.flatMap((line) => line.points.map((point) => ({ ...line, ...point }))).sort((one, other) => other.value - one.value);
  if (!peak) return [];
  const isLeft = peak.x > (LEFT + width) / 2;
  return [
    draw("circle", { cx: peak.x, cy: y(peak.value), r: 4, class: `dot ${peak.color}` }),
    draw("text", { x: peak.x + (isLeft ? -7 : 7), y: Math.max(10, y(peak.value) - 5), "text-anchor": isLeft ? "end" : "start", class: `peak ${peak.color}` }, `${peak.name}: ${latency(peak.value)}`),
  ];
}

/// The sample that covers `moment`. The latest sample applies until the next one is complete.
function near(samples, moment) {
  return samples.findLast((sample) => sample.at - SAMPLE <= moment && moment <= sample.at + 2.5 * SAMPLE);
}

function drawPlot(plot, width, time, moment) {
  const members = all();
  const values = members.flatMap((member) => member.samples.map(plot.value));
  const { ticks, y } = scaleOf(plot, Math.max(0, ...values));
  const { x, marks } = timeAxis(width, time, HEIGHT);
  const lines = members.map(({ name, samples }) => ({ name, color: `c${colorOf(name)}`, points: pointsOf(samples, x, plot.value) }));
  const legend = members.map((member) => {
    const sample = near(member.samples, moment);
    const value = sample ? plot.value(sample) : null;
    return make("span", { class: `line c${colorOf(member.name)}` }, `${member.name} `, make("b", {}, value === null ? "–" : plot.text(value)));
  });
  return make(
    "figure",
    {},
    make("figcaption", {}, plot.title, make("span", { class: "legend" }, ...legend)),
    draw(
      "svg",
      { width, height: HEIGHT, viewBox: `0 0 ${width} ${HEIGHT}`, "aria-hidden": "true" },
      ...ticks.flatMap((tick) => [
        draw("line", { x1: LEFT, x2: width, y1: y(tick), y2: y(tick), class: "tick" }),
        draw("text", { x: LEFT - 6, y: y(tick) + 4, "text-anchor": "end" }, plot.isLatency ? latency(tick).replace(/\.0+ /, " ").replace("0.10", "0.1") : whole(tick)),
      ]),
      ...marks,
      ...lines.flatMap(({ points, color }) => drawLine(points, y, color)),
      draw("line", { x1: x(moment), x2: x(moment), y1: 4, y2: HEIGHT - BOTTOM, class: "moment" }),
      ...(plot.isLatency ? drawPeak(lines, y, width) : []),
    ),
  );
}

export function showPlots() {
  const place = $("figures-of-hour");
  const slider = $("moment");
  const time = range();
  const isNow = slider.value === slider.max;
  const moment = isNow ? time.to : time.from + (slider.value / slider.max) * (time.to - time.from);
  $("moment-time").textContent = isNow ? "now" : clock(moment);
  const columns = place.clientWidth >= 600 ? 3 : 1;
  const width = Math.floor((place.clientWidth - 20 * (columns - 1)) / columns);
  if (width > 100) place.replaceChildren(...PLOTS.map((plot) => drawPlot(plot, width, time, moment)));
}

$("moment").addEventListener("input", showPlots);
$("figures-of-hour").addEventListener("pointermove", (event) => {
  const plot = event.target.closest("svg");
  if (!plot || event.pointerType === "touch") return;
  const box = plot.getBoundingClientRect();
  const share = (event.clientX - box.left - LEFT) / (box.width - LEFT - 4);
  $("moment").value = Math.round(Math.min(1, Math.max(0, share)) * Number($("moment").max));
  showPlots();
});
$("figures-of-hour").addEventListener("pointerleave", () => {
  $("moment").value = $("moment").max;
  showPlots();
});
