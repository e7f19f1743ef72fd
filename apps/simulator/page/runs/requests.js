// Tracks client requests and their responses. As in the server, the node that received a write responds once it has applied it.
//
// A request is { node, command, step, at }; a read has the command "read". A finished request also has `answer`, `isDone`,
// `took` (in milliseconds) and `endStep`.

import { cellOf, commits, valuesOf } from "./facts.js";

function newRequests(step, isAction) {
  const [verb, node, ...commands] = step.cause.split(" ");
  const isRequest = ["propose", "read"].includes(verb) || (isAction && ["write", "queue"].includes(verb));
  const id = Number(node?.slice(1));
  return isRequest ? (verb === "read" ? ["read"] : commands).map((command) => ({ node: id, command, step: step.step, at: step.at })) : [];
}

/// Returns a falsy value while the request is pending.
function outcomeOf({ node: id, command }, node, events) {
  const said = (pattern) => events.find((one) => one.node === id && pattern.test(one.text));
  if (!node?.up) return { answer: "no response" };
  if (command === "read") {
    const served = said(/^may serve /);
    if (served) return { isDone: true, answer: (node.memory.cells ? /: (\S+)$/.exec(served.text)?.[1] : valuesOf(node)) || "no value" };
    return said(/^dropped /) && { answer: "rejected" };
  }
  if (events.some((one) => one.text === `dropped ${command}: no effect`)) return { answer: "rejected" };
  if (node.memory.cells) {
    const [key, value] = command.includes("=") ? command.split("=") : ["k", command];
    const { chosen } = cellOf(node.memory, key);
    return chosen && { isDone: true, answer: chosen === value ? "OK" : `${key} is ${chosen}` };
  }
  if (commits(node, command)) return { isDone: true, answer: "OK" };
  return said(/^writes.* (cut from|reset to) /) && !node.memory.log.some(([, , text]) => text === command) && { answer: "no response" };
}

/// All requests up to `step`. Returns `before` itself if nothing has changed.
export function requestsAfter(before, step, nodes, isAction) {
  const requests = [...before, ...newRequests(step, isAction)].map((request) => {
    const outcome = !request.answer && outcomeOf(request, nodes[request.node], step.nodeEvents);
    return outcome ? { ...request, ...outcome, took: step.at - request.at, endStep: step.step } : request;
  });
  return requests.every((request, i) => request === before[i]) ? before : requests;
}

/// The most recent requests that were sent at the same time.
export const latestRequests = ({ requests }) => requests.filter((one) => one.at === requests.at(-1).at);
