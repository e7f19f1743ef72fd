// The members in a circle, and the messages between them, as on the page Play. A message needs less than a millisecond, so
// it is shown slower than it was. The page asks once a second; what came in that second travels in the next.

import { $, whole } from "./make.js";
import { ask } from "./ask.js";
import { isUp } from "./members.js";
import { Ring } from "./ring.js";

const TRAVEL_MS = 700;
const DELAY_MS = 1100; // a little more than the time between two questions
const MOST = 300; // on their way at once

const isStill = matchMedia("(prefers-reduced-motion: reduce)");
const colors = new Map();
const colorOf = (term) => {
  if (!colors.has(term)) colors.set(term, `t${1 + (colors.size % 7)}`);
  return colors.get(term);
};
const ring = new Ring($("ring"), ({ node }) => node && $("cards").querySelector(`[data-member="${CSS.escape(members[node - 1].name)}"]`)?.scrollIntoView({ block: "center" }), colorOf);

let members = [];
let flights = []; // by the time when they begin
const seen = new Map(); // for each member, the number of its last message, and of all
let isMoving = false;

/// Draws the members as the last answer about the cluster has them.
export function showMembers(cluster) {
  members = cluster.members.toSorted((one, other) => one.name.localeCompare(other.name, "en", { numeric: true }));
  const nodes = Object.fromEntries(members.map((member, i) => [i + 1, {
    name: member.name,
    up: isUp(member),
    absence: member.started ? "no answer" : "never started", // its memory may well be there
    role: member.id === cluster.leader ? "leader" : member.votes ? "follower" : "learner",
    term: `${member.term ?? 0}`,
    memory: { state: "", log: [] },
  }]));
  ring.draw({ count: members.length, cut: [], slow: [], nodes }, null, () => 0);
}

/// The node that serves the page does not answer, so nothing is known of the others.
export function forgetMembers() {
  const nodes = Object.fromEntries(members.map((member, i) => [i + 1, { name: member.name, up: true, role: "unknown", term: "0", memory: { state: "", log: [] } }]));
  if (members.length) ring.draw({ count: members.length, cut: [], slow: [], nodes }, null, () => 0);
}

/// Takes what the members have sent since the last question.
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
    if (!last || !from || sent.count < last.number) continue; // the first answer, or it has started again
    count += ((sent.count - last.number) * 1000) / Math.max(sent.now - last.at, 1);
    for (const [number, id, at, text] of sent.messages) {
      const to = members.findIndex((one) => one.id === id) + 1;
      const begin = now + DELAY_MS - Math.min(sent.now - at, DELAY_MS);
      if (to) flights.push({ id: `${from}.${number}`, from, to, text, begin, term: `${members[from - 1].term ?? 0}` });
    }
  }
  flights.sort((one, other) => one.begin - other.begin);
  $("traffic").textContent = `${whole(Math.round(count))} messages a second${count > 100 ? ", of which some are shown" : ""}. Dot: heartbeat. Box: log entries. ?: request. ✓ and ✗: answers.`;
  if (!isMoving && flights.length) requestAnimationFrame(move);
}

function move(now) {
  flights = flights.filter((flight) => now - flight.begin < TRAVEL_MS);
  const present = flights.filter((flight) => flight.begin <= now).slice(0, MOST);
  for (const flight of present) flight.part = isStill.matches ? 0.5 : (now - flight.begin) / TRAVEL_MS;
  ring.drawMessages(present, [], null);
  isMoving = flights.length > 0;
  if (isMoving) requestAnimationFrame(move);
}

new ResizeObserver(() => ring.resize()).observe($("ring").parentElement);
