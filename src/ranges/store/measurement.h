#pragma once
// Turns one scan of a whole range into its size, its expired keys, and the keys for a split.
//
// Its memory is bounded, however large the range is. Owned by the RangeReader, on the loop.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/time.h"
#include "ranges/store/range_state.h"
#include "ranges/store/record_format.h"
#include "ranges/store/split_keys.h"

namespace quorate::ranges {

struct Measurement {
  std::uint64_t version = 0;  ///< of the range when the scan began
  /// If more keys are expired than one command may erase, its `next_expiry_s` has passed already.
  Measured measured{};
  /// Keys that cut the range into even parts, none much larger than `part_bytes`. Empty if it is that small.
  std::vector<Buffer> split_keys{};
};

class Measurer {
 public:
  /// `state` and `now`: when the scan begins.
  Measurer(const RangeState& state, WallTime now, std::uint64_t part_bytes);

  /// Call it for each pair, in ascending order.
  void add(ByteView key, const records::Value& value);
  [[nodiscard]] Measurement finish();

 private:
  Measurement result_;
  WallTime now_;
  SplitKeySampler sampler_;
  std::size_t expired_bytes_ = 0;
};

}  // namespace quorate::ranges
