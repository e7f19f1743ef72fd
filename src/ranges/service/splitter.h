#pragma once
// Splits ranges: takes ids from the directory, then sends the command to the range's leader.
//
// policy/split_by_size.h and policy/split_by_load.h decide when a range splits, and at which keys.
// A split that fails is not tried again here. Its cause, a size or an order, asks again.
// Owned by the key space, on the loop.

#include <cstdint>
#include <map>
#include <vector>

#include "ranges/service/request_router.h"

namespace quorate::ranges {

class Splitter {
 public:
  /// Most keys of one command.
  static constexpr std::size_t kMaxKeys = 128;

  Splitter(Context& context, RangeTableService& range_table, RequestRouter& router)
      : context_(context), range_table_(range_table), router_(router) {}

  /// Does nothing while an earlier split of the range is under way here. `keys`: see Split.
  void split(const Descriptor& range, std::vector<Buffer> keys, bool is_manual);
  [[nodiscard]] bool is_splitting(RangeId range) const { return in_progress_.contains(range); }

 private:
  void on_ids(std::uint64_t range, const service::Response& response);
  void on_split(std::uint64_t range, const Reply& reply);

  Context& context_;
  RangeTableService& range_table_;
  RequestRouter& router_;
  std::map<RangeId, Request> in_progress_;
};

}  // namespace quorate::ranges
