#pragma once
// Splits ranges: takes ids from the directory, then sends the command to the range's leader.
//
// policy/split_by_size.h and policy/split_by_load.h decide when a range splits, and at which keys.
// A split that fails is not tried again here. Its cause, a size or an order, asks again.
// Owned by the key space, on the loop.

#include <cstdint>
#include <map>
#include <vector>

#include "ranges/service/calls.h"

namespace quorate::ranges {

class Splitter {
 public:
  /// Most keys of one command.
  static constexpr std::size_t kMostKeys = 128;

  Splitter(Context& context, DirectoryService& directory, Calls& calls)
      : context_(context), directory_(directory), calls_(calls) {}

  /// Does nothing while an earlier split of the range is under way here. `keys`: see Split.
  void split(const Descriptor& range, std::vector<Buffer> keys, bool is_by_hand);
  [[nodiscard]] bool is_splitting(RangeId range) const { return under_way_.contains(range); }

 private:
  void on_ids(std::uint64_t range, const service::Answer& answer);
  void on_split(std::uint64_t range, const Reply& reply);

  Context& context_;
  DirectoryService& directory_;
  Calls& calls_;
  std::map<RangeId, Request> under_way_;
};

}  // namespace quorate::ranges
