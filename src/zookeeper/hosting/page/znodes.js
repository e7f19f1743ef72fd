// The znode browser, limited to world-readable znodes. Every znode has a link.
// ZooKeeper keeps no old versions, so the UI polls the open znode and compares it with the version that it saw last.

import { $, clock, count, make, shown, toHex } from "./make.js";
import { ask } from "./ask.js";
import { showDifference } from "./difference.js";
import { linkTo, linked, onLink, pathOf, replaceLinks } from "./links.js";

const REFUSALS = { no_node: "This znode does not exist.", no_auth: "This znode is not world-readable." };
const join = (path, name) => `${path === "/" ? "" : path}/${name}`;
const linkOf = (path) => linkTo("znodes", { path: toHex(path) });

let open = null; // {path, node, earlier}: the latest response, and the last one with a different version

const showRefusal = (text) => $("znode-about").replaceChildren(make("h3", {}, open.path), make("p", { class: "refused" }, text));

/// Returns null if the request fails or the user has navigated away.
async function read(after) {
  const asked = open;
  const node = await ask("znode", { path: asked.path, after }).catch((error) => {
    asked.node = null;
    if (asked !== open) return;
    showRefusal(error.message);
    if (error.status === 403) $("znode-about").append(make("button", { type: "button", onclick: () => $("log-out").click() }, "Log in"));
  });
  return (asked === open && node) || null;
}

function listChildren(node, earlier = []) {
  const items = [...earlier, ...node.children.map((name) => make("li", {}, make("a", { href: linkOf(join(open.path, name)) }, name)))];
  const more = () => read(node.children.at(-1)).then((next) => next && listChildren(next, items));
  const hasMore = node.children.length && items.length < node.child_count;
  replaceLinks($("znode-list"), [...items, ...(hasMore ? [make("li", { class: "more" }, make("button", { type: "button", onclick: more }, "More"))] : [])]);
}

function describe({ path, node, earlier }) {
  if (node.error) return showRefusal(REFUSALS[node.error]);
  const facts = [
    `Version ${node.version}, ${count(node.child_count, "child", "children")}, ${count(node.bytes, "byte")}`,
    node.modified ? `Modified on ${new Date(node.modified).toLocaleDateString("en-GB")} at ${clock(node.modified)}` : null,
    node.owner ? `Ephemeral, owned by session 0x${node.owner}` : null,
  ];
  const valueOf = ({ data, bytes }) => ({ value: data, bytes });
  $("znode-about").replaceChildren(
    make("h3", {}, path),
    ...facts.filter(Boolean).map((text) => make("p", {}, text)),
    node.bytes ? make("pre", { tabindex: "0", "aria-label": `Data of ${path}` }, shown(node.data), node.data.length < 2 * node.bytes ? "…" : "") : "",
    ...(earlier ? [make("p", {}, `Diff from version ${earlier.version}`), ...showDifference(valueOf(earlier), valueOf(node))] : []),
  );
}

async function refresh() {
  const node = await read("");
  const before = open.node;
  if (!node || JSON.stringify(node) === JSON.stringify(before)) return;
  if (before?.error || before?.created !== node.created) open.earlier = null;
  else if (before.version !== node.version) open.earlier = before;
  open.node = node;
  if (before?.children.join("/") !== node.children.join("/")) listChildren(node);
  describe(open);
}

/// Listing many children is expensive for the member, so such a znode is read only once.
export async function followZnode() {
  if (open && linked("znodes") && !(open.node?.child_count > open.node?.children.length)) await refresh();
}

/// Shows the znode that the URL names.
export function showZnode() {
  open = { path: shown(linked("znodes")?.path || toHex("/")) };
  const names = open.path.split("/").filter(Boolean);
  replaceLinks($("znode-path"), pathOf([["/", linkOf("/")], ...names.map((name, i) => [name, linkOf(`/${names.slice(0, i + 1).join("/")}`)])]));
  return refresh();
}

onLink("znodes", showZnode);
