// The findings of `quorate doctor`, most urgent first.

import { $, make, withCode } from "./make.js";

export function showFindings({ findings, not_seen: notSeen, not_looked_at: gaps }) {
  const items = findings.map((one) =>
    make(
      "li",
      { class: one.urgency },
      make("p", { class: "headline" }, make("span", { class: "urgency" }, one.urgency), " ", ...withCode(one.headline)),
      one.means ? make("p", {}, ...withCode(one.means)) : null,
      one.do ? make("p", { class: "do" }, "Action: ", ...withCode(one.do)) : null,
    ),
  );
  items.push(...notSeen.map((text) => make("li", { class: "now" }, text)));
  $("gaps").textContent = gaps.map((gap) => `Not checked: ${gap}.`).join(" ");
  $("findings").replaceChildren(...items);
  $("problems").hidden = items.length === 0;
}
