// Lessons on Basic Paxos and Multi-Paxos. See course.js.

import { cellOf, leader, traced, up } from "../runs/facts.js";

const TWO_CUT_OFF = "paxos/1/1:cut.n1.n4,2:cut.n1.n5";

const chosenIn = (step) => up(step).map((node) => cellOf(node.memory).chosen).find(Boolean);
const isLedWithCommit = (step) => leader(step)?.commit >= leader(step)?.memory.log.length;

const phases = {
  name: "paxos",
  title: "Paxos chooses one value",
  tasks: [
    {
      start: `${TWO_CUT_OFF}@3`,
      text: "Five acceptors must choose one value for k. Any node may propose, with a ballot such as 1.n1: round 1 of n1. The links from n1 to n4 and n5 are cut. Press *Write k=a to n1*, then *Run*, and watch phase 1.",
      hint: "*Write k=a to n1* is there while no node is chosen. Three acceptors must be up.",
      done: ({ step }) => traced(step, "paxos.own_value_proposed"),
      learned: "The proposer sent Prepare. Three acceptors, a majority, answered with Promise: they will refuse lower ballots, and have accepted nothing yet.",
    },
    {
      text: "So the proposer is free to send its own value. *Run* on, and watch phase 2.",
      hint: "Watch the column “accepted”. The proposer is an acceptor too, and counts itself.",
      done: ({ step }) => chosenIn(step),
      learned: "It sent Accept, and three of five answered Accepted. A value is chosen when a majority has accepted it in the same ballot. The proposer was one of the three. It keeps only the result, and tells the others.",
    },
  ],
};

const takeOver = {
  name: "take-over",
  title: "A proposer takes over a value",
  tasks: [
    {
      start: `${TWO_CUT_OFF},3:write.n1.k=a,16:crash.n1@17`,
      text: "Three acceptors have accepted “a”, so “a” is chosen. But nobody knows: the proposer n1 has crashed. Now another client wants “b”. Press *Write k=b to n5*, and *Run*. Which value does n5 propose?",
      hint: "Read the Promise of n2 or n3. It has more than a ballot.",
      done: ({ step }) => traced(step, "paxos.value_adopted"),
      learned: "Not “b”! A Promise has reported “a”. A proposer must take over the value of the highest ballot that it hears of.",
    },
    {
      text: "*Run* on. Which answer does the client get?",
      hint: "Phase 2 is as before, with the new ballot and the old value.",
      done: ({ step }) => chosenIn(step) === "a",
      learned: "k is “a”. Every majority has one of the three acceptors of “a”, so every later proposer hears of it. This rule is the heart of Paxos: a chosen value never changes.",
    },
    {
      start: `${TWO_CUT_OFF},3:write.n1.k=a,12:cut.n1.n3,15:crash.n1@16`,
      text: "This time only n1 and n2 have accepted “a”, so it is not chosen. Make “b” win. You need a majority that has never heard of “a”.",
      hint: "Click n2 and press *Isolate*. Then click n5, *Write k=b*, and *Run*.",
      done: ({ step }) => chosenIn(step) && chosenIn(step) !== "a",
      missed: ({ step }) => chosenIn(step) === "a" && "The proposer has heard of “a”, and had to take it over.",
      learned: "n3, n4 and n5 reported nothing, so the proposer was free. That does no harm: no majority had accepted “a”, so no client was told of it.",
    },
  ],
};

const duel = {
  name: "duel",
  title: "Two proposers duel",
  tasks: [
    {
      start: "paxos/1-3@1",
      text: "Two clients want different values at the same time. Press *Write k=a to n1*. The other button becomes *Write k=b to n3*: press it too. Only then *Run*.",
      hint: "In the same round the higher node has the higher ballot: 1.n3 beats 1.n1.",
      done: ({ step }) => traced(step, "paxos.accept_refused") || traced(step, "paxos.prepare_refused"),
      missed: ({ step }) => chosenIn(step) && "A value was chosen without a duel.",
      learned: "An acceptor has promised the higher ballot, so it refuses the lower one. The loser must begin again, with a still higher ballot.",
    },
    {
      start: "paxos/1-3/1:write.n1.k=a,2:write.n3.k=b@3",
      text: "That can go on for ever. An adversary loses no message, but delays each Accept until the rival has a higher ballot. Start it, and *Run* until round 5.",
      offers: [["Start the adversary", "adversary"]],
      hint: "Start the adversary before you run. The menu beside the slider makes the run faster.",
      done: ({ step }) => !chosenIn(step) && up(step).some((node) => parseInt(node.term) >= 5),
      missed: ({ step }) => chosenIn(step) && "A value was chosen before the adversary could stop it.",
      learned: "Nothing is chosen. Two acceptors may show the same value, but look at their ballots: a majority must accept it in the same ballot.",
    },
    {
      text: "A proposer that has lost waits a random time before it tries again. Stop the adversary, and *Run*. Which value wins?",
      offers: [["Stop the adversary", "adversary"]],
      hint: "All three nodes must be up and connected.",
      done: ({ step }) => chosenIn(step) && up(step).every((node) => cellOf(node.memory).chosen),
      learned: "One proposer had enough time, and all nodes know the same value. It is better to avoid duels: let only one node propose.",
    },
  ],
};

const multiPaxos = {
  name: "multi-paxos",
  title: "Multi-Paxos skips phase 1",
  tasks: [
    {
      start: "multipaxos/1-3@1",
      text: "A log needs one chosen value for each slot. In Multi-Paxos one node sends Prepare once, for all slots to come. *Run* until a node has done that.",
      hint: "The node whose arc ends first begins. It first asks whether the others would promise.",
      done: ({ step }) => isLedWithCommit(step),
      learned: "A majority has promised for all slots. This node is the leader until another one comes with a higher ballot.",
    },
    {
      start: "multipaxos/1-3/1:steady,2:expire.n1&paxos/1-3/1:steady@23",
      text: "Now a race: Multi-Paxos with its leader n1, and Basic Paxos. Both have the same network and disks, and your actions reach both. Press *Write to the leader*, and *Run*.",
      hint: "Read the names of the messages, and the time in each client's box.",
      done: ({ writes, otherWrites }) => writes.some((one, i) => one.isDone && otherWrites[i]?.isDone),
      learned: "The leader sent Accept at once: one round trip, 2 ms. Basic Paxos needs two for every value.",
    },
    {
      text: "When is phase 1 needed again? Press *Crash the leader*, and *Run*.",
      hint: "The other two nodes must be up.",
      done: ({ step, first }) => isLedWithCommit(step) && leader(step).term !== leader(first)?.term,
      learned: "Only a new leader needs phase 1. It takes over the accepted values of all open slots. The papers on Paxos leave much else open: snapshots, changes of the members, cutting the log. Raft spells these out.",
    },
  ],
};

export const PAXOS_LESSONS = [phases, takeOver, duel, multiPaxos];
