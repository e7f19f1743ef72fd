// The map of ranges over nodes: a row for each node, and the keys from left to right. Neighbouring ranges share a column.
// It shows one key space at a time.

import { $, bytes, count, draw, make, whole } from "./make.js";
import { ask } from "./ask.js";

const COLUMN_PX = 7;
const WELL = ["ok", "moving", "merging"];

const SPACES = ["raw", "txn"];

let spaces = []; // the key spaces that the member serves; null: not known yet
let part = { first: 0, count: 0 }; // the ranges that are shown; a count of 0 means all
let map = null;

const chosen = () => Math.min(Number($("range-column").value), map.columns.length - 1);

/// A bar in each column, as one path. `height` gives 0 to 1; what is not 0 stays visible.
function bars(name, height, fromTop = false) {
  const bar = (column, i) => {
    const size = height(column) && Math.max(height(column), 0.1);
    return size ? `M${i} ${fromTop ? 0 : 1 - size}h.9v${size}h-.9z` : "";
  };
  return draw("path", { class: name, d: map.columns.map(bar).join("") });
}

function row(title, facts, isSilent, ...layers) {
  const width = map.columns.length;
  const choose = (event) => {
    const box = event.currentTarget.getBoundingClientRect();
    $("range-column").value = Math.floor(((event.clientX - box.left) / box.width) * width);
    show();
  };
  const frame = draw("rect", { class: "chosen", x: chosen(), y: 0, width: 0.9, height: 1 });
  const strip = draw("svg", { viewBox: `0 0 ${width} 1`, preserveAspectRatio: "none", "aria-hidden": "true", onclick: choose }, ...layers, frame);
  return make("div", { class: isSilent && "silent" }, make("p", {}, ...title, " ", make("br"), facts), strip);
}

function rowOfNode(node, index) {
  const share = (kind) => (column) => column.cells[index][kind] / column.ranges;
  const notes = [node.state !== "up" && node.state, node.is_draining && "draining", node.zone, node.host].filter(Boolean);
  const title = [make("b", {}, node.name), notes.length ? ` (${notes.join(", ")})` : ""];
  const facts = `${count(node.replicas, "replica")}, ${count(node.leaders, "leader")}, ${bytes(node.size_bytes)}`;
  return row(title, facts, node.state !== "up", bars("replica", share(0)), bars("leader", share(1)), bars("arriving", (column) => (share(2)(column) ? 0.3 : 0), true));
}

function rowOfHeat() {
  const most = Math.max(1, ...map.columns.map((column) => column.load));
  const load = map.columns.reduce((sum, column) => sum + column.load, 0);
  return row([make("b", {}, "Heat")], `${count(load, "request")} a second`, false, bars("heat", (column) => column.load / most), bars("unwell", (column) => (WELL.includes(column.state) ? 0 : 0.3), true));
}

function describe(column) {
  const from = column.start ? `from the key ${column.start}` : "from the first key";
  const holders = (kind) => map.nodes.filter((_, i) => column.cells[i][kind]).map((node) => node.name).sort().join(", ") || "no node";
  const figures = `${bytes(column.size_bytes)}, ${count(column.load, "request")} a second`;
  if (column.ranges === 1) return `Range ${column.id}, ${from}: ${column.state}; on ${holders(0)}, led by ${holders(1)}; ${figures}.`;
  return `${count(column.ranges, "range")}, ${from}: ${figures}${column.state === "ok" ? "" : `; the state of some is "${column.state}"`}.`;
}

function show() {
  const isPart = map.count < map.total;
  const steps = map.step_count ? `${count(map.step_count, "step")} under way.` : "Nothing is moving.";
  $("range-count").textContent = `${count(map.total, "range")} on ${count(map.nodes.length, "node")}. ${steps}${isPart ? ` The map shows ${whole(map.count)} of the ranges.` : ""}`;
  if (!map.columns.length) return;
  $("range-column").max = map.columns.length - 1;
  const rows = map.nodes.map((node, i) => [node.name, rowOfNode(node, i)]).sort(([a], [b]) => a.localeCompare(b, "en", { numeric: true }));
  $("range-map").replaceChildren(rowOfHeat(), ...rows.map(([, element]) => element));
  $("range-about").textContent = describe(map.columns[chosen()]);
  $("range-closer").disabled = map.count === map.columns.length;
  $("range-all").disabled = !isPart;
  const more = map.step_count - map.steps.length;
  $("range-steps").replaceChildren(...[...map.steps, ...(more ? [`and ${whole(more)} more`] : [])].map((text) => make("li", {}, text)));
}

/// The next followRanges() asks which key spaces the member serves.
export function lookForRanges() {
  spaces = null;
}

/// Of two key spaces, the map begins with the one that has more ranges.
async function findSpaces() {
  const totals = await Promise.all(SPACES.map(async (space) => (await ask("ranges", { space, count: 1 }))?.total ?? -1));
  spaces = SPACES.filter((_, i) => totals[i] >= 0);
  $("range-space").value = SPACES[totals.indexOf(Math.max(...totals))];
  $("range-spaces").hidden = spaces.length < 2;
}

async function askForMap(asked) {
  if (spaces === null) await findSpaces();
  if (!spaces?.length) return null;
  const width = $("range-map").querySelector("svg")?.clientWidth || $("state").clientWidth * 0.3; // a low guess, before the first map
  return ask("ranges", { ...asked, space: $("range-space").value, columns: Math.max(20, Math.floor(width / COLUMN_PX)) });
}

export async function followRanges() {
  const asked = part;
  const answer = await askForMap(asked).catch((error) => {
    $("range-count").textContent = `The map is not up to date: ${error.message}`;
  });
  if (answer === undefined || asked !== part) return; // it has failed, or somebody has zoomed meanwhile
  $("ranges").hidden = $("to-ranges").hidden = answer === null;
  map = answer;
  if (map) show();
}

function zoom(wanted) {
  part = wanted;
  followRanges();
}

$("range-column").addEventListener("input", show);
$("range-space").addEventListener("change", () => zoom({ first: 0, count: 0 }));
$("range-all").addEventListener("click", () => zoom({ first: 0, count: 0 }));
$("range-closer").addEventListener("click", () => {
  const middle = map.first + ((chosen() + 0.5) * map.count) / map.columns.length;
  const shown = Math.max(map.columns.length, Math.ceil(map.count / 10));
  const first = Math.max(0, Math.min(Math.round(middle - shown / 2), map.total - shown));
  $("range-column").value = Math.floor(((middle - first) / shown) * map.columns.length);
  zoom({ first, count: shown });
});
