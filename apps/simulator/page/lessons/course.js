// The course. No text has more than 60 words, and asterisks mark the names of buttons. A lesson has these fields:
//
//   name, title     the name appears in links
//   tasks           see below
//   question        { text, right, wrong: [...], explanation }; the lesson's texts must not state the answer
//   view            optional: "minimal" hides the protocol's details, and "timeline" shows the timeline on phones too
//   more            optional: [text, link] to explore afterward
//
// A task has these fields:
//
//   start           the link of its run; without one, the task continues the previous task's run
//   text            the goal; it names no buttons
//   hint            how to reach the goal; shown on request
//   offers          buttons that only this task has: [label, action...]
//   done(moment)    true if the task is solved at this step
//   missed(moment)  a sentence, if the task can no longer be solved
//   failed(moment)  a sentence, if an attempt has failed but another may follow in the same run; shown until the next action
//   learned         shown when the task is solved
//
// A moment has `step`, the step `before` it, the task's `first` step, all `steps`, the `writes` since the task started, and
// `acted(action)`. With a second run, `other` is its step at the same time, `otherSteps` are all its steps, and
// `otherWrites` are its writes. It also has:
//
//   isAcknowledged      true if one of `writes` got its OK in this step
//   idleMs              the simulated time since the last action, or since the task started
//   always(test)        true if every step since the task started passes the test
//   hasHeld(ms, test)   true if the task's steps have passed the test for longer than that time
//
// tests/web/lesson_tasks.mjs has each task's solution and near misses.

import { BASICS } from "./basics.js";
import { GUARANTEES } from "./guarantees.js";
import { PAXOS_LESSONS } from "./of_paxos.js";
import { RAFT_LESSONS } from "./of_raft.js";
import { ZAB_LESSONS } from "./of_zab.js";
import { PRACTICE } from "./practice.js";
import { SYSTEMS } from "./systems.js";

export const CHAPTERS = [
  ["Why consensus", BASICS],
  ["Paxos", PAXOS_LESSONS],
  ["Raft", RAFT_LESSONS],
  ["ZAB", ZAB_LESSONS],
  ["Safety and liveness", GUARANTEES],
  ["Real systems", SYSTEMS],
  ["In practice", PRACTICE],
];

export const LESSONS = CHAPTERS.flatMap(([, lessons]) => lessons);
