// Determines which of a lesson's tasks are solved in a run. It checks the simulated state, not the user's clicks.

import { parseLink } from "../runs/link.js";
import { stepBeside } from "../runs/player.js";
import { needsMajority } from "./checks.js";

export class Progress {
  /// `first` is the index of the task that started the run.
  constructor(tasks, first, run, beside) {
    Object.assign(this, { tasks, first, run, beside });
    this.index = first; // the first unsolved task
    this.beginning = parseLink(tasks[first].start).at; // the steps up to this one set up the task
    this.since = this.beginning; // the step at which the current task started
    this.seen = this.since;
    this.miss = ""; // why the current task can no longer be solved in this run
    this.failure = ""; // why the latest attempt has not solved it
  }

  /// Undefined if all tasks are solved, or if the next task starts a new run.
  get task() {
    const task = this.tasks[this.index];
    return this.index > this.first && task?.start ? undefined : task;
  }

  lookUntil(number) {
    while (this.seen < number && this.task) {
      const moment = this.momentAt(++this.seen);
      if (this.task.done(moment)) Object.assign(this, { index: this.index + 1, since: this.seen, miss: "", failure: "" });
      else this.explain(moment);
    }
  }

  explain(moment) {
    if (moment.step.isAction) this.failure = "";
    this.miss ||= this.task.missed?.(moment) || "";
    this.failure ||= this.task.failed?.(moment) || needsMajority(moment) || "";
  }

  /// Why the current task is not solved, or "" if nothing has gone wrong.
  get feedback() {
    return this.miss || this.failure;
  }

  /// True if the user has performed the action since the task started. `action` may be a prefix.
  hasActed(action, number) {
    return this.run.link.actions.some(({ step, words }) => step >= this.since && step < number && words.startsWith(action));
  }

  /// The argument of a task's checks. See course.js.
  momentAt(number) {
    const { steps } = this.run;
    const [step, first] = [steps[number], steps[this.since]];
    const other = stepBeside(this, step);
    const writesOf = (one) => one?.requests.slice(first.requests.length).filter(({ command }) => command !== "read");
    const writes = writesOf(step);
    const lastAction = this.run.link.actions.findLast((one) => one.step >= this.since && one.step < number);
    const ofTask = () => steps.slice(this.since, number + 1);
    return {
      step, first, steps, writes, other,
      before: steps[number - 1],
      otherSteps: this.beside?.steps,
      otherWrites: writesOf(other),
      isAcknowledged: writes.some((one) => one.isDone && one.endStep === number),
      idleMs: step.at - (lastAction ? steps[lastAction.step + 1] : first).at,
      acted: (action) => this.hasActed(action, number),
      always: (test) => ofTask().every(test),
      hasHeld: (ms, test) => {
        const start = ofTask().findLastIndex((one) => step.at - one.at > ms);
        return start >= 0 && ofTask().slice(start).every(test);
      },
    };
  }
}
