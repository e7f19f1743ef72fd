// The diagnosis, as `quorate doctor` prints it: a one-sentence verdict, and the problems, most urgent first.

import { $, make, withCode } from "./make.js";

const MAX_CONSEQUENCES = 5;

let shown = null; // the last diagnosis

const sentence = (text) => `${text[0].toUpperCase()}${text.slice(1)}.`;

/// Returns [severity, summary]. The severity is "good" only if there are no findings.
function verdictOf({ findings, leader }) {
  const fault = findings.find((one) => !one.is_warning);
  if (fault) return [fault.urgency === "now" ? "bad" : "warn", leader ? `${leader} is the leader, but ${fault.headline}.` : `Writes are unavailable: ${fault.headline}.`];
  const well = `${leader} is the leader, and all members are reachable.`;
  if (!findings.length) return ["good", well];
  return ["warn", `${well} ${findings.length === 1 ? "One problem needs" : `${findings.length} problems need`} attention.`];
}

/// Also restores the verdict after a failed request has replaced it.
export function showVerdict() {
  if (!shown) return;
  const [kind, summary] = verdictOf(shown);
  $("state").className = kind;
  if ($("verdict").textContent !== summary) $("verdict").textContent = summary;
  $("tolerance").textContent = sentence(shown.tolerance);
}

function item(problem) {
  const hidden = problem.consequences.length - MAX_CONSEQUENCES;
  return make(
    "li",
    { class: problem.urgency },
    make("p", { class: "headline" }, make("span", { class: "urgency" }, problem.urgency), " ", ...withCode(problem.headline)),
    ...problem.consequences.slice(0, MAX_CONSEQUENCES).map((one) => make("p", {}, "Consequence: ", ...withCode(one.headline))),
    hidden > 0 ? make("p", {}, `Consequences not shown: ${hidden}`) : null,
    problem.means ? make("p", {}, ...withCode(problem.means)) : null,
    problem.do ? make("p", { class: "do" }, "Action: ", ...withCode(problem.do)) : null,
  );
}

export function showDiagnosis(diagnosis) {
  shown = diagnosis;
  showVerdict();
  $("gaps").textContent = diagnosis.not_looked_at.map((gap) => `Not checked: ${gap}.`).join(" ");
  $("findings").replaceChildren(...diagnosis.findings.map(item));
  $("problems").hidden = diagnosis.findings.length === 0;
}
