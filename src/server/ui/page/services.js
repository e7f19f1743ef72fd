// A row for each service, with its availability and load.

import { $, bytes, cell, count, draw, latency, list, make, orDash, rate, setRows, span } from "./make.js";
import { leases } from "./hour.js";
import { TREND_MS, load } from "./load.js";
import { SERVICES, leaderCounts } from "./ranges.js";

const MAX_LISTED_NODES = 5;
const PROTOCOLS = { raft: "Raft", multipaxos: "Multi-Paxos", zab: "ZAB" };
const counted = (one, many) => (number) => count(number, one, many);
const CLIENTS = { sessions: counted("session"), leases: counted("lease"), connections: counted("connection"), watchers: counted("watcher"), watches: counted("watch", "watches"), lock_waiters: counted("lock wait") };
const DATA = { keys: counted("key"), znodes: counted("znode"), ranges: counted("range"), bytes };

const describe = (figures, kinds) => Object.entries(kinds).filter(([name]) => name in figures).map(([name, asText]) => asText(figures[name])).join(", ") || "–";

function drawTrend(trend) {
  const most = Math.max(1, ...trend.map((point) => point.requests));
  const time = Math.max(TREND_MS / 6, trend.at(-1)?.at - trend[0]?.at);
  const points = trend.map((point) => `${(70 - (70 * (trend.at(-1).at - point.at)) / time).toFixed(1)},${(15 - (14 * point.requests) / most).toFixed(1)}`);
  return draw("svg", { class: "trend", width: 70, height: 16, "aria-hidden": "true" }, draw("polyline", { points: points.join(" ") }));
}

/// A service with ranges has a leader per range. Its own `leader` is only that of the range table.
function describeRangeLeaders(service) {
  const nodes = leaderCounts.get(service.name) || [];
  const counts = nodes.map((node) => node.leaders);
  if (nodes.length > MAX_LISTED_NODES) return `${Math.min(...counts)}–${Math.max(...counts)} leaders per node`;
  return nodes.length ? `leaders: ${nodes.map((node) => `${node.name}=${node.leaders}`).join(" ")}` : "available";
}

function row(service) {
  const busy = load.ofService(service.name);
  const figures = service.name === "etcd" && leases !== null ? { ...busy.figures, leases } : busy.figures;
  const voters = service.voters && `${service.working} of ${service.voters} voters`;
  const trouble = service.alarms > 0 && count(service.alarms, "alarm");
  const state = !service.serves ? [service.state === "partly unavailable" ? service.state : "unavailable", voters]
    : Object.values(SERVICES).includes(service.name) ? [describeRangeLeaders(service), trouble || (service.working < service.voters && voters)]
    : [`leader ${service.leader}`, trouble || voters];
  const kind = !service.serves ? "bad" : service.working < service.voters || trouble ? "warn" : "good";
  return make(
    "tr",
    { "data-service": service.name },
    make("th", { scope: "row" }, service.name),
    cell("State", make("span", { class: `light ${kind}` }, state.filter(Boolean).join(", "))),
    cell("Protocol", orDash(busy.protocol, (name) => PROTOCOLS[name] || name)),
    cell("Requests/s", make("span", { class: "requests" }, drawTrend(busy.trend), make("b", {}, orDash(busy.requests, rate)))),
    cell("Mean latency", orDash(busy.mean, latency)),
    cell("p99", orDash(busy.p99, latency)),
    cell("Errors/s", make(busy.errors ? "b" : "span", { class: busy.errors > 0 && "refused" }, orDash(busy.errors, rate))),
    cell("Clients", describe(figures, CLIENTS)),
    cell("Data", describe(figures, DATA)),
    cell("Backup", orDash(service.backup_age_ms ?? undefined, (age) => `${span(age)} ago`)),
  );
}

export function showServices(cluster) {
  setRows($("service-rows"), cluster.services.map(row));
  const missing = cluster.members.filter((member) => load.missing.includes(member.id)).map((member) => member.name);
  $("load-gaps").textContent = missing.length ? `These statistics exclude ${list(missing)} (older version, or not ready).` : "";
}
