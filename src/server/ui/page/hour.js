// The members' records of the last hour, merged. All plots and lanes have the same time axis.

const HOUR = 3600e3;
const SHORTEST = 180e3; // for members that have just started
export const SAMPLE = 10e3;

const members = new Map(); // id: { name, events, samples }

export let leases = null;

/// The time from which the next answer should begin.
export function since() {
  const newest = [...members.values()].map((member) => member.samples.at(-1)?.at || 1);
  return newest.length ? Math.min(...newest) : 1;
}

/// Older versions mark the end of a problem only in its text.
const withRecovery = (event) => (event.text.startsWith("over: ") ? { ...event, kind: "recovery", text: `${event.text.slice(6)}: this is over` } : event);

export function take(answer) {
  for (const told of answer.members) {
    const known = members.get(told.id) || { id: told.id, events: [], samples: [] };
    known.name = told.name;
    merge(known.events, told.events.map(withRecovery));
    merge(known.samples, told.samples);
    members.set(told.id, known);
  }
  if (answer.members.length) leases = Math.max(...answer.members.map((member) => member.leases));
}

/// Answers overlap. An event that has repeated comes again, with a later time and a higher count.
function merge(known, more) {
  for (const one of more) {
    const last = known.at(-1);
    const isRepeated = one.times > 1 && last?.text === one.text && last.kind === one.kind;
    const place = isRepeated ? known.length - 1 : known.findLastIndex((other) => other.at === one.at && other.text === one.text);
    if (place >= 0) known[place] = one;
    else known.push(one);
  }
  known.sort((one, other) => one.at - other.at);
  while (known.length && known[0].at < Date.now() - HOUR) known.shift();
}

/// The time that the plots and lanes show: all of the records.
export function range() {
  const to = Date.now();
  const first = Math.min(to, ...[...members.values()].flatMap((member) => [member.events[0]?.at || to, member.samples[0]?.at || to]));
  return { from: to - Math.min(HOUR, Math.max(SHORTEST, to - first)), to };
}

export const all = () => [...members.values()].sort((one, other) => (one.name < other.name ? -1 : 1));

/// The number of a member's colour, 1 to 7: by name, as everywhere on the page.
export const colourOf = (name) => (all().findIndex((member) => member.name === name) % 7) + 1;
