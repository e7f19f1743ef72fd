#include "group/host/group_recovery.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "consensus/contract/membership_codec.h"
#include "group/host/force_new_cluster.h"
#include "group/host/recovered_state.h"
#include "group/lineage/log_lineage.h"
#include "group/range_groups.h"
#include "group/restored_log.h"
#include "group/snapshot/receiver.h"
#include "group/state_machine/file_state_machine.h"
#include "group/state_machine/record_space.h"

namespace quorate::group {
namespace {

constexpr Duration kRecoveredCheckInterval = std::chrono::milliseconds(100);

/// Returns the generation of the group's current records, as recorded in the log.
Generation generation_of(const wal::RecoveredGroup* recovered) {
  if (recovered == nullptr || recovered->generation.is_none()) {
    return kFirstGeneration;
  }
  return recovered->generation;
}

/// Returns the membership at the state machine's applied index, which is therefore a committed membership.
consensus::Membership applied_membership(const ReplicaStart& start) {
  const auto later =
      std::ranges::find_if(start.changes, [&start](const auto& change) { return change.first > start.applied; });
  return later == start.changes.begin() ? start.membership : std::prev(later)->second;
}

bool is_membership_change(const wal::LogEntry& entry) {
  return entry.kind == static_cast<std::uint8_t>(consensus::EntryKind::configuration);
}

/// Drops the payloads of commands: the core needs only their ids, and the log has the payloads.
void forget_commands(wal::RecoveredGroup& group) {
  for (wal::LogEntry& entry : group.entries) {
    if (!is_membership_change(entry)) {
      entry.payload = {};
    }
  }
}

/// The entries whose payloads are damaged and that are not applied yet.
std::vector<wal::LogEntry> lacking(const wal::RecoveredGroup& group, LogIndex applied) {
  std::vector<wal::LogEntry> entries;
  for (const wal::LogEntry& entry : group.entries) {
    if (entry.id.index > applied && std::ranges::binary_search(group.unreadable, entry.id.index)) {
      entries.push_back(entry);
    }
  }
  return entries;
}

bool never_had_entries(const wal::RecoveredGroup& group) {
  return group.discarded.index.is_none() && group.entries.empty();
}

/// Returns the index up to which the log is known to be committed. Returns none if disk damage made the replica forget
/// its term and vote, because that replica may since have accepted other entries from a deposed leader.
LogIndex known_commit(LogIndex persisted_commit, const consensus::PersistedState& state) {
  if (state.loss.kind == consensus::Loss::Kind::promises) {
    return {};
  }
  return std::min(persisted_commit, state.log.empty() ? state.discarded.index : state.log.back().id.index);
}

/// Returns the highest index that is known to be committed. A damaged log may have other entries than `note` was for.
LogIndex noted_commit(EntryId note, const consensus::PersistedState& state) {
  const bool is_valid = state.loss.kind == consensus::Loss::Kind::none &&
                        std::ranges::binary_search(state.log, note, {}, &consensus::PersistedState::Slot::id);
  return std::max(state.applied, is_valid ? note.index : LogIndex());
}

/// The part of a damaged log's lineage that is known to be committed. The log began after `base`. If promises are lost,
/// its entries may be those of a deposed leader, but `note` is still true.
Lineage committed_part(const Lineage& log, EntryId base, LogIndex applied, EntryId note, consensus::Loss::Kind loss) {
  if (loss == consensus::Loss::Kind::promises) {
    Lineage part = log.up_to(base);
    if (note.index > base.index && !note.term.is_none()) {
      part.runs.push_back({note.index, note.index, note.term});
    }
    return part;
  }
  const LogIndex last = std::max({base.index, applied, log.term_at(note.index) == note.term ? note.index : LogIndex()});
  const std::optional<Term> term = log.term_at(last);
  return log.up_to(term ? EntryId{last, *term} : base);
}

/// Adds the lineage to each operation that gives the log a new base.
void keep_lineage(ReplicaStart& start) {
  for (wal::LogOp& op : start.repair_log) {
    const bool is_base = op.kind == wal::LogOp::Kind::discard_below || op.kind == wal::LogOp::Kind::reset_to;
    if (is_base && !op.entry.id.index.is_none()) {
      op.blob = encode_log_base(start.membership, start.lineage.up_to(op.entry.id));
    }
  }
}

/// The nodes of every membership that the log still has.
std::vector<NodeId> members_in(const ReplicaStart& start) {
  std::vector<NodeId> nodes = start.membership.all_nodes();
  for (const auto& [index, membership] : start.changes) {
    std::ranges::copy(membership.all_nodes(), std::back_inserter(nodes));
  }
  return nodes;
}

bool has_records(env::RecordStore& records, GroupId group) {
  return !highest_generation(records, group, Generation()).is_none();
}

bool has_damaged_files(const StateMachine* state_machine) {
  const auto* files = dynamic_cast<const FileStateMachine*>(state_machine);
  return files != nullptr && files->is_damaged();
}

/// Updates the in-memory `group` to match the change that PayloadRepair::replace_payloads() made to the log.
void begin_after_snapshot(wal::RecoveredGroup& group, const consensus::SnapshotReceived& snapshot) {
  const LogIndex last = snapshot.id.index;
  std::erase_if(group.entries, [last](const wal::LogEntry& entry) { return entry.id.index <= last; });
  std::erase_if(group.unreadable, [last](LogIndex index) { return index <= last; });
  group.discarded = snapshot.id;
  group.discarded_blob = consensus::encode_membership(snapshot.membership);
  group.generation = snapshot.generation;
}

}  // namespace

GroupRecovery::GroupRecovery(const HostConfig& config, wal::Recovery found, HostContext& node,
                             const HostedGroups& groups, GroupRemovals& removals, MemberLinks& members,
                             MessageRouter& router, const HostEvents& events)
    : config_(config),
      logged_(std::move(found)),
      node_(node),
      groups_(groups),
      removals_(removals),
      members_(members),
      router_(router),
      events_(events),
      payload_repair_({config.mesh.heartbeat_interval, config.mesh.silence_limit}, node, *this),
      is_tail_open_(logged_.found().uncertain_tail),
      is_damage_open_(!logged_.found().damage.empty()) {}

// ---- a replica's initial state ----------------------------------------------------------------------------

Result<LogIndex> GroupRecovery::recover_state_machine(StateMachine* state_machine, Generation generation) {
  Result<LogIndex> applied = state_machine == nullptr ? Result<LogIndex>() : state_machine->recover(generation);
  if (!applied) {
    found_damaged_records_ = applied.error().code == ErrorCode::corrupt;
  }
  return applied;
}

Result<ReplicaStart> GroupRecovery::recover(const GroupConfig& config, StateMachine* state_machine) {
  wal::RecoveredGroup* recovered = logged_.find(config.group);
  if (recovered == nullptr && logged_.found().lost_frames && !config.is_new) {
    recovered = &logged_.note_lost(config.group);
  }
  // A group whose removal was interrupted has lost the record of its votes and acknowledgements. If it were
  // bootstrapped again, it could contradict them.
  const bool is_half_removed = logged_.half_removed().contains(config.group);
  const bool may_bootstrap = config.bootstrap_membership && !is_half_removed;
  if (is_half_removed && config.may_be_uninitialized) {
    // The replica restarts uninitialized. It has forgotten its earlier votes, so record a data loss, which keeps it
    // from voting.
    recovered = &logged_.note_lost(config.group);
  }
  const Origin origin{
      .has_bootstrap_records =
          may_bootstrap && recover_state_machine(state_machine, kFirstGeneration) == kRestoredEntry.index,
      .is_fresh = recovered == nullptr || recovered->is_removed || is_tombstone(*recovered)};
  const Generation generation = generation_of(recovered);
  const Result<LogIndex> applied = recover_state_machine(state_machine, generation);
  QUORATE_TRY(applied);
  const Records records{*applied, generation, highest_generation(node_.records, config.group, generation)};
  const bool has_run = (!applied->is_none() && !origin.has_bootstrap_records) ||
                       (config.may_be_uninitialized && records.highest > generation);
  if (recovered == nullptr && has_run) {
    recovered = &logged_.note_lost(config.group);
  }
  if (recovered != nullptr) {
    return recover_logged(config, state_machine, *recovered, records, origin);
  }
  const bool starts_uninitialized = config.may_be_uninitialized && config.core.initial_membership.voters.empty();
  if (origin.has_bootstrap_records || config_.commits_forced_change || starts_uninitialized) {
    wal::RecoveredGroup nothing{.group = config.group};
    return recover_logged(config, state_machine, nothing, records, origin);
  }
  return make_start(config, nullptr, {}, records, is_tail_open_);
}

Result<ReplicaStart> GroupRecovery::recover_logged(const GroupConfig& config, StateMachine* state_machine,
                                                   wal::RecoveredGroup& recovered, Records records, Origin origin) {
  if (state_machine != nullptr) {
    records.persisted_commit = take_persisted_commit(recovered);
    for (const wal::LogEntry& entry : recovered.entries) {
      if (entry.id.index > records.applied && entry.kind == std::to_underlying(consensus::EntryKind::command)) {
        state_machine->note_unapplied(entry.id.index, entry.payload.view());
      }
    }
    records.commit_note = take_commit_note(recovered);
    records.lineage = lineage_of(recovered, node_.log);
  }
  if (origin.has_bootstrap_records && never_had_entries(recovered)) {
    records.applied = {};  // the records were written by the parent group, not applied from this log
  }
  const bool returns = origin.is_fresh && (config.may_be_uninitialized || is_tombstone(recovered));
  std::vector<wal::LogEntry> lost = lacking(recovered, records.applied);
  wal::RecoveredGroup whole = lost.empty() ? wal::RecoveredGroup() : recovered;
  const EntryId base = recovered.discarded;
  // A member that rejoins has an empty log that counts as lost. Nothing is damaged, and its peers will connect.
  const bool is_empty_on_purpose = logged_.found().damage.empty() && records.applied.is_none();
  const bool lacks_data = (recovered.log_lost && !is_empty_on_purpose) || !lost.empty() || records.applied < base.index;
  LogRepair repair =
      repair_log(recovered, records.applied,
                 config_.records_quarantined || config.may_be_uninitialized || has_damaged_files(state_machine));
  if (repair.loss.kind != consensus::Loss::Kind::none) {
    records.before_damage =
        committed_part(records.lineage, base, records.applied, records.commit_note, repair.loss.kind);
    needs_peers_ |= lacks_data && !is_range(config.group) && !has_damaged_files(state_machine);
  }
  const bool is_bootstrapped =
      origin.has_bootstrap_records && (repair.starts_uninitialized || never_had_entries(recovered));
  const bool begins_anew = is_bootstrapped || returns || repair.starts_uninitialized;
  if (is_bootstrapped) {
    records.generation = kFirstGeneration;
    if (config.bootstrap_checksum) {
      records.lineage = {
          {{kRestoredEntry.index, kRestoredEntry.index, kRestoredEntry.term, config.bootstrap_checksum}}};
    }
    reset_to_bootstrapped(recovered, repair, *config.bootstrap_membership,
                          config.factory.state_after_snapshot(kRestoredEntry));
    node_.traces.trace({origin.is_fresh ? "group.bootstrapped" : "group.bootstrapped_over_log", config.group.value()});
  } else if (begins_anew) {
    records.generation = records.highest = records.highest.next();
    reset_to_uninitialized(recovered, repair, records.generation);
  }
  if (begins_anew) {
    records.applied = recovered.discarded.index;
    const Result<LogIndex> applied = recover_state_machine(state_machine, records.generation);
    QUORATE_TRY(applied);
    QUORATE_ASSERT(*applied == records.applied, "the records end where the new log begins", config.group, *applied);
  }
  if (config_.force_new_cluster && !is_range(config.group)) {
    QUORATE_TRY(keep_only_self(config, recovered, repair, records, !lost.empty()));
  } else if (node_.quorum_recovery != nullptr && lost.empty() && repair.loss.kind == consensus::Loss::Kind::none) {
    force_as_source(*node_.quorum_recovery, config.core.self, recovered, repair);
  }
  const bool is_noted_at_once = is_bootstrapped || returns;
  const bool is_uncertain = is_tail_open_ && !(is_noted_at_once && origin.is_fresh);
  Result<ReplicaStart> start = make_start(config, &recovered, std::move(repair), records, is_uncertain);
  if (start && is_noted_at_once) {
    node_.log.append(config.group, WriteSeq(0), std::exchange(start->repair_log, {}));
    start->first_frame = node_.log.added_frames();
  }
  if (start && !lost.empty() && !begins_anew) {
    forget_commands(whole);
    payload_repair_.lacks(config.group, std::move(lost), config.factory.ids_identify_prefix,
                          !is_range(config.group) ? std::vector<NodeId>() : members_in(*start));
    repairing_.insert_or_assign(config.group, Repairing{config, std::move(whole), records});
  }
  return start;
}

Status GroupRecovery::keep_only_self(const GroupConfig& config, wal::RecoveredGroup& recovered, LogRepair& repair,
                                     Records& records, bool lacks_payloads) const {
  const bool is_damaged = lacks_payloads || repair.loss.kind != consensus::Loss::Kind::none;
  const bool has_no_usable_start = is_damaged || config.core.initial_membership.voters.empty();
  if (config_.commits_forced_change && never_had_entries(recovered) && has_no_usable_start) {
    return {};  // this replica has never received the group's state, so it stays without a leader
  }
  if (config_.commits_forced_change && config.may_omit_members &&
      (is_damaged || !latest_membership(config.core.initial_membership, recovered).contains(config.core.self))) {
    return {};  // this copy is incomplete, which must neither go unnoticed nor keep the other groups from recovering
  }
  if (config_.commits_forced_change && is_damaged) {
    return fail(ErrorCode::corrupt,
                "this member lacks a part of the log with the id " + std::to_string(config.group.value()) +
                    ", which only the other members can repair; recover another member, or restore a backup");
  }
  if (config_.commits_forced_change) {
    records.persisted_commit = commit_as_sole_member(config, recovered, repair);
    return {};
  }
  if (!config.factory.uses_members_before_commit) {
    return fail(ErrorCode::invalid, "--force-new-cluster: not possible with --consensus " +
                                        std::string(config.factory.protocol) +
                                        " and these settings; take a snapshot from this member and restore it "
                                        "(docs/operating/disaster-recovery.md#quorum-loss)");
  }
  if (is_damaged) {
    return fail(ErrorCode::corrupt,
                "--force-new-cluster: this member's data is damaged and cannot be repaired "
                "without the other members",
                "restore a backup (quorate snapshot restore)");
  }
  make_sole_member(config.core.self, config.core.initial_membership, recovered, repair);
  return {};
}

/// Builds the replica's initial state and its core. `recovered` is the group's log after repair_log(), or null for a
/// group that is new on this node.
Result<ReplicaStart> GroupRecovery::make_start(GroupConfig config, wal::RecoveredGroup* recovered, LogRepair repair,
                                               const Records& records, bool is_uncertain) {
  Result<consensus::PersistedState> state =
      make_persisted_state(config.group, recovered, records.applied, is_uncertain);
  if (!state) {
    found_damaged_records_ = recovered != nullptr && records.applied < recovered->discarded.index &&
                             state.error().code == ErrorCode::corrupt;
    return std::unexpected<Error>(std::move(state).error());
  }
  state->loss = repair.loss;
  const LogIndex persisted_commit = known_commit(records.persisted_commit, *state);
  state->applied = std::max(state->applied, persisted_commit);  // the core treats this index as committed
  if (repair.loss.kind == consensus::Loss::Kind::none) {
    QUORATE_TRY(drop_other_generations(node_.records, config.group, records.generation));
  }
  if (recovered != nullptr) {
    recovered->entries = {};
  }
  ReplicaStart start{
      .group = config.group,
      .self = config.core.self,
      .incarnation = config_.mesh.instance.incarnation,
      .generation = records.generation,
      .applied = records.applied,
      .discarded = state->discarded,
      .membership = state->membership.all_nodes().empty() ? config.core.initial_membership : state->membership,
      .changes = {},
      .last_generation = records.highest,
      .repair_log = std::move(repair.ops),
      .terms_rise = config.factory.ids_identify_prefix,
      .notifies_readers = config.core.notifies_readers,
      .phase_1_quorum = config.core.quorum_sizes.phase_1,
      .persisted_commit = persisted_commit,
      .lineage = records.lineage.up_to(state->discarded),
      .before_damage = records.before_damage,
      .known_commit = noted_commit(records.commit_note, *state),
      .has_restarted = node_.mesh == nullptr && config_.mesh.instance.incarnation > Incarnation(1)};
  for (const consensus::PersistedState::Slot& slot : state->log) {
    if (slot.kind != consensus::EntryKind::configuration) {
      continue;
    }
    if (std::optional<consensus::Configuration> read = consensus::decode_configuration(slot.payload.view())) {
      start.changes.emplace_back(slot.id.index, std::move(read->membership));
      members_.note_logged(config.group, slot.id, read->member_urls);
    }
  }
  // A learner cannot lead, so it can give its entries to rolled-back voters only as a snapshot. It must apply them
  // first.
  const consensus::Membership& latest = start.changes.empty() ? start.membership : start.changes.back().second;
  if (!latest.is_voter(start.self) && start.known_commit > state->applied) {
    state->applied = start.replay_until = start.known_commit;
  }
  members_.add_group(config, applied_membership(start));
  logged_.claim(config.group);
  watched_.insert(config.group);
  config.core.group = config.group;
  config.core.incarnation = node_.history.incarnation;
  if (node_.history.is_checked) {
    keep_lineage(start);
    codec::Writer random;
    random.u64(config_.mesh.instance.start);
    config.core.noop_payload = random.take_buffer();
  }
  start.core = consensus::make_core(config.factory, config.core, std::move(*state));
  return start;
}

// ---- payloads from other nodes ------------------------------------------------------------------------------

bool GroupRecovery::can_proceed_without(GroupId group, const EntryId& entry, NodeId requester) const {
  const ReplicaImpl* replica = groups_.replica(group);
  return replica != nullptr && replica->can_proceed_without(entry, requester);
}

bool GroupRecovery::must_replace_payload(GroupId group, const EntryId& entry, NodeId requester) const {
  const ReplicaImpl* replica = groups_.replica(group);
  return replica != nullptr && replica->must_replace_payload(entry, requester);
}

void GroupRecovery::offer_snapshot(GroupId group, LogIndex min_index, NodeId to) {
  groups_.replica(group)->offer_snapshot_for_payloads(to, min_index);
}

bool GroupRecovery::receives_snapshot(GroupId group) const {
  const ReplicaImpl* replica = groups_.replica(group);
  return replica != nullptr && replica->receives_snapshot_since().has_value();
}

/// Starts a replica whose lost payloads have been restored. Its log ends where it did before the damage, so the replica
/// starts as if there had been no damage.
void GroupRecovery::on_repaired(GroupId group, std::span<const wal::LogEntry> entries,
                                const std::optional<consensus::SnapshotReceived>& snapshot) {
  auto node = repairing_.extract(group);
  Repairing& repairing = node.mapped();
  if (snapshot) {
    begin_after_snapshot(repairing.whole, *snapshot);
    repairing.records = {snapshot->id.index, snapshot->generation, snapshot->generation,
                         repairing.records.persisted_commit, repairing.records.commit_note};
  }
  for (const wal::LogEntry& entry : entries) {
    const auto at = std::ranges::lower_bound(repairing.whole.entries, entry.id.index, {},
                                             [](const wal::LogEntry& other) { return other.id.index; });
    at->payload = is_membership_change(entry) ? entry.payload : Buffer();
    std::erase(repairing.whole.unreadable, entry.id.index);
  }
  const LogIndex applied = repairing.records.applied;
  LogRepair repair = repair_log(repairing.whole, applied, config_.records_quarantined);
  Result<ReplicaStart> start =
      make_start(repairing.config, &repairing.whole, std::move(repair), repairing.records, is_tail_open_);
  if (!start) {
    node_.owner.on_fatal(start.error());
    return;
  }
  ReplicaImpl& replica = *groups_.replica(group);
  replica.begin_with(std::move(*start));
  members_.learn_logged();
  router_.start_late(replica);
}

void GroupRecovery::on_not_needed(GroupId group) {
  repairing_.erase(group);
  router_.start_late(*groups_.find(group)->runtime);
}

void GroupRecovery::cancel_repair(GroupId group) {
  repairing_.erase(group);
  payload_repair_.forget(group);
}

// ---- starting the replicas ------------------------------------------------------------------------------------

Status GroupRecovery::check_may_start_alone() const {
  if (!needs_peers_ || config_.force_new_cluster) {
    return {};
  }
  const std::vector<std::string>& places = logged_.found().damage;
  return fail(ErrorCode::corrupt,
              places.empty() ? "the record store and the write-ahead log do not fit together: entries are missing"
                             : "the write-ahead log is damaged: " + places.front(),
              "no other member can repair it. Check the disk; if the damage stays, keep a copy of the data directory "
              "and restore a backup");
}

void GroupRecovery::start_all(bool is_alone) {
  if (is_alone) {
    repairing_.clear();
    payload_repair_.forget();
  }
  for (const auto& [group, hosted] : groups_.all()) {
    if (!payload_repair_.is_repairing(group)) {
      hosted.runtime->start();
    }
  }
  check_recovered(0);
  payload_repair_.start();
}

void GroupRecovery::start_added(std::uint64_t number) {
  const GroupId group(number);
  const HostedGroups::Hosted* hosted = groups_.find(group);
  const bool is_gone = hosted == nullptr || groups_.is_stopped();
  if (is_gone || hosted->runtime->is_started() || node_.history.is_quarantined) {
    return;  // the group was removed in the same loop iteration, or start_all() has already started it
  }
  members_.learn_logged();
  if (payload_repair_.is_repairing(group) && node_.mesh->links().empty()) {
    cancel_repair(group);
  }
  if (payload_repair_.is_repairing(group)) {
    payload_repair_.start();
  } else {
    router_.start_late(*hosted->runtime);
  }
  if (!timer_.is_armed()) {
    check_recovered(0);
  }
}

// ---- groups that only the log knows ---------------------------------------------------------------------------

/// Checks the tombstone of each removed replica. If it is intact, deletes the replica's leftover records. If it is
/// damaged, rewrites it and keeps the records: a lost log frame may have added the replica again, and they may be the
/// last copy of its data.
Status GroupRecovery::check_tombstones() {
  for (const GroupId group : logged_.retired()) {
    wal::RecoveredGroup& found = *logged_.find(group);
    if (found.log_lost || found.state_lost) {
      Tombstone repaired =
          make_tombstone(group, found.state, loss_of_absent(group), last_generation_of_absent(group).next());
      node_.traces.trace({"group.tombstone_repaired", group.value()});
      node_.log.append(group, WriteSeq(0), std::move(repaired.frame));
      found = std::move(repaired.logged);
    } else {
      QUORATE_TRY(drop_other_generations(node_.records, group, found.generation));
    }
  }
  return {};
}

/// Resumes the group removals that a restart interrupted. A group with no records left does not wait for a shared
/// flush, because this node may need a new replica of it immediately.
void GroupRecovery::resume_removals() {
  for (const GroupId group : std::set(logged_.half_removed())) {
    logged_.note_removed(group);
    if (is_range(group) && !has_records(node_.records, group)) {
      node_.log.append(group, WriteSeq(0), {{.kind = wal::LogOp::Kind::remove_group}});
    } else {
      removals_.resume(group);
    }
  }
}

Generation GroupRecovery::last_generation_of_absent(GroupId group) {
  const Generation logged = logged_.find(group)->generation;
  return highest_generation(node_.records, group, logged.is_none() ? kFirstGeneration : logged);
}

consensus::Loss GroupRecovery::loss_of_absent(GroupId group) {
  const consensus::Loss loss = loss_without_entries(*logged_.find(group));
  const bool is_uncertain = is_tail_open_ && logged_.absent().contains(group);
  return {.kind = is_uncertain ? consensus::Loss::Kind::promises : loss.kind, .end = loss.end};
}

// ---- what must be recorded in the log -------------------------------------------------------------------------

std::size_t GroupRecovery::groups_in_repair() const {
  return static_cast<std::size_t>(std::ranges::count_if(watched_, [this](GroupId group) {
    const HostedGroups::Hosted* hosted = groups_.find(group);
    return hosted != nullptr && hosted->runtime->has_loss() && !events_.is_set_aside(group);
  }));
}

void GroupRecovery::check_recovered(std::uint64_t) {
  bool any_uncertain = false;
  bool any_unrecorded = false;
  bool any_loss = false;
  std::erase_if(watched_, [&](GroupId group) {
    const HostedGroups::Hosted* hosted = groups_.find(group);
    if (hosted == nullptr) {
      return true;
    }
    CoreDriver& replica = *hosted->runtime;
    replica.report_loss_repaired();
    const bool is_uncertain = is_tail_open_ && replica.core().status().uncertain_tail;
    any_uncertain |= is_uncertain && !events_.is_set_aside(group);
    any_unrecorded |= !replica.has_recorded_loss();
    any_loss |= replica.has_loss();
    return !is_uncertain && replica.has_recorded_loss() && !replica.has_loss();
  });
  const bool is_all_settled = !is_tail_open_ && !is_damage_open_ && !any_loss;
  if (groups_.is_stopped() || is_all_settled) {
    return;
  }
  // An absent group has data in the log, but no running replica. It cannot ask other members where its log ends, or
  // record its losses, so the log's tail and damage stay unsettled while there is such a group.
  const bool is_any_absent = !logged_.absent().empty();
  if (is_tail_open_ && !is_any_absent && !any_uncertain) {
    is_tail_open_ = false;
    node_.traces.trace({"group.tail_settled"});
    node_.log.tail_settled();
  }
  if (is_damage_open_ && !is_any_absent && !any_unrecorded) {
    is_damage_open_ = false;
    node_.traces.trace({"group.damage_noted"});
    node_.log.damage_recorded();
  }
  timer_.arm(node_.clock.now() + kRecoveredCheckInterval);
}

}  // namespace quorate::group
