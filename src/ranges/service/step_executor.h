#pragma once
// Executes placement's steps on the leader of a range: moves, leadership transfers and merges.
//
// Nothing here is persisted. A new leader resumes a merge from the range's state, and gets the other steps again from
// the range table's leader.
// Owned by the LeaderTaskScheduler, on the loop.

#include <cstdint>
#include <map>
#include <vector>

#include "node/replicas/move_stages.h"
#include "ranges/service/merger.h"
#include "ranges/service/voter_change_approvals.h"

namespace quorate::ranges {

class StepExecutor {
 public:
  StepExecutor(Context& context, RangeTableService& range_table, const ClusterView& cluster, RequestHandler& requests,
               RequestRouter& router, VoterChangeApprovals& approvals)
      : context_(context),
        range_table_(range_table),
        cluster_(cluster),
        requests_(requests),
        router_(router),
        approvals_(approvals) {}

  /// Starts `step` on `range`, which this node must lead. A move starts with the next advance_move().
  void begin(const LocalRange& range, const Step& step);
  /// Drops the range's steps. Call it when this node no longer leads the range.
  void cancel(RangeId range);

  /// Advance the range's move or merge, if any. Both return the time at which to call them again, or Instant::max().
  [[nodiscard]] Instant advance_move(const LocalRange& range);
  [[nodiscard]] Instant advance_merge(const LocalRange& range);

 private:
  struct Move {
    std::vector<NodeId> voters;
    Instant expires_at;  ///< the move is dropped then, unless the range table's leader has resent the step
  };

  [[nodiscard]] node::MoveStage approved_stage(RangeId range, node::MoveFacts facts, const std::vector<NodeId>& target);
  void reserve(const LocalRange& target, RangeId source);
  void ignore_reply(std::uint64_t, const Reply&) {}
  void ignore_response(std::uint64_t, const service::Response&) {}

  Context& context_;
  RangeTableService& range_table_;
  const ClusterView& cluster_;
  RequestHandler& requests_;
  RequestRouter& router_;
  VoterChangeApprovals& approvals_;
  std::map<RangeId, Move> moves_;
  std::map<RangeId, Merger> mergers_;  ///< keyed by the target range
};

}  // namespace quorate::ranges
