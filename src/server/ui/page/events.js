// Elections, restarts, snapshots, membership changes and problems: a leadership timeline, one lane per member, and an event list.

import { $, clock, draw, list, make } from "./make.js";
import { all, colorOf, range } from "./hour.js";
import { timeAxis } from "./plots.js";

const LANE = 19;
const BOTTOM = 18;
const MAX_LINES = 60;
/// In order of priority. Where symbols would overlap, only the most important is drawn. The list shows every event.
const SIGNS = { leader: "★", start: "▲", condition: "!", recovery: "✓", members: "◆", snapshot: "■", election: "●" };
const SIGN_WIDTH = 12;

let leader = ""; // from the latest cluster status
export const noteLeader = (id) => (leader = id);

/// True if a member starts an election or a leader steps down.
const losesLeader = (event) => !event.leader && (event.kind === "election" || event.kind === "leader");

/// The leader of each term, merged from all members' events, because a killed leader loses its own history. `end` is when the
/// members lost that leader. A single member can lose contact with a healthy leader, so a loss counts only if the term has ended.
export function leaderships(members, leaderNow) {
  const terms = new Map();
  for (const member of members) {
    for (const event of member.events) {
      if (!event.leader) continue;
      const known = terms.get(event.term);
      if (!known || event.at < known.at) terms.set(event.term, { at: event.at, leader: event.leader });
    }
  }
  const led = [...terms.entries()].sort(([one], [other]) => one - other).map(([term, leadership]) => ({ term, ...leadership }));
  return led.map((leadership, i) => {
    const next = led[i + 1]?.at ?? Infinity;
    if (next === Infinity && leaderNow) return { ...leadership, end: next };
    const losses = members.flatMap((member) => {
      const events = member.events.filter((event) => event.at >= leadership.at && event.at <= next);
      const loss = events.slice(events.findLastIndex((event) => event.term === leadership.term) + 1).find(losesLeader);
      return loss ? [{ at: loss.at, isOwn: member.id === leadership.leader }] : [];
    });
    const own = losses.find((loss) => loss.isOwn);
    return { ...leadership, end: own ? own.at : losses.length ? Math.max(...losses.map((loss) => loss.at)) : next };
  });
}

const isFollowing = (event) => event.leader && event.kind === "election";

function signsOf(member, x) {
  const importance = (sign) => Object.keys(SIGNS).indexOf(sign.kind);
  const signs = [];
  for (const event of member.events.filter((one) => !isFollowing(one))) {
    const sign = { kind: event.kind, x: x(event.at) };
    const last = signs.at(-1);
    if (!last || sign.x - last.x >= SIGN_WIDTH) signs.push(sign);
    else if (importance(sign) < importance(last)) signs[signs.length - 1] = sign;
  }
  return signs;
}

function drawLanes(members, width, time) {
  const height = LANE * (members.length + 1) + BOTTOM;
  const { x, marks } = timeAxis(width, time, height);
  const names = new Map(members.map((member) => [member.id, member.name]));
  const bars = leaderships(members, leader).flatMap((leadership) => {
    const from = x(Math.max(time.from, leadership.at));
    const to = x(Math.min(leadership.end, time.to));
    const name = names.get(leadership.leader) || "?";
    return [
      draw("rect", { x: from, y: 1, width: Math.max(2, to - from - 1), height: LANE - 3, rx: 3, class: `leadership c${colorOf(name)}` }),
      to - from > 34 ? draw("text", { x: from + 6, y: 13, class: "on-leadership" }, name) : null,
    ];
  });
  const lanes = members.flatMap((member, i) => {
    const y = LANE * (i + 1) + LANE / 2;
    return [
      draw("text", { x: 0, y: y + 4, class: "name" }, member.name),
      draw("line", { x1: x(time.from), x2: x(time.to), y1: y, y2: y, class: "tick" }),
      ...signsOf(member, x).map((sign) => draw("text", { x: sign.x, y: y + 5, "text-anchor": "middle", class: `mark ${sign.kind}` }, SIGNS[sign.kind] || "?")),
    ];
  });
  return draw("svg", { width, height, viewBox: `0 0 ${width} ${height}`, "aria-hidden": "true" }, draw("text", { x: 0, y: 13, class: "name" }, "leader"), ...[...bars, ...lanes, ...marks].filter(Boolean));
}

/// Reports are shown with a colon after the member's name. Other events continue the sentence.
const isReport = (event) => ["condition", "recovery", "members"].includes(event.kind);

/// Identical events from several members within ten seconds share one line.
function lines(members) {
  const events = members
    .flatMap((member) => member.events.filter((event) => !isFollowing(event)).map((event) => ({ ...event, names: [member.name] })))
    .sort((one, other) => other.at - one.at);
  const merged = [];
  for (const event of events) {
    const twin = (isReport(event) || event.kind === "start") && merged.find((one) => one.text === event.text && one.kind === event.kind && one.at - event.at < 10e3 && !one.names.includes(event.names[0]));
    if (twin) twin.names.push(...event.names);
    else merged.push(event);
  }
  return merged.slice(0, MAX_LINES);
}

export function showEvents() {
  const members = all();
  const width = $("lanes").clientWidth;
  if (width > 100) $("lanes").replaceChildren(drawLanes(members, width, range()));
  $("event-list").replaceChildren(
    ...lines(members).map((event) =>
      make(
        "li",
        { class: event.kind },
        make("time", {}, clock(event.at)),
        make("span", { class: `mark ${event.kind}`, "aria-hidden": "true" }, SIGNS[event.kind] || "?"),
        make("span", {}, make("b", {}, list(event.names.sort())), isReport(event) ? ": " : " ", event.text, event.times > 1 ? ` (${event.times} times)` : ""),
      ),
    ),
  );
}
