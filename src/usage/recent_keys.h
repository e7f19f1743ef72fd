#pragma once
// Remembers which keys were written in the last hour, for a store whose records have no time.
//
// It keeps hashes, in bounded memory. If too many keys are written, it keeps a sample in which each byte has the same
// chance, so that no large value is missed (threshold sampling). A value type.

#include <cstddef>
#include <cstdint>
#include <map>
#include <unordered_map>

#include "base/bytes.h"
#include "base/time.h"

namespace quorate::usage {

class RecentKeys {
 public:
  static constexpr std::int64_t kPeriodMs = 300'000;
  static constexpr std::size_t kKeysPerPeriod = 2048;

  /// `bytes`: the size of the key and its new value.
  void note_write(ByteView key, std::uint64_t bytes, WallTime time);
  /// Forgets the periods that ended more than an hour before `now`.
  void expire(WallTime now);

  /// A stored key's part in the estimate of the recent bytes. Unless is_sampled(), that is `bytes` or 0.
  [[nodiscard]] std::uint64_t recent_bytes(ByteView key, std::uint64_t bytes) const;
  [[nodiscard]] bool is_sampled() const { return threshold_ > 1; }

 private:
  struct Period {
    std::uint64_t threshold = 1;                             ///< a key is kept with the chance bytes / threshold
    std::unordered_map<std::uint64_t, std::uint64_t> bytes;  ///< by the key's hash
  };

  std::map<std::int64_t, Period> periods_;  ///< by Unix time / kPeriodMs
  std::uint64_t threshold_ = 1;             ///< the highest of all periods
};

}  // namespace quorate::usage
