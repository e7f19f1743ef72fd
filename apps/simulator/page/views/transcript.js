// The transcript of a recorded run, with one lane per node, and its result.

import { ask } from "../server.js";
import { $ } from "./controls.js";

let lines = [];

/// True for a role change, a fault, or one of the summary lines at the end, which have no timestamp.
const isChange = (line) => /FAULT|VIOLATION| (follower|candidate|pre-candidate|leader|learner) in term | starts; | stops; |phase begins/.test(line) || !/^ +[\d.]+ ms /.test(line);

function show() {
  const isShort = $("transcript-part").value === "changes";
  $("transcript-lines").textContent = (isShort ? lines.filter(isChange) : lines).join("\n");
}

/// Fetches and shows the transcript. Returns it, and whether an invariant was violated.
export async function loadTranscript(protocol, seed) {
  $("verdict").textContent = "Running the simulation…";
  $("verdict").classList.remove("broken");
  $("transcript-lines").textContent = "";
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
    $("verdict").textContent = "The server is not responding. Is `quorate sim serve` still running?";
    return { text: "", isBroken: false };
  }
}

/// Each group runs consensus independently on the same nodes. The page shows one group at a time.
export function offerGroups(run) {
  $("group-label").hidden = run.groups === 1;
  $("group").replaceChildren(...Array.from({ length: run.groups }, (_, i) => new Option(`${i + 1}${i + 1 === run.broken ? " (invariant violated)" : ""}`, i + 1)));
  $("group").value = run.group;
}

$("transcript-part").addEventListener("change", show);
