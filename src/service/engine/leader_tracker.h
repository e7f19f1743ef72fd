#pragma once
// Tracks the group's leader as this node sees it, and chooses the most informative timeout error for a client.
//
// Invariant: safety does not depend on this view being current. The core protects writes, and the read round protects
// reads.
// Owned by the group's service, on the loop.

#include <algorithm>
#include <map>

#include "base/ids.h"
#include "base/time.h"
#include "consensus/contract/core.h"
#include "consensus/contract/effect.h"
#include "service/response.h"

namespace quorate::service {

class LeaderTracker {
 public:
  LeaderTracker(NodeId self, Duration election_timeout) : self_(self), election_timeout_(election_timeout) {}

  void on_status(const consensus::CoreStatus& status, Instant now);
  void on_role_changed(const consensus::RoleChanged& change, Instant now);
  /// Records the new term. Call it when the term has changed but the leader has not.
  void on_term(const consensus::CoreStatus& status) {
    term_ = status.leader == leader_ ? std::max(term_, status.term) : term_;
  }
  /// Records that the link to `node` went down.
  void on_link_down(NodeId node, Instant now) { last_down_[node] = now; }

  [[nodiscard]] bool is_leader() const { return role_ == consensus::Role::leader; }
  [[nodiscard]] bool has_leader() const { return !leader_.is_none(); }
  [[nodiscard]] NodeId leader() const { return leader_; }
  [[nodiscard]] Term term() const { return term_; }
  /// True if this node has no vote.
  [[nodiscard]] bool is_learner() const { return role_ == consensus::Role::learner; }
  /// True if, after `since`, there was neither a new leader nor a failure of the link to `node`.
  [[nodiscard]] bool is_quiet_since(NodeId node, Instant since) const {
    return elected_ <= since && !was_down_since(node, since);
  }
  /// For how long this node knew the previous leader without a break; zero if it knew none.
  [[nodiscard]] Duration last_tenure() const { return last_tenure_; }
  /// The time since this node lost its leader; zero if it knows one.
  [[nodiscard]] Duration time_without_leader(Instant now) const { return has_leader() ? Duration() : now - lost_; }

  /// Chooses which timeout error to report for a request that began at `began` and has reached its deadline.
  [[nodiscard]] Outcome choose_time_out(Instant began) const;

 private:
  [[nodiscard]] bool was_down_since(NodeId node, Instant since) const;
  [[nodiscard]] bool lost_quorum_since(Instant since) const;
  void set_leader(NodeId leader, Instant now);

  const NodeId self_;
  const Duration election_timeout_;
  consensus::Role role_ = consensus::Role::follower;
  Term term_;
  NodeId leader_;
  NodeId last_leader_;  ///< the last known leader
  Term last_leader_term_;
  Duration last_tenure_{};
  Instant changed_;               ///< when the role or the leader last changed
  Instant elected_;               ///< when this node learned of its latest leader
  Instant lost_;                  ///< when this node lost its leader
  std::size_t member_count_ = 0;  ///< number of voters, as of the last status
  std::map<NodeId, Instant> last_down_;
};

}  // namespace quorate::service
