#include "ranges/sim/copy_check.h"

#include <algorithm>
#include <optional>
#include <variant>
#include <vector>

#include "ranges/sim/event_text.h"

namespace quorate::ranges::simulated {

void CopyCheck::on_command_applied(const AppliedCommand& applied) {
  const RangeId range = applied.after.descriptor.id;
  applied_[range] = std::max(applied_[range], applied.index);
  if (std::holds_alternative<Split>(applied.request.operation) && applied.reply.code == ReplyCode::done) {
    for (const Descriptor& part : applied.reply.ranges) {
      if (part.id != range) {
        origins_[part.id] = {range, applied.index};
      }
    }
  }
}

bool CopyCheck::has(const Server& server, RangeId range, LogIndex index) {
  const std::optional<consensus::CoreStatus> status = status_of(server, range);
  if (status && (status->loss.kind != consensus::Loss::Kind::none || status->uncertain_tail)) {
    damaged_.emplace(server.id(), range);
  }
  if (damaged_.contains({server.id(), range})) {
    return true;
  }
  if (status && !state_machine_of(server, range)->state().is_uninitialized()) {
    return status->last >= index;
  }
  if (index > LogIndex(1) && !std::ranges::binary_search(server.host().absent_groups(), group_of(range))) {
    return false;  // a split gives its child only the first state, so later entries must be in a log that was kept
  }
  const auto origin = origins_.find(range);
  if (origin == origins_.end()) {
    return index <= LogIndex(1);  // a range without a parent is bootstrapped by its voters
  }
  if (!status && std::ranges::binary_search(server.node().groups_with_records(), group_of(range))) {
    return true;  // the child was just created, and its replica starts at the end of the loop iteration
  }
  const auto [parent, split] = origin->second;
  const RangeStateMachine* state_machine = state_machine_of(server, parent);
  const bool has_passed_split =
      state_machine != nullptr && state_machine->applied() >= split && state_machine->is_collected();
  return has(server, parent, split) && (!has_passed_split || damaged_.contains({server.id(), parent}));
}

std::string CopyCheck::check(const Descriptor& range) {
  std::vector<NodeId> holders;
  for (const NodeId voter : range.voters) {
    const Server& server = cluster_.server(voter);
    if (server.is_member() && server.host().recovery().lost_frames) {
      // It may have lost a whole range, and then has no replica that reports the damage.
      without_records_.insert(server.id());
    }
    const bool is_excused = !server.is_member() || server.id() != voter || without_records_.contains(voter);
    if (is_excused || key_space_of(server, kind_of(range.id)).range_table().replaced.contains(range.id) ||
        has(server, range.id, applied_[range.id])) {
      holders.push_back(voter);
    }
  }
  return range.is_joint || 2 * holders.size() > range.voters.size()
             ? ""
             : "RG-6: only " + text_of(holders) + " have the keys of " + text_of(range);
}

}  // namespace quorate::ranges::simulated
