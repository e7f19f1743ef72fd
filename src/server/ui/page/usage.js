// The sizes of keys by prefix, as in `quorate usage`. A scan reads all keys, so it runs only on request, and shows its time.

import { $, bytes, cell, clock, make, span, whole } from "./make.js";
import { ask } from "./ask.js";

let latestRequest = 0;

const stored = (size) => size.live_bytes + size.history_bytes;

/// Live bytes and history side by side, and the recent bytes below them, as parts of the service's total.
function bar(size, total) {
  const part = (kind, count) => {
    const element = make("span", { class: kind });
    element.style.width = `${(100 * count) / Math.max(stored(total), 1)}%`;
    return element;
  };
  return make("div", { class: "usage-bar", "aria-hidden": "true" },
    make("div", {}, part("live", size.live_bytes), part("history", size.history_bytes)),
    make("div", {}, part("recent", size.recent_bytes)));
}

function rowsOf(report, onFailure) {
  const row = (name, size, depth) => {
    const heading = make("th", { scope: "row" }, name);
    heading.style.paddingLeft = `${depth}em`;
    return make("tr", {}, heading,
      cell("Share", bar(size, report.total)),
      cell("Keys", whole(size.keys)),
      cell("Live", bytes(size.live_bytes)),
      cell("History", bytes(size.history_bytes)),
      cell("Recent", `${report.recent_is_estimated ? "~" : ""}${bytes(size.recent_bytes)}`));
  };
  const link = (prefix) => make("a", {
    href: "#usage",
    onclick: (event) => {
      event.preventDefault();
      $("usage-prefix").value = prefix;
      measure(report.service, onFailure);
    },
  }, /[/:]$/.test(prefix) ? prefix : `${prefix}*`);
  return [row(make("strong", {}, report.service), report.total, 0),
    ...report.rows.map((one) => row(one.key ?? link(one.prefix), one, one.depth + 1))];
}

function noteOf(report) {
  if (report.error) return `${report.service} is left out: ${report.error.replaceAll("`", "")}.`;
  return (report.only_readable_keys ? `Only the keys of ${report.service} that you may read are counted. ` : "")
    + (report.recent_seconds < 3600 ? `For ${report.service}, recent means the last ${span(1000 * report.recent_seconds)}.` : "");
}

/// `service` is empty for all services.
async function measure(service, onFailure) {
  const request = ++latestRequest;
  $("usage-result").hidden = true;
  $("usage-note").textContent = "Scanning…";
  try {
    const { services } = await ask("usage", { service, prefix: $("usage-prefix").value, sort: $("usage-sort").value });
    if (request !== latestRequest) return;
    $("usage-rows").replaceChildren(...services.flatMap((report) => (report.error ? [] : rowsOf(report, onFailure))));
    $("usage-result").hidden = false;
    $("usage-note").textContent = [`Measured at ${clock(Date.now())}; this table does not refresh.`, ...services.map(noteOf)].join(" ");
  } catch (error) {
    if (request === latestRequest) $("usage-note").textContent = `Not available: ${error.message}`;
    onFailure(error);
  }
}

export function offerUsage(onFailure) {
  $("usage-form").addEventListener("submit", (event) => {
    event.preventDefault();
    measure("", onFailure);
  });
}
