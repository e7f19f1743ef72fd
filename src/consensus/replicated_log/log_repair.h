#pragma once
// Decides what a replica may do after it has lost durable data, and when it is repaired.
//
// The replica never claims entries that it does not have, and it does not campaign. If it lost only the log's end and
// knows where the log ended (Loss::tail), it still votes, but only for logs that reach that far. If it may have lost
// promises (Loss::promises), it grants no vote and counts for no majority, because each response could contradict a
// lost promise. So a majority without this replica decides whether a lost entry was committed.
//
// The replica is repaired when it has all entries up to its leader's commit index, including one of the leader's term.
//  - Such a leader has all commits of earlier terms (paper 5.4.3).
//  - The leader also knows the commits of its own term that counted this replica's earlier acknowledgements. It forgets
//    those acknowledgements when it learns of the new incarnation.
//
// With CoreConfig::may_quiesce a replica may also lose its log without a new incarnation: it was removed from its node,
// and is added again (Loss::tail). The leader may then still count the former replica's acknowledgements. So the
// replica reports its loss in its responses. While the term is still that of its former last entry, it is repaired only
// when it has that entry again.
//
// After lost promises one more thing must be certain: no candidate of a later term still holds a vote of the earlier
// incarnation. Only that candidate knows, so the replica asks every other voter for its term. Scenarios C-01, C-02,
// C-16, F-D6. "Protocol-Aware Recovery for Consensus-Based Storage" (FAST '18) shows the errors that this avoids.
// A value inside a core.

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/hash.h"
#include "base/injected_bug.h"
#include "consensus/contract/core.h"
#include "consensus/replicated_log/step_context.h"

namespace quorate::consensus {

class LogRepair {
 public:
  explicit LogRepair(const Loss& loss = {});

  [[nodiscard]] const Loss& loss() const { return loss_; }
  [[nodiscard]] bool is_damaged() const { return loss_.kind != Loss::Kind::none; }
  /// False if the replica has lost promises. It then makes no new ones and counts for no majority.
  [[nodiscard]] bool may_vote() const {
    return loss_.kind != Loss::Kind::promises || QUORATE_INJECTED_BUG(damaged_replica_counts);
  }
  /// The value of the field `loss` in the replica's responses.
  [[nodiscard]] std::uint64_t loss_to_report(const CoreConfig& config) const {
    return config.may_quiesce ? static_cast<std::uint64_t>(loss_.kind) : 0;
  }
  /// After lost promises: the highest term that the replica is known to have seen. Otherwise none.
  [[nodiscard]] Term min_term(const LogView& log) const {
    return loss_.kind == Loss::Kind::promises ? std::max(log.last().term, loss_.end.term) : Term();
  }

  /// After lost promises: asks the voters for their terms, and sets the retry timer.
  void request_terms(const StepContext& replica) const;
  void on_read_response(const StepContext& replica, NodeId from, const ReadResponse& message);
  void on_leader_commit(LogIndex index) { leader_commit_ = std::max(leader_commit_, index); }
  void on_new_term() { leader_commit_ = LogIndex(); }
  /// True if a damaged replica has everything that it needs. Its log equals the leader's up to `verified`.
  [[nodiscard]] bool is_complete(const StepContext& replica, LogIndex verified) const;

  void hash_into(Hasher& hasher) const;

 private:
  /// The other voters that have not reported their term yet, sorted.
  [[nodiscard]] std::vector<NodeId> voters_to_query(const StepContext& replica) const;

  Loss loss_;
  LogIndex leader_commit_;              ///< the highest commit index that the leader of this term has sent
  std::vector<NodeId> terms_reported_;  ///< the nodes that have reported their term in this incarnation, sorted
};

}  // namespace quorate::consensus
