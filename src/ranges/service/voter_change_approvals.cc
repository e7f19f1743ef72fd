#include "ranges/service/voter_change_approvals.h"

#include <functional>

#include "node/member_group.h"
#include "node/replicas/erasure_proof.h"

namespace quorate::ranges {

std::optional<std::vector<NodeId>> VoterChangeApprovals::confirm(RangeId range, const std::vector<NodeId>& voters) {
  const consensus::CoreStatus cluster = membership_group();
  const bool runs_no_ranges = !cluster.leader.is_none() && !range_table_.table().nodes.contains(cluster.leader);
  if (runs_no_ranges) {
    return cluster.membership.all_nodes();  // that leader would never respond
  }
  Announcement& announcement = announcements_[range];
  if (announcement.voters != voters) {
    announcement = {.voters = voters};
  } else if (const std::optional<std::uint64_t> heartbeat = cluster_.heartbeat_about(range, cluster.leader);
             heartbeat && !announcement.members) {
    range_table_.calls().call<MembersCall>(announcement.calls, cluster.leader, {*heartbeat, range},
                                           context_.now() + context_.request_timeout,
                                           std::bind_front(&VoterChangeApprovals::on_response, this, range));
  }
  return announcement.members;
}

std::vector<NodeId> VoterChangeApprovals::next_voters_of(const LocalRange& range) const {
  if (const auto announced = announcements_.find(range.id); announced != announcements_.end()) {
    return announced->second.voters;
  }
  const RangeEntry* const listed = range_table_.table().find(range.id);
  const std::vector<NodeId> logged = range.replica->status().membership.voters;
  return listed == nullptr || listed->descriptor.voters == logged ? std::vector<NodeId>() : logged;
}

/// A response from an earlier term does not count. The present leader may have had a heartbeat from this node before
/// the announcement, and then removes members without waiting for another.
void VoterChangeApprovals::on_response(RangeId range, const std::optional<MembersCall::Response>& response) {
  const auto announced = announcements_.find(range);
  if (announced != announcements_.end() && response && response->term >= membership_group().term) {
    announced->second.members = response->members;
  }
}

/// Until a leader has committed an entry, a removal that only an earlier leader has may still be committed.
void VoterChangeApprovals::on_request(const service::Caller<MembersCall>& caller, const MembersCall::Request& request) {
  const GroupId group = context_.node.member_group() != nullptr ? node::MemberGroup::kGroup : node::kFirstGroup;
  group::Replica& replica = context_.node.host().replica(group);
  const consensus::CoreStatus cluster = replica.status();
  const bool is_changing = cluster.is_changing_members || cluster.membership.is_joint();
  if (!is_changing && cluster_.has_received(caller.node, caller.message.incarnation, request.heartbeat) &&
      node::knows_all_commits(cluster, group::LogReader::of(replica).history())) {
    range_table_.calls().respond(caller, {cluster.term, cluster.membership.all_nodes()});
  }
}

}  // namespace quorate::ranges
