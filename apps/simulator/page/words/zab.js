// The sentences for the trace points of ZAB. See why.js.

import { RAFT } from "./raft.js";

/// ZAB names what it does like Raft by the same trace points. These are only Raft's.
const NOT_IN_ZAB = /^(pre_vote_(started|granted|refused)|vote_(granted|repeated|refused_(already|log)|ignored)|read_waits_for_own_term)/;
const WORDS = { term: "epoch", terms: "epochs", log: "history", "an entry": "a transaction", entry: "transaction", Entry: "Transaction", entries: "transactions" };
const inWordsOfZab = (text) => text.replace(new RegExp(`\\b(${Object.keys(WORDS).join("|")})\\b`, "g"), (word) => WORDS[word]);

export const ZAB = {
  ...Object.fromEntries(Object.entries(RAFT).filter(([name]) => !NOT_IN_ZAB.test(name)).map(([name, text]) => [name, inWordsOfZab(text)])),
  looks_for_leader: "Election: {n} hears no leader. It tells the others its last zxid, and asks who should lead.",
  notification_granted: "{n} would follow {na}: it hears no leader either, and {na}'s history is as new as its own.",
  notification_refused_leader_alive: "{n} would not follow {na}, because it still hears its leader.",
  notification_refused_history_behind: "{n} would not follow {na}, because its own history is newer.",
  notification_refused_lower_id: "{n} would not follow {na}: their histories are equal, and then the higher id leads.",
  epoch_promised: "{n} promises {na} to accept nothing from earlier epochs: {b} is the highest that it has seen.",
  promise_repeated: "{n} repeats its promise to {na}, because its first answer may be lost.",
  epoch_refused_already_promised: "{n} refuses {na}: it has promised epoch {b} to another node.",
  epoch_ignored_leader_alive: "{n} ignores {na}, because it still hears its leader.",
  newer_history_found: "{n} does not count the promise of {na}, whose history is newer: an entry could be lost.",
  read_waits_for_own_epoch: "The read waits: {n} has committed nothing in its epoch {a} yet, so it does not know what is committed.",
  epoch_promised_conditionally: "{n} promises {na} only if all others do, because the end of its own history is uncertain.",
  campaign_started: "Discovery: a majority would follow {n}, so it proposes epoch {a} with NEWEPOCH.",
  leader_elected: "{n} leads epoch {a}, because a majority has answered ACKEPOCH. Synchronisation begins: it sends its history.",
  append_rejected_missing: "{n} rejects the transactions: its history ends at {b}, and they begin after {a}.",
  append_rejected_conflict: "{n} rejects the transactions: at {a} its history has one of another epoch.",
};
