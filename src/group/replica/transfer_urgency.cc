#include "group/replica/transfer_urgency.h"

#include <algorithm>

#include "consensus/quorum/quorum.h"
#include "group/conditions/condition_monitor.h"

namespace quorate::group {

namespace {

bool is_quorum_without(NodeId left_out, const std::vector<NodeId>& nodes, const consensus::Membership& members) {
  const auto counts = [&](NodeId voter) { return voter != left_out && std::ranges::count(nodes, voter) > 0; };
  return quorum::has_quorum({members.voters, members.outgoing_voters, members.weights}, counts);
}

}  // namespace

bool TransferUrgency::is_catch_up(LogIndex first) const {
  if (first > applier_.applied()) {
    return false;
  }
  const LogIndex end = node_.log.tail_begin(group_, 0, 0);
  return first < end &&
         node_.log.tail_begin(group_, end.value() - first.value(), limits_.snapshots.pacing.usual_lag_bytes) > first;
}

/// Pacing must not cause a worse delay than it prevents. So it ends long before the entries that are kept for `node`
/// throttle writes or fill the log, and whenever commits need `node`.
bool TransferUrgency::is_urgent(NodeId node, LogIndex first) const {
  constexpr std::uint64_t kPacedPart = 4;
  const consensus::CoreStatus status = core_->status();
  const bool keeps_many_bytes = throttle_.bytes_after(first) > limits_.throttle.snapshot_bytes / kPacedPart;
  const bool keeps_many_entries = status.last.value() > first.value() + limits_.retention.share.entries / kPacedPart;
  if (keeps_many_bytes || keeps_many_entries) {
    return true;
  }
  if (node_.owner.log_usage().is_full || (node_.conditions != nullptr && node_.conditions->has_pressure())) {
    return true;
  }
  return is_needed_for_quorum(node);
}

std::vector<NodeId> TransferUrgency::up_to_date_members_without(NodeId node) const {
  const LogIndex commit = core_->status().commit;
  std::vector<NodeId> members = {self_};
  for (const consensus::MemberProgress& follower : core_->progress()) {
    if (follower.node != node && follower.match >= commit && !follower.is_in_repair && node_.is_linked(follower.node)) {
      members.push_back(follower.node);
    }
  }
  // If a member's disk hangs or is full, the commit index may have stopped at its match index.
  std::erase_if(members, [this](NodeId member) {
    const NodeCondition* const condition = node_.conditions == nullptr ? nullptr : node_.conditions->find(member);
    return condition != nullptr && condition->cannot_lead();
  });
  return members;
}

bool TransferUrgency::is_needed_for_quorum(NodeId node) const {
  return !is_quorum_without(NodeId(), up_to_date_members_without(node), core_->status().membership);
}

bool TransferUrgency::has_redundancy_without(NodeId node) const {
  const std::vector<NodeId> others = up_to_date_members_without(node);
  const consensus::Membership membership = core_->status().membership;
  const auto may_fail = [&](NodeId other) { return is_quorum_without(other, others, membership); };
  return !others.empty() && std::ranges::all_of(others, may_fail);
}

}  // namespace quorate::group
