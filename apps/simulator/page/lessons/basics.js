// Lessons on what consensus provides. See course.js.

import { commits, downCount, has, isCommitted, isUp, leader, stateOfLink, up } from "../runs/facts.js";
import { hasWaited, needsAllNodes, needsAnOk } from "./checks.js";

const waitingIn = (step) => step.requests.filter((one) => !one.answer && one.command !== "read");

const majority = {
  name: "majority",
  title: "From one node to a majority",
  view: "minimal",
  tasks: [
    {
      start: "raft/1-1@3",
      text: "This node, n1, is a tiny database that stores one value, x. Have the client store a value in it.",
      hint: "Press *Write x=1*, then *Run*.",
      done: ({ writes }) => writes.some((one) => one.isDone),
      failed: needsAnOk,
      learned: "The node saved the value and responded with OK. With one node, agreeing on a value is easy.",
    },
    {
      text: "This design has a weakness. Make the value unavailable.",
      hint: "Press *Crash process*.",
      done: ({ step }) => downCount(step) === 1,
      learned: "One failure took down the whole service. To survive failures, we need the value on several nodes, and they must agree on it. That is the consensus problem.",
    },
    {
      start: "raft/1-3/1:expire.n1@22",
      text: "Now three nodes each hold a replica. The leader, n1, puts the writes in order and sends them to the followers. Each node records them in its log. Get the same value onto all three nodes.",
      hint: "Press *Write to the leader*, then *Run*. A log entry is filled in once the node knows that it is final.",
      done: ({ step, writes }) => downCount(step) === 0 && writes.some((one) => up(step).every((node) => commits(node, one.command))),
      failed: (moment) => needsAllNodes(moment) || needsAnOk(moment),
      learned: "The leader replicated the write before it responded. The write is now committed, which means final, and every node has applied it.",
    },
    {
      text: "Does the leader need every node? Get a write acknowledged while one node is down.",
      hint: "Select n3 and press *Crash process*. Then select n1, and press *Write* and *Run*.",
      done: ({ step, isAcknowledged }) => isAcknowledged && downCount(step) === 1,
      failed: (moment) => (moment.isAcknowledged ? "All three nodes were running when the write was acknowledged." : needsAnOk(moment)),
      learned: "A write is committed once a majority has it on disk: here, two of three nodes.",
    },
    {
      text: "Find the limit: keep the leader running, but send it a write that it cannot commit.",
      hint: "Use *Crash process* on the other follower too. Then select the leader, and press *Write* and *Run*.",
      done: ({ step, writes }) =>
        downCount(step) === 2 && writes.some((one) => !one.answer && has(leader(step)?.memory, one.command) && step.at - one.at > 150),
      missed: ({ step }) => downCount(step) >= 2 && !leader(step) && "There is no leader left to take the write.",
      failed: ({ isAcknowledged }) => isAcknowledged && "The write was committed, because two of three nodes are still a majority.",
      learned: "One of three is not a majority, so the client waits. The cluster would rather not respond than acknowledge a write that could be lost.",
    },
    {
      text: "Get the waiting write committed, without sending it again.",
      hint: "Select a node that is down, press *Restart*, then *Run*.",
      done: ({ step, first }) => waitingIn(first).some((one) => isCommitted(step, one.command)),
      missed: ({ step, first }) =>
        leader(step) && !waitingIn(first).some((one) => has(leader(step).memory, one.command)) && "The new leader never received the waiting write, so the write is lost.",
      learned: "Two nodes are a majority again. Any two majorities have a node in common, so the cluster can never commit two conflicting decisions.",
    },
  ],
  question: {
    text: "A network failure splits a cluster of seven running nodes into groups of three, two and two. The leader is in a group of two. Which group can commit writes?",
    right: "None of the three groups",
    wrong: ["The group of three nodes", "The group with the leader"],
    explanation: "A majority is counted over all members, not only the reachable ones, so it takes four of the seven. No group can tell whether the others have crashed or are still working together.",
  },
};

const copies = {
  name: "copies",
  title: "Replication is not consensus",
  more: ["Compare both side by side", "async_copy/1-3/1:expire.n1&raft/1-3/1:expire.n1@20"],
  tasks: [
    {
      start: "async_copy/1-3/1:expire.n1@12",
      text: "This cluster uses asynchronous replication, as MySQL does by default. The primary n1 acknowledges a write once it is on its own disk, and replicates it later. Get a write acknowledged while n1 cannot reach either replica.",
      hint: "Select n1 and press *Isolate*, so that nothing can be replicated. Then press *Write* and *Run*.",
      done: ({ step, writes }) => writes.some((one) => one.isDone && [2, 3].every((id) => stateOfLink(step, 1, id) === "cut" && !has(step.nodes[id].memory, one.command))),
      missed: ({ step }) => leader(step) && leader(step).id !== 1 && "n1 is no longer the primary.",
      failed: ({ isAcknowledged }) => isAcknowledged && "n1 could reach a replica, so the write is not on its disk alone.",
      learned: "The client got an OK, although the write is on only one disk.",
    },
    {
      text: "Now make the cluster lose that acknowledged write.",
      hint: "Keep n1 isolated, press *Crash process*, and *Run* until another node is the primary.",
      done: ({ step, first }) => leader(step) && !has(leader(step).memory, first.requests.findLast((one) => one.answer === "OK").command),
      missed: ({ step }) => isUp(step, 1) && step.cut.length === 0 && "n1 can replicate the write now.",
      learned: "The new primary has never seen the write, although the client was told that it was saved. Replication only copies data. Consensus agrees on the data before acknowledging it.",
    },
    {
      start: "raft/1-3/1:expire.n1@22",
      text: "Repeat the failure with Raft: n1 receives a write that it cannot replicate, crashes, and is replaced. Is an acknowledged write lost this time? (Later lessons explain terms and no-op entries.)",
      hint: "Select n1. Press *Isolate*, *Write* and *Crash process*. Then *Run*, and watch the client.",
      done: ({ step, steps, writes }) =>
        !isUp(step, 1) && leader(step) && writes.some((one) => !one.isDone && has(steps[one.step].nodes[1].memory, one.command) && !has(leader(step).memory, one.command)),
      missed: ({ step, writes }) => {
        if (leader(step)?.id !== 1 && writes.every((one) => one.isDone)) return "n1 is no longer the leader, and it has no unacknowledged write.";
        return !isUp(step, 1) && leader(step) && "n1 has been replaced, but it had no write that the new leader lacks.";
      },
      failed: (moment) => {
        if (moment.isAcknowledged) return "n1 could replicate the write, so it was committed.";
        return hasWaited(moment) && moment.writes.length > 0 && isUp(moment.step, 1) && "n1 has not crashed yet.";
      },
      learned: "No acknowledged write is lost. n1 never acknowledged this one, because no majority had it. The client knows that it must retry.",
    },
  ],
  question: {
    text: "Suppose the primary of task 1 waits for one of its two replicas before it acknowledges. Failover still promotes whichever replica times out first. Can an acknowledged write be lost?",
    right: "Yes, when just the primary fails",
    wrong: ["Yes, but only if two nodes fail", "No, because a majority stores it"],
    explanation: "The replica that times out first may be the one without the write. Writing to a majority is only half of consensus: the election must also pick a node that has every committed write.",
  },
};

export const BASICS = [majority, copies];
