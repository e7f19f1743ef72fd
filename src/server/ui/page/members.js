// The state of the cluster in one sentence, its figures, and a card for each member.

import { $, bytes, clock, list, make, span, whole } from "./make.js";
import { change } from "./ask.js";

let before = null; // the answer before, for rates
let mayMove = false;

const nameOf = (cluster, id) => cluster.members.find((member) => member.id === id)?.name || id;

/// How bad it is, and the sentence.
function judge(cluster) {
  const leader = nameOf(cluster, cluster.leader);
  const silent = cluster.members.filter((member) => !member.answers && member.started).map((member) => member.name);
  const up = `${cluster.reachable} of ${cluster.voters} voting members are up, ${cluster.needed} are needed`;
  if (!cluster.leader) return ["bad", `No leader: nothing can be written. ${up}.`];
  if (cluster.alarms.length) return ["bad", `Writes are refused: alarm ${list(cluster.alarms.map((alarm) => `${alarm.name} of ${alarm.member}`))}.`];
  if (silent.length) {
    const risk = cluster.reachable <= cluster.needed ? " If one more fails, nothing can be written." : "";
    return ["warn", `${leader} leads, but ${list(silent)} ${silent.length > 1 ? "do" : "does"} not answer: ${up}.${risk}`];
  }
  return ["good", `${leader} leads, and all members answer.`];
}

function reason(cluster) {
  if (!cluster.leader_since) return "";
  const since = `since ${clock(cluster.leader_since)} (${span(Date.now() - cluster.leader_since)})`;
  if (!cluster.leader) return `Without a leader ${since}.`;
  return `It leads ${since}, in term ${cluster.term}.${cluster.leader_cause ? ` Reason for the election: ${cluster.leader_cause}.` : ""}`;
}

function writesPerSecond(cluster) {
  const passed = before ? (cluster.at - before.at) / 1000 : 0;
  return passed > 0 && cluster.commit >= before.commit ? whole(Math.round((cluster.commit - before.commit) / passed)) : "–";
}

function showFigures(cluster, leases) {
  const answering = cluster.members.filter((member) => member.answers);
  const newest = answering.reduce((one, other) => (other.revision > one.revision ? other : one));
  const figures = [
    ["Log entries a second", writesPerSecond(cluster)],
    ["Revision", whole(newest.revision)],
    ["Keys", whole(newest.keys)],
    ["Leases", leases === null ? "–" : whole(leases)],
    ["Watchers", whole(answering.reduce((sum, member) => sum + member.watchers, 0))],
    ["Database", bytes(Math.max(...answering.map((member) => member.database_bytes)))],
  ];
  $("figures").replaceChildren(...figures.map(([name, value]) => make("div", {}, make("dt", {}, name), make("dd", {}, value))));
}

function stateOf(member) {
  if (!member.started) return ["off", "never started"];
  if (!member.answers) return ["off", member.linked ? "not reached from here" : "down"];
  if (member.not_ready) return ["off", "not ready"];
  return member.role === "leader" ? ["leads", "leader"] : ["", member.role === "voter" ? "follower" : member.role];
}

function lagOf(cluster, member) {
  if (member.match === undefined || !member.answers) return null;
  const behind = Math.max(0, cluster.commit - member.match);
  return behind === 0 ? "up to date" : `${whole(behind)} ${behind === 1 ? "entry" : "entries"} behind`;
}

/// The page of that member itself: also a way on when this node does not answer any more.
function placeOf(member) {
  const url = member.client_urls.find((one) => /^https?:\/\//.test(one));
  const text = member.endpoint || url || "";
  return make("p", { class: "place" }, url && member.answers ? make("a", { href: `${url}/ui`, rel: "noreferrer" }, text) : text);
}

function card(cluster, member) {
  const [kind, state] = stateOf(member);
  const rows = member.answers
    ? [
        ["Log", lagOf(cluster, member)],
        ["Committed", whole(member.commit)],
        ["Applied", whole(member.applied)],
        ["Database", bytes(member.database_bytes) + (member.quota_bytes ? ` of ${bytes(member.quota_bytes)}` : "")],
        ["Disk free", member.disk_bytes ? `${bytes(member.disk_free_bytes)} of ${bytes(member.disk_bytes)}` : null],
        ["Watchers", whole(member.watchers)],
        ["Version", member.version],
      ]
    : [["Peer URL", member.peer_urls.join(", ")]];
  rows.push(["In ZooKeeper's tree", member.zookeeper]); // only if weights decide there, or it has observers
  return make(
    "li",
    { class: `card ${kind}`, "data-member": member.name },
    make("h3", {}, member.name, " ", make("span", { class: "state" }, state)),
    placeOf(member),
    make("dl", {}, ...rows.filter(([, value]) => value).map(([name, value]) => make("div", {}, make("dt", {}, name), make("dd", {}, value)))),
    ...[...(member.not_ready ? [member.not_ready] : []), ...(member.warnings || [])].map((text) => make("p", { class: "warning" }, text)),
  );
}

/// The voters that could lead. The list stays as it is while nothing changes, because somebody may be choosing.
function offerLeaders(cluster) {
  const others = cluster.members.filter((member) => member.answers && member.votes && member.id !== cluster.leader);
  const ids = others.map((member) => member.id).join();
  $("move").hidden = !mayMove || !ids;
  const select = $("new-leader");
  if (select.dataset.ids === ids) return;
  select.dataset.ids = ids;
  select.replaceChildren(...others.map((member) => new Option(member.name, member.id)));
}

/// This member was started with --ui-write.
export const allowMoves = () => (mayMove = true);

$("move").addEventListener("submit", async (event) => {
  event.preventDefault();
  $("moved").textContent = "";
  $("moved").textContent = await change("lead", { member: $("new-leader").value }).then(() => "Done.", (error) => error.message.replace(/^etcdserver: /, ""));
});

export function showCluster(cluster, leases) {
  const [kind, sentence] = judge(cluster);
  $("state").className = kind;
  if ($("verdict").textContent !== sentence) $("verdict").textContent = sentence;
  $("reason").textContent = reason(cluster);
  $("from").textContent = `seen from ${nameOf(cluster, cluster.asked)}`;
  showFigures(cluster, leases);
  const members = cluster.members.toSorted((one, other) => one.name.localeCompare(other.name, "en", { numeric: true }));
  $("cards").replaceChildren(...members.map((member) => card(cluster, member)));
  offerLeaders(cluster);
  before = cluster;
}

/// The node does not answer: what is shown is old.
export function showSilence(text) {
  $("state").className = "bad";
  $("verdict").textContent = text;
  $("reason").textContent = before ? `What you see is from ${clock(before.at)}.` : "";
}
