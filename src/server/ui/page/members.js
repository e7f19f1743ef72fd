// A row for each member, and since when the leader leads.

import { $, bytes, cell, clock, list, make, orDash, rate, setRows, span, whole } from "./make.js";
import { change } from "./ask.js";
import { clusterTime } from "./hour.js";
import { load } from "./load.js";

let before = null; // the previous cluster status
let mayMove = false;

const nameOf = (cluster, id) => cluster.members.find((member) => member.id === id)?.name || id;

function reason(cluster) {
  if (!cluster.leader_since) return "";
  const since = `since ${clock(cluster.leader_since)} (${span(clusterTime() - cluster.leader_since)})`;
  if (!cluster.leader) return `No leader ${since}.`;
  return `Leader ${since}, term ${cluster.term}.${cluster.leader_cause ? ` Election reason: ${cluster.leader_cause}.` : ""}`;
}

/// The state of a member that works is its role.
function kindOf(member) {
  if (member.state === "leader") return "leads";
  return /^(follower|voter|learner)/.test(member.state) ? "" : "off";
}

function lagOf(cluster, member) {
  if (!member.match || !member.answers) return null;
  const behind = Math.max(0, cluster.commit - member.match);
  return behind === 0 ? "up to date" : `${whole(behind)} behind`;
}

/// Links to the member's own web UI, which is useful when this node stops responding.
function linkTo(member) {
  const url = member.client_urls.find((one) => /^https?:\/\//.test(one));
  return url && member.answers ? make("a", { href: `${url}/ui`, rel: "noreferrer" }, member.endpoint || url) : url || member.peer_urls.join(", ");
}

function row(cluster, member) {
  const kind = kindOf(member);
  const busy = member.answers ? load.ofMember(member.id) : {};
  const share = (part, all) => (all ? make("span", { title: `of ${bytes(all)}` }, bytes(part), make("small", {}, ` (${Math.round((100 * part) / all)}%)`)) : orDash(part, bytes));
  const indexes = member.answers && `committed ${whole(member.commit)}, applied ${whole(member.applied)}, revision ${whole(member.revision)}`;
  return make(
    "tr",
    { class: kind, "data-member": member.name },
    make("th", { scope: "row" }, member.name),
    cell("State", make("span", { class: "state" }, member.state)),
    cell("Log", make("span", { title: indexes }, lagOf(cluster, member) || orDash(member.commit, (index) => `at ${whole(index)}`))),
    cell("Requests/s", orDash(busy.requests, rate)),
    cell("CPU", orDash(busy.cpu, (cores) => `${Math.round(cores * 100)}%`)),
    cell("Memory", orDash(busy.memory, bytes)),
    cell("Uptime", orDash(busy.uptime, span)),
    cell("Database", share(member.database_bytes, member.quota_bytes)),
    cell("Disk free", member.disk_bytes ? share(member.disk_free_bytes, member.disk_bytes) : "–"),
    cell("Election timeout", orDash(member.election_timeout_ms, (ms) => `${whole(ms)} ms`)),
    cell("Version", member.version || "–"),
    cell("Address", linkTo(member)),
  );
}

/// Notes that apply to only some members. Members with the same note share a line.
function notesOf(members) {
  const lines = (textsOf, kind) => {
    const texts = new Set(members.flatMap(textsOf).filter(Boolean));
    return [...texts].map((text) => make("li", { class: kind }, `${list(members.filter((one) => textsOf(one).includes(text)).map((one) => one.name))}: ${text}`));
  };
  return [
    ...lines((member) => [member.not_ready, ...(member.warnings || [])], "warning"),
    ...lines((member) => [member.zookeeper && `${member.zookeeper} in the ZooKeeper ensemble`], null), // only with weights or observers
  ];
}

/// Lists the voters that could become leader. The list is rebuilt only when it changes, because the user may have it open.
function offerLeaders(cluster) {
  const others = cluster.members.filter((member) => member.answers && member.votes && member.id !== cluster.leader);
  const ids = others.map((member) => member.id).join();
  $("move").hidden = !mayMove || !ids;
  const select = $("new-leader");
  if (select.dataset.ids === ids) return;
  select.dataset.ids = ids;
  select.replaceChildren(...others.map((member) => new Option(member.name, member.id)));
}

/// Called if the member runs with --ui-write.
export const allowMoves = () => (mayMove = true);

$("move").addEventListener("submit", async (event) => {
  event.preventDefault();
  $("moved").textContent = "";
  $("moved").textContent = await change("lead", { member: $("new-leader").value }).then(() => "Leadership transferred.", (error) => error.message.replace(/^etcdserver: /, ""));
});

export function showCluster(cluster) {
  $("reason").textContent = reason(cluster);
  $("from").textContent = `served by ${nameOf(cluster, cluster.asked)}`;
  const members = cluster.members.toSorted((one, other) => one.name.localeCompare(other.name, "en", { numeric: true }));
  setRows($("member-rows"), members.map((member) => row(cluster, member)));
  $("member-notes").replaceChildren(...notesOf(members));
  $("cluster-version").textContent = cluster.version_summary ?? "";
  offerLeaders(cluster);
  before = cluster;
}

/// Marks the displayed data as stale when the node does not respond.
export function showStale(text) {
  for (const row of $("member-rows").rows) row.className = "off";
  for (const light of document.querySelectorAll(".light")) light.className = "light";
  for (const state of document.querySelectorAll("td .state, .light")) state.textContent = "unknown";
  $("state").className = "bad";
  if ($("verdict").textContent !== text) $("verdict").textContent = text;
  $("tolerance").textContent = "";
  $("reason").textContent = before ? `Last updated at ${clock(before.at)}.` : "";
}
