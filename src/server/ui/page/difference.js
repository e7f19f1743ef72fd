// The difference between two values, line by line.

import { count, make, shown } from "./make.js";

const CONTEXT = 3; // equal lines around a change
const MOST_PAIRS = 4e6; // of lines to compare; with more, all lines count as changed

/// [[sign, line]] with the signs " ", "-" and "+", from a longest common subsequence.
export function compare(old, young) {
  if (old.length * young.length > MOST_PAIRS) return [...old.map((line) => ["-", line]), ...young.map((line) => ["+", line])];
  const common = Array.from({ length: old.length + 1 }, () => new Uint16Array(young.length + 1));
  for (let i = old.length - 1; i >= 0; --i) {
    for (let j = young.length - 1; j >= 0; --j) common[i][j] = old[i] === young[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
  }
  const lines = [];
  for (let i = 0, j = 0; i < old.length || j < young.length; ) {
    const sign = old[i] === young[j] ? " " : j === young.length || (i < old.length && common[i + 1][j] >= common[i][j + 1]) ? "-" : "+";
    lines.push([sign, sign === "+" ? young[j] : old[i]]);
    if (sign !== "+") ++i;
    if (sign !== "-") ++j;
  }
  return lines;
}

/// JSON in one line is broken after each comma, and bytes after each 16. JSON is not parsed, which would round large numbers.
function linesOf(hex) {
  const text = shown(hex);
  if (text === `0x${hex}`) return hex.match(/.{1,32}/g);
  return /^[[{].*[\]}]$/.test(text) ? text.replace(/"(?:[^"\\]|\\.)*"|, ?/g, (part) => (part[0] === "," ? `${part}\n` : part)).split("\n") : text.split("\n");
}

/// Each of the two is {value, bytes}: the beginning of a value in hexadecimal, and its whole size.
export function showDifference(old, young) {
  const isCut = [old, young].some((one) => one.value.length < 2 * one.bytes);
  const note = isCut ? `Only the first ${count(Math.max(old.value.length, young.value.length) / 2, "byte")} are compared. ` : "";
  if (old.value === young.value) return [make("p", {}, note, "There is no difference.")];
  const lines = compare(linesOf(old.value), linesOf(young.value));
  const isNear = lines.map((_, i) => lines.slice(Math.max(0, i - CONTEXT), i + CONTEXT + 1).some(([sign]) => sign !== " "));
  const rows = lines.map(([sign, line], i) => (isNear[i] ? make({ "-": "del", "+": "ins", " ": "span" }[sign], {}, `${sign} ${line}`) : i === 0 || isNear[i - 1] ? make("span", {}, "  ⋯") : null));
  return [make("div", { class: "difference", tabindex: "0", role: "group", "aria-label": "Difference" }, ...rows), ...(isCut ? [make("p", {}, note)] : [])];
}
