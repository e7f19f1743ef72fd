// Lessons on what consensus gives. See course.js.

import { commits, downCount, has, isCommitted, isUp, leader, up } from "../runs/facts.js";

const majority = {
  name: "majority",
  title: "A majority is enough",
  tasks: [
    {
      start: "raft/1/1:expire.n1@40",
      text: "Five nodes must keep the same values. So each has a log of commands, and the leader n1 decides their order. It has begun with an empty entry, a no-op. Press *Write to the leader* below, then *Run*. When does the client get its answer?",
      hint: "Both buttons are at the lower edge. Watch the logs: an entry is filled when the node knows that it is committed.",
      done: ({ step, writes }) => writes.some((one) => one.isDone && up(step).every((node) => commits(node, one.command))),
      learned: "The answer came when three of five disks, a majority, had the entry. Then the entry is committed: final. Every node applies it and gets the same value.",
    },
    {
      text: "Can two nodes fail? Click n4 and press *Crash process*. Do the same with n5. Then click n1, *Write*, and *Run*.",
      hint: "Exactly two nodes must be down when you write. *Restart* brings a node back.",
      done: ({ steps, writes }) => writes.some((one) => one.isDone && downCount(steps[one.step]) === 2),
      learned: "Committed: three nodes are still a majority. This is how etcd confirms each change of Kubernetes.",
    },
    {
      text: "Now crash a third node, but not the leader. *Write* to the leader again, and *Run*. What is different?",
      hint: "The leader and one other node must be left. Write before you run.",
      done: ({ step, writes }) => downCount(step) === 3 && writes.some((one) => !one.answer && step.at - one.at > 150),
      missed: ({ step }) => downCount(step) >= 3 && !leader(step) && "No leader is left to take the write.",
      learned: "Two of five are no majority, so the client waits. The cluster prefers no answer to one that may turn out wrong.",
    },
    {
      text: "Click a node that is down, press *Restart*, and *Run*. What becomes of the write that waits?",
      hint: "Three nodes must be up, and the leader among them.",
      done: ({ step, first }) => first.requests.some((one) => !one.answer && isCommitted(step, one.command)),
      learned: "Three nodes are a majority again, so it is committed. Any two majorities share a node. That is why the cluster cannot decide two different things, and all the following protocols build on it.",
    },
  ],
};

const copies = {
  name: "copies",
  title: "Copies are not consensus",
  more: ["Try both side by side", "async_copy/1-3/1:expire.n1&raft/1-3/1:expire.n1@20"],
  tasks: [
    {
      start: "async_copy/1-3/1:expire.n1@12",
      text: "No consensus here. The primary n1 confirms a write when its own disk has it, and copies it later, as MySQL does by default. Click n1, press *Isolate*, then *Write* and *Run*.",
      hint: "The order matters: cut n1 off first, so that no copy can travel.",
      done: ({ step, steps, writes }) => writes.some((one) => one.isDone && one.node === 1 && steps[one.step].cut.length >= 4 && !has(step.nodes[2].memory, one.command)),
      missed: ({ step }) => leader(step) && leader(step).id !== 1 && "n1 is no longer the primary.",
      learned: "The client has its OK, although only one disk has the write.",
    },
    {
      text: "Now n1 fails: press *Crash process*. *Run* until another node is the primary. Where is the write?",
      hint: "n1 must stay cut off, or it sends its copy after all.",
      done: ({ step, first }) => leader(step) && !has(leader(step).memory, first.requests.findLast((one) => one.answer === "OK").command),
      missed: ({ step }) => isUp(step, 1) && step.cut.length === 0 && "n1 can send its copy now.",
      learned: "The write is lost. The new primary has never heard of it, although the client was told that it is saved. Replication only copies data. Consensus agrees on it first.",
    },
    {
      start: "raft/1-3/1:expire.n1@22",
      text: "The same accident with consensus. Click n1: *Isolate*, *Write*, and *Run* a little. Then *Crash process*, and run until another node leads. Is a confirmed write lost this time?",
      hint: "Watch the client. Does it ever get an OK?",
      done: ({ step, writes }) => !isUp(step, 1) && leader(step) && writes.some((one) => !one.isDone && has(step.nodes[1].disk, one.command) && !has(leader(step).memory, one.command)),
      missed: ({ step, writes }) => leader(step)?.id !== 1 && writes.every((one) => one.isDone) && "n1 no longer leads, and it has no unconfirmed write.",
      learned: "No confirmed write is lost. n1 never confirmed this one, because no majority had it. The client knows that it must try again.",
    },
  ],
};

export const BASICS = [majority, copies];
