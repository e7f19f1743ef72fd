#pragma once
// Tells the directory the descriptors that it lacks, until it has them.
//
// A leader reports at once. Other replicas report after a while: a child that was born on one node only gets its other
// replicas through the directory, and has no leader before that. They wait until their records are durable, because the
// other nodes then rely on those.
// Owned by the key space, on the loop.

#include <cstdint>
#include <map>

#include "ranges/service/range_table_service.h"
#include "ranges/service/local_ranges.h"

namespace quorate::ranges {

class DescriptorReporter {
 public:
  DescriptorReporter(Context& context, RangeTableService& range_table, const LocalRanges& ranges);

  /// Call it when the range has a new descriptor or a new leader.
  void note(const LocalRange& range);

 private:
  void report(std::uint64_t);
  void on_reported(std::uint64_t, const service::Response& response);

  Context& context_;
  RangeTableService& range_table_;
  const LocalRanges& ranges_;
  std::map<RangeId, Instant> lacking_;  ///< since when the directory lacks the descriptor
  bool is_reporting_ = false;
  env::Timer timer_;
};

}  // namespace quorate::ranges
