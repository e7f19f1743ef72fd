// The table next to the ring: each node's log, or each acceptor's state.

import { make } from "../elements.js";
import { cellOf, has } from "../runs/facts.js";
import { colorOf, entry, headRow, nodeRow } from "../views/table.js";

const SHOWN = 40;
const SHOWN_RUNNING = 10; // the number that fits in a wide window
const MAX_LENGTH = 16; // characters of a command

/// A node that is down has only its on-disk state.
const sideOf = (node) => node.memory ?? node.disk;

/// Abbreviates a configuration: {123} for voters, {123}+4 with a learner, and {123}&{145} during joint consensus.
function shorten(text) {
  if (text.startsWith("{")) return text.replace(/^(\{.*?\}) leaving (\{.*?\})/, "$2&$1").replace(/ learners \{(.*)\}/, "+$1").replace(/[n ]/g, "");
  return text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH)}…` : text.replace("<-", "←");
}

function cellsOfLog(protocol, node, indexes) {
  const { base, log } = sideOf(node);
  const covered = indexes.filter((index) => index <= base).length;
  const cells = indexes.slice(covered).map((index) => {
    const [, term, text] = log.find(([one]) => one === index) ?? [];
    if (!term) return make("td");
    const isOpen = !(index <= node.commit);
    const isSaved = node.disk.log.some((one) => one[0] === index && one[1] === term);
    const title = `${text}: ${isOpen ? "not " : ""}${protocol.committed}, ${isSaved ? "on disk" : "only in memory"}`;
    return make("td", {}, entry(protocol.markOf(index, term), shorten(text), { color: colorOf(term), isOpen, isSaved, title }));
  });
  return covered ? [make("td", { colspan: covered }, entry(`up to ${base}`, "snapshot", { isSaved: node.disk.base >= base })), ...cells] : cells;
}

export function rowsOfLogs(protocol, { nodes }, isRunning) {
  const present = Object.values(nodes).map(sideOf).flatMap(({ base, log }) => [base, ...log.map(([index]) => index)]);
  const indexes = [...new Set(present)].filter(Boolean).sort((a, b) => a - b).slice(isRunning ? -SHOWN_RUNNING : -SHOWN);
  const rowOf = ([id, node]) => nodeRow(id, node, protocol.stateOf(sideOf(node).state), cellsOfLog(protocol, node, indexes));
  return [headRow(protocol.index, indexes), ...Object.entries(nodes).map(rowOf)];
}

/// The logs without indexes, terms and the protocol's own entries.
export function rowsOfWrites({ nodes, requests }) {
  const cellsOf = (node) => sideOf(node).log.filter(([, , text]) => requests.some((one) => one.command === text)).map(([index, , text]) =>
    make("td", {}, entry("", text, { color: colorOf("up"), isOpen: !(index <= node.commit), isSaved: has(node.disk, text) })));
  return [headRow("node", []), ...Object.entries(nodes).map(([id, node]) => nodeRow(id, node, "", cellsOf(node)))];
}

/// Basic Paxos decides each key independently. The table shows the most recently written key.
export function rowsOfAcceptors({ nodes, requests }) {
  const written = requests.findLast((one) => one.command.includes("="))?.command.split("=")[0];
  const key = written ?? Object.values(nodes).map((node) => cellOf(sideOf(node)).key).find(Boolean) ?? "k";
  const rowOf = ([id, node]) => {
    const [{ promised, accepted, ballot, chosen }, saved] = [cellOf(sideOf(node), key), cellOf(node.disk, key)];
    return nodeRow(id, node, "", [
      promised && entry("ballot", promised, { isOpen: true, isSaved: saved.promised === promised }),
      accepted && entry(`ballot ${ballot}`, shorten(accepted), { color: colorOf(`value ${accepted}`), isOpen: true, isSaved: saved.ballot === ballot }),
      chosen && entry("final", shorten(chosen), { color: colorOf(`value ${chosen}`), isSaved: Boolean(saved.chosen) }),
    ].map((content) => make("td", { class: "wide" }, content ?? "")));
  };
  return [headRow(`key ${key}`, ["promised", "accepted", "chosen"]), ...Object.entries(nodes).map(rowOf)];
}
