// ZooKeeper's tree with a lock (src/testing/play/lock_play.h). See subject.js.

import { make } from "../elements.js";
import { idsOf, up } from "../runs/facts.js";
import { entry, headRow } from "../views/table.js";
import { PROTOCOLS } from "../words/protocols.js";

const LOCK_PATH = "/locks/resource_1";
const COLORS = { A: "t2", B: "t3", C: "t4" };

/// For each state of a client: its words, its look, and the sentence when it begins.
const STATES = {
  idle: ["has a session", "", "no longer has the lock."],
  asks: ["asks…", "waits", "hears from its watch that the lock is free, and tries to create the znode."],
  waits: ["watches", "waits", "finds the znode of another client. It sets a watch, and waits."],
  holds: ["has the lock", "done", "has created the znode, so it holds the lock."],
  releases: ["releases…", "waits", "deletes the znode."],
  dead: ["dead", "failed", "is dead."],
};

const ACTIONS = {
  lock: (name) => `${name} wants the lock: if there is no znode ${LOCK_PATH}, it creates an ephemeral one.`,
  unlock: (name) => `${name} releases the lock: it deletes the znode.`,
  kill: (name) => `You kill ${name}. It cannot release anything. Its session stays until it times out.`,
  crash: (name) => `You end the process of ${name}. Its clients try another server, and keep their sessions.`,
  restart: (name) => `You start ${name} again. It knows only what is on its disk.`,
};

function newsOfClient(client, old) {
  if (client.state !== old.state) return `${client.name} ${STATES[client.state][2]}`;
  if (client.server === old.server) return "";
  return client.server ? `${client.name} is connected to n${client.server} now.` : `${client.name} has lost its server.`;
}

function newsOfServer(name, server, old) {
  if (!server.up || !old.up) return "";
  if (server.role !== old.role) return `${name} ${{ leader: "leads now", follower: "follows the leader", looking: "looks for a leader" }[server.role]}.`;
  if (server.sessions < old.sessions) return `A session has timed out, so ${name} deletes its ephemeral znodes.`;
  const holder = server.znodes[LOCK_PATH];
  return holder === old.znodes[LOCK_PATH] ? "" : `${name} applies the ${holder ? `creation of ${holder}'s` : "deletion of the"} lock.`;
}

function why(step, before) {
  if (!before) return "Three servers have the same tree of znodes. Each client has a session with one of them, and pings it.";
  const [verb, name] = step.cause.split(" ");
  if (step.isAction) return ACTIONS[verb](name);
  const servers = idsOf(step).map((id) => newsOfServer(`n${id}`, step.nodes[id], before.nodes[id]));
  const clients = step.scene.clients.map((client, i) => newsOfClient(client, before.scene.clients[i]));
  return [...servers, ...clients].filter(Boolean).slice(-2).join(" ") || "A server catches up with the leader.";
}

function rowsOf(step) {
  const cellOf = (data) => {
    const owner = /^(?:host)?([ABC])/.exec(data)?.[1];
    return make("td", { class: "wide" }, data ? entry(owner ? "ephemeral" : "persistent", data, { color: COLORS[owner] }) : "");
  };
  const rowOf = (path) => {
    const name = path.lastIndexOf("/") + 1;
    const head = make("th", { scope: "row", class: "path" }, make("small", {}, path.slice(0, name)), path.slice(name));
    return make("tr", {}, head, ...step.scene.servers.map((server) => cellOf(server.znodes?.[path])));
  };
  return [headRow("znode", idsOf(step).map((id) => `n${id}`)), ...Object.keys(up(step)[0]?.znodes ?? {}).map(rowOf)];
}

function clientOf({ name, state, server }) {
  const [answer, look] = server || state === "dead" ? STATES[state] : ["reconnects…", "waits"];
  return { name: "client", request: name, node: server, answer, state: look };
}

const offersOfClient = ({ name, state }) => [
  state === "idle" && [`${name} locks`, `lock ${name}`],
  state === "holds" && [`${name} unlocks`, `unlock ${name}`],
  state !== "dead" && [`Kill ${name}`, `kill ${name}`],
];

export const LOCK = {
  title: "ZooKeeper's tree on ZAB",
  tableTitle: "Znodes",
  legend: Object.entries(COLORS).map(([name, color]) => [{ color }, `session of ${name}`]),
  wordsOf: ({ role, sessions }) => ({ role: PROTOCOLS.zab.roles[role] ?? role, below: `sessions: ${sessions}`, color: role === "looking" ? "" : "serves" }),
  clientsOf: (step) => step.scene.clients.map(clientOf),
  offersOf: (step) => step.scene.clients.flatMap(offersOfClient).filter(Boolean),
  rowsOf,
  why,
};
