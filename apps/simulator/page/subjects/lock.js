// A distributed lock in ZooKeeper (src/zookeeper/sim/lock_play.h). See subject.js.

import { make } from "../elements.js";
import { idsOf, up } from "../runs/facts.js";
import { entry, headRow } from "../views/table.js";
import { PROTOCOLS } from "../words/protocols.js";

const LOCK_PATH = "/locks/resource_1";
const COLORS = { A: "t2", B: "t3", C: "t4" };

/// For each client state: its label, its CSS class, and the sentence shown when a client enters it.
const STATES = {
  idle: ["connected", "", "no longer holds the lock."],
  asks: ["acquiring…", "waits", "is notified by its watch that the lock is free, and tries to create the znode."],
  waits: ["watching", "waits", "finds that the znode already exists. It sets a watch and waits."],
  holds: ["holds the lock", "done", "has created the znode, so it holds the lock."],
  releases: ["releasing…", "waits", "deletes the znode."],
  dead: ["dead", "failed", "is dead."],
};

const ACTIONS = {
  lock: (name) => `${name} requests the lock: it tries to create the ephemeral znode ${LOCK_PATH}.`,
  unlock: (name) => `${name} releases the lock: it deletes the znode.`,
  kill: (name) => `You kill ${name}. It cannot release anything, and its session remains until it expires.`,
  crash: (name) => `You crash ${name}. Its clients reconnect to another server and keep their sessions.`,
  restart: (name) => `You restart ${name}. It recovers its state from disk.`,
};

function newsOfClient(client, old) {
  if (client.state !== old.state) return `${client.name} ${STATES[client.state][2]}`;
  if (client.server === old.server) return "";
  return client.server ? `${client.name} is now connected to n${client.server}.` : `${client.name} has lost its connection.`;
}

function newsOfServer(name, server, old) {
  if (!server.up || !old.up) return "";
  if (server.role !== old.role) return `${name} ${{ leader: "becomes leader", follower: "follows the leader", looking: "is looking for a leader" }[server.role]}.`;
  if (server.sessions < old.sessions) return `A session has expired, so ${name} deletes its ephemeral znodes.`;
  const holder = server.znodes[LOCK_PATH];
  return holder === old.znodes[LOCK_PATH] ? "" : `${name} applies the ${holder ? `creation of ${holder}'s` : "deletion of the"} lock.`;
}

function why(step, before) {
  if (!before) return "Three servers replicate the same tree of znodes. Each client is connected to one of them, and sends pings to keep its session alive.";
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
  const [answer, look] = server || state === "dead" ? STATES[state] : ["reconnecting…", "waits"];
  return { name: "client", request: name, node: server, answer, state: look };
}

const offersOfClient = ({ name, state }) => [
  state === "idle" && [`Lock as ${name}`, `lock ${name}`],
  state === "holds" && [`Unlock as ${name}`, `unlock ${name}`],
  state !== "dead" && [`Kill ${name}`, `kill ${name}`],
];

export const LOCK = {
  title: "ZooKeeper on ZAB",
  tableTitle: "Znodes",
  legend: Object.entries(COLORS).map(([name, color]) => [{ color }, `session of ${name}`]),
  wordsOf: ({ role, sessions }) => ({ role: PROTOCOLS.zab.roles[role] ?? role, below: `sessions: ${sessions}`, color: role === "looking" ? "" : "serves" }),
  clientsOf: (step) => step.scene.clients.map(clientOf),
  offersOf: (step) => step.scene.clients.flatMap(offersOfClient).filter(Boolean),
  rowsOf,
  why,
};
