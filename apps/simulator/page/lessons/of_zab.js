// The lesson on ZAB. See course.js.

import { commits, downCount, isUp, leader, up } from "../runs/facts.js";
import { hasWaited, needsAllNodes, needsAnOk } from "./checks.js";

const WITHOUT_LEADER = "1-3/1:expire.n1,22:crash.n3,23:write.n1.x=1,33:crash.n1";

const hasRecovered = (step) => leader(step) && commits(step.nodes[3], "x=1") && up(step).every((node) => node.commit >= 3);

const recovery = {
  name: "zab",
  title: "Recovery in ZAB and Raft",
  tasks: [
    {
      start: "zab/1-3/1:expire.n1@22",
      text: "ZAB is ZooKeeper's protocol, and predates Raft. It calls a term an epoch. Each transaction has a zxid, made of its epoch and a counter. Get two transactions committed on all nodes.",
      hint: "Press *Write to the leader* twice, then *Run*. Read the message names, and the zxid in each cell.",
      done: ({ step, writes }) => downCount(step) === 0 && writes.filter(({ command }) => up(step).every((node) => commits(node, command))).length >= 2,
      failed: (moment) => needsAllNodes(moment) || needsAnOk(moment) || (hasWaited(moment) && moment.writes.length === 1 && "That was only one transaction."),
      learned: "The leader sends PROPOSAL, collects an ACK from a majority, and sends COMMIT. Every node delivers the transactions in zxid order. This is called atomic broadcast.",
    },
    {
      start: `zab/${WITHOUT_LEADER}&raft/${WITHOUT_LEADER}@35`,
      text: "The same failure in ZAB and in Raft: n3 missed x=1, and then the leader n1 crashed. Get a new leader elected without n1. The ZAB nodes show their current phase.",
      hint: "Select n3, press *Restart*, then *Run*. Your actions apply to both clusters.",
      done: ({ step, always }) => leader(step) && always((one) => !isUp(one, 1)),
      missed: ({ step }) => isUp(step, 1) && "n1 is running again, but the election must do without it.",
      learned: "The election phase found the node with the highest zxid. In the discovery phase, a majority promised it a new epoch. Raft does both with RequestVote.",
    },
    {
      text: "In ZAB, n3 is still missing x=1. Let both clusters recover fully, and compare how n3 catches up.",
      hint: "Press *Run*. ACKEPOCH told the ZAB leader where n3's history ends. The Raft leader has to probe for that.",
      done: ({ step, other }) => hasRecovered(step) && hasRecovered(other),
      failed: (moment) => hasWaited(moment) && !commits(moment.step.nodes[3], "x=1") && "n3 can catch up only while it is running and can reach a leader.",
      learned: "ZAB has a synchronization phase: nothing new is committed until a majority has the leader's history. Raft repairs logs with ordinary AppendEntries. (ZooKeeper resets the counter in each epoch; Quorate does not.)",
    },
  ],
  question: {
    text: "n1's history ends at zxid 2:7 and n2's at 1:9. n3 is down. After n1 and n2 elect a leader and recover, what has happened to transaction 1:9?",
    right: "It has been discarded for good",
    wrong: ["It is committed before 2:7", "It is proposed again after 2:7"],
    explanation: "Zxids are compared by epoch first, so n1 becomes leader and its history replaces n2's. This is safe: had 1:9 been committed, the leader of epoch 2 would have had it, and would not have reused counter 7.",
  },
};

export const ZAB_LESSONS = [recovery];
