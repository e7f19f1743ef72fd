// Repeats the page's requests while the tab is visible, and marks the sections whose data is stale.
// A section is stale when its request has failed or is overdue. The mark does not wait for the request's timeout.

import { $ } from "./make.js";

const GRACE_MS = 3000; // a frozen member delays a response by 1.5 s
const RETRY_MS = 2000;
export const TICK_MS = 100;

export class Poll {
  #askedAt = 0;
  #nextAt = 0;
  #staleAt = Infinity;
  #running = null;
  /// The error of the last request, or null.
  error = null;

  /// `every` is in milliseconds. `sections` are the ids of the sections that show what `ask` fetches.
  constructor(every, sections, ask) {
    Object.assign(this, { every, sections, ask });
  }

  get isDue() {
    return !this.#running && performance.now() >= this.#nextAt;
  }

  get isStale() {
    return performance.now() >= this.#staleAt;
  }

  /// False if the data is stale only because the tab was hidden.
  get isUnanswered() {
    return this.error !== null || (this.#running !== null && performance.now() - this.#askedAt >= GRACE_MS);
  }

  /// Joins a request in flight, so that requests do not pile up on a slow node.
  run() {
    return (this.#running ??= this.#request().finally(() => (this.#running = null)));
  }

  async #request() {
    this.#askedAt = performance.now();
    this.#nextAt = Infinity;
    this.#staleAt = Math.min(this.#staleAt, performance.now() + this.every + GRACE_MS);
    try {
      await this.ask();
      this.error = null;
      this.#staleAt = performance.now() + this.every + GRACE_MS;
    } catch (error) {
      this.error = error;
      this.#staleAt = 0;
      throw error;
    } finally {
      this.#nextAt = Math.min(this.#nextAt, performance.now() + (this.error ? Math.min(this.every, RETRY_MS) : this.every));
    }
  }

  /// Asks again now. The data is stale if no response arrives within `graceMs`.
  expire(graceMs = GRACE_MS) {
    this.#nextAt = 0;
    this.#staleAt = Math.min(this.#staleAt, performance.now() + graceMs);
  }

  /// Forgets the requests before a login.
  reset() {
    this.error = null;
    this.#staleAt = Infinity;
  }
}

/// With `isAllStale`, also shows the banner in the header, which stays visible while the page scrolls.
export function markStale(polls, isAllStale) {
  $("stale").hidden = !isAllStale;
  for (const section of document.querySelectorAll("main section:not(#login, #play)")) {
    const late = polls.find((poll) => poll.isStale && poll.sections.includes(section.id));
    const label = isAllStale ? "Stale" : late && `Stale: ${late.error?.message ?? "waiting for a response"}`;
    if (!label) delete section.dataset.stale;
    else if (section.dataset.stale !== label) section.dataset.stale = label;
  }
}
