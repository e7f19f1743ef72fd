// Lessons on Raft. See course.js.

import { commits, has, isCommitted, isUp, leader, traced, up } from "../runs/facts.js";

const FIGURE_8 = "raft/figure_8/12:cut.n1.n3@13";

const isFollowed = (step) => leader(step) && up(step).every((node) => node.leader === leader(step).id);

const election = {
  name: "election",
  title: "Win an election",
  tasks: [
    {
      start: "raft/1@1",
      text: "All five nodes are followers, and none leads. Each waits a random time: the arc in it. The first to time out becomes candidate, and sends RequestVote. Make n5 win: click it, press *Expire timer*, then *Run*.",
      hint: "Expire the timer before you run. A node first asks with PreVote whether it could win.",
      done: ({ step }) => leader(step)?.id === 5 && isFollowed(step),
      missed: ({ step }) => leader(step) && leader(step).id !== 5 && `n${leader(step).id} timed out first, and has won.`,
      learned: "A majority has voted for n5. Each node has one vote a term, so a term has at most one leader.",
    },
    {
      text: "A leader sends heartbeats. While the others hear them, they elect nobody. End n5 with *Crash process*, and *Run*. Who is next?",
      hint: "Look at the arcs after the crash: the shortest one usually wins.",
      done: ({ step, first }) => isFollowed(step) && leader(step).term !== leader(first).term,
      learned: "A new leader, in a higher term. Its first AppendEntries has told all followers.",
    },
    {
      text: "Can a node unseat a healthy leader? Click a follower and press *Expire timer* twice: first it stops trusting its leader, then it sends PreVote. *Run*.",
      hint: "Press *Expire timer* twice without a step between, or the next heartbeat calms the node.",
      done: ({ step, acted }) => acted("expire") && traced(step, "raft.pre_vote_refused_leader_alive"),
      learned: "The leader stays: the others still hear it, and refuse. So one node with a bad clock or network cannot disturb the rest.",
    },
  ],
};

const repair = {
  name: "repair",
  title: "A divergent log is repaired",
  tasks: [
    {
      start: "raft/divergent_log/7:cut.n1.n3,8:cut.n2.n3@15",
      text: "n3 was cut off. At index 3 it has z←9 of term 1, which was never committed. The leader has x←3 of term 2 there. Click n3, press *Reconnect*, and *Run*. Does n3 take new entries?",
      hint: "The leader notices n3 at its next heartbeat, and then sends AppendEntries.",
      done: ({ step }) => step.nodeEvents.some((one) => one.node === 3 && one.text.startsWith("raft.append_rejected")),
      learned: "n3 takes no entries yet. Each AppendEntries names the index and term of the entry before its own. n3 lacks that entry, so it rejects the message.",
    },
    {
      text: "The leader goes back to where both logs agree. Which index is that, and what becomes of z←9? *Run* and see.",
      hint: "Compare the terms of n1 and n3, index by index.",
      done: ({ step }) => commits(step.nodes[3], "y<-4"),
      learned: "They agree up to index 2. n3 has deleted the rest and taken the leader's entries. It never applied z←9, so all nodes have the same values.",
    },
  ],
};

const figure8 = {
  name: "figure-8",
  title: "Figure 8 of the Raft paper",
  tasks: [
    {
      start: FIGURE_8,
      text: "A riddle of Raft's authors. A majority has b on disk: n1, n2 and n3. Yet the leader n1 does not commit it. Show why: make b disappear. Crash n1 and n2, start n4 and n5, and *Run*.",
      hint: "The last entry of n5 has a higher term than that of n3. So n3 and n4 vote for n5.",
      done: ({ step }) => leader(step) && commits(leader(step), "c"),
      missed: ({ step }) => isCommitted(step, "b") && "b is committed now, so it stays for ever.",
      learned: "c of term 3 has replaced b of term 2, although a majority had b. So a leader never commits an entry of an older term by counting its copies.",
    },
    {
      start: FIGURE_8,
      text: "The same moment again. This time protect b. The link between n1 and n3 is cut. Click n1, press *Reconnect*, and *Run*.",
      hint: "Watch n3. It still lacks the no-op with which n1 has begun term 4.",
      done: ({ step }) => isCommitted(step, "b"),
      missed: ({ step }) => isCommitted(step, "c") && "c has replaced b.",
      learned: "A majority has the no-op of the leader's own term. That commits it, and all entries before it.",
    },
    {
      text: "Try the same attack: crash n1 and n2, start n4 and n5, and *Run*. Who wins now?",
      hint: "A node votes only for a candidate whose log is at least as new as its own.",
      done: ({ step }) => !isUp(step, 1) && !isUp(step, 2) && commits(step.nodes[5], "b"),
      learned: "n3 wins, because its log is now newer than that of n5. No node without b can get a majority. So a committed entry is never lost.",
    },
  ],
};

/// True if this step ends n1 with `action`, while a write is only in its memory.
const endsBeforeSync = (action) => ({ step, before, writes }) =>
  step.cause === `${action} n1` && writes.some(({ command }) => has(before.nodes[1].memory, command) && !has(before.nodes[1].disk, command));

const power = {
  name: "power",
  title: "What a power cut takes",
  tasks: [
    {
      start: "raft/1-1@3",
      text: "One node, alone. A new entry is first only in memory. A bar appears below it when the disk has it. Click n1, *Write*, and *Cut power* at once: do not run in between.",
      hint: "Was the disk faster? Write once more, and cut the power without a step between.",
      done: endsBeforeSync("power"),
      learned: "The entry is gone. But the client got no OK, so nobody believes that it is saved.",
    },
    {
      text: "Press *Restart*, and *Run* until n1 leads. *Write*, and this time wait for the OK. Then *Cut power*.",
      hint: "You can act while the cluster runs.",
      done: ({ step, writes }) => step.cause === "power n1" && writes.some((one) => one.isDone && has(step.nodes[1].disk, one.command)),
      learned: "The entry is still there. Every node answers only after its disk: a vote, a promise or an entry must survive a power cut.",
    },
    {
      start: "raft/1-1@3",
      text: "Does a crash of the process take as much as a power cut? Click n1, *Write*, and press *Crash process* at once.",
      hint: "Write and crash without a step between.",
      done: endsBeforeSync("crash"),
      learned: "The entry is on disk: the operating system still writes what it was given. Yet the client got no answer. So a write without an answer may or may not take effect.",
    },
  ],
};

export const RAFT_LESSONS = [election, repair, figure8, power];
