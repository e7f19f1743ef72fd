// Finds out which tasks of a lesson are solved in a run. It reads the simulated state: clicks alone solve nothing.

import { parseLink } from "../runs/link.js";
import { stepBeside } from "../runs/player.js";

export class Progress {
  /// The run began for the task with the index `first`.
  constructor(tasks, first, run, beside) {
    Object.assign(this, { tasks, first, run, beside });
    this.index = first; // of the first task that is not solved
    this.beginning = parseLink(tasks[first].start).at; // the steps until this one set the scene
    this.since = this.beginning; // the step at which that task began
    this.seen = this.since;
    this.miss = ""; // why that task can no longer be solved in this run
  }

  /// Nothing if the lesson is solved, or if the next task has a run of its own.
  get task() {
    const task = this.tasks[this.index];
    return this.index > this.first && task?.start ? undefined : task;
  }

  lookUntil(number) {
    while (this.seen < number && this.task) {
      const moment = this.momentAt(++this.seen);
      if (this.task.done(moment)) Object.assign(this, { index: this.index + 1, since: this.seen, miss: "" });
      else this.miss ||= this.task.missed?.(moment) || "";
    }
  }

  /// True if the person has done this since the task began. `action` may be only its first words.
  hasActed(action, number) {
    return this.run.link.actions.some(({ step, words }) => step >= this.since && step < number && words.startsWith(action));
  }

  /// The argument of a task's checks: see course.js.
  momentAt(number) {
    const { steps } = this.run;
    const [step, first] = [steps[number], steps[this.since]];
    const other = stepBeside(this, step);
    const writesOf = (one) => one?.requests.slice(first.requests.length).filter(({ command }) => command !== "read");
    return { step, first, steps, before: steps[number - 1], writes: writesOf(step), other, otherWrites: writesOf(other), acted: (action) => this.hasActed(action, number) };
  }
}
