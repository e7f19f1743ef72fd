#!/usr/bin/env node
// Runs of the simulator as WebAssembly and natively: both must print the same, the hash of all that happened included.
//
//   tests/web/compare_runs.mjs QUORATE SIMULATOR.WASM SEEDS [PROTOCOL...]
//
// SEEDS counts for each protocol. Without names: each that the page Play has.

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";

import { Simulator } from "../../apps/simulator/wasm/simulator.mjs";

const [binary, module, seeds, ...chosen] = process.argv.slice(2);
const run = (...words) => spawnSync(binary, words, { encoding: "utf8", maxBuffer: 1 << 26 });
const simulator = new Simulator(new WebAssembly.Module(readFileSync(module)));

/// Seconds of CPU of this process, and of those that it has started.
function cpuSeconds() {
  const fields = readFileSync("/proc/self/stat", "utf8").replace(/^.*\) /, "").split(" ").map(Number);
  return { own: (fields[11] + fields[12]) / 100, started: (fields[13] + fields[14]) / 100 };
}

/// The first lines that differ.
function difference(one, other) {
  const [ours, theirs] = [one.split("\n"), other.split("\n")];
  const at = ours.findIndex((line, i) => line !== theirs[i]);
  return `line ${at + 1}\n  native:      ${ours[at]}\n  WebAssembly: ${theirs[at]}`;
}

const total = { seeds: 0, different: 0, native: 0, wasm: 0 };
for (const protocol of chosen.length ? chosen : JSON.parse(simulator.ask("protocols")).map((one) => one.name)) {
  const began = cpuSeconds();
  let different = 0;
  for (let seed = 1; seed <= seeds; ++seed) {
    const { stdout, stderr, signal } = run("sim", "run", "--protocol", protocol, "--seed", seed);
    if (!signal && stdout === simulator.ask(`run/${protocol}/${seed}`)) continue;
    ++different;
    if (signal) {
      console.log(`CRASHED: ${protocol}, seed ${seed}, natively: ${signal}, ${stderr.trim()}`); // WebAssembly might never end
      continue;
    }
    const whole = run("sim", "run", "--protocol", protocol, "--seed", seed, "--trace").stdout;
    console.log(`DIFFERENT: ${protocol}, seed ${seed}, ${difference(whole, simulator.ask(`told/${protocol}/${seed}`))}`);
  }
  const now = cpuSeconds();
  const [native, wasm] = [now.started - began.started, now.own - began.own];
  console.log(`${protocol}: ${seeds} seeds, ${different} different; CPU: ${native.toFixed(1)} s natively, ${wasm.toFixed(1)} s as WebAssembly`);
  for (const [name, value] of Object.entries({ seeds: Number(seeds), different, native, wasm })) total[name] += value;
}
console.log(`all: ${total.seeds} seeds, ${total.different} different; CPU: ${total.native.toFixed(1)} s natively, ${total.wasm.toFixed(1)} s as WebAssembly`);
process.exit(total.different ? 1 : 0);
