#include "group/host/force_new_cluster.h"

#include <algorithm>
#include <iterator>
#include <ranges>

#include "consensus/contract/membership_codec.h"

namespace quorate::group {
namespace {

constexpr auto kConfiguration = static_cast<std::uint8_t>(consensus::EntryKind::configuration);

EntryId last_entry_of(const wal::RecoveredGroup& group) {
  return group.entries.empty() ? group.discarded : group.entries.back().id;
}

void append_configuration(const consensus::Configuration& configuration, wal::RecoveredGroup& group,
                          LogRepair& repair) {
  const EntryId last = last_entry_of(group);
  const wal::LogEntry entry{.id = {last.index.next(), std::max(last.term, Term(1))},
                            .kind = kConfiguration,
                            .payload = consensus::encode_configuration(configuration)};
  repair.ops.push_back({.kind = wal::LogOp::Kind::put, .entry = entry});
  group.entries.push_back(entry);
}

}  // namespace

consensus::Membership latest_membership(const consensus::Membership& initial, const wal::RecoveredGroup& group) {
  for (const wal::LogEntry& entry : group.entries | std::views::reverse) {
    if (entry.kind == kConfiguration) {
      if (std::optional<consensus::Configuration> read = consensus::decode_configuration(entry.payload.view())) {
        return std::move(read->membership);
      }
    }
  }
  const std::optional<consensus::Membership> first = consensus::decode_membership(group.discarded_blob.view());
  return first && !first->voters.empty() ? *first : initial;
}

void make_sole_member(NodeId self, const consensus::Membership& initial, wal::RecoveredGroup& group,
                      LogRepair& repair) {
  const consensus::Membership sole{.voters = {self}, .outgoing_voters = {}, .learners = {}};
  if (latest_membership(initial, group) == sole) {
    return;
  }
  append_configuration({.membership = sole, .member_urls = {}}, group, repair);
}

void force_as_source(const QuorumRecovery& recovery, NodeId self, wal::RecoveredGroup& group, LogRepair& repair) {
  const QuorumRecovery::Source* const source = recovery.source_of(group.group);
  if (source != nullptr && source->node == self && source->end == last_entry_of(group)) {
    append_configuration(recovery.configuration_of(*source), group, repair);
  }
}

LogIndex commit_as_sole_member(const GroupConfig& config, wal::RecoveredGroup& group, LogRepair& repair) {
  LogIndex end = group.discarded.index;
  for (const wal::LogEntry& entry : group.entries) {
    end = entry.id.index == end.next() ? entry.id.index : end;
  }
  if (std::erase_if(group.entries, [end](const wal::LogEntry& entry) { return entry.id.index > end; }) > 0) {
    repair.ops.push_back({.kind = wal::LogOp::Kind::truncate_from, .entry = {.id = {end.next(), Term()}}});
  }
  make_sole_member(config.core.self, config.core.initial_membership, group, repair);
  const EntryId last = last_entry_of(group);
  if (group.state.empty() && !last.index.is_none()) {  // the replica has never seen a term, and its log has one now
    group.state = config.factory.state_after_snapshot(last);
    repair.ops.push_back({.kind = wal::LogOp::Kind::set_state, .blob = group.state});
  }
  std::ranges::move(persisted_commit_frame(last.index), std::back_inserter(repair.ops));
  return last.index;
}

}  // namespace quorate::group
