// Finds elements, and makes buttons and menus.

import { make } from "../elements.js";

export const $ = (id) => document.getElementById(id);

export function button(text, onClick, attributes = {}) {
  const element = make("button", { type: "button", ...attributes }, text);
  element.addEventListener("click", onClick);
  return element;
}

/// `choices`: [text, value]. `onChoose` gets the value.
export function menu(title, choices, onChoose) {
  const element = make("select", { "aria-label": title }, new Option(`${title}…`), ...choices.map(([text, value]) => new Option(text, JSON.stringify(value))));
  element.addEventListener("change", () => onChoose(JSON.parse(element.value)));
  return element;
}

/// Replaces the content only if it looks different: a click needs the same button when it begins and ends. Keeps the focus.
export function show(place, items) {
  const looks = items.map((one) => one.outerHTML).join("");
  if (place.looks === looks) return;
  place.looks = looks;
  const focused = [...place.children].indexOf(document.activeElement);
  place.replaceChildren(...items);
  items[focused]?.focus();
}
