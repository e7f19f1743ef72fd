// Lessons on safety and liveness. See course.js.

import { commits, leader, leaders, traced, up } from "../runs/facts.js";

const acrossPartition = (verb) => [1, 2].flatMap((one) => [3, 4, 5].map((other) => `${verb} n${one} n${other}`));
const hasCommitted = (step) => up(step).some((node) => node.commit > 0);

const partition = {
  name: "cut-off",
  title: "Safety in a partition",
  tasks: [
    {
      start: "raft/1/1:expire.n1@40",
      text: "A partition splits the network: n1 and n2 on one side, three nodes on the other. The leader n1 does not know it yet. Make the partition, press *Write to the leader*, and *Run*.",
      offers: [["Make the partition", ...acrossPartition("cut")]],
      hint: "First the partition, then the write, then run.",
      done: ({ step, writes }) => step.cut.length > 0 && leader(step)?.id === 1 && writes.some((one) => !one.answer && step.at - one.at > 50),
      missed: ({ step }) => leader(step)?.id !== 1 && "n1 no longer leads: without a majority it resigns after a second.",
      learned: "The minority takes the write, but cannot commit it. Consensus gives up availability here, never consistency: it is CP.",
    },
    {
      text: "The other side hears no leader. Can there be two leaders at once? n1 resigns after a second without a majority, so be quick: let the others time out now, and *Run*.",
      offers: [["Let n3, n4 and n5 time out", "expire n3", "expire n4", "expire n5", "expire n3"]],
      hint: "Press the button before you run.",
      done: ({ step }) => leaders(step).length > 1,
      missed: ({ step }) => step.nodes[1].role !== "leader" && "n1 has resigned already.",
      learned: "Two leaders, but in different terms. That does no harm: only the new one reaches a majority.",
    },
    {
      text: "Does the majority's side work? Click its leader, *Write*, and *Run*.",
      hint: "The new leader has the higher term.",
      done: ({ writes }) => writes.some((one) => one.isDone),
      learned: "It commits as usual. Now the two sides have different logs.",
    },
    {
      text: "Heal the partition, and *Run*. Which of the two writes is left?",
      offers: [["Heal the partition", ...acrossPartition("heal")]],
      hint: "Watch the logs of n1 and n2.",
      done: ({ step, first }) => up(step).every((node) => commits(node, first.requests.findLast((one) => one.answer === "OK").command)),
      learned: "Only the confirmed write is left. This is safety: one leader in a term, no committed entry is lost, and all nodes apply the same commands in the same order. It holds whatever the network does.",
    },
  ],
};

const liveness = {
  name: "stuck",
  title: "Liveness: stuck for ever?",
  tasks: [
    {
      start: "raft/1-3@1",
      text: "Liveness means that the cluster gets a leader and answers in the end. What if all nodes campaign at the same moment? Let them, and *Run*.",
      offers: [["Let all three time out", "expire n1", "expire n2", "expire n3"]],
      hint: "Press the button before you run, and watch the votes beside the logs.",
      done: ({ step }) => traced(step, "raft.split_vote_retried"),
      missed: ({ step }) => leader(step) && "One node was ahead of the others, and has won.",
      learned: "A split vote: each has voted for itself. With equal time-outs this could repeat for ever. So Raft draws them at random.",
    },
    {
      start: "raft/1-3@1",
      text: "Fischer, Lynch and Paterson (FLP) proved: if messages may take any time and one node may crash, no deterministic protocol always decides. The adversary loses nothing. It only delays a leader's messages until it is replaced. Start it, and *Run* until term 3.",
      offers: [["Start the adversary", "adversary"]],
      hint: "Start the adversary before you run. *Next change* is faster than *Run*.",
      done: ({ step }) => leader(step)?.term >= 3 && !hasCommitted(step),
      missed: ({ step }) => hasCommitted(step) && "An entry was committed before the adversary could stop it.",
      learned: "No node has failed, yet nothing is committed. A slow leader looks exactly like a dead one.",
    },
    {
      text: "No real network is that hostile for long. Stop the adversary, press *Write to the leader*, and *Run*.",
      offers: [["Stop the adversary", "adversary"]],
      hint: "If nobody leads at the moment, run first.",
      done: ({ writes }) => writes.some((one) => one.isDone),
      learned: "Safety holds always. Liveness holds when a majority can talk faster than its time-outs. All these protocols make this choice.",
    },
  ],
};

export const GUARANTEES = [partition, liveness];
