// Lessons on Basic Paxos and Multi-Paxos. See course.js.

import { cellOf, downCount, leader, stateOfLink, traced, up } from "../runs/facts.js";
import { faultIn, hasWaited, isHealthy, needsAnOk } from "./checks.js";

const TWO_CUT_OFF = "paxos/1/1:cut.n1.n4,2:cut.n1.n5";

const chosenIn = (step) => up(step).map((node) => cellOf(node.memory).chosen).find(Boolean);
const areTwoCutOff = (step) => [4, 5].every((id) => stateOfLink(step, 1, id) === "cut");
const isLedWithCommit = (step) => leader(step)?.commit >= leader(step)?.memory.log.length;

const phases = {
  name: "paxos",
  title: "Paxos chooses one value",
  tasks: [
    {
      start: `${TWO_CUT_OFF}@3`,
      text: "Five acceptors must choose one value for the key k. Any node can propose, using a ballot such as 1.n1 (round 1, node n1). n1 cannot reach n4 or n5. Get a proposal through phase 1 anyway.",
      hint: "Press *Write k=a to n1* (shown when no node is selected), then *Run*. Three acceptors must be up.",
      done: ({ step }) => areTwoCutOff(step) && traced(step, "paxos.own_value_proposed"),
      missed: ({ step }) => !areTwoCutOff(step) && "n1 must stay cut off from n4 and n5 for this task.",
      learned: "The proposer sent Prepare, and a majority responded with Promise. These acceptors will reject lower ballots, and they have not accepted any value yet.",
    },
    {
      text: "The proposer is therefore free to propose its own value. Get that value chosen in phase 2. How many acceptors does it take?",
      hint: "Press *Run* and watch the “accepted” column. The proposer is also an acceptor, and counts itself.",
      done: ({ step }) => chosenIn(step),
      learned: "The proposer sent Accept. A value is chosen once a majority has accepted it in the same ballot. Three of five are enough, and the proposer counts too. It then notifies the others.",
    },
  ],
  question: {
    text: "n1, n2 and n3 promise ballot 1.n1. Then n3 alone promises a higher ballot. Now n1's Accept reaches all five acceptors, although n4 and n5 never saw its Prepare. How many accept it?",
    right: "4 acceptors",
    wrong: ["2 acceptors", "5 acceptors"],
    explanation: "An acceptor rejects an Accept only if it has promised a higher ballot, as n3 has. It does not need to have seen the Prepare. So n1, n2, n4 and n5 accept, and the value is chosen.",
  },
};

const takeOver = {
  name: "take-over",
  title: "A proposer adopts a value",
  tasks: [
    {
      start: `${TWO_CUT_OFF},3:write.n1.k=a,16:crash.n1@17`,
      text: "Three acceptors have accepted “a”, so it is chosen. But no node knows that, because the proposer n1 has crashed. Try to get “b” chosen instead. Which value does the new proposer send in its Accept?",
      hint: "Press *Write k=b to n5*, then *Run*. Look at the Promise from n2 or n3: it carries more than a ballot.",
      done: ({ step }) => traced(step, "paxos.value_adopted"),
      missed: ({ step }) => chosenIn(step) && "A node has learned “a” already, so no proposer needs to adopt it.",
      learned: "It sends “a”, because a Promise reported that value. A proposer must adopt the reported value with the highest ballot.",
    },
    {
      text: "Let the proposal finish. What response does the client get?",
      hint: "Press *Run*. Phase 2 works as before, with the new ballot and the old value.",
      done: ({ step }) => chosenIn(step) === "a" && step.requests.some((one) => one.isDone),
      failed: ({ step }) => step.requests.every((one) => one.answer) && "The proposer is down, so its client gets no response. Another node must propose.",
      learned: "k is “a”. This rule is the heart of Paxos: once a value is chosen, every later proposer adopts it, so it never changes.",
    },
    {
      start: `${TWO_CUT_OFF},3:write.n1.k=a,12:cut.n1.n3,15:crash.n1@16`,
      text: "This time only n1 and n2 have accepted “a”, so it is not chosen. Get “b” chosen.",
      hint: "The proposer must not hear from n2. Select n2 and press *Isolate*. Then select n5, and press *Write k=b* and *Run*.",
      done: ({ step }) => chosenIn(step) === "b",
      missed: ({ step }) => {
        if (chosenIn(step) === "a") return "A Promise reported “a”, so the proposer had to adopt it.";
        return chosenIn(step) && `“${chosenIn(step)}” was chosen instead of “b”, and a chosen value never changes.`;
      },
      learned: "n3, n4 and n5 reported nothing, so the proposer was free to use its own value. This is safe: “a” was never chosen, so no client was told that it was.",
    },
  ],
  question: {
    text: "With five acceptors, a proposer collects three Promises. Only one of them reports an accepted value. Why must the proposer still adopt that value?",
    right: "The two other acceptors may have accepted it too",
    wrong: ["A single acceptance is enough to choose a value", "The value that was proposed first always has priority"],
    explanation: "The proposer knows nothing about the two acceptors that did not respond. Together with the one that reported the value, they could form a majority. The value may already be chosen, so the proposer must assume that it is.",
  },
};

const duel = {
  name: "duel",
  title: "Dueling proposers",
  tasks: [
    {
      start: "paxos/1-3@1",
      text: "Two clients want different values. Make their proposers compete, so that an acceptor rejects one of them.",
      hint: "Press *Write k=a to n1* and *Write k=b to n3* before you press *Run*. Within a round, the higher node id wins: 1.n3 beats 1.n1.",
      done: ({ step }) => traced(step, "paxos.accept_refused") || traced(step, "paxos.prepare_refused"),
      missed: ({ step }) => chosenIn(step) && "A value was chosen without a duel.",
      learned: "An acceptor that has promised the higher ballot rejects the lower one. The losing proposer must start over with an even higher ballot.",
    },
    {
      start: "paxos/1-3/1:write.n1.k=a,2:write.n3.k=b@3",
      text: "A duel can go on forever. The adversary drops no messages, but delays each Accept until the other proposer has a higher ballot. Reach round 5 without any value being chosen.",
      offers: [["Start the adversary", "adversary"]],
      hint: "Press *Start the adversary* before *Run*. The speed menu is at the end of the playback controls.",
      done: ({ step, always }) => !chosenIn(step) && up(step).some((node) => parseInt(node.term) >= 5) && always(isHealthy),
      missed: ({ step }) => {
        if (!isHealthy(step)) return `${faultIn(step)}, but this duel must lose no messages.`;
        return chosenIn(step) && "A value was chosen before the adversary could stop it.";
      },
      learned: "Nothing is chosen: this is a livelock. Two acceptors may show the same value, but look at their ballots. A majority must accept it in the same ballot.",
    },
    {
      text: "A proposer that loses backs off for a random time before it retries. End the duel, so that all three nodes learn a value.",
      offers: [["Stop the adversary", "adversary"]],
      hint: "Press *Stop the adversary*, then *Run*. All three nodes must be up and connected.",
      done: ({ step }) => downCount(step) === 0 && up(step).every((node) => cellOf(node.memory).chosen),
      missed: ({ step }) => chosenIn(step) && !isHealthy(step) && `${faultIn(step)}, so not every node hears which value was chosen.`,
      learned: "One proposer had enough time to finish, and all nodes learned the same value. It is better to avoid duels altogether, by letting only one node propose.",
    },
  ],
  question: {
    text: "To prevent duels, you change the acceptors: after a Promise, they reject every other ballot until that proposer has finished. What can go wrong now?",
    right: "One crashed proposer can block all others",
    wrong: ["Two different values can both be chosen", "A chosen value can be lost in a restart"],
    explanation: "The Promise has become a lock that only its owner can release. If the owner crashes, no value is ever chosen. Safety is intact, but fault tolerance is gone. Paxos allows preemption for this reason, and duels are the price.",
  },
};

const multiPaxos = {
  name: "multi-paxos",
  title: "Multi-Paxos skips phase 1",
  tasks: [
    {
      start: "multipaxos/1-3@1",
      text: "A log needs one chosen value per slot. In Multi-Paxos, one node sends a single Prepare for all future slots. Get this cluster to that point.",
      hint: "Press *Run*. The node whose timer arc runs out first starts. It first checks whether the others would promise.",
      done: ({ step }) => isLedWithCommit(step),
      learned: "A majority has promised for all slots. This node is the leader until another node uses a higher ballot.",
    },
    {
      start: "multipaxos/1-3/1:steady,2:expire.n1&paxos/1-3/1:steady@23",
      text: "Here is Multi-Paxos, led by n1, next to Basic Paxos. Both have the same network and disks, and your actions apply to both. Find out which one completes a write sooner, and why.",
      hint: "Press *Write to the leader*, then *Run*. Compare the message names, and the latency in each client's box.",
      done: ({ writes, otherWrites }) => writes.some((one, i) => one.isDone && otherWrites[i]?.isDone),
      failed: needsAnOk,
      learned: "The leader sent Accept immediately: one round trip, 2 ms. Basic Paxos needs two round trips for every value.",
    },
    {
      text: "Make the Multi-Paxos cluster run phase 1 again.",
      hint: "Press *Crash the leader*, then *Run*. The other two nodes must be up.",
      done: ({ step, first }) => isLedWithCommit(step) && leader(step).term !== leader(first)?.term,
      failed: (moment) => hasWaited(moment) && leader(moment.step) && "The leader still has its majority, so no node needs a new ballot.",
      learned: "A new leader must run phase 1, and adopts the values already accepted in undecided slots. The Paxos papers leave much else open, such as snapshots, log compaction and the details of membership changes. Raft specifies these.",
    },
  ],
  question: {
    text: "A new leader finishes phase 1. The Promises report a value for slot 7, but nothing for slot 6. What does the leader do about slot 6?",
    right: "It proposes a no-op for that slot",
    wrong: ["It moves the value of slot 7 there", "It skips the slot without a vote"],
    explanation: "Slots are applied in order, so the gap blocks slot 7. The value in slot 7 may already be chosen and cannot move. A minority may have accepted something in slot 6, so even leaving it empty requires a vote.",
  },
};

export const PAXOS_LESSONS = [phases, takeOver, duel, multiPaxos];
