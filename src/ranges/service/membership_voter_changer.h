#pragma once
// Changes the voters of the membership group, as ranges/placement/membership_group_voters.h decides. The range table
// and other groups follow that group.
//
// Invariants:
//   1. Only the leader of that group acts, and only while every member that has started serves ranges.
//   2. If a file lists the servers (cluster/membership/auto_join.h), that file decides who votes.
// Pure. Owned by the key space, on the node's loop. Destroy it in node::Service::close().

#include <cstdint>
#include <span>
#include <string>

#include "node/node.h"
#include "ranges/placement/placement.h"

namespace quorate::ranges {

/// True if the voters are about to change, or if `node` is a learner whose vote the cluster may need. False if a file
/// decides who votes. `nodes` is sorted by id.
[[nodiscard]] bool awaits_vote_change(const node::Node& node, std::span<const NodeView> nodes);

class MembershipVoterChanger {
 public:
  explicit MembershipVoterChanger(node::Node& node) : node_(node) {}
  ~MembershipVoterChanger();
  MembershipVoterChanger(const MembershipVoterChanger&) = delete;
  MembershipVoterChanger& operator=(const MembershipVoterChanger&) = delete;

  /// Starts at most one voter change. Call it about once per election timeout, on every node. `nodes` is sorted by id.
  void tick(std::span<const NodeView> nodes);

 private:
  void on_changed(std::uint64_t, const service::Response& response);

  node::Node& node_;
  Ticket changing_ = 0;
  std::string reason_;  ///< describes `changing_`, for the log message
};

}  // namespace quorate::ranges
