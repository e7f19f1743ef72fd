// Lists keys, and shows every version of one. Keys and values are bytes: bytes that are no text are shown in
// hexadecimal.

import { $, make, shown as textOf, toHex, whole } from "./make.js";
import { ask, change } from "./ask.js";

let wanted = { prefix: "", revision: "" };
let last = null; // the last key of the list
let mayWrite = false;

async function attempt(place, question) {
  try {
    return await question();
  } catch (error) {
    place.replaceChildren(make("span", { class: "refused" }, error.message.replace(/^etcdserver: /, "")));
    return null;
  }
}

async function more(after) {
  const answer = await attempt($("key-count"), () => ask("keys", { ...wanted, after }));
  if (!answer) return;
  last = answer.keys.at(-1)?.key || null;
  $("key-list").querySelector(".more")?.remove();
  $("key-list").append(
    ...answer.keys.map((one) => make("li", {}, make("button", { type: "button", "data-key": one.key, onclick: (event) => choose(event.currentTarget, one.key) }, textOf(one.key), make("small", {}, `revision ${one.revision}`)))),
    ...(answer.more ? [make("li", { class: "more" }, make("button", { type: "button", onclick: () => more(last) }, "More"))] : []),
  );
  if (!after) $("key-count").textContent = `${whole(answer.count)} ${answer.count === 1 ? "key" : "keys"} at revision ${wanted.revision || answer.revision}`;
}

export function showKeys() {
  wanted = { prefix: $("prefix").value, revision: $("revision").value.replace(/\D/g, "") };
  $("key-list").replaceChildren();
  $("key-history").replaceChildren();
  return more("");
}

async function choose(button, key) {
  for (const other of $("key-list").querySelectorAll("[aria-pressed]")) other.removeAttribute("aria-pressed");
  button.setAttribute("aria-pressed", "true");
  const answer = await attempt($("key-history"), () => ask("key", { key, revision: wanted.revision }));
  if (!answer) return;
  $("key-history").replaceChildren(
    make("h3", {}, textOf(key)),
    ...(mayWrite && !wanted.revision && answer.versions.length ? [editor(key, answer.versions[0])] : []),
    make(
      "ol",
      {},
      ...answer.versions.map((one) =>
        make(
          "li",
          {},
          make("p", {}, `Revision ${one.revision}, version ${one.version}${one.lease ? `, lease ${one.lease}` : ""}, ${whole(one.bytes)} bytes`),
          make("pre", { tabindex: "0", "aria-label": `Value at revision ${one.revision}` }, textOf(one.value) || " ", one.value.length < 2 * one.bytes ? "…" : ""),
        ),
      ),
    ),
    make("p", { class: "end" }, `${answer.ended[0].toUpperCase()}${answer.ended.slice(1)}.`),
  );
}

/// Carries a change out, and shows what is there then.
async function apply(place, name, parameters) {
  if ((await attempt(place, () => change(name, parameters))) === null) return;
  await showKeys();
  const button = [...$("key-list").querySelectorAll("button")].find((one) => one.dataset.key === parameters.key);
  if (button) await choose(button, parameters.key);
}

/// Fields to change a key, of which the user sees this version.
function editor(key, version) {
  const text = textOf(version.value);
  const refusal = make("p", { role: "status" });
  // A field for text would change the ends of the lines.
  const isWhole = version.value.length === 2 * version.bytes && toHex(text) === version.value && !text.includes("\r");
  const value = make("textarea", { rows: "3", "aria-label": "New value", spellcheck: "false" }, text);
  const remove = make("button", { type: "button", onclick: () => {
    if (remove.textContent === "Delete") remove.textContent = "Delete it really";
    else apply(refusal, "delete", { key, revision: version.revision });
  } }, "Delete");
  return make("div", { class: "editor" },
    isWhole ? value : null,
    isWhole ? make("button", { type: "button", onclick: () => apply(refusal, "put", { key, value: toHex(value.value), revision: version.revision }) }, "Save") : null,
    remove, refusal);
}

/// This member was started with --ui-write.
export function allowChanges() {
  mayWrite = true;
  $("new-key").hidden = false;
}

$("new-key").addEventListener("submit", async (event) => {
  event.preventDefault();
  await apply($("key-count"), "put", { key: toHex($("new-name").value), value: toHex($("new-value").value), revision: 0 });
});
$("key-form").addEventListener("submit", (event) => {
  event.preventDefault();
  showKeys();
});
