// Deep links, such as #keys?prefix=app/&key=app/color. Parameter values are byte strings, which this code holds in hexadecimal.

import { $, make, toHex } from "./make.js";

const escaped = (hex) => hex.replace(/../g, (pair) => {
  const letter = String.fromCharCode(parseInt(pair, 16));
  return /[\w/.:-]/.test(letter) ? letter : `%${pair}`;
});
const unescaped = (text) => text.replace(/%([0-9a-f]{2})|./gisu, (letter, pair) => pair?.toLowerCase() ?? toHex(letter));

/// Omits empty values.
export const linkTo = (section, values) => `#${section}?${Object.entries(values).filter(([, hex]) => hex).map(([name, hex]) => `${name}=${escaped(hex)}`).join("&")}`;

/// The parameters in the current URL, or null if it points to another section.
export function linked(section) {
  if (!location.hash.startsWith(`#${section}?`)) return null;
  return Object.fromEntries([...location.hash.matchAll(/[?&](\w+)=([^&]*)/g)].map(([, name, text]) => [name, unescaped(text)]));
}

/// Calls `show` whenever a link to the section is followed, even if that link is already open.
export function onLink(section, show) {
  addEventListener("hashchange", () => (linked(section) || ["", `#${section}`].includes(location.hash)) && !$(section).hidden && show());
  $(section).addEventListener("click", (event) => event.target.closest("a")?.hash === location.hash && show());
}

export const scrollToLinked = () => $(location.hash.match(/^#(\w+)\?/)?.[1])?.scrollIntoView();

/// Builds breadcrumbs. `steps` is [[name, link]], starting at the root.
export const pathOf = (steps) => steps.map(([name, href], i) => make("a", { href, "aria-current": i === steps.length - 1 && "location" }, name));

/// Replaces the content of `place`. If it had the focus, the focus moves to the current link, or else to the first.
export function replaceLinks(place, children) {
  const hadFocus = place.contains(document.activeElement);
  place.replaceChildren(...children);
  if (hadFocus) (place.querySelector("[aria-current]") || place.querySelector("a") || place.closest("section")).focus({ preventScroll: true });
}
