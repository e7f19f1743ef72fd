// The clients, users and key prefixes that cause the most load, as in `quorate top`.

import { $, bytes, cell, make, rate, setRows, whole } from "./make.js";
import { ask } from "./ask.js";

export async function followTop() {
  const top = await ask("top", { sort: $("top-sort").value });
  const rows = top[$("top-table").value] ?? [];
  setRows($("top-rows"), rows.map((row) => make("tr", {},
    make("th", { scope: "row" }, row.name),
    cell("Service", row.service),
    cell("Requests/s", rate(row.requests_per_second)),
    cell("Work", `${rate(row.work_ms_per_second)} ms/s`),
    cell("Traffic", `${bytes(row.bytes_per_second)}/s`),
    cell("Watches", whole(row.watches)))));
  $("top-note").textContent = top.error ? `Not available: ${top.error}`
    : top.errors.length ? `Some members are not included: ${top.errors.join("; ")}`
    : top.withheld?.length ? `Rows of ${top.withheld.join(", ")} are left out, because they need the right to a backup.`
    : top.coverage ? `Note: ${top.coverage.replaceAll("`", "")}.`
    : rows.length ? "" : "No requests in the last seconds.";
}
