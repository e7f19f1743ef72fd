#pragma once
// Executes placement's steps on the leader of a range: moves, leadership transfers and merges.
//
// Nothing here is persisted. A new leader resumes a merge from the range's state, and gets the other steps again from
// the range table's leader.
// Owned by the LeaderTaskScheduler, on the loop.

#include <cstdint>
#include <map>
#include <vector>

#include "ranges/service/merger.h"

namespace quorate::ranges {

class StepExecutor {
 public:
  StepExecutor(Context& context, RangeTableService& range_table, const ClusterView& cluster, RequestHandler& requests,
               RequestRouter& router)
      : context_(context), range_table_(range_table), cluster_(cluster), requests_(requests), router_(router) {}

  /// This node leads `range`. A move starts with the next advance_move().
  void begin(const LocalRange& range, const Step& step);
  /// This node no longer leads the range.
  void cancel(RangeId range);

  /// Both return the time of the next call, or Instant::max().
  [[nodiscard]] Instant advance_move(const LocalRange& range);
  [[nodiscard]] Instant advance_merge(const LocalRange& range);

 private:
  struct Move {
    std::vector<NodeId> voters;
    Instant expires_at;  ///< the range table's leader repeats a step that it still wants
  };

  void reserve(const LocalRange& target, RangeId source);
  void ignore_reply(std::uint64_t, const Reply&) {}
  void ignore_response(std::uint64_t, const service::Response&) {}

  Context& context_;
  RangeTableService& range_table_;
  const ClusterView& cluster_;
  RequestHandler& requests_;
  RequestRouter& router_;
  std::map<RangeId, Move> moves_;
  std::map<RangeId, Merger> mergers_;  ///< by target
};

}  // namespace quorate::ranges
