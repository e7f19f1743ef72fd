// Lessons on services that are built on consensus. They run whole servers. See course.js.

import { downCount, leader, up } from "../runs/facts.js";
import { ledBy, rangesOf } from "../subjects/ranges.js";

const clientThat = (state, step) => step.scene.clients.find((one) => one.state === state);
const isLed = (range) => range.replicas.some((one) => one.role === "leader");
const isWhole = (range) => isLed(range) && range.replicas.length === 3 && range.replicas.every((one) => ["leader", "follower"].includes(one.role));

const lock = {
  name: "lock",
  title: "A lock whose holder dies",
  tasks: [
    {
      start: "zab/lock",
      text: "ZooKeeper keeps a tree of small znodes: here a setting, and the address of each running client. A lock is a znode that only one client can create. Press *Lock as A*, *Lock as B*, and *Run*.",
      hint: "Two clients must ask for the lock.",
      done: ({ step }) => clientThat("holds", step) && clientThat("waits", step),
      missed: ({ step }) => step.scene.clients.filter((one) => one.state !== "dead").length < 2 && "Two clients must be alive.",
      learned: "Consensus has put both requests in one order. So only one client could create the znode. The other one watches it.",
    },
    {
      text: "Does the lock depend on one server? Click the leading server, press *Crash process*, and *Run*.",
      hint: "The leader has a thick border. The other two servers must stay up.",
      done: ({ step, first }) => leader(step) && leader(step).id !== leader(first)?.id && clientThat("holds", step) && step.scene.clients.every((one) => one.server || one.state === "dead"),
      learned: "The lock stays. A majority has the lock and the sessions. Clients just connect to another server.",
    },
    {
      text: "Now *Kill* the client that has the lock. It can never release it. *Run*, and watch the time. Must the other one wait for ever?",
      hint: "The znode is ephemeral: it exists only as long as its creator's session. Another client must wait for the lock.",
      done: ({ step, first }) => clientThat("holds", step) && step.scene.clients.some((one) => one.state === "dead" && one.name === clientThat("holds", first).name),
      learned: "Its pings stopped, so after some seconds its session timed out. That deleted its ephemeral znodes: the lock, and its address. The watch woke the next client. Programs elect a leader in the same way, as Kafka did with its controller.",
    },
  ],
};

const ranges = {
  name: "ranges",
  title: "Ranges split and spread",
  tasks: [
    {
      start: "raft/ranges",
      text: "One leader cannot write for a huge database. So CockroachDB and TiKV cut the keys into ranges, each with its own Raft group. A real range splits at some 96 MB, this one at seven keys. Press *Put 7 keys*, and *Run*.",
      hint: "Each column is a range. Its three replicas show their keys.",
      done: ({ step }) => rangesOf(step).length >= 2 && rangesOf(step).every(isWhole),
      learned: "The split was an entry in the range's log, so all replicas cut at the same keys. Each part is now a Raft group of its own.",
    },
    {
      text: "Press *Put all keys*, and *Run*. Do the same three nodes keep all the work?",
      hint: "All five nodes must be up. The menu beside the slider makes the run faster.",
      done: ({ step }) => !step.scene.client.waiting && rangesOf(step).every((one) => isWhole(one) && one.keys.length < 7) && up(step).filter(ledBy).length === 5,
      learned: "Replicas and leaders have moved, and every node leads a range. This is Multi-Raft: more nodes can take more writes.",
    },
    {
      text: "Click a node, press *Crash process*, and *Run*. Which ranges notice it?",
      hint: "Crash only one node: a range that loses two of its three replicas must wait.",
      done: ({ step }) => downCount(step) > 0 && rangesOf(step).every(isWhole),
      learned: "Only the ranges that it led needed an election. When the node stayed away, its replicas were made again on other nodes. A real cluster does this with thousands of ranges.",
    },
  ],
};

export const SYSTEMS = [lock, ranges];
