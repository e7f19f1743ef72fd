#pragma once
// Chooses the keys at which a large range splits into parts of about equal size.
//
// It keeps a bounded sample of the keys of one scan, regardless of the range's size. Owned by the Measurer.

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "ranges/store/descriptor.h"

namespace quorate::ranges {

class SplitKeySampler {
 public:
  /// The split keys will divide the range into parts that are not much larger than `part_bytes`.
  SplitKeySampler(KeySpaceKind kind, std::uint64_t part_bytes);

  /// Considers `key` as a split key. Keys must be added in ascending order. `bytes_before`: size of all earlier pairs.
  void add(ByteView key, std::uint64_t bytes_before);
  /// The split keys, in ascending order. Empty if a range of `size_bytes` fits into one part, or has no key at which it
  /// can split.
  [[nodiscard]] std::vector<Buffer> split_keys(std::uint64_t size_bytes) const;

 private:
  struct Sample {
    Buffer key;
    std::uint64_t bytes_before = 0;
  };

  KeySpaceKind kind_;
  std::uint64_t part_bytes_;
  std::uint64_t sample_distance_bytes_;
  std::vector<Sample> samples_;  ///< never includes the range's first pair
};

}  // namespace quorate::ranges
