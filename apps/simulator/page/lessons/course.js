// The course. A lesson has a name for links, a title, tasks, and perhaps `more`: [text, link] to look at afterwards.
//
// A task has these fields. Stars in a text mark the names of buttons, and no text has more than 60 words.
//
//   start           the link of its run; a task without one continues the run of the task before
//   text, hint      what to do
//   offers          buttons that only this task has: [label, action...]
//   done(moment)    true if the task is solved at this step
//   missed(moment)  a sentence, if the task can no longer be solved
//   learned         shown when it is solved
//
// A moment has `step`, the step `before` it, the task's `first` step, all `steps`, the `writes` since the task began, and
// `acted(action)`. With a second run, `other` is its step at the same time, and `otherWrites` are its writes.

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
