// Building blocks of the table next to the ring, and the colors that both share.

import { make } from "../elements.js";

const colors = new Map();

/// The color class for a term or any other key. Colors are assigned in order of first use.
export function colorOf(key) {
  if (key === "0" || key === "none") return "t0";
  if (!colors.has(key)) colors.set(key, `t${1 + (colors.size % 7)}`);
  return colors.get(key);
}

export const forgetColors = () => colors.clear();

/// A box with a small `mark` above its `text`. An open entry is not filled, and a saved entry has a bar under it.
export const entry = (mark, text, { color = "t0", isOpen, isSaved, title }) =>
  make("span", { class: `entry ${color}${isOpen ? " open" : ""}${isSaved ? " saved" : ""}`, ...(title && { title }) }, make("small", {}, mark), make("b", {}, text));

export const headRow = (corner, titles) => make("tr", { class: "head" }, ...[corner, ...titles].map((title) => make("th", { scope: "col" }, `${title}`)));

export function nodeRow(id, node, state, cells) {
  const head = make("div", {}, make("b", {}, `n${id}`), make("small", {}, node.up ? state : node.removed ? "removed" : "down"));
  return make("tr", { class: node.up ? "" : "down", "data-row": id }, make("th", { scope: "row" }, head), ...cells);
}

/// Replaces the rows that have changed, and scrolls to the end if the table has grown.
export function showRows(body, rows) {
  const hasGrown = body.rows[0]?.textContent !== rows[0].textContent;
  while (body.rows.length > rows.length) body.deleteRow(-1);
  for (const [i, row] of rows.entries()) {
    if (!body.rows[i]) body.append(row);
    else if (!body.rows[i].isEqualNode(row)) body.rows[i].replaceWith(row);
  }
  if (hasGrown) body.closest(".rows").scrollLeft = body.scrollWidth;
}
