// Load statistics for members and services. Members report monotonic counters, so a rate needs two reports.
// Intervals are measured by the member's own clock, so a delayed response does not distort a rate.

const WINDOW_MS = 5000;
export const TREND_MS = 120e3;

const sum = (numbers) => numbers.reduce((one, other) => one + other, 0);
const serviceOf = (report, name) => report.services.find((service) => service.name === name);

/// One member's request statistics for a service between two reports. Null if its counters were reset.
function growth(name, first, last) {
  const [before, now] = [serviceOf(first, name), serviceOf(last, name)];
  if (first === last || !before || !now || now.requests < before.requests) return null;
  const seconds = (last.uptime_ms - first.uptime_ms) / 1000;
  return {
    requests: (now.requests - before.requests) / seconds,
    errors: Math.max(0, now.errors - before.errors) / seconds,
    time: now.latency_sum_us - before.latency_sum_us,
    latencies: Object.entries(now.latencies).map(([bound, count]) => [Number(bound), count - (before.latencies[bound] || 0)]),
  };
}

/// The mean and the upper bound of the p99 bucket, in microseconds.
function latencyOf(parts) {
  const latencies = parts.flatMap((part) => part.latencies).sort(([one], [other]) => one - other);
  const all = sum(latencies.map(([, count]) => count));
  if (all <= 0) return {};
  let faster = 0;
  return { mean: sum(parts.map((part) => part.time)) / all, p99: latencies.find(([, count]) => (faster += count) >= 0.99 * all)[0] };
}

export class Load {
  #reports = new Map(); // per reachable member, covering at least WINDOW_MS
  #trends = new Map(); // per service: [{at, requests}]
  /// The ids of members that respond but do not report their load.
  missing = [];

  take(members, at) {
    const before = this.#reports;
    this.#reports = new Map();
    this.missing = members.filter((member) => !member.load).map((member) => member.id);
    for (const { id, load } of members.filter((member) => member.load)) {
      const known = before.get(id) || [];
      const hasRestarted = load.uptime_ms < known.at(-1)?.uptime_ms || load.cpu_ms < known.at(-1)?.cpu_ms;
      const reports = [...known.filter((one) => !hasRestarted && one.uptime_ms < load.uptime_ms && load.uptime_ms - one.uptime_ms < TREND_MS), load];
      while (reports.length > 2 && load.uptime_ms - reports[1].uptime_ms >= WINDOW_MS) reports.shift();
      this.#reports.set(id, reports);
    }
    for (const name of new Set(members.flatMap((member) => member.load?.services.map((service) => service.name) || []))) {
      const { requests, trend } = this.ofService(name);
      if (requests !== undefined) this.#trends.set(name, [...trend.filter((point) => at - point.at < TREND_MS), { at, requests }]);
    }
  }

  /// Aggregated over all members. Unknown fields are undefined.
  ofService(name) {
    const all = [...this.#reports.values()];
    const newest = all.map((reports) => serviceOf(reports.at(-1), name)).filter(Boolean);
    const figures = {};
    for (const { own, shared } of newest) {
      for (const [figure, value] of Object.entries(own)) figures[figure] = (figures[figure] || 0) + value;
      for (const [figure, value] of Object.entries(shared)) figures[figure] = Math.max(figures[figure] || 0, value);
    }
    const parts = all.map((reports) => growth(name, reports[0], reports.at(-1))).filter(Boolean);
    const rates = parts.length ? { requests: sum(parts.map((part) => part.requests)), errors: sum(parts.map((part) => part.errors)) } : {};
    return { protocol: newest[0]?.protocol, figures, trend: this.#trends.get(name) || [], ...rates, ...latencyOf(parts) };
  }

  /// `cpu` is in cores.
  ofMember(id) {
    const reports = this.#reports.get(id);
    if (!reports) return {};
    const [first, last] = [reports[0], reports.at(-1)];
    const rates = first === last ? {} : {
      cpu: (last.cpu_ms - first.cpu_ms) / (last.uptime_ms - first.uptime_ms),
      requests: sum(last.services.map((service) => growth(service.name, first, last)?.requests || 0)),
    };
    return { uptime: last.uptime_ms, memory: last.memory_bytes, ...rates };
  }
}

export const load = new Load();
