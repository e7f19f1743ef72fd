// DOM and formatting helpers. Data from the cluster is always inserted as text, never as HTML.

export const $ = (id) => document.getElementById(id);

/// Example: make("li", { class: "new" }, "text", element). Null children are skipped.
export function make(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  return fill(element, attributes, children);
}

export function draw(tag, attributes = {}, ...children) {
  return fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
}

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (name === "onclick") element.addEventListener("click", value);
    else if (value !== null && value !== false) element.setAttribute(name, value === true ? "" : value);
  }
  element.append(...children.filter((child) => child !== null));
  return element;
}

/// A table cell. In a narrow window, it displays its own column title.
export const cell = (title, ...content) => make("td", { "data-title": title }, ...content);

/// Updates a table body. Unchanged cells are kept, so that links keep their focus and clicks are not lost.
export function setRows(body, rows) {
  const isAlike = rows.length === body.rows.length && rows.every((row, i) => row.cells.length === body.rows[i].cells.length && row.cloneNode().isEqualNode(body.rows[i].cloneNode()));
  if (!isAlike) return body.replaceChildren(...rows);
  rows.forEach((row, i) => [...row.cells].forEach((one, j) => one.isEqualNode(body.rows[i].cells[j]) || body.rows[i].cells[j].replaceWith(one)));
}

/// Splits a text into DOM children, formatting the parts between backticks as code.
export const withCode = (text) => text.split("`").map((part, i) => (i % 2 ? make("code", {}, part) : part));

const toBytes = (hex) => Uint8Array.from(hex.match(/../g) || [], (pair) => parseInt(pair, 16));
export const toHex = (text) => Array.from(new TextEncoder().encode(text), (byte) => byte.toString(16).padStart(2, "0")).join("");

/// Decodes hexadecimal bytes as text, or returns them as 0x... if they are binary.
export function shown(hex) {
  try {
    const text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(toBytes(hex));
    if (!/[\0-\x08\x0e-\x1f]/.test(text)) return text;
  } catch {
    // invalid UTF-8, or text that was truncated in the middle of a character
  }
  return `0x${hex}`;
}

export const whole = (number) => Number(number).toLocaleString("en");

/// "1 key", "2,000 keys"
export const count = (number, one, many = `${one}s`) => `${whole(number)} ${number === 1 ? one : many}`;

export const rate = (number) => (number > 0 && number < 9.95 ? Math.max(number, 0.1).toFixed(1) : whole(Math.round(number)));

/// Shows a dash for an unknown value.
export const orDash = (value, asText) => (value === undefined ? "–" : asText(value));

export function bytes(count) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let unit = 0;
  for (; count >= 1024 && unit < units.length - 1; ++unit) count /= 1024;
  return `${unit ? count.toFixed(1) : count} ${units[unit]}`;
}

/// Formats a latency given in microseconds.
export function latency(us) {
  return us >= 1e6 ? `${(us / 1e6).toFixed(1)} s` : us >= 9950 ? `${Math.round(us / 1000)} ms` : `${(us / 1000).toFixed(us >= 995 ? 1 : 2)} ms`;
}

export const clock = (ms) => new Date(ms).toLocaleTimeString("en-GB");

export function span(ms) {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86400)} days`;
}

/// "n1", "n1 and n2", "n1, n2 and n3"
export const list = (names) => names.join(", ").replace(/, ([^,]*)$/, " and $1");
