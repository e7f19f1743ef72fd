// A line-by-line diff of two values.

import { count, make, shown } from "./make.js";

const CONTEXT = 3; // unchanged lines shown around a change
const MAX_PAIRS = 4e6; // pairs of lines to compare; above this limit, all lines count as changed

/// Returns [[sign, line]], where the sign is " ", "-" or "+". Based on the longest common subsequence.
export function compare(old, current) {
  if (old.length * current.length > MAX_PAIRS) return [...old.map((line) => ["-", line]), ...current.map((line) => ["+", line])];
  const common = Array.from({ length: old.length + 1 }, () => new Uint16Array(current.length + 1));
  for (let i = old.length - 1; i >= 0; --i) {
    for (let j = current.length - 1; j >= 0; --j) common[i][j] = old[i] === current[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
  }
  const lines = [];
  for (let i = 0, j = 0; i < old.length || j < current.length; ) {
    const sign = old[i] === current[j] ? " " : j === current.length || (i < old.length && common[i + 1][j] >= common[i][j + 1]) ? "-" : "+";
    lines.push([sign, sign === "+" ? current[j] : old[i]]);
    if (sign !== "+") ++i;
    if (sign !== "-") ++j;
  }
  return lines;
}

/// Splits single-line JSON after each comma, and binary data every 16 bytes. Parsing the JSON would round large numbers.
function linesOf(hex) {
  const text = shown(hex);
  if (text === `0x${hex}`) return hex.match(/.{1,32}/g);
  return /^[[{].*[\]}]$/.test(text) ? text.replace(/"(?:[^"\\]|\\.)*"|, ?/g, (part) => (part[0] === "," ? `${part}\n` : part)).split("\n") : text.split("\n");
}

/// Each argument is {value, bytes}: a prefix of the value in hexadecimal, and its full size.
export function showDifference(old, current) {
  const isCut = [old, current].some((one) => one.value.length < 2 * one.bytes);
  const note = isCut ? `Only the first ${count(Math.max(old.value.length, current.value.length) / 2, "byte")} are compared. ` : "";
  if (old.value === current.value) return [make("p", {}, note, "No differences.")];
  const lines = compare(linesOf(old.value), linesOf(current.value));
  const isNear = lines.map((_, i) => lines.slice(Math.max(0, i - CONTEXT), i + CONTEXT + 1).some(([sign]) => sign !== " "));
  const rows = lines.map(([sign, line], i) => (isNear[i] ? make({ "-": "del", "+": "ins", " ": "span" }[sign], {}, `${sign} ${line}`) : i === 0 || isNear[i - 1] ? make("span", {}, "  ⋯") : null));
  return [make("div", { class: "difference", tabindex: "0", role: "group", "aria-label": "Diff" }, ...rows), ...(isCut ? [make("p", {}, note)] : [])];
}
