// Explanations of the ZAB trace points. See why.js.

import { RAFT } from "./raft.js";

/// ZAB shares most trace points with Raft. These are the exceptions.
const NOT_IN_ZAB = /^(pre_vote_(started|granted|refused)|vote_(granted|repeated|refused_(already|log)|ignored)|read_waits_for_own_term)/;
const WORDS = { term: "epoch", terms: "epochs", log: "history", "an entry": "a transaction", entry: "transaction", Entry: "Transaction", entries: "transactions" };
const inWordsOfZab = (text) => text.replace(new RegExp(`\\b(${Object.keys(WORDS).join("|")})\\b`, "g"), (word) => WORDS[word]);

export const ZAB = {
  ...Object.fromEntries(Object.entries(RAFT).filter(([name]) => !NOT_IN_ZAB.test(name)).map(([name, text]) => [name, inWordsOfZab(text)])),
  looks_for_leader: "Election: {n} has not heard from a leader. It sends its last zxid to the others to find out who should lead.",
  notification_granted: "{n} would follow {na}: it has not heard from a leader either, and {na}'s history is at least as up to date as its own.",
  notification_refused_leader_alive: "{n} would not follow {na}, because its leader is still active.",
  notification_refused_history_behind: "{n} would not follow {na}, because its own history is more up to date.",
  notification_refused_lower_id: "{n} would not follow {na}: their histories are equal, so the higher id wins.",
  epoch_promised: "{n} promises {na} to reject proposals from earlier epochs: epoch {b} is the highest it has seen.",
  promise_repeated: "{n} resends its promise to {na}, in case the first one was lost.",
  epoch_refused_already_promised: "{n} rejects {na}: it has promised epoch {b} to another node.",
  epoch_ignored_leader_alive: "{n} ignores {na}, because its leader is still active.",
  newer_history_found: "{n} does not count the promise from {na}, whose history is more up to date: a transaction could be lost.",
  read_waits_for_own_epoch: "The read waits: {n} has not committed a transaction in epoch {a} yet, so its commit index may be stale.",
  epoch_promised_conditionally: "{n}'s promise to {na} counts only if all other nodes promise too, because the tail of its history is uncertain.",
  campaign_started: "Discovery: a majority would follow {n}, so it proposes epoch {a} with NEWEPOCH.",
  leader_elected: "{n} becomes leader in epoch {a}, because a majority has sent ACKEPOCH. Synchronization starts: it sends its history.",
  append_rejected_missing: "{n} rejects the transactions: its history ends at counter {b}, but they follow counter {a}.",
  append_rejected_conflict: "{n} rejects the transactions: its transaction at counter {a} has a different epoch.",
};
