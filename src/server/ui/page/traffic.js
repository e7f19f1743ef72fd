// Draws the members and their messages as in the simulator. Real messages take under a millisecond, so the animation is
// slowed down. The UI polls once a second, and animates each second's messages during the next.

import { $, make, whole } from "./make.js";
import { ask } from "./ask.js";
import { Ring } from "./ring.js";

const TRAVEL_MS = 900;
const DELAY_MS = 1100; // slightly longer than the polling interval
const SLOT_MS = 300; // a link shows one message per slot in each direction, so that messages do not overlap

const isStill = matchMedia("(prefers-reduced-motion: reduce)");
const colors = new Map();
const colorOf = (term) => {
  if (!colors.has(term)) colors.set(term, `t${1 + (colors.size % 7)}`);
  return colors.get(term);
};
const ring = new Ring($("ring"), ({ node }) => node && $("member-rows").querySelector(`[data-member="${CSS.escape(members[node - 1].name)}"]`)?.scrollIntoView({ block: "center" }), colorOf);

let members = [];
let flights = [];
const seen = new Map(); // per member: the number of its last message, and the time of that report
let isMoving = false;

/// Draws the members from the latest cluster status.
export function showMembers(cluster) {
  const before = members;
  members = cluster.members.toSorted((one, other) => one.name.localeCompare(other.name, "en", { numeric: true }));
  if (before.map((one) => one.id).join() !== members.map((one) => one.id).join()) { // flights name members by their positions
    flights = [];
    listMessages();
  }
  const nodes = Object.fromEntries(members.map((member, i) => [i + 1, {
    name: member.name,
    up: !["never started", "down", "unreachable", "frozen"].includes(member.state),
    absence: member.state,
    role: member.id === cluster.leader ? "leader" : member.votes ? "follower" : "learner",
    term: `${member.term ?? 0}`,
    memory: { state: "", log: [] },
  }]));
  const leader = members.findIndex((member) => member.id === cluster.leader) + 1;
  const cut = members.flatMap((member, i) => (member.state === "partitioned" && leader > 0 && leader !== i + 1 ? [[leader, i + 1]] : []));
  ring.draw({ count: members.length, cut, slow: [], nodes }, null, () => 0);
}

/// Called when the serving node does not respond, which leaves the state of the others unknown.
export function forgetMembers() {
  const nodes = Object.fromEntries(members.map((member, i) => [i + 1, { name: member.name, up: true, role: "unknown", term: "0", memory: { state: "", log: [] } }]));
  if (members.length) ring.draw({ count: members.length, cut: [], slow: [], nodes }, null, () => 0);
}

/// Elections and rejections are rare and the most informative. Heartbeats and commit notifications are the least.
const interestOf = ({ text }) => (/vote|prepare|promise|epoch|refused|rejected|snapshot/.test(text) ? 2 : /^(heartbeat|commit)/.test(text) ? 0 : 1);

/// Keeps the most informative message per link and slot, aligned to the start of the slot. Never replaces one that is in flight.
export function thinOut(all, now) {
  const kept = new Map();
  for (const flight of all) {
    const begin = Math.ceil(flight.begin / SLOT_MS) * SLOT_MS;
    const slot = `${flight.from} ${flight.to} ${begin}`;
    if (!kept.has(slot) || (begin > now && interestOf(flight) > interestOf(kept.get(slot)))) kept.set(slot, { ...flight, begin });
  }
  return [...kept.values()];
}

/// Lists the same messages as text, one per link.
function listMessages() {
  const byLink = new Map(flights.toSorted((one, other) => interestOf(one) - interestOf(other)).map((one) => [`${members[one.from - 1]?.name} → ${members[one.to - 1]?.name}`, one.text]));
  $("last-messages").replaceChildren(...[...byLink].sort().map(([link, text]) => make("li", { title: text }, make("b", {}, link), " ", text)));
}

/// Fetches the messages that the members have sent since the last poll.
export async function followMessages() {
  const after = [...seen].map(([id, last]) => `${id}:${last.number}`).join();
  const answer = await ask("messages", { after });
  const now = performance.now();
  let count = 0;
  for (const member of answer.members) {
    const from = members.findIndex((one) => one.id === member.id) + 1;
    const { sent } = member;
    const last = seen.get(member.id);
    seen.set(member.id, { number: sent.count, at: sent.now });
    if (!last || !from || sent.count < last.number) continue; // first response, or the member has restarted
    count += ((sent.count - last.number) * 1000) / Math.max(sent.now - last.at, 1);
    for (const [number, id, at, text] of sent.messages) {
      const to = members.findIndex((one) => one.id === id) + 1;
      const begin = now + DELAY_MS - Math.min(sent.now - at, DELAY_MS);
      if (to) flights.push({ id: `${from}.${number}`, from, to, text, begin, term: `${members[from - 1].term ?? 0}` });
    }
  }
  flights = thinOut(flights, now);
  listMessages();
  $("traffic").textContent = `${whole(Math.round(count))} messages/s in the etcd group (sampled). Dot: heartbeat. Box: log entries. ?: request. ✓ and ✗: responses.`;
  if (!isMoving && flights.length) requestAnimationFrame(move);
}

function move(now) {
  flights = flights.filter((flight) => now - flight.begin < TRAVEL_MS);
  const present = flights.filter((flight) => flight.begin <= now && (!isStill.matches || now - flight.begin < SLOT_MS));
  for (const flight of present) flight.part = isStill.matches ? 0.5 : (now - flight.begin) / TRAVEL_MS;
  ring.drawMessages(present, [], null);
  isMoving = flights.length > 0;
  if (isMoving) requestAnimationFrame(move);
}

new ResizeObserver(() => ring.resize()).observe($("ring").parentElement);
