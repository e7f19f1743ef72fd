// The key browser: lists keys by folder, and shows all versions of a key. The URL holds the view's state, so every view
// has a link. Keys and values are byte strings. Binary data is shown in hexadecimal.

import { $, count, make, shown as textOf, toHex } from "./make.js";
import { ask, change } from "./ask.js";
import { showDifference } from "./difference.js";
import { linkTo, linked, onLink, pathOf, replaceLinks } from "./links.js";

const SLASH = toHex("/");
const CONFIRM_DELAY_MS = 600; // longer than a double click

let view = {}; // see links.js: prefix, revision, key, and the compared revisions `from` and `to`
let mayWrite = false;

const numberIn = (hex = "") => textOf(hex).replace(/\D/g, "");
const linkWith = (values) => linkTo("keys", { prefix: view.prefix, revision: view.revision, ...values });

/// The folders that contain a key, starting at the root. A leading slash does not create a folder.
const foldersOf = (key) => ["", ...(key.match(/../g) || []).flatMap((byte, i) => (i && byte === SLASH ? [key.slice(0, 2 * i + 2)] : []))];

/// Returns null if the request fails or the user has navigated away.
async function attempt(place, question) {
  const asked = view;
  try {
    const answer = await question();
    return asked === view ? answer : null;
  } catch (error) {
    if (asked === view) place.replaceChildren(make("span", { class: "refused" }, error.message.replace(/^etcdserver: /, "")));
    return null;
  }
}

function entry({ key, revision, folder, count: keys }) {
  const name = textOf((folder || key).slice(foldersOf(view.prefix).at(-1).length) || key);
  const link = folder ? { href: linkWith({ prefix: folder }), class: "folder" } : { href: linkWith({ key }), "data-key": key, "aria-current": key === view.key && "true" };
  return make("li", {}, make("a", link, make("span", {}, name), " ", make("small", {}, folder ? count(keys, "key") : `revision ${revision}`)));
}

async function list(from = "") {
  const asked = view;
  const earlier = from ? [...$("key-list").querySelectorAll("li:not(.more)")] : [];
  const answer = await attempt($("key-count"), () => ask("keys", { prefix: view.prefix, revision: numberIn(view.revision), from }));
  if (asked !== view) return;
  const more = answer?.next ? [make("li", { class: "more" }, make("button", { type: "button", onclick: () => list(answer.next) }, "More"))] : [];
  replaceLinks($("key-list"), [...earlier, ...(answer?.entries.map(entry) || []), ...more]);
  $("key-list").dataset.shows = linkWith({});
  if (answer && !from) $("key-count").textContent = `${count(answer.count, "key")} at revision ${answer.revision}`;
}

/// Compares any two versions, by default the last two. A link may name a revision older than all of `versions`.
async function comparison(versions) {
  const result = make("div");
  const choice = (hex, usual) => {
    const chosen = Number(numberIn(hex)) || usual.revision;
    return make("select", {}, ...[...new Set([...versions.map((one) => one.revision), chosen])].map((revision) => new Option(revision, revision, false, revision === chosen)));
  };
  const [from, to] = [choice(view.from, versions[1] || versions[0]), choice(view.to, versions[0])];
  const valueAt = async ({ value: revision }) => versions.find((one) => `${one.revision}` === revision) || (await ask("key", { key: view.key, revision })).versions[0] || { value: "", bytes: 0 };
  const show = async () => {
    const pair = await attempt(result, () => Promise.all([from, to].map(valueAt)));
    if (pair) result.replaceChildren(...showDifference(...pair));
  };
  const choices = make("p", {}, make("label", {}, "Diff from revision", from), " ", make("label", {}, "to", to));
  choices.addEventListener("change", () => {
    history.replaceState(null, "", linkWith({ key: view.key, from: toHex(from.value), to: toHex(to.value) }));
    show();
  });
  await show();
  return [choices, result];
}

const describeVersion = (one) =>
  make(
    "li",
    {},
    make("p", {}, make("a", { href: linkWith({ key: view.key, revision: toHex(one.revision) }) }, `Revision ${one.revision}`), `, version ${one.version}${one.lease ? `, lease ${one.lease}` : ""}, ${count(one.bytes, "byte")}`),
    make("pre", { tabindex: "0", "aria-label": `Value at revision ${one.revision}` }, textOf(one.value) || " ", one.value.length < 2 * one.bytes ? "…" : ""),
  );

async function showVersions() {
  const { key, revision, from } = view;
  const parts = await attempt($("key-history"), async () => {
    if (!key) return [];
    const { versions, ended } = await ask("key", { key, revision: numberIn(revision) });
    return [
      make("h3", {}, textOf(key)),
      ...(mayWrite && !revision && versions.length ? [editor(key, versions[0])] : []),
      ...(versions.length > (from ? 0 : 1) ? await comparison(versions) : []),
      make("ol", {}, ...versions.map(describeVersion)),
      make("p", { class: "end" }, `${ended[0].toUpperCase()}${ended.slice(1)}.`),
    ];
  });
  if (parts) replaceLinks($("key-history"), parts);
}

/// Shows the view that the URL names. With `keepsList`, selecting a key does not reload its folder.
export function showKeys(keepsList = false) {
  view = linked("keys") || {};
  view.prefix ??= foldersOf(view.key || "").at(-1);
  $("prefix").value = textOf(view.prefix);
  $("revision").value = numberIn(view.revision);
  const folders = foldersOf(view.prefix);
  replaceLinks($("key-path"), pathOf(folders.map((prefix, i) => [i ? textOf(prefix.slice(folders[i - 1].length)) : "All keys", linkWith({ prefix })])));
  for (const link of $("key-list").querySelectorAll("[data-key]")) link.ariaCurrent = link.dataset.key === view.key ? "true" : null;
  const isListed = keepsList && view.key && $("key-list").dataset.shows === linkWith({});
  return Promise.all([isListed || list(), showVersions()]);
}

function go(values) {
  history.pushState(null, "", linkTo("keys", values));
  return showKeys();
}

/// Applies a change and shows the result.
async function apply(place, name, parameters) {
  if (await attempt(place, () => change(name, parameters))) await go(name === "put" ? { key: parameters.key } : { prefix: view.prefix });
}

/// A button that needs a second, separate press. Neither a double click nor a held key confirms.
function deleteButton(remove) {
  const button = make("button", { type: "button", onclick: (event) => {
    if (button.ariaDisabled || event.detail > 1) return;
    if (button.textContent !== "Delete") return remove();
    button.textContent = "Confirm delete";
    button.ariaDisabled = "true"; // `disabled` would take the focus away
    setTimeout(() => (button.ariaDisabled = null), CONFIRM_DELAY_MS);
  } }, "Delete");
  button.addEventListener("keydown", (event) => event.repeat && event.key === "Enter" && event.preventDefault());
  return button;
}

/// Controls for editing a key. `version` is the version that the user sees.
function editor(key, version) {
  const text = textOf(version.value);
  const refusal = make("p", { role: "status" });
  // A textarea would normalize line endings.
  const isWhole = version.value.length === 2 * version.bytes && toHex(text) === version.value && !text.includes("\r");
  const value = make("textarea", { rows: "3", "aria-label": "New value", spellcheck: "false" }, text);
  const remove = deleteButton(() => apply(refusal, "delete", { key, revision: version.revision }));
  return make("div", { class: "editor" },
    isWhole ? value : null,
    isWhole ? make("button", { type: "button", onclick: () => apply(refusal, "put", { key, value: toHex(value.value), revision: version.revision }) }, "Save") : null,
    remove, refusal);
}

/// Called if the member runs with --ui-write.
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
  const typed = $("prefix").value;
  go({ prefix: typed === textOf(view.prefix || "") ? view.prefix : toHex(typed), revision: toHex($("revision").value) });
});
onLink("keys", () => showKeys(true));
