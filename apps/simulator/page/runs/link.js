// A run's URL fragment is #PROTOCOL/BEGIN/ACTIONS@STEP. The server receives everything except the step. In a lesson, the
// prefix learn/NAME.TASK/ is added; on its own, it opens that task's initial run. A second run for comparison follows "&".

export function parseLink(hash) {
  const [both, at] = decodeURIComponent(hash.replace(/^#/, "")).split("@");
  const [path, beside] = both.split("&");
  const parts = path.split("/");
  const lesson = parts[0] === "learn" ? parts.splice(0, 2)[1] || "" : undefined;
  const [protocol, begin, actions] = parts;
  if (!protocol || !begin) return lesson === undefined ? null : { lesson };
  return {
    lesson,
    beside: beside && parseLink(beside),
    protocol,
    begin,
    actions: (actions || "").split(",").filter(Boolean).map((one) => {
      const colon = one.indexOf(":");
      return { step: Number(one.slice(0, colon)), words: one.slice(colon + 1).split(".").join(" ") };
    }),
    at: Number(at) || 0,
  };
}

export function pathOf(link) {
  const actions = link.actions.map((one) => `${one.step}:${one.words.split(" ").join(".")}`).join(",");
  return `${link.protocol}/${link.begin}${actions ? "/" + actions : ""}`;
}

/// The complete fragment, for the address bar.
export const addressOf = (link, at, beside) =>
  `#${link.lesson ? `learn/${link.lesson}/` : ""}${pathOf(link)}${beside ? `&${pathOf(beside)}` : ""}${at ? `@${at}` : ""}`;

/// True for a recorded simulator run with random faults. Such a run is read-only.
export const isRecorded = (link) => link.begin.startsWith("simulator-");

/// The same run without the actions after `step`.
export const until = (link, step) => ({ ...link, actions: link.actions.filter((one) => one.step < step), at: step });
