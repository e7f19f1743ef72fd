// The lesson on ZAB. See course.js.

import { commits, leader, up } from "../runs/facts.js";

const WITHOUT_LEADER = "1-3/1:expire.n1,22:crash.n3,23:write.n1.x=1,33:crash.n1";

const hasRecovered = (step) => leader(step) && up(step).every((node) => node.commit >= 3);

const recovery = {
  name: "zab",
  title: "ZAB's recovery beside Raft's",
  tasks: [
    {
      start: "zab/1-3/1:expire.n1@22",
      text: "ZAB is ZooKeeper's protocol, and older than Raft. It calls a term an epoch. Each transaction has a zxid: its epoch and a counter. Press *Write to the leader* twice, and *Run*.",
      hint: "Read the names of the messages, and the small line in each cell.",
      done: ({ step, writes }) => writes.filter(({ command }) => up(step).every((node) => commits(node, command))).length >= 2,
      learned: "PROPOSAL, ACK from a majority, COMMIT. Every node delivers the transactions in the order of their zxids. That is called atomic broadcast.",
    },
    {
      start: `zab/${WITHOUT_LEADER}&raft/${WITHOUT_LEADER}@35`,
      text: "The same accident in ZAB and in Raft: n3 has missed x=1, and then the leader n1 has crashed. Click n3, press *Restart*, and *Run*. ZAB's nodes show their phase.",
      hint: "Your actions reach both clusters. Two nodes must be up.",
      done: ({ step }) => leader(step),
      learned: "Election found the node with the newest zxid. In discovery a majority promised it a new epoch. Raft does both with RequestVote.",
    },
    {
      text: "n3 still lacks x=1 in ZAB. *Run* on, until both clusters have recovered.",
      hint: "ACKEPOCH has told ZAB's leader where the history of n3 ends. Raft's leader must find that out by trying.",
      done: ({ step, other }) => hasRecovered(step) && hasRecovered(other),
      learned: "ZAB has a phase for this, synchronization: nothing new is committed until a majority has the leader's history. Raft repairs logs with ordinary AppendEntries. The result is the same. (ZooKeeper begins the counter again in each epoch. Here it runs on.)",
    },
  ],
};

export const ZAB_LESSONS = [recovery];
