#pragma once
// Decides whether a client holds memory below the minimum rate of progress: a tenth of its backlog in three seconds.
//
// The backlog is what only the client can free: unread responses, and requests that it is allowed to complete. Time is
// counted in samples, so a pause of our own loop does not make a client slow.
// Owned by the port's record of a connection.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

namespace quorate::admission {

class ProgressMeter {
 public:
  struct Sample {
    std::size_t backlog_bytes = 0;
    std::uint64_t transferred_bytes = 0;  ///< in both directions, since the connection began
  };

  /// Call it once a second.
  void add(Sample sample) {
    std::shift_left(samples_.begin(), samples_.end(), 1);
    samples_.back() = sample;
  }

  /// The backlog that the client has held throughout, if it is too slow. Otherwise 0.
  [[nodiscard]] std::size_t stalled_bytes() const {
    const std::size_t backlog = std::ranges::min(samples_, {}, &Sample::backlog_bytes).backlog_bytes;
    const bool is_slow = samples_.back().transferred_bytes < samples_.front().transferred_bytes + backlog / 10;
    return is_slow ? backlog : 0;
  }

 private:
  std::array<Sample, 4> samples_{};
};

}  // namespace quorate::admission
