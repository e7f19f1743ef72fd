// The state of the cluster in one sentence, its figures, and a card for each member.

import { $, bytes, clock, list, make, span, whole } from "./make.js";
import { change } from "./ask.js";

let before = null; // the answer before, for rates
let mayMove = false;
let findings = 0;

const nameOf = (cluster, id) => cluster.members.find((member) => member.id === id)?.name || id;

/// A member whose clients use a unix socket cannot be asked from here. Then the word of the others counts.
export const isUp = (member) => member.answers || (!member.can_be_asked && member.linked);

/// How bad it is, and the sentence. It is good only if no rule has found anything.
function judge(cluster) {
  const leader = nameOf(cluster, cluster.leader);
  const silent = cluster.members.filter((member) => !isUp(member) && member.started && !member.linked).map((member) => member.name);
  const up = `${cluster.reachable} of ${cluster.voters} voting members are up, ${cluster.needed} are needed`;
  const [worst] = cluster.problems;
  if (!cluster.leader) return ["bad", `No leader: nothing can be written. ${up}.`];
  if (worst?.urgency === "now") return ["bad", `${leader} leads, but ${worst.headline}.`];
  if (silent.length && cluster.problems.some((one) => one.kind === "member_silent")) {
    const risk = cluster.services.some((service) => !service.survives_failure) ? " If one more fails, nothing can be written." : "";
    return ["warn", `${leader} leads, but ${list(silent)} ${silent.length > 1 ? "do" : "does"} not answer: ${up}.${risk}`];
  }
  if (worst) return ["warn", `${leader} leads, but ${worst.headline}.`];
  if (findings) return ["warn", `${leader} leads, and all members answer. ${findings === 1 ? "One thing needs" : `${findings} things need`} attention.`];
  return ["good", `${leader} leads, and all members answer.`];
}

const describeService = (service) =>
  `${service.name}: ${service.serves ? `${service.leader} leads` : "not served"}${service.voters ? `, ${service.working} of ${service.voters} voters` : ""}.`;

function showVerdict(cluster) {
  const [kind, sentence] = judge(cluster);
  $("state").className = kind;
  if ($("verdict").textContent !== sentence) $("verdict").textContent = sentence;
}

/// The doctor looks at more than the health of the members, and is asked less often.
export function noteFindings(count) {
  findings = count;
  if (before) showVerdict(before);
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
  if (!isUp(member)) return ["off", member.linked ? "not reached from here" : "down"];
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
  showVerdict(cluster);
  $("services").textContent = cluster.services.map(describeService).join(" ");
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
  $("services").textContent = "";
  for (const card of $("cards").children) {
    card.className = "card off";
    card.querySelector(".state").textContent = "unknown";
  }
  $("state").className = "bad";
  $("verdict").textContent = text;
  $("reason").textContent = before ? `What you see is from ${clock(before.at)}.` : "";
}
