// Helpers for element lookup, buttons and menus.

import { make } from "../elements.js";

export const $ = (id) => document.getElementById(id);

export function button(text, onClick, attributes = {}) {
  const element = make("button", { type: "button", ...attributes }, text);
  element.addEventListener("click", onClick);
  return element;
}

/// `choices` is a list of [text, value]. `onChoose` receives the value.
export function menu(title, choices, onChoose) {
  const element = make("select", { "aria-label": title }, new Option(`${title}…`), ...choices.map(([text, value]) => new Option(text, JSON.stringify(value))));
  element.addEventListener("change", () => onChoose(JSON.parse(element.value)));
  return element;
}

/// Replaces the content only if its HTML differs, because replacing a button mid-click loses the click. Preserves focus.
export function show(place, items) {
  const looks = items.map((one) => one.outerHTML).join("");
  if (place.looks === looks) return;
  place.looks = looks;
  const focused = [...place.children].indexOf(document.activeElement);
  place.replaceChildren(...items);
  items[focused]?.focus();
}

const isUsable = (element) => element.isConnected && !element.matches("body, :disabled, [hidden], [hidden] *");
const firstControlIn = (place) => [...(place?.querySelectorAll("a, button") ?? [])].find(isUsable);

/// Calls `redraw`. If that removes, hides or disables the focused control, the focus moves to a control of the same group,
/// or else to the lesson's next button, or else to Run.
export function keepFocus(redraw) {
  const focused = document.activeElement;
  const group = focused.parentElement;
  redraw();
  if (focused === document.body || isUsable(document.activeElement)) return;
  const neighbor = group.id !== "lesson-help" && firstControlIn(group); // an extra key press must not restart the lesson
  const next = isUsable(focused) ? focused : neighbor || firstControlIn($("lesson-offers")) || $("play");
  next.focus({ preventScroll: true });
}
