#pragma once
// Decides what a replica may do after it has lost durable data, and when it is repaired.
//
// The replica never claims entries that it does not have, and it does not campaign. If it lost only the log's end and
// knows where the log ended (Loss::tail), it still votes, but only for logs that reach that far. If it may have lost
// the record of its votes and acknowledgements (Loss::promises), it grants no vote and counts for no majority, because
// any response could contradict an earlier one. So a majority without it decides whether a lost entry was committed.
//
// The replica is repaired when it has all entries up to its leader's commit index, including one of the leader's term.
//  - Such a leader has all commits of earlier terms (paper 5.4.3).
//  - The leader also knows the commits of its own term that counted this replica's earlier acknowledgements. It forgets
//    those acknowledgements when it learns of the new incarnation.
//
// With CoreConfig::may_quiesce a replica may also lose its log without a new incarnation: it was removed from its node,
// and is added again (Loss::tail). The leader may then still count the former replica's acknowledgements. So the
// replica reports its loss in its responses. As long as the current term is the term of its former last entry, the
// replica counts as repaired only once it has that entry again.
//
// With Loss::promises, the replica must also be sure that no candidate of a later term holds a vote from its earlier
// incarnation. Only such a candidate would know about the vote, so the replica asks every other voter for its term.
// Scenarios C-01, C-02, C-16, F-D6. "Protocol-Aware Recovery for Consensus-Based Storage" (FAST '18) shows the errors
// that this avoids.
// A value inside a core.

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/hash.h"
#include "consensus/contract/core.h"
#include "consensus/replicated_log/step_context.h"

namespace quorate::consensus {

class LogRepair {
 public:
  explicit LogRepair(const Loss& loss = {});

  [[nodiscard]] const Loss& loss() const { return loss_; }
  [[nodiscard]] bool is_damaged() const { return loss_.kind != Loss::Kind::none; }
  /// False if disk damage destroyed the record of the replica's votes and acknowledgements. Such a replica grants no
  /// votes and counts toward no quorum.
  [[nodiscard]] bool may_vote() const { return loss_.kind != Loss::Kind::promises; }
  /// The value of the field `loss` in the replica's responses.
  [[nodiscard]] std::uint64_t loss_to_report(const CoreConfig& config) const {
    return config.may_quiesce ? static_cast<std::uint64_t>(loss_.kind) : 0;
  }
  /// If the replica has lost the record of its votes and acknowledgements, returns the highest term that it is known to
  /// have seen. Otherwise returns none.
  [[nodiscard]] Term min_term(const LogView& log) const {
    return loss_.kind == Loss::Kind::promises ? std::max(log.last().term, loss_.end.term) : Term();
  }

  /// If the replica has lost the record of its votes, asks the other voters for their terms and sets the retry timer.
  void request_terms(const StepContext& replica) const;
  void on_read_response(const StepContext& replica, NodeId from, const ReadResponse& message);
  /// True if the damaged replica has caught up far enough to count as repaired. `verified` is the index up to which its
  /// log matches the leader's, and `leader_commit` is that leader's commit index.
  [[nodiscard]] bool is_complete(const StepContext& replica, LogIndex verified, LogIndex leader_commit) const;

  void hash_into(Hasher& hasher) const;

 private:
  /// The other voters that have not reported their term yet, sorted.
  [[nodiscard]] std::vector<NodeId> voters_to_query(const StepContext& replica) const;

  Loss loss_;
  std::vector<NodeId> terms_reported_;  ///< the nodes that have reported their term in this incarnation, sorted
};

}  // namespace quorate::consensus
