// Plays each task of the course without a browser: its solution must pass, and each near miss must fail with its reason.
//
//   node lesson_tasks.mjs URL [LESSON...]      URL is that of a running `quorate sim serve`

import assert from "node:assert/strict";
import { test } from "node:test";
import { LESSONS } from "../../apps/simulator/page/lessons/course.js";
import { Progress } from "../../apps/simulator/page/lessons/progress.js";
import { idsOf, leader } from "../../apps/simulator/page/runs/facts.js";
import { parseLink } from "../../apps/simulator/page/runs/link.js";
import { Player } from "../../apps/simulator/page/runs/player.js";
import { Run, ServiceRun } from "../../apps/simulator/page/runs/run.js";

const [url, ...names] = process.argv.slice(2);
const fetchUrl = fetch;
globalThis.fetch = (path) => fetchUrl(new URL(path, url));

const ATTACK = "crash n1, crash n2, restart n4, restart n5";
const FOUR = ["x=1", "y=2", "x=3", "y=4"].map((one) => `write n1 ${one}`);

// For each task: [solution, [near miss, part of the reason shown]...]. An attempt is a list of the playground's actions, and of:
//
//   offer       the task's own button         run MS     lets that much time pass
//   isolate N   cuts all links of a node      await      runs until the last request has its response
//
// LEADER and FOLLOWER stand for such a node, and HOLDER for the client with the lock. The run goes on after the last action.
// A near miss without a reason must only leave the task unsolved.
const ATTEMPTS = {
  majority: [
    ["write n1 x=1", ["write n1 x=1, crash n1", "n1 is down"]],
    ["crash n1", ["write n1 x=2"]],
    ["write n1 x=1", ["crash n3, write n1 x=1", "n3 is down"]],
    ["crash n3, write n1 x=2", ["write n1 x=2", "All three"], ["crash n3, write n1 x=2, restart n3", "All three"], ["crash n2, crash n3, write n1 x=2", "still waiting"]],
    ["crash n2, write n1 x=3", ["write n1 x=3", "still a majority"], ["crash n1, write n2 x=3", "no leader"]],
    ["restart n3", ["write n1 x=4", "not a majority"], ["crash n1, restart n2, restart n3", "never received"]],
  ],
  copies: [
    ["isolate n1, write n1 x=1", ["write n1 x=1", "could reach a replica"]],
    ["crash n1", ["heal n1 n2, heal n1 n3", "can replicate"]],
    ["isolate n1, write n1 x=1, crash n1", ["write n1 x=1", "could replicate"], ["write n1 x=1, crash n1", "no write that"], ["isolate n1, write n1 x=1", "not crashed"]],
  ],
  paxos: [
    ["write n1 k=a", ["heal n1 n4, write n1 k=a", "stay cut off"], ["crash n2, crash n3, crash n4, write n1 k=a", "not a majority"]],
    ["", ["crash n2, crash n3, crash n4", "not a majority"]],
  ],
  "take-over": [
    ["write n5 k=b", ["crash n2, crash n3, write n5 k=b", "not a majority"]],
    ["", ["crash n5", "proposer is down"]],
    ["isolate n2, write n5 k=b", ["crash n4, write n5 k=b", "had to adopt"], ["isolate n2, write n5 k=b, crash n5, restart n5, write n5 k=c", "“c” was chosen"]],
  ],
  duel: [
    ["write n1 k=a, write n3 k=b", ["write n1 k=a", "without a duel"]],
    ["offer", ["", "before the adversary"], ["crash n2, crash n3", "n2 is down"]],
    ["offer", ["crash n2, offer", "n2 is down"]],
  ],
  "multi-paxos": [
    ["", ["crash n1, crash n2", "not a majority"]],
    ["write n1 x=1", ["write n1 x=1, crash n1", "n1 is down"]],
    ["crash n1", ["crash n2", "still has its majority"]],
  ],
  election: [
    ["expire n5", ["expire n4", "n4 timed out first"]],
    ["crash n5", ["crash n1", "n5 is the leader"], ["isolate n5", "cannot hear"], ["crash n5, crash n4, crash n3", "not a majority"]],
    ["expire FOLLOWER, expire FOLLOWER", ["expire FOLLOWER", "twice"]],
  ],
  repair: [
    ["heal n1 n3, heal n2 n3", ["", "still cut off"]],
    ["", ["crash n3"]],
  ],
  "figure-8": [
    [ATTACK, ["heal n1 n3", "b is committed"]],
    ["heal n1 n3", [ATTACK, "c has replaced b"]],
    [ATTACK, ["restart n4, restart n5", "both be down"], ["restart n5, run 500, crash n1, crash n2", "not a majority"]],
  ],
  power: [
    ["write n1 x=1, power n1", ["write n1 x=1, crash n1", "Only the process"], ["write n1 x=1, await, power n1", "only in its memory"]],
    ["restart n1, run 2500, write n1 y=2, await, power n1", ["restart n1, run 2500, write n1 y=2, power n1", "before a write"]],
    ["write n1 x=1, crash n1", ["write n1 x=1, power n1", "power loss"], ["write n1 x=1, await, crash n1", "only in its memory"]],
  ],
  zab: [
    ["write n1 x=1, write n1 y=2", ["crash n3, write n1 x=1, write n1 y=2", "n3 is down"], ["write n1 x=1", "only one"]],
    ["restart n3", ["restart n1", "without it"]],
    ["", ["crash n3, restart n1", "n3 can catch up only"]],
  ],
  "cut-off": [
    ["offer, write n1 x=1", ["write n1 x=1", "not partitioned"], ["offer, write n3 x=1", "majority side"], ["cut n1 n3, crash n2, crash n4, write n1 x=1", "not separated"]],
    ["offer", ["crash n1", "stepped down"], ["heal n1 n3, offer", "stay partitioned"]],
    ["write LEADER y=2", ["heal n1 n3, write LEADER y=2", "no longer partitioned"], ["write n1 y=2", "still waiting"]],
    ["offer", ["crash n1, crash n2", "n1 is down"], ["crash n1, offer", "n1 is down"]],
  ],
  stuck: [
    ["offer", ["expire n1", "timed out before"]],
    ["offer", ["", "before the adversary"], ["offer, crash n1", "only delays"]],
    ["offer, write LEADER x=1", ["write LEADER x=1", "The write"]],
  ],
  lock: [
    ["lock A, lock B", ["kill A, kill B, lock C", "two clients"]],
    ["crash LEADER", ["unlock HOLDER, crash LEADER", "no longer has"], ["kill HOLDER, crash LEADER", "no longer has"], ["crash FOLLOWER", "was a follower"]],
    ["kill HOLDER", ["unlock A, run 100, kill A", "has released"]],
  ],
  ranges: [
    ["put m d t g w a q", ["put m d t"]],
    ["put j y b o e v h r k x c n f u i s l z p", ["crash n5, put j y b o e v h r k x c n f u i s l z p", "cannot lead"]],
    ["crash n1", ["crash n1, crash n2", "More than one"]],
  ],
  members: [
    ["offer", ["crash n3, offer", "n3 is down"]],
    ["offer", ["offer, crash n5", "n5 is down"]],
    ["offer", ["offer, crash n4, crash n5"]],
    ["crash n2, crash n3", ["", "already agreed"], ["crash n2, crash n3, crash n4", "Exactly"], ["crash n1, crash n2, crash n3", "Exactly"]],
    ["restart n2, crash n5", ["restart n2", "4 nodes"], ["restart n2, restart n3", "5 nodes"]],
  ],
  latency: [
    ["write n1 x=1", ["write n2 x=1", "detour"]],
    ["offer", [`${FOUR.join(", ")}, offer`, "outside the sequence"]],
    ["offer", [FOUR.join(", await, "), "under 8 ms"]],
    ["offer", [FOUR.join(", "), "under 3 ms"]],
  ],
  size: [
    ["write n1 x=1", ["crash n3, write n1 x=1", "fewer messages"]],
    ["crash n2, write n1 y=2", ["crash n5, write n1 y=2", "exactly one"], ["write n1 y=2, run 50, crash n2"]],
    ["crash n3, write n1 z=3", ["crash n5, write n1 z=3", "still has a majority"], ["write n1 z=3, run 60, crash n3"]],
  ],
  snapshots: [
    ["offer", ["crash n1, offer", "n1 has no snapshot"], ["crash n2, offer", "n2 has no snapshot"], ["restart n3, offer", "must stay down"]],
    ["restart n3", ["", "n3 is down"]],
    ["write n1 y=5", ["crash n3, write n1 y=5", "n3 is down"]],
  ],
};

const SOLUTION_MS = 120_000;
const NEAR_MISS_MS = 4000; // the page explains a failure after three idle seconds at the latest

/// Does what the lesson panel does with the player, without drawing.
class Student {
  constructor(tasks) {
    this.tasks = tasks;
    this.reasons = new Set(); // all that the panel has shown
    this.player = new Player({ onMove() {}, onFailure: assert.ifError, stopsAt: (number) => this.check(number) });
  }

  check(number) {
    const { run, beside } = this.player;
    if (this.progress?.run !== run) this.progress = new Progress(this.tasks, this.first, run, beside);
    this.progress.lookUntil(number);
    if (this.progress.feedback) this.reasons.add(this.progress.feedback);
  }

  /// Opens the run of task `index`, and solves the tasks before it in that run.
  async reach(index, solutions) {
    this.first = this.tasks.findLastIndex((task, i) => i <= index && task.start);
    const link = parseLink(this.tasks[this.first].start);
    const isService = ["lock", "ranges"].includes(link.begin);
    await this.player.open(isService ? new ServiceRun(link) : new Run(link), link.beside && new Run(link.beside), link.at || Number(!isService));
    for (let i = this.first; i < index; ++i) await this.solve(i, solutions[i]);
  }

  async solve(index, solution) {
    await this.attempt(index, solution);
    await this.run(SOLUTION_MS, () => this.progress.index > index || this.progress.feedback);
    assert.equal(this.progress.index, index + 1, `task ${index + 1} is not solved by "${solution}": ${this.progress.feedback}`);
    assert.deepEqual([...this.reasons], [], "a solution is never called a failure");
  }

  async run(ms, isOver = () => false) {
    const end = this.player.step.at + ms;
    while (!isOver() && !this.player.isAtEnd && this.player.step.at < end) await this.player.goTo(this.player.at + 1);
  }

  async attempt(index, attempt) {
    for (const action of attempt.split(", ").filter(Boolean)) {
      const { step } = this.player;
      const [verb, argument] = action.split(" ");
      if (verb === "run") await this.run(Number(argument));
      else if (verb === "await") await this.run(SOLUTION_MS, () => this.player.step.requests.at(-1).answer);
      else if (verb === "offer") await this.player.act(...this.tasks[index].offers[0].slice(1));
      else if (verb === "isolate") await this.player.act(...idsOf(step).filter((id) => `n${id}` !== argument).map((id) => `cut ${argument} n${id}`));
      else await this.player.act(withNames(action, step));
    }
  }
}

const withNames = (action, step) => action
  .replace("LEADER", () => `n${leader(step).id}`)
  .replace("FOLLOWER", () => `n${idsOf(step).find((id) => step.nodes[id].up && step.nodes[id].role === "follower")}`)
  .replace("HOLDER", () => step.scene.clients.find((one) => one.state === "holds").name);

for (const { name, tasks } of LESSONS.filter((one) => names.length === 0 || names.includes(one.name))) {
  const solutions = ATTEMPTS[name].map(([solution]) => solution);
  for (const index of tasks.keys()) {
    const [solution, ...nearMisses] = ATTEMPTS[name][index];
    test(`${name}.${index + 1} is solved by "${solution}"`, async () => {
      const student = new Student(tasks);
      await student.reach(index, solutions);
      await student.solve(index, solution);
    });
    for (const [attempt, reason] of nearMisses) {
      test(`${name}.${index + 1} is not solved by "${attempt}"`, async () => {
        const student = new Student(tasks);
        await student.reach(index, solutions);
        await student.attempt(index, attempt);
        await student.run(NEAR_MISS_MS);
        assert.equal(student.progress.index, index, "the task counts as solved");
        if (reason) assert.ok([...student.reasons].some((one) => one.includes(reason)), `the reasons are: ${[...student.reasons].join(" ")}`);
      });
    }
  }
}
