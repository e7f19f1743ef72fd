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
  struct Sample {
    Buffer key;
    std::uint64_t bytes_before = 0;
  };

  void sample(ByteView key);

  Measurement result_;
  bool is_transactional_;
  WallTime now_;
  std::uint64_t part_bytes_;
  std::uint64_t sample_distance_bytes_;
  std::vector<Sample> samples_;  ///< the candidates for a split; never the first pair
  std::size_t expired_bytes_ = 0;
};

}  // namespace quorate::ranges
