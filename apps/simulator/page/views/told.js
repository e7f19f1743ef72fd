// The text of a run of the simulator, one lane for each node, and its verdict.

import { ask } from "../server.js";
import { $ } from "./controls.js";

let lines = [];

/// A role with its reason, a fault, or one of the lines without time at the end.
const isChange = (line) => /FAULT|VIOLATION| (follower|candidate|pre-candidate|leader|learner) in term | starts; | stops; |phase begins/.test(line) || !/^ +[\d.]+ ms /.test(line);

function show() {
  const isShort = $("told-part").value === "changes";
  $("told-lines").textContent = (isShort ? lines.filter(isChange) : lines).join("\n");
}

/// Shows the text, and returns it with whether a rule was broken.
export async function tell(protocol, seed) {
  $("verdict").textContent = "The simulator runs…";
  $("verdict").classList.remove("broken");
  $("told-lines").textContent = "";
  try {
    const answer = await ask(`told/${protocol}/${seed}`);
    const text = (await answer.text()).trim();
    lines = answer.ok ? text.split("\n") : [];
    const violation = answer.ok ? lines.find((line) => line.startsWith("VIOLATION")) : text;
    $("verdict").textContent = violation || `${lines.at(-1)}. ${lines.at(-2)}`;
    $("verdict").classList.toggle("broken", Boolean(violation));
    show();
    return { text: answer.ok ? text : "", isBroken: Boolean(violation) };
  } catch {
    $("verdict").textContent = "The server does not answer. Is `quorate sim --serve` still running?";
    return { text: "", isBroken: false };
  }
}

/// Each group is a cluster of its own on the same nodes. The drawing shows one of them.
export function offerGroups(run) {
  $("group-label").hidden = run.groups === 1;
  $("group").replaceChildren(...Array.from({ length: run.groups }, (_, i) => new Option(`${i + 1}${i + 1 === run.broken ? ", which breaks a rule" : ""}`, i + 1)));
  $("group").value = run.group;
}

$("told-part").addEventListener("change", show);
