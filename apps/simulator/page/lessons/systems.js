// Lessons on services that are built on consensus. They simulate complete servers. See course.js.

import { downCount, leader, up } from "../runs/facts.js";
import { ledBy, rangesOf } from "../subjects/ranges.js";

const clientThat = (state, step) => step.scene.clients.find((one) => one.state === state);
const keepsLock = (first) => (step) => clientThat("holds", step)?.name === clientThat("holds", first).name;
const hasUnlocked = ({ first, acted }) => acted(`unlock ${clientThat("holds", first).name}`);
const isLed = (range) => range.replicas.some((one) => one.role === "leader");
const isWhole = (range) => isLed(range) && range.replicas.length === 3 && range.replicas.every((one) => ["leader", "follower"].includes(one.role));

const lock = {
  name: "lock",
  title: "A distributed lock",
  tasks: [
    {
      start: "zab/lock",
      text: "ZooKeeper stores a tree of small znodes: here, a setting and the address of each running client. A lock is a znode that only one client can create. Make two clients compete for the lock.",
      hint: "Press *Lock as A* and *Lock as B*, then *Run*.",
      done: ({ step }) => clientThat("holds", step) && clientThat("waits", step),
      missed: ({ step }) => step.scene.clients.filter((one) => one.state !== "dead").length < 2 && "At least two clients must be running.",
      learned: "Consensus put the two requests in order, so only one client could create the znode. The other client set a watch on it.",
    },
    {
      text: "Does the lock depend on any one server? Force a failover and see who holds the lock afterward.",
      hint: "Select the leader, which has a thick border. Press *Crash process*, then *Run*.",
      done: ({ step, first, always }) =>
        leader(step) && leader(step).id !== leader(first)?.id && step.scene.clients.every((one) => one.server || one.state === "dead") && always(keepsLock(first)),
      missed: ({ step, first }) => !keepsLock(first)(step) && "The holder no longer has the lock, so a failover cannot show whether it would keep it.",
      failed: ({ step, first }) => step.cause.startsWith("crash") && leader(step) && leader(step).id === leader(first)?.id && "That server was a follower, so there is no failover.",
      learned: "The holder keeps the lock. The lock and the sessions are replicated, so clients simply reconnect to another server.",
    },
    {
      text: "Get the lock to the waiting client, without the holder ever releasing it. How long does that take?",
      hint: "The znode is ephemeral: it exists only as long as its creator's session. *Kill* the holder, then press *Run*.",
      done: (moment) => clientThat("holds", moment.step) && !keepsLock(moment.first)(moment.step) && !hasUnlocked(moment),
      missed: (moment) => hasUnlocked(moment) && "The holder has released the lock.",
      learned: "The holder's pings stopped, so its session expired after a few seconds. That deleted its ephemeral znodes, including the lock, and the watch notified the next client. Leader election works the same way.",
    },
  ],
  question: {
    text: "A holds the lock and B is waiting. A's process freezes for a minute, in the middle of its work, and then resumes. Which clients may now be acting as the lock holder?",
    right: "Both A and B",
    wrong: ["Only client A", "Only client B"],
    explanation: "A's session expired during the pause, so B acquired the lock. But A keeps working until it learns of that. To be safe, the protected resource must reject stale holders, for example with the lock's zxid as a fencing token.",
  },
};

const ranges = {
  name: "ranges",
  title: "Range splits and rebalancing",
  tasks: [
    {
      start: "raft/ranges",
      text: "One leader cannot handle all writes to a large database. CockroachDB and TiKV therefore shard the keys into ranges, each with its own Raft group. Real ranges split at around 100 MB or more, this one at seven keys. Make it split.",
      hint: "Press *Put 7 keys*, then *Run*. Each column is a range, and each replica shows its keys.",
      done: ({ step }) => rangesOf(step).length >= 2 && rangesOf(step).every(isWhole),
      learned: "The split was an entry in the range's log, so all replicas split at the same key. Each part is now a separate Raft group.",
    },
    {
      text: "Do the same three nodes keep doing all the work? Grow the data until every node leads at least one range.",
      hint: "Press *Put all keys*, then *Run*. All five nodes must be up. The speed menu makes the run faster.",
      done: ({ step }) => !step.scene.client.waiting && rangesOf(step).every((one) => isWhole(one) && one.keys.length < 7) && up(step).filter(ledBy).length === 5,
      failed: ({ step }) => downCount(step) > 0 && "A node that is down cannot lead a range.",
      learned: "Replicas and leaders spread over the nodes, and every node now leads a range. This is Multi-Raft: adding nodes increases write throughput.",
    },
    {
      text: "Take one node out of service, and get every range back to three replicas. Which ranges are affected?",
      hint: "Select a node, press *Crash process*, then *Run*.",
      done: ({ step }) => downCount(step) === 1 && rangesOf(step).every(isWhole),
      failed: ({ step }) => downCount(step) > 1 && "More than one node is down. A range with replicas on two of them has no majority.",
      learned: "Only the ranges that it led needed an election. When the node stayed down, its replicas were rebuilt on other nodes.",
    },
  ],
  question: {
    text: "Five nodes hold thousands of ranges. Each range has three replicas, spread over all combinations of nodes. Two nodes fail at the same moment. Which ranges can still commit writes?",
    right: "About 70% of the ranges",
    wrong: ["About 10% of the ranges", "Every one of the ranges"],
    explanation: "Each range needs two of its own three replicas; three running nodes out of five are not enough. Of the ten ways to place three replicas, three include both failed nodes. Those ranges lose their quorum, and the other 70% keep working.",
  },
};

export const SYSTEMS = [lock, ranges];
