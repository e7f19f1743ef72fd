// What `quorate doctor` finds, the most urgent first.

import { $, make } from "./make.js";

export function showFindings({ findings, not_seen: notSeen }) {
  const items = findings.map((one) =>
    make(
      "li",
      { class: one.urgency },
      make("p", { class: "headline" }, make("span", { class: "urgency" }, one.urgency), " ", one.headline),
      one.means ? make("p", {}, one.means) : null,
      one.do ? make("p", { class: "do" }, "Do: ", one.do) : null,
    ),
  );
  items.push(...notSeen.map((text) => make("li", { class: "now" }, text)));
  $("findings").replaceChildren(...items);
  $("problems").hidden = items.length === 0;
}
