// The members' events and samples from the last hour. All charts and lanes share one time axis.

const HOUR = 3600e3;
const SHORTEST = 180e3; // minimum time span, for members that have just started
export const SAMPLE = 10e3;

const members = new Map(); // id: { name, events, samples }

export let leases = null;

let clockOffset = 0; // of the member's clock from the browser's

/// The current time by the members' clocks, which stamp all events and samples. The browser's clock may be wrong.
export const clusterTime = () => Date.now() + clockOffset;

/// The start time for the next history request.
export function since() {
  const newest = [...members.values()].map((member) => member.samples.at(-1)?.at || 1);
  return newest.length ? Math.min(...newest) : 1;
}

export function take(answer) {
  const now = answer.members.find((member) => member.now)?.now;
  if (now) clockOffset = now - Date.now();
  for (const report of answer.members) {
    const known = members.get(report.id) || { id: report.id, events: [], samples: [] };
    known.name = report.name;
    merge(known.events, report.events);
    merge(known.samples, report.samples);
    members.set(report.id, known);
  }
  if (answer.members.length) leases = Math.max(...answer.members.map((member) => member.leases));
}

/// Responses overlap. A recurring event is sent again with a later time and a higher count.
function merge(known, more) {
  for (const one of more) {
    const last = known.at(-1);
    const isRepeated = one.times > 1 && last?.text === one.text && last.kind === one.kind;
    const place = isRepeated ? known.length - 1 : known.findLastIndex((other) => other.at === one.at && other.text === one.text);
    if (place >= 0) known[place] = one;
    else known.push(one);
  }
  known.sort((one, other) => one.at - other.at);
  while (known.length && known[0].at < clusterTime() - HOUR) known.shift();
}

/// The time range of the charts and lanes. It covers all recorded data.
export function range() {
  const to = clusterTime();
  const first = Math.min(to, ...[...members.values()].flatMap((member) => [member.events[0]?.at || to, member.samples[0]?.at || to]));
  return { from: to - Math.min(HOUR, Math.max(SHORTEST, to - first)), to };
}

export const all = () => [...members.values()].sort((one, other) => (one.name < other.name ? -1 : 1));

/// A member's color number, 1 to 7. It depends on the name, so it is the same throughout the UI.
export const colorOf = (name) => (all().findIndex((member) => member.name === name) % 7) + 1;
