// Lessons on operating a cluster: membership, performance, cluster size and snapshots. See course.js.

import { commits, downCount, isUp, leader, traced, up, voterCount } from "../runs/facts.js";
import { needsAllNodes, needsAnOk } from "./checks.js";

const THREE = "raft/1-3/1:expire.n1";
const STEADY = "raft/1-3/1:steady,2:expire.n1";
const FOUR_WRITES = ["x=1", "y=2", "x=3", "y=4"];

const isSettled = (step) => leader(step) && up(step).every((node) => node.commit === leader(step).memory.log.at(-1)[0]);
const areOnlyNewAndN1Up = (step) => step.cut.length === 0 && downCount(step) === 2 && [1, 4, 5].every((id) => isUp(step, id));
const hasFiveVoters = (step) => leader(step) && commits(leader(step), "{n1 n2 n3 n4 n5}");
const withoutSnapshot = (step) => [1, 2].find((id) => !(step.nodes[id].memory?.base > 0));

/// The simulator reports times in tenths of a millisecond.
const rounded = (ms) => Math.round(10 * ms) / 10;
const sinceFirstWrite = ({ step, writes }) => (writes.length ? rounded(step.at - writes[0].at) : 0);
const areFourDone = ({ writes }) => writes.length >= 4 && writes.every((one) => one.isDone);

/// The checks of a task that must finish four writes in under `limit` milliseconds.
const fourWritesUnder = (limit) => ({
  done: (moment) => areFourDone(moment) && sinceFirstWrite(moment) < limit,
  missed: (moment) => sinceFirstWrite(moment) >= limit && `The four writes did not finish in under ${limit} ms, counted from the first one.`,
});

/// True if `write` was acknowledged while `count` nodes were down.
const isDoneWithDown = (count, write, steps) => write?.isDone && downCount(steps[write.endStep]) === count;
const isDoneInBothWithDown = (count) => ({ steps, writes, otherSteps, otherWrites }) =>
  writes.some((one, i) => isDoneWithDown(count, one, steps) && isDoneWithDown(count, otherWrites[i], otherSteps));

/// Explains why the last write does not count in a task that needs `count` nodes down in each cluster.
const needsDownInBoth = (count, sentence) => (moment) =>
  moment.isAcknowledged && [moment.step, moment.other].some((step) => downCount(step) !== count) ? sentence : needsAnOk(moment);

const members = {
  name: "members",
  title: "Membership changes",
  tasks: [
    {
      start: `${THREE}@22`,
      text: "The membership is itself an entry in the log: {123} means that n1, n2 and n3 are voters. Grow this cluster to four voters.",
      offers: [["Add n4", "add"]],
      hint: "Press *Add n4*, then *Run*. {123}+4 means that n4 is a learner: it receives the log but does not vote.",
      done: ({ step }) => voterCount(step) === 4 && isSettled(step),
      failed: needsAllNodes,
      learned: "n4 first caught up as a learner, and was then promoted to voter. Any two of {123} and any three of {1234} have a node in common.",
    },
    {
      text: "That change is committed, so the next one can start. Grow the cluster to five voters.",
      offers: [["Add n5", "add"]],
      hint: "Press *Add n5*, then *Run*. All nodes must be up and connected.",
      done: ({ step }) => voterCount(step) === 5 && isSettled(step),
      failed: needsAllNodes,
      learned: "Nodes learn of a change at different times. With one node at a time this is safe: old and new majorities always overlap, so they cannot elect two leaders.",
    },
    {
      start: `${THREE}@22`,
      text: "n2 and n3 are a majority of {123}, while n1, n4 and n5 are a majority of {12345}. These sets do not overlap, so each could decide alone. Go from three voters to five in one change. How does the leader keep that safe?",
      offers: [["Add n4 and n5", "add 2"]],
      hint: "Press *Add n4 and n5*, then *Run*. Look at the leader's newest entry.",
      done: ({ step }) => traced(step, "raft.joint_state_entered"),
      learned: "The leader appends {123}&{12345}. This is joint consensus: every decision needs a majority of both configurations.",
    },
    {
      text: "Test that rule. Before this change commits, leave only n1, n4 and n5 running. They are three of five: can they commit?",
      hint: "Use *Crash process* on n2 and on n3 before you press *Run*.",
      done: ({ step, first, hasHeld }) => hasHeld(150, areOnlyNewAndN1Up) && step.nodes[1].commit === first.nodes[1].commit,
      missed: ({ step }) => traced(step, "raft.joint_state_left") && "Both majorities have already agreed.",
      failed: ({ step, idleMs }) => idleMs > 150 && !areOnlyNewAndN1Up(step) && "Exactly n1, n4 and n5 must be running, with no link cut.",
      learned: "Nothing is committed, because only one of the three old members agrees. For all the others know, n2 and n3 could be deciding something else.",
    },
    {
      text: "Get the change to complete, with as few nodes running as possible.",
      hint: "Three nodes can be a majority of both configurations, if two of them are old members. Use *Crash process* on n5 and *Restart* on n2, then press *Run*.",
      done: ({ step, always }) => hasFiveVoters(step) && always((one) => one.isAction || up(one).length <= 3),
      missed: ({ step }) => !step.isAction && up(step).length > 3 && `${up(step).length} nodes are running, but fewer are enough.`,
      learned: "Both majorities agreed, and a final entry, {12345}, ended joint consensus. At no point could two sides decide independently.",
    },
  ],
  question: {
    text: "In the cluster {123}, n3 has failed. Suppose the leader made n4 a voter immediately, with no learner phase, but n4 never starts. What would happen to writes?",
    right: "They would stop until n3 or n4 is up",
    wrong: ["They would go on with just n1 and n2", "They would pause until n4 is dropped by a timeout"],
    explanation: "{1234} needs three votes, and only two nodes are running. Removing n4 would need that majority too, so the cluster cannot undo the change. A learner does not count toward the quorum, which makes it the safe way to add a node.",
  },
};

const latency = {
  name: "latency",
  title: "Write latency and throughput",
  view: "timeline",
  tasks: [
    {
      start: `${STEADY},23:serial@24`,
      text: "Here a disk write takes 1 ms and a message takes 0.5 ms. This leader writes each entry to its own disk before sending it. Predict the latency of one write, then measure it.",
      hint: "Press *Write to the leader*, then *Run*. In the timeline below the logs, a bar is a disk write and a line is a message.",
      done: ({ writes }) => writes.some((one) => one.isDone && one.node === 1 && rounded(one.took) === 3),
      failed: (moment) => (moment.isAcknowledged ? "That write took a detour or had to wait. Measure a single write that goes straight to n1." : needsAnOk(moment)),
      learned: "The leader's disk takes 1 ms, the request 0.5 ms, the followers' disks 1 ms and the response 0.5 ms: 3 ms in total.",
    },
    {
      start: `${STEADY}@23`,
      text: "Like Quorate's server, this leader sends each entry in parallel with its own disk write. Measure four sequential writes, each sent after the previous response.",
      offers: [["Send 4 sequential writes", `queue n1 ${FOUR_WRITES.join(" ")}`]],
      hint: "Press *Send 4 sequential writes*, then *Run*. Count the bars for each disk.",
      done: (moment) => moment.acted("queue") && moment.writes.length === 4 && areFourDone(moment),
      missed: ({ steps, writes }) => writes.some((one) => !steps[one.step].cause.startsWith("queue")) && "A write outside the sequence of four spoils the measurement.",
      failed: needsAnOk,
      learned: "The disk writes overlap, so one write takes 2 ms. But four take 8 ms. That is a throughput of only 500 writes per second, and each disk is idle half the time.",
    },
    {
      start: `${STEADY}@23`,
      text: "With pipelining, the leader sends the next AppendEntries before the previous one is committed. Finish the same four writes in under 8 ms.",
      offers: [["Send 4 pipelined writes", ...FOUR_WRITES.map((one) => `write n1 ${one}`)]],
      hint: "Press *Send 4 pipelined writes*, then *Run*. A busy disk collects the next entries and syncs them together.",
      ...fourWritesUnder(8),
      learned: "The writes overlap, so they take 3 ms instead of 8. But each still needs its own messages, and three had to wait for a second sync.",
    },
    {
      start: `${STEADY}@23`,
      text: "With batching, one AppendEntries carries many entries, and one sync persists them all. Finish the four writes in under 3 ms.",
      offers: [["Send 4 batched writes", `write n1 ${FOUR_WRITES.join(" ")}`]],
      hint: "Press *Send 4 batched writes*, then *Run*. The message count is shown above the nodes.",
      ...fourWritesUnder(3),
      learned: "Four writes for the price of one: 2 ms. Batches of 100 would give 50,000 writes per second. Real systems use both batching and pipelining.",
    },
  ],
  question: {
    text: "In this three-node cluster, the leader's disk slows down to 10 ms per write. Everything else stays the same. How long after it reaches the leader is a write committed?",
    right: "2 ms",
    wrong: ["10 ms", "11 ms"],
    explanation: "A commit needs the entry on a majority of disks, and the leader's disk does not have to be one of them. The two followers are a majority, and their acknowledgments arrive after 0.5 + 1 + 0.5 ms.",
  },
};

const size = {
  name: "size",
  title: "Three nodes or five",
  tasks: [
    {
      start: `raft/1/1:expire.n1&${THREE}@40`,
      text: "Here are five nodes next to three, and your actions apply to both clusters. Find out how many messages one write costs in each.",
      hint: "Press *Write to the leader*, then *Run*. The count is above each cluster, and excludes heartbeats.",
      done: isDoneInBothWithDown(0),
      failed: needsDownInBoth(0, "A node was down, so the write cost fewer messages than usual."),
      learned: "Five nodes need twice as many messages, and the leader handles all of them. One write is barely slower, but under load, more nodes mean lower throughput.",
    },
    {
      text: "So why use five? First, get a write acknowledged in both clusters while each has one node down.",
      hint: "Select n2 and press *Crash process*. Then select n1, and press *Write* and *Run*.",
      done: isDoneInBothWithDown(1),
      failed: needsDownInBoth(1, "Each cluster must have exactly one node down when the write is acknowledged."),
      learned: "Both clusters tolerate one failure.",
    },
    {
      text: "Find a failure that only the larger cluster tolerates, and prove it with a write.",
      hint: "With n2 still down, select n3 and press *Crash process*. Then select n1, and press *Write* and *Run*.",
      done: ({ step, steps, other, writes, otherWrites }) =>
        downCount(other) === 2 && writes.some((one, i) => isDoneWithDown(2, one, steps) && !otherWrites[i]?.isDone && step.at - one.at > 50),
      failed: needsDownInBoth(2, "The cluster of three still has a majority, so it tolerates this failure too."),
      learned: "Three nodes tolerate one failure, and five tolerate two. Four nodes need three for a majority, so they tolerate only one. This is why clusters usually have three or five nodes.",
    },
  ],
  question: {
    text: "A cluster must keep accepting writes after losing any one data center. Which placement of its voters achieves that?",
    right: "2 + 2 + 1 in three data centers",
    wrong: ["3 + 1 + 1 in three data centers", "3 + 3 in two data centers"],
    explanation: "The remaining nodes must be a majority, so every data center must hold fewer than half of the voters. With 3 + 1 + 1, losing the largest leaves two of five. Two data centers never work: one always holds at least half.",
  },
};

const snapshots = {
  name: "snapshots",
  title: "Snapshots and log compaction",
  tasks: [
    {
      start: `${THREE},22:crash.n3,23:write.n1.${FOUR_WRITES.join(".")}@33`,
      text: "The log grows with every write, yet these five entries produce only two values. A snapshot saves the values, so that the entries can be deleted. Shorten the logs of n1 and n2 while n3 is still down.",
      offers: [["Snapshot n1 and n2", "compact n1", "compact n2"]],
      hint: "Press *Snapshot n1 and n2*.",
      done: ({ step }) => !withoutSnapshot(step) && !isUp(step, 3) && step.nodes[3].disk.log.length === 1,
      missed: ({ step, acted }) => {
        if (step.nodes[3].disk.log.length > 1) return "n3 has caught up from the log, but it must stay down for this task.";
        return acted("compact n2") && withoutSnapshot(step) && `n${withoutSnapshot(step)} has no snapshot. It must be running, and know that its entries are committed.`;
      },
      failed: ({ step }) => isUp(step, 3) && "n3 is running, but it must stay down for this task.",
      learned: "The entries are gone, and the values are unchanged. This is log compaction. Each node does it independently.",
    },
    {
      text: "n3 needs entries that are no longer in any log. Bring it up to date anyway.",
      hint: "Select n3, press *Restart*, then *Run*. The leader first finds out that n3 is too far behind for AppendEntries.",
      done: ({ step }) => step.nodes[3].memory?.base > 0,
      failed: needsAllNodes,
      learned: "The leader sent its snapshot. n3 has the right values, although it never saw those commands.",
    },
    {
      text: "Is n3 an ordinary follower again? Get it to apply a new write.",
      hint: "Select any node, then press *Write* and *Run*. A follower forwards writes to the leader.",
      done: ({ step, writes }) => writes.some(({ command }) => commits(step.nodes[3], command)),
      failed: (moment) => needsAllNodes(moment) || needsAnOk(moment),
      learned: "n3 replicates from the log again. A node's state is its snapshot plus the log entries after it.",
    },
  ],
  question: {
    text: "A snapshot replaces entries 1 to 100. Besides the values and the index 100, what must the node keep?",
    right: "The membership and the term of entry 100",
    wrong: ["The term of each of the replaced entries", "The id of the leader that created entry 100"],
    explanation: "The next AppendEntries is checked against the index and term of entry 100, and elections compare them too. The membership was stored in a log entry that may now be deleted. Nothing else about the old entries is needed.",
  },
};

export const PRACTICE = [members, latency, size, snapshots];
