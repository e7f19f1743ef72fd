// Walks through the part of ZooKeeper's tree that everybody may read.

import { $, clock, make, shown, whole } from "./make.js";
import { ask } from "./ask.js";

const REFUSALS = { no_node: "There is no such node.", no_auth: "Its access list does not let everybody read it." };
const join = (path, name) => `${path === "/" ? "" : path}/${name}`;

let path = "/";

function wayTo(place) {
  const names = place.split("/").filter(Boolean);
  const steps = [["/", "/"], ...names.map((name, i) => [name, `/${names.slice(0, i + 1).join("/")}`])];
  return steps.map(([name, to], i) => make("button", { type: "button", onclick: () => showZnode(to), "aria-current": i === steps.length - 1 && "location" }, name));
}

async function more(place, after) {
  const node = await ask("znode", { path: place, after });
  if (place !== path) return null; // somebody has gone on meanwhile
  const last = node.children.at(-1);
  const list = $("znode-list");
  list.querySelector(".more")?.remove();
  list.append(...node.children.map((name) => make("li", {}, make("button", { type: "button", onclick: () => showZnode(join(place, name)) }, name))));
  if (last && list.children.length < node.child_count) list.append(make("li", { class: "more" }, make("button", { type: "button", onclick: () => more(place, last) }, "More")));
  return node;
}

export async function showZnode(place) {
  path = place;
  $("znode-path").replaceChildren(...wayTo(place));
  $("znode-list").replaceChildren();
  const about = $("znode-about");
  try {
    const node = await more(place, "");
    if (!node) return;
    const facts = [
      `Version ${node.version}, ${whole(node.child_count)} ${node.child_count === 1 ? "child" : "children"}, ${whole(node.bytes)} bytes`,
      node.modified ? `Changed on ${new Date(node.modified).toLocaleDateString("en-GB")} at ${clock(node.modified)}` : null,
      node.owner ? `Ephemeral: it goes with session 0x${node.owner}` : null,
    ];
    about.replaceChildren(
      make("h3", {}, place),
      ...(node.error
        ? [make("p", { class: "refused" }, REFUSALS[node.error])]
        : [...facts.filter(Boolean).map((text) => make("p", {}, text)), node.bytes ? make("pre", { tabindex: "0", "aria-label": `Data of ${place}` }, shown(node.data), node.data.length < 2 * node.bytes ? "…" : "") : ""]),
    );
  } catch (error) {
    about.replaceChildren(make("p", { class: "refused" }, error.message));
  }
}
