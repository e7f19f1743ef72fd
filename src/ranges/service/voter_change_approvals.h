#pragma once
// Orders the changes of a range's voters with the removals of members, although the two are in different logs.
//
//   1. The range's leader announces the next voters in its heartbeats, to all nodes.
//   2. It asks the membership group's leader for the members. That node responds only if it has the announcement, and
//      no change of the cluster's members is pending.
//   3. The range's leader counts only those members toward the majority of the next voters.
//
// So a removal either precedes the response, which shows it, or it is checked against the announced voters (needs() in
// placement.h). Nothing is stored. docs/internals/models.md#erasure describes the model that checks this.
// Owned by the key space, on the loop.

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "ranges/service/cluster_view.h"

namespace quorate::ranges {

class VoterChangeApprovals {
 public:
  VoterChangeApprovals(Context& context, RangeTableService& range_table, const ClusterView& cluster)
      : context_(context), range_table_(range_table), cluster_(cluster) {}

  // ---- on the range's leader

  /// Announces `voters`, and returns the cluster's members once the announcement is confirmed. Call it repeatedly, and
  /// publish next_voters_of() after each call.
  [[nodiscard]] std::optional<std::vector<NodeId>> confirm(RangeId range, const std::vector<NodeId>& voters);
  /// Ends the announcement. Voters that are in the range's log stay announced until the range table has them.
  void withdraw(RangeId range) { announcements_.erase(range); }
  /// The value for RangeHeartbeat::next_voters.
  [[nodiscard]] std::vector<NodeId> next_voters_of(const LocalRange& range) const;
  /// Receives the result of a call that confirm() has made for the range's current announcement.
  void on_response(RangeId range, const std::optional<MembersCall::Response>& response);

  // ---- on the membership group's leader

  void on_request(const service::Caller<MembersCall>& caller, const MembersCall::Request& request);

 private:
  struct Announcement {
    std::vector<NodeId> voters;
    service::CallScope calls{};
    std::optional<std::vector<NodeId>> members{};  ///< from the response
  };

  [[nodiscard]] consensus::CoreStatus membership_group() const {
    return context_.node.member_sync().members().status();
  }

  Context& context_;
  RangeTableService& range_table_;
  const ClusterView& cluster_;
  std::map<RangeId, Announcement> announcements_;
};

}  // namespace quorate::ranges
