// The range map: one row per node, with the keys from left to right. Adjacent ranges may share a column.
// It shows one keyspace at a time.

import { $, bytes, count, draw, make, whole } from "./make.js";
import { ask } from "./ask.js";

const COLUMN_PX = 7;
const HEALTHY = ["ok", "moving", "merging"];

/// The name of each keyspace's service.
export const SERVICES = { raw: "ranges", txn: "transactions" };
const SPACES = Object.keys(SERVICES);

/// For each service, its nodes as [{name, leaders}], sorted by name. Undefined while they are unknown.
export const leaderCounts = new Map();

let spaces = []; // the keyspaces that the member serves, or null if not yet known
let part = { first: 0, count: 0 }; // the visible ranges; a count of 0 means all
let map = null;
let cutOff = null; // while the member that serves this page is partitioned: its name, and the states of all members by ID

const chosen = () => Math.min(Number($("range-column").value), map.columns.length - 1);

/// Draws one bar per column as a single path. `height` returns 0 to 1, and any nonzero value stays visible.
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
  const state = cutOff?.states.get(node.id) ?? node.state;
  const notes = [state !== "up" && state, node.is_draining && "draining", node.zone, node.host].filter(Boolean);
  const title = [make("b", {}, node.name), notes.length ? ` (${notes.join(", ")})` : ""];
  const facts = `${count(node.replicas, "replica")}, ${count(node.leaders, "leader")}, ${bytes(node.size_bytes)}`;
  return row(title, facts, state !== "up", bars("replica", share(0)), bars("leader", share(1)), bars("arriving", (column) => (share(2)(column) ? 0.3 : 0), true));
}

function rowOfHeat() {
  const most = Math.max(1, ...map.columns.map((column) => column.load));
  const load = map.columns.reduce((sum, column) => sum + column.load, 0);
  return row([make("b", {}, "Load")], `${whole(load)} requests/s`, false, bars("heat", (column) => column.load / most), bars("unhealthy", (column) => (HEALTHY.includes(column.state) ? 0 : 0.3), true));
}

function describe(column) {
  const from = column.start ? `starting at key ${column.start}` : "starting at the first key";
  const holders = (kind) => map.nodes.filter((_, i) => column.cells[i][kind]).map((node) => node.name).sort().join(", ") || "none";
  const figures = `${bytes(column.size_bytes)}, ${whole(column.load)} requests/s`;
  if (column.ranges === 1) return `Range ${column.id}, ${from}: ${column.state}; replicas ${holders(0)}; leader ${holders(1)}; ${figures}.`;
  return `${count(column.ranges, "range")}, ${from}: ${figures}${column.state === "ok" ? "" : `; worst state: "${column.state}"`}.`;
}

function show() {
  const isPart = map.count < map.total;
  const steps = map.step_count ? `${count(map.step_count, "operation")} in progress.` : "No rebalancing in progress.";
  const outdated = cutOff && `${cutOff.name} is partitioned, so the replicas, leaders and states of ranges here may be wrong. Open the web UI of another member.`;
  $("range-count").textContent = `${count(map.total, "range")} on ${count(map.nodes.length, "node")}. ${outdated ?? steps}${isPart ? ` The map shows ${whole(map.count)} of the ranges.` : ""}`;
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

/// The map is one member's own view. A partitioned member takes all others for down, so the member table knows better.
export function noteMembers(cluster) {
  const self = cluster.members.find((member) => member.id === cluster.asked);
  const stateOf = (member) => (/^(leader|follower|voter|learner)/.test(member.state) ? "up" : member.state);
  cutOff = self?.state === "partitioned" ? { name: self.name, states: new Map(cluster.members.map((member) => [member.id, stateOf(member)])) } : null;
  if (cutOff) leaderCounts.clear();
}

/// Makes the next followRanges() check which keyspaces the member serves.
export function lookForRanges() {
  spaces = null;
}

/// If there are two keyspaces, the map starts with the one that has more ranges.
async function findSpaces() {
  const totals = await Promise.all(SPACES.map(async (space) => (await ask("ranges", { space, count: 1 }))?.total ?? -1));
  spaces = SPACES.filter((_, i) => totals[i] >= 0);
  $("range-space").value = SPACES[totals.indexOf(Math.max(...totals))];
  $("range-spaces").hidden = spaces.length < 2;
}

async function askForSpace(space, query) {
  let answer;
  try {
    return (answer = await ask("ranges", { ...query, space }));
  } finally {
    leaderCounts.set(SERVICES[space], cutOff ? undefined : answer?.nodes.toSorted((a, b) => a.name.localeCompare(b.name, "en", { numeric: true })));
  }
}

async function askForMap(asked) {
  if (spaces === null) await findSpaces();
  if (!spaces?.length) return null;
  const width = $("range-map").querySelector("svg")?.clientWidth || $("state").clientWidth * 0.3; // a low estimate until the first map is drawn
  const shown = $("range-space").value;
  await Promise.allSettled(spaces.filter((space) => space !== shown).map((space) => askForSpace(space, { count: 1 }))); // for the leader counts
  return askForSpace(shown, { ...asked, columns: Math.max(20, Math.floor(width / COLUMN_PX)) });
}

export async function followRanges() {
  const asked = part;
  const answer = await askForMap(asked).catch((error) => {
    $("range-count").textContent = `Could not refresh the map: ${error.message}`;
    throw error;
  });
  if (asked !== part) return; // the user has zoomed since
  $("ranges").hidden = $("to-ranges").hidden = answer === null;
  map = answer;
  if (map) show();
}

function zoom(wanted) {
  part = wanted;
  followRanges().catch(() => {}); // it has shown the error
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
