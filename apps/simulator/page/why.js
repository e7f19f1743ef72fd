// One plain sentence for each step: what happens, and why.
//
// The protocols name their decisions by trace points. Here each has its sentence: {n} is the node, {a} and {b} are the two
// numbers of the trace point, {na} is number a as a node. An empty text: other events of the step say it better.

const RAFT = {
  pre_vote_started: "{n} has heard no leader for too long. Before it campaigns, it asks whether a majority would vote for it.",
  pre_vote_granted: "{n} would vote for {na}: it hears no leader either, and {na}'s log is as new as its own.",
  pre_vote_refused_leader_alive: "{n} would not vote for {na}, because it still hears its leader.",
  pre_vote_refused_log_behind: "{n} would not vote for {na}, because its own log is newer.",
  pre_vote_refused_old_term: "{n} would not vote for {na}, because {na} asks for a term that is over.",
  pre_vote_lost: "{n} does not campaign: no majority would vote for it.",
  campaign_started: "{n} campaigns in term {a} and votes for itself, because a majority would vote for it.",
  vote_granted: "{n} votes for {na}: it has given no other vote in term {b}, and {na}'s log is as new as its own.",
  vote_repeated: "{n} repeats its vote for {na}, because its first answer may be lost.",
  vote_refused_already_voted: "{n} refuses {na} its vote: a node has one vote a term, and this one is given.",
  vote_refused_log_behind: "{n} refuses {na} its vote: its own log is newer, and an entry could be lost.",
  vote_ignored_leader_alive: "{n} ignores the candidate {na}, because it still hears its leader.",
  stale_vote_ignored: "{n} no longer needs this answer of {na}: that election is over.",
  split_vote_retried: "The votes of term {a} were split, so {n} begins another election.",
  leader_elected: "{n} leads term {a}, because a majority has voted for it.",
  higher_term_adopted: "{n} moves from term {a} to term {b}, because another node is already there.",
  leader_silent: "{n} no longer trusts its leader {na}: its election timeout is over without a heartbeat.",
  peer_down_hastens_election: "{n} notices that the connection to its leader {na} is closed, so it does not wait for its timeout.",
  connected_hastens_election: "{n} reaches a majority now, so it asks for votes soon.",
  quorum_lost: "{n} steps down: it hears no majority any more, so another node may lead by now.",
  deposed_leader_told: "{n} tells {na} that term {b} is over.",
  append_rejected_missing: "{n} rejects the entries: its log ends at {b}, and they begin after {a}.",
  append_rejected_conflict: "{n} rejects the entries: at index {a} its log has an entry of another term.",
  entries_already_there: "{n} has these entries already, so it only acknowledges them.",
  conflict_truncated: "{n} deletes its entries from {a} on: they were never committed, and the leader has others there.",
  reject_repairs: "{n} goes back in its log and sends {na} the entries from {b} on.",
  late_reject_ignored: "{n} ignores a late refusal of {na}: it has got further since.",
  late_ack_ignored: "{n} ignores a late answer of {na}: it knows more already.",
  probe_to_replicate: "{n} has found where {na}'s log equals its own: up to {b}. Now it sends without waiting for each answer.",
  window_full: "{n} waits with more entries for {na}, until {na} has acknowledged some.",
  stalled_follower_probed: "{n} sees that {na} lacks entries that were sent, and asks where its log ends.",
  send_dropped: "{n} will send {na} the entries from {b} on again.",
  follower_restarted: "{n} notices that {na} has restarted, and asks again where its log ends.",
  commit_notice_sent: "Entry {a} is committed: {n} knows that a majority has it on disk, and tells the others.",
  commit_notice_delayed: "Entry {a} is committed: {n} knows that a majority has it on disk.",
  commit_before_own_write: "{n} commits entry {a} although its own disk is not ready: a majority of others has it.",
  older_term_not_committed: "A majority has entry {a}, but it is of the older term {b}: {n} may not commit it before one of its own term.",
  stale_message_ignored: "{n} ignores a message of {na}: its term {b} is over.",
  proposals_refused: "{n} refuses the write, because it does not lead.",
  log_discarded: "{n} deletes its log up to {a}: a snapshot has the same.",
  follower_needs_snapshot: "{na} needs entries that {n} has deleted from its log, so it gets a snapshot.",
  snapshot_delivered: "{na} has {n}'s snapshot up to {b}, and continues from the log.",
  snapshot_not_delivered: "The snapshot did not reach {na}, so {n} will try again.",
  snapshot_offer_declined: "{n} does not need the snapshot: it has committed up to {b} itself.",
  snapshot_asked_for: "{n} asks {na} for its snapshot, because its own log is too far behind.",
  snapshot_adopted: "{n} replaces its state by the snapshot up to {a}.",
  read_round_started: "{n} asks the others whether it still leads, before it answers the read.",
  read_waits_for_own_term: "The read waits: {n} has committed nothing in its term {a} yet, so it does not know what is committed.",
  read_waits_for_round: "The read waits for the next round of heartbeats.",
  read_forwarded: "{n} asks its leader {na} up to which entry it must wait before it answers the read.",
  read_resent: "{n} asks {na} again, because no answer came.",
  reads_dropped: "{n} drops the waiting reads, because the leader has changed.",
  transfer_started: "{n} asks {na} to take over as leader.",
  transfer_waits: "{n} waits until {na} has the whole log, and then lets it lead.",
  transfer_given_up: "{n} stays leader, because {na} did not take over in time.",
  timeout_now_obeyed: "{n} campaigns at once, because its leader asked it to.",
  reconfiguration_refused: "{n} refuses this change of the members.",
  joint_state_entered: "From entry {a} on, old and new members must both agree.",
  joint_state_left: "Entry {a} ends the change: from now on only the new members count.",
  member_left: "{na} is no longer a member, so {n} sends it nothing more.",
  removed_leader_retires: "{n} steps down, because it is no longer a member.",
  membership_adopted: "{n} uses the new members from entry {a} on, even before that entry is committed.",
  membership_rolled_back: "{n} returns to the earlier members: the change at {a} was deleted from its log.",
  damaged_waits_for_leader: "{n} does not campaign: its disk has lost data, and it waits for a leader to repair it.",
  vote_refused_damaged: "{n} refuses {na} its vote: its disk was damaged, so it may have voted already.",
  terms_asked: "{n} asks the others for their terms, because its disk has lost its own.",
  term_told: "{na} tells {n} that it is in term {b}.",
  damage_repaired: "{n}'s log is complete again up to {a}.",
  follower_uncounted: "{n} does not count {na} towards a majority: {na}'s disk has lost what it promised.",
  follower_counts_again: "{n} counts {na} again: its log is repaired.",
  late_snapshot_outcome_ignored: "{n} ignores the late result of a snapshot for {na}.",
  snapshot_outrun_by_log: "{n} does not use the snapshot: its log has got further meanwhile.",
  malformed_message: "{n} ignores a message of {na} that it cannot read.",
  critical_field_unknown: "{n} ignores a message of {na}: a later version sent it, with a field that must be understood.",
  unexpected_leader: "{n} ignores {na}, which claims a term that another node leads.",
  append_conflicts_with_commit: "{n} refuses to replace entry {a}, which is committed.",
  uncertain_tail_settled: "{n} knows now that its log is complete up to {a}.",
  vote_granted_conditionally: "{n} votes for {na} only if all others do, because the end of its own log is uncertain.",
  elected_unanimously: "{n} leads term {a}: all nodes voted for it, so uncertain logs do not matter.",
  too_many_reads: "{n} refuses the read, because too many wait.",
  stale_read_answer: "{n} ignores an answer to a read that is over.",
  membership_from_snapshot: "{n} takes the members from the snapshot.",
  own_disk_hangs: "{n} lets another node lead, because its own disk hangs.",
  discard_refused: "{n} keeps its log: not everything up to {a} is committed.",
  leader_rests: "{n} has nothing to do, so it stops its heartbeats.",
  leader_wakes: "{n} has work again, so it sends heartbeats.",
  follower_wakes: "{n} starts its election timer again, and expects to hear {na}.",
  leader_distrusted: "{n} no longer relies on {na}, which is down, has restarted or campaigns.",
  rest_refused: "{n} does not rest yet: it lacks entries of {na}.",
  waits_for_links: "{n} does not campaign: too few voters are linked.",
  follower_lost_log: "{n} learns that {na} has lost its log, and forgets what {na} has acknowledged.",
};

const MULTIPAXOS = {
  inquiry_started: "{n} has heard no leader for too long. Before it takes a ballot, it asks whether the others would promise.",
  inquiry_granted: "{n} would promise {na} round {b}: it hears no leader either.",
  inquiry_refused_leader_alive: "{n} would promise {na} nothing, because it still hears its leader.",
  inquiry_refused_old_ballot: "{n} would not promise {na} round {b}: it has promised a higher ballot.",
  inquiry_lost: "{n} takes no ballot: too few would promise.",
  prepare_started: "{n} begins phase 1 with a ballot of round {a}, for every slot from {b} on.",
  promise_given: "{n} promises {na} to accept nothing in lower ballots, because round {b} is the highest it has seen.",
  promise_repeated: "{n} repeats its promise to {na}, because its first answer may be lost.",
  prepare_refused: "{n} refuses {na}: it has promised a higher ballot than that of round {b}.",
  prepare_ignored_leader_alive: "{n} ignores {na}, because it still hears its leader.",
  promise_late: "{n} no longer needs this promise of {na}: it has enough.",
  promise_asked_again: "{n} asks {na} for the rest of its promise, from slot {b} on.",
  promise_lacks_decided: "{n} first learns from {na} what was decided up to slot {b}.",
  refusal_heard: "{n} hears from {na} that there is a higher ballot.",
  duel_lost: "{n} gives up phase 1: another proposer has the higher ballot of round {b}.",
  proposer_elected: "{n} leads with its ballot of round {a}, because enough acceptors have promised.",
  value_adopted: "{n} proposes at slot {a} the value that was accepted in round {b}: it may be decided already.",
  gap_filled: "{n} fills the open slot {a} with a no-op, so that the slots after it can be executed.",
  ballot_adopted: "{n} moves from round {a} to round {b}, because another node has the higher ballot.",
  pre_empted: "{n} stops leading: another node has a ballot of round {b}.",
  leader_silent: "{n} no longer trusts its leader {na}: it has been silent for too long.",
  peer_down_hastens_election: "{n} notices that the connection to its leader {na} is closed, so it does not wait for its timeout.",
  connected_hastens_election: "{n} reaches enough acceptors now, so it asks for promises soon.",
  quorum_lost: "{n} steps down: it no longer hears enough acceptors.",
  slots_already_accepted: "{n} has accepted these values already, from slot {a} on.",
  accepted_behind_hole: "{n} accepts a value at slot {a}, although slots after {b} are still empty.",
  accept_refused: "{n} refuses the value of {na}: it has promised a higher ballot than that of round {b}.",
  accepted_value_replaced: "{n} replaces its value at slot {a}: a higher ballot counts more.",
  chosen_out_of_order: "Slot {a} is decided before slot {b}. It is executed only after it.",
  chosen_before_own_write: "The slots up to {a} are decided although {n}'s own disk is not ready: enough others have accepted.",
  late_acceptance_ignored: "{n} no longer needs this answer of {na}: slot {b} is decided.",
  window_full: "{n} waits with more values for {na}, until {na} has accepted some.",
  stalled_follower_resent: "{n} sends {na} the values from slot {b} on again, because no answer came.",
  send_dropped: "{n} will send {na} the values from slot {b} on again.",
  follower_restarted: "{n} notices that {na} has restarted.",
  decide_sent: "Every slot up to slot {a} is decided: enough acceptors have it on disk, and {n} tells the others.",
  decide_delayed: "Every slot up to slot {a} is decided: enough acceptors have it on disk.",
  stale_message_ignored: "{n} ignores a message of {na}: it belongs to something that is over.",
  proposals_refused: "{n} refuses the write, because it does not lead.",
  learn_requested: "{n} asks {na} what was decided from slot {b} on, because it lacks these values.",
  learn_repeated: "{n} asks {na} again for the slots from {b} on.",
  learned: "{n} has learned what was decided up to slot {a}.",
  learnt_by_term: "{n} knows that what it accepted up to slot {a} is what was decided.",
  learn_not_continued: "{n} ignores the answer of {na}: slots before {b} are missing.",
  decided_noted: "",
  log_discarded: "{n} deletes its log up to slot {a}: a snapshot has the same.",
  member_needs_snapshot: "{na} needs slots that {n} has deleted, so it gets a snapshot.",
  snapshot_delivered: "{na} has {n}'s snapshot up to slot {b}.",
  snapshot_not_delivered: "The snapshot did not reach {na}, so {n} will try again.",
  snapshot_offer_declined: "{n} does not need the snapshot: it knows everything up to slot {b}.",
  snapshot_asked_for: "{n} asks {na} for its snapshot, because it is too far behind.",
  snapshot_adopted: "{n} replaces its state by the snapshot up to slot {a}.",
  read_round_started: "{n} asks the others whether it still leads, before it answers the read.",
  read_waits_for_own: "The read waits: {n} has decided nothing in its own ballot yet.",
  read_waits_for_round: "The read waits for the next round of heartbeats.",
  read_forwarded: "{n} asks its leader {na} up to which slot it must wait before it answers the read.",
  read_resent: "{n} asks {na} again, because no answer came.",
  reads_dropped: "{n} drops the waiting reads, because the leader has changed.",
  transfer_started: "{n} asks {na} to take over as leader.",
  transfer_waits: "{n} waits until {na} has everything, and then lets it lead.",
  transfer_given_up: "{n} stays leader, because {na} did not take over in time.",
  campaign_by_transfer: "{n} begins phase 1 at once, because its leader asked it to.",
  ahead_limit_reached: "{n} waits with further slots: slot {a} is too far ahead of what is decided.",
  slots_kept_behind_snapshot: "{n} keeps what it accepted after the snapshot of slot {a}.",
  late_snapshot_outcome_ignored: "{n} ignores the late result of a snapshot for {na}.",
  snapshot_outrun_by_log: "{n} does not use the snapshot: it has got further meanwhile.",
  malformed_message: "{n} ignores a message of {na} that it cannot read.",
  critical_field_unknown: "{n} ignores a message of {na}: a later version sent it, with a field that must be understood.",
  unexpected_proposer: "{n} ignores {na}, which uses the ballot of another node.",
  uncertain_tail_settled: "{n} knows now what it had accepted.",
  promise_given_conditionally: "{n} promises {na} only if all others do, because the end of its own log is uncertain.",
  damaged_promises_nothing: "{n} promises {na} nothing: its disk was damaged, so it may have promised more.",
  damaged_waits_for_leader: "{n} takes no ballot: its disk has lost data, and it waits for a leader to repair it.",
  elected_unanimously: "{n} leads: all nodes have promised, so uncertain logs do not matter.",
  too_many_reads: "{n} refuses the read, because too many wait.",
  stale_read_answer: "{n} ignores an answer to a read that is over.",
  membership_from_snapshot: "{n} takes the members from the snapshot.",
  reconfiguration_refused: "{n} refuses this change of the members.",
  change_accepted: "{n} accepts a change of the members at slot {a}. It counts once it is decided.",
  change_replaced: "{n} replaces the change of the members at slot {a}.",
  change_waits_for_notes: "The change at slot {a} waits until enough members know what was decided before it.",
  change_found: "{n} finds a change of the members at slot {a}, so it asks the new members for promises too.",
  proposals_wait_for_change: "The writes wait for the change of the members at slot {b}.",
  prepared_again: "{n} repeats phase 1, because the members have changed meanwhile.",
  member_left: "{na} is no longer a member, so {n} sends it nothing more.",
  removed_leader_retires: "{n} steps down, because it is no longer a member.",
  own_disk_hangs: "{n} lets another node lead, because its own disk hangs.",
  discard_refused: "{n} keeps its log: not everything up to slot {a} is decided.",
  transfer_refused: "{n} stays leader: too few nodes could elect {na}.",
};

const PAXOS = {
  prepare_started: "{n} begins phase 1 with a ballot of round {a}: it asks the others to promise.",
  promise_late: "{n} no longer needs this promise of {na}.",
  value_adopted: "{n} must propose the value that was accepted in round {b}, not its own: it may be decided already.",
  own_value_proposed: "{n} may propose its own value: a majority has promised, and no one has accepted another.",
  acceptance_late: "{n} no longer needs this answer of {na}.",
  chosen: "The value is decided: a majority has accepted it in {n}'s ballot of round {a}.",
  refusal_heard: "{n} hears from {na} that there is a higher ballot.",
  backed_off: "{n} gives up this ballot, because another proposer has a higher one. It waits a random time, so that they do not duel for ever.",
  round_repeated: "{n} asks again, because too few answers came.",
  round_overtaken: "{n} needs a higher ballot: another proposer was faster.",
  proposal_joins: "{n} already works on this cell, so the new proposal waits for the result.",
  proposal_too_late: "The cell is decided already, so the new value has no effect.",
  promise_given: "{n} promises {na} to accept nothing in lower ballots, because round {b} is the highest it has seen.",
  promise_repeated: "{n} repeats its promise to {na}, because its first answer may be lost.",
  prepare_refused: "{n} refuses {na}: it has promised a higher ballot than that of round {b}.",
  accepted: "{n} accepts the value of {na}: it has promised no higher ballot.",
  accepted_replaced: "{n} accepts the value of {na} in place of an earlier one: the higher ballot counts.",
  acceptance_repeated: "{n} repeats its answer to {na}.",
  accept_refused: "{n} refuses the value of {na}: it has promised a higher ballot since.",
  own_promise_overtaken: "{n} cannot accept its own proposal: it has promised another node a higher ballot.",
  decision_told: "{n} tells {na} that the cell is decided.",
  learnt: "{n} learns from {na} what was decided.",
  decision_known: "{n} knows this decision already.",
  read_of_decided: "{n} answers the read at once: the cell is decided, for ever.",
  read_finds_nothing: "A majority has accepted nothing, so nothing was decided when the read began.",
  read_finishes: "{n} finishes the proposal that it found: the value may be decided already.",
  read_waits_for_round: "The read waits for the next round, because this one began before it.",
  malformed_message: "{n} ignores a message of {na} that it cannot read.",
  critical_field_unknown: "{n} ignores a message of {na}: a later version sent it, with a field that must be understood.",
  unexpected_proposer: "{n} ignores {na}, which uses the ballot of another node.",
  proposal_refused: "{n} refuses the proposal: it is too large, or too many cells are open.",
  read_refused: "{n} refuses the read, because too many wait.",
  disputed_decision: "{n} hears from {na} of another value than the decided one, and keeps its own.",
  damaged_votes_not: "{n} does not answer {na}: its disk was damaged, so it may have promised more.",
  survey_started: "{n}'s disk was damaged. It asks the others for everything that they know.",
  survey_refused: "{n} refuses {na}: it has promised a higher ballot.",
  survey_refusal_heard: "{n} hears from {na} that there is a higher ballot.",
  survey_answered: "{n} tells {na} what it knows: {b} cells.",
  survey_answered_conditionally: "{n} tells {na} what it knows. That counts only if all others answer.",
  survey_ignored: "{n} cannot help {na}: it has lost its own state too.",
  survey_page: "{n} gets {b} cells from {na}.",
  memory_regained: "{n} takes part again: it has learned enough from the others.",
  membership_is_fixed: "The members of this protocol cannot change.",
};

/// ZAB names what it does like Raft by the same trace points. These are only Raft's.
const NOT_IN_ZAB = /^(pre_vote_(started|granted|refused)|vote_(granted|repeated|refused_(already|log)|ignored)|read_waits_for_own_term)/;

const ZAB = {
  ...Object.fromEntries(Object.entries(RAFT).filter(([name]) => !NOT_IN_ZAB.test(name)).map(([name, text]) => [name, text.replaceAll("term", "epoch")])),
  looks_for_leader: "{n} has heard no leader for too long. It tells the others where its history ends, and asks who should lead.",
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
};

/// Used only by scenarios about upgrades, which exist for every protocol.
const NEXT_VERSION = "{n} understands the new field in the message of {na}: both already run the next version.";

export const SENTENCES = { raft: RAFT, multipaxos: MULTIPAXOS, paxos: PAXOS, zab: ZAB };

/// The actions of a person.
const ACTIONS = {
  crash: "You end the process of {x}. Its memory is lost. The system still writes what it was given, and closes the connections.",
  power: "You cut the power of {x}. Its memory is lost, and every write that the disk had not confirmed. The others only hear silence.",
  restart: "You start {x} again. It knows only what is on its disk.",
  hang: "You let the disk of {x} hang, or work again. Meanwhile {x} may not promise or acknowledge anything new.",
  cut: "You cut the link between {x} and {y}. Messages on it are lost.",
  slow: "You slow the link between {x} and {y}: its messages take ten times as long.",
  heal: "You repair the link between {x} and {y}.",
  write: "A client sends {x} the write {y}.",
  read: "A client reads at {x}. It must see every write that was acknowledged before.",
  expire: "You let the election timer of {x} expire.",
  drop: "You lose a message. No node learns of that.",
  add: "You add a member. It starts with an empty log, and the leader is asked to send it everything.",
  remove: "You remove {x} for good. The leader is asked to go on without it.",
  adversary: "You start the adversary. It loses no message, but each that could decide something comes too late.",
  "adversary stops": "You stop the adversary. Each message takes a random time again.",
  go: "You take over. From here on, time decides what happens.",
};

/// The commands of a written scenario, if its events do not say it better. {x} and {y} are the names in the command;
/// for a link n1->n2, {x} is "n1 to n2", {from} is n1 and {to} is n2.
const SCRIPTED = {
  blank: "{x} is removed and added again. It keeps its term and its vote, but has no log.",
  link: "Each node learns that its links to the others work.",
  restart: "{x} starts again, with what is on its disk.",
  crash: "{x} stops. Its memory is lost, and its disk stays.",
  damage: "The disk of {x} loses data.",
  manual: "The disk of {x} hangs: it confirms a write only when the scenario lets it. Until then {x} may not acknowledge that write.",
  auto: "The disk of {x} works normally again: it confirms each write at once.",
  propose: "A client sends {x} a write.",
  "propose-for": "{x} forwards the write of a client to {y}.",
  read: "A client reads at {x}.",
  transfer: "{x} is asked to let {y} lead. Nothing changes.",
  reconfigure: "{x} is asked to change the members.",
  up: "{x} is connected with {y}.",
  down: "{x} notices that it has no connection to {y}.",
  cut: "The link between {x} and {y} is cut: its messages are lost.",
  "cut-one": "The link from {x} is cut: its messages are lost. The other direction still works.",
  heal: "All links work again.",
  deliver: "A message from {x} arrives, and changes nothing.",
  settle: "Nothing is left to do: no message is under way.",
  drop: "The messages from {x} are lost.",
  hold: "The messages from {x} are held back and come later.",
  release: "Messages that were held back arrive now.",
  repeat: "The network repeats the messages from {x}: each arrives twice. The second copy must do no harm.",
  garble: "The network damages the messages from {x}. {to} must notice that, and ignore them.",
  extend: "The messages from {x} get a field that {to} does not know, as if a later version had sent them. {to} must skip it and read the rest.",
  "extend critical": "The messages from {x} get a field that their reader must understand, as if a later version had sent them. {to} does not know it, so it must ignore them.",
  claim: "The messages from {x} now name {y} as their sender. But they use a ballot of {from}, so {to} must ignore them.",
  snapshot: "{x} has a snapshot of everything up to {y}, so it may delete the log before that.",
  offer: "{from} offers {to} a snapshot.",
  receive: "{to} has received the snapshot of {from}.",
  sent: "{from} hears that {to} has its snapshot.",
  "not-sent": "{from} hears that its snapshot did not reach {to}.",
  dropped: "{x} hears that some entries for {y} were not sent.",
};

/// Messages that wait for the disk of their sender: what the disk has then, and what the sender does.
const SENT_WHEN_DURABLE = [
  [/^vote\?/, "its own vote", "asks the others for theirs"],
  [/^vote/, "the vote", "sends it"],
  [/^new epoch/, "its own promise", "asks the others for theirs"],
  [/^epoch/, "the promise", "sends it"],
  [/^prepare/, "its ballot", "asks the others to promise"],
  [/^promise/, "the promise", "sends it"],
  [/^accepted/, "the write", "acknowledges it"],
  [/^/, "the write", "answers"],
];

const fill = (text, values) => text.replace(/\{(\w+)\}/g, (_, name) => values[name]);

/// The sentence of a trace point: "raft.vote_granted 1 2" at n3.
function ofTrace(nodeEvent) {
  const [name, a, b] = nodeEvent.text.split(" ");
  const [protocol, point] = name.split(".");
  const text = SENTENCES[protocol]?.[point] ?? (point === "next_version_field" ? NEXT_VERSION : `{n}: ${point.replaceAll("_", " ")}.`);
  return text && fill(text, { n: `n${nodeEvent.node}`, a, b, na: `n${a}` });
}

/// The leader is asked for a change of the members, or a removed one stops.
function ofMembers(step) {
  const node = step.cause.split(" ")[1];
  if (step.nodeEvents.some((one) => one.kind === "ended")) return `The removal of ${node} is committed. It stops, and may never come back.`;
  const appended = step.nodeEvents.find((one) => /^appended \{/.test(one.text));
  if (!appended) return "The leader cannot change the members yet. It is asked again.";
  const leader = `n${appended.node}`;
  const [voters, learners = ""] = appended.text.split(" learners ");
  const has = (text) => new RegExp(`\\b${node}\\b`).test(text);
  if (has(learners)) return `${leader} adds ${node} as a learner: it gets the log, and does not vote yet.`;
  return has(voters)
    ? `${node} has caught up, so ${leader} lets it vote. The new members count from this entry on.`
    : `${leader} removes ${node}: the change is an entry of the log, like a write.`;
}

/// The sentence when the protocol named no decision: the message or the timer explains it.
function ofEvents(step) {
  const find = (kind) => step.nodeEvents.find((one) => one.kind === kind);
  const said = (pattern) => step.nodeEvents.find((one) => one.kind === "said" && pattern.test(one.text));
  const arrived = find("arrived");
  const missed = find("missed");
  const wrote = find("wrote");
  const sent = find("sent");
  const commits = said(/^commits /);
  const [verb, first, second] = step.cause.split(" ");
  if (missed) return `The message of n${missed.other} is lost, because n${missed.node} is down.`;
  if (commits) {
    const index = commits.text.slice(8);
    const node = step.nodes[commits.node];
    if (/^era/.test(node?.memory?.state)) return `n${commits.node} ${node.role === "leader" ? "confirms" : "has"} everything up to ${index}: its own disk is enough, and it asks no other node.`;
    return node?.role === "leader"
      ? `Everything up to ${index} is committed: n${commits.node}, the leader, has enough acknowledgements.`
      : `n${commits.node} hears from its leader that everything up to ${index} is committed, and executes it.`;
  }
  const knows = said(/^knows that /);
  if (knows) return `n${knows.node} ${knows.text}, because that is decided.`;
  const serves = said(/^may serve /);
  if (serves) return `n${serves.node} may answer the read: it has everything that was committed when the read began.`;
  const role = find("role");
  const follows = role?.text.match(/^follower in term .*, leader (n\d+): the leader of/);
  if (follows) return `n${role.node} follows ${follows[1]}, which leads this term.`;
  if (role) return `n${role.node} is ${role.role} now: ${role.text.slice(role.text.indexOf(": ") + 2)}.`;
  const durable = find("durable");
  if (verb === "persist" || (verb === "settle" && durable && !arrived)) {
    const node = durable ? `n${durable.node}` : first;
    const [, what, then] = sent ? SENT_WHEN_DURABLE.find(([pattern]) => pattern.test(sent.text)) : [];
    return sent
      ? `${node}'s disk has ${what}. Only now ${node} ${then}, because a crash can no longer undo it.`
      : `${node}'s disk has confirmed the write: it survives a crash from now on.`;
  }
  if (arrived) {
    const [node, other, text] = [`n${arrived.node}`, `n${arrived.other}`, arrived.text];
    if (/^heartbeat answered/.test(text)) return `${node} knows that ${other} still follows it.`;
    if (/^heartbeat/.test(text)) return `${node} hears its leader ${other}, so it does not campaign.`;
    if (wrote) return `${node} writes what ${other} sent. It answers when its disk has it.`;
    if (/^has \d/.test(text)) return `${node} notes what ${other} has copied. It never waits for that before it acknowledges a write.`;
    if (/^accepted/.test(text)) return `${node} notes what ${other} has on disk. It needs a majority to commit.`;
    if (/granted/.test(text)) return `${node} counts the vote of ${other}. It needs a majority.`;
    if (/refused|would not/.test(text)) return `${node} hears that ${other} does not support it.`;
    if (/^promise|^would promise/.test(text)) return `${node} counts the answer of ${other}. It needs a majority.`;
    return `${node} gets a message of ${other}: ${text}.`;
  }
  const appended = said(/^appended /);
  const adds = appended || (wrote && / \d+(\.\.\d+)?@/.test(wrote.text) && step.nodes[wrote.node]?.role === "leader" && wrote);
  if (adds) return `n${adds.node} leads, so it adds the write to its log and sends it to the others.`;
  const dropped = said(/^dropped /);
  if (dropped) return `n${dropped.node} cannot serve the request: it ${dropped.text}.`;
  if (verb === "fire" && second === "heartbeat") return `${first} sends heartbeats, so that no other node campaigns.`;
  if (verb === "fire" && second === "election") return `The election timer of ${first} has expired.`;
  if (verb === "fire") return `${first} tries again, because it waited long enough for an answer.`;
  if (verb === "start" && Object.values(step.nodes).some((one) => one.disk.cells)) return "The nodes start. Nothing happens until a client proposes a value.";
  if (verb === "start") return "The nodes start. Each waits a random time for a leader before it campaigns.";
  const scripted = SCRIPTED[step.cause.endsWith(" critical") ? `${verb} critical` : verb];
  const other = find("said") || wrote || sent;
  if (scripted) {
    const [from, to] = first?.split("->") ?? [];
    return fill(scripted, { x: to ? `${from} to ${to}` : first, y: second, from, to });
  }
  return other ? `n${other.node || "?"}: ${other.text}.` : step.cause ? `Step of the scenario: ${step.cause}.` : "Nothing has happened yet.";
}

/// One or two sentences for a step.
export function why(step) {
  if (step.number === 0 && !step.nodeEvents.length) return "Nothing has happened yet. Run the cluster, or go step by step.";
  const broken = step.nodeEvents.find((one) => one.text.startsWith("VIOLATION: "));
  if (broken) return `A rule is broken: ${broken.text.slice(11)}.`;
  if (step.cause.startsWith("members ")) return ofMembers(step);
  const traces = step.nodeEvents.filter((one) => one.kind === "trace").map(ofTrace).filter(Boolean);
  // A role that is won or lost says more than what led to it.
  const main = traces.find((one) => /leads|steps down|is committed|is decided/.test(one)) ||
    traces.find((one) => !/ moves from /.test(one)) || traces[0];
  if (step.isAction) {
    const [verb, x, y] = step.cause.split(" ");
    const refused = step.nodeEvents.find((one) => !one.node && one.kind === "said");
    if (refused) return refused.text;
    const passes = step.nodeEvents.find((one) => /^passes the write|^cannot reach/.test(one.text));
    const then = passes ? `n${passes.node} ${passes.text}.` : ["write", "read", "expire"].includes(verb) ? main || "" : "";
    return `${fill(ACTIONS[step.cause] || ACTIONS[verb] || step.cause, { x, y })} ${then}`.trim();
  }
  const sent = step.nodeEvents.find((one) => one.kind === "sent");
  const index = /(?:Entry|slot) (\d+) is (committed|decided)/.exec(main);
  if (index && sent && !step.nodeEvents.some((one) => /^commits /.test(one.text))) {
    return `n${sent.node} tells n${sent.other} that everything up to ${index[1]} is ${index[2]}.`;
  }
  return (step.cause !== "start" && main) || ofEvents(step);
}
