// Lessons on Raft. See course.js.

import { commits, has, isCommitted, isUp, leader, stateOfLink, traced, up } from "../runs/facts.js";
import { hasWaited } from "./checks.js";

const FIGURE_8 = "raft/figure_8/12:cut.n1.n3@13";

const isFollowed = (step) => leader(step) && up(step).every((node) => node.leader === leader(step).id);

const election = {
  name: "election",
  title: "Leader election",
  tasks: [
    {
      start: "raft/1@1",
      text: "All five nodes are followers. Each has a randomized election timer, shown as an arc. The first node to time out becomes a candidate and sends RequestVote. Make n5 the leader.",
      hint: "Select n5 and press *Expire timer* before you press *Run*.",
      done: ({ step }) => leader(step)?.id === 5 && isFollowed(step),
      missed: ({ step }) => leader(step) && leader(step).id !== 5 && `n${leader(step).id} timed out first and won.`,
      learned: "A majority voted for n5. Each node votes at most once per term, so a term has at most one leader. The new leader first appends an empty entry, a no-op.",
    },
    {
      text: "The leader's heartbeats keep the followers from starting an election. Force a failover, so that all running nodes follow a new leader. Can you predict which one?",
      hint: "Select n5, press *Crash process*, then *Run*. The node with the shortest arc after the crash usually wins.",
      done: ({ step, first }) => isFollowed(step) && leader(step).id !== leader(first).id,
      failed: (moment) => {
        const id = hasWaited(moment) && leader(moment.step)?.id;
        if (id === leader(moment.first).id) return `n${id} is the leader, and its heartbeats keep the others from starting an election.`;
        return id && `n${id} is the new leader, but a running node cannot hear it.`;
      },
      learned: "There is a new leader, in a higher term. The followers learned of it from its first AppendEntries.",
    },
    {
      text: "Can a single impatient follower depose a healthy leader? Make one follower ask for votes while the leader is still running.",
      hint: "Select a follower and press *Expire timer* twice: first it gives up on its leader, then it sends PreVote. Then press *Run*.",
      done: ({ step, acted }) => (acted("expire") || acted("heal")) && traced(step, "raft.pre_vote_refused_leader_alive"),
      failed: (moment) => hasWaited(moment) && "No follower has asked for votes while the others could hear the leader. Its timer must expire twice in a row.",
      learned: "The leader stays. The follower first asked with PreVote whether it could win. The others still hear from the leader, so they refused.",
    },
  ],
  question: {
    text: "A follower is isolated for a minute, and its election timer expires many times. The rest of the cluster keeps its leader. What is the follower's term after that minute?",
    right: "Exactly the same as before",
    wrong: ["Higher by exactly one", "Higher by one per timeout"],
    explanation: "A node increments its term only after a majority grants its PreVote, and an isolated node gets no responses. Without PreVote, it would return with a much higher term and force the leader to step down.",
  },
};

const repair = {
  name: "repair",
  title: "Repairing a divergent log",
  tasks: [
    {
      start: "raft/divergent_log/7:cut.n1.n3,8:cut.n2.n3@15",
      text: "n3 is partitioned. At index 3 it has z←9 from term 1, which was never committed. The leader has x←3 from term 2 there. Bring n3 back. Does it accept the leader's new entries?",
      hint: "Select n3, press *Reconnect*, then *Run*. After its next heartbeat, the leader sends AppendEntries to n3.",
      done: ({ step }) => step.nodeEvents.some((one) => one.node === 3 && one.text.startsWith("raft.append_rejected")),
      failed: (moment) => hasWaited(moment) && stateOfLink(moment.step, 1, 3) === "cut" && "n3 is still cut off from n1, so no AppendEntries reaches it.",
      learned: "Not yet. Each AppendEntries includes the index and term of the entry that precedes the new ones. n3 does not have that entry, so it rejects the message.",
    },
    {
      text: "The leader backs up to the last index at which both logs agree. Predict that index and the fate of z←9, then let n3 catch up.",
      hint: "Compare the terms in the logs of n1 and n3, index by index. Then press *Run*.",
      done: ({ step }) => commits(step.nodes[3], "y<-4"),
      learned: "The logs agree up to index 2. n3 truncated the rest and appended the leader's entries. It never applied z←9, so all state machines have the same values.",
    },
  ],
  question: {
    text: "Two nodes each have an entry at index 7, and both entries have the same term. What is the most that you can conclude?",
    right: "Entries 1 to 7 are equal in both logs",
    wrong: ["Entry 7 is equal, but others may differ", "Entries 1 to 7 are equal and committed"],
    explanation: "A term has one leader, which creates only one entry per index. A follower appends an entry only if the preceding one matches, so by induction all earlier entries match too. They need not be committed: a later leader may overwrite them.",
  },
};

const figure8 = {
  name: "figure-8",
  title: "Figure 8 of the Raft paper",
  tasks: [
    {
      start: FIGURE_8,
      text: "A puzzle from the Raft paper. A majority has b on disk: n1, n2 and n3. Yet the leader n1 does not commit it. Show why, by getting b overwritten.",
      hint: "n5's last entry has a higher term than n3's, so n3 would vote for n5. Use *Crash process* on n1 and n2, and *Restart* on n4 and n5. Then press *Run*.",
      done: ({ step }) => leader(step) && commits(leader(step), "c"),
      missed: ({ step }) => isCommitted(step, "b") && "b is committed now, so it can never be overwritten.",
      learned: "c from term 3 replaced b from term 2, although a majority had b. This is why a leader never commits an entry from an earlier term by counting its replicas.",
    },
    {
      start: FIGURE_8,
      text: "Here is the same situation again, with the link between n1 and n3 cut. This time, get b committed.",
      hint: "n3 is still missing the no-op (an empty entry) that n1 appended in term 4. Select n1, press *Reconnect*, then *Run*.",
      done: ({ step }) => isCommitted(step, "b"),
      missed: ({ step }) => isCommitted(step, "c") && "c has replaced b.",
      learned: "A majority now has the no-op, an empty entry from the leader's own term. That commits the no-op and all entries before it.",
    },
    {
      text: "Try the same attack again: leave the cluster to n3, n4 and n5. Which node wins the election now?",
      hint: "Use *Crash process* on n1 and n2, and *Restart* on n4 and n5. Then press *Run*.",
      done: ({ step }) => !isUp(step, 1) && !isUp(step, 2) && leader(step)?.id === 3 && commits(step.nodes[5], "b"),
      missed: ({ step }) => leader(step)?.id > 3 && `n${leader(step).id} got b from the old leader before the election, so this was not the same attack.`,
      failed: (moment) => hasWaited(moment) && [1, 2].some((id) => isUp(moment.step, id)) && "n1 and n2 must both be down for this attack.",
      learned: "n3 wins, because its log is now more up to date than n5's. No node without b can get a majority of votes, so a committed entry is never lost.",
    },
  ],
  question: {
    text: "Suppose new leaders did not append a no-op. A leader has just been elected, and no client writes anything. What can the cluster not do safely?",
    right: "Answer reads with the latest data",
    wrong: ["Keep the followers from timing out", "Elect another leader after a crash"],
    explanation: "The leader has every committed entry, but may not know which of its entries are committed. It finds out only by committing one from its own term. Until then, a read could miss an acknowledged write. Heartbeats and elections need no entries.",
  },
};

/// True if this step stops n1 with `action` while a write is only in its memory.
const endsBeforeSync = (action) => ({ step, before, writes }) =>
  step.cause === `${action} n1` && writes.some(({ command }) => has(before.nodes[1].memory, command) && !has(before.nodes[1].disk, command));

/// Explains why this step, if it stops n1, does not satisfy endsBeforeSync(action).
const whyNotBeforeSync = (action, otherwise) => ({ step }) => {
  if (step.cause === `${action} n1`) return "n1 had no write that was only in its memory.";
  return ["crash n1", "power n1"].includes(step.cause) && otherwise;
};

const power = {
  name: "power",
  title: "Durability and power loss",
  tasks: [
    {
      start: "raft/1-1@3",
      text: "This cluster has a single node. A new entry starts out in memory; a bar appears under it once it is on disk. Make n1 lose a write that it has already received.",
      hint: "Press *Write* and then *Cut power*, without running in between. If the disk was faster, write again.",
      done: endsBeforeSync("power"),
      failed: whyNotBeforeSync("power", "Only the process crashed, and the operating system still flushes its writes."),
      learned: "The entry is gone. But the client never got an OK, so nobody relies on it.",
    },
    {
      text: "Now get a write acknowledged, and show that it survives a power loss.",
      hint: "Press *Restart*, and *Run* until n1 is the leader. Press *Write*, wait for the OK, then press *Cut power*.",
      done: ({ step, writes }) => step.cause === "power n1" && writes.some((one) => one.isDone && has(step.nodes[1].disk, one.command)),
      failed: ({ step }) => step.cause === "power n1" && "The power failed before a write was acknowledged.",
      learned: "The entry is still there. A node responds only after it has synced its disk, so everything that it acknowledges survives a power loss.",
    },
    {
      start: "raft/1-1@3",
      text: "Is a process crash as destructive as a power loss? Find out with a write that is not on disk yet.",
      hint: "Press *Write* and then *Crash process*, without running in between.",
      done: endsBeforeSync("crash"),
      failed: whyNotBeforeSync("crash", "That was a power loss, not a process crash."),
      learned: "The entry reached the disk, because the operating system still flushes a crashed process's writes. Yet the client got no response. A write without a response may or may not take effect.",
    },
  ],
  question: {
    text: "To speed up elections in a three-node cluster, you keep each node's vote only in memory. Its term and log are still synced. Which new failure can a power loss cause?",
    right: "Two leaders in the same term",
    wrong: ["A gap in the middle of a log", "A term that moves backward"],
    explanation: "A node votes for one candidate, loses power, forgets its vote, and votes for another candidate in the same term. Each candidate also has its own vote, so both reach a majority. They can then commit different entries at the same index.",
  },
};

export const RAFT_LESSONS = [election, repair, figure8, power];
