#include "group/host/group_recovery.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "base/injected_bug.h"
#include "consensus/contract/membership_codec.h"
#include "group/host/recovered_state.h"
#include "group/host/sole_member.h"
#include "group/machine/record_space.h"
#include "group/snapshot/receiver.h"

namespace quorate::group {
namespace {

constexpr Duration kRecoveredCheckInterval = std::chrono::milliseconds(100);

/// The log says which generation of records belongs to the group.
Generation generation_of(const storage::RecoveredGroup* recovered) {
  if (recovered == nullptr || recovered->generation.is_none()) {
    return state::kFirstGeneration;
  }
  return QUORATE_INJECTED_BUG(keeps_old_generation) ? recovered->generation.previous() : recovered->generation;
}

/// The membership at the index that the state machine has executed. It is committed.
consensus::Membership applied_membership(const ReplicaStart& start) {
  const auto later =
      std::ranges::find_if(start.changes, [&start](const auto& change) { return change.first > start.applied; });
  return later == start.changes.begin() ? start.membership : std::prev(later)->second;
}

bool is_membership_change(const storage::LogEntry& entry) {
  return entry.kind == static_cast<std::uint8_t>(consensus::EntryKind::configuration);
}

/// Drops the payloads of commands: the core needs only their ids, and the log has the payloads.
void forget_commands(storage::RecoveredGroup& group) {
  for (storage::LogEntry& entry : group.entries) {
    if (!is_membership_change(entry)) {
      entry.payload = {};
    }
  }
}

/// The entries whose payloads are damaged and that are not applied yet.
std::vector<storage::LogEntry> lacking(const storage::RecoveredGroup& group, LogIndex applied) {
  std::vector<storage::LogEntry> entries;
  for (const storage::LogEntry& entry : group.entries) {
    if (entry.id.index > applied && std::ranges::binary_search(group.unreadable, entry.id.index)) {
      entries.push_back(entry);
    }
  }
  return entries;
}

/// Changes `group` as the log was changed by PayloadRepair::replace_payloads().
void begin_after_snapshot(storage::RecoveredGroup& group, const consensus::SnapshotReceived& snapshot) {
  const LogIndex last = snapshot.id.index;
  std::erase_if(group.entries, [last](const storage::LogEntry& entry) { return entry.id.index <= last; });
  std::erase_if(group.unreadable, [last](LogIndex index) { return index <= last; });
  group.discarded = snapshot.id;
  group.discarded_blob = consensus::encode_membership(snapshot.membership);
  group.generation = snapshot.generation;
}

}  // namespace

GroupRecovery::GroupRecovery(const HostConfig& config, storage::Recovery found, NodeParts& node,
                             const HostedGroups& groups, GroupRemovals& removals, MemberLinks& members,
                             const Router& router)
    : config_(config),
      found_(std::move(found)),
      node_(node),
      groups_(groups),
      removals_(removals),
      members_(members),
      router_(router),
      payload_repair_({config.mesh.heartbeat_interval, config.mesh.silence_limit}, node, *this) {}

// ---- what a replica starts with ---------------------------------------------------------------------------

Result<ReplicaStart> GroupRecovery::recover(const GroupConfig& config, state::StateMachine* machine) {
  const auto recover_machine = [machine](Generation generation) {
    return machine == nullptr ? Result<LogIndex>() : machine->recover(generation);
  };
  storage::RecoveredGroup* recovered = find_recovered(config.group);
  Generation generation = generation_of(recovered);
  Result<LogIndex> applied = recover_machine(generation);
  if (!applied) {
    found_damaged_records_ = applied.error().code == ErrorCode::corrupt;
    return std::unexpected<Error>(applied.error());
  }
  if (recovered == nullptr && !applied->is_none()) {
    recovered = &note_lost_log(config.group);
  }
  const Generation highest = highest_generation(node_.records, config.group, generation);
  if (recovered == nullptr) {
    return make_start(config, nullptr, {}, {*applied, generation, highest});
  }
  std::vector<storage::LogEntry> lost = lacking(*recovered, *applied);
  storage::RecoveredGroup whole = lost.empty() ? storage::RecoveredGroup() : *recovered;
  LogRepair rest = repair_log(*recovered, *applied, config_.records_quarantined);
  if (rest.blank) {
    generation = highest.next();
    begin_blank(*recovered, rest, generation);
    applied = recover_machine(generation);
    QUORATE_ASSERT(applied == LogIndex(), "an unused generation is empty", config.group, generation);
  }
  if (config_.forgets_other_members) {
    if (!config.factory.uses_members_before_commit) {
      return fail(ErrorCode::invalid,
                  "--force-new-cluster: not possible with --consensus " + std::string(config.factory.protocol) +
                      "; take a snapshot from this member and restore it (docs/operating/operations.md, \"When the "
                      "majority is lost for good\")");
    }
    if (!lost.empty() || rest.loss.kind != consensus::Loss::Kind::none) {
      return fail(ErrorCode::corrupt,
                  "--force-new-cluster: this member's own data are damaged, and without the others "
                  "they cannot be repaired; restore a backup (quorate snapshot restore)");
    }
    keep_only(config.core.self, config.core.initial_membership, *recovered, rest);
  }
  const Records records{*applied, generation, rest.blank ? generation : highest};
  if (!lost.empty() && !rest.blank) {
    forget_commands(whole);
    payload_repair_.lacks(config.group, std::move(lost), config.factory.ids_identify_prefix);
    repairing_.insert_or_assign(config.group, Repairing{config, std::move(whole), records});
  }
  return make_start(config, recovered, std::move(rest), records);
}

/// `recovered`: the group's log after repair_log(); null for a group that is new on this node.
Result<ReplicaStart> GroupRecovery::make_start(GroupConfig config, storage::RecoveredGroup* recovered, LogRepair rest,
                                               const Records& records) {
  Result<consensus::PersistedState> state =
      make_persisted_state(config.group, recovered, records.applied, found_.uncertain_tail);
  if (!state) {
    return std::unexpected<Error>(std::move(state).error());
  }
  state->loss = rest.loss;
  if (rest.loss.kind == consensus::Loss::Kind::none) {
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
      .repair_log = std::move(rest.ops),
      .terms_rise = config.factory.ids_identify_prefix};
  for (const consensus::PersistedState::Slot& slot : state->log) {
    if (slot.kind != consensus::EntryKind::configuration) {
      continue;
    }
    if (std::optional<consensus::Configuration> read = consensus::decode_configuration(slot.payload.view())) {
      start.changes.emplace_back(slot.id.index, std::move(read->membership));
      members_.note_logged(read->member_urls);
    }
  }
  members_.add_group(config.group, applied_membership(start));
  config.core.incarnation = config_.mesh.instance.incarnation;
  start.core = consensus::make_core(config.factory, config.core, std::move(*state));
  return start;
}

/// The group's data in the log; null if the group is new on this node. All its data may have been in lost frames.
storage::RecoveredGroup* GroupRecovery::find_recovered(GroupId group) {
  const auto found = std::ranges::find(found_.groups, group, &storage::RecoveredGroup::group);
  if (found != found_.groups.end()) {
    return &*found;
  }
  return found_.lost_frames ? &note_lost_log(group) : nullptr;
}

storage::RecoveredGroup& GroupRecovery::note_lost_log(GroupId group) {
  return found_.groups.emplace_back(storage::RecoveredGroup{.group = group, .log_lost = true, .state_lost = true});
}

// ---- payloads from other nodes ------------------------------------------------------------------------------

bool GroupRecovery::goes_on_without(GroupId group, const EntryId& entry, NodeId asking) const {
  const ReplicaImpl* replica = groups_.replica(group);
  return replica != nullptr && replica->goes_on_without(entry, asking);
}

bool GroupRecovery::must_replace_payload(GroupId group, const EntryId& entry, NodeId asking) const {
  const ReplicaImpl* replica = groups_.replica(group);
  return replica != nullptr && replica->must_replace_payload(entry, asking);
}

void GroupRecovery::offer_snapshot(GroupId group, LogIndex at_least, NodeId to) {
  groups_.replica(group)->offer_snapshot_for_payloads(to, at_least);
}

bool GroupRecovery::receives_snapshot(GroupId group) const {
  const ReplicaImpl* replica = groups_.replica(group);
  return replica != nullptr && replica->receives_snapshot_since().has_value();
}

/// The log ends where it ended before the damage, so the replica starts as if there had been none.
void GroupRecovery::on_repaired(GroupId group, std::span<const storage::LogEntry> entries,
                                const std::optional<consensus::SnapshotReceived>& snapshot) {
  auto node = repairing_.extract(group);
  Repairing& repairing = node.mapped();
  if (snapshot) {
    begin_after_snapshot(repairing.whole, *snapshot);
    repairing.records = {snapshot->id.index, snapshot->generation, snapshot->generation};
  }
  for (const storage::LogEntry& entry : entries) {
    const auto at = std::ranges::lower_bound(repairing.whole.entries, entry.id.index, {},
                                             [](const storage::LogEntry& other) { return other.id.index; });
    at->payload = is_membership_change(entry) ? entry.payload : Buffer();
    std::erase(repairing.whole.unreadable, entry.id.index);
  }
  const LogIndex applied = repairing.records.applied;
  LogRepair rest = repair_log(repairing.whole, applied, config_.records_quarantined);
  Result<ReplicaStart> start = make_start(repairing.config, &repairing.whole, std::move(rest), repairing.records);
  if (!start) {
    node_.owner.on_fatal(start.error());
    return;
  }
  ReplicaImpl& replica = *groups_.replica(group);
  replica.begin_with(std::move(*start));
  members_.learn_logged();
  router_.start_late(replica);
}

void GroupRecovery::on_needless(GroupId group) {
  repairing_.erase(group);
  router_.start_late(*groups_.find(group)->runtime);
}

void GroupRecovery::cancel_repair(GroupId group) {
  repairing_.erase(group);
  payload_repair_.forget(group);
}

// ---- starting the replicas ------------------------------------------------------------------------------------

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
  is_tail_open_ = found_.uncertain_tail;
  is_damage_open_ = !found_.damage.empty();
  check_recovered(0);
  payload_repair_.start();
}

void GroupRecovery::start_added(std::uint64_t number) {
  const GroupId group(number);
  const HostedGroups::Hosted* hosted = groups_.find(group);
  if (hosted == nullptr || groups_.is_stopped()) {
    return;  // removed in the same loop iteration
  }
  members_.learn_logged();
  if (node_.mesh->links().empty()) {
    cancel_repair(group);
  }
  if (payload_repair_.is_repairing(group)) {
    payload_repair_.start();
  } else {
    router_.start_late(*hosted->runtime);
  }
  if (timer_ == 0) {
    check_recovered(0);
  }
}

// ---- groups that only the log knows ---------------------------------------------------------------------------

std::vector<GroupId> GroupRecovery::unclaimed(bool is_removed) const {
  std::vector<GroupId> groups;
  for (const storage::RecoveredGroup& one : found_.groups) {
    if (one.is_removed == is_removed && groups_.find(one.group) == nullptr && !removals_.contains(one.group)) {
      groups.push_back(one.group);
    }
  }
  return groups;
}

std::vector<GroupId> GroupRecovery::absent_groups() const {
  std::vector<GroupId> absent = unclaimed(/*is_removed=*/false);
  std::ranges::sort(absent);
  return absent;
}

void GroupRecovery::resume_removals() {
  for (const GroupId group : unclaimed(/*is_removed=*/true)) {
    removals_.resume(group);
  }
}

Generation GroupRecovery::last_generation_of_absent(GroupId group) {
  const Generation logged = find_recovered(group)->generation;
  return highest_generation(node_.records, group, logged.is_none() ? state::kFirstGeneration : logged);
}

void GroupRecovery::on_removal_ended(std::uint64_t, GroupId group) {
  std::erase_if(found_.groups, [group](const storage::RecoveredGroup& one) { return one.group == group; });
  found_.groups.push_back({.group = group, .is_removed = true});
}

// ---- what must be recorded in the log -------------------------------------------------------------------------

std::size_t GroupRecovery::groups_in_repair() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(groups_.all(), [](const auto& one) { return one.second.runtime->has_loss(); }));
}

void GroupRecovery::check_recovered(std::uint64_t) {
  timer_ = 0;
  for (const auto& [group, hosted] : groups_.all()) {
    hosted.runtime->report_loss_repaired();
  }
  if (groups_.is_stopped() || (!is_tail_open_ && !is_damage_open_ && groups_in_repair() == 0)) {
    return;
  }
  // An absent group has no replica. So it cannot ask other members where its log ends, or record its losses.
  const bool is_any_absent = !absent_groups().empty();
  const auto is_uncertain = [](const CoreDriver& one) { return one.core().status().uncertain_tail; };
  if (is_tail_open_ && !is_any_absent && !groups_.any(is_uncertain)) {
    is_tail_open_ = false;
    node_.traces.trace({"group.tail_settled"});
    node_.log.tail_settled();
  }
  if (is_damage_open_ && !is_any_absent && !groups_.any([](const CoreDriver& one) { return !one.has_noted_loss(); })) {
    is_damage_open_ = false;
    node_.traces.trace({"group.damage_noted"});
    node_.log.damage_noted();
  }
  timer_ = node_.loop.arm(node_.clock.now() + kRecoveredCheckInterval,
                          Callback<>::to<&GroupRecovery::check_recovered>(this));
}

}  // namespace quorate::group
