// Links to a place on the page, such as #keys?prefix=app/&key=app/colour. Their values are bytes, here in hexadecimal.

import { $, make, toHex } from "./make.js";

const escaped = (hex) => hex.replace(/../g, (pair) => {
  const letter = String.fromCharCode(parseInt(pair, 16));
  return /[\w/.:-]/.test(letter) ? letter : `%${pair}`;
});
const unescaped = (text) => text.replace(/%([0-9a-f]{2})|./gisu, (letter, pair) => pair?.toLowerCase() ?? toHex(letter));

/// Leaves empty values out.
export const linkTo = (section, values) => `#${section}?${Object.entries(values).filter(([, hex]) => hex).map(([name, hex]) => `${name}=${escaped(hex)}`).join("&")}`;

/// The values in the window's address. Null if it leads to another section.
export function linked(section) {
  if (!location.hash.startsWith(`#${section}?`)) return null;
  return Object.fromEntries([...location.hash.matchAll(/[?&](\w+)=([^&]*)/g)].map(([, name, text]) => [name, unescaped(text)]));
}

/// Calls `show` whenever a link to the section is followed, also the link that is open already.
export function onLink(section, show) {
  addEventListener("hashchange", () => (linked(section) || ["", `#${section}`].includes(location.hash)) && !$(section).hidden && show());
  $(section).addEventListener("click", (event) => event.target.closest("a")?.hash === location.hash && show());
}

export const scrollToLinked = () => $(location.hash.match(/^#(\w+)\?/)?.[1])?.scrollIntoView();

/// `steps`: [[name, link]], from the top down.
export const pathOf = (steps) => steps.map(([name, href], i) => make("a", { href, "aria-current": i === steps.length - 1 && "location" }, name));

/// Replaces the content of `place`. If the focus was in it, the keyboard goes on at the chosen link, or at the first.
export function replaceLinks(place, children) {
  const hadFocus = place.contains(document.activeElement);
  place.replaceChildren(...children);
  if (hadFocus) (place.querySelector("[aria-current]") || place.querySelector("a") || place.closest("section")).focus({ preventScroll: true });
}
