// Lessons on running a cluster: members, speed, size and snapshots. See course.js.

import { commits, downCount, isUp, leader, traced, up, voterCount } from "../runs/facts.js";

const THREE = "raft/1-3/1:expire.n1";
const STEADY = "raft/1-3/1:steady,2:expire.n1";
const FOUR_WRITES = ["x=1", "y=2", "x=3", "y=4"];

const isSettled = (step) => leader(step) && up(step).every((node) => node.commit === leader(step).memory.log.at(-1)[0]);
const areDone = (count) => ({ writes }) => writes.filter((one) => one.isDone).length >= count;
const isDoneInBoth = ({ writes, otherWrites }) => writes.at(-1)?.isDone && otherWrites.at(-1)?.isDone;

const members = {
  name: "members",
  title: "Members change",
  tasks: [
    {
      start: `${THREE}@22`,
      text: "Three nodes shall become five. The list of members is itself an entry of the log: {123} means that n1, n2 and n3 vote. Add one node, and *Run*.",
      offers: [["Add n4", "add"]],
      hint: "{123}+4 means that n4 is a learner. It gets the log, but has no vote yet.",
      done: ({ step }) => voterCount(step) === 4 && isSettled(step),
      learned: "n4 first got the log as a learner, then its vote. Any two of {123} and any three of {1234} share a node.",
    },
    {
      text: "That change is committed, so the next may begin. Add n5, and *Run*.",
      offers: [["Add n5", "add"]],
      hint: "All nodes must be up and connected.",
      done: ({ step }) => voterCount(step) === 5 && isSettled(step),
      learned: "Nodes learn of a change at different times. With one node at a time that is safe: an old and a new majority always overlap, so they cannot elect two leaders.",
    },
    {
      start: `${THREE}@22`,
      text: "Why not two at once? n2 and n3 are a majority of {123}. n1, n4 and n5 are one of {12345}. They share no node, so each could decide alone. Add both, and *Run*. What does the leader do about it?",
      offers: [["Add n4 and n5", "add 2"]],
      hint: "Read the leader's newest entry.",
      done: ({ step }) => traced(step, "raft.joint_state_entered"),
      learned: "It appends {123}&{12345}. This is joint consensus: each decision needs a majority of both lists.",
    },
    {
      text: "Test it. Crash n2 and n3 now, before they hear of the change. Three of five nodes are left. *Run*. Can they commit?",
      hint: "Crash both before you run.",
      done: ({ step, first }) => !isUp(step, 2) && !isUp(step, 3) && step.at - first.at > 150 && step.nodes[1].commit === first.nodes[1].commit,
      missed: ({ step }) => traced(step, "raft.joint_state_left") && "Both majorities have agreed already.",
      learned: "Nothing is committed: only one of the three old members agrees. For all they know, n2 and n3 could be deciding something else.",
    },
    {
      text: "Start n2 again, and *Run*.",
      hint: "Click n2 and press *Restart*.",
      done: ({ step }) => leader(step) && commits(leader(step), "{n1 n2 n3 n4 n5}"),
      learned: "Both majorities have agreed. A last entry, {12345}, has ended the joint state. At no moment could two sides decide alone.",
    },
  ],
};

const latency = {
  name: "latency",
  title: "Where a write's 3 ms go",
  tasks: [
    {
      start: `${STEADY},23:serial@24`,
      text: "Here a disk takes 1 ms, and a message 0.5 ms. This leader does one thing after the other: it writes its own log before it sends. Press *Write to the leader*, and *Run*. A timeline appears below the logs.",
      hint: "A bar is a disk at work, and a line is a message.",
      done: areDone(1),
      learned: "The leader's disk 1 ms, the way out 0.5 ms, the followers' disks 1 ms, the way back 0.5 ms: together 3 ms.",
    },
    {
      start: `${STEADY}@23`,
      text: "The leader need not wait for its disk before it sends. This one does both at once, like Quorate's server. Send four writes, each after the answer to the one before, and *Run*.",
      offers: [["Write four, one by one", `queue n1 ${FOUR_WRITES.join(" ")}`]],
      hint: "Count the bars of each disk.",
      done: (moment) => moment.acted("queue") && areDone(4)(moment),
      learned: "All disks work at the same time, so a write takes 2 ms. But four take 8 ms. That is only 500 writes a second, and each disk is idle half of the time.",
    },
    {
      start: `${STEADY}@23`,
      text: "Pipelining: the leader sends the next AppendEntries before the last one is committed. Send the same four writes that way, and *Run*.",
      offers: [["Write four in a pipeline", ...FOUR_WRITES.map((one) => `write n1 ${one}`)]],
      hint: "A disk that is busy collects the next entries, and syncs them together.",
      done: areDone(4),
      learned: "3 ms in place of 8, because the writes overlap. But each still has messages of its own, and three had to wait for a second sync.",
    },
    {
      start: `${STEADY}@23`,
      text: "Batching: one AppendEntries carries many entries, and one sync saves them. Send the four writes as a batch, and *Run*.",
      offers: [["Write four in a batch", `write n1 ${FOUR_WRITES.join(" ")}`]],
      hint: "The number of messages is above the nodes.",
      done: areDone(4),
      learned: "Four writes for the price of one: 2 ms. Batches of 100 would make 50,000 writes a second. Real systems use both batching and pipelining.",
    },
  ],
};

const size = {
  name: "size",
  title: "Three nodes or five",
  tasks: [
    {
      start: `raft/1/1:expire.n1&${THREE}@40`,
      text: "Five nodes beside three. Your actions reach both clusters. Press *Write to the leader*, and *Run*. Compare the numbers of messages.",
      hint: "The number is above each cluster. Heartbeats do not count.",
      done: isDoneInBoth,
      learned: "Five nodes need twice as many messages, and the leader handles them all. One write hardly notices, but under load more nodes make writes slower.",
    },
    {
      text: "So why five? Crash n2. Then click n1, *Write*, and *Run*.",
      hint: "Click n2 in either cluster, and press *Crash process*.",
      done: (moment) => downCount(moment.other) === 1 && isDoneInBoth(moment),
      learned: "Both survive one failure.",
    },
    {
      text: "While n2 is away, n3 fails too. Crash it, *Write* to n1, and *Run*.",
      hint: "n2 and n3 must be down, and the others up.",
      done: ({ step, other, writes }) => downCount(other) === 2 && writes.some((one) => one.isDone && step.at - one.at > 50),
      learned: "Only the cluster of five goes on. Three nodes survive one failure, and five survive two. Four need three for a majority, so they survive only one. That is why clusters have three or five nodes.",
    },
  ],
};

const snapshots = {
  name: "snapshots",
  title: "Snapshots keep the log short",
  tasks: [
    {
      start: `${THREE},22:crash.n3,23:write.n1.${FOUR_WRITES.join(".")}@33`,
      text: "A log grows with every write, for ever. Yet these five entries lead to only two values. A snapshot saves the values, so that the entries can be deleted. Take one.",
      offers: [["Snapshot at n1 and n2", "compact n1", "compact n2"]],
      hint: "Leave n3 down for now.",
      done: ({ step }) => step.nodes[2].memory?.base > 0 && step.nodes[3].disk.log.length === 1,
      missed: ({ step }) => step.nodes[3].disk.log.length > 1 && "n3 has caught up from the log. Leave it down for now.",
      learned: "The entries are gone, and the values are the same. This is log compaction. Each node does it on its own.",
    },
    {
      text: "n3 was down, and needs entries that no log has any more. Click it, press *Restart*, and *Run*.",
      hint: "The leader first tries AppendEntries, and finds that n3 is too far behind.",
      done: ({ step }) => step.nodes[3].memory?.base > 0,
      learned: "The leader has sent its snapshot. n3 has the right values, although it never saw those commands.",
    },
    {
      text: "Is n3 an ordinary follower again? *Write* to any node, and *Run*.",
      hint: "A follower passes a write to its leader.",
      done: ({ step, writes }) => writes.some(({ command }) => commits(step.nodes[3], command)),
      learned: "n3 is an ordinary follower again. A node's state is its snapshot plus the log after it.",
    },
  ],
};

export const PRACTICE = [members, latency, size, snapshots];
