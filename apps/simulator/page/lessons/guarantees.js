// Lessons on safety and liveness. See course.js.

import { commits, downCount, has, leader, leaders, stateOfLink, traced, up } from "../runs/facts.js";
import { faultIn, isHealthy, needsAllNodes, needsAnOk } from "./checks.js";

const acrossPartition = (verb) => [1, 2].flatMap((one) => [3, 4, 5].map((other) => `${verb} n${one} n${other}`));
const isPartitioned = (step) => [1, 2].every((one) => [3, 4, 5].every((other) => stateOfLink(step, one, other) === "cut"));
const hasCommitted = (step) => up(step).some((node) => node.commit > 0);

const partition = {
  name: "cut-off",
  title: "Safety during a partition",
  tasks: [
    {
      start: "raft/1/1:expire.n1@40",
      text: "A network partition can separate n1 (the leader) and n2 from the other three nodes. Get the minority side to take a write. What does its client see?",
      offers: [["Partition the network", ...acrossPartition("cut")]],
      hint: "Press *Partition the network*, then *Write to the leader*, then *Run*.",
      done: ({ step, writes }) =>
        isPartitioned(step) && leader(step)?.id === 1 && writes.some((one) => !one.answer && has(step.nodes[1].memory, one.command) && step.at - one.at > 50),
      missed: ({ step }) => leader(step)?.id !== 1 && "n1 has stepped down, because it could not reach a majority.",
      failed: ({ step, writes, isAcknowledged }) => {
        if (isAcknowledged) return "The write reached a majority, because the network was not partitioned.";
        const isWaiting = writes.length > 0 && step.at - writes.at(-1).at > 50 && !writes.at(-1).answer;
        return isWaiting && (isPartitioned(step) ? "The write went to the majority side." : "n1 and n2 are not separated from the other three nodes.");
      },
      learned: "The minority appends the write but cannot commit it. Consensus gives up availability here, never consistency. In CAP terms, it is CP.",
    },
    {
      text: "Can there be two leaders at once? Make it happen. You have little time: n1 steps down after about a second without a majority.",
      offers: [["Time out n3, n4 and n5", "expire n3", "expire n4", "expire n5", "expire n3"]],
      hint: "Press *Time out n3, n4 and n5* before you press *Run*.",
      done: ({ step }) => isPartitioned(step) && leaders(step).length > 1,
      missed: ({ step }) => step.nodes[1].role !== "leader" && "n1 has already stepped down.",
      failed: ({ step }) => !isPartitioned(step) && "The network must stay partitioned, or n1 hears of the new term and steps down.",
      learned: "There are two leaders, but in different terms. This is harmless, because only the new one can reach a majority.",
    },
    {
      text: "Get a write acknowledged while the network is still partitioned.",
      hint: "Select the leader with the higher term, then press *Write* and *Run*.",
      done: ({ isAcknowledged, always }) => isAcknowledged && always(isPartitioned),
      missed: ({ step }) => !isPartitioned(step) && "The network is no longer partitioned.",
      failed: needsAnOk,
      learned: "The majority side commits as usual. The two sides now have different logs.",
    },
    {
      text: "Bring all five logs back into agreement. Which of the two writes survives?",
      offers: [["Heal the partition", ...acrossPartition("heal")]],
      hint: "Press *Heal the partition*, then *Run*. Watch the logs of n1 and n2.",
      done: ({ step, first }) => downCount(step) === 0 && up(step).every((node) => commits(node, first.requests.findLast((one) => one.answer === "OK").command)),
      failed: needsAllNodes,
      learned: "Only the acknowledged write survives. This is safety: no committed entry is lost, and all nodes apply the same commands in the same order, whatever the network does.",
    },
  ],
  question: {
    text: "During the partition, n1 still considers itself the leader, and the majority has committed a newer value. A client sends n1 an ordinary (linearizable) read. What does it get?",
    right: "No value: the read fails or times out",
    wrong: ["The old value, from n1's state machine", "The new value, which n1 fetches first"],
    explanation: "Before it serves a read, a leader confirms with a majority that it is still the leader (ReadIndex). n1 cannot reach a majority, so it never responds with a value. Reading its own state machine would return stale data.",
  },
};

const liveness = {
  name: "stuck",
  title: "Liveness and FLP",
  tasks: [
    {
      start: "raft/1-3@1",
      text: "Liveness means that the cluster eventually elects a leader and responds. Cause an election that no node wins.",
      offers: [["Time out all three", "expire n1", "expire n2", "expire n3"]],
      hint: "Press *Time out all three* before *Run*, and watch the votes next to the logs.",
      done: ({ step }) => traced(step, "raft.split_vote_retried"),
      missed: ({ step }) => leader(step) && "One node timed out before the others and won.",
      learned: "This is a split vote: each node voted for itself. With equal timeouts it could repeat forever, so Raft randomizes them.",
    },
    {
      start: "raft/1-3@1",
      text: "Fischer, Lynch and Paterson (FLP) proved that no deterministic protocol always reaches a decision if messages can be delayed and one node may crash. The adversary delays each leader's messages until that leader is replaced. Reach term 3 with nothing committed.",
      offers: [["Start the adversary", "adversary"]],
      hint: "Press *Start the adversary* before you run. *Next change* is faster than *Run*.",
      done: ({ step, always }) => leader(step)?.term >= 3 && !hasCommitted(step) && always(isHealthy),
      missed: ({ step }) => {
        if (!isHealthy(step)) return `${faultIn(step)}, but this task allows only delays.`;
        return hasCommitted(step) && "An entry was committed before the adversary could stop it.";
      },
      learned: "No node has failed, yet nothing is committed. A slow leader is indistinguishable from a dead one.",
    },
    {
      text: "No real network stays that hostile for long. Get a write committed.",
      offers: [["Stop the adversary", "adversary"]],
      hint: "Press *Stop the adversary*, *Write to the leader* and *Run*. If there is no leader, run first.",
      done: ({ writes }) => writes.some((one) => one.isDone),
      failed: needsAnOk,
      learned: "Safety always holds. Liveness holds when a majority can communicate faster than its timeouts. All of these protocols make the same trade-off.",
    },
  ],
  question: {
    text: "You can make the election timeout ten times longer, or grow the cluster from three nodes to five. Which change guarantees progress against the adversary?",
    right: "Neither of these changes",
    wrong: ["Only the longer timeout", "Only the larger cluster"],
    explanation: "The adversary's delays have no upper bound, so it can outwait any timeout. It targets whichever node is the leader, so more nodes only give it more leaders to delay. Progress requires some assumption about timing.",
  },
};

export const GUARANTEES = [partition, liveness];
