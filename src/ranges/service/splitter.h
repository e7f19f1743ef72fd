#pragma once
// Splits ranges: allocates ids from the range table, then sends the command to the range's leader.
//
// policy/split_by_size.h and policy/split_by_load.h decide when a range splits, and at which keys.
// A split that fails is not retried here. The size check or admin command that caused it requests it again.
// Owned by the key space, on the loop.

#include <cstdint>
#include <map>
#include <vector>

#include "ranges/service/request_router.h"

namespace quorate::ranges {

class Splitter {
 public:
  /// Maximum number of keys in one Split command.
  static constexpr std::size_t kMaxKeys = 128;

  Splitter(Context& context, RangeTableService& range_table, RequestRouter& router)
      : context_(context), range_table_(range_table), router_(router) {}

  /// Splits `range` at `keys` (see Split::keys). Does nothing if this node is already splitting the range.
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
