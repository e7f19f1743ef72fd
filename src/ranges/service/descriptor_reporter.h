#pragma once
// Reports new descriptors to the range table, and retries until the table has them.
//
// A leader reports at once. Followers also report, after a delay. This is needed if a split has created its child on
// only one node: the child cannot elect a leader until the other nodes add their replicas, and they do that once the
// range table lists it. A follower first waits until its records are durable, because the other nodes will rely on
// them.
// Owned by the key space, on the loop.

#include <cstdint>
#include <map>

#include "ranges/service/local/local_ranges.h"
#include "ranges/service/range_table_service.h"

namespace quorate::ranges {

class DescriptorReporter {
 public:
  DescriptorReporter(Context& context, RangeTableService& range_table, const LocalRanges& ranges);

  /// Schedules a report if the range table lacks the range's descriptor. Call when the descriptor or leader changes.
  void note(const LocalRange& range);

 private:
  void report(std::uint64_t);
  void on_reported(std::uint64_t, const service::Response& response);

  Context& context_;
  RangeTableService& range_table_;
  const LocalRanges& ranges_;
  std::map<RangeId, Instant> lacking_;  ///< ranges whose latest descriptor the table lacks, and since when
  bool is_reporting_ = false;
  env::Timer timer_;
};

}  // namespace quorate::ranges
