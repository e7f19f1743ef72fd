// Moves through the steps of a run, and turns a person's actions into another run. It draws nothing.
//
// A second run may go beside the first. It gets the same actions at the same virtual time.

import { isHeartbeat } from "./facts.js";

const QUIET_MS = 300; // a pause without messages takes no longer than this on the screen
const HEARTBEAT_HASTE = 6;
const STEADY_SLOWNESS = 6; // steady messages are much quicker than random ones
const LONGEST_JUMP_MS = 3000;

/// The step of the second run that belongs to `step` of the first: its last one until `time`, but before any later action.
/// Both runs end with the same actions, apart from waits.
export function stepBeside({ run, beside }, step, time = step.at) {
  if (!beside) return undefined;
  const later = run.link.actions.filter((one) => one.step >= step.number).length;
  const actions = beside.link.actions.filter(({ words }) => !words.startsWith("wait"));
  const last = actions[actions.length - later]?.step ?? Infinity;
  return beside.steps.findLast((one) => one.at <= time && one.number <= last);
}

export class Player {
  /// `listener` has onMove(), onFailure(error), and stopsAt(number), which is asked for each step that is passed.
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
      this.future = { run, beside, at: 0, label: "" };
      this.futures = [this.future]; // every run that a person has made from this one
      await this.arrive(run, beside, number);
    });
  }

  goTo(number) {
    this.isRunning = false;
    return this.move(() => this.arrive(this.run, this.beside, number));
  }

  goToFuture(future) {
    this.isRunning = false;
    return this.move(() => {
      this.future.at = this.at;
      this.future = future;
      return this.arrive(future.run, future.beside, future.at);
    });
  }

  /// Goes to the next change of a role, a log or a commit.
  jump() {
    this.isRunning = false;
    return this.move(async () => {
      const { run, beside } = this;
      for (let i = this.at + 1; ; ++i) {
        await run.load(i + 1);
        if (i >= run.last) return this.arrive(run, beside, i);
        const step = run.steps[i];
        await loadUntil(beside, step.at);
        if (this.listener.stopsAt(i) || step.isChange || step.at > this.time + LONGEST_JUMP_MS) return this.arrive(run, beside, i);
      }
    });
  }

  /// The same run until now, then these actions. If the person has seen later steps, their run stays as another future.
  act(...actions) {
    return this.move(() => {
      const { at, step } = this;
      const other = stepBeside(this, step);
      const wait = other?.at < step.at ? [`wait ${Math.round(1000 * step.at)}`] : [];
      const runs = { run: this.run.fork(at, ...actions), beside: this.beside?.fork(other.number, ...wait, ...actions) };
      if (this.furthest > at || this.run.link.actions.some((one) => one.step >= at)) {
        this.future.at = at;
        this.futures.push((this.future = {}));
      }
      Object.assign(this.future, runs).label ||= `${actions[0]}, step ${at}`;
      return this.arrive(runs.run, runs.beside, at + actions.length);
    });
  }

  setRunning(yes) {
    this.isRunning = yes;
    this.listener.onMove();
  }

  /// Lets `passed` milliseconds of the screen go by. `speed`: virtual time for each of them.
  advance(passed, speed) {
    if (this.isMoving) return;
    const { run } = this;
    for (const [one, step] of [[run, this.step], [this.beside, this.besideStep]]) {
      if (one && !one.ended) one.readOn(step.number).catch((error) => this.fail(error));
    }
    if (this.at === run.last) return run.ended ? this.setRunning(false) : undefined;
    const next = Math.min(run.steps[this.at + 1].at, this.beside?.steps[this.besideStep.number + 1]?.at ?? Infinity);
    const hasty = Math.min(this.time + passed * this.hastened(speed), next); // haste ends at the next step
    const isSteady = run.link.actions.some((one) => one.words === "steady");
    this.time = this.step.scene ? hasty : Math.max(hasty, this.time + (passed * speed) / (isSteady ? STEADY_SLOWNESS : 1));
    while (run.steps[this.at + 1]?.at <= this.time) {
      this.furthest = Math.max(this.furthest, ++this.at);
      if (this.listener.stopsAt(this.at)) return this.goTo(this.at);
    }
  }

  /// The speed while there is little to see, otherwise 0.
  hastened(speed) {
    const pause = this.run.steps[this.at + 1].at - this.step.at;
    if (this.step.scene) return (pause * speed) / (pause > 1000 ? 10 : 1); // these steps take equally long, except for long waits
    // A message that the adversary holds back is overdue, and does not move.
    const moving = (run, step) => [...(step?.flights ?? [])].map((id) => run.flights.get(id)).filter((one) => !step.free || one.due >= this.time);
    const flights = [...moving(this.run, this.step), ...moving(this.beside, this.besideStep)];
    if (flights.length === 0) return pause / QUIET_MS;
    return flights.every((one) => isHeartbeat(one.text)) ? speed * HEARTBEAT_HASTE : 0;
  }

  /// Moves wait for their steps. They happen one after the other, so that quick clicks are not lost.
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
