// Steps through a run, and forks it when the user acts. Does no drawing.
//
// An optional second run plays side by side. It receives the same actions at the same virtual time.

import { isHeartbeat } from "./facts.js";

const QUIET_MS = 300; // maximum real time spent on a period without messages
const HEARTBEAT_SPEEDUP = 6;
const STEADY_SLOWDOWN = 6; // messages are much faster with steady timing than with random timing
const MAX_JUMP_MS = 3000;

/// The second run's step that corresponds to `step`: its last step at or before `time` that precedes any later action.
/// Both runs end with the same actions, except for waits.
export function stepBeside({ run, beside }, step, time = step.at) {
  if (!beside) return undefined;
  const later = run.link.actions.filter((one) => one.step >= step.number).length;
  const actions = beside.link.actions.filter(({ words }) => !words.startsWith("wait"));
  const last = actions[actions.length - later]?.step ?? Infinity;
  return beside.steps.findLast((one) => one.at <= time && one.number <= last);
}

export class Player {
  /// `listener` has onMove(), onFailure(error) and stopsAt(number). The player calls stopsAt() for every step that it passes.
  constructor(listener) {
    this.listener = listener;
    this.isRunning = false;
    this.moves = Promise.resolve();
  }

  get step() {
    return this.run?.steps[this.at];
  }

  get besideStep() {
    return stepBeside(this, this.step, this.time);
  }

  get isAtEnd() {
    return this.at === this.run.last && Boolean(this.run.ended);
  }

  open(run, beside, number) {
    this.isRunning = false;
    return this.move(async () => {
      await run.load(number + 1);
      this.branch = { run, beside, at: 0, label: "" };
      this.branches = [this.branch]; // every fork of this run
      await this.arrive(run, beside, number);
    });
  }

  goTo(number) {
    this.isRunning = false;
    return this.move(() => this.arrive(this.run, this.beside, number));
  }

  goToBranch(branch) {
    this.isRunning = false;
    return this.move(() => {
      this.branch.at = this.at;
      this.branch = branch;
      return this.arrive(branch.run, branch.beside, branch.at);
    });
  }

  /// Skips to the next role change or commit.
  jump() {
    this.isRunning = false;
    return this.move(async () => {
      const { run, beside } = this;
      for (let i = this.at + 1; ; ++i) {
        await run.load(i + 1);
        if (i >= run.last) return this.arrive(run, beside, i);
        const step = run.steps[i];
        await loadUntil(beside, step.at);
        if (this.listener.stopsAt(i) || step.isChange || step.at > this.time + MAX_JUMP_MS) return this.arrive(run, beside, i);
      }
    });
  }

  /// Forks the run at the current step and applies the actions. If the user has seen later steps, the old run is kept as a branch.
  act(...actions) {
    return this.move(() => {
      const { at, step } = this;
      const other = stepBeside(this, step);
      const wait = other?.at < step.at ? [`wait ${Math.round(1000 * step.at)}`] : [];
      const runs = { run: this.run.fork(at, ...actions), beside: this.beside?.fork(other.number, ...wait, ...actions) };
      if (this.furthest > at || this.run.link.actions.some((one) => one.step >= at)) {
        this.branch.at = at;
        this.branches.push((this.branch = {}));
      }
      Object.assign(this.branch, runs).label ||= `${actions[0]}, step ${at}`;
      return this.arrive(runs.run, runs.beside, at + actions.length);
    });
  }

  setRunning(yes) {
    this.isRunning = yes;
    this.listener.onMove();
  }

  /// Advances by `passed` milliseconds of real time. `speed` is the ratio of virtual time to real time.
  advance(passed, speed) {
    if (this.isMoving) return;
    const { run } = this;
    for (const [one, step] of [[run, this.step], [this.beside, this.besideStep]]) {
      if (one && !one.ended) one.readOn(step.number).catch((error) => this.fail(error));
    }
    if (this.at === run.last) return run.ended ? this.setRunning(false) : undefined;
    const next = Math.min(run.steps[this.at + 1].at, this.beside?.steps[this.besideStep.number + 1]?.at ?? Infinity);
    const fastForwarded = Math.min(this.time + passed * this.fastForwardSpeed(speed), next); // fast-forwarding stops at the next step
    const isSteady = run.link.actions.some((one) => one.words === "steady");
    this.time = this.step.scene ? fastForwarded : Math.max(fastForwarded, this.time + (passed * speed) / (isSteady ? STEADY_SLOWDOWN : 1));
    while (run.steps[this.at + 1]?.at <= this.time) {
      this.furthest = Math.max(this.furthest, ++this.at);
      if (this.listener.stopsAt(this.at)) return this.goTo(this.at);
    }
  }

  /// The fast-forward speed while little is happening, otherwise 0.
  fastForwardSpeed(speed) {
    const pause = this.run.steps[this.at + 1].at - this.step.at;
    if (this.step.scene) return (pause * speed) / (pause > 1000 ? 10 : 1); // equal time per step, except for long waits
    // A message that the adversary delays is overdue and does not move.
    const moving = (run, step) => [...(step?.flights ?? [])].map((id) => run.flights.get(id)).filter((one) => !step.free || one.due >= this.time);
    const flights = [...moving(this.run, this.step), ...moving(this.beside, this.besideStep)];
    if (flights.length === 0) return pause / QUIET_MS;
    return flights.every((one) => isHeartbeat(one.text)) ? speed * HEARTBEAT_SPEEDUP : 0;
  }

  /// A move may have to load steps. Moves are queued so that rapid clicks are not lost.
  move(carryOut) {
    this.moves = this.moves.then(async () => {
      this.isMoving = true;
      await carryOut();
    }).catch((error) => this.fail(error)).finally(() => (this.isMoving = false));
    return this.moves;
  }

  async arrive(run, beside, number) {
    await run.load(number + 1);
    const at = Math.max(0, Math.min(number, run.last));
    await loadUntil(beside, run.steps[at].at);
    const furthest = run === this.run ? Math.max(this.furthest, at) : at;
    Object.assign(this, { run, beside, at, furthest, time: run.steps[at].at });
    if (this.listener.stopsAt(at)) this.isRunning = false;
    this.listener.onMove();
  }

  fail(error) {
    this.isRunning = false;
    this.listener.onFailure(error);
  }
}

async function loadUntil(run, time) {
  while (run && !run.ended && !(run.steps.at(-1)?.at > time)) await run.load(run.last + 1);
}
