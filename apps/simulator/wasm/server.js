// Replaces apps/simulator/page/server.js in the standalone build, which embeds the compressed simulator in the page.

import { Simulator } from "./simulator.mjs";

async function load() {
  const packed = Uint8Array.from(atob(document.getElementById("simulator").textContent), (one) => one.charCodeAt(0));
  const bytes = new Response(new Blob([packed]).stream().pipeThrough(new DecompressionStream("gzip")));
  return new Simulator(await WebAssembly.compile(await bytes.arrayBuffer()));
}

const simulator = load();

/// Returns the same responses as the server.
export async function ask(question) {
  const answer = (await simulator).ask(question);
  return new Response(answer ?? "Run not found.", { status: answer === null ? 404 : 200 });
}
