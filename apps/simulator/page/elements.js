// DOM helpers. They update only what differs, because the browser lays out and repaints every element that changes.

const fill = (element, attributes, children) => {
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
};

export const make = (tag, attributes = {}, ...children) => fill(document.createElement(tag), attributes, children);
export const draw = (tag, attributes = {}, ...children) => fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

export function change(element, attributes, text) {
  for (const [name, value] of Object.entries(attributes)) if (element.getAttribute(name) !== `${value}`) element.setAttribute(name, value);
  if (text !== undefined && element.textContent !== `${text}`) element.textContent = text;
}

/// Sets the children of `place` to `items`. Existing children are kept if their order is unchanged.
export function arrange(place, items) {
  const stay = new Set(items);
  for (const child of [...place.childNodes]) if (!stay.has(child)) child.remove();
  for (const [i, item] of items.entries()) if (place.childNodes[i] !== item) place.insertBefore(item, place.childNodes[i] ?? null);
}
